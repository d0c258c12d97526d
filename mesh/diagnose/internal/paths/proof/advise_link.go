package proof

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe/evidence"
)

var linkAdvisers = advisers{
	causes.NICDown:              adviseUplink,
	causes.BridgeDown:           adviseBridgeDown,
	causes.BridgeAddressMissing: adviseBridgeAddress,
	causes.PodLinkDown:          advisePodLink,

	causes.OverlayDeviceMissing:    adviseMissingTunnel,
	causes.OverlayDeviceDown:       adviseTunnelDown,
	causes.VXLANPortMismatch:       adviseVXLANSettings,
	causes.VXLANIDMismatch:         adviseVXLANSettings,
	causes.OverlayPeersMissing:     adviseTunnelEntries,
	causes.NeighborEntryMissing:    adviseTunnelEntries,
	causes.FDBEntryMissing:         adviseTunnelEntries,
	causes.VTEPMACWrong:            adviseTunnelEntries,
	causes.VTEPAddressWrong:        adviseTunnelEntries,
	causes.WireGuardHandshakeFails: adviseWireGuard,
	causes.TunnelChecksum:          adviseChecksums,

	causes.NICMTULow:     adviseMTUs,
	causes.NICMTUHigh:    adviseMTUs,
	causes.OverlayMTULow: adviseMTUs,
	causes.PodMTULow:     adviseMTUs,
	causes.PodMTUHigh:    adviseMTUs,

	causes.TCFilter:          adviseTCFilters,
	causes.QueueDrops:        adviseQueue,
	causes.QueueShaped:       adviseQueue,
	causes.BondMemberFaulty:  adviseBondMember,
	causes.RouterMTULow:      adviseRouters,
	causes.RouterLosesFlows:  adviseRouters,
	causes.RouterLinkLossy:   adviseRouters,
	causes.ConntrackFull:     adviseConntrackLimit,
	causes.NeighborTableFull: adviseNeighborLimit,
	causes.BacklogFull:       adviseBacklogLimit,
}

// factNode returns the node on which the cause was read, or else the culprit, which may be none.
func (d *diagnosis) factNode() int {
	for _, f := range d.Result.Facts {
		if n := d.NumberOf(f.Node); n != none {
			return n
		}
	}
	return d.Culprit
}

// forNode limits advice to one node, unless that is none.
func (d *diagnosis) forNode(n int, list ...remedy.Advice) []remedy.Advice {
	if n == none {
		return list
	}
	for i := range list {
		list[i].Nodes = []string{d.Name(n)}
	}
	return list
}

func adviseUplink(d *diagnosis) []remedy.Advice {
	n := d.factNode()
	switch l := d.Host(n).Link(d.Args.Device); {
	case l == nil:
		return []remedy.Advice{{Remedy: remedy.FindUplink}}
	case d.rule.Remedy == remedy.ReleaseUplink:
		return []remedy.Advice{{Values: remedy.Values{"master": remedy.Device(l.Master)}}}
	case l.Up: // it has no carrier
		return nil
	}
	return d.forNode(n, append([]remedy.Advice{{Remedy: remedy.SetLinkUp}}, d.refillUplink(n, d.Args.Device)...)...)
}

// refillUplink restores what the kernel has removed from an interface. Of its addresses that is only the node's own,
// since a virtual one may have moved to another node.
func (d *diagnosis) refillUplink(n int, name string) []remedy.Advice {
	var addresses []netip.Prefix
	var routes []remedy.Value
	if was := d.HostBaseline(n); was.Link(name) != nil {
		addresses = slices.DeleteFunc(slices.Clone(was.Link(name).Addrs), func(p netip.Prefix) bool {
			return p.Addr() != d.Stats.AddrIn(n, mesh.Host, mesh.IPv6)
		})
		for _, r := range was.Routes {
			if r.Dev == name && r.Dst.Bits() == 0 && r.Via.IsValid() && !hasDefaultLike(d.Host(n), r) {
				r.Src = netip.Addr{} // an IPv6 address is tentative at first
				routes = append(routes, routeValue(r))
			}
		}
	} else {
		addresses = d.ownIPv6Address(n, name)
		if r := d.lostDefaultRoute(n); r != nil && r.Dev == name && (r.Via.Is4() || addresses != nil) {
			route := *r
			route.Src = netip.Addr{}
			routes = append(routes, routeValue(route))
		}
	}
	list := d.addLostAddresses(n, name, addresses)
	if len(routes) > 0 {
		values := remedy.Values{"route": remedy.Each(routes...)}
		list = append(list, remedy.Advice{Remedy: remedy.AddUplinkRoutes, Values: values})
	}
	return append(list, remedy.Advice{Remedy: remedy.RewriteLinkRoutes})
}

