package walk

import (
	"cmp"
	"strings"

	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// arrival is hop 7: the packet reaches the destination's node and is taken out of its tunnel.
func (f *follower) arrival() *Hop {
	s := f.To.Host
	if s == nil {
		return untold("packets that arrive")
	}
	dev, isSure := f.arrivesBy()
	card := cmp.Or(s.Holder(f.outer), &evidence.Link{})
	return cmp.Or(idle(s, card.Name, ""), f.tunnelArrival(s), idle(s, dev, ""), f.admission(dev, isSure))
}

// admission says whether the destination's node accepts and forwards what arrives by dev.
func (f *follower) admission(dev string, isSure bool) *Hop {
	a := f.To.Host.Answer(evidence.Question{Destination: f.destination(), Source: f.source(), Incoming: dev})
	isRefused := a != nil && a.Errno == evidence.ErrnoReversePath
	switch off := forwardingOff(f.To.Host, dev, f.destination()); {
	case isRefused && isSure:
		return broken(ReversePath, "reverse path filter on "+dev,
			"refuses "+f.source().String()+", the way back is "+cmp.Or(a.Back, "none"), "accepts it")
	case f.toOpaque != "":
		return opaque("packets that arrive", f.toOpaque)
	case dev == "" || isRefused:
		return untold("packets that arrive")
	case off != "" && f.ToPod:
		return broken(NoForwarding, off, "0", "1")
	}
	return routed("packets that arrive by "+dev, a)
}

// tunnelArrival looks at the other end of the tunnel. It returns nil if nothing is wrong or unknown there.
func (f *follower) tunnelArrival(s *evidence.Snapshot) *Hop {
	l := f.tunnel
	if l == nil {
		return nil
	}
	switch twin := f.twinOf(l); {
	case twin == nil && !s.HasRead("links"):
		return untold("link " + l.Name)
	case twin == nil:
		return broken(LinkMissing, "link "+l.Name, "does not exist", "up, as on "+f.From.Node)
	case !twin.Up:
		return linkDown(twin.Name, "link "+twin.Name, "down")
	case l.VXLAN != nil && twin.VXLAN != nil:
		return vxlanArrival(s, twin.Name, twin.VXLAN, l.VXLAN)
	}
	return nil
}

// vxlanArrival is tunnelArrival for a vxlan device that is up.
func vxlanArrival(s *evidence.Snapshot, name string, own, sender *evidence.VXLAN) *Hop {
	port := number(uint32(own.Port))
	switch isClosed := own.Port != 0 && len(s.Listeners) > 0 && !s.Listens("udp", own.Port); {
	case own.Port != sender.Port:
		return broken(Unlike, name+" UDP port", port, number(uint32(sender.Port)))
	case own.ID != sender.ID:
		return broken(Unlike, name+" VNI", number(own.ID), number(sender.ID))
	case isClosed && s.HasRead("listeners"):
		return broken(NoListener, "listener on udp port "+port, "none", "the kernel's, for "+name)
	case isClosed:
		return untold("listener on udp port " + port)
	}
	return nil
}

// delivery is hop 8: from the destination's node into the pod.
func (f *follower) delivery() *Hop {
	e, s := f.To, f.To.Host
	fact := "route to its own pod " + addrText(f.destination())
	q := evidence.Question{Destination: f.destination(), Source: f.source()}
	q.Incoming, _ = f.arrivesBy()
	w, ok := routeOf(s, evidence.Question{Destination: f.destination()})
	if a := s.Answer(q); a != nil && q.Incoming != "" && a.Errno != evidence.ErrnoReversePath {
		w, ok = routeOf(s, q)
	} else {
		w.guessed = true
	}
	switch {
	case !ok || e.reachesPodOutside():
		return untold(fact)
	case w.problem != NoProblem && w.problem != ReversePath:
		return refused(fact, &w)
	}
	return cmp.Or(idle(s, w.dev, ""), f.lastHop(fact, &w))
}

// lastHop follows the route w to the pod's link and its neighbour entry.
func (f *follower) lastHop(fact string, w *way) *Hop {
	s, h := f.To.Host, f.leading(Delivery, f.To, fact, w)
	got, want := otherMAC(s.Neighbor(f.destination(), w.dev), f.To.Pod, f.destination())
	switch next := unresolved(s, w, f.destination(), ""); {
	case next != nil: // the route stays in the hop, since a wrong one would explain this
		h.State, h.problem, h.Expected = Broken, NoNeighbor, next.Expected
		h.Value += ", where " + cmp.Or(w.via, f.destination()).String() + " is " + next.Value
	case got != "" && !w.via.IsValid():
		return broken(NotThere, "link address of "+f.destination().String()+" on "+w.dev, got, want)
	case f.toOpaque != "":
		return opaque(fact, f.toOpaque)
	case w.specified && !w.special: // out of the node again
		return broken(NoRoute, fact, w.String(), "a route to the pod's link")
	}
	return h
}

// destinationPod is hop 9.
func (f *follower) destinationPod() *Hop {
	s, fact := f.To.Pod, "route back to "+addrText(f.source())+inPod
	w, ok := routeOf(s, evidence.Question{Destination: f.source()})
	switch stray := strayGateway(f.To); {
	case s == nil, !f.destination().IsValid():
		return untold("address and route back in the pod")
	case s.Holder(f.destination()) == nil && s.HasAgentAddresses() && s.HasRead("links"):
		return broken(NotThere, "address "+f.destination().String()+inPod, "missing", "on its interface")
	case stray != nil:
		return stray
	case !ok:
		return untold(fact)
	case w.problem != NoProblem:
		return broken(w.problem, fact, w.String(), "")
	case w.dev == "lo" && s.Holder(f.source()) == nil:
		return broken(WrongWay, fact, w.String(), "a route out of the pod")
	}
	return configured(fact, strings.TrimSpace(w.String()))
}

// strayGateway looks at the link addresses that a pod knows. All that it sends goes to the node's end of its own link:
// if that has another address by now, the node takes nothing in. No ARP corrects what the CNI wrote down.
func strayGateway(e *End) *Hop {
	in, ok := routeOf(e.Host, evidence.Question{Destination: e.PodAddr})
	l, own := e.Host.Link(in.dev), e.Pod.Holder(e.PodAddr)
	if !ok || own == nil || !IsPodLink(l) || l.MAC.IsZero() || dataplane.HasForwarder(e.Host) {
		return nil
	}
	for _, nb := range e.Pod.Neighbors {
		if nb.Dev != own.Name || nb.MAC.IsZero() || e.Host.HasMAC(nb.MAC) {
			continue
		}
		fact := "link address of " + nb.IP.String() + inPod
		switch {
		case nb.State == evidence.NeighborPermanent:
			return &Hop{State: Broken, Fact: fact, Value: nb.MAC.String(),
				Expected: l.MAC.String(), Device: l.Name, problem: WrongMAC}
		case e.Host.Holder(nb.IP) != nil: // the pod will learn the new one, and may have since it was read
			return untold(fact)
		}
	}
	return nil
}
