package diagnose

import (
	"fmt"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// inSwitch makes links of a node ports of Open vSwitch.
func (n *node) inSwitch(names ...string) {
	for _, name := range names {
		n.Link(name).Master = "ovs-system"
	}
}

// openVSwitch gives a node what all CNIs have that forward by it: the switch, its tunnel and the pod's cable.
func (n *node) openVSwitch(mtu int) {
	n.link("ovs-system", "openvswitch", 1500).Up = false
	n.link("genev_sys_6081", "geneve", 65000)
	n.link(fmt.Sprintf("%08x_h", n.self*7919+9), "veth", mtu)
	n.inSwitch("genev_sys_6081", fmt.Sprintf("%08x_h", n.self*7919+9))
	n.listen("udp", 6081)
}

// wholeAntrea is Antrea with Geneve: pods reach each other in the switch, and the nodes by its port.
var wholeAntrea = planeOf(1450, 24, func(n *node) {
	n.openVSwitch(1450)
	n.link("antrea-gw0", "openvswitch", 1450, netip.PrefixFrom(gateway(n.self), 24)).MAC = macOf(0x5e, n.self)
	n.link("antrea-egress0", "dummy", 1500).Up = false
	n.route(podNet(n.self), netip.Addr{}, "antrea-gw0").Proto = byKernel
	n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "antrea-gw0")
	n.peers(func(m int) {
		n.route(podNet(m), gateway(m), "antrea-gw0").Onlink = true
		n.neighbor(gateway(m), evidence.MAC{0xaa, 0xbb, 0xcc, 0xdd, 0xee, 0xff}, "antrea-gw0")
		n.Neighbors[len(n.Neighbors)-1].State = evidence.NeighborPermanent
	})
})

// wholeOVN is OVN-Kubernetes as OpenShift has it.
var wholeOVN = planeOf(1400, 23, func(n *node) {
	n.rename(uplink, "br-ex")
	n.Link("br-ex").Kind = "openvswitch"
	n.Link("br-ex").Addrs = append(n.Link("br-ex").Addrs, netip.MustParsePrefix("169.254.0.2/17"))
	n.openVSwitch(1400)
	n.link("ens5", "", 1500).MAC = n.Link("br-ex").MAC
	n.inSwitch("ens5")
	n.link("br-int", "openvswitch", 1400).Up = false
	n.link("ovn-k8s-mp0", "openvswitch", 1400, netip.PrefixFrom(gateway(n.self).Next().Next(), 24))
	n.route(podNet(n.self), netip.Addr{}, "ovn-k8s-mp0").Proto = byKernel
	n.route(netip.MustParsePrefix("10.244.0.0/16"), gateway(n.self), "ovn-k8s-mp0")
	n.neighbor(gateway(n.self), macOf(0x58, n.self), "ovn-k8s-mp0")
	n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "ovn-k8s-mp0")
	n.rule(evidence.Rule{Priority: 30, Mark: 0x1745ec, Mask: 0xffffffff, Table: 7})
	n.rule(evidence.Rule{Priority: 5999, Mark: 0x3f0, Mask: 0xffffffff, Table: evidence.MainTable})
})

// wholeKubeOVN is kubeOVN with the links of pods.
var wholeKubeOVN = kubeOVN.with(func(n *node) {
	n.link("3f1a2b_h", "veth", 1400)
	n.inSwitch("3f1a2b_h", "genev_sys_6081")
	n.neighbor(netip.MustParseAddr("100.64.0.1"), macOf(0x58, 0), "ovn0")
})

// wholeWeave is Weave Net with its fast datapath: a bridge whose port leads into Open vSwitch. All pods are in one
// network, and find each other by ARP.
var wholeWeave dataPlane = func(w *world, at place) *evidence.Snapshot {
	all := netip.MustParsePrefix("10.240.0.0/12")
	if at.network == mesh.Host {
		return planeOf(1376, 12, func(n *node) {
			n.link("datapath", "openvswitch", 1376)
			n.link("weave", "bridge", 1376, netip.PrefixFrom(gateway(n.self), 12)).MAC = macOf(0x77, n.self)
			n.link("vethwe-datapath", "veth", 1376).Master = "datapath"
			n.link("vethwe-bridge", "veth", 1376).Master = "weave"
			l := n.link("vxlan-6784", "vxlan", 65535)
			l.Master, l.VXLAN = "datapath", &evidence.VXLAN{Port: 6784}
			n.link(fmt.Sprintf("vethwepl%07x", n.self*7919+9), "veth", 1376).Master = "weave"
			n.route(all, netip.Addr{}, "weave").Proto = byKernel
			n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "weave")
			n.peers(func(m int) { n.neighbor(n.pod(m), macOf(0xaa, m), "weave") })
		})(w, at)
	}
	s := podSnapshot(w, at.node, 1376, 12)
	n := &node{Snapshot: s, w: w, self: at.node}
	n.Links[0].MAC = macOf(0xaa, n.self)
	n.route(all, netip.Addr{}, uplink).Proto = byKernel
	n.neighbor(gateway(n.self), macOf(0x77, n.self), uplink)
	n.peers(func(m int) { n.neighbor(n.pod(m), macOf(0xaa, m), uplink) })
	return s
}

