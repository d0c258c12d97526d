package diagnose

import (
	"maps"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// settledWorld is one whose agents tell what they read, and in which nothing has been wrong for a while.
func settledWorld(t *testing.T, nodes int) *world {
	w := startWithEvidence(t, nodes)
	w.run(20 * time.Second)
	return w
}

// awaitsProof reports whether a finding names no cause while its experiment runs.
func awaitsProof(f *Finding) bool { return f.Cause == causes.CauseUnknown && !f.Settled }

// findsOnly checks that something was said, and at any moment only what is right.
func (w *world) findsOnly(isRight func(f *Finding) bool) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(w.seen)), func(f Finding) bool { return isRight(&f) }) {
		w.t.Error("nothing right was found")
	}
	for _, f := range w.seen {
		if !isRight(&f) && !awaitsProof(&f) {
			w.t.Errorf("%s/%s at %s: %s", f.Kind, f.Cause, f.Location.Scope, f.Summary)
		}
	}
}

// TestNothingIsCalledLostBeforeConnectionsHadTheirTurn drops UDP alone: the last connections before the fault say
// nothing of it, and those after it pass.
func TestNothingIsCalledLostBeforeConnectionsHadTheirTurn(t *testing.T) {
	t.Parallel()
	for name, path := range map[string]func(from, to place) (effect, bool){
		"forwarded": forwarding, "by the tunnel": toward(sick), "to and from the node": nodeCutOff,
	} {
		t.Run(name, func(t *testing.T) {
			w := settledWorld(t, 4)
			w.inject(fault{path: func(from, to place) (effect, bool) {
				e, hit := path(from, to)
				e.fails = [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
				return e, hit
			}})
			w.run(30 * time.Second)
			w.findsOnly(func(f *Finding) bool {
				return f.Cause == causes.UDPFiltered || f.Cause == causes.AgentPortBlocked
			})
		})
	}
}

// TestTranslatedPacketsAreNoSecondOwner has another agent answer by UDP alone, for some flows or all: who has an
// address of another gets its connections, too.
func TestTranslatedPacketsAreNoSecondOwner(t *testing.T) {
	for name, e := range map[string]effect{
		"all flows":  {fails: [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}, code: probe.CodeWrongPeer},
		"some flows": {flows: 0x0f, code: probe.CodeWrongPeer},
	} {
		t.Run(name, func(t *testing.T) {
			w := settledWorld(t, 5)
			w.inject(fault{path: func(from, to place) (effect, bool) { return e, touches(from, to, sick) }})
			w.run(30 * time.Second)
			w.findsOnly(func(f *Finding) bool { return f.Cause == causes.AddressTranslated })
		})
	}
}

// TestAPortIsNotBlockedFromOneNode has pods of one node open no connections to anybody, as behind a sidecar that is
// gone: the agents' port is open to all others.
func TestAPortIsNotBlockedFromOneNode(t *testing.T) {
	w := settledWorld(t, 5)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, code: probe.CodeRefused}, from == place{sick, mesh.Pod} && to.node != sick
	}})
	w.run(30 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Cause == causes.TCPFiltered })
}

// TestAFilterOfUDPExplainsDNS has a node refuse the UDP packets that it forwards, those to the DNS pod on it as well.
func TestAFilterOfUDPExplainsDNS(t *testing.T) {
	const home = 1 // of the DNS pod
	w := newWorld(t, 5, nil)
	w.evidence, w.services = true, true
	w.start()
	w.run(20 * time.Second)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := dies(true, true)
		e.fails = [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
		return e, forwardingHit(home, from, to)
	}, service: func(at place, s *probe.Service) {
		if at.node != home && s.Kind == probe.ServiceDNSUDP {
			fails(s, probe.CodeRefused, "connection refused")
		}
	}})
	w.run(40 * time.Second)
	for _, f := range w.seen {
		if f.Cause != causes.UDPFiltered {
			t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
		}
	}
}

// TestFailedARPIsNoFirewall has nobody find the link address of a node, whose own agent is therefore not heard.
func TestFailedARPIsNoFirewall(t *testing.T) {
	w := settledWorld(t, 4)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := dies(to.node == sick, from.node == sick)
		e.code = probe.CodeHostUnreachable
		return e, from.node != to.node && (from == place{sick, mesh.Host} || to == place{sick, mesh.Host})
	}, silent: func(at place) bool { return hostOf(at, sick) }})
	w.run(30 * time.Second)
	for _, f := range w.seen {
		if f.Cause == causes.HostFirewallReject {
			t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
		}
	}
}

