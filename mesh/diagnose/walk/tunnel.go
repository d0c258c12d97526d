package walk

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// encapsulation is hop 4: which outer address the tunnel gives the packet. Where there is no tunnel
// there is no such hop.
func (f *follower) encapsulation() {
	f.outer = f.out.via
	if !f.outer.IsValid() {
		f.outer = f.destination()
	}
	if !f.outOK || f.out.problem != NoProblem || f.From.Host == nil {
		return
	}
	e, s := f.From, f.From.Host
	if f.out.encap != "" {
		f.routeEncap()
		return
	}
	l := s.Link(f.out.dev)
	switch {
	case l == nil || l == s.Holder(f.From.HostAddr):
		f.ownNetwork(l)
		return
	case !isTunnel(l):
		// The node's own packets pass the device before anybody else takes them; those of pods need not.
		if !l.Up && !f.FromPod {
			f.linkDown(Encapsulation, e, l.Name, "link "+l.Name, "down")
			return
		}
		if who := f.carrier(l); who != "" {
			f.opaqueTunnel(l, who)
		}
		return
	}
	f.tunnel = l
	if !l.Up {
		f.linkDown(Encapsulation, e, l.Name, "link "+l.Name, "down")
		return
	}
	f.tunnelEnd(l)
}

// carrier is who brings packets to other nodes once they have left by a link that is no tunnel, where nobody can look;
// "" where they leave as they are.
func (f *follower) carrier(l *evidence.Link) string {
	switch s := f.From.Host; {
	case dataplane.ForwarderOf(s).Owns(l):
		return f.opaque
	case l.Kind == "bridge" && isEnclosed(s, l):
		return hidden["tun"]
	}
	return ""
}

// tunnelEnd looks for the other end that a tunnel's device gives the packet.
func (f *follower) tunnelEnd(l *evidence.Link) {
	switch l.Kind {
	case "vxlan":
		f.vxlan(l)
	case "ipip", "sit", "gre":
		if f.out.via.IsValid() {
			f.remoteEnd("tunnel end of "+f.To.Node+" on "+l.Name, f.out.via)
			return
		}
		f.opaqueTunnel(l, "the remote end is the device's own")
	default:
		f.opaqueTunnel(l, cmp.Or(hidden[l.Kind], l.Kind))
	}
}

// ownNetwork looks at a node's interface in the nodes' own network, nil for an unknown one: it may be a VPN's.
func (f *follower) ownNetwork(l *evidence.Link) {
	if l != nil && hidesEnds(l) {
		f.opaqueTunnel(l, hidden[l.Kind])
	}
}

// hidden says who chooses the other end of a tunnel for each packet where no table shows it.
var hidden = map[string]string{
	"wireguard": "WireGuard's peers need a privilege to read",
	"tun":       "the program behind it decides",
}

func hidesEnds(l *evidence.Link) bool { return hidden[l.Kind] != "" }

func (f *follower) opaqueTunnel(l *evidence.Link, why string) {
	f.opaqueHop(Encapsulation, f.From, "link "+l.Name, why)
	f.outer = f.To.HostAddr
}

func (f *follower) routeEncap() {
	if f.out.outer.IsValid() {
		f.remoteEnd("tunnel end in the route", f.out.outer)
		return
	}
	f.opaqueHop(Encapsulation, f.From, "encapsulation by the route", f.out.encap)
}

// vxlan follows next hop, link address and forwarding entry to the outer address.
func (f *follower) vxlan(l *evidence.Link) {
	e, s := f.From, f.From.Host
	next := f.outer
	if f.metadata(l) {
		who := f.opaque
		if who == "" {
			who = "the program that owns " + l.Name + " chooses the other end"
		}
		f.opaqueTunnel(l, who)
		return
	}
	nb := s.Neighbor(next, l.Name)
	switch {
	case f.isOfAnother(next):
		f.broken(
			Encapsulation, e, WrongWay, "route to "+f.destination().String(), f.out.String(),
			"by the tunnel of "+f.To.Node,
		)
		return
	case (nb == nil || !nb.State.Good()) && !s.HasRead("neighbors"):
		f.untold(Encapsulation, e, "neighbour "+next.String()+" on "+l.Name)
		return
	case nb == nil && l.VXLAN.Learning:
		f.opaqueTunnel(l, "learns its ends")
		return
	case nb == nil || !nb.State.Good():
		f.broken(
			Encapsulation, e, NoNeighbor, "neighbour "+next.String()+" on "+l.Name, "missing",
			"the link address of "+f.To.Node+"'s tunnel",
		)
		return
	}
	f.forwarding(l, nb.MAC)
}

