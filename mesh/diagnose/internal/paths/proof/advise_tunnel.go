package proof

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

func adviseMissingTunnel(d *diagnosis) []remedy.Advice {
	if d.Culprit == none {
		return nil
	}
	return d.forNode(d.factNode(), remedy.Advice{})
}

func adviseTunnelDown(d *diagnosis) []remedy.Advice {
	s, name := d.Host(d.factNode()), d.Args.Device
	if l := s.Link(name); l == nil || l.Up {
		return nil
	}
	if other := portHolder(s, name); other != nil {
		values := remedy.Values{"otherDevice": remedy.Device(other.Name)}
		return []remedy.Advice{{Remedy: remedy.DeleteFormerTunnel, Values: values}}
	}
	isUnrouted := func(s *evidence.Snapshot) bool { // as that of Cilium is
		return s.HasRead("routes") && s.Link(name) != nil && s.Link(name).Up &&
			!slices.ContainsFunc(s.Routes, func(r evidence.Route) bool { return r.Dev == name })
	}
	if d.Most(isUnrouted) {
		return []remedy.Advice{{Remedy: remedy.SetLinkUp}}
	}
	return []remedy.Advice{{Remedy: remedy.SetLinkUp}, {Remedy: remedy.RewriteLinkRoutes}}
}

// adviseVXLANSettings deletes a device only if a comparison shows which side is wrong.
func adviseVXLANSettings(d *diagnosis) []remedy.Advice {
	if d.Args.Reference == "" || d.Culprit == none {
		return nil
	}
	return []remedy.Advice{{Remedy: remedy.RecreateTunnel}}
}

func adviseWireGuard(d *diagnosis) []remedy.Advice {
	nodes := d.Suspects()
	if d.Result.Cause == causes.OverlayPeersMissing && slices.Contains(nodes, d.Sender) {
		nodes = []int{d.Sender}
	}
	return []remedy.Advice{{Nodes: d.Stats.Names(nodes)}}
}

// adviseChecksums names the tunnel if only its packets are damaged, and else the interface.
func adviseChecksums(d *diagnosis) []remedy.Advice {
	if d.Args.Device != "" {
		return nil
	}
	l := d.Uplink(d.Culprit)
	if d.rule.Remedy != remedy.VerifyChecksums && !d.Cells.Touches(hh) {
		l = cmp.Or(d.carrier(d.Culprit), l)
	}
	if l == nil {
		return nil
	}
	return []remedy.Advice{{Values: remedy.Values{"device": remedy.Device(l.Name)}}}
}

// vtepEntries are what a node needs to send to the VXLAN device of another one. A missing part is zero.
type vtepEntries struct {
	nextHop  netip.Addr
	mac      evidence.MAC
	endpoint netip.Addr
}

func entriesFor(s *evidence.Snapshot, name string, nextHop netip.Addr) vtepEntries {
	e := vtepEntries{nextHop: nextHop}
	if nb := s.Neighbor(nextHop, name); nb != nil && nb.State.Good() {
		e.mac, e.endpoint = nb.MAC, endpointOf(s, name, nb.MAC)
	}
	return e
}

func endpointOf(s *evidence.Snapshot, name string, mac evidence.MAC) netip.Addr {
	if ends := s.Behind(mac, name); len(ends) > 0 {
		return ends[0].Dst
	}
	return netip.Addr{}
}

// usualEntries returns those that most healthy nodes have for a next hop.
func (in *Input) usualEntries(name string, nextHop netip.Addr) vtepEntries {
	return nodestate.Majority(in.Comparison, func(_ int, s *evidence.Snapshot) (vtepEntries, bool) {
		e := entriesFor(s, name, nextHop)
		return e, e.endpoint.IsValid()
	})
}

func adviseTunnelEntries(d *diagnosis) []remedy.Advice {
	if d.rule.Remedy == remedy.RenewWireGuardPeers {
		return adviseWireGuard(d)
	}
	list := d.restoreTunnelMAC()
	if list == nil {
		list = d.writeTunnelEntries()
	}
	if list == nil {
		list = []remedy.Advice{{Remedy: d.restartForEntries()}}
	}
	annotation, setting := dataplane.TunnelAddress(d.Args.Device)
	for i := range list {
		list[i].Values = list[i].Values.With(remedy.Values{"addressAnnotation": annotation, "addressSetting": setting})
	}
	return list
}

