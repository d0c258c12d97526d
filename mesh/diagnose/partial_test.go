package diagnose

import (
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// The tests in this file show one fault in parts, which must not become findings of their own.

// countsDrops makes packets vanish on the sick node.
func countsDrops(at place, s *evidence.Snapshot) {
	if hostOf(at, sick) {
		vanish(s, 400)
	}
}

// saidOnly checks that one finding was ever open, and that it never had another kind or cause.
func (w *world) saidOnly(kind causes.Kind, cause causes.Cause) {
	w.t.Helper()
	w.findsOnly(func(f *Finding) bool { return f.Cause == cause })
	w.onlyEver(kind)
	ids := map[string]bool{}
	for _, f := range w.seen {
		ids[f.ID] = true
	}
	if len(ids) > 1 {
		w.t.Errorf("%d findings: %+v", len(ids), w.seen)
	}
}

func TestLocalPathsThatFailFirst_AreNoFinding(t *testing.T) {
	w := plane{reads: calicoBGP}.start(t)
	f := planeFault{change: atSick(withoutOwnPod), path: func(from, to place) (effect, bool) {
		e, fails := podDetached(from, to)
		return e, fails && (from.node == to.node || w.now.Sub(w.since) > detect+3*time.Second)
	}}
	f.into(w)
	w.run(15 * time.Second)
	w.saidOnly(causes.PodAttachmentBroken, causes.RouteMissing)
}

func TestDetachedPodWithEstablishedFlows_IsNoHostFirewall(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{evidence: countsDrops, path: func(from, to place) (effect, bool) {
		e, fails := podDetached(from, to)
		if from.node != to.node {
			e = effect{fails: onlyTCP, flows: 0x1f}
		}
		return e, fails
	}})
	w.run(20 * time.Second)
	w.saidOnly(causes.PodAttachmentBroken, causes.CauseUnknown)
}

// The established flows of some paths end sooner than the others, and of single kinds all do.
func TestDetachedPodWithSomeDeadPaths_IsOneFinding(t *testing.T) {
	for name, isDead := range map[string]func(from, to place) bool{
		"with one peer":   func(from, to place) bool { return between(from, to, sick, 0) },
		"single paths":    func(from, to place) bool { return from == place{1, mesh.Pod} || to == place{4, mesh.Host} },
		"half of one way": func(from, _ place) bool { return from.network == mesh.Pod && from.node < 2 },
	} {
		t.Run(name, func(t *testing.T) {
			w := startWithEvidence(t, 5)
			w.inject(fault{evidence: countsDrops, path: func(from, to place) (effect, bool) {
				e, fails := podDetached(from, to)
				if from.node != to.node && !isDead(from, to) {
					e = effect{fails: onlyTCP, flows: 0x1f}
				}
				return e, fails
			}})
			w.run(30 * time.Second)
			w.saidOnly(causes.PodAttachmentBroken, causes.CauseUnknown)
		})
	}
}

func TestFirewallOfNodeAndPods_IsOneFinding(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{evidence: countsDrops, path: func(from, to place) (effect, bool) {
		e, fails := newFlowsDropped(from, to)
		e.lossy = 0
		return e, fails
	}})
	w.run(20 * time.Second)
	w.saidOnly(causes.PortBlocked, causes.HostFirewallDrop)
}

// Agents take turns with TCP probes, so the host paths into a new firewall fail seconds apart.
func TestFirewallThatFewHostsHaveMet_IsNoBlockedTunnel(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{evidence: countsDrops, path: func(from, to place) (effect, bool) {
		if e, fails := overlayIn(from, to); fails {
			return e, true
		}
		hasProbed := from.node == 0 || w.now.Sub(w.since) > detect+4*time.Second
		return effect{fails: onlyTCP, forth: true}, hasProbed && from.node != sick && hostOf(to, sick)
	}})
	w.run(20 * time.Second)
	w.saidOnly(causes.PortBlocked, causes.HostFirewallDrop)
}

func TestDropsDuringRepair_NameNoCause(t *testing.T) {
	w := startWithEvidence(t, 5)
	cut := fault{path: func(from, to place) (effect, bool) { return dies(true, true), between(from, to, sick, clone) }}
	w.inject(cut)
	w.run(15 * time.Second)
	w.faults[0].evidence = countsDrops
	w.run(2 * time.Second)
	w.heal()
	w.run(10 * time.Second)
	w.saidOnly(causes.PairBroken, causes.UnderlayFiltered)
}

func TestPodWhoseRequestsArrive_HasNoEgressFilter(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(false, true), from == place{sick, mesh.Pod} && to.node != sick
	}})
	w.run(15 * time.Second)
	w.saidOnly(causes.PodEgressBlocked, causes.CauseUnknown)
}

func TestAgentPortAndNodePort_AreOneTCPFilter(t *testing.T) {
	w := nodePortWorld(t, 5, nil).start()
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return effect{fails: onlyTCP, forth: true}, from.node != sick && hostOf(to, sick)
		},
		service: func(at place, s *probe.Service) {
			if at.node != sick && s.Address == nodePortAt(sick, false) {
				fails(s, probe.CodeTimeout, "no answer in time")
				s.Age = w.now.Sub(w.since) - detect
			}
		}})
	w.run(20 * time.Second)
	w.saidOnly(causes.ProtocolBlocked, causes.TCPFiltered)
}

func TestUndeliveredTunnelPackets_AreNoForwardDrop(t *testing.T) {
	w := startWithEvidence(t, 4)
	w.inject(fault{
		evidence: countsDrops, path: overlayIn,
		unasked: func(from, to place) bool { return hostOf(from, sick) && to.network == mesh.Pod },
	})
	w.run(15 * time.Second)
	for _, f := range w.seen {
		if f.Cause == causes.ForwardDropped {
			t.Error(f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing was said")
	}
}

func TestDropsOfOtherPackets_NameNoCause(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.background = countsDrops
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), between(from, to, sick, clone)
	}})
	w.run(15 * time.Second)
	w.saidOnly(causes.PairBroken, causes.UnderlayFiltered)
}