// isOfAnother reports whether a next hop is an address of other nodes, and not of the destination's.
func (f *follower) isOfAnother(next netip.Addr) bool {
	to := f.To.Host
	isKnown := f.Held != nil && to != nil && to.HasRead("addresses") && to.HasRead("links")
	return isKnown && to.Holder(next) == nil && f.Held(next) > 0
}

// forwarding follows the forwarding entry of a link address behind a tunnel.
func (f *follower) forwarding(l *evidence.Link, mac evidence.MAC) {
	e, s := f.From, f.From.Host
	ends, own := s.Behind(mac, l.Name), f.macProblem(l, mac)
	switch {
	case own != "":
		f.broken(Encapsulation, e, WrongMAC, "link address of "+f.To.Node+"'s tunnel", mac.String(), own)
	case len(ends) == 0 && !s.HasRead("fdb"):
		f.untold(Encapsulation, e, "forwarding entry "+mac.String()+" on "+l.Name)
	case len(ends) == 0 && l.VXLAN.Learning:
		f.opaqueTunnel(l, "learns its ends")
	case len(ends) == 0:
		f.broken(
			Encapsulation, e, NoEntry, "forwarding entry "+mac.String()+" on "+l.Name, "missing",
			"dst "+f.To.HostAddr.String(),
		)
	default:
		f.remoteEnd("tunnel end of "+f.To.Node+" on "+l.Name, ends[0].Dst)
	}
}

// metadata reports whether a tunnel takes its other end from whoever hands it the packet.
func (f *follower) metadata(l *evidence.Link) bool {
	if l.VXLAN == nil || l.VXLAN.ID != 0 {
		return false
	}
	for i := range f.From.Host.FDB {
		if e := &f.From.Host.FDB[i]; e.Dev == l.Name && e.Dst.IsValid() {
			return false
		}
	}
	return true
}

// macProblem is the link address that the destination's tunnel has if it is another one.
func (f *follower) macProblem(l *evidence.Link, mac evidence.MAC) string {
	if f.To.Host == nil {
		return ""
	}
	if twin := f.twinOf(l); twin != nil && !twin.MAC.IsZero() && twin.MAC != mac {
		return twin.MAC.String()
	}
	return ""
}

// remoteEnd judges an outer address: it must be one by which the destination's node is reached, that is
// the one it is known by, or another of its own that no other node has as well.
func (f *follower) remoteEnd(fact string, outer netip.Addr) {
	e := f.From
	f.outer = outer
	switch {
	case outer == f.To.HostAddr:
		f.ok(Encapsulation, e, fact, outer.String())
	case f.To.Host == nil, f.To.Host.Holder(outer) == nil && !(f.To.Host.HasRead("addresses") &&
		f.To.Host.HasRead("links")):
		f.untold(Encapsulation, e, fact)
	case f.isOutside(outer):
		f.broken(
			Encapsulation, e, OutsideEnd, fact, outer.String(), f.To.HostAddr.String()+", or what is translated to it",
		)
	case f.To.Host.Holder(outer) == nil:
		f.broken(Encapsulation, e, WrongEnd, fact, outer.String(), f.To.HostAddr.String())
	case f.Held != nil && f.Held(outer) > 1:
		f.broken(
			Encapsulation, e, WrongEnd, fact, outer.String()+", which other nodes have as well",
			f.To.HostAddr.String(),
		)
	case f.isWithin(outer):
		f.broken(
			Encapsulation, e, WrongEnd, fact, outer.String()+", that of its "+f.To.Host.Holder(outer).Name,
			f.To.HostAddr.String(),
		)
	default:
		f.ok(Encapsulation, e, fact, outer.String())
	}
}

// isWithin reports whether the destination's node has an address on a link that leads to nobody else: a bridge that
// joins containers alone, or a cable within the node. Where nodes are containers, their cards are cables.
func (f *follower) isWithin(addr netip.Addr) bool {
	s := f.To.Host
	l, card := s.Holder(addr), s.Holder(f.To.HostAddr)
	if l == nil || card == nil || isCable(card) || !s.HasRead("links") {
		return false
	}
	return l.Kind == "veth" || l.Kind == "bridge" && isEnclosed(s, l)
}

func isCable(l *evidence.Link) bool { return l.Kind == "veth" || l.Kind == "tun" }

// isEnclosed reports whether a bridge has no port but cables within the node: a program behind one of them must carry
// what leaves the node, as that of Weave Net does.
func isEnclosed(s *evidence.Snapshot, bridge *evidence.Link) bool {
	leadsOut := func(port evidence.Link) bool { return port.Master == bridge.Name && !isCable(&port) }
	return !slices.ContainsFunc(s.Links, leadsOut)
}