// canal has Calico's links for pods, and flannel's tunnel between nodes.
var canal = planeOf(1450, 32, func(n *node) {
	name := fmt.Sprintf("cali%08x1a", n.self*7919+3)
	n.cable(name, 1450).Proto = byBoot
	n.Link(name).MAC = evidence.MAC{0xee, 0xee, 0xee, 0xee, 0xee, 0xee}
	n.vxlan("flannel.1", 1, 8472, 0xee)
	n.peers(func(m int) { n.route(podNet(m), vtepIP(m), "flannel.1").Onlink = true })
	n.listen("tcp", 9099)
})

// withoutProxy is a node on which something else does kube-proxy's work.
func withoutProxy(n *node) {
	n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool { return l.Port == 10256 })
}

// tunnelTo is kube-router's name for the tunnel to a node.
func tunnelTo(m int) string { return fmt.Sprintf("tun-%011x", (m+3)*1299709) }

// routerTunnels is kube-router, which has a tunnel for each node to which isFar says that the network does not lead.
// What pods send to these nodes takes it, too.
func routerTunnels(isFar func(n, m int) bool) dataPlane {
	return planeOf(1480, 24, func(n *node) {
		n.bridge(1480)
		n.rename("cni0", "kube-bridge")
		n.Link("veth1").Master = "kube-bridge"
		n.link("kube-dummy-if", "dummy", 1500, netip.MustParsePrefix("10.96.0.10/32"),
			netip.MustParsePrefix("10.96.0.81/32"))
		n.rule(evidence.Rule{Priority: 32765, From: podNet(n.self), Table: 77})
		n.peers(func(m int) {
			if !isFar(n.self, m) {
				n.route(podNet(m), n.host(m), uplink).Proto = byKubeRouter
				return
			}
			n.link(tunnelTo(m), "ipip", 1480)
			r := n.route(podNet(m), netip.Addr{}, tunnelTo(m))
			r.Src, r.Proto = n.host(n.self), byKubeRouter
			n.route(netip.PrefixFrom(n.host(m), 32), netip.Addr{}, tunnelTo(m)).Table = 77
		})
		withoutProxy(n)
		n.listen("tcp", 179, 20244)
	})
}

func isElsewhere(n, m int) bool { return n/2 != m/2 }
func isAnybody(_, _ int) bool   { return true }

// dataplaneV2 is GKE's Cilium: the cloud routes pods, and each has a cable with a route of its own.
var dataplaneV2 = gke.with(func(n *node) {
	old := n.podCable()
	n.rename(old, "gke"+old[4:])
	n.Link("gke" + old[4:]).Addrs = nil
	n.link("cilium_net", "veth", 1460, netip.MustParsePrefix("fe80::2/64"))
	n.link("cilium_host", "veth", 1460, netip.MustParsePrefix("169.254.4.6/32"))
	withoutProxy(n)
	n.listen("tcp", 9879)
})

// ciliumBGP routes natively and announces pods by BGP: routers alone know where they are.
var ciliumBGP = planeOf(1500, 32, func(n *node) {
	n.cilium()
	n.link(fmt.Sprintf("lxc%08x", n.self*104729+11), "veth", 1500)
	n.route(podNet(n.self), gateway(n.self), "cilium_host")
	withoutProxy(n)
})

// azureMAC is what Azure's network answers to every ARP request.
var azureMAC = evidence.MAC{0x12, 0x34, 0x56, 0x78, 0x9a, 0xbc}

func (n *node) inAzure() {
	for i := range n.Neighbors {
		if n.Neighbors[i].Dev == uplink {
			n.Neighbors[i].MAC = azureMAC
		}
	}
}

// azureOverlay routes pods in the cloud, each with a route of its own on its node.
var azureOverlay = azure.with((*node).inAzure)

// azureBridge is Azure's former mode: the bridge has the node's address, its card and the links of pods, which are in
// the nodes' network.
var azureBridge = planeOf(1500, 16, func(n *node) {
	n.inAzure()
	n.rename(uplink, "azure0")
	n.Link("azure0").Kind = "bridge"
	n.link(uplink, "", 1500).MAC = n.Link("azure0").MAC
	n.Link(uplink).Master = "azure0"
	n.link(fmt.Sprintf("azv%08x", n.self*7919+7), "veth", 1500).Master = "azure0"
	n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "azure0")
	n.peers(func(m int) { n.neighbor(n.pod(m), azureMAC, "azure0") })
})

// wireGuardAfterVXLAN is k3s after its backend was changed: the old tunnel is left, without routes.
var wireGuardAfterVXLAN = flannelWireGuard.with(func(n *node) { n.vxlan("flannel.1", 1, 8472, 0xee) })
