package diagnose

import (
	"net/netip"
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

func TestKernelModules_NameTheirFaultsAndNoOthers(t *testing.T) {
	t.Parallel()
	for _, s := range slices.Concat(bondScenes(), wireGuardScenes(), gatewayScenes()) {
		s.healthy = healthyReadings{}
		for _, f := range s.faults {
			t.Run(s.name+"/"+f.name, func(t *testing.T) { f.run(t, s.plane) })
		}
	}
}

// bondOf puts the uplink on a VLAN of a busy bond, whose second member receives and sends so many packets.
func bondOf(received, sent uint64) dataPlane {
	return flannelVXLAN.with(func(n *node) {
		n.Link(uplink).Kind, n.Link(uplink).Lower = "vlan", "bond0"
		n.link("bond0", "bond", 1500)
		first := n.link("eno1", "", 1500)
		first.Master, first.RX.Packets, first.TX.Packets = "bond0", 1e6, 1e6
		second := n.link("eno2", "", 1500)
		second.Master, second.RX.Packets, second.TX.Packets = "bond0", received, sent
	})
}

func bondScenes() []planeScenes {
	someFlows := func(from, to place) (effect, bool) { return effect{flows: 0x5a5a}, touches(from, to, sick) }
	large := func(from, to place) (effect, bool) {
		return effect{fails: bigAndTCP, size: 1400}, touches(from, to, sick)
	}
	onePeer := func(from, to place) (effect, bool) { return dies(true, true), between(from, to, sick, clone) }
	silent := atSick(func(n *node) { n.Link("eno2").RX.Packets = 10 })
	lowMTU := atSick(func(n *node) { n.Link("eno2").MTU = 1400 })
	member := []string{"eno2"}
	return []planeScenes{
		{plane{name: "a balanced bond", reads: bondOf(1e6, 1e6)}, []planeFault{
			{name: "a member receives only LACP", path: someFlows, change: silent, says: member},
			{name: "a member has a low MTU", path: large, change: lowMTU, says: member},
			{name: "a router loses flows beside one large flow", path: someFlows, untrue: member,
				change: atSick(func(n *node) { n.Link("eno2").RX.Packets = 2000 })},
			{name: "an ACL cuts off the only peer of a member", path: onePeer, change: silent, untrue: member},
		}},
		{plane{name: "a bond that hashes addresses", nodes: 24, reads: bondOf(1e6, 1e6)}, []planeFault{
			{name: "a member receives only LACP", change: silent, says: member,
				path: func(from, to place) (effect, bool) {
					return dies(true, true), touches(from, to, sick) && (from.node+to.node)%2 == 1
				}},
		}},
		{plane{name: "a bond with a standby member", reads: bondOf(0, 0)}, []planeFault{
			{name: "a router loses flows", path: someFlows, untrue: member},
			{name: "a switch has a low MTU, as the standby has", path: large, change: lowMTU, untrue: member},
		}},
		{plane{name: "a bond in the mode balance-tlb", reads: bondOf(0, 1e6)}, []planeFault{
			{name: "a router loses flows", path: someFlows, untrue: member},
		}},
	}
}

func wireGuardScenes() []planeScenes {
	const device = "flannel-wg"
	isDevice := func(r evidence.Route) bool { return r.Dev == device }
	noPeers := func(from, to place) (effect, bool) {
		e, fails := overlayBoth(from, to)
		if from.node == sick {
			e.code = probe.CodeHostUnreachable
		}
		return e, fails
	}
	refuses := func(n *node) { n.Link(device).TX.Errors = 500 }
	return []planeScenes{{plane{name: "WireGuard's device", reads: flannelWireGuard}, []planeFault{
		{name: "it has no peers", path: noPeers, change: atSick(refuses), says: []string{"overlay_peers_missing"}},
		{name: "it has no sessions", path: overlayOut, says: []string{"wireguard_handshake_fails"},
			change: atSick(func(n *node) { n.Link(device).TX.Dropped = 500 })},
		{name: "a firewall drops what it sends", path: overlayOut, untrue: []string{"handshake", "no peer"},
			change: atSick(func(n *node) {
				n.Link(device).TX.Dropped, n.Counters[evidence.IPOutRequests].Growth = 500, 500
			})},
		{name: "it refuses packets for a removed node beside another fault", path: overlayIn, noise: refuses,
			untrue: []string{"no peer"}},
		{name: "it is down", path: overlayBoth, change: takenDown(device), says: []string{"overlay_device_down"}},
		{name: "its route is missing", path: overlayOut, says: []string{"overlay_routes_missing"},
			change: atSick(func(n *node) { dropRoutes(n.Snapshot, isDevice) })},
		{name: "it gets the packets for the node's own pods", path: podDetached, says: []string{"route_missing"},
			change: atSick(func(n *node) {
				refuses(n)
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == "cni0" })
			})},
		{name: "a route leads past it", says: []string{"route_wrong"},
			path: func(from, to place) (effect, bool) {
				return dies(from.node == sick, to.node == sick), between(from, to, sick, clone) &&
					(kindIs(from, to, pp) || to == place{clone, mesh.Pod})
			},
			change: atSick(func(n *node) { n.route(netip.PrefixFrom(n.pod(clone), 32), router, uplink) })},
	}}}
}

func gatewayScenes() []planeScenes {
	const port = "antrea-gw0"
	return []planeScenes{{plane{name: "Antrea's gateway", reads: wholeAntrea}, []planeFault{
		{name: "it has lost its address", path: portOfNode, says: []string{"bridge_address_missing"},
			change: atSick(func(n *node) {
				n.Link(port).Addrs = nil
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == port })
			})},
		{name: "it has a low MTU", says: []string{"pod_mtu_low"},
			path: func(from, to place) (effect, bool) {
				_, fails := portOfNode(from, to)
				return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1300}, fails
			},
			change: atSick(func(n *node) { n.Link(port).MTU = 1300 })},
	}}}
}
