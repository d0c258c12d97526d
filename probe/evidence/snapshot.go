package evidence

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"
	"time"

	"netchecker/probe"
)

// Snapshot is what one agent read of its own network namespace: facts, no verdicts. It holds
// addresses, link names and numbers, and never a key, a process name or a command line. What it
// does not hold was absent, unless Missing names its part or LeftOut counts it.
type Snapshot struct {
	// At is when the reading ended, by the node's own clock (UTC). Only differences of the same
	// node's times mean something.
	At time.Time
	// Interval is the time that every growth in this snapshot covers; 0 in the first reading,
	// which has no growth at all.
	Interval time.Duration
	// Took is how long the reading took.
	Took time.Duration

	Links     Links      // by index
	Routes    Routes     // of all tables, most specific first within a table
	Rules     []Rule     // of both families, by priority
	Lookups   []Lookup   // what the kernel answers when asked for the way to a peer
	Neighbors []Neighbor // those that concern peers, next hops and tunnel ends
	FDB       []FDB      // entries of tunnel devices and of bridges, for the same
	Listeners []Listener // ports of the overlay and of the agent itself
	Answers   []Answer   // to questions that a server has put; mostly none
	Controls  []Control  // one for each link
	Speeds    []Speed    // of the cards that state one

	// TunnelPorts complete the links; see Transport.
	TunnelPorts []TunnelPort

	// Counters are those of the namespace (of the machine where Counter says so).
	Counters [Counters]Count
	// Sysctls are settings and levels by name as sysctl(8) writes them, for instance
	// "net.ipv4.ip_forward" or "net.ipv4.conf.eth0.rp_filter"; a dot in an interface's name is a
	// slash there. What this namespace does not have is not there.
	Sysctls map[string]int64
	// NeighborTable counts all neighbours of the namespace by state and family, kept or not.
	NeighborTable NeighborTable

	// GoneRules are policy rules that this agent has seen and that are gone, those of the last hour, youngest first.
	GoneRules []GoneRule

	// Lately is what tunnels carried since the reading before, where that is younger than Interval.
	Lately []Carried

	// Duplicates are IPv6 addresses that the kernel was given and does not use, since it found that another host has
	// them. They are on no link.
	Duplicates []Duplicate

	// CNIAgents are the agents of Cilium and Calico that listen on the node.
	CNIAgents []CNIAgent

	// Traces are the routes of dead flows and of others to agents that a server has named; mostly none.
	Traces []probe.Trace

	// Throughput is what the agent measured last on the order of a server, nil for nothing.
	Throughput *probe.Throughput

	// VirtualServers are what IPVS has for Interest.Services; none where it is not loaded.
	VirtualServers []VirtualServer

	// BGP is nil where nobody listens for it, and while nothing is asked: to look for connections takes long.
	BGP *BGP
	// BGPAttempts are read with it.
	BGPAttempts []BGPAttempt

	// Firewall is nil unless the agent may read it (NET_ADMIN).
	Firewall *Firewall
	// Missing says which parts could not be read, or only in part, and why.
	Missing []Missing
	// LeftOut counts what was there but concerns no peer, or was too much.
	LeftOut LeftOut
}

// Missing is a part of a snapshot that could not be read.
type Missing struct {
	// Part is "links", "addresses", "routes", "rules", "lookups", "neighbors", "fdb", "counters", "sysctls",
	// "listeners", "firewall", "offload", "queues", "controls", "bgp", "ipvs" or "answers".
	Part string
	Why  string // an error's text
}

// LeftOut counts the entries that a reading saw and did not keep.
type LeftOut struct {
	Links, Addrs, Routes, Rules, Lookups, Neighbors, FDB, FirewallRules int
}

// MAC is a 48-bit link address; the zero MAC where a link has none.
type MAC [6]byte

const hexDigits = "0123456789abcdef"

// String returns the address as "02:00:00:00:00:03".
func (m MAC) String() string {
	out := make([]byte, 0, 17)
	for i, b := range m {
		if i > 0 {
			out = append(out, ':')
		}
		out = append(out, hexDigits[b>>4], hexDigits[b&15])
	}
	return string(out)
}

// MarshalText implements encoding.TextMarshaler.
func (m MAC) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// IsZero reports whether there is no address.
func (m MAC) IsZero() bool { return m == MAC{} }

