package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// portOfNode is what fails when the node's port to Open vSwitch is gone: the node's own way to pods and theirs to
// nodes, while pods reach each other in the switch.
func portOfNode(from, to place) (effect, bool) {
	isHit := from == place{sick, mesh.Host} && to.network == mesh.Pod ||
		from == place{sick, mesh.Pod} && to.network == mesh.Host
	return dies(true, true), isHit
}

// podsToNodes is what fails when a node does not forward, and pods need that to reach other nodes only.
func podsToNodes(from, to place) (effect, bool) {
	return dies(true, false), from == place{sick, mesh.Pod} && to.network == mesh.Host && to.node != sick
}

// bigPods loses large packets of the sick node's pods.
func bigPods(from, to place) (effect, bool) {
	return effect{fails: onlyBig, size: 1380}, touches(from, to, sick) && kindIs(from, to, pp)
}

func noForwarding(n *node) { n.Sysctls["net.ipv4.ip_forward"] = 0 }

// withoutRouteTo takes the sick node's route to the pods of another.
func withoutRouteTo(m int) func(n *node) {
	return atSick(func(n *node) { dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == podNet(m) }) })
}

// deaf is a node on which the programs are gone that listened at some ports.
func deaf(ports ...uint16) func(n *node) {
	return atSick(func(n *node) {
		n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool {
			return slices.Contains(ports, l.Port)
		})
	})
}

func hostToPodOfClone(from, to place) (effect, bool) {
	return dies(true, false), from == place{sick, mesh.Host} && to == place{clone, mesh.Pod}
}

// byTunnels is what fails at a node that no packet of kube-router's tunnels reaches: all but what nodes send each
// other.
func byTunnels(isFar func(n, m int) bool) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		return dies(to.node == sick, from.node == sick), touches(from, to, sick) && isFar(from.node, to.node) &&
			!kindIs(from, to, hh)
	}
}

// unfound has nobody answer ARP for pods across the sick node's border.
func unfound(n *node) {
	n.peers(func(m int) {
		if n.self == sick || m == sick {
			n.unresolved(n.pod(m))
		}
	})
}

// bigCables are pods' links that were made with the MTU of the network.
func bigCables(n *node) {
	for i := range n.Links {
		if n.Links[i].Kind == "veth" {
			n.Links[i].MTU = 1500
		}
	}
}

func virtualFails(at place, s *probe.Service) {
	if at.node == sick && (s.Address == "10.96.0.10:53" || s.Name == "server-vip") {
		fails(s, probe.CodeTimeout, "no answer in time")
	}
}

// wholeScenes are data planes with all that their agents make on nodes, and what may happen to each part.
func wholeScenes() []planeScenes {
	return slices.Concat(switchScenes(), tunnelScenes(), cloudRoutedScenes())
}

func switchScenes() []planeScenes {
	otherTunnels := []string{"8472", "vxlan", "bridge fdb", "flannel", "kube-proxy"}
	ownPort := []string{"Delete the pod", "are cut off", "FORWARD"}
	isBack := atSick(func(n *node) {
		n.Link("ens5").Addrs, n.Link("br-ex").Addrs = n.Link("br-ex").Addrs[:1], nil
		for i := range n.Routes {
			if n.Routes[i].Dev == "br-ex" {
				n.Routes[i].Dev = "ens5"
			}
		}
	})
	return []planeScenes{
		{plane{name: "Antrea, whole", reads: wholeAntrea}, []planeFault{
			{name: "port 6081 is closed at the node", path: overlayIn, untrue: otherTunnels},
			{name: "the node's port is down", path: portOfNode, change: takenDown("antrea-gw0"), untrue: ownPort},
			{name: "the node does not forward", path: podsToNodes, change: atSick(noForwarding), untrue: otherTunnels},
			{name: "a route to one node is missing", path: hostToPodOfClone, change: withoutRouteTo(clone),
				untrue: ownPort},
			{name: "pods have a larger MTU", path: bigPods, change: atSick(bigCables), inPod: atSick(bigCables),
				untrue: otherTunnels},
		}},
		{plane{name: "OVN-Kubernetes, whole", reads: wholeOVN, setup: func(w *world) { w.services = true }},
			[]planeFault{
				{name: "port 6081 is closed everywhere", path: everyOverlay, untrue: otherTunnels},
				{name: "the node's port is down", path: hostToPods, change: takenDown("ovn-k8s-mp0"), untrue: ownPort},
				{name: "the address is back at the card", path: nodeCutOff, change: isBack, untrue: otherTunnels},
				{name: "its agent is dead, and Service addresses are not translated", service: virtualFails,
					change: deaf(10256),
					untrue: []string{"kube-proxy does", "Check kube-proxy on"}},
			}},
		{plane{name: "Kube-OVN, whole", reads: wholeKubeOVN}, []planeFault{
			{name: "port 6081 is closed at the node", path: overlayBoth, untrue: otherTunnels},
			{name: "the node's port is down", path: portOfNode, change: takenDown("ovn0"), untrue: ownPort},
			{name: "the node has no route to pods", path: hostToPods, change: atSick(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool {
					return r.Dst == netip.MustParsePrefix("10.244.0.0/16")
				})
			}), untrue: append(ownPort, "Check the firewall")},
		}},
		{plane{name: "Weave, whole", reads: wholeWeave}, []planeFault{
			{name: "ports 6783 and 6784 are closed at the node", path: overlayBoth, change: unfound, inPod: unfound,
				untrue: []string{"8472"}},
			{name: "two nodes have no connection", path: func(from, to place) (effect, bool) {
				return dies(true, true), between(from, to, sick, clone) && kindIs(from, to, pp, hp)
			}},
			{name: "the bridge is down", path: podDetached, change: takenDown("weave"), untrue: []string{"cni0"}},
			{name: "the node does not forward", path: podsToNodes, change: atSick(noForwarding),
				untrue: []string{"tunnel"}},
		}},
	}
}

