package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// limitScenes are nodes on which something is full or odd that hits all that a node sends, or a part of it.
func limitScenes() []planeScenes {
	full := atSick(func(n *node) {
		n.Sysctls["net.netfilter.nf_conntrack_count"] = n.Sysctls["net.netfilter.nf_conntrack_max"]
		grow(n.Snapshot, evidence.ConntrackDrop, 3)
	})
	overflows := atSick(func(n *node) {
		n.Sysctls["net.ipv4.neigh.default.gc_thresh3"], n.NeighborTable.IPv4 = 1024, 900
		grow(n.Snapshot, evidence.NeighborTableFulls, 20)
	})
	hung := [probe.Kinds]probe.Code{probe.TCP: probe.CodeHung}
	noPings := func(w *world) {
		w.ever = onOther(effect{fails: onlyPing, forth: true}, pp, hp, ph, hh)
	}
	return []planeScenes{
		{plane{name: "flannel, tables, cards and strangers", reads: flannelVXLAN}, []planeFault{
			{name: "the table of connections is full, and port 8472 is closed", path: overlayBoth, change: full,
				untrue: []string{"connection tracking"}},
			{name: "the table of connections is full, and a policy admits nobody", path: podIngress, change: full,
				untrue: []string{"connection tracking"}},
			{name: "the table of neighbours overflows, and port 8472 is closed", path: overlayIn, noise: overflows,
				untrue: []string{"neighbour table"}},
			{name: "large packets that a node sends are lost", path: oneWayMTU(outOf),
				untrue: []string{"path to node3"}},
			{name: "large packets that are sent to a node are lost", path: oneWayMTU(into),
				untrue: []string{"path from node3"}},
			{name: "large packets from one node to another are lost", path: func(from, to place) (effect, bool) {
				e, _ := oneWayMTU(outOf)(from, to)
				return e, between(from, to, sick, clone)
			}, untrue: []string{"from node5 to node3"}},
			{name: "a card sends in half duplex", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.15, forth: from.node == sick, back: to.node == sick}, touches(from, to, sick)
			}, change: atSick(func(n *node) { n.Link(uplink).TX.Errors = 300 }), untrue: []string{"traffic shaping"}},
			{name: "a node's rules refuse some packets of its pods to another",
				path: func(from, to place) (effect, bool) {
					return effect{lossy: 0.3, forth: true}, between(from, to, sick, clone) && kindIs(from, to, ph) &&
						from.node == sick
				}, untrue: []string{"cable", "from node3 to node5."}},
			{name: "a pod's link loses a few packets that it gets", path: func(from, to place) (effect, bool) {
				pod := place{sick, mesh.Pod}
				return effect{lossy: 0.08, forth: to == pod, back: from == pod}, (from == pod || to == pod) &&
					from.node != to.node
			}, untrue: []string{"cable"}},
			{name: "a node drops some packets between two pods", path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: true, back: true}, between(from, to, sick, clone) &&
					kindIs(from, to, pp)
			}, untrue: []string{"cable", "between node3 and node5."}},
			{name: "a machine that is no node has a node's address for two others",
				path: func(from, to place) (effect, bool) {
					e := effect{fails: notPing, code: probe.CodeRefused, forth: true}
					if from.node == sick {
						e = dies(false, true)
					}
					return e, between(from, to, sick, 0) || between(from, to, sick, 1)
				}, change: func(n *node) {
					for i := range n.Neighbors {
						if nb := &n.Neighbors[i]; n.self < 2 && nb.IP == n.host(sick) {
							nb.MAC = macOf(0x36, 0x59)
						}
					}
				}, untrue: []string{"ecurity group", "ACL", "is not running", "irewall"}},
			{name: "a machine answers a node for all others, and drops what it gets",
				path: func(from, to place) (effect, bool) {
					return dies(from.node == sick, to.node == sick), between(from, to, sick, 0) ||
						between(from, to, sick, 1)
				}, change: atSick(func(n *node) {
					for i := range n.Neighbors {
						if nb := &n.Neighbors[i]; nb.IP == n.host(0) || nb.IP == n.host(1) {
							nb.MAC = macOf(0x36, 0x59)
						}
					}
				}), untrue: []string{"ecurity group", "ACL", "irewall"}},
			{name: "a machine is called as a node is, and gets what is for its pods", path: overlayIn,
				change: atPeers(namesake),
				untrue: []string{"that of another interface. "}},
			{name: "a machine is called as a node is, and gets the answers for its pods",
				path: func(from, to place) (effect, bool) {
					return dies(false, true), from == place{sick, mesh.Pod} && to.node != sick
				}, change: atPeers(namesake), untrue: []string{"olicy", "address translation"}},
		}},
		{plane{name: "Calico with BGP, tables of a node", reads: calicoBGP}, []planeFault{
			{name: "that of connections is full, and the network drops pods' addresses", path: podsBoth, change: full,
				untrue: []string{"connection tracking"}},
			{name: "that of neighbours overflows, and the network drops pods' addresses", path: podsBoth,
				noise:  overflows,
				untrue: []string{"neighbour table"}},
		}},
		{plane{name: "flannel, a neighbour table without room", nodes: 8, reads: flannelVXLAN}, []planeFault{
			{name: "for two nodes", path: func(from, to place) (effect, bool) {
				e := dies(from.node == sick, to.node == sick)
				if from == (place{sick, mesh.Host}) {
					e.code = probe.CodeNoBuffers
				}
				return e, between(from, to, sick, 5) || between(from, to, sick, 6)
			}, change: atSick(func(n *node) {
				overflows(n)
				n.Neighbors = slices.DeleteFunc(n.Neighbors, func(nb evidence.Neighbor) bool {
					return nb.IP == n.host(5) || nb.IP == n.host(6)
				})
			}), untrue: []string{"ecurity group", "ACL", "firewall"}},
		}},
		{plane{name: "flannel in three subnets, a second card", reads: flannelVXLAN.with(inSubnet), setup: subnetHosts},
			[]planeFault{
				{name: "it takes the default route, and the first one filters strictly",
					path: func(from, to place) (effect, bool) {
						return dies(to.node == sick, from.node == sick), touches(from, to, sick) &&
							from.node/2 != to.node/2
					}, change: atSick(func(n *node) {
						n.secondLink("eth1", "")
						n.redirect(defaultIPv4, netip.MustParseAddr("10.0.1.254"), "eth1")
						n.Sysctls["net.ipv4.conf.eth0.rp_filter"] = 1
						grow(n.Snapshot, evidence.IPReversePathFilter, 200)
						vanish(n.Snapshot, 200)
					}), untrue: []string{"ACL between the nodes", "irewall", "ecurity group", "a switch or router"}},
			}},
		{plane{name: "nodes that announce their address to two switches, one of them", reads: twoSwitches},
			[]planeFault{
				{name: "is dead for a node, which still sends by it", path: func(from, to place) (effect, bool) {
					return effect{flows: 0x0f35}, from.node != to.node && from.node == sick
				}, change: atSick(func(n *node) { n.unresolved(switchLink(1, sick).Addr().Prev()) }),
					untrue: []string{"olicy"}},
			}},
		{plane{name: "a network without pings", reads: flannelVXLAN, setup: noPings}, []planeFault{
			{name: "a host agent hangs", path: func(_, to place) (effect, bool) {
				return effect{fails: notPing, codes: hung, forth: true}, to == place{sick, mesh.Host}
			}, silent: func(at place) bool { return at == place{sick, mesh.Host} },
				untrue: []string{"irewall", "answers ping", "is lost", "a filter"}},
			{name: "a pod agent hangs", path: func(_, to place) (effect, bool) {
				return effect{fails: notPing, codes: hung, forth: true}, to == place{sick, mesh.Pod}
			}, silent: func(at place) bool { return at == place{sick, mesh.Pod} },
				untrue: []string{"olicy", "answers ping", "is lost", "cut off", "a filter"}},
			{name: "a proxy accepts connections for a pod that is cut off", path: func(from, to place) (effect, bool) {
				e, isHit := podDetached(from, to)
				if to == (place{sick, mesh.Pod}) && from.node != sick {
					e.codes = hung
				}
				return e, isHit
			}, silent: func(at place) bool { return at == place{sick, mesh.Pod} },
				untrue: []string{"hangs", "CPU limit"}},
			{name: "a node is down", path: nodeCutOff, silent: silentSick, untrue: []string{"hangs", "pings pass"}},
			{name: "an agent is gone", path: func(_, to place) (effect, bool) {
				return effect{fails: notPing, code: probe.CodeRefused, forth: true}, to == place{sick, mesh.Pod}
			}, silent: func(at place) bool { return at == place{sick, mesh.Pod} },
				untrue: []string{"a filter", "olicy"}},
			{name: "port 8472 is closed at a node", path: overlayIn, untrue: []string{"pings pass"}},
		}},
	}
}

