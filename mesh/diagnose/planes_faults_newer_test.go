package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// newerScenes are faults that were reported from 2023 on.
func newerScenes() []planeScenes {
	udev := func(n *node) { n.Link(n.podCable()).MAC = macOf(0x77, n.self) }
	aws := writtenGateway(awsVPC())
	stalls := effect{fails: onlyTCP, code: probe.CodeHung}
	noAgent := []string{"CPU limit", "service mesh", "firewall or middlebox"}
	return []planeScenes{
		{plane{name: "AWS, pods have a written entry for their gateway", reads: aws, setup: awsPods}, []planeFault{
			{name: "amazon-eks-ami 2222: udev changes the link address of a pod's link", path: podDetached,
				change: atSick(udev),
				silent: func(at place) bool { return at == place{sick, mesh.Pod} }},
			{name: "the same on all nodes", path: detachedEverywhere, change: udev,
				silent: func(at place) bool { return at.network == mesh.Pod }},
		}},
		{plane{name: "Cilium with native routing", reads: ciliumNative}, []planeFault{
			{name: "cilium 18706: networkd deletes the rule for local addresses", path: hostCut,
				silent: func(at place) bool { return at == place{sick, mesh.Host} },
				untrue: []string{"its own connections"}},
		}},
		{plane{name: "Calico with BGP, a data network on a second card", reads: calicoBGP.with(dataNetwork)},
			[]planeFault{
				{name: "that card is down on a node", path: podsBoth, change: func(n *node) {
					withdrawn(n)
					if n.self == sick {
						n.Link("eth1").Up = false
					}
				}, untrue: []string{"routing daemon"}},
				{name: "its cable is pulled", path: podsBoth, change: func(n *node) {
					withdrawn(n)
					if n.self == sick {
						n.Link("eth1").LowerUp = false
					}
				}, untrue: []string{"routing daemon"}},
			}},
		{plane{name: "flannel in three subnets, the router has a new link address", reads: flannelVXLAN.with(inSubnet),
			setup: subnetHosts}, []planeFault{
			{name: "one node has missed that", path: astray(0, 1, 4, 5), change: func(n *node) {
				if n.self != sick {
					n.Neighbor(subnetRouter(n.self), uplink).MAC = macOf(0x5e, 9)
				}
			}, untrue: []string{"a switch or router"}},
			{name: "a node of another network has missed that, and port 8472 is closed", path: overlayOut,
				change: func(n *node) {
					if n.self != sick {
						n.Neighbor(subnetRouter(n.self), uplink).MAC = macOf(0x5e, 9)
					}
				}, untrue: []string{"link address"}},
		}},
		{plane{name: "pods in the nodes' own network", reads: flatNetwork, setup: flatPods}, []planeFault{
			{name: "the hypervisor admits only the node's own link address", path: podsBoth, change: func(n *node) {
				for i := range n.Neighbors {
					nb := &n.Neighbors[i]
					isFar := (n.self == sick) != (nb.IP == n.pod(sick))
					if isFar &&
						slices.ContainsFunc([]int{0, 1, 2, 3, 4, 5}, func(m int) bool { return nb.IP == n.pod(m) }) {
						nb.State, nb.MAC = evidence.NeighborFailed, evidence.MAC{}
					}
				}
			}, untrue: []string{"Check routes"}},
		}},
		{plane{name: "nodes with a VLAN on a bond, flows", reads: flannelVXLAN.with(vlanOnBond)}, []planeFault{
			{name: "a member has no carrier, and nothing watches that", path: func(from, to place) (effect, bool) {
				return effect{flows: 0x0f0f}, touches(from, to, sick)
			}, change: atSick(func(n *node) { n.Link("eno2").LowerUp = false }),
				untrue: []string{"address translation"}},
			{name: "a member's ring is full", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.1, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
			}, change: atSick(func(n *node) { n.Link("eno2").RX.Errors = 200 }), untrue: []string{"traffic shaping"}},
		}},
		{plane{name: "flannel, cards that split packets", reads: flannelVXLAN}, []planeFault{
			{name: "what they split is lost in one node's tunnel", path: func(from, to place) (effect, bool) {
				return stalls, touches(from, to, sick) && kindIs(from, to, pp, hp)
			}, untrue: noAgent},
			{name: "what they split is lost into one node", path: func(from, to place) (effect, bool) {
				return stalls, to.node == sick && from.node != sick && kindIs(from, to, pp, hp)
			}, untrue: noAgent},
			{name: "what they split is lost in all tunnels", path: onOther(stalls, pp, hp), untrue: noAgent},
			{name: "what they split is lost between two nodes", path: func(from, to place) (effect, bool) {
				return stalls, between(from, to, sick, clone) && kindIs(from, to, pp, hp)
			}, untrue: []string{"are dropped"}},
			{name: "none are, but an agent hangs", path: func(from, to place) (effect, bool) {
				return stalls, to == place{sick, mesh.Pod}
			}, untrue: []string{"carry no data"}},
			{name: "what a node sends is lost if it is large, also its reports",
				path: func(from, to place) (effect, bool) {
					return stalls, to.node == sick && from.node != sick
				}, silent: func(at place) bool { return at.node == sick }, untrue: append(noAgent, "full size pass")},
		}},
		{plane{name: "GKE, a VPN client on a node", reads: gke}, []planeFault{
			{name: "it is given a route to 10.0.0.0/8", path: podsAstray, change: atSick(func(n *node) {
				n.link("tun0", "tun", 1500, netip.MustParsePrefix("172.27.0.3/24"))
				n.route(netip.MustParsePrefix("10.0.0.0/8"), netip.MustParseAddr("172.27.0.1"), "tun0")
			}), untrue: []string{"does not exist", "Start the CNI"}},
		}},
		{plane{name: "flannel, a route for one pod", reads: flannelVXLAN}, []planeFault{
			{name: "it refuses what is for the pod", path: podDetached, change: atSick(func(n *node) {
				n.route(netip.PrefixFrom(n.pod(sick), 32), netip.Addr{}, "").Type = evidence.RouteUnreachable
			}), untrue: []string{"has no route to its own pod"}},
		}},
	}
}

