package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// outsideFaults are what the network between nodes, a cloud or a filter does to paths: no node shows anything of it.
var outsideFaults = map[string]func(from, to place) (effect, bool){
	"what is sent to the node's pods by a tunnel": overlayIn,
	"the node's tunnel":                           overlayBoth,
	"what is sent to the node's pods":             podsIn,
	"what the node's pods send":                   podsOut,
	"the node's pods":                             podsBoth,
	"new connections to the node's pods":          podIngress,
	"the node's pods, on the node too":            podDetached,
	"the node":                                    nodeCutOff,
	"the node's pods from the node":               podToOwnNode,
	"pods from the node":                          hostToPods,
	"all pods":                                    everyOverlay,
	"two nodes": func(from, to place) (effect, bool) {
		return dies(true, true), between(from, to, sick, 4)
	},
	"pods of two nodes": func(from, to place) (effect, bool) {
		return dies(true, true), between(from, to, sick, 4) && kindIs(from, to, pp, hp)
	},
	"large packets of pods": func(from, to place) (effect, bool) {
		return effect{fails: onlyBig, size: 1300}, touches(from, to, sick) && kindIs(from, to, pp, hp)
	},
	"a part of the packets": func(from, to place) (effect, bool) {
		return effect{lossy: 0.2, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
	},
	"some flows": func(from, to place) (effect, bool) {
		return effect{flows: 0x0101}, touches(from, to, sick)
	},
	"time": func(from, to place) (effect, bool) {
		return effect{slow: 90 * time.Millisecond}, touches(from, to, sick)
	},
	"connections to the node": func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, forth: true}, from.node != to.node && to.node == sick
	},
	"pods of half the nodes": func(from, to place) (effect, bool) {
		return dies(true, true), (from.node < 3) != (to.node < 3) && !kindIs(from, to, hh)
	},
	"half the nodes": func(from, to place) (effect, bool) {
		return dies(true, true), (from.node < 3) != (to.node < 3)
	},
	"large packets": func(from, to place) (effect, bool) {
		return effect{fails: onlyBig, size: 1300}, touches(from, to, sick)
	},
}

// patternCauses are those that the failing paths show, or that remain when every hop is well.
var patternCauses = []causes.Cause{
	causes.CauseUnknown, causes.PolicyOrFilter, causes.UnderlayMTULow, causes.UnderlayFiltered,
	causes.ForwardDropped, causes.VXLANPortBlocked, causes.VXLANBlocked, causes.TCPFiltered, causes.AgentPortBlocked,
	causes.ICMPFiltered,
}

// TestWhatWasSoBeforeIsNoCause runs faults that change nothing on any node. However nodes differ from each other, they
// did so while all was well.
func TestWhatWasSoBeforeIsNoCause(t *testing.T) {
	sweep.Only(t)
	for _, s := range allPlanes() {
		if s.nodes > 8 {
			continue // it takes long and shows nothing more
		}
		s.healthy = healthyReadings{}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			for name, path := range outsideFaults {
				w := s.start(t)
				w.run(40 * time.Second)
				w.inject(fault{path: path})
				w.run(14 * time.Second)
				for _, f := range w.seen {
					if !slices.Contains(patternCauses, f.Cause) {
						t.Errorf("lost: %s: said %s: %s", name, f.Cause, f.Summary)
					}
				}
			}
		})
	}
}

// TestAStrictFilterOfTheUplinkIsNoCause has the reverse path filter of Red Hat's systems on the nodes' own interface
// while a fault outside hits all pods. Pods' packets come by other interfaces on many data planes, which no table
// shows.
func TestAStrictFilterOfTheUplinkIsNoCause(t *testing.T) {
	sweep.Only(t)
	strict := func(n *node) { n.Sysctls["net.ipv4.conf."+n.Holder(n.host(n.self)).Name+".rp_filter"] = 1 }
	for _, s := range allPlanes() {
		if s.nodes > 8 {
			continue
		}
		s.reads = s.reads.with(strict)
		w := s.start(t)
		w.run(5 * time.Second)
		w.inject(fault{path: everyOverlay})
		w.run(14 * time.Second)
		for _, f := range w.seen {
			if !slices.Contains(patternCauses, f.Cause) {
				t.Errorf("%s: said %s: %s", s.name, f.Cause, f.Summary)
			}
		}
	}
}

