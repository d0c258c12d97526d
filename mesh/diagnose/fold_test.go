package diagnose

import (
	"net/netip"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// A node that took another's pod network has lost the way to its own pods, which looks like a
// policy by itself.
func TestAConflictExplainsThePodsOfBothNodes(t *testing.T) {
	const k, o = 1, 4
	w := startWithEvidence(t, 6)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			if e, hit := overlayOf(true, false)(k, o, from, to); hit {
				return e, true
			}
			return dies(true, false), from.node != to.node && to == place{o, mesh.Pod}
		},
		evidence: func(at place, s *evidence.Snapshot) { takesPodNetwork(k, o, at, s) }})
	w.expect(w.run(14*time.Second),
		truth{kind: causes.AddressConflict, cause: causes.DuplicatePodCIDR, nodes: []int{k, o}})
	w.onlyEver(causes.AddressConflict)
}

// Before all peers have sent the other's packets there, the node that took the network looks as if it
// had a fault of its own. That is over when the conflict is known.
func TestAConflictEndsWhatItExplains(t *testing.T) {
	const k, o = 1, 4
	w := startWithEvidence(t, 6)
	own := func(from, to place) (effect, bool) {
		return dies(true, false), from.node != to.node && to == place{o, mesh.Pod}
	}
	w.inject(fault{path: own})
	if found := w.run(5 * time.Second); len(found) != 1 || found[0].Kind == causes.AddressConflict {
		t.Fatalf("found %+v", found)
	}
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			if e, hit := overlayOf(true, false)(k, o, from, to); hit {
				return e, true
			}
			return own(from, to)
		},
		evidence: func(at place, s *evidence.Snapshot) { takesPodNetwork(k, o, at, s) }})
	w.since = epoch
	w.expect(w.run(3*time.Second),
		truth{kind: causes.AddressConflict, cause: causes.DuplicatePodCIDR, nodes: []int{k, o}})
}

// A port that is closed on one node after the other is the cluster's matter in the end.
func TestWhatSpreadsToAllNodesIsOneFinding(t *testing.T) {
	w := newWorld(t, 6, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, 1) && kindIs(from, to, pp, hp)
	}})
	if found := w.run(5 * time.Second); len(found) != 1 || found[0].Location.Scope != locate.ScopeNode {
		t.Fatalf("found %+v", found)
	}
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), from.node != to.node && kindIs(from, to, pp, hp)
	}})
	w.since = epoch
	w.expect(w.run(5*time.Second), truth{kind: causes.OverlayBroken})
}

// Large packets that vanish make connections hang as well: that is no fault of the agent.
func TestAnMTUBlackHoleExplainsConnectionsThatHang(t *testing.T) {
	const k = 2
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			switch {
			case !touches(from, to, k) || !kindIs(from, to, pp, hp):
				return effect{}, false
			case from.node == k:
				return effect{fails: bigAndTCP, size: 1400, forth: true}, true
			}
			return effect{fails: onlyTCP, code: probe.CodeHung, back: true}, true
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{k, mesh.Host}) {
				s.Link("flannel.1").MTU = 1400
				grow(s, evidence.IPFragFails, 344)
				grow(s, evidence.IPOutDiscards, 344)
			}
		}})
	w.expect(w.run(14*time.Second), truth{kind: causes.MTUBlackhole, cause: causes.FragNeededFiltered, nodes: []int{k}})
	w.onlyEver(causes.MTUBlackhole)
}

// A full connection table drops by chance: a pair that it cut off altogether is no fault of its own.
func TestACauseByChanceExplainsWhatLooksWorse(t *testing.T) {
	const k, o = 1, 3
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			switch {
			case between(from, to, k, o) && kindIs(from, to, pp, hp):
				return dies(true, true), true
			case touches(from, to, k):
				return effect{fails: onlyTCP, lossy: 0.3, forth: true}, true
			}
			return effect{}, false
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{k, mesh.Host}) {
				s.Sysctls["net.netfilter.nf_conntrack_count"] = 262144
				grow(s, evidence.ConntrackDrop, 317)
			}
		}})
	w.expect(w.run(14*time.Second), truth{kind: causes.NodeUnreachable, cause: causes.ConntrackFull, nodes: []int{k}})
	w.onlyEver(causes.NodeUnreachable)
}

// Where the server stands behind a broken node hardly anybody is heard, and those few see the others
// from one side only: they tell of themselves, and of nobody else.
func TestFewWitnessesBlameNobodyElse(t *testing.T) {
	const k, o = 0, 3
	w := startWithEvidence(t, 7)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), touches(from, to, k) && kindIs(from, to, pp, ph) && from.node == k ||
				touches(from, to, o) && kindIs(from, to, pp, hp)
		},
		silent: func(at place) bool { return at.node != k },
	})
	w.run(14 * time.Second)
	w.onlyEver(causes.ForwardingBroken)
	for _, f := range w.seen {
		if len(f.Location.Nodes) != 1 || f.Location.Nodes[0] != w.names[k] {
			t.Errorf("blames %v: %s", f.Location.Nodes, f.Summary)
		}
	}
}

