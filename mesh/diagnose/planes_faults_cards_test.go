package diagnose

import (
	"fmt"
	"net/netip"
	"slices"

	"netchecker/probe/evidence"
)

// switchLink is a node's address on its cable to one of two switches.
func switchLink(which, n int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{172, 31, byte(which), byte(2*n + 1)}), 31)
}

// twoSwitches is Calico where nodes are known by an address on lo, which they announce to two switches. The reverse
// path filter is strict, as Red Hat's systems have it.
var twoSwitches = planeOf(1500, 32, func(n *node) {
	n.Links[0].Addrs = []netip.Prefix{switchLink(0, n.self)}
	n.Routes, n.Neighbors = nil, nil
	n.link("lo", "loopback", 65536, netip.PrefixFrom(n.host(n.self), 32))
	n.link("eth1", "", 1500, switchLink(1, n.self)).MAC = macOf(3, n.self)
	n.Sysctls["net.ipv4.conf.lo.rp_filter"] = 1
	for which, dev := range []string{uplink, "eth1"} {
		via := switchLink(which, n.self).Addr().Prev()
		n.route(netip.PrefixFrom(via, 31), netip.Addr{}, dev).Proto = byKernel
		n.neighbor(via, macOf(0x70, which), dev)
		n.route(defaultIPv4, via, dev).Proto = byBird
		n.peers(func(m int) {
			n.route(block(m), via, dev).Proto = byBird
			n.route(netip.PrefixFrom(n.host(m), 32), via, dev).Proto = byBird
		})
	}
	n.calico(1500)
	n.listen("tcp", 179)
})

// privateNetwork has a second card for the nodes' network, whose router leads to all nodes.
var privateNetwork = flannelVXLAN.with(func(n *node) {
	via := netip.MustParseAddr("192.0.0.1")
	n.rename(uplink, "enp7s0")
	n.Link("enp7s0").Addrs[0] = netip.PrefixFrom(n.host(n.self), 32)
	n.redirect(nodeNet(), via, "enp7s0")
	n.link("eth0", "", 1500, netip.PrefixFrom(public(n.self), 32)).MAC = macOf(4, n.self)
	n.redirect(defaultIPv4, netip.MustParseAddr("172.31.1.1"), "eth0")
	n.Neighbors = slices.DeleteFunc(n.Neighbors, func(nb evidence.Neighbor) bool { return nb.Dev == "enp7s0" })
	n.neighbor(via, routerMAC, "enp7s0")
})

// securityGroups is AWS where pods have interfaces of their own in the cloud, to which the node itself sends by its
// card.
var securityGroups = awsVPC().with(func(n *node) {
	own, name := netip.PrefixFrom(n.pod(n.self), 32), fmt.Sprintf("vlan%011x", n.self*7919+77)
	n.rename(n.podCable(), name)
	n.Rules = slices.DeleteFunc(n.Rules, func(r evidence.Rule) bool { return r.To == own })
	n.link("vlan.eth.1", "vlan", 9001).Lower = "eth1"
	for i := range n.Routes {
		if n.Routes[i].Dst == own {
			n.Routes[i].Table = 101
		}
	}
	n.route(defaultIPv4, router, "vlan.eth.1").Table = 101
	n.rule(evidence.Rule{Priority: 10, IIF: "vlan.eth.1", Table: 101})
	n.rule(evidence.Rule{Priority: 10, IIF: name, Table: 101})
})

// without takes a link and its routes from a node, as the kernel does.
func (n *node) without(name string) {
	n.Links = slices.DeleteFunc(n.Links, func(l evidence.Link) bool { return l.Name == name })
	dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == name })
}

// takenDown is a link that somebody takes down: its routes go with it.
func takenDown(name string) func(n *node) {
	return atSick(func(n *node) {
		n.Link(name).Up, n.Link(name).LowerUp = false, false
		dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == name })
	})
}

// deadMember is a bond of which one link is dead: it loses some flows of those who send by it, and a tunnel without
// ports is one flow.
func deadMember(isUsed func(from, to place) bool) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		if kindIs(from, to, pp, hp) {
			return dies(true, false), from.node != to.node && isUsed(from, to) && (7*from.node+3*to.node)%4 == 0
		}
		return effect{flows: 0x5a5a}, from.node != to.node && isUsed(from, to)
	}
}

