package proof

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// This file has the third reference for a routing decision, after the baseline and healthy nodes: the declared owner
// of the destination address. A fault that all nodes have from their first day has no other.

// hiddenRoute returns the route that would bring the packet to its owner, if a rule or another route takes it
// elsewhere; otherwise nil. A router may be meant to carry what belongs into the node's subnet, so such a route counts
// only beside a dead end.
func (l *lookup) hiddenRoute() *evidence.Route {
	if !l.needsDeclared() || l.isAnsweredOtherwise() {
		return nil
	}
	to := l.packet.Destination
	want, reach := l.DeclaredRoute(l.node, l.to, to)
	if want == nil || l.ReachOf(l.now.Route, l.node, l.to, to) != nodestate.Elsewhere {
		return nil
	}
	if reach == nodestate.OnLink && !l.isDeadEnd() && !l.staysOnNode() {
		return nil
	}
	return want
}

// needsDeclared reports whether a node forwards the packet by its own tables, and has no baseline for it.
func (l *lookup) needsDeclared() bool {
	_, hasBaseline := l.before()
	return !hasBaseline && l.network == mesh.Host && l.s.Holder(l.packet.Destination) == nil &&
		!dataplane.HasForwarder(l.s)
}

// isAnsweredOtherwise reports whether a rule selects the node's address, while the lost packet has that of a tunnel or
// bridge: the kernel picks the source of what a node sends by the route of the main table.
func (l *lookup) isAnsweredOtherwise() bool {
	own := l.Addr(l.node, mesh.Host)
	if l.now.Rule == nil || !l.now.Rule.From.IsValid() || l.packet.Source != own {
		return false
	}
	if class, isKnown := l.classOf(direction{l.to, l.node}, ph); isKnown && class == l.Class {
		return false // a reply has the address that was asked
	}
	main := l.s.RouteTo(l.packet.Destination, evidence.MainTable)
	return main != nil && l.s.Link(main.Dev).Address(own.Is6()).IsValid() && !l.isCard(l.node, l.s.Link(main.Dev))
}

// staysOnNode reports whether the packet is sent into a link that leads to no other node.
func (l *lookup) staysOnNode() bool {
	link := l.s.Link(l.now.Route.Dev)
	leadsOut := func(port evidence.Link) bool { return port.Master == link.Name && port.Kind != "veth" }
	return walk.IsInner(link) || link != nil && link.Kind == "bridge" && !slices.ContainsFunc(l.s.Links, leadsOut)
}

// unroutedTunnel returns the CNI's tunnel to the node of the packet's pod, if no route leads into it; otherwise nil.
func (l *lookup) unroutedTunnel() *evidence.Link {
	if !l.needsDeclared() || !l.hasOnlyDefault() {
		return nil
	}
	return l.TunnelTo(l.node, l.to)
}

// hasOnlyDefault reports whether a node has no route of its own to the pod of another one.
func (l *lookup) hasOnlyDefault() bool {
	if l.network != mesh.Host || l.node == l.to || l.packet.Destination != l.Addr(l.to, mesh.Pod) {
		return false
	}
	r := l.now.Route
	if r == nil {
		return l.now.Rule == nil
	}
	return r.Dst.Bits() == 0 && r.Table == evidence.MainTable && !l.s.Link(r.Dev).IsTunnel()
}

// contradicted returns the hop as a broken one if its route contradicts the declared owner; otherwise nil.
func (l *lookup) contradicted(h walk.Hop) *walk.Hop {
	if tunnel := l.unroutedTunnel(); tunnel != nil && h.Name == walk.Routing {
		return h.Contradicting(walk.NoRoute, "a route by "+tunnel.Name)
	}
	switch want := l.hiddenRoute(); {
	case want == nil || l.now.Discards() || l.mayBeDetour(want):
		return nil
	case l.now.Route.Table != evidence.MainTable:
		return h.Contradicting(walk.WrongTable, want.String())
	default:
		return h.Contradicting(walk.WrongWay, want.String())
	}
}

