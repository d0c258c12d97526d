package diagnose

import (
	"netchecker/mesh"
	"netchecker/probe/evidence"
)

func linkDownAt(name string) func(n *node) {
	return atSick(func(n *node) { n.Link(name).Up, n.Link(name).LowerUp = false, false })
}

func withoutOwnPod(n *node) {
	dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst.IsSingleIP() && r.Dst.Addr() == n.pod(n.self) })
}

// hostToPods is a node that reaches no pod, neither its own nor others', while its pods are well.
func hostToPods(from, to place) (effect, bool) {
	host := place{sick, mesh.Host}
	toPod := from == host && to.network == mesh.Pod
	return dies(true, true), toPod || from == place{sick, mesh.Pod} && to == host
}

// shownScenes are faults that the node itself shows: the sentence must be about that, in the words of the data plane.
func shownScenes() []planeScenes {
	toOtherSubnets := func(from, to place) (effect, bool) {
		e, fails := overlayBoth(from, to)
		return e, fails && from.node/2 != to.node/2
	}
	subnetCut := func(from, to place) (effect, bool) {
		return dies(true, true), (from.node/2 == 1) != (to.node/2 == 1)
	}
	crossing := calicoIPIP.with(crossSubnet)
	noForwarding := atSick(func(n *node) { n.Sysctls["net.ipv6.conf.all.forwarding"] = 0 })
	return []planeScenes{
		{plane{name: "flannel with WireGuard, shown", reads: flannelWireGuard}, []planeFault{
			{name: "the WireGuard device is down", path: overlayBoth, change: linkDownAt("flannel-wg"),
				untrue: []string{"flannel.1", "vxlan", "UDP port"}},
		}},
		{plane{name: "GKE, shown", reads: gke}, []planeFault{
			{name: "the route to the pod is gone", path: podDetached, change: atSick(withoutOwnPod),
				untrue: []string{"tunnel", "bridge", "cni0"}},
		}},
		{plane{name: "Azure CNI, shown", reads: azure}, []planeFault{
			{name: "the route to the pod is gone", path: podDetached, change: atSick(withoutOwnPod),
				untrue: []string{"tunnel", "bridge", "cni0"}},
		}},
		{plane{name: "Kube-OVN, shown", reads: kubeOVN}, []planeFault{
			{name: "the node's port to the pods is down", path: hostToPods, change: linkDownAt("ovn0"),
				untrue: []string{"FORWARD", "bridge", "its own pods fails"}},
		}},
		{plane{name: "Calico between subnets, shown", reads: crossing, setup: subnetHosts}, []planeFault{
			{name: "the node's tunnel device is down", path: toOtherSubnets, change: linkDownAt("tunl0"),
				untrue: []string{"BGP", "FORWARD"}},
			{name: "the router of one subnet is down", path: subnetCut, untrue: []string{"lost power", "tunl0"}},
		}},
		{plane{name: "a cluster without IPv4, shown", reads: ipv6HostGW, setup: ipv6Only}, []planeFault{
			{name: "forwarding is off", path: podsBoth, change: noForwarding, untrue: []string{"ipv4", "ip_forward="}},
		}},
		{plane{name: "nodes with a VLAN on a bond, shown", reads: flannelVXLAN.with(vlanOnBond)}, []planeFault{
			{name: "both ports of the bond are down", path: nodeCutOff, change: atSick(func(n *node) {
				for _, name := range []string{"eno1", "eno2", "bond0", "bond0.100"} {
					n.Link(name).LowerUp = false
				}
			}), untrue: []string{"flannel", "address"}},
		}},
	}
}