// cardScenes are nodes whose address says little of the cards by which they exchange packets.
func cardScenes() []planeScenes {
	noCarrier := func(names ...string) func(n *node) {
		return atSick(func(n *node) {
			for _, name := range names {
				n.Link(name).LowerUp = false
			}
			dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Proto == byBird })
		})
	}
	virtualMachines := calicoVXLAN.with(func(n *node) { // have a network of their own, which the node itself is not in
		n.link("ovs-system", "openvswitch", 1500).Up = false
		n.link("br-vms", "openvswitch", 1500)
		n.link("eth1", "", 1500).Master = "ovs-system"
	})
	docker := netip.MustParsePrefix("172.17.0.1/16")
	withDocker := calicoIPIP.with(func(n *node) { n.link("docker0", "bridge", 1500, docker).LowerUp = false })
	manyFlows := []string{"nodes themselves pass", "ecurity group", "CNI agent"}
	ofSick := func(from, to place) bool { return touches(from, to, sick) }
	ofAll := func(place, place) bool { return true }
	ofRacks := func(from, to place) bool { return (from.node < 4) != (to.node < 4) }
	bridgeOnBond := flatNetwork.with(func(n *node) {
		n.Link("eno1").Master = "bond0"
		n.link("bond0", "bond", 1500).Master = "br0"
	})
	return []planeScenes{
		{plane{name: "nodes that announce their address to two switches", reads: twoSwitches}, []planeFault{
			{name: "both cables are pulled", path: nodeCutOff, change: noCarrier(uplink, "eth1"),
				untrue: []string{"DHCP"}},
			{name: "the network between all switches is down", path: onOther(dies(true, true), pp, hp, ph, hh),
				untrue: []string{"reverse path filter"}},
			{name: "a switch carries 1400 bytes", path: func(from, to place) (effect, bool) {
				return effect{fails: bigAndTCP, size: 1400}, touches(from, to, sick)
			}, untrue: []string{"65536"}},
			{name: "a node's cards have a smaller MTU", path: func(from, to place) (effect, bool) {
				return effect{fails: bigAndTCP, size: 1400}, touches(from, to, sick)
			}, change: atSick(func(n *node) { n.Link(uplink).MTU, n.Link("eth1").MTU = 1400, 1400 }),
				untrue: []string{"The network of"}},
		}},
		{plane{name: "pods in the nodes' own network, a cable", reads: flatNetwork, setup: flatPods}, []planeFault{
			{name: "that of the bridge's card is pulled", path: nodeCutOff, change: noCarrier("eno1")},
		}},
		{plane{name: "pods in the nodes' own network, a bond", reads: bridgeOnBond, setup: flatPods}, []planeFault{
			{name: "that of the bridge has no carrier", path: nodeCutOff, change: noCarrier("eno1", "bond0")},
		}},
		{plane{name: "OVN-Kubernetes, a cable", reads: ovnKubernetes}, []planeFault{
			{name: "that of the card in br-ex is pulled", path: nodeCutOff, change: noCarrier("ens5")},
		}},
		{plane{name: "flannel in a private network on a second card", reads: privateNetwork}, []planeFault{
			{name: "it is taken from a node", path: nodeCutOff, change: atSick(func(n *node) { n.without("enp7s0") }),
				untrue: []string{"static route"}},
			{name: "the card has another name since the node was started", path: nodeCutOff,
				change: atSick(func(n *node) {
					mac := n.Link("enp7s0").MAC
					n.without("enp7s0")
					n.link("ens10", "", 1500).MAC = mac
				}), untrue: []string{"is on no bridge"}},
		}},
		{plane{name: "flannel, a card sends nothing", reads: flannelVXLAN}, []planeFault{
			{name: "so that nobody answers", path: nodeOutward, change: atSick(func(n *node) {
				for i := range n.Neighbors {
					n.Neighbors[i].State = evidence.NeighborFailed
				}
			}), untrue: []string{"Check what filters ARP"}},
		}},
		{plane{name: "flannel, other nodes not yet read", reads: flannelVXLAN}, []planeFault{
			{name: "docker0 covers their addresses", path: nodeOutward, change: withoutPeerEvidence(dockerOverNodes),
				untrue: []string{"ARP requests"}, says: []string{"docker0 on node3 overlaps the node network"}},
			{name: "a route to them names a gateway that does not exist", path: nodeOutward,
				change: withoutPeerEvidence(deadGateway),
				untrue: []string{"ARP requests"}, says: []string{"192.0.2.0/25 via"}},
		}},
		{plane{name: "flannel, tunnels on a second card", reads: flannelVXLAN.with(tunnelsOnSecondCard)}, []planeFault{
			{name: "their port is closed at a node", path: overlayIn,
				says: []string{"host 10.0.1.3 and host 10.0.1.1 and udp port 8472"}, untrue: []string{"host 192.0.2."}},
		}},
		{plane{name: "flannel, a bridge for virtual machines", reads: flannelVXLAN}, []planeFault{
			{name: "it takes a node's card and not its address", path: nodeOutward, change: atSick(func(n *node) {
				n.link("br0", "bridge", 1500)
				n.Link(uplink).Master = "br0"
				n.peers(func(m int) { n.unresolved(n.host(m)) })
			}), untrue: []string{"filters ARP"}},
		}},
		{plane{name: "Antrea without a tunnel, its port", reads: antrea(false)}, []planeFault{
			{name: "NetworkManager takes it down", path: podDetached, change: takenDown("antrea-gw0"),
				untrue: []string{"Delete the pod"}},
		}},
		{plane{name: "Weave and Docker", reads: weave}, []planeFault{
			{name: "a new bridge of Docker has a part of the pods' network", path: overlayOut,
				change: atSick(func(n *node) {
					n.link("br-4f1c", "bridge", 1500, netip.MustParsePrefix("10.244.0.1/20"))
					n.route(netip.MustParsePrefix("10.244.0.0/20"), netip.Addr{}, "br-4f1c").Proto = byKernel
				})},
		}},
		{plane{name: "Calico with IP-in-IP beside Docker", nodes: 8, reads: withDocker}, []planeFault{
			{name: "it takes the address of docker0 for one node's", path: overlayIn, change: atPeers(func(n *node) {
				n.redirect(block(sick), docker.Addr(), "tunl0")
			}), untrue: []string{"public-ip", "--iface", "bridge fdb"}},
			{name: "it takes that of a bridge which this node alone has", path: overlayIn, change: func(n *node) {
				if n.self == sick {
					n.link("br-5c1d", "bridge", 1500, netip.MustParsePrefix("172.20.0.1/16"))
				} else {
					n.redirect(block(sick), netip.MustParseAddr("172.20.0.1"), "tunl0")
				}
			}, untrue: []string{"the tunnel's entries"}},
			{name: "a member of a bond is dead", path: deadMember(ofSick), at: "node3", untrue: manyFlows},
			{name: "a member of the core's bond is dead", path: deadMember(ofAll), untrue: manyFlows},
			{name: "a member of the bond between two racks is dead", path: deadMember(ofRacks), untrue: manyFlows},
		}},
		{plane{name: "Calico with VXLAN, Open vSwitch beside it", reads: virtualMachines}, []planeFault{
			{name: "port 4789 is closed at a node", path: overlayIn, untrue: []string{"vSwitch", "ovs"}},
		}},
		{plane{name: "flannel with WireGuard over a bond", nodes: 8, reads: flannelWireGuard}, []planeFault{
			{name: "a member of it is dead", path: deadMember(ofSick), at: "node3", untrue: manyFlows},
		}},
		{plane{name: "AWS, pods with security groups", reads: securityGroups, setup: awsPods}, []planeFault{
			{name: "the pod's interface is detached", path: podDetached,
				change: atSick(func(n *node) { n.without("vlan.eth.1") })},
		}},
		{plane{name: "AWS, rules for single pods", reads: awsVPC(), setup: awsPods}, []planeFault{
			{name: "amazon-vpc-cni-k8s: one of a former pod with the address comes back", path: podsOut,
				change: atSick(func(n *node) {
					n.rule(evidence.Rule{Priority: 1536, From: netip.PrefixFrom(n.pod(sick), 32), Table: 2})
				}), untrue: []string{"a route or routing rule"}},
			{name: "a pod's link is down, and its route gone with it", path: podDetached, change: func(n *node) {
				takenDown(n.podCable())(n)
			}, untrue: []string{"has no route to its own pod"}},
		}},
		{plane{name: "Calico with VXLAN, settings of links", reads: calicoVXLAN}, []planeFault{
			{name: "new ones do not forward", path: podsOut, change: atSick(func(n *node) {
				n.Sysctls["net.ipv4.conf."+n.podCable()+".forwarding"] = 0
			}), says: []string{"sysctl -w net.ipv4.conf.default.forwarding=1"}},
		}},
	}
}