// restartForEntries selects the remedy where the right entries are unknown or many; nil for a plain restart.
func (d *diagnosis) restartForEntries() *remedy.Remedy {
	switch h := d.broken; {
	case h.side == ownSide && !d.IsCluster():
	case h.Name == walk.Routing:
		return remedy.RegisterNodeAgain
	case h.Problem() == walk.WrongEnd:
		return remedy.RegisterTunnelEnd
	case h.Problem() == walk.WrongMAC && d.IsCluster():
		return remedy.KeepTunnelMACs
	}
	return nil
}

// restoreTunnelMAC returns nil unless the peers agree on another MAC address than the suspect's device has.
func (d *diagnosis) restoreTunnelMAC() []remedy.Advice {
	l := d.Host(d.Node).Link(d.Args.Device)
	if l == nil || l.VXLAN == nil {
		return nil
	}
	usual := d.usualEntries(l.Name, l.Address(d.Stats.Family == mesh.IPv6))
	if usual.mac == l.MAC || d.Input.Holder(d.Node, usual.endpoint) == nil {
		return nil
	}
	values := remedy.Values{"mac": remedy.MAC(usual.mac.String()), "oldMAC": remedy.MAC(l.MAC.String())}
	return []remedy.Advice{{Remedy: remedy.RestoreTunnelMAC, Values: values}}
}

// writeTunnelEntries corrects the entries for one node, on one peer or on all; nil if that does not end the fault.
func (d *diagnosis) writeTunnelEntries() (list []remedy.Advice) {
	h, setNeighbor, setEnd := d.broken, remedy.SetTunnelNeighbor, remedy.SetTunnelEnd
	switch {
	case h.Name != walk.Encapsulation:
		return nil
	case d.IsNode() && h.side == peersSide:
		setNeighbor, setEnd = remedy.SetTunnelNeighborOnPeers, remedy.SetTunnelEndOnPeers
	case d.Scope != locate.ScopePair:
		return nil
	}
	s := d.Host(h.from)
	route, _ := nodestate.RouteTo(s, d.Addr(h.to, mesh.Pod))
	want := d.rightEntries(h.direction, route)
	if !want.endpoint.IsValid() {
		return nil
	}
	values := remedy.Values{
		"device": remedy.Device(route.Dev), "nextHop": remedy.Addr(want.nextHop),
		"mac": remedy.MAC(want.mac.String()), "endpoint": remedy.Addr(want.endpoint),
	}
	if entriesFor(s, route.Dev, route.Via).mac != want.mac {
		list = append(list, remedy.Advice{Remedy: setNeighbor, Values: values})
	}
	if endpointOf(s, route.Dev, want.mac) != want.endpoint {
		list = append(list, remedy.Advice{Remedy: setEnd, Values: values})
	}
	return list
}

// rightEntries returns those for the next hop of a route into a tunnel. The endpoint is zero if they are unknown. An
// entry that works comes first, since the endpoint may be a public address that the node does not have itself.
func (in *Input) rightEntries(d direction, route nodestate.Route) vtepEntries {
	far := in.Holder(d.to, route.Via)
	if far == nil || far.VXLAN == nil || far.MAC.IsZero() {
		return vtepEntries{}
	}
	if usual := in.usualEntries(route.Dev, route.Via); !in.IsNode() && usual.mac == far.MAC {
		return usual
	}
	want := vtepEntries{nextHop: route.Via, mac: far.MAC}
	if in.broken.Problem() != walk.WrongEnd {
		want.endpoint = endpointOf(in.Host(d.from), route.Dev, far.MAC)
	}
	if local := far.VXLAN.Local; local == in.Addr(d.to, mesh.Host) {
		want.endpoint = cmp.Or(want.endpoint, local)
	}
	return want
}