// isOutside reports whether an address is on no node, nor in a network of the destination's: a public one that is
// translated to that node looks so.
func (f *follower) isOutside(addr netip.Addr) bool {
	if f.Held != nil && f.Held(addr) > 0 {
		return false
	}
	return !slices.ContainsFunc(f.To.Host.Links, func(l evidence.Link) bool { return l.Covering(addr).IsValid() })
}

// outerRoute is hop 5: how what goes to the outer address, or the next hop, leaves the node.
func (f *follower) outerRoute() {
	e, s := f.From, f.From.Host
	fact := "way to " + f.outer.String()
	if s == nil || !f.outOK || f.out.problem != NoProblem {
		f.untold(OuterRoute, e, fact)
		return
	}
	w := f.out
	if f.tunnel != nil || f.outer != f.out.via && f.outer != f.destination() {
		var ok bool
		if w, ok = routeOf(s, evidence.Question{Destination: f.outer}); !ok {
			w, ok = connected(s, f.outer)
		}
		if !ok {
			f.untold(OuterRoute, e, fact)
			return
		}
	}
	if w.problem != NoProblem {
		f.broken(OuterRoute, e, w.problem, "route to "+f.outer.String(), w.String(), "")
		return
	}
	l, what, value := linkProblem(s, w.dev)
	if value != "" {
		f.linkDown(OuterRoute, e, l.Name, what, value)
		return
	}
	if hop, state, bad := badNeighbor(s, &w, f.outer); bad {
		f.broken(OuterRoute, e, NoNeighbor, "neighbour "+hop+" on "+w.dev, state, "reachable")
		return
	}
	if l == nil {
		f.untold(OuterRoute, e, "link "+w.dev)
		return
	}
	if got, want := f.nodeMAC(s, &w); got != "" {
		f.broken(OuterRoute, e, WrongMAC, "link address of "+f.To.Node+" on "+w.dev, got, want)
		return
	}
	f.ok(OuterRoute, e, fact, w.String())
}

// connected is the way to an address in a network of the node's own, of which the kernel was not asked.
func connected(s *evidence.Snapshot, addr netip.Addr) (way, bool) {
	at := slices.IndexFunc(s.Links, func(l evidence.Link) bool { return l.Covering(addr).IsValid() })
	if at < 0 {
		return way{}, false
	}
	return way{dev: s.Links[at].Name, guessed: true}, true
}

// nodeMAC compares the link address that the source's node knows of the destination with those that this has, where no
// router is between them: of a node, or of a pod in the nodes' network. Who answers for several may be a router, or
// somebody who should not.
func (f *follower) nodeMAC(s *evidence.Snapshot, w *way) (got, want string) {
	next := f.outer
	if w.via.IsValid() {
		next = w.via
	}
	nb := s.Neighbor(next, w.dev)
	if f.To.Host == nil || nb == nil || s.IsRouter(nb) && !(f.IsDirect != nil && f.IsDirect(next, f.To.Host)) {
		return "", ""
	}
	switch next {
	case f.To.HostAddr:
		return otherMAC(nb, f.To.Host, next)
	case f.To.PodAddr:
		return f.strayMAC(nb), "that of an interface there"
	}
	return "", ""
}

// strayPod is the link address that the source's pod knows of the destination's, in a network that pods share, if
// neither that one nor its node has it. A router answers for many.
func (f *follower) strayPod(s *evidence.Snapshot, w *way) string {
	nb := s.Neighbor(f.destination(), w.dev)
	if !f.ToPod || w.via.IsValid() || f.To.Host == nil || nb == nil || !nb.State.Good() || s.IsRouter(nb) {
		return ""
	}
	return f.strayMAC(nb)
}

// strayMAC is the link address of a neighbour that should be the destination's pod. The node may answer for its pods.
func (f *follower) strayMAC(nb *evidence.Neighbor) string {
	if f.To.Pod == nil || !f.To.Host.HasRead("links") || f.To.Host.HasMAC(nb.MAC) {
		return ""
	}
	got, _ := otherMAC(nb, f.To.Pod, f.To.PodAddr)
	return got
}

// otherMAC returns the link address of a neighbour and that of the link which has its address, if it is of no link
// of the owner.
func otherMAC(nb *evidence.Neighbor, owner *evidence.Snapshot, addr netip.Addr) (got, want string) {
	l := owner.Holder(addr)
	if nb == nil || l == nil || nb.MAC.IsZero() || l.MAC.IsZero() || owner.HasMAC(nb.MAC) || !owner.HasRead("links") {
		return "", ""
	}
	return nb.MAC.String(), l.MAC.String()
}