// TestAHealthyTimeHidesNoCause compares what is said of faults that nodes show, with and without a time before them in
// which the engine learnt what is usual there.
func TestAHealthyTimeHidesNoCause(t *testing.T) {
	sweep.Only(t)
	for _, f := range shownFaults() {
		var said [2][]string
		for i, healthy := range []time.Duration{0, 40 * time.Second} {
			w := startWithEvidence(t, 5)
			w.run(healthy)
			w.inject(f.fault(w, 2, 3))
			for _, text := range sentences(f.name, w.run(14*time.Second)) {
				// A node that has a past is compared with that first.
				said[i] = append(said[i], strings.ReplaceAll(text, "before the fault", "on other nodes"))
			}
		}
		if !slices.Equal(said[0], said[1]) {
			t.Errorf("at once:\n%s\nafter a healthy time:\n%s", said[0], said[1])
		}
	}
}

// TestARouteToAFormerAddressIsWrong gives a node another address, as DHCP may. Its peers still send what is for its
// pods to the old one, by the same route that worked before.
func TestARouteToAFormerAddressIsWrong(t *testing.T) {
	w := plane{reads: hostGW}.start(t)
	w.run(40 * time.Second)
	former, address := hostAddr(sick), w.address
	w.address = func(at place) netip.Addr {
		if at == (place{sick, mesh.Host}) {
			return netip.AddrFrom4([4]byte{192, 0, 2, 222})
		}
		return address(at)
	}
	w.addAgent(place{sick, mesh.Host}, 1)
	w.roster()
	w.inject(fault{path: podsIn, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && at.node != sick {
			(&node{Snapshot: s, w: w, self: at.node}).redirect(podNet(sick), former, uplink)
		}
	}})
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.RouteWrong {
		t.Errorf("said %v", sentences("", found))
	}
}

// TestAnotherMatterKeepsNobodyFromLearning has pings filtered at one node for good, which says nothing of routes.
func TestAnotherMatterKeepsNobodyFromLearning(t *testing.T) {
	pings := fault{path: func(_, to place) (effect, bool) {
		return effect{fails: onlyPing, forth: true}, to == place{4, mesh.Host}
	}}
	byRouter := hostGW.with(atPeers(func(n *node) { n.redirect(podNet(sick), router, uplink) }))
	w := plane{reads: byRouter}.start(t)
	w.inject(pings)
	w.run(50 * time.Second)
	w.inject(pings, fault{path: podsIn})
	for _, f := range w.run(20 * time.Second) {
		if f.Kind != causes.ProtocolBlocked && !slices.Contains(patternCauses, f.Cause) {
			t.Errorf("said %s: %s", f.Cause, f.Summary)
		}
	}
}

// TestThreeMachinesOfOneImageAreAConflict gives three of twenty nodes the pod network of the first of them.
func TestThreeMachinesOfOneImageAreAConflict(t *testing.T) {
	isClone := func(n int) bool { return n == sick+1 || n == sick+2 }
	w := newWorld(t, 20, nil)
	w.evidence = true
	w.podAddresses(func(i int) netip.Addr {
		if !isClone(i) {
			return podAddr(i)
		}
		addr := podAddr(sick).As4()
		addr[3] = byte(10 * i)
		return netip.AddrFrom4(addr)
	})
	w.start()
	w.inject(fault{path: overlayIn, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && isClone(at.node) {
			s.Link("cni0").Addrs = []netip.Prefix{netip.PrefixFrom(gateway(sick), 24)}
		}
	}})
	found := w.run(20 * time.Second)
	if len(found) == 0 || found[0].Cause != causes.DuplicatePodCIDR {
		t.Errorf("said %v", sentences("", found))
	}
}