// ownIPv6Address returns a node's address with the length that a healthy node has on the same link and subnet, or nil.
func (d *diagnosis) ownIPv6Address(n int, name string) []netip.Prefix {
	own := d.Stats.AddrIn(n, mesh.Host, mesh.IPv6)
	for _, m := range d.Healthy {
		if subnet := d.Host(m).Link(name).Covering(own); subnet.IsValid() {
			return []netip.Prefix{netip.PrefixFrom(own, subnet.Bits())}
		}
	}
	return nil
}

// hasDefaultLike reports whether a node has a default route that another one would replace.
func hasDefaultLike(s *evidence.Snapshot, other evidence.Route) bool {
	return slices.ContainsFunc(s.Routes, func(r evidence.Route) bool {
		return r.Dst == other.Dst && r.Table == other.Table && r.Metric == other.Metric
	})
}

// addLostAddresses adds those of some addresses that a node does not have; nil if it has all.
func (d *diagnosis) addLostAddresses(n int, name string, addresses []netip.Prefix) []remedy.Advice {
	var lost []remedy.Value
	for _, p := range addresses {
		if !p.Addr().IsLinkLocalUnicast() && d.Input.Holder(n, p.Addr()) == nil {
			lost = append(lost, remedy.Prefix(p))
		}
	}
	if len(lost) == 0 {
		return nil
	}
	values := remedy.Values{"device": remedy.Device(name), "address": remedy.Each(lost...)}
	return []remedy.Advice{{Remedy: remedy.AddLinkAddresses, Values: values}}
}

// bridgeAddresses returns those that a node's pods have as their gateways. Without a baseline they are known if healthy
// nodes use the first address of their own pod network.
func (in *Input) bridgeAddresses(n int, name string) (list []netip.Prefix) {
	if was := in.HostBaseline(n).Link(name); was != nil {
		return was.Addrs
	}
	for family := range mesh.Family(mesh.Families) {
		pod := in.Stats.AddrIn(n, mesh.Pod, family)
		bits := nodestate.Majority(in.Comparison, func(m int, s *evidence.Snapshot) (int, bool) {
			p := s.Link(name).Covering(in.Stats.AddrIn(m, mesh.Pod, family))
			if !p.IsValid() || p.Contains(pod) || p.Addr() != p.Masked().Addr().Next() {
				return 0, true
			}
			return p.Bits(), true
		})
		if bits > 0 && pod.IsValid() {
			list = append(list, netip.PrefixFrom(netip.PrefixFrom(pod, bits).Masked().Addr().Next(), bits))
		}
	}
	return list
}

func (d *diagnosis) refillBridge(n int, name string) []remedy.Advice {
	return d.addLostAddresses(n, name, d.bridgeAddresses(n, name))
}

func adviseBridgeDown(d *diagnosis) []remedy.Advice {
	return append([]remedy.Advice{{Remedy: remedy.SetLinkUp}}, d.refillBridge(d.factNode(), d.Args.Device)...)
}

func adviseBridgeAddress(d *diagnosis) []remedy.Advice {
	list := d.refillBridge(d.factNode(), d.Args.Device)
	if d.isSwitchPort(d.factNode(), d.Args.Device) {
		list = append(list, remedy.Advice{Remedy: remedy.RewriteLinkRoutes})
	}
	return list
}

// advisePodLink sets a bridge port up. Any other link has lost routes or settings that only the CNI plugin knows.
func advisePodLink(d *diagnosis) []remedy.Advice {
	n := d.factNode()
	if l := d.Host(n).Link(d.Args.Device); l != nil && l.Kind == "veth" && !l.Up && l.Master != "" {
		return d.forNode(n, remedy.Advice{Remedy: remedy.SetLinkUp})
	}
	return d.forNode(n, remedy.Advice{Remedy: remedy.ReplacePodLink})
}
