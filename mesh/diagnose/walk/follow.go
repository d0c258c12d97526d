package walk

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// follower is a walk in the making.
type follower struct {
	*Path
	hops []Hop
	// out is the way from the source's node, when it is known; outer is the address that the fabric must
	// reach, tunnel the source's device that encapsulates.
	out      way
	outOK    bool
	outer    netip.Addr
	tunnel   *evidence.Link
	opaque   string // who takes packets on the source's node where nobody can look
	toOpaque string
}

// Follow walks the packet from the source to the destination.
func (p *Path) Follow() []Hop {
	f := &follower{Path: p, opaque: dataplane.ForwarderOf(p.From.Host).Name,
		toOpaque: dataplane.ForwarderOf(p.To.Host).Name}
	f.out, f.outOK = p.route()
	if p.FromPod {
		f.sourcePod()
		f.intoNode()
	}
	f.routing()
	f.encapsulation()
	f.outerRoute()
	between := p.From.Node + " → " + p.To.Node
	f.add(Hop{Name: Fabric, Node: between, State: f.fabric(), Fact: "host paths between the two"})
	f.arrival()
	if p.ToPod {
		f.delivery()
		f.destinationPod()
	}
	return f.hops
}

// fabric is what the host paths say of the network between the nodes, unless the packet goes by another one.
func (f *follower) fabric() State {
	if l := f.To.Host.Holder(f.outer); l != nil && l != f.To.Host.Holder(f.To.HostAddr) {
		return NotTold
	}
	return f.Fabric
}

func (f *follower) add(h Hop) { f.hops = append(f.hops, h) }

func (f *follower) untold(name string, e *End, fact string) {
	f.add(Hop{Name: name, Node: e.Node, State: NotTold, Fact: fact})
}

func (f *follower) broken(name string, e *End, p Problem, fact, value, expected string) {
	f.add(Hop{Name: name, Node: e.Node, State: Broken, Fact: fact, Value: value, Expected: expected, problem: p})
}

// refused is broken for a packet that the kernel does not send on.
func (f *follower) refused(name string, e *End, fact string, w *way) {
	if w.problem == NoForwarding {
		f.broken(name, e, w.problem, w.why, "0", "1")
		return
	}
	f.broken(name, e, w.problem, fact, w.String(), "")
}

// linkDown is broken for an interface that does not carry packets.
func (f *follower) linkDown(name string, e *End, device, fact, value string) {
	f.broken(name, e, LinkDown, fact, value, "up")
	f.hops[len(f.hops)-1].Device = device
}

func (f *follower) opaqueHop(name string, e *End, fact, why string) {
	f.add(Hop{Name: name, Node: e.Node, State: Opaque, Fact: fact, Value: why})
}

// routed is ok for a packet that enters a node. answer is the kernel's about this very packet, or nil.
func (f *follower) routed(name string, e *End, fact string, answer *evidence.Answer) {
	f.add(Hop{Name: name, Node: e.Node, State: OK, Fact: fact, Value: "routed", guessed: answer == nil})
}

func (f *follower) ok(name string, e *End, fact, value string) {
	f.add(Hop{Name: name, Node: e.Node, State: OK, Fact: fact, Value: value})
}

// led is ok for a hop that leads somewhere, which must be alike on healthy ways.
func (f *follower) led(name string, e *End, fact string, w *way) {
	f.add(f.leading(name, e, fact, w.String(), w, NoProblem))
}

// leading is a hop by a route, whatever is wrong behind it.
func (f *follower) leading(name string, e *End, fact, value string, w *way, p Problem) Hop {
	h := Hop{
		Name:      name,
		Node:      e.Node,
		State:     OK,
		Fact:      fact,
		Value:     value,
		way:       f.manner(name, e, w),
		byDefault: w.specified && !w.special,
		isFar:     !f.isNear(e),
		isOwn:     w.isOwn,
		route:     w.String(),
		problem:   p,
		guessed:   w.guessed,
		isTunnel:  IsTunnel(deviceKind(e, w.dev)),
		led:       led{w.via, w.dev, w.table},
		by:        deviceKind(e, w.dev),
	}
	if p != NoProblem {
		h.State, h.Expected = Broken, "reachable"
	}
	return h
}