// When the overlay is closed everywhere, many rows are late: the agents look for peers that can relay.
// What the few who are heard see of one network stands for the other one, too.
func TestAnOverlayClosedEverywhereIsNoPolicyWhileFewAreHeard(t *testing.T) {
	for name, speaks := range map[string]func(at place) bool{
		"one pod":   func(at place) bool { return at.node == 0 || at.network == mesh.Host && at.node < 6 },
		"two hosts": func(at place) bool { return at.network == mesh.Pod && at.node < 4 || at.node < 2 },
		"one host":  func(at place) bool { return at.network == mesh.Pod && at.node < 6 || at.node < 1 },
	} {
		t.Run(name, func(t *testing.T) {
			w := startWithEvidence(t, 8)
			w.inject(fault{
				path: func(from, to place) (effect, bool) {
					return dies(true, true), from.node != to.node && kindIs(from, to, pp, hp)
				},
				silent: func(at place) bool { return !speaks(at) },
			})
			found := w.run(14 * time.Second)
			if len(found) != 1 || found[0].Location.Scope != locate.ScopeCluster {
				t.Errorf("found %+v", found)
			}
			w.onlyEver(causes.OverlayBroken)
		})
	}
}

// A fault of a node is said although one of its pairs has a cause of its own.
func TestAPairExplainsNoNode(t *testing.T) {
	const k, o = 2, 5
	w := startWithEvidence(t, 7)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			switch {
			case overlayPairHit(k, o, from, to):
				return dies(from.node == k, from.node == o), true
			case touches(from, to, k) && to == place{k, mesh.Pod}:
				return effect{fails: onlyTCP, lossy: 0.3, forth: true}, true
			}
			return effect{}, false
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{k, mesh.Host}) {
				dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(o) })
			}
		}})
	found := w.run(14 * time.Second)
	w.expect(found, truth{kind: causes.PodIngressBlocked, cause: causes.PolicyOrFilter, nodes: []int{k}},
		truth{kind: causes.PairBroken, cause: causes.RouteMissing, nodes: []int{k, o}})
}

func overlayPairHit(k, o int, from, to place) bool {
	_, hit := overlayPair(k, o, from, to)
	return hit
}

// Full-sized packets to a node are lost, and with them the answers to its own connections, which therefore hang: no
// filter drops connections that open.
func TestConnectionsThatHangAreNotFiltered(t *testing.T) {
	for name, isPodSilent := range map[string]bool{"all report": false, "its pod does not": true} {
		t.Run(name, func(t *testing.T) {
			const k = 2
			w := startWithEvidence(t, 4)
			w.inject(fault{
				silent: func(at place) bool { return isPodSilent && at == place{k, mesh.Pod} },
				path: func(from, to place) (effect, bool) {
					hangs := effect{fails: onlyTCP, code: probe.CodeHung}
					if to.node == k && from.node != k {
						hangs = effect{
							fails: bigAndTCP, codes: [probe.Kinds]probe.Code{probe.TCP: probe.CodeHung}, size: 1000,
						}
					}
					return hangs, touches(from, to, k) && (from.node != to.node || to.network == mesh.Pod)
				}})
			w.run(30 * time.Second)
			w.onlyEver(causes.MTUBlackhole)
		})
	}
}

func TestTracker_RuleForTheNodesAddressExplainsItsFailingConnections(t *testing.T) {
	const k = 2
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			if from.node == k && to.node == k {
				return dies(false, true), true
			}
			return effect{fails: onlyTCP}, from == place{k, mesh.Host} && to.network == mesh.Pod
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at != (place{k, mesh.Host}) {
				return
			}
			s.Rules = append(s.Rules, evidence.Rule{
				Priority: 30400, From: netip.PrefixFrom(hostAddr(k), 32), Table: 30400, Action: evidence.RuleLookup})
			s.Routes = append(s.Routes,
				evidence.Route{Dst: defaultIPv4, Via: router, Dev: "eth0", Table: 30400, Type: evidence.RouteUnicast})
			vanish(s, 200)
		}})
	w.expect(w.run(20*time.Second),
		truth{kind: causes.NodeRoutingBroken, cause: causes.PolicyRuleHijack, nodes: []int{k}})
	w.onlyEver(causes.NodeRoutingBroken)
}

func TestAFirewallThatRejectsIsNotSaidToDropBeforeItsNodeTells(t *testing.T) {
	w := startWithEvidence(t, 8)
	w.tells = func(at place) bool { return at.node != sick || w.now.Sub(w.since) > detect+3*time.Second }
	w.inject(fault{evidence: countsDrops, path: func(from, to place) (effect, bool) {
		if kindIs(from, to, hh, ph) {
			return effect{fails: onlyTCP, code: probe.CodeHostUnreachable, lossy: 0.2, forth: true},
				to == place{sick, mesh.Host}
		}
		return dies(true, false), touches(from, to, sick)
	}})
	w.run(14 * time.Second)
	w.saidOnly(causes.PortBlocked, causes.HostFirewallReject)
}

// Nodes may share pod networks by design, but one further pair does not show that.
func TestConflicts_OfTwoPairsAreBothNamed(t *testing.T) {
	ownerOf := map[int]int{4: 1, 6: 2}
	w := newWorld(t, 8, nil)
	w.evidence = true
	w.podAddresses(func(i int) netip.Addr {
		if owner, isTaker := ownerOf[i]; isTaker {
			return podAddr(owner).Next()
		}
		return podAddr(i)
	})
	w.start()
	conflict := func(o int) fault {
		return fault{
			path:     func(from, to place) (effect, bool) { return overlayOf(true, false)(ownerOf[o], o, from, to) },
			evidence: func(at place, s *evidence.Snapshot) { takesPodNetwork(ownerOf[o], o, at, s) },
		}
	}
	w.inject(conflict(4), conflict(6))
	found := w.run(20 * time.Second)
	if len(found) != 2 || found[0].Cause != causes.DuplicatePodCIDR || found[1].Cause != causes.DuplicatePodCIDR {
		t.Errorf("said %v", sentences("", found))
	}
}