func tunnelScenes() []planeScenes {
	deadRouter := func(n *node) {
		deaf(179, 20244)(n)
		dropRoutes(n.Snapshot, func(r evidence.Route) bool {
			return r.Proto == byKubeRouter && (n.self == sick || r.Dst == podNet(sick))
		})
	}
	return []planeScenes{
		{plane{name: "Canal", reads: canal}, []planeFault{
			{name: "port 8472 is closed at the node", path: overlayIn, untrue: []string{"4789", "vxlan.calico"}},
			{name: "flannel.1 is gone", path: overlayBoth, change: unplugged("flannel.1"), untrue: []string{"BGP"}},
			{name: "a route to one node is missing", path: pairOut, change: withoutRouteTo(clone)},
			{name: "the node does not forward", path: podsBoth, change: atSick(noForwarding), untrue: []string{"cni0"}},
		}},
		{plane{name: "kube-router in three subnets", reads: routerTunnels(isElsewhere).with(inSubnet),
			setup: subnetHosts}, []planeFault{
			{name: "the cloud drops protocol 4 to the node", path: byTunnels(isElsewhere),
				untrue: []string{"UDP port", "kube-proxy"}},
			{name: "the tunnel to one node is down", path: pairOut, change: takenDown(tunnelTo(clone))},
			{name: "kube-router is dead", path: podsBoth, change: deadRouter},
		}},
		{plane{name: "kube-router with tunnels to all", reads: routerTunnels(isAnybody)}, []planeFault{
			{name: "the cloud drops protocol 4 to the node", path: byTunnels(isAnybody),
				untrue: []string{"UDP port", "kube-proxy"}},
			{name: "a tunnel is gone", path: pairOut, change: unplugged(tunnelTo(clone))},
		}},
		{plane{name: "flannel, kube-router in place of kube-proxy", reads: flannelVXLAN.with(withoutProxy)},
			[]planeFault{
				{name: "the FORWARD chain drops", path: podsBoth, untrue: []string{"kube-proxy"}},
			}},
		{plane{name: "k3s with WireGuard in place of VXLAN", reads: wireGuardAfterVXLAN}, []planeFault{
			{name: "port 51820 is closed at the node", path: overlayIn, untrue: []string{"8472", "flannel.1"}},
			{name: "old routes come back on the node", path: overlayOut, change: atSick(func(n *node) {
				n.peers(func(m int) { n.route(podNet(m), vtepIP(m), "flannel.1").Onlink = true })
			})},
			{name: "flannel-wg is gone", path: overlayBoth, change: unplugged("flannel-wg"),
				untrue: []string{"flannel.1", "8472"}},
			{name: "the route is missing", path: overlayOut, change: atSick(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == "flannel-wg" })
			})},
		}},
	}
}

// cloudRoutedScenes are data planes without tunnels.
func cloudRoutedScenes() []planeScenes {
	tunnels := []string{"tunnel", "FORWARD", "8472"}
	ofCilium := []string{"left behind", "FORWARD"}
	return []planeScenes{
		{plane{name: "GKE with Dataplane V2, whole", reads: dataplaneV2}, []planeFault{
			{name: "the cloud's route to the node's pods is gone", path: podsIn, untrue: tunnels},
			{name: "its agent is dead, and pods are cut off", path: podDetached, change: deaf(9879), untrue: ofCilium},
			{name: "the pod's cable is gone", path: podDetached,
				change: atSick(func(n *node) { n.without(n.podCable()) }), untrue: tunnels},
		}},
		{plane{name: "Cilium with BGP", reads: ciliumBGP}, []planeFault{
			{name: "the routers lack the node's pods", path: podsIn, untrue: tunnels},
			{name: "its agent is dead, and pods are cut off", path: podDetached, change: deaf(9879), untrue: ofCilium},
			{name: "cilium_host is down", path: hostToPods, change: takenDown("cilium_host"), untrue: tunnels},
		}},
		{plane{name: "Azure CNI with an overlay", reads: azureOverlay}, []planeFault{
			{name: "the cloud forgets the node's pods", path: podsIn, untrue: tunnels},
			{name: "the node does not forward", path: podsBoth, change: atSick(noForwarding), untrue: tunnels},
		}},
		{plane{name: "Azure CNI with a bridge", reads: azureBridge, setup: flatPods}, []planeFault{
			{name: "the cloud forgets the node's pods", path: podsIn, untrue: tunnels},
			{name: "the card is down", path: nodeCutOff, change: linkDownAt(uplink),
				untrue: []string{"azure0 is down"}},
			{name: "the pod's link is off the bridge", path: podDetached, change: atSick(func(n *node) {
				n.Links[len(n.Links)-1].Master = ""
				unanswered(n)
			}), untrue: tunnels},
		}},
		{plane{name: "kindnet, whole", reads: kindnet}, []planeFault{
			{name: "a route to one node is missing", path: pairOut, change: withoutRouteTo(clone), untrue: tunnels},
			{name: "peers lack the node's route", path: podsIn, change: atPeers(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
			}), untrue: tunnels},
			{name: "the node does not forward", path: podsBoth, change: atSick(noForwarding),
				untrue: []string{"tunnel"}},
		}},
	}
}