func number(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

// isIdle adds a broken hop if an interface, or one below it, carries no packets.
func (f *follower) isIdle(hop string, e *End, s *evidence.Snapshot, name string) bool {
	where := ""
	if s == e.Pod {
		where = " in the pod"
	}
	for range 4 { // a VLAN on a bond on a port; more is a loop
		switch l := s.Link(name); {
		case l == nil:
			return false
		case !l.Up:
			f.linkDown(hop, e, l.Name, "link "+l.Name+where, "down")
			return true
		case !l.LowerUp && l.Kind != "vxlan" && l.Kind != "bridge":
			f.linkDown(hop, e, l.Name, "carrier of "+l.Name+where, "none")
			return true
		case l.Lower != "" && !isTunnel(l):
			name = l.Lower
		default:
			return false
		}
	}
	return false
}

// sourcePod is hop 1.
func (f *follower) sourcePod() {
	e, s := f.From, f.From.Pod
	w, ok := routeOf(s, evidence.Question{Destination: f.destination()})
	fact := "route to " + f.destination().String()
	switch {
	case !ok:
		f.untold(SourcePod, e, fact)
	case w.problem != NoProblem:
		f.broken(SourcePod, e, w.problem, fact+" in the pod", w.String(), "")
	case w.dev == "lo" && s.Holder(f.destination()) == nil:
		f.broken(SourcePod, e, WrongWay, fact+" in the pod", w.String(), "a route out of the pod")
	default:
		if f.isIdle(SourcePod, e, s, w.dev) {
			return
		}
		if hop, state, bad := badNeighbor(s, &w, f.destination()); bad {
			f.broken(SourcePod, e, NoNeighbor, "neighbour "+hop+" in the pod", state, "reachable")
			return
		}
		if got := f.strayPod(s, &w); got != "" {
			f.broken(SourcePod, e, NotThere, "link address of "+f.destination().String()+" in the pod", got,
				"one of "+f.To.Node+" or its pod")
			return
		}
		l := s.Link(w.dev)
		f.add(Hop{Name: SourcePod, Node: e.Node, State: OK, Fact: fact + " in the pod", Value: w.String(),
			way: f.mannerInPod(s, &w), isTunnel: l != nil && isTunnel(l), route: w.String(),
			led: led{w.via, w.dev, w.table}})
	}
}

// mannerInPod is what pods' ways to others share: that they leave by the interface which has the pod's address.
func (f *follower) mannerInPod(s *evidence.Snapshot, w *way) string {
	switch own := s.Holder(f.source()); {
	case own == nil:
		return ""
	case own.Name == w.dev:
		return "the pod's interface"
	}
	return "another interface of the pod"
}

// badNeighbor looks for the next hop of a way; one that nobody has asked for yet is not bad.
func badNeighbor(s *evidence.Snapshot, w *way, dst netip.Addr) (hop, state string, bad bool) {
	next := cmp.Or(w.via, dst)
	nb := s.Neighbor(next, w.dev)
	if nb == nil || nb.State.Good() {
		return "", "", false
	}
	return next.String(), nb.State.String(), true
}

// intoNode is hop 2: the packet comes out of the pod's link.
func (f *follower) intoNode() {
	e, s := f.From, f.From.Host
	fact := "packets from the pod"
	if s == nil || e.reachesPodOutside() {
		f.untold(IntoNode, e, fact)
		return
	}
	in, known := routeOf(s, evidence.Question{Destination: f.source()})
	if known && f.isIdle(IntoNode, e, s, in.dev) || f.strayGateway(IntoNode, e) {
		return
	}
	if s.Link(in.dev) != nil && in.problem == NoProblem {
		fact += " by " + in.dev
	}
	a := s.Answer(evidence.Question{Destination: f.destination(), Source: f.source()})
	if a != nil && a.Errno == evidence.ErrnoReversePath {
		f.broken(IntoNode, e, ReversePath, "reverse path filter on "+a.Incoming, "refuses the pod's address",
			"accepts it")
		return
	}
	if name, off := forwardingOff(s, in.dev, f.source()); off {
		f.broken(IntoNode, e, NoForwarding, name, "0", "1")
		return
	}
	switch {
	case f.opaque != "":
		f.opaqueHop(IntoNode, e, fact, f.opaque)
	case a == nil && !known:
		f.untold(IntoNode, e, fact)
	default:
		f.routed(IntoNode, e, fact, a)
	}
}

// forwardingOff looks at the settings without which what comes in by an interface is not sent on.
func forwardingOff(s *evidence.Snapshot, dev string, addr netip.Addr) (name string, off bool) {
	names := []string{"net.ipv4.ip_forward", forwardingOf(dev)}
	if addr.Is6() {
		forced, _ := s.Sysctl("net.ipv6.conf." + strings.ReplaceAll(dev, ".", "/") + ".force_forwarding")
		if forced == 1 {
			return "", false
		}
		names = []string{"net.ipv6.conf.all.forwarding"}
	}
	for _, name := range names {
		if v, known := s.Sysctl(name); known && v == 0 {
			return name, true
		}
	}
	return "", false
}

// routing is hop 3.
func (f *follower) routing() {
	e := f.From
	fact := "route to " + f.destination().String()
	switch {
	case !f.outOK:
		f.untold(Routing, e, fact)
	case f.out.problem == ReversePath: // hop 2 has said so
		f.ok(Routing, e, fact, "not reached")
	case f.out.problem != NoProblem:
		f.refused(Routing, e, fact, &f.out)
	default:
		f.led(Routing, e, fact, &f.out)
	}
}

// isOfTo reports whether a next hop is the destination's node, by any of its addresses but those of tunnels: these are
// reached by the tunnel alone.
func (f *follower) isOfTo(via netip.Addr) bool {
	l := f.To.Host.Holder(via)
	return via == f.To.HostAddr || l != nil && !isTunnel(l)
}

// isNear reports whether the destination's node is in the network of the interface that holds the address of an end.
func (f *follower) isNear(e *End) bool {
	l := e.Host.Holder(e.HostAddr)
	return l == nil || l.Covering(f.To.HostAddr).IsValid()
}

// IsPodLink reports whether a link leads to pods of the node: their bridge, or one pod's own cable, which has no
// address.
func IsPodLink(l *evidence.Link) bool {
	if l == nil {
		return false
	}
	return l.Kind == "bridge" || !l.IsNumbered() && (l.Kind == "veth" || l.Kind == "netkit" || l.Kind == "tun")
}