// oneWayMTU is a path that carries less in one direction. What TCP sends back is lost in the other one.
func oneWayMTU(isLess choice) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		if isLess(sick, from, to) {
			return effect{fails: bigAndTCP, codes: [probe.Kinds]probe.Code{probe.TCP: probe.CodeHung}, size: 1400}, true
		}
		return effect{fails: onlyTCP, code: probe.CodeHung}, touches(from, to, sick)
	}
}

// namesake is another machine, to whose address peers send what is for pods of the sick node.
func namesake(n *node) {
	for i := range n.FDB {
		if n.FDB[i].Dst == n.host(sick) {
			n.FDB[i].Dst = netip.AddrFrom4([4]byte{192, 0, 2, 99})
		}
	}
}

// With a full connection table flows from before live on. That what is new fails between the nodes as well shows only
// when it has had its turn.
func TestAFullTableIsNotClearedByOldFlows(t *testing.T) {
	w := plane{reads: flannelVXLAN}.start(t)
	w.inject(
		fault{path: overlayBoth, evidence: func(at place, s *evidence.Snapshot) {
			if hostOf(at, sick) {
				s.Sysctls["net.netfilter.nf_conntrack_count"] = s.Sysctls["net.netfilter.nf_conntrack_max"]
				grow(s, evidence.ConntrackDrop, 300)
			}
		}},
		fault{began: w.now.Add(4 * time.Second), path: func(from, to place) (effect, bool) {
			isLeft := kindIs(from, to, hh, ph) || from.node == to.node
			return effect{fails: onlyTCP, forth: true}, isLeft && (from.node == sick || to.node == sick)
		}},
	)
	w.run(30 * time.Second)
	for _, f := range w.seen {
		if f.Cause != causes.ConntrackFull {
			t.Errorf("said: %s", f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing is said")
	}
}

// TestOtherNodesRefuseWhatANodeSends tells what others throw away when it comes in from what they cannot send
// themselves.
func TestOtherNodesRefuseWhatANodeSends(t *testing.T) {
	t.Parallel()
	for counter, want := range map[evidence.Counter]bool{
		evidence.XfrmInNoStates: true, evidence.XfrmOutNoStates: false,
	} {
		f := planeFault{path: overlayBoth, change: func(n *node) {
			if n.self != sick {
				grow(n.Snapshot, counter, 60)
			}
		}}
		isSaid := slices.ContainsFunc(f.run(t, plane{reads: flannelVXLAN}), func(x Finding) bool {
			return strings.Contains(x.Summary, "drops packets from node3")
		})
		if isSaid != want {
			t.Errorf("%v grows on all others: said %v, want %v", counter, isSaid, want)
		}
	}
}
