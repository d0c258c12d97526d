package diagnose

import (
	"net/netip"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// What faults of the sick node do to paths. In, out and both name the direction in which packets are lost.
var (
	overlayIn = toward(sick)
	podsBoth  = forwarding
)

func overlayBoth(from, to place) (effect, bool) {
	return dies(true, true), touches(from, to, sick) && kindIs(from, to, pp, hp)
}

func overlayOut(from, to place) (effect, bool) {
	return dies(from.node == sick, to.node == sick), touches(from, to, sick) && kindIs(from, to, pp, hp)
}

func podsIn(from, to place) (effect, bool) {
	return dies(to.node == sick, from.node == sick), forwardingHit(sick, from, to)
}

func podsOut(from, to place) (effect, bool) {
	return dies(from.node == sick, to.node == sick), forwardingHit(sick, from, to)
}

func podIngress(from, to place) (effect, bool) {
	return dies(true, false), from.node != to.node && to == place{sick, mesh.Pod}
}

func podToOwnNode(from, to place) (effect, bool) {
	return dies(true, false), from == place{sick, mesh.Pod} && to == place{sick, mesh.Host}
}

func podDetached(from, to place) (effect, bool) {
	return dies(true, true), forwardingHit(sick, from, to) || from.node == sick && to.node == sick
}

func nodeCutOff(from, to place) (effect, bool) { return dies(true, true), touches(from, to, sick) }

// deviceScenes are data planes that hand packets to a device whose work no table shows.
func deviceScenes() []planeScenes {
	return []planeScenes{
		{plane{name: "Cilium with a tunnel", reads: ciliumVXLAN}, []planeFault{
			{name: "the node's security group lacks port 8472", path: overlayIn,
				untrue: []string{"overlaps a physical network"}},
			{name: "the node's tunnel map is stale", path: overlayBoth,
				untrue: []string{"overlaps a physical network"}},
			{name: "the tunnel's device is down, which no route needs", path: overlayBoth,
				change: linkDownAt("cilium_vxlan"), untrue: []string{"restart", "routes and neighbours"}},
			{name: "a clusterwide policy denies ingress of the node's pods", path: podIngress,
				untrue: []string{"overlaps a physical network", "iptables"}},
			{name: "the pod's eBPF program is missing, another pod's link is down", path: podDetached,
				change: atSick(func(n *node) { n.link("lxc00dead", "veth", 1500).LowerUp = false }),
				untrue: []string{"link of the agent's pod"}},
		}},
		{plane{name: "Antrea with a tunnel", reads: antrea(true)}, []planeFault{
			{name: "port 6081 is blocked at the node", path: overlayIn,
				untrue: []string{"overlaps a physical network"}},
		}},
		{plane{name: "Antrea without a tunnel", reads: antrea(false)}, []planeFault{
			{name: "the cloud drops pods' addresses", path: podsOut, untrue: []string{"FORWARD"}},
		}},
	}
}

// withTailscale gives all nodes but the sick one an administrator's VPN, which carries no pod's packet.
func withTailscale(n *node) {
	if n.self != sick {
		own := netip.AddrFrom4([4]byte{100, 64, 0, byte(n.self + 1)})
		n.link("tailscale0", "tun", 1280, netip.PrefixFrom(own, 32))
	}
}

// withdrawn takes the routes that BGP announced: the node's to its peers, and theirs to it.
func withdrawn(n *node) {
	dropRoutes(n.Snapshot, func(r evidence.Route) bool {
		return r.Proto == byBird && r.Via.IsValid() && (n.self == sick || r.Dst == block(sick))
	})
}

func vpnScenes() []planeScenes {
	vpn := []string{"tailscale0"}
	return []planeScenes{
		{plane{name: "flannel beside Tailscale", reads: flannelVXLAN.with(withTailscale)}, []planeFault{
			{name: "port 8472 is blocked at the node", path: overlayIn, untrue: vpn},
		}},
		{plane{name: "Cilium beside Tailscale", reads: ciliumVXLAN.with(withTailscale)}, []planeFault{
			{name: "port 8472 is blocked at the node", path: overlayIn, untrue: vpn},
		}},
		{plane{name: "Calico with BGP beside Tailscale", reads: calicoBGP.with(withTailscale)}, []planeFault{
			{name: "the node's routes are withdrawn, pods are masqueraded to hosts", path: overlayBoth,
				change: withdrawn, untrue: vpn},
		}},
	}
}

// migrationScenes are clusters between two data planes: the sick node has the new one.
func migrationScenes() []planeScenes {
	leftover := calicoIPIP.with(func(n *node) {
		n.link("flannel.1", "vxlan", 1450).VXLAN = &evidence.VXLAN{ID: 1, Port: 8472}
		n.listen("udp", 8472)
	})
	// Nodes that have moved keep the old tunnel as long as others need it.
	fromFlannel := ciliumVXLAN.with(func(n *node) { n.vxlan("flannel.1", 1, 8472, 0xee) })
	fromCalico := ciliumVXLAN.with(func(n *node) { n.link("tunl0", "ipip", 1480, vtep(n.self)) })
	fromCilium := flannelVXLAN.with(func(n *node) {
		old := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(n.self), 17}), 32)
		n.link("cilium_host", "veth", 1500, old)
	})
	return []planeScenes{
		{plane{name: "flannel to Cilium", reads: flannelVXLAN.migrating(fromFlannel, sick)}, []planeFault{
			{name: "eBPF drops pods' packets", path: podDetached,
				untrue: []string{"cni0", "flannel", "Delete the pod"}},
			{name: "Cilium's port is blocked", path: overlayBoth, untrue: []string{"flannel", "Start the CNI"}},
		}},
		{plane{name: "Calico to Cilium", reads: calicoIPIP.migrating(fromCalico, sick)}, []planeFault{
			{name: "eBPF drops pods' packets", path: podDetached,
				untrue: []string{"no route to its own pod", "calico-node", "BGP daemon"}},
			{name: "port 8472 is blocked at the node", path: overlayBoth,
				untrue: []string{"tunl0", "calico-node", "BGP daemon"}},
		}},
		{plane{name: "Cilium to flannel", reads: fromCilium}, []planeFault{
			{name: "cilium 17292: its programs live on and drop pods' packets", path: podDetached,
				untrue: []string{"cilium-agent"}},
		}},
		{plane{name: "Calico with IP-in-IP, flannel.1 left over", reads: leftover}, []planeFault{
			{name: "the cloud drops protocol 4 to the node", path: overlayIn, untrue: []string{"8472"}},
			{name: "the cloud drops protocol 4", path: everyOverlay, untrue: []string{"8472"}},
		}},
	}
}