// flatNetwork has a bridge on each node to which its card and its pods are joined, as in one big LAN.
var flatNetwork = planeOf(1500, 24, func(n *node) {
	n.rename(uplink, "br0")
	n.Link("br0").Kind = "bridge"
	n.link("eno1", "", 1500).Master = "br0"
	n.link("veth1", "veth", 1500).Master = "br0"
	n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "br0")
	n.peers(func(m int) { n.neighbor(n.pod(m), macOf(0xaa, m), "br0") })
})

func flatPods(w *world) {
	w.podAddresses(func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(101 + i)}) })
}

// subnetRouter is the router of a node's subnet.
func subnetRouter(n int) netip.Addr {
	return netip.PrefixFrom(subnetAddr(n), 24).Masked().Addr().Next()
}

// podCable is the name of the node's end of its agent pod's link.
func (n *node) podCable() string { return n.RouteTo(n.pod(n.self), evidence.MainTable).Dev }

// writtenGateway gives pods an entry for their gateway, as Amazon's plugin does: the node's end of their link.
func writtenGateway(p dataPlane) dataPlane {
	return func(w *world, at place) *evidence.Snapshot {
		n := &node{Snapshot: p(w, at), w: w, self: at.node}
		if at.network == mesh.Pod {
			n.neighbor(netip.MustParseAddr("169.254.1.1"), macOf(0x3e, at.node), uplink)
			n.Neighbors[len(n.Neighbors)-1].State = evidence.NeighborPermanent
		} else {
			n.Link(n.podCable()).MAC = macOf(0x3e, at.node)
		}
		return n.Snapshot
	}
}

// dataNetwork is a second card by which nodes reach each other's pods.
func dataNetwork(n *node) {
	n.secondLink("eth1", "")
	n.peers(func(m int) { n.redirect(block(m), storageAddr(m), "eth1") })
}

// hostCut loses what is for the sick node itself, and its answers.
func hostCut(from, to place) (effect, bool) {
	own := place{sick, mesh.Host}
	return dies(true, true), from == own || to == own
}
