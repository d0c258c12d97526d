package walk

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// End is one node of a path: who it is and what its two agents told. Any of it may be missing.
type End struct {
	Node      string
	Host, Pod *evidence.Snapshot
	// HostAddr and PodAddr are the agents' addresses in the path's family.
	HostAddr, PodAddr netip.Addr
}

// Path is what a walk follows.
type Path struct {
	From, To *End
	// FromPod and ToPod say that the path begins or ends at a pod, not at the node itself.
	FromPod, ToPod bool
	// Fabric is what the host paths between the two nodes say; NotTold where those are in question.
	Fabric State
	// Held is how many nodes hold an address themselves.
	Held func(netip.Addr) int
	// IsDirect reports whether most nodes know an address by a link address of its owner: no router answers for it.
	IsDirect func(addr netip.Addr, owner *evidence.Snapshot) bool
}

// source and destination are the addresses in the packet's header.
func (p *Path) source() netip.Addr {
	if p.FromPod {
		return p.From.PodAddr
	}
	return p.From.HostAddr
}

func (p *Path) destination() netip.Addr {
	if p.ToPod {
		return p.To.PodAddr
	}
	return p.To.HostAddr
}

// Questions are what the host agents of both ends should be asked.
func (p *Path) Questions() (from, to []evidence.Question) {
	q := evidence.Question{Destination: p.destination(), Source: p.source()}
	if !q.Destination.IsValid() || !q.Source.IsValid() {
		return nil, nil
	}
	from = append(from, q)
	if q.Incoming, _ = p.arrivesBy(); q.Incoming != "" {
		to = append(to, q)
	}
	return from, to
}

// arrivesBy returns the interface by which the packet should arrive, or "", and whether it can come by no other. What
// a cloud, eBPF or Open vSwitch brings to pods may come by any.
func (p *Path) arrivesBy() (dev string, isSure bool) {
	s := p.To.Host
	out, ok := p.route()
	if l := p.From.Host.Link(out.dev); ok && l.IsTunnel() {
		if twin := p.twinOf(l); twin != nil {
			return twin.Name, true
		}
		return "", false
	}
	if l := p.otherCard(cmp.Or(out.via, p.destination())); l != nil {
		return l.Name, true
	}
	if l := s.Holder(out.via); l != nil && out.via.IsValid() {
		return l.Name, true
	}
	switch l := s.Holder(p.To.HostAddr); {
	case l == nil:
		return "", false
	case !IsInner(l):
		return l.Name, !p.ToPod
	}
	if back := s.Lookup(p.From.HostAddr, netip.Addr{}); back != nil {
		return back.Dev, false // the packet may come by another one
	}
	return "", false
}

// otherCard returns the link of the destination's node that has answered ARP in place of the one with an address (ARP
// flux), or nil.
func (p *Path) otherCard(next netip.Addr) *evidence.Link {
	s, nb := p.To.Host, p.From.Host.Neighbor(next, "")
	if own := s.Holder(next); own == nil || !nb.HasAnswered() || own.MAC == nb.MAC {
		return nil
	}
	hasAnswered := func(l evidence.Link) bool { return l.MAC == nb.MAC && l.IsNumbered() }
	if at := slices.IndexFunc(s.Links, hasAnswered); at >= 0 {
		return &s.Links[at]
	}
	return nil
}

// Tunnel returns the tunnel of the destination's node that the packet comes out of, or nil.
func (p *Path) Tunnel() *evidence.Link {
	if dev, isSure := p.arrivesBy(); isSure {
		if l := p.To.Host.Link(dev); l.IsTunnel() {
			return l
		}
	}
	return nil
}

// IsInner reports whether packets neither leave a node by a link nor come in by it.
func IsInner(l *evidence.Link) bool { return l != nil && (l.Kind == "loopback" || l.Kind == "dummy") }

// IsPortOf reports whether a link is joined to others in one that has an address, such as a bridge. All that are joined
// by Open vSwitch belong to a link of their own.
func IsPortOf(port, l *evidence.Link) bool {
	return port.Master == l.Name || l.Kind == dataplane.OpenVSwitch && port.Master == "ovs-system"
}

// twinOf is the tunnel of the destination's node that belongs to a tunnel: of the same name, else of the same id, else
// that by which it sends back: a tunnel between two nodes has a name of its own at each end.
func (p *Path) twinOf(l *evidence.Link) *evidence.Link {
	s := p.To.Host
	if s == nil {
		return nil
	}
	if twin := s.Link(l.Name); twin != nil && twin.Kind == l.Kind {
		return twin
	}
	for i := range s.Links {
		other := &s.Links[i]
		if other.VXLAN != nil && l.VXLAN != nil && other.VXLAN.ID == l.VXLAN.ID && l.VXLAN.ID != 0 {
			return other
		}
	}
	if back := s.Lookup(p.From.PodAddr, netip.Addr{}); back != nil {
		if other := s.Link(back.Dev); other != nil && other.Kind == l.Kind {
			return other
		}
	}
	return nil
}

// IsTunnel reports whether links of a kind put a packet into another.
func IsTunnel(kind string) bool { return (&evidence.Link{Kind: kind}).IsTunnel() }

// way is where a node sends a packet.
type way struct {
	dev, why string
	via      netip.Addr
	table    uint32
	encap    string
	outer    netip.Addr
	local    bool
	problem  Problem
	// special says that a route of its own decides, not the default one; known only where specified.
	special, specified bool
	// isOwn says that the route is for this address alone.
	isOwn bool
	// guessed says that the kernel was not asked about the very packet.
	guessed bool
}

