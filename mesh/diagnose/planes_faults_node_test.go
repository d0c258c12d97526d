package diagnose

import (
	"net/netip"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// counterScenes are nodes on which a counter grows that has nothing to do with the fault.
func counterScenes() []planeScenes {
	grows := func(c evidence.Counter) func(n *node) {
		return atSick(func(n *node) { grow(n.Snapshot, c, 10) })
	}
	vanishing := func(packets uint64) func(n *node) {
		return atSick(func(n *node) { vanish(n.Snapshot, packets) })
	}
	both := func(a, b func(n *node)) func(n *node) { return func(n *node) { a(n); b(n) } }
	return []planeScenes{
		{plane{name: "Calico with BGP, a counter grows", reads: calicoBGP}, []planeFault{
			{name: "routes are withdrawn, DNS queries race for entries", path: podsBoth,
				change: both(withdrawn, grows(evidence.ConntrackInsertFailed)), untrue: []string{"no free ports"}},
			{name: "routes are withdrawn, strays come in on a storage interface", path: podsBoth,
				change: both(withdrawn, grows(evidence.IPReversePathFilter)), untrue: []string{"rp_filter"}},
		}},
		{plane{name: "Calico with VXLAN", reads: calicoVXLAN}, []planeFault{
			{name: "the cloud blocks port 4789, strays come in", path: overlayIn,
				noise: grows(evidence.IPReversePathFilter), untrue: []string{"rp_filter"}},
		}},
		{plane{name: "flannel, a counter grows", reads: flannelVXLAN}, []planeFault{
			{name: "the FORWARD chain drops, DNS queries race for entries", path: podsBoth,
				noise: grows(evidence.ConntrackInsertFailed), untrue: []string{"no free ports"}},
			{name: "a switch drops VXLAN, IPVS takes packets from INPUT", path: overlayBoth,
				noise: vanishing(4000), untrue: []string{"is blocked"}},
			{name: "a switch drops VXLAN, multicast of keepalived vanishes", path: overlayBoth,
				noise: vanishing(30), untrue: []string{"is blocked"}},
		}},
	}
}

func linkScenes() []planeScenes {
	secondCard := hostGW.with(func(n *node) {
		if n.self != sick {
			n.rename(uplink, "eno1")
			return
		}
		n.rename(uplink, "ens192")
		l := n.link("eno1", "", 1500)
		l.Up, l.LowerUp = false, false
	})
	twins := hostGW.with(func(n *node) {
		own := netip.AddrFrom4([4]byte{192, 0, 9, byte(n.self + 1)})
		n.link("eth1", "", 1500, netip.PrefixFrom(own, nodeNet().Bits())).MAC = macOf(7, n.self)
	})
	proxyARP := hostGW.with(atPeers(func(n *node) {
		for i := range n.Neighbors {
			if n.Neighbors[i].IP == n.host(sick) {
				n.Neighbors[i].MAC = routerMAC
			}
		}
	}))
	return []planeScenes{
		{plane{name: "one node uses its second card", reads: secondCard}, []planeFault{
			{name: "its DHCP lease is lost", path: nodeCutOff, change: atSick(func(n *node) {
				n.Link("ens192").Addrs = nil
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == "ens192" })
			}), untrue: []string{"link eno1", "cable"}},
		}},
		{plane{name: "two interfaces in the nodes' network", reads: twins}, []planeFault{
			{name: "the second one wins and is in another VLAN", path: nodeCutOff, change: atSick(func(n *node) {
				n.redirect(nodeNet(), netip.Addr{}, "eth1")
				for i := range n.Neighbors {
					n.Neighbors[i].Dev, n.Neighbors[i].State = "eth1", evidence.NeighborFailed
				}
			}), untrue: []string{"docker", "delete eth1"}},
		}},
		{plane{name: "a router answers ARP for one node", reads: proxyARP}, []planeFault{
			{name: "the router drops its packets", path: nodeCutOff, untrue: []string{"Duplicate IP"}},
		}},
	}
}

// newFlowsDropped is a firewall that has lost its rules: flows that it knows live on, others do not begin.
func newFlowsDropped(from, to place) (effect, bool) {
	if !touches(from, to, sick) {
		return effect{}, false
	}
	if kindIs(from, to, hh) || kindIs(from, to, ph) && to.node == sick {
		return effect{fails: onlyTCP, lossy: 0.2, forth: true}, to.node == sick
	}
	return dies(true, false), !kindIs(from, to, ph)
}

func rejectedByRouter(from, to place) (effect, bool) {
	e := dies(true, false)
	e.code = probe.CodeHostUnreachable
	return e, from.node != to.node && to.node == sick
}

