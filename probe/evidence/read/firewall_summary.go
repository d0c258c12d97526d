package read

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"net/netip"
	"strings"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
	"netchecker/probe/evidence/firewall"
)

// ruleSummary is a rule as far as the evidence can show it.
type ruleSummary struct {
	evidence.DropRule
	isIPv6 bool
	// firstByte is that of the transport header, which is the type if the protocol is ICMP.
	firstByte int16
}

func summarize(family string, r *firewall.Rule) evidence.DropRule {
	s := ruleSummary{isIPv6: family == "ip6", firstByte: -1}
	s.Verdict, s.Packets, s.ICMPType = string(r.Verdict), r.Packets, -1
	for _, c := range r.Conditions {
		if len(c.Ranges) != 1 || !s.add(c) {
			s.Partly = true
		}
	}
	if s.Proto == "icmp" || s.Proto == "icmpv6" {
		s.ICMPType = s.firstByte
	} else if s.firstByte >= 0 {
		s.Partly = true
	}
	return s.DropRule
}

// add reports whether the summary can show a condition that has one range.
func (s *ruleSummary) add(c firewall.Condition) bool {
	value := c.Ranges[0].Low
	switch {
	case c.Field == firewall.TransportHeader:
		return !c.IsNegated && s.addTransport(c)
	case !bytes.Equal(value, c.Ranges[0].High):
		return false
	case c.Field == firewall.NetworkHeader:
		return s.addNetwork(c, value)
	case c.Field == firewall.State:
		return s.addState(c, value)
	case c.IsNegated:
		return false
	case c.Field == firewall.Family, c.Field == firewall.EtherType:
		s.isIPv6 = value[0] == unix.NFPROTO_IPV6 || value[0] == unix.ETH_P_IPV6>>8
	case c.Field == firewall.InName:
		s.IIF = linkPattern(value)
	case c.Field == firewall.OutName:
		s.OIF = linkPattern(value)
	case c.Field == firewall.Protocol:
		s.Proto = protocolName(value[0])
	default:
		return false
	}
	return true
}

func (s *ruleSummary) addNetwork(c firewall.Condition, value []byte) bool {
	source, protocol, size := 12, 9, 4
	if s.isIPv6 {
		source, protocol, size = 8, 6, 16
	}
	prefix, isPrefix := prefixOf(value, c.Mask, size)
	switch {
	case c.Offset == protocol && len(value) == 1 && !c.IsNegated:
		s.Proto = protocolName(value[0])
	case c.Offset == source && isPrefix:
		s.Src, s.SrcNot = prefix, c.IsNegated
	case c.Offset == source+size && isPrefix:
		s.Dst, s.DstNot = prefix, c.IsNegated
	default:
		return false
	}
	return true
}

// prefixOf makes a prefix of the first bytes of an address and an optional mask.
func prefixOf(value, mask []byte, size int) (netip.Prefix, bool) {
	if len(value) == 0 || len(value) > size || mask != nil && len(mask) != len(value) {
		return netip.Prefix{}, false
	}
	raw := make([]byte, size)
	copy(raw, value)
	length := 8 * len(value)
	if mask != nil {
		length = 0
		for _, m := range mask {
			length += bits.LeadingZeros8(^m)
			if m != 0xff {
				break
			}
		}
	}
	p, err := address(raw).Prefix(length)
	return p, err == nil
}

func (s *ruleSummary) addTransport(c firewall.Condition) bool {
	const syn, ack = 0x02, 0x10
	low, high := c.Ranges[0].Low, c.Ranges[0].High
	switch {
	case c.Offset == 2 && len(low) == 2 && c.Mask == nil: // two comparisons may make one range
		s.PortLow = max(s.PortLow, binary.BigEndian.Uint16(low))
		s.PortHigh = min(cmp.Or(s.PortHigh, 0xffff), binary.BigEndian.Uint16(high))
	case len(low) != 1 || low[0] != high[0]:
		return false
	case c.Offset == 0 && c.Mask == nil:
		s.firstByte = int16(low[0])
	case c.Offset == tcpFlagsAt && low[0] == syn && numberByte(c.Mask)&(syn|ack) == syn|ack:
		s.SYN = true
	default:
		return false
	}
	return true
}

// addState takes the test of whether any, or none, of the mask's states is set.
func (s *ruleSummary) addState(c firewall.Condition, value []byte) bool {
	const tracked = firewall.StateInvalid | firewall.StateEstablished | firewall.StateRelated | firewall.StateNew
	states := number32(c.Mask)
	if !zero(value) || states == 0 || states&stateTranslated != 0 {
		return false
	}
	if !c.IsNegated {
		states = ^states & tracked
	}
	s.State = stateNames(states)
	return true
}

var protocolNames = map[byte]string{
	unix.IPPROTO_TCP: "tcp", unix.IPPROTO_UDP: "udp", unix.IPPROTO_ICMP: "icmp", unix.IPPROTO_ICMPV6: "icmpv6",
	unix.IPPROTO_SCTP: "sctp",
}

func protocolName(p byte) string { return cmp.Or(protocolNames[p], fmt.Sprint(p)) }

// linkPattern is a link's name; one that is cut before its final zero stands for all that begin so.
func linkPattern(value []byte) string {
	if name := text(value); len(name) < len(value) {
		return name
	}
	return string(value) + "*"
}

// stateNames are the states of connection tracking that a mask selects.
func stateNames(mask uint32) string {
	var names []string
	for _, s := range []struct {
		bit  uint32
		name string
	}{
		{firewall.StateInvalid, "invalid"}, {firewall.StateEstablished, "established"},
		{firewall.StateRelated, "related"}, {firewall.StateNew, "new"}, {firewall.StateUntracked, "untracked"},
	} {
		if mask&s.bit != 0 {
			names = append(names, s.name)
		}
	}
	return strings.Join(names, ",")
}
