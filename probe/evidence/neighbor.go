package evidence

import (
	"fmt"
	"net/netip"
	"slices"
)

// Neighbor says which link address an IP address has, or that nobody answers. Kept are those of
// peers, of the next hops of kept routes and of tunnel ends. Neighbors are comparable with ==.
type Neighbor struct {
	IP    netip.Addr
	MAC   MAC
	Dev   string
	State NeighborState
}

// NeighborState is the state of a neighbour entry, numbered as by the kernel.
type NeighborState uint16

// The states of a neighbour. Good are all but Incomplete, Failed and None.
const (
	NeighborNone       NeighborState = 0
	NeighborIncomplete NeighborState = 0x01 // asked, no answer yet
	NeighborReachable  NeighborState = 0x02
	NeighborStale      NeighborState = 0x04
	NeighborDelay      NeighborState = 0x08
	NeighborProbe      NeighborState = 0x10
	NeighborFailed     NeighborState = 0x20 // nobody answered; late evidence, some 24 s after a power-off
	NeighborNoARP      NeighborState = 0x40
	NeighborPermanent  NeighborState = 0x80 // written by somebody, as flanneld does
)

var neighborStates = map[NeighborState]string{
	NeighborNone:       "none",
	NeighborIncomplete: "incomplete",
	NeighborReachable:  "reachable",
	NeighborStale:      "stale",
	NeighborDelay:      "delay",
	NeighborProbe:      "probe",
	NeighborFailed:     "failed",
	NeighborNoARP:      "noarp",
	NeighborPermanent:  "permanent",
}

// String returns the state in lower case.
func (s NeighborState) String() string {
	if name, ok := neighborStates[s]; ok {
		return name
	}
	return fmt.Sprintf("state(%#x)", uint16(s))
}

// Good reports whether a packet can be sent to a neighbour in this state.
func (s NeighborState) Good() bool {
	return s != NeighborNone && s&(NeighborIncomplete|NeighborFailed) == 0
}

// NeighborTable counts the neighbours of a namespace that garbage collection may count: without
// permanent ones and those that need no resolving.
type NeighborTable struct {
	IPv4, IPv6 int
	// Bad are the entries of both families that are incomplete or failed.
	Bad int
}

// FDB is an entry of a bridge's or tunnel's forwarding table: behind which port, or at which
// remote tunnel end, a link address is. FDB entries are comparable with ==.
type FDB struct {
	MAC MAC
	// Dst is the remote tunnel end; the zero Addr on a bridge.
	Dst       netip.Addr
	Dev       string // the tunnel device, or the port of the bridge
	Master    string // the bridge, for a port
	Permanent bool   // written by somebody, not learned
}

// Listener is a socket that waits at a port of interest: the overlay's or the agent's own.
// Listeners are comparable with ==.
type Listener struct {
	Proto   string // "udp" or "tcp"
	Addr    netip.Addr
	Port    uint16
	Queued  uint32 // bytes that wait to be read (udp), connections that wait to be taken (tcp)
	Dropped uint64 // datagrams dropped since the socket was opened (udp)
}

// HasAnswered reports whether somebody has answered for the neighbour's address: for a permanent entry nobody need
// have. It may be called for nil, which nobody has.
func (n *Neighbor) HasAnswered() bool {
	return n != nil && !n.MAC.IsZero() && n.State.Good() && n.State != NeighborPermanent
}

// IsRouter reports whether the link address of a neighbour answers for other addresses as well.
func (s *Snapshot) IsRouter(nb *Neighbor) bool {
	return slices.ContainsFunc(s.Neighbors, func(o Neighbor) bool { return o.MAC == nb.MAC && o.IP != nb.IP })
}

// Neighbor returns the entry of an address on a link ("" for any link), or nil.
func (s *Snapshot) Neighbor(ip netip.Addr, dev string) *Neighbor {
	for i := range s.orEmpty().Neighbors {
		if n := &s.Neighbors[i]; n.IP == ip && (dev == "" || n.Dev == dev) {
			return n
		}
	}
	return nil
}

// Behind returns the entries of the forwarding table of a device for a link address.
func (s *Snapshot) Behind(mac MAC, dev string) []FDB {
	var out []FDB
	for _, e := range s.FDB {
		if e.MAC == mac && e.Dev == dev {
			out = append(out, e)
		}
	}
	return out
}

// PortOf is the port of a bridge behind which a link address is, "" for none that is known.
func (s *Snapshot) PortOf(mac MAC, bridge string) string {
	for i := range s.FDB {
		if e := &s.FDB[i]; e.MAC == mac && e.Master == bridge {
			return e.Dev
		}
	}
	return ""
}

// BGPPort is the TCP port at which a BGP daemon listens.
const BGPPort = 179

// BGP is what is known of a node's BGP daemon.
type BGP struct {
	// Peers are the other ends of its sessions, as far as they are connected.
	Peers []netip.Addr
}

// BGPAttempt is a connection that a BGP daemon has begun to open, and that is not answered yet.
type BGPAttempt struct{ Source, Peer netip.Addr }

// MaxAttempts bounds those that are kept.
const MaxAttempts = 16

// MaxSessions bounds the peers of a BGP daemon: in a full mesh there is one for each node.
const MaxSessions = 256

// Listens reports whether somebody listens at a port, on any address.
func (s *Snapshot) Listens(proto string, port uint16) bool {
	for _, l := range s.orEmpty().Listeners {
		if l.Proto == proto && l.Port == port {
			return true
		}
	}
	return false
}