// routeHidden looks for a route of the main table that hides the one to the owner. Walks miss replies, and paths
// inside a node.
func routeHidden(l *lookup) *Result {
	want := l.hiddenRoute()
	if want == nil || l.now.Discards() || l.now.Route.Table != evidence.MainTable {
		return nil
	}
	return l.graded(l.report("route to "+l.packet.Destination.String(), l.now.String(), want.String()), want)
}

// mayBeDetour reports whether the packets may be meant to pass a router, such as a firewall, on their way to another
// node. That router may be what drops them, and a command would bypass it.
func (l *lookup) mayBeDetour(hidden *evidence.Route) bool {
	return l.node != l.to && !l.isDeadEnd() && !l.staysOnNode() && !l.s.Link(hidden.Dev).IsTunnel()
}

// graded withdraws the proof of a possible detour.
func (l *lookup) graded(v *Result, hidden *evidence.Route) *Result {
	if v != nil && l.mayBeDetour(hidden) {
		v.Proof = causes.Eliminated
	}
	return v
}

// ruleHides looks for a policy rule that takes the packet away from the route to its owner.
func ruleHides(l *lookup) *Result {
	want := l.hiddenRoute()
	if want == nil || l.now.Route == nil || l.now.Rule.Usual() || l.now.Route.Table == evidence.MainTable {
		return nil
	}
	v := l.reportRule(l.now.Rule, l.now.Rule.String(), "none for these packets", nodestate.Decision{Route: want})
	return l.graded(v, want)
}

// sharedStaticEntry looks for permanent neighbour entries that give several nodes one MAC address, which is not that of
// a router either. Walks take such an address for a router's.
func sharedStaticEntry(l *lookup) *Result {
	if l.sent(mesh.Host) == nil || l.now.Route.Via.IsValid() {
		return nil
	}
	nb := l.s.Neighbor(l.packet.Destination, l.now.Route.Dev)
	if nb == nil || !l.s.IsRouter(nb) || slices.ContainsFunc(l.s.Neighbors, func(o evidence.Neighbor) bool {
		return o.MAC == nb.MAC && (o.State != evidence.NeighborPermanent || l.nodeAt(o.IP) == none)
	}) {
		return nil
	}
	v := l.report("link address of "+nb.IP.String(), nb.MAC.String(), "that of "+l.Name(l.to))
	v.At = walk.Uplink
	switch owner := l.Host(l.to); {
	case !owner.HasRead("links"):
		v.Proof = causes.Eliminated
	case owner.HasMAC(nb.MAC):
		return nil
	}
	return v
}

// hasWrongWayBack reports whether a node routes lost packets or their replies away from their owner. The reverse path
// filter then refuses what that owner sends, and without the filter the replies would still be lost.
func (in *Input) hasWrongWayBack() bool {
	return onLostPackets(func(l *lookup) *Result {
		if l.hiddenRoute() == nil && l.unroutedTunnel() == nil {
			return nil
		}
		return in.result()
	})(in) != nil
}

// routesNeverWritten looks for nodes of one subnet that have no routes to each other's pods, although their CNI
// usually writes them. A cloud's route table may be meant to have them instead, so that is no proof.
func routesNeverWritten(l *lookup) *Result {
	if !l.needsDeclared() || !l.hasOnlyDefault() || l.isFar(direction{l.node, l.to}) {
		return nil
	}
	own, _ := nodestate.RouteTo(l.s, l.Addr(l.node, mesh.Pod))
	if own.Dev != flannelBridge && !l.announcesPods(l.node) {
		return nil
	}
	return l.report("route to "+l.packet.Destination.String(), l.now.String(), "one by "+l.Name(l.to))
}

func sparesHosts(in *Input) bool { return !in.Cells.Touches(hh) }

// likeliest turns the results of an Eval into probable causes.
func likeliest(eval func(*Input) *Result) func(*Input) *Result {
	return func(in *Input) *Result {
		v := eval(in)
		if v != nil {
			v.Proof = causes.Eliminated
		}
		return v
	}
}

// flannelBridge joins the pods of flannel. The plugins that rely on a cloud's route table have other devices.
const flannelBridge = "cni0"
