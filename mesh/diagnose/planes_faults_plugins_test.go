package diagnose

import (
	"net/netip"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// pluginScenes are reports of network plugins whose pods cannot tell what is wrong, or whose nodes are well otherwise.
func pluginScenes() []planeScenes {
	pods := func(at place) bool { return at.network == mesh.Pod }
	podOfSick := func(at place) bool { return at == place{sick, mesh.Pod} }
	isApart := func(from, to place) bool { return from.node/3 != to.node/3 }
	onlyPings := effect{fails: notPing, forth: true}
	large := effect{fails: onlyBig, size: 1400}
	noDefault := func(n *node) {
		dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == defaultIPv4 })
	}
	ofPods := func(e effect, is func(from, to place) bool) func(from, to place) (effect, bool) {
		return func(from, to place) (effect, bool) { return e, is(from, to) && kindIs(from, to, pp, hp) }
	}
	areTwo := func(from, to place) bool { return between(from, to, sick, clone) }
	lostPods := []string{"filtered", "Allow it", "network between them", "Only routes carry"}
	split := []string{"is down or cut off", "a switch or router"}
	nodesToo := calicoWireGuard.with(func(n *node) {
		n.peers(func(m int) { n.route(netip.PrefixFrom(n.host(m), 32), netip.Addr{}, "wireguard.cali").Table = 1 })
	})
	return []planeScenes{
		{plane{name: "Calico with BGP, the pods' gateway", reads: calicoBGP}, []planeFault{
			{name: "calico 8481: a node has lost its default route", path: podDetached, silent: podOfSick,
				change: atSick(noDefault)},
		}},
		{plane{name: "Calico with VXLAN, the pods' gateway", reads: calicoVXLAN}, []planeFault{
			{name: "calico 8481: all nodes have lost their default routes", path: detachedEverywhere, silent: pods,
				change: noDefault, untrue: lostPods},
			{name: "calico 11800: nothing shows why it does not answer", path: detachedEverywhere, silent: pods,
				untrue: lostPods},
		}},
		{plane{name: "Calico with VXLAN, many nodes", nodes: 12, reads: calicoVXLAN}, []planeFault{
			{name: "all pods but one are cut off", path: func(from, to place) (effect, bool) {
				isCut := func(at place) bool { return pods(at) && at.node > 0 }
				return dies(true, true), isCut(from) || isCut(to)
			}, silent: func(at place) bool { return pods(at) && at.node > 0 }, untrue: lostPods},
		}},
		{plane{name: "AWS, pods are neighbours", reads: pluggedPods(awsVPC().with(podsNearby)), setup: awsPods},
			[]planeFault{
				{name: "amazon-vpc-cni-k8s 3628: a node has an old link address of another's pod", path: toPodOfClone,
					change: atSick(func(n *node) {
						for i := range n.Neighbors {
							if n.Neighbors[i].IP == n.pod(clone) {
								n.Neighbors[i].MAC = macOf(0x77, 9)
							}
						}
					})},
			}},
		{plane{name: "flannel on two hypervisors", reads: flannelVXLAN}, []planeFault{
			{name: "they spoil checksums between each other", path: ofPods(onlyPings, isApart), untrue: split},
			{name: "calico 7651: large packets are lost between pods of two nodes", path: ofPods(large, areTwo),
				untrue: []string{"switch port"}},
			{name: "the same between pods on both", path: ofPods(large, isApart), untrue: []string{"switch port"}},
		}},
		{plane{name: "Calico with BGP on two hypervisors", reads: calicoBGP}, []planeFault{
			{name: "a filter admits only pings between pods", path: ofPods(onlyPings, isApart), untrue: split},
		}},
		{plane{name: "Calico with WireGuard, for nodes too", reads: nodesToo}, []planeFault{
			{name: "calico 5125: a restarted node does not get the others' keys", path: nodeCutOff,
				change: atSick(func(n *node) { n.without("wireguard.cali") }), untrue: []string{"its firewall"}},
		}},
		{plane{name: "flannel, all nodes meet by WireGuard", reads: flannelVXLAN.with(overWireGuard)}, []planeFault{
			{name: "cilium 36491: it looks for the others at addresses of pods",
				path: onOther(dies(true, true), pp, hp, ph, hh)},
		}},
		{plane{name: "pods with IPv6 beside IPv4", reads: dualStack, setup: onlyIPv6Fails}, []planeFault{
			{name: "k3s 8794: a route of the LAN is for their network, too", path: everyOverlay, change: func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool {
					return r.Dst.Addr().Is6() && n.isOfOtherPod(r.Dst.Addr())
				})
				n.route(netip.MustParsePrefix("fd00::/8"), netip.MustParseAddr("fe80::ffff"), uplink)
			}},
			{name: "calico 6246: they have no route", path: unrouted, inPod: func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst.Addr().Is6() && r.Dst.Bits() == 0 })
			}, untrue: []string{"NetworkPolicy", "admits pods' addresses"}},
		}},
		{plane{name: "Cilium, routed", reads: ciliumNative}, []planeFault{
			{name: "cilium 10939: what pods send to other nodes keeps their addresses",
				path:   onOther(dies(false, true), ph),
				untrue: []string{"firewalls admit", "NetworkPolicy"}},
		}},
		{plane{name: "Kube-OVN, an underlay", reads: wholeKubeOVN}, []planeFault{
			{name: "kube-ovn 2803: it joins pods and no nodes", path: onOther(dies(true, true), hp, ph),
				untrue: []string{"The pod network between"}},
		}},
		{plane{name: "Cilium, a VXLAN device beside it", reads: ciliumVXLAN}, []planeFault{
			{name: "cilium 38581: it has the port", path: overlayBoth, change: atSick(func(n *node) {
				n.vxlan("flannel.1", 1, 8472, 0xee)
				n.Link("cilium_vxlan").Up = false
			}), untrue: []string{"Bring it up"}},
		}},
	}
}

// podsNearby are pods that other nodes find by ARP, at the cards of their nodes.
func podsNearby(n *node) {
	n.peers(func(m int) { n.neighbor(n.pod(m), macOf(2, m), uplink) })
}

// toPodOfClone loses what the sick node and its pods send to a pod of its clone.
func toPodOfClone(from, to place) (effect, bool) {
	pod := place{clone, mesh.Pod}
	return dies(from.node == sick, to.node == sick), from.node == sick && to == pod || from == pod && to.node == sick
}

// isOfOtherPod reports whether an address is the IPv6 one of a pod on another node.
func (n *node) isOfOtherPod(addr netip.Addr) (is bool) {
	n.peers(func(m int) { is = is || addr == ipv6Addr(place{m, mesh.Pod}) })
	return is
}

// unrouted is what pods send to other nodes if they have no route.
func unrouted(from, to place) (effect, bool) {
	e := dies(true, false)
	e.code = probe.CodeNetUnreachable
	return e, from.node != to.node && from.network == mesh.Pod
}
