package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// wayScenes are nodes that send what is for pods another way than the others, which other checks take for a good one.
func wayScenes() []planeScenes {
	blameless := []string{"does not exist", "Start the CNI"}
	stray := atSick(func(n *node) {
		n.peers(func(m int) { n.route(podNet(m), netip.Addr{}, "tailscale0").Table = 52 })
	})
	overVPN := bridged.with(withTailnet).with(func(n *node) {
		n.peers(func(m int) { n.route(podNet(m), netip.Addr{}, "tailscale0").Table = 52 })
	})
	elsewhere := func(n *node, m int) {
		n.redirect(block(m), storageAddr(m), "eth1")
		n.neighbor(storageAddr(m), evidence.MAC{}, "eth1")
		n.Neighbors[len(n.Neighbors)-1].State = evidence.NeighborFailed
	}
	return []planeScenes{
		{plane{name: "flannel, Tailscale comes to one node", reads: flannelVXLAN}, []planeFault{
			{name: "k3s 7772: it has old routes to pods", path: overlayOut, change: atSick(func(n *node) {
				withTailnet(n)
				stray(n)
			}), untrue: blameless},
		}},
		{plane{name: "flannel, Tailscale on all nodes", reads: flannelVXLAN.with(withTailnet)}, []planeFault{
			{name: "k3s 7772: one has old routes to pods", path: overlayOut, change: stray, untrue: blameless},
		}},
		{plane{name: "pods' packets go by Tailscale", reads: overVPN}, []planeFault{
			{name: "k3s 8372: nobody has approved the route of one node", path: podsIn, change: atPeers(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
			}), untrue: blameless},
		}},
		{plane{name: "Calico with VXLAN, one node sends beside its tunnel", reads: calicoVXLAN}, []planeFault{
			{name: "felix 2953: its routes lead to its card", path: overlayOut, change: atSick(func(n *node) {
				n.peers(func(m int) { n.redirect(block(m), vtepIP(m), uplink) })
			}), untrue: blameless},
		}},
		{plane{
			name:  "Calico with BGP, a storage network beside it",
			reads: calicoBGP.with(func(n *node) { n.secondLink("eth1", "") }),
		},
			[]planeFault{
				{name: "calico takes the address of one node there, where nobody answers", path: podsIn,
					change: atPeers(func(n *node) { elsewhere(n, sick) })},
				{name: "the same between two nodes", path: pairOut,
					change: atSick(func(n *node) { elsewhere(n, clone) })},
			}},
		{plane{name: "flannel, ways of the agent's pod", reads: flannelVXLAN}, []planeFault{
			{name: "multus 847: a second network takes its default route", path: podsOut, inPod: atSick(func(n *node) {
				n.link("net1", "macvlan", 1500, netip.MustParsePrefix("192.168.8.30/22"))
				n.redirect(defaultIPv4, netip.MustParseAddr("192.168.8.1"), "net1")
			})},
			{name: "tailscale 19876: a VPN in it takes all", path: podsOut, inPod: atSick(func(n *node) {
				withTailnet(n)
				n.route(defaultIPv4, netip.Addr{}, "tailscale0").Table = 52
			})},
			{name: "the tunnel has lost its address, and not its routes", path: func(from, to place) (effect, bool) {
				return dies(false, true), from == place{sick, mesh.Host} && to.network == mesh.Pod && to.node != sick
			}, change: atSick(func(n *node) { n.Link("flannel.1").Addrs = nil }), untrue: []string{"firewall"}},
		}},
		{plane{name: "Calico with VXLAN, connections within nodes", reads: calicoVXLAN}, []planeFault{
			{name: "istio 58531: none get to pods", path: toOwnPod(0, 1, 2, 3, 4, 5),
				untrue: []string{"other nodes do not"}},
			{name: "istio 58531: none get to those of one", path: toOwnPod(sick),
				untrue: []string{"to and from", "security group"}},
		}},
		{plane{name: "flannel, nodes meet by WireGuard", reads: flannelVXLAN.with(overWireGuard)}, []planeFault{
			{name: "others have an old key of one", path: nodeCutOff},
			{name: "two have old keys of each other", path: unmet},
		}},
		{plane{
			name:  "Cilium, native and encrypted",
			reads: ciliumNative.with(func(n *node) { n.link("cilium_wg0", "wireguard", 1420) }),
		},
			[]planeFault{{name: "cilium 46687: two do not decrypt each other's packets", path: unmet}}},
		{plane{name: "flannel in three subnets, the way out", reads: flannelVXLAN.with(inSubnet), setup: subnetHosts},
			[]planeFault{
				{name: "a node has lost its default route", path: astray(0, 1, 4, 5), change: atSick(func(n *node) {
					dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == defaultIPv4 })
				}), untrue: []string{"no route to others"}},
			}},
	}
}

// unmet loses all between two nodes.
func unmet(from, to place) (effect, bool) { return dies(true, true), between(from, to, sick, clone) }

// toOwnPod drops the connections of some nodes to their own pods.
func toOwnPod(nodes ...int) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		isOwn := from.node == to.node && from.network == mesh.Host && to.network == mesh.Pod
		return effect{fails: onlyTCP, forth: true}, isOwn && slices.Contains(nodes, from.node)
	}
}

// overWireGuard has nodes known by addresses on a VPN, which needs no neighbours.
func overWireGuard(n *node) {
	n.rename(uplink, "wg0")
	n.Link("wg0").Kind, n.Link("wg0").MTU = "wireguard", 1420
	dropNeighbors(n.Snapshot, func(nb evidence.Neighbor) bool { return nb.Dev == "wg0" })
}

// withTailnet gives a node Tailscale's interface and rules.
func withTailnet(n *node) {
	own := netip.AddrFrom4([4]byte{100, 64, 0, byte(n.self + 1)})
	n.link("tailscale0", "tun", 1280, netip.PrefixFrom(own, 32))
	n.rule(evidence.Rule{Priority: 5210, Mark: 0x80000, Mask: 0xff0000, Table: evidence.MainTable})
	n.rule(evidence.Rule{Priority: 5270, Table: 52})
}