func firewallScenes() []planeScenes {
	outside := []planeFault{
		{name: "the node's security group is emptied", path: newFlowsDropped},
		{name: "a router rejects what is for the node", path: rejectedByRouter,
			untrue: []string{"The host firewall of node3 rejects"}},
	}
	onlyPingPasses := func(from, to place) (effect, bool) {
		hosts := kindIs(from, to, hh, ph) && to.node == sick || from == place{sick, mesh.Host}
		return effect{fails: notPing, forth: true}, touches(from, to, sick) && (hosts || kindIs(from, to, hp, pp))
	}
	return []planeScenes{
		{plane{name: "Calico with BGP, filtered outside", reads: calicoBGP}, outside},
		{plane{name: "flannel, filtered outside", reads: flannelVXLAN}, outside},
		{plane{name: "flannel, filtered on the node", reads: flannelVXLAN}, []planeFault{
			{name: "ufw denies all but ping", path: onlyPingPasses,
				silent: func(at place) bool { return at.node == sick },
				untrue: []string{"This is not a network fault"}},
			{name: "the INPUT chain drops new TCP connections", path: func(from, to place) (effect, bool) {
				return effect{fails: onlyTCP, forth: true}, to == place{sick, mesh.Host}
			}, untrue: []string{"everything else passes"}},
		}},
		{plane{name: "Calico with VXLAN and policies", reads: calicoVXLAN}, []planeFault{
			{name: "the agents' namespace lets only ping pass", path: func(from, to place) (effect, bool) {
				pod := place{sick, mesh.Pod}
				return effect{fails: notPing, forth: true}, from.node != to.node && (to == pod || from == pod)
			}, silent: func(at place) bool { return at == place{sick, mesh.Pod} },
				untrue: []string{"This is not a network fault"}},
		}},
	}
}

func qualityScenes() []planeScenes {
	shaped := flannelVXLAN.with(atSick(func(n *node) { n.Link(uplink).Qdisc = "htb" }))
	sizes := hostGW.with(func(n *node) { n.Link(uplink).MTU = []int{9000, 1500, 1500, 9000, 8900, 8900}[n.self] })
	private := calicoVXLAN.with(func(n *node) { n.Link(uplink).MTU = 1450 })
	tooBig := func(size uint16) func(from, to place) (effect, bool) {
		return onOther(effect{fails: onlyBig, code: probe.CodeTooBig, size: size}, pp, hp)
	}
	return []planeScenes{
		{plane{name: "Calico in a private network of 1450 bytes", reads: private}, []planeFault{
			{name: "hcloud: its tunnel has as many", path: tooBig(1400), untrue: []string{"the rest of the cluster"}},
			{name: "a VPN between the nodes carries less still", path: tooBig(1280), untrue: []string{"to 1400"}},
		}},
		{plane{name: "flannel on virtual machines", reads: flannelVXLAN}, []planeFault{
			{name: "the hypervisor takes the node's processor", path: func(from, to place) (effect, bool) {
				return effect{slow: 80 * time.Millisecond}, from.node == sick || to.node == sick
			}},
			{name: "a processor's queue is full", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.2, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
			}, change: atSick(func(n *node) { grow(n.Snapshot, evidence.SoftnetDropped, 80) }),
				untrue: []string{"cable"}},
		}},
		{plane{name: "one node shapes what it sends", reads: shaped}, []planeFault{
			{name: "a bad cable loses what is for it", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.2, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
			}, untrue: []string{"tc qdisc del"}},
		}},
		{plane{name: "nodes with three MTUs", reads: sizes}, []planeFault{
			{name: "a VPN before the node carries 1400 bytes", path: func(from, to place) (effect, bool) {
				return effect{fails: bigAndTCP, size: 1400}, touches(from, to, sick)
			}, untrue: []string{"the same on all nodes"}},
		}},
	}
}

func onlyIPv6Fails(w *world) { w.dual, w.v6only = true, true }

// wideScenes are about both families, many nodes and rules of no concern.
func wideScenes() []planeScenes {
	gone := func(n int) bool { return n%10 == 3 }
	rack := func(n int) bool { return n < 3 }
	storageRule := flannelVXLAN.with(atSick(func(n *node) {
		n.rule(evidence.Rule{Priority: 100, From: netip.MustParsePrefix("10.9.0.3/32"), Table: 100})
	}))
	return []planeScenes{
		{plane{name: "flannel with both families", reads: dualStack, setup: onlyIPv6Fails}, []planeFault{
			{name: "Docker drops forwarded IPv6", path: podsBoth},
		}},
		{plane{name: "Calico with BGP in two racks", reads: calicoBGP}, []planeFault{
			{name: "the racks' route reflectors lost each other", path: func(from, to place) (effect, bool) {
				return dies(true, true), rack(from.node) != rack(to.node) && !kindIs(from, to, hh)
			}, change: func(n *node) {
				n.peers(func(m int) {
					if rack(m) != rack(n.self) {
						dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == block(m) })
					}
				})
			}, untrue: []string{"a filter for forwarded packets"}},
		}},
		{plane{name: "flannel on forty nodes", nodes: 40, reads: flannelVXLAN}, []planeFault{
			{name: "four nodes are powered off", path: func(from, to place) (effect, bool) {
				return dies(true, true), from.node != to.node && (gone(from.node) || gone(to.node))
			}, silent: func(at place) bool { return gone(at.node) }},
		}},
		{plane{name: "a rule for a storage interface of one node", reads: storageRule}, []planeFault{
			{name: "the node's INPUT chain drops what its pods send to it", path: podToOwnNode,
				untrue: []string{"diverts packets"}},
		}},
	}
}