// Link is a network interface.
type Link struct {
	Name string
	// Kind is the kernel's name of a virtual link ("bridge", "vxlan", "veth", "wireguard",
	// "geneve", "ipip", "tun", "dummy", …); "" for a physical one, "loopback" for lo.
	Kind  string
	Index int
	// Master is the bridge or bond that it is a port of, Lower the link below it in the same
	// namespace (a vlan's, a vxlan's when bound to one); "" for none.
	Master, Lower string
	// Up is the administrator's will; LowerUp is the carrier: somebody is at the other end.
	Up, LowerUp bool
	Oper        OperState
	MTU         int // bytes
	MAC         MAC
	Addrs       []netip.Prefix // with host bits, in the kernel's order
	Qdisc       string         // root queueing discipline; "" or "noqueue" for none
	VXLAN       *VXLAN         // nil unless Kind is "vxlan"
	Offload     Offload
	RX, TX      Traffic
}

// IsNumbered reports whether somebody gave the link an address. The link-local one is the kernel's doing: every
// pod's cable has one where IPv6 is on.
func (l *Link) IsNumbered() bool {
	return slices.ContainsFunc(l.Addrs, func(p netip.Prefix) bool { return !p.Addr().IsLinkLocalUnicast() })
}

// IsBond reports whether the link aggregates others.
func (l *Link) IsBond() bool { return l.Kind == "bond" || l.Kind == "team" }

// HasQueue reports whether packets wait in a queue until the link sends them.
func (l *Link) HasQueue() bool { return l.Qdisc != "" && l.Qdisc != "noqueue" }

// HasServices reports whether it is the link on which kube-proxy's IPVS mode, or kube-router, keeps all Service
// addresses: that a node has them there says nothing of who answers.
func (l *Link) HasServices() bool { return l.Name == "kube-ipvs0" || l.Name == "kube-dummy-if" }

// VXLAN are the attributes of a vxlan device.
type VXLAN struct {
	ID       uint32 // VNI
	Port     uint16 // UDP destination port
	Local    netip.Addr
	Learning bool
}

// Traffic counts frames of a link in one direction since the last reading; see Snapshot.Interval.
// Dropped grows on healthy nodes too: compare nodes. Of what is sent, it includes what the link's queue has dropped.
// Errors include what a card had no room for.
type Traffic struct {
	Packets, Errors, Dropped uint64
}

// Speed is what a network card has negotiated.
type Speed struct {
	Dev   string
	Mbits uint32
	// Modes are the first 32 link modes that it supports, which tell cards of different models apart.
	Modes uint32
}

// Duplicate is an address that failed the kernel's duplicate detection.
type Duplicate struct {
	Addr netip.Addr
	Dev  string
}

// Carried is how many packets came in and went out by a device within a time.
type Carried struct {
	Dev     string
	Over    time.Duration
	In, Out uint64
}

// OperState is the operational state of a link (RFC 2863), numbered as by the kernel.
type OperState uint8

// The states of a link.
const (
	OperUnknown OperState = iota // the driver does not say; normal for vxlan and lo
	OperNotPresent
	OperDown
	OperLowerDown // the link below it is down
	OperTesting
	OperDormant
	OperUp
)

var operNames = [...]string{"unknown", "not_present", "down", "lower_layer_down", "testing", "dormant", "up"}

// String returns the state in lower case, such as "lower_layer_down".
func (s OperState) String() string {
	if int(s) < len(operNames) {
		return operNames[s]
	}
	return "unknown"
}

// Offload is a set of tasks that the kernel leaves to a link. Known tells "none" from "not read".
type Offload uint8

// The offloads.
const (
	OffloadKnown Offload = 1 << iota
	OffloadTXChecksum
	OffloadRXChecksum
	OffloadTSO
	OffloadGSO
	OffloadGRO
)

var offloadNames = [...]string{"known", "tx_checksum", "rx_checksum", "tso", "gso", "gro"}

