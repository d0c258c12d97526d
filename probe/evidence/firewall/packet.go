package firewall

import (
	"bytes"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
)

// packet stands for similar packets. The bits of a field that vary among them are 0 in Low and 1 in High.
type packet map[Field]Range

// extent is how many of some packets something applies to.
type extent uint8

// The extents. Of two conditions that must both hold, the lesser counts.
const (
	none extent = iota
	undecided
	some
	all
)

// match returns for how many of the packets a rule's conditions hold.
func (p packet) match(r *Rule) extent {
	e := all
	for i := 0; i < len(r.Conditions) && e != none; i++ {
		e = min(e, p.meets(&r.Conditions[i]))
	}
	if e != all && r.hasZeroCounter() {
		return none
	}
	return e
}

func (p packet) meets(c *Condition) extent {
	for i := range c.Parts {
		if p.meets(&c.Parts[i]) == none {
			return none
		}
	}
	field, isKnown := p[c.Field]
	if !isKnown {
		return undecided
	}
	e := none
	var low, high []byte
	for _, r := range c.Ranges {
		end := c.Offset + len(r.Low)
		if end > len(field.Low) {
			return undecided
		}
		if len(low) != len(r.Low) { // once for a set, which may be large
			low, high = masked(field.Low[c.Offset:end], c.Mask), masked(field.High[c.Offset:end], c.Mask)
		}
		e = max(e, r.holds(low, high))
	}
	switch {
	case !c.IsNegated, e == some:
		return e
	case e == all:
		return none
	}
	return all
}

func masked(value, mask []byte) []byte {
	if mask == nil {
		return value
	}
	value = slices.Clone(value)
	for i := range min(len(value), len(mask)) {
		value[i] &= mask[i]
	}
	return value
}

// holds returns how many of the values that a field takes lie in the range.
func (r Range) holds(low, high []byte) extent {
	switch {
	case bytes.Compare(high, r.Low) < 0, bytes.Compare(low, r.High) > 0:
		return none
	case bytes.Compare(low, r.Low) >= 0 && bytes.Compare(high, r.High) <= 0:
		return all
	case !bytes.Equal(r.Low, r.High):
		return some
	}
	for i, want := range r.Low { // nft compares neighbouring fields at once, of which the first may vary
		if isFixed := ^(low[i] ^ high[i]); want&isFixed != low[i]&isFixed {
			return none
		}
	}
	return some
}

// end is where packets come from or go to. Its device is "" if they pass none, or if no route tells.
type end struct {
	network netip.Prefix
	device  string
	isLocal bool
}

// The values of the kernel for the types of routes and for the status of a connection that has seen a reply.
const (
	routeUnicast, routeLocal = 1, 2
	statusAnswered           = 2 | 4 | 8
)

// packet returns the packets of a flow between two ends. The flow has a protocol and, if that needs one, one port.
func (n *Node) packet(f Flow, from, to end) packet {
	p := packet{PacketType: Exactly(0), State: word(StateNew), Status: word(0)}
	if f.IsReply {
		p[State], p[Status] = word(StateEstablished), word(statusAnswered)
	}
	p.addHeaders(f, from.network, to.network)
	maps.Copy(p, n.fieldsOf(from, InName, InIndex, SourceType))
	maps.Copy(p, n.fieldsOf(to, OutName, OutIndex, DestinationType))
	return p
}

// withTracking returns the packets after some of them were exempted from connection tracking.
func (p packet) withTracking(untracked extent) []packet {
	if untracked == none {
		return []packet{p}
	}
	exempt := maps.Clone(p)
	exempt[State], exempt[Status] = word(StateUntracked), word(0)
	if untracked == all {
		return []packet{exempt}
	}
	return []packet{p, exempt}
}

func (n *Node) fieldsOf(e end, name, index, routeType Field) packet {
	const nameSize = 16
	p := packet{routeType: word(routeUnicast)}
	if e.isLocal {
		p[routeType] = word(routeLocal)
	}
	if e.device != "" || e.isLocal {
		padded := make([]byte, nameSize)
		copy(padded, e.device)
		p[name], p[index] = Exactly(padded...), word(n.Indexes[e.device])
	}
	return p
}

func word(value uint32) Range { return Exactly(binary.NativeEndian.AppendUint32(nil, value)...) }

func (p packet) addHeaders(f Flow, from, to netip.Prefix) {
	protocol, echoRequest := f.Protocol, byte(8)
	network, protocolAt, sourceAt := varying(20), 9, 12
	p[Family], p[EtherType] = Exactly(2), Exactly(0x08, 0x00)
	if from.Addr().Is6() {
		network, protocolAt, sourceAt = varying(40), 6, 8
		p[Family], p[EtherType] = Exactly(10), Exactly(0x86, 0xdd)
		if protocol == Ping {
			protocol, echoRequest = ICMPv6, 128
		}
	}
	network.set(protocolAt, 8, protocol)
	network.set(sourceAt, from.Bits(), from.Addr().AsSlice()...)
	network.set(sourceAt+from.Addr().BitLen()/8, to.Bits(), to.Addr().AsSlice()...)
	p[Protocol], p[NetworkHeader], p[TransportHeader] = Exactly(protocol), network, varying(20)
	switch f.Protocol {
	case Ping:
		p[TransportHeader].set(0, 16, echoRequest, 0)
	case TCP, UDP:
		p[TransportHeader].setPorts(f)
	}
}

func (header Range) setPorts(f Flow) {
	const flagsAt, syn, ack = 13, 0x02, 0x10
	clientAt, serverAt, flags := 0, 2, byte(syn)
	if f.IsReply {
		clientAt, serverAt, flags = 2, 0, ack
	}
	header.set(clientAt, 1, 0x80) // Linux chooses ports from 32768 on
	header.set(serverAt, 16, binary.BigEndian.AppendUint16(nil, f.Ports[0])...)
	if f.Protocol == TCP {
		header.set(flagsAt, 8, flags)
	}
}

func varying(size int) Range { return Range{make([]byte, size), bytes.Repeat([]byte{0xff}, size)} }

// set fixes the first bits at an offset of a header that still varies there.
func (header Range) set(offset, bits int, value ...byte) {
	for i, b := range value {
		varies := byte(0xff >> max(0, min(8, bits-8*i)))
		header.Low[offset+i], header.High[offset+i] = b&^varies, b|varies
	}
}