func awsScenes() []planeScenes {
	// Custom networking puts pods into a subnet of their own in each zone of two nodes.
	custom := awsVPC(0, 1, 2, 3, 4, 5, 6, 7).with(func(n *node) {
		own := netip.AddrFrom4([4]byte{100, 64, byte(n.self/2) * 32, byte(100 + n.self)})
		n.Link("eth1").Addrs = []netip.Prefix{netip.PrefixFrom(own, 19)}
	})
	zonePods := func(w *world) {
		w.podAddresses(func(i int) netip.Addr {
			return netip.AddrFrom4([4]byte{100, 64, byte(i/2) * 32, byte(10 + i)})
		})
	}
	return []planeScenes{
		{plane{name: "AWS, all nodes but one use secondary interfaces", reads: awsVPC(0, 1, 3, 4, 5), setup: awsPods},
			[]planeFault{{name: "a security group drops what the node's pods send", path: podsOut,
				untrue: []string{"policy rule is missing", "Wrong route"}},
				{name: "a node has a wrong link address of another's pod", path: func(from, to place) (effect, bool) {
					return dies(from.node == sick, to.node == sick), between(from, to, sick, clone) &&
						kindIs(from, to, pp, hp)
				}, change: atSick(func(n *node) { n.neighbor(n.pod(clone), macOf(0x36, 0x59), uplink) }),
					untrue: []string{"olicy"}}}},
		{plane{name: "AWS, all nodes use secondary interfaces", reads: awsVPC(0, 1, 2, 3, 4, 5), setup: awsPods},
			[]planeFault{
				{name: "what the node's pods send goes by another node", path: func(from, to place) (effect, bool) {
					e := dies(from.node == sick, to.node == sick)
					return e, forwardingHit(sick, from, to) && from.node != clone && to.node != clone
				}, change: atSick(func(n *node) {
					for i := range n.Routes {
						if n.Routes[i].Table == 2 {
							n.Routes[i].Via = n.host(clone)
						}
					}
				})},
				{name: "the card with the node's own address is down", path: hostCut, change: takenDown(uplink),
					untrue: []string{"irewall"}},
			}},
		{plane{name: "AWS, one node uses a secondary interface", reads: awsVPC(sick), setup: awsPods}, []planeFault{
			{name: "the interface's security group drops what the node's pods send", path: podsOut,
				untrue: []string{"Wrong route"}},
			{name: "the node's INPUT chain drops what its pods send to it", path: podToOwnNode,
				untrue: []string{"1536"}},
		}},
		{plane{name: "AWS with custom networking", nodes: 8, reads: custom, setup: zonePods}, []planeFault{
			{name: "a security group drops what is for the node's pods", path: podIngress,
				untrue: []string{"Pod CIDR conflict"}},
		}},
	}
}