// route is how the source's node sends the packet on: by its kernel's answer to the very packet, else by
// the way that the node itself has; false when neither was told.
func (p *Path) route() (way, bool) {
	if p.FromPod && p.From.reachesPodOutside() {
		return way{}, false
	}
	return routeOf(p.From.Host, evidence.Question{Destination: p.destination(), Source: p.source()})
}

// reachesPodOutside reports whether a node sends what is for its own pod out by its interface in the nodes' network, as
// on AWS where pods have security groups. Nobody knows then by which link the pod's packets come in and leave.
func (e *End) reachesPodOutside() bool {
	w, ok := routeOf(e.Host, evidence.Question{Destination: e.PodAddr})
	if !ok || w.problem != NoProblem || !w.special {
		return false
	}
	l := e.Host.Link(w.dev)
	return l != nil && l == e.Host.Holder(e.HostAddr) && !IsPodLink(l)
}

func routeOf(s *evidence.Snapshot, q evidence.Question) (w way, ok bool) {
	if !q.Destination.IsValid() {
		return way{}, false
	}
	if a := s.Answer(q); a != nil {
		w = answeredWay(a)
		own := s.Lookup(q.Destination, netip.Addr{})
		if a.Errno == evidence.ErrnoNoForward && own != nil && own.Err == 0 { // there is a route: it is the interface
			w.problem = NoForwarding
			w.why = cmp.Or(forwardingOff(s, a.Incoming, q.Destination), forwardingOf(a.Incoming))
		}
	} else if l := cmp.Or(s.Lookup(q.Destination, q.Source), s.Lookup(q.Destination, netip.Addr{})); l != nil {
		w = lookedUpWay(l)
		w.guessed = q.Source.IsValid() && l.Src != q.Source
		if r := s.RouteTo(q.Destination, l.Table); r != nil && r.Dev == l.Dev && s.IsBest(r) {
			w.special, w.specified, w.isOwn = r.Dst.Bits() > 0, true, r.Dst.IsSingleIP()
		}
	} else {
		return way{}, false
	}
	if w.problem == Refused && IsOwnBlock(s, q.Destination) {
		w.problem, w.why = NoRoute, "to the blackhole of its own pods' network"
	}
	return w, true
}

// forwardingOf names the setting without which nothing that comes in by an interface is sent on; IPv6 has none such.
func forwardingOf(dev string) string {
	return "net.ipv4.conf." + strings.ReplaceAll(dev, ".", "/") + ".forwarding"
}

// answeredWay is what the kernel does with the very packet.
func answeredWay(a *evidence.Answer) way {
	return way{
		dev:       a.Dev,
		via:       a.Via,
		table:     a.Table,
		encap:     a.Encap,
		outer:     a.Outer,
		local:     a.Type == evidence.RouteLocal,
		why:       a.Why(),
		problem:   problemOf(a.Errno),
		special:   a.Match.IsValid() && a.Match.Bits() > 0,
		specified: a.Match.IsValid(),
		isOwn:     a.Match.IsSingleIP(),
	}
}

// lookedUpWay is what the kernel does with packets of the node itself.
func lookedUpWay(l *evidence.Lookup) way {
	w := way{dev: l.Dev, via: l.Via, table: l.Table, local: l.Type == evidence.RouteLocal, why: l.Err.String()}
	kind, isRefused := refusals[l.Err]
	switch {
	case l.Err == 0:
	case isRefused:
		w.problem, w.why = Refused, kind.String()
	default:
		w.problem = NoRoute
	}
	return w
}

// refusals are the types of routes of which a sender is told by an error of their own.
var refusals = map[probe.Code]evidence.RouteType{
	probe.CodeInvalid:         evidence.RouteBlackhole,
	probe.CodeHostUnreachable: evidence.RouteUnreachable,
	probe.CodeNotPermitted:    evidence.RouteProhibit,
}

// IsOwnBlock reports whether what is for an address ends at the route that refuses what no pod of the node's own
// network has. Who has such an address elsewhere needs a route of its own.
func IsOwnBlock(s *evidence.Snapshot, addr netip.Addr) bool {
	block := s.RouteTo(addr, evidence.MainTable)
	return block != nil && block.Type != evidence.RouteUnicast && !block.Dst.IsSingleIP() &&
		slices.ContainsFunc(s.Routes, func(r evidence.Route) bool {
			return r.Type == evidence.RouteUnicast && r.Table == block.Table && r.Dst.Bits() > block.Dst.Bits() &&
				block.Dst.Contains(r.Dst.Addr()) && IsPodLink(s.Link(r.Dev))
		})
}

func problemOf(errno uint16) Problem {
	switch errno {
	case 0:
		return NoProblem
	case evidence.ErrnoReversePath:
		return ReversePath
	case evidence.ErrnoBlackhole, evidence.ErrnoProhibit, evidence.ErrnoNoForward:
		return Refused
	}
	return NoRoute
}

// String returns the way as "via 10.244.3.0 dev flannel.1".
func (w *way) String() string {
	if w.problem != NoProblem {
		return w.why
	}
	text := "dev " + w.dev
	if w.via.IsValid() {
		text = "via " + w.via.String() + " " + text
	}
	if w.local {
		text = "local " + text
	}
	if w.table != evidence.MainTable && w.table != evidence.LocalTable && w.table != 0 {
		text += " table " + number(w.table)
	}
	if w.specified && !w.special {
		text += " (default route)"
	}
	return text
}