// TestWhatIsNewIsNotTakenForConnections has a policy drop what pods of a node begin. Flows of UDP from before live on,
// and agents ask one peer after the other by new ones.
func TestWhatIsNewIsNotTakenForConnections(t *testing.T) {
	const asksEvery = 2 * time.Second
	w := settledWorld(t, 8)
	began := w.now
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := effect{fails: onlyTCP}
		if away := (to.node - sick + w.n) % w.n; w.now.Sub(began) > time.Duration(away)*asksEvery {
			e.flows = 0x1f
		}
		return e, from == place{sick, mesh.Pod} && to.node != sick
	}})
	w.run(30 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Kind == causes.PodEgressBlocked })
}

// TestAnAddressThatIsGivenBackIsNotTranslated has two pods with one address, until one of them gets its own: then
// connections reach the right one before other packets do.
func TestAnAddressThatIsGivenBackIsNotTranslated(t *testing.T) {
	w := settledWorld(t, 5)
	wrong := func(kinds ...probe.Kind) fault {
		e := effect{code: probe.CodeWrongPeer, again: time.Second}
		for _, k := range kinds {
			e.fails[k] = true
		}
		return fault{path: func(from, to place) (effect, bool) {
			return e, to == place{sick, mesh.Pod} && from.node != sick
		}}
	}
	w.inject(wrong(probe.UDP, probe.MTU, probe.TCP))
	w.run(20 * time.Second)
	w.faults = []fault{wrong(probe.UDP, probe.MTU)}
	w.run(4 * time.Second)
	w.heal()
	w.run(20 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Cause == causes.DuplicatePodIP })
}

// TestAnOldAnswerOfTheWrongPeerIsNoConflict has nobody answer at a pod's address, while the rare mtu probe of one path
// still shows an earlier conflict.
func TestAnOldAnswerOfTheWrongPeerIsNoConflict(t *testing.T) {
	for name, present := range map[string]effect{
		"outage": {fails: everything, forth: true},
		"loss":   {lossy: 0.4, forth: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := settledWorld(t, 5)
			w.inject(fault{path: func(from, to place) (effect, bool) {
				e := present
				if from == (place{sick + 1, mesh.Pod}) {
					e.fails[probe.MTU], e.codes[probe.MTU] = true, probe.CodeWrongPeer
				}
				return e, to == place{sick, mesh.Pod} && from.node != sick
			}})
			w.run(30 * time.Second)
			w.findsOnly(func(f *Finding) bool {
				return f.Kind != causes.AddressConflict && f.Cause != causes.AddressTranslated
			})
		})
	}
}

// TestFlowsThatDieOneAfterTheOtherAreOfTheNode has a node lose what some source ports send, which shows on one peer
// after the other.
func TestFlowsThatDieOneAfterTheOtherAreOfTheNode(t *testing.T) {
	const shows = 5 * time.Second
	w := settledWorld(t, 5)
	began := w.now
	w.inject(fault{path: func(from, to place) (effect, bool) {
		away := (to.node - sick + w.n) % w.n
		isShown := from == place{sick, mesh.Pod} && to.network == mesh.Host && to.node != sick &&
			w.now.Sub(began) > time.Duration(away-1)*shows
		return effect{flows: 0x18}, isShown
	}})
	w.run(40 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Location.Scope == locate.ScopeNode })
}

// TestOnePortIsNotAllOfUDP has a node drop the UDP probes that it forwards, while its pods get answers from DNS.
func TestOnePortIsNotAllOfUDP(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.evidence, w.services = true, true
	w.start()
	w.run(20 * time.Second)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := dies(true, true)
		e.fails = [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
		return e, forwardingHit(sick, from, to)
	}})
	w.run(40 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Cause == causes.AgentPortBlocked })
}

// TestASecondFaultLeavesTheShapeOfTheFirst has four nodes, of which one forwards nothing and another one takes nothing
// at its own address. That is a third of the first one's host paths.
func TestASecondFaultLeavesTheShapeOfTheFirst(t *testing.T) {
	const other = 0
	w := settledWorld(t, 4)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), forwardingHit(sick, from, to) || to == place{other, mesh.Host}
	}})
	found := w.run(30 * time.Second)
	isForwarding := func(f Finding) bool {
		return f.Kind == causes.ForwardingBroken && f.Location.Culprit == w.names[sick]
	}
	if len(found) != 2 || !slices.ContainsFunc(found, isForwarding) {
		t.Error(sentences("", found))
	}
}
