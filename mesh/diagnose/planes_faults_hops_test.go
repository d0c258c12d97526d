package diagnose

import (
	"net/netip"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// hopScenes are faults of one hop that looked like those of another.
func hopScenes() []planeScenes {
	return []planeScenes{
		{plane{name: "flannel, one hop", reads: pluggedPods(flannelVXLAN)}, []planeFault{
			{name: "the pod's link is taken off its bridge", path: podDetached, change: atSick(func(n *node) {
				n.Link("veth1").Master = ""
				unanswered(n)
			}), untrue: []string{"is down"}},
			{name: "the pod's port of the bridge is disabled", path: podDetached, change: atSick(unanswered),
				untrue: []string{"link of the agent's pod is down"}},
			{name: "the node has an old link address of its pod", path: podDetached, change: atSick(func(n *node) {
				for i := range n.Neighbors {
					if n.Neighbors[i].IP == n.pod(n.self) {
						n.Neighbors[i].MAC = macOf(0x44, clone)
					}
				}
			}), silent: func(at place) bool { return at == place{sick, mesh.Pod} }},
			{name: "a node has the address of another's pod", path: func(from, to place) (effect, bool) {
				if from.node == sick && to == (place{clone, mesh.Pod}) {
					return effect{fails: notPing, code: probe.CodeWrongPeer}, true
				}
				return dies(false, true), to.node == sick && from == (place{clone, mesh.Pod})
			}, change: atSick(func(n *node) {
				n.link("lo", "loopback", 65536, netip.PrefixFrom(n.pod(clone), 32))
			}), untrue: []string{"pod on node3", "pod address of node3", "Another machine"}},
			{name: "a rule throws away what is for another's pods", path: pairOut, change: atSick(func(n *node) {
				n.Rules = append(n.Rules,
					evidence.Rule{Priority: 100, To: podNet(clone), Action: evidence.RuleBlackhole})
			}), untrue: []string{"A route or rule on"}},
			{name: "a node sends to one what is for another's pods", path: pairOut, change: atSick(func(n *node) {
				n.redirect(podNet(clone), vtepIP(0), "flannel.1")
			}), untrue: []string{"wrong MAC address"}},
			{name: "an IPsec policy forbids what a node sends to another", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, from.node == clone)
				if from == (place{sick, mesh.Host}) {
					e.code = probe.CodeNotPermitted
				}
				return e, between(from, to, sick, clone)
			}, untrue: []string{"a cable, port or link"}},
			{name: "a node's firewall forbids what it sends to another", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, from.node == clone)
				// what the tunnel carries vanishes behind it
				if from == (place{sick, mesh.Host}) && to.network == mesh.Host {
					e.code = probe.CodeNotPermitted
				}
				return e, between(from, to, sick, clone)
			}, untrue: []string{"a cable, port or link"}},
			{name: "a pod has the address of another on its loopback", path: func(from, to place) (effect, bool) {
				if from == (place{sick, mesh.Pod}) && to == (place{clone, mesh.Pod}) {
					return effect{fails: notPing, code: probe.CodeWrongPeer}, true
				}
				return dies(false, true), to == place{sick, mesh.Pod} && from == place{clone, mesh.Pod}
			}, untrue: []string{"address of node3", "pod of node3"}},
			{name: "rules in a pod's own network forbid what it sends to another",
				path: func(from, to place) (effect, bool) {
					e := dies(from.node == sick, from.node == clone)
					if from.node == sick {
						e.code = probe.CodeNotPermitted
					}
					return e, between(from, to, sick, clone) && kindIs(from, to, pp)
				}, untrue: []string{"kernel of node3", "on node3: iptables"}},
			{name: "rules in a pod's own network forbid all that it sends", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, to.node == sick)
				if from == (place{sick, mesh.Pod}) {
					e.code = probe.CodeNotPermitted
				}
				return e, forwardingHit(sick, from, to)
			}, untrue: []string{"FORWARD", "kernel of node3"}},
			{name: "the node's OUTPUT chain drops", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, to.node == sick)
				if from == (place{sick, mesh.Host}) {
					e.code = probe.CodeNotPermitted
				}
				return e, from.node != to.node && (from == place{sick, mesh.Host} || to == place{sick, mesh.Host})
			}, untrue: []string{"agent's pod"}},
			{name: "a policy admits pods alone", path: onOther(dies(true, false), hp),
				untrue: []string{"overlay"}},
			{name: "a policy of one node admits pods alone", path: func(from, to place) (effect, bool) {
				return dies(true, false), from.network == mesh.Host && from.node != sick && to == place{sick, mesh.Pod}
			}, untrue: []string{"New connections into pods"}},
			{name: "FORWARD chains of half of the nodes drop", path: forwardingOfHalf, untrue: []string{"UDP port"}},
		}},
		{plane{name: "Cilium with a tunnel, one hop", reads: ciliumVXLAN}, []planeFault{
			{name: "a new rule sends what pods send to nodes by another one",
				path: func(from, to place) (effect, bool) {
					return dies(true, false), from == place{sick, mesh.Pod} && to.node != sick && to.node != clone &&
						to.network == mesh.Host
				}, change: atSick(func(n *node) {
					n.Rules = append(n.Rules,
						evidence.Rule{Priority: 100, From: podNet(sick), Table: 78, Action: evidence.RuleLookup})
					n.route(defaultIPv4, n.host(clone), uplink).Table = 78
				})},
		}},
		{plane{name: "Calico with BGP, one hop", reads: calicoBGP}, []planeFault{
			{name: "calico 6486: two nodes have a part of the pods' network",
				path: func(from, to place) (effect, bool) {
					return effect{flows: 0x0f}, forwardingHit(sick, from, to)
				}, change: atPeers(func(n *node) {
					if n.self != clone {
						n.route(block(sick), n.host(clone), uplink).Proto = byBird
					}
				}), untrue: []string{"a queue of its interface"}},
			{name: "half of the nodes do not forward", path: forwardingOfHalf, change: func(n *node) {
				if n.self < 3 {
					n.Sysctls["net.ipv4.ip_forward"] = 0
				}
			}, untrue: []string{"overlay_broken"}},
			{name: "the pod's route is gone, another pod's link is down", path: podDetached,
				change: atSick(func(n *node) {
					withoutOwnPod(n)
					n.link("cali0deadbeef", "veth", 1500).Up = false
				}), untrue: []string{"cali0deadbeef"}},
			{name: "the pod's route leads to the link of a former one", path: podDetached,
				change: atSick(func(n *node) {
					withoutOwnPod(n)
					n.cable("cali0000former", 1500)
					unanswered(n)
				}), untrue: []string{"is down"}},
			{name: "the line between two racks is slow", path: func(from, to place) (effect, bool) {
				return effect{slow: 100 * time.Millisecond}, from.node/3 != to.node/3
			}, untrue: []string{"all nodes"}},
			{name: "the line between two racks loses packets", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: true, back: true}, from.node/3 != to.node/3
			}, untrue: []string{"all nodes"}},
			{name: "only pods' packets are lost", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: true}, from.node != to.node && kindIs(from, to, pp, hp)
			}, untrue: []string{"cable"}},
		}},
		{plane{name: "Calico with IP-in-IP, one hop", reads: calicoIPIP}, []planeFault{
			{name: "calico 3589: a pod has the address of its node's tunnel",
				path: func(from, to place) (effect, bool) {
					if to == (place{sick, mesh.Pod}) {
						return effect{fails: notPing, code: probe.CodeWrongPeer}, true
					}
					return dies(false, true), from == place{sick, mesh.Pod}
				}, change: atSick(func(n *node) {
					n.Link("tunl0").Addrs = []netip.Prefix{netip.PrefixFrom(n.pod(n.self), 32)}
				}), untrue: []string{"Another machine", "CIDR"}},
		}},
		{plane{name: "flannel with host-gw, one hop", reads: hostGW}, []planeFault{
			{name: "a new rule sends what pods send by another node", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, to.node == sick)
				return e, forwardingHit(sick, from, to) && from.node != clone && to.node != clone
			}, change: atSick(func(n *node) {
				n.Rules = append(n.Rules,
					evidence.Rule{Priority: 100, From: podNet(sick), Table: 78, Action: evidence.RuleLookup})
				n.route(defaultIPv4, n.host(clone), uplink).Table = 78
			})},
			{name: "the leases of two nodes are swapped", path: func(from, to place) (effect, bool) {
				isOf := func(at place) bool { return at.node == sick || at.node == clone }
				return dies(isOf(to), isOf(from)), isOf(from) != isOf(to) && kindIs(from, to, pp, hp)
			}, change: func(n *node) {
				if n.self != sick && n.self != clone {
					n.redirect(podNet(sick), n.host(clone), uplink)
					n.redirect(podNet(clone), n.host(sick), uplink)
				}
			}, untrue: []string{"a filter for forwarded packets"}},
		}},
		{plane{name: "flannel in three subnets, one hop", reads: flannelVXLAN.with(inSubnet), setup: subnetHosts},
			[]planeFault{
				{name: "the node's netmask covers the others", path: func(from, to place) (effect, bool) {
					return dies(from.node == sick, to.node == sick), touches(from, to, sick) && from.node/2 != to.node/2
				}, change: atSick(wideNetmask), untrue: []string{"ARP"}},
			}},
		{plane{name: "flannel, a small bridge", reads: flannelVXLAN}, []planeFault{
			{name: "the bridge of a node's pods has a small MTU", path: func(from, to place) (effect, bool) {
				e := effect{fails: onlyBig, code: probe.CodeTooBig, size: 1279}
				return e, from != to && to == place{sick, mesh.Pod}
			}, change: atSick(func(n *node) { n.Link("cni0").MTU = 1279 }), untrue: []string{"the same MTU", "a VPN"}},
		}},
		{plane{name: "flannel, only hosts tell", reads: flannelVXLAN, setup: func(w *world) { w.tells = hosts }},
			[]planeFault{
				{name: "pods of one node were made with another MTU", path: func(from, to place) (effect, bool) {
					e := effect{fails: onlyBig, code: probe.CodeTooBig, size: 1450}
					return e, from == place{sick, mesh.Pod} && to.node != sick && to.network == mesh.Pod
				}, change: atSick(func(n *node) { n.Link("cni0").MTU = 1500 }),
					untrue: []string{"an interface or route on node3"}},
			}},
		{plane{name: "flannel on two nodes", nodes: 2, reads: flannelVXLAN}, []planeFault{
			{name: "the connection table of one is full", path: func(from, to place) (effect, bool) {
				e := dies(true, true)
				if from == (place{0, mesh.Host}) {
					e.code = probe.CodeNotPermitted
				}
				return e, from.node != to.node
			}, change: func(n *node) {
				if n.self == 0 {
					n.Sysctls["net.netfilter.nf_conntrack_count"] = n.Sysctls["net.netfilter.nf_conntrack_max"]
					grow(n.Snapshot, evidence.ConntrackDrop, 300)
				}
			}, at: "node1", untrue: []string{"firewall rule"}},
		}},
		{plane{name: "kindnet", reads: kindnet}, []planeFault{
			{name: "a node has no port left for what its pods send to other nodes",
				path: func(from, to place) (effect, bool) {
					return effect{flows: 0x1111}, from == place{sick, mesh.Pod} && to.network == mesh.Host &&
						to.node != sick
				}, untrue: []string{"ECMP", "several routes"}},
			{name: "a filter drops what is new to and from pods of a node", path: func(from, to place) (effect, bool) {
				if from.node == sick && to.node == sick {
					return dies(true, true), from.network != to.network
				}
				old := effect{fails: onlyTCP, lossy: 0.2, forth: true}
				return old, forwardingHit(sick, from, to)
			}, untrue: []string{"itself and pods is lost"}},
			{name: "the pod's link is down", path: podDetached, change: atSick(func(n *node) {
				name := n.RouteTo(n.pod(n.self), evidence.MainTable).Dev
				n.Link(name).Up = false
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == name })
			}), untrue: []string{"has no route"}},
			{name: "the cable of the node's container is cut", path: nodeCutOff, change: atSick(func(n *node) {
				n.Link(uplink).LowerUp = false
			}), untrue: []string{"its firewall"}},
		}},
		{plane{name: "AWS, all pods use secondary interfaces", reads: awsVPC(0, 1, 2, 3, 4, 5), setup: awsPods},
			[]planeFault{
				{name: "systemd-networkd takes the routes of one", path: podsOut, change: atSick(func(n *node) {
					dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Table == 2 })
				})},
			}},
		{plane{name: "GKE, a VPN on one node", reads: gke}, []planeFault{
			{name: "wg-quick sends all by it", path: podsOut, change: atSick(fullVPN)},
		}},
		{plane{name: "flannel, a VPN on one node", reads: flannelVXLAN.with(atSick(splitVPN))}, []planeFault{
			{name: "port 8472 is blocked at the node", path: overlayIn, untrue: []string{"51820", "policy rule"}},
		}},
	}
}