// String returns the names of the set, separated by commas; "unknown" if it was not read.
func (o Offload) String() string {
	if o&OffloadKnown == 0 {
		return "unknown"
	}
	var names []string
	for i, name := range offloadNames {
		if i > 0 && o&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// Links are those of one node.
type Links []Link

// Named returns the link of that name, or nil.
func (list Links) Named(name string) *Link {
	for i := range list {
		if list[i].Name == name {
			return &list[i]
		}
	}
	return nil
}

// Holder returns the link that holds an address itself, or nil.
func (list Links) Holder(addr netip.Addr) *Link {
	for i := range list {
		for _, p := range list[i].Addrs {
			if p.Addr() == addr {
				return &list[i]
			}
		}
	}
	return nil
}

// Fingerprint returns a hash of what other nodes must know of this one to reach it: the links that have an address or
// are tunnels, without their counters. It stays the same while pods come and go.
func (list Links) Fingerprint() uint64 {
	h := fnv.New64a()
	for i := range list {
		if l := &list[i]; l.IsNumbered() && !l.HasServices() || l.VXLAN != nil {
			fmt.Fprintln(h, l.Name, l.Up, l.LowerUp, l.MTU, l.MAC, l.Addrs, l.VXLAN)
		}
	}
	return h.Sum64()
}

// Link is Links.Named.
func (s *Snapshot) Link(name string) *Link { return s.orEmpty().Links.Named(name) }

// Holder is Links.Holder.
func (s *Snapshot) Holder(addr netip.Addr) *Link { return s.orEmpty().Links.Holder(addr) }

// Covering returns the address of the link whose network another address is in; the zero Prefix for none, and for a nil
// link.
func (l *Link) Covering(addr netip.Addr) netip.Prefix {
	if l != nil {
		for _, a := range l.Addrs {
			if a.Masked().Contains(addr) {
				return a
			}
		}
	}
	return netip.Prefix{}
}

// Carried returns what a device carried in the shortest time that is known before the reading.
func (s *Snapshot) Carried(dev string) Carried {
	for _, c := range s.orEmpty().Lately {
		if c.Dev == dev {
			return c
		}
	}
	l := s.Link(dev)
	if l == nil {
		return Carried{Dev: dev}
	}
	return Carried{dev, s.Interval, l.RX.Packets, l.TX.Packets}
}

// HasMAC reports whether some link of the node has a link address: of two interfaces in one network, each may answer
// for the addresses of the other.
func (s *Snapshot) HasMAC(mac MAC) bool {
	return slices.ContainsFunc(s.Links, func(l Link) bool { return l.MAC == mac })
}

// HasRead reports whether a part was read, and whole: only then does it mean anything that something is not in it.
func (s *Snapshot) HasRead(part string) bool {
	return s != nil && !slices.ContainsFunc(s.Missing, func(m Missing) bool { return m.Part == part })
}

// TooMany is the Why of a part that had more entries than a snapshot holds.
const TooMany = "more entries than a reading keeps"

// HasAgentAddresses reports whether the links have every address of theirs that is an agent's. A reading keeps those
// also where it leaves out others.
func (s *Snapshot) HasAgentAddresses() bool {
	isUnread := func(m Missing) bool { return m.Part == "addresses" && m.Why != TooMany }
	return s != nil && !slices.ContainsFunc(s.Missing, isUnread)
}

// Sysctl returns a setting, and whether it could be read.
func (s *Snapshot) Sysctl(name string) (int64, bool) {
	v, ok := s.orEmpty().Sysctls[name]
	return v, ok
}

// LinkLocal returns the IPv6 address that Linux gives a link that comes up with this address (RFC 4291, appendix A).
func (m MAC) LinkLocal() netip.Addr {
	return netip.AddrFrom16([16]byte{0: 0xfe, 1: 0x80, 8: m[0] ^ 2, m[1], m[2], 0xff, 0xfe, m[3], m[4], m[5]})
}

// FirstMAC returns the MAC address of which the link's link-local address was made; zero if it has no such address.
func (l *Link) FirstMAC() MAC {
	for _, p := range l.Addrs {
		b := p.Addr().As16()
		if m := (MAC{b[8] ^ 2, b[9], b[10], b[13], b[14], b[15]}); m.LinkLocal() == p.Addr() {
			return m
		}
	}
	return MAC{}
}

// orEmpty lets the methods that look something up find nothing in a nil snapshot, which is what an agent without
// evidence has.
func (s *Snapshot) orEmpty() *Snapshot {
	if s == nil {
		return &Snapshot{}
	}
	return s
}