// withoutPeerEvidence changes the sick node, and leaves no other to compare it with.
func withoutPeerEvidence(change func(*node)) func(*node) {
	return func(n *node) {
		if n.self == sick {
			change(n)
			return
		}
		*n.Snapshot = evidence.Snapshot{Missing: []evidence.Missing{{Part: "links"}, {Part: "routes"}, {Part: "rules"}}}
	}
}

func dockerOverNodes(n *node) {
	n.link("docker0", "bridge", 1500, netip.MustParsePrefix("192.0.2.126/25"))
	n.route(netip.MustParsePrefix("192.0.2.0/25"), netip.Addr{}, "docker0").Proto = byKernel
	n.peers(func(m int) {
		n.neighbor(n.host(m), evidence.MAC{}, "docker0")
		n.unresolved(n.host(m))
	})
}

func deadGateway(n *node) {
	gateway := netip.MustParseAddr("192.0.2.200")
	n.route(netip.MustParsePrefix("192.0.2.0/25"), gateway, uplink)
	n.neighbor(gateway, evidence.MAC{}, uplink)
	n.unresolved(gateway)
}

// tunnelsOnSecondCard is flannel with --iface eth1.
func tunnelsOnSecondCard(n *node) {
	n.secondLink("eth1", "")
	n.Link("flannel.1").VXLAN.Local = storageAddr(n.self)
	n.peers(func(m int) {
		for i := range n.FDB {
			if n.FDB[i].Dst == n.host(m) {
				n.FDB[i].Dst = storageAddr(m)
			}
		}
	})
}