// pluggedPods are pods that tell the link addresses which their nodes know.
func pluggedPods(p dataPlane) dataPlane {
	return func(w *world, at place) *evidence.Snapshot {
		s := p(w, at)
		if at.network == mesh.Pod {
			s.Links[0].MAC = macOf(0xaa, at.node)
		}
		return s
	}
}

// unanswered is a node that gets no answer to ARP from its own pod.
func unanswered(n *node) {
	for i := range n.Neighbors {
		if n.Neighbors[i].IP == n.pod(n.self) {
			n.Neighbors[i].State = evidence.NeighborFailed
		}
	}
}

// forwardingOfHalf is forwarding for the first three of six nodes.
func forwardingOfHalf(from, to place) (effect, bool) {
	isHit := func(k int) bool { return forwardingHit(k, from, to) }
	return dies(true, true), isHit(0) || isHit(1) || isHit(2)
}

// pairOut loses what pods of the sick node and its clone need packets from the first for.
func pairOut(from, to place) (effect, bool) {
	return dies(from.node == sick, from.node == clone), between(from, to, sick, clone) && kindIs(from, to, pp, hp)
}

// wideNetmask has the node ask by ARP for nodes behind a router.
func wideNetmask(n *node) {
	own := netip.PrefixFrom(n.host(n.self), 16)
	n.Link(uplink).Addrs[0] = own
	n.route(own.Masked(), netip.Addr{}, uplink)
	n.peers(func(m int) {
		if m/2 != n.self/2 {
			n.neighbor(n.host(m), evidence.MAC{}, uplink)
			n.Neighbors[len(n.Neighbors)-1].State = evidence.NeighborFailed
		}
	})
}

// fullVPN sends what has no mark by a VPN, but for what is to the node's own pod.
func fullVPN(n *node) {
	n.link("wg0", "wireguard", 1420, netip.MustParsePrefix("10.66.0.3/32"))
	n.rule(evidence.Rule{Priority: 32764, To: netip.PrefixFrom(n.pod(n.self), 32), Table: evidence.MainTable})
	n.rule(evidence.Rule{Priority: 32765, Not: true, Mark: 0xca6c, Mask: 0xffffffff, Table: 51820})
	n.route(defaultIPv4, netip.Addr{}, "wg0").Table = 51820
}

// splitVPN is the same where the main table has routes to all that nodes and pods are asked for.
func splitVPN(n *node) {
	fullVPN(n)
	n.rule(evidence.Rule{Priority: 32764, To: netip.MustParsePrefix("10.0.0.0/8"), Table: evidence.MainTable})
	n.rule(evidence.Rule{Priority: 32764, To: netip.MustParsePrefix("192.0.0.0/8"), Table: evidence.MainTable})
}