// flatScenes are pod networks of one prefix, which few agents tell of.
func flatScenes() []planeScenes {
	moved := weave.with(func(n *node) { n.vxlan("flannel.1", 1, 8472, 0xee) })
	fewTell := func(w *world) { w.tells = func(at place) bool { return at.node == sick || at.node == 5 } }
	return []planeScenes{
		{plane{name: "Weave, two agents tell", nodes: 8, reads: weave, setup: fewTell}, []planeFault{
			{name: "port 6783 is blocked at the node", path: overlayIn, untrue: []string{"Pod CIDR conflict"}},
		}},
		{plane{name: "flannel to Weave", nodes: 8, reads: flannelVXLAN.migrating(moved, sick, 5)}, []planeFault{
			{name: "a policy denies ingress of the node's pods", path: podIngress,
				untrue: []string{"Pod CIDR conflict"}},
			{name: "a security group lacks one of the other nodes", path: func(from, to place) (effect, bool) {
				return dies(true, true), between(from, to, sick, 4) && kindIs(from, to, pp, hp)
			}, untrue: []string{"Pod CIDR conflict"}},
		}},
	}
}

// storageAddr is a node's address on a second network.
func storageAddr(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 1, byte(n + 1)}) }

func (n *node) secondLink(name, kind string) {
	n.link(name, kind, 1500, netip.PrefixFrom(storageAddr(n.self), 24)).MAC = macOf(5, n.self)
	n.route(netip.MustParsePrefix("10.0.1.0/24"), netip.Addr{}, name)
}

// routedScenes are data planes in which the network itself must know the pods' addresses.
func routedScenes() []planeScenes {
	autodetected := calicoBGP.with(func(n *node) {
		n.secondLink("eth1", "")
		n.redirect(block(sick), storageAddr(sick), "eth1")
	})
	dataNetwork := calicoBGP.with(func(n *node) {
		name, kind := "eth1", ""
		if n.self == sick {
			name, kind = "bond1", "bond"
		}
		n.secondLink(name, kind)
		n.peers(func(m int) { n.redirect(block(m), storageAddr(m), name) })
	})
	switches := calicoIPIP.with(atPeers(func(n *node) {
		n.redirect(block(sick), netip.MustParseAddr("192.0.2.253"), uplink)
	}))
	return []planeScenes{
		{plane{name: "Calico with BGP", reads: calicoBGP}, []planeFault{
			{name: "the cloud checks source and destination of the node", path: podsBoth,
				untrue: []string{"FORWARD chain"}},
			{name: "another node has taken the same block", path: podsIn, change: func(n *node) {
				if n.self == clone {
					n.route(block(sick), netip.Addr{}, "")
				} else if n.self != sick {
					n.redirect(block(sick), n.host(clone), uplink)
				}
			}, untrue: []string{"a second interface", "withdrawn"}},
		}},
		{plane{name: "flannel with host-gw", reads: hostGW}, []planeFault{
			{name: "port security drops pods' addresses", path: podsBoth, untrue: []string{"FORWARD chain"}},
		}},
		{plane{name: "Calico, which detected another interface on one node", reads: autodetected}, []planeFault{
			{name: "that interface's network filters pods", path: podsIn,
				untrue: []string{"overlaps a physical network"}},
		}},
		{plane{name: "Calico on a data network, where one node has a bond", reads: dataNetwork}, []planeFault{
			{name: "a switch filters what the node's pods send", path: podsOut,
				untrue: []string{"Wrong route"}},
		}},
		{plane{name: "Calico, one node of which peers with the switches", reads: switches}, []planeFault{
			{name: "a switch drops what is for the node's pods", path: overlayIn,
				untrue: []string{"DHCP option 121", "Wrong route"}},
		}},
		borrowedAddress(),
	}
}

// borrowedAddress is a pod with an address of another node's block: its own node announces it alone.
func borrowedAddress() planeScenes {
	const lender = 4
	borrowed := podAddr(lender).As4()
	borrowed[3] = 40
	addr := netip.AddrFrom4(borrowed)
	own := netip.PrefixFrom(addr, 32)
	reads := calicoBGP.with(atPeers(func(n *node) { n.route(own, n.host(sick), uplink) }))
	setup := func(w *world) {
		w.podAddresses(func(i int) netip.Addr {
			if i == sick {
				return addr
			}
			return podAddr(i)
		})
	}
	toBorrower := func(from, to place) (effect, bool) {
		e := dies(from.node == lender, from.node == sick)
		return e, between(from, to, lender, sick) && forwardingHit(sick, from, to)
	}
	p := plane{name: "Calico, whose pod has a borrowed address", reads: reads, setup: setup}
	return planeScenes{p, []planeFault{
		{name: "the lender lost the route", path: toBorrower, change: func(n *node) {
			if n.self == lender {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == own })
			}
		}, untrue: []string{"Remove it"}},
	}}
}
