package walk

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// encapsulation is hop 4: which outer address the tunnel gives the packet. It is nil where there is no tunnel.
func (f *follower) encapsulation() *Hop {
	f.outer = cmp.Or(f.out.via, f.destination())
	switch l := f.From.Host.Link(f.out.dev); {
	case !f.outOK || f.out.problem != NoProblem:
	case f.out.encap != "" && f.out.outer.IsValid():
		return f.remoteEnd("tunnel end in the route", f.out.outer)
	case f.out.encap != "":
		return opaque("encapsulation by the route", f.out.encap)
	case l != nil:
		return f.outgoingLink(l)
	}
	return nil
}

// outgoingLink says what the route's device does with the packet, if it is a tunnel or may hide one.
func (f *follower) outgoingLink(l *evidence.Link) *Hop {
	switch e, s := f.From, f.From.Host; {
	case l == s.Holder(e.HostAddr): // the nodes' own network may be a VPN
		if hidesEnds(l) {
			return f.opaqueTunnel(l, l.Encapsulation().HiddenEnds)
		}
	case l.IsTunnel():
		return f.tunnelEnd(l)
	case !l.Up && !f.FromPod: // eBPF may take the packets of pods before they get there
		return linkDown(l.Name, "link "+l.Name, "down")
	case dataplane.ForwarderOf(s).Owns(l):
		return f.opaqueTunnel(l, f.opaque)
	case l.Kind == "bridge" && isEnclosed(s, l):
		return f.opaqueTunnel(l, "the program behind it decides")
	}
	return nil
}

// tunnelEnd looks for the other end that a tunnel's device gives the packet.
func (f *follower) tunnelEnd(l *evidence.Link) *Hop {
	switch f.tunnel = l; {
	case !l.Up:
		return linkDown(l.Name, "link "+l.Name, "down")
	case l.Kind == "vxlan":
		return f.vxlan(l)
	case !l.Encapsulation().EndIsNextHop:
		return f.opaqueTunnel(l, cmp.Or(l.Encapsulation().HiddenEnds, l.Kind))
	case f.out.via.IsValid():
		return f.remoteEnd("tunnel end of "+f.To.Node+" on "+l.Name, f.out.via)
	}
	return f.opaqueTunnel(l, "the remote end is the device's own")
}

func hidesEnds(l *evidence.Link) bool { return l.Encapsulation().HiddenEnds != "" }

func (f *follower) opaqueTunnel(l *evidence.Link, why string) *Hop {
	f.outer = f.To.HostAddr
	return opaque("link "+l.Name, why)
}

// vxlan follows next hop, link address and forwarding entry to the outer address.
func (f *follower) vxlan(l *evidence.Link) *Hop {
	s := f.From.Host
	nb, fact := s.Neighbor(f.outer, l.Name), "neighbour "+f.outer.String()+" on "+l.Name
	switch {
	case f.metadata(l):
		return f.opaqueTunnel(l, cmp.Or(f.opaque, "the program that owns "+l.Name+" chooses the other end"))
	case f.isOfAnother(f.outer):
		return broken(WrongWay, "route to "+f.destination().String(), f.out.String(), "by the tunnel of "+f.To.Node)
	case nb != nil && nb.State.Good():
		return f.forwarding(l, nb.MAC)
	case !s.HasRead("neighbors"):
		return untold(fact)
	case nb == nil && l.VXLAN.Learning:
		return f.opaqueTunnel(l, "learns its ends")
	}
	return broken(NoNeighbor, fact, "missing", "the link address of "+f.To.Node+"'s tunnel")
}

// isOfAnother reports whether a next hop is an address of other nodes, and not of the destination's.
func (f *follower) isOfAnother(next netip.Addr) bool {
	to := f.To.Host
	isKnown := f.Held != nil && to.HasRead("addresses") && to.HasRead("links")
	return isKnown && to.Holder(next) == nil && f.Held(next) > 0
}

