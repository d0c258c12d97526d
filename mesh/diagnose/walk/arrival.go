package walk

import (
	"cmp"
	"strings"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// LeastDrops is how many packets a second are thrown away at least if it is no accident.
const LeastDrops = 0.5

// arrival is hop 7: the packet reaches the destination's node and is taken out of its tunnel.
func (f *follower) arrival() {
	e, s := f.To, f.To.Host
	if s == nil {
		f.untold(Arrival, e, "packets that arrive")
		return
	}
	dev, isSure := f.arrivesBy()
	if l := s.Holder(f.outer); l != nil && f.isIdle(Arrival, e, s, l.Name) || f.tunnel != nil && f.tunnelArrival(s) ||
		f.isIdle(Arrival, e, s, dev) {
		return
	}
	f.admission(dev, isSure)
}

// admission says whether the destination's node accepts and forwards what arrives by dev.
func (f *follower) admission(dev string, isSure bool) {
	e, s := f.To, f.To.Host
	a := s.Answer(evidence.Question{Destination: f.destination(), Source: f.source(), Incoming: dev})
	if dev == "" {
		a = nil
	}
	isRefused := a != nil && a.Errno == evidence.ErrnoReversePath
	switch {
	case isRefused && isSure:
		f.broken(Arrival, e, ReversePath, "reverse path filter on "+dev,
			"refuses "+f.source().String()+", the way back is "+cmp.Or(a.Back, "none"), "accepts it")
	case f.toOpaque != "":
		f.opaqueHop(Arrival, e, "packets that arrive", f.toOpaque)
	case dev == "" || isRefused:
		f.untold(Arrival, e, "packets that arrive")
	default:
		if name, off := forwardingOff(s, dev, f.destination()); off && f.ToPod {
			f.broken(Arrival, e, NoForwarding, name, "0", "1")
			return
		}
		f.routed(Arrival, e, "packets that arrive by "+dev, a)
	}
}

// tunnelArrival looks at the other end of the tunnel, and reports whether it has said something.
func (f *follower) tunnelArrival(s *evidence.Snapshot) bool {
	e, l := f.To, f.tunnel
	twin := f.twinOf(l)
	switch {
	case twin == nil && !s.HasRead("links"):
		f.untold(Arrival, e, "link "+l.Name)
	case twin == nil:
		f.broken(Arrival, e, LinkMissing, "link "+l.Name, "does not exist", "up, as on "+f.From.Node)
	case !twin.Up:
		f.linkDown(Arrival, e, twin.Name, "link "+twin.Name, "down")
	case l.VXLAN == nil || twin.VXLAN == nil:
		return false
	case l.VXLAN.Port != twin.VXLAN.Port:
		f.broken(Arrival, e, Unlike, twin.Name+" UDP port", number(uint32(twin.VXLAN.Port)),
			number(uint32(l.VXLAN.Port)))
	case l.VXLAN.ID != twin.VXLAN.ID:
		f.broken(Arrival, e, Unlike, twin.Name+" VNI", number(twin.VXLAN.ID), number(l.VXLAN.ID))
	case !f.isHeard(s, twin):
	case s.Rate(twin.VXLAN.ChecksumErrors()) >= LeastDrops:
		f.broken(Arrival, e, BadChecksum, twin.VXLAN.ChecksumErrors().String(), "grows", "0")
	default:
		return false
	}
	return true
}

// isHeard reports whether somebody listens for the tunnel at its other end, as far as listeners are read at all; if
// not, it has said so.
func (f *follower) isHeard(s *evidence.Snapshot, twin *evidence.Link) bool {
	port := twin.VXLAN.Port
	if port == 0 || len(s.Listeners) == 0 || s.Listens("udp", port) {
		return true
	}
	fact := "listener on udp port " + number(uint32(port))
	if s.HasRead("listeners") {
		f.broken(Arrival, f.To, NoListener, fact, "none", "the kernel's, for "+twin.Name)
	} else {
		f.untold(Arrival, f.To, fact)
	}
	return false
}

// delivery is hop 8: from the destination's node into the pod.
func (f *follower) delivery() {
	e, s := f.To, f.To.Host
	fact := "route to its own pod " + f.destination().String()
	q := evidence.Question{Destination: f.destination(), Source: f.source()}
	q.Incoming, _ = f.arrivesBy()
	if s == nil || e.reachesPodOutside() {
		f.untold(Delivery, e, fact)
		return
	}
	w, ok := routeOf(s, evidence.Question{Destination: f.destination()})
	if a := s.Answer(q); a != nil && q.Incoming != "" && a.Errno != evidence.ErrnoReversePath {
		w, ok = routeOf(s, q)
	} else {
		w.guessed = true
	}
	switch {
	case !ok:
		f.untold(Delivery, e, fact)
	case w.problem != NoProblem && w.problem != ReversePath:
		f.refused(Delivery, e, fact, &w)
	case !f.isIdle(Delivery, e, s, w.dev):
		f.lastHop(fact, &w)
	}
}

// lastHop follows the route w to the pod's link and its neighbour entry.
func (f *follower) lastHop(fact string, w *way) {
	e, s := f.To, f.To.Host
	hop, state, isBad := badNeighbor(s, w, f.destination())
	got, want := otherMAC(s.Neighbor(f.destination(), w.dev), e.Pod, f.destination())
	switch {
	case isBad:
		f.add(f.leading(Delivery, e, fact, w.String()+", where "+hop+" is "+state, w, NoNeighbor))
	case got != "" && !w.via.IsValid():
		f.broken(Delivery, e, NotThere, "link address of "+f.destination().String()+" on "+w.dev, got, want)
	case f.toOpaque != "":
		f.opaqueHop(Delivery, e, fact, f.toOpaque)
	case w.specified && !w.special: // out of the node again
		f.broken(Delivery, e, NoRoute, fact, w.String(), "a route to the pod's link")
	default:
		f.led(Delivery, e, fact, w)
	}
}

// destinationPod is hop 9.
func (f *follower) destinationPod() {
	e, s := f.To, f.To.Pod
	if s == nil {
		f.untold(DestinationPod, e, "address and route back in the pod")
		return
	}
	if s.Holder(f.destination()) == nil && s.HasRead("addresses") && s.HasRead("links") {
		f.broken(DestinationPod, e, NotThere, "address "+f.destination().String()+" in the pod", "missing",
			"on its interface")
		return
	}
	if f.strayGateway(DestinationPod, e) {
		return
	}
	fact := "route back to " + f.source().String() + " in the pod"
	switch w, ok := routeOf(s, evidence.Question{Destination: f.source()}); {
	case !ok:
		f.untold(DestinationPod, e, fact)
	case w.problem != NoProblem:
		f.broken(DestinationPod, e, w.problem, fact, w.String(), "")
	default:
		f.ok(DestinationPod, e, fact, strings.TrimSpace(w.String()))
	}
}

// strayGateway looks at the link addresses that a pod knows. All that it sends goes to the node's end of its own link:
// if that has another address by now, the node takes nothing in. No ARP corrects what the CNI wrote down.
func (f *follower) strayGateway(hop string, e *End) bool {
	if e.Pod == nil || e.Host == nil || dataplane.HasForwarder(e.Host) {
		return false
	}
	in, ok := routeOf(e.Host, evidence.Question{Destination: e.PodAddr})
	l, own := e.Host.Link(in.dev), e.Pod.Holder(e.PodAddr)
	if !ok || own == nil || !IsPodLink(l) || l.MAC.IsZero() {
		return false
	}
	for _, nb := range e.Pod.Neighbors {
		if nb.Dev != own.Name || nb.MAC.IsZero() || e.Host.HasMAC(nb.MAC) {
			continue
		}
		fact := "link address of " + nb.IP.String() + " in the pod"
		switch {
		case nb.State == evidence.NeighborPermanent:
			f.add(Hop{Name: hop, Node: e.Node, State: Broken, Fact: fact, Value: nb.MAC.String(),
				Expected: l.MAC.String(), Device: l.Name, problem: WrongMAC})
			return true
		case e.Host.Holder(nb.IP) != nil: // the pod will learn the new one, and may have since it was read
			f.untold(hop, e, fact)
			return true
		}
	}
	return false
}