// forwarding follows the forwarding entry of a link address behind a tunnel.
func (f *follower) forwarding(l *evidence.Link, mac evidence.MAC) *Hop {
	s := f.From.Host
	ends, fact := s.Behind(mac, l.Name), "forwarding entry "+mac.String()+" on "+l.Name
	switch twin := f.twinOf(l); {
	case twin != nil && !twin.MAC.IsZero() && twin.MAC != mac:
		return broken(WrongMAC, "link address of "+f.To.Node+"'s tunnel", mac.String(), twin.MAC.String())
	case len(ends) > 0:
		return f.remoteEnd("tunnel end of "+f.To.Node+" on "+l.Name, ends[0].Dst)
	case !s.HasRead("fdb"):
		return untold(fact)
	case l.VXLAN.Learning:
		return f.opaqueTunnel(l, "learns its ends")
	}
	return broken(NoEntry, fact, "missing", "dst "+addrText(f.To.HostAddr))
}

// metadata reports whether a tunnel takes its other end from whoever hands it the packet.
func (f *follower) metadata(l *evidence.Link) bool {
	isEnd := func(e evidence.FDB) bool { return e.Dev == l.Name && e.Dst.IsValid() }
	return l.VXLAN != nil && l.VXLAN.ID == 0 && !slices.ContainsFunc(f.From.Host.FDB, isEnd)
}

// remoteEnd judges an outer address: it must be one by which the destination's node is reached, that is
// the one it is known by, or another of its own that no other node has as well.
func (f *follower) remoteEnd(fact string, outer netip.Addr) *Hop {
	to, got, want := f.To.Host, outer.String(), addrText(f.To.HostAddr)
	switch f.outer = outer; {
	case outer == f.To.HostAddr:
		return configured(fact, got)
	case to == nil, to.Holder(outer) == nil && !(to.HasRead("addresses") && to.HasRead("links")):
		return untold(fact)
	case f.isOutside(outer):
		return broken(OutsideEnd, fact, got, want+", or what is translated to it")
	case to.Holder(outer) == nil:
		return broken(WrongEnd, fact, got, want)
	case f.Held != nil && f.Held(outer) > 1:
		return broken(WrongEnd, fact, got+", which other nodes have as well", want)
	case f.isWithin(outer):
		return broken(WrongEnd, fact, got+", that of its "+to.Holder(outer).Name, want)
	}
	return configured(fact, got)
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
func (f *follower) outerRoute() *Hop {
	s, fact := f.From.Host, "way to "+addrText(f.outer)
	w, ok := f.out, f.outOK && f.out.problem == NoProblem
	if ok && (f.tunnel != nil || f.outer != f.out.via && f.outer != f.destination()) {
		if w, ok = routeOf(s, evidence.Question{Destination: f.outer}); !ok {
			w, ok = connected(s, f.outer)
		}
	}
	stopped := cmp.Or(idle(s, w.dev, ""), unresolved(s, &w, f.outer, " on "+w.dev))
	switch {
	case !ok:
		return untold(fact)
	case w.problem != NoProblem:
		return broken(w.problem, "route to "+f.outer.String(), w.String(), "")
	case stopped != nil:
		return stopped
	case s.Link(w.dev) == nil:
		return untold("link " + w.dev)
	}
	if got, want := f.nodeMAC(s, &w); got != "" {
		return broken(WrongMAC, "link address of "+f.To.Node+" on "+w.dev, got, want)
	}
	return configured(fact, w.String())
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
	next := cmp.Or(w.via, f.outer)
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

// strayPod returns a broken hop if, in a network that pods share, the source's pod knows the destination's by a link
// address that neither that pod nor its node has; otherwise nil. A router answers for many.
func (f *follower) strayPod(s *evidence.Snapshot, w *way) *Hop {
	nb := s.Neighbor(f.destination(), w.dev)
	if !f.ToPod || w.via.IsValid() || nb == nil || !nb.State.Good() || s.IsRouter(nb) || f.strayMAC(nb) == "" {
		return nil
	}
	return broken(NotThere, "link address of "+nb.IP.String()+inPod, f.strayMAC(nb), "one of "+f.To.Node+" or its pod")
}

// strayMAC is the link address of a neighbour that should be the destination's pod. The node may answer for its pods.
func (f *follower) strayMAC(nb *evidence.Neighbor) string {
	if !f.To.Host.HasRead("links") || f.To.Host.HasMAC(nb.MAC) {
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
