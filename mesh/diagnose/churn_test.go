package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/matrix"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// leave ends an agent as Kubernetes does: it says so, and answers for a while.
func (w *world) leave(at place) {
	r := w.row(at)
	r.Leaving = true
	if err := r.Send(w.matrix, w.now); err != nil {
		w.t.Fatal(err)
	}
	w.registry.Left(w.agents[at].Name, w.now)
	w.matrix.SetRoster(w.registry.Roster(), w.now)
	w.skip[at] = true
}

// come starts an agent under a new name, with a new address as far as its peers are concerned: for
// two seconds they ask the old one.
func (w *world) come(at place, run int) {
	w.addAgent(at, run)
	w.roster()
	delete(w.skip, at)
	born := w.now
	w.faults = append(w.faults, fault{path: func(_, to place) (effect, bool) {
		return effect{fails: everything, forth: true}, to == at && w.now.Sub(born) < 2*time.Second
	}})
	w.since = epoch
}

func TestARollingRestartYieldsNothing(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	for run := 1; run <= 2; run++ {
		for node := range 5 {
			for network := range mesh.Network(mesh.Networks) {
				at := place{node, network}
				w.leave(at)
				w.run(3 * time.Second)
				w.come(at, run)
				w.run(3 * time.Second)
			}
		}
	}
	w.run(20 * time.Second)
	w.onlyEver()
}

func TestADrainedNodeYieldsNothing(t *testing.T) {
	w := newWorld(t, 4, nil).start()
	w.facts = map[string]NodeFacts{"node3": {Cordoned: true}}
	w.run(5 * time.Second)
	w.leave(place{2, mesh.Pod})
	w.leave(place{2, mesh.Host})
	w.inject(fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 2) }})
	w.run(60 * time.Second)
	w.onlyEver()
}

// TestAFaultEndsWithTheAgentsThatSawIt has the agents of the host network taken away on purpose while their
// port is closed on all nodes, or on one: as long as Kubernetes lists the nodes they stay in the roster as left.
func TestAFaultEndsWithTheAgentsThatSawIt(t *testing.T) {
	for _, nodes := range [][]int{{0, 1, 2, 3, 4}, {2}} {
		w := newWorld(t, 5, nil).start()
		w.inject(fault{path: func(from, to place) (effect, bool) {
			return effect{fails: notPing, forth: true}, to.network == mesh.Host && from.node != to.node &&
				slices.Contains(nodes, to.node)
		}})
		open := w.run(15 * time.Second)
		if len(open) != 1 || open[0].Kind != causes.PortBlocked {
			t.Fatalf("closed at nodes %v: %v", nodes, open)
		}
		for node := range 5 {
			w.leave(place{node, mesh.Host})
		}
		if found := w.run(30 * time.Second); len(found) != 1 || found[0].ID != open[0].ID {
			t.Errorf("closed at nodes %v: while others may come in their place: %v", nodes, found)
		}
		for _, f := range w.run(3 * time.Minute) {
			t.Errorf("closed at nodes %v: said for ever: %s", nodes, f.Summary)
		}
	}
}

func TestADeletedNodeYieldsNothing(t *testing.T) {
	w := newWorld(t, 4, nil).start()
	w.facts = map[string]NodeFacts{"node3": {Gone: true}}
	w.inject(fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 2) },
		silent: func(at place) bool { return at.node == 2 }})
	w.run(60 * time.Second)
	w.onlyEver()
}

// An agent that is killed before it can say that it goes, as when its grace has run out.
func TestATerminatingPodYieldsNothing(t *testing.T) {
	for _, told := range []bool{true, false} {
		w := newWorld(t, 4, nil).start()
		if told {
			deleted := map[string]mesh.Absence{"agent-pod-2-0": {Phase: mesh.PhaseLeaving, Since: w.now}}
			w.matrix.SetAbsences(mesh.Absences{Agents: deleted}, w.now)
		}
		w.inject(fault{path: func(from, to place) (effect, bool) {
			gone := place{2, mesh.Pod}
			return dies(true, true), from == gone || to == gone
		}, silent: func(at place) bool { return at == place{2, mesh.Pod} }})
		found := w.run(60 * time.Second)
		if said := len(found) > 0; said == told {
			t.Errorf("terminating %v: found %v", told, found)
		}
	}
}

func TestScalingUpYieldsNothing(t *testing.T) {
	w := newWorld(t, 12, nil)
	for i := range 4 {
		for network := range mesh.Network(mesh.Networks) {
			w.addAgent(place{i, network}, 0)
		}
	}
	w.roster()
	w.run(5 * time.Second)
	for i := 4; i < 12; i++ {
		w.come(place{i, mesh.Host}, 0)
		w.run(2 * time.Second)
		w.come(place{i, mesh.Pod}, 0)
	}
	w.run(30 * time.Second)
	w.onlyEver()
}

// A starved agent answers late or not at all and its own probes fail; it says so itself.
func TestAStarvedNodeYieldsNothing(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			if from.node == 2 && to.node == 2 {
				return effect{}, false
			}
			return effect{fails: notPing, forth: true}, from.node == 2 || to.node == 2
		},
		doubt: func(at place) probe.Doubt {
			if at.node == 2 {
				return probe.DoubtLag
			}
			return 0
		}})
	w.run(60 * time.Second)
	w.onlyEver()
}

func TestAServerThatRestartsYieldsNothingAndSaysWhatLasts(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.matrix, w.tracker = matrix.New(), NewTracker()
	w.roster()
	for i := range w.n {
		w.skip[place{i, mesh.Pod}], w.skip[place{i, mesh.Host}] = true, true
	}
	w.run(5 * time.Second)
	for at := range w.skip { // rows come back one by one
		delete(w.skip, at)
		w.run(time.Second)
	}
	w.run(10 * time.Second)
	w.onlyEver()
}

func TestAClockThatJumpsYieldsNothing(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	now := w.now
	for _, jump := range []time.Duration{time.Hour, -2 * time.Hour, 24 * time.Hour} {
		now = now.Add(jump)
		for range 10 {
			now = now.Add(500 * time.Millisecond)
			for at := range w.agents {
				if err := w.row(at).Send(w.matrix, now); err != nil {
					t.Fatal(err)
				}
			}
			for _, f := range w.tracker.Round(Input{View: w.matrix.View(now), Now: now}) {
				t.Errorf("after a jump of %v: %s", jump, f.Summary)
			}
		}
	}
}

func TestSilenceOfAllIsTheServersFault(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{silent: func(place) bool { return true }})
	w.expect(w.run(10*time.Second), truth{kind: causes.ServerUnreachable, cause: causes.ServerDown})
	w.onlyEver(causes.ServerUnreachable)
	w.heal()
	if found := w.run(8 * time.Second); len(found) > 0 {
		t.Errorf("still said: %s", found[0].Summary)
	}
}

// A server that does not get its turn on the processor hears nobody, and that says nothing of the way to it.
func TestAServerThatIsHeldUpDoesNotSpeakOfSilence(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{silent: func(place) bool { return true }})
	w.late = 2 * time.Second
	if found := w.run(30 * time.Second); len(found) > 0 {
		t.Errorf("while rounds come late: %s", found[0].Summary)
	}
	w.late = 0
	w.expect(w.run(15*time.Second), truth{kind: causes.ServerUnreachable, cause: causes.ServerDown})
}

func TestTracker_CallsNoAgentSilentWhileTheServerIsBusy(t *testing.T) {
	for _, silent := range []int{1, 5, 8} {
		w := newWorld(t, 8, nil).start()
		w.busyUntil = w.now.Add(time.Minute)
		w.inject(fault{silent: func(at place) bool { return at.node < silent }})
		w.run(59 * time.Second)
		w.onlyEver()
		if len(w.run(30*time.Second)) == 0 {
			t.Errorf("%d nodes stay silent, and there is no finding", silent)
		}
	}
}

// The server is a pod like others: when its node is cut off, it hears that node's agents and no others.
func TestTheServersNodeThatIsCutOffIsSaid(t *testing.T) {
	for _, n := range []int{3, 5, 20} {
		w := newWorld(t, n, nil)
		w.services, w.evidence = true, true
		w.start()
		w.inject(fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 0) },
			silent: func(at place) bool { return at.node != 0 }})
		for _, wrong := range w.check(w.run(10*time.Second), truth{kind: causes.NodeUnreachable, nodes: []int{0}}) {
			t.Errorf("%d nodes: %s", n, wrong)
		}
		w.onlyEver(causes.NodeUnreachable)
		w.heal()
		if found := w.run(8 * time.Second); len(found) > 0 {
			t.Errorf("still said: %s", found[0].Summary)
		}
	}
}

func TestAnAgentThatDoesNotReportIsSaidAfterAWhile(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	mute := place{1, mesh.Pod}
	w.inject(fault{silent: func(at place) bool { return at == mute }})
	if found := w.run(15 * time.Second); len(found) > 0 {
		t.Errorf("too early: %s", found[0].Summary)
	}
	w.expect(w.run(20*time.Second), truth{kind: causes.AgentUnhealthy, cause: causes.NotReporting, nodes: []int{1}})
}

// They began to rest under the former server, and nothing tells them of one that returns at the same address.
func TestANewServerWaitsForAgentsThatRest(t *testing.T) {
	w := newWorld(t, 8, nil)
	w.inject(fault{silent: func(at place) bool { return at.network == mesh.Pod && at.node < 4 }})
	w.start()
	if found := w.run(mesh.LongestRested + 5*time.Second); len(found) > 0 {
		t.Errorf("too early: %s", found[0].Summary)
	}
	if found := w.run(20 * time.Second); len(found) != 1 || found[0].Cause != causes.NotReporting {
		t.Errorf("want the agents that still do not report, found %q", w.titles())
	}
}

func TestRefusedSignaturesAreNotTheServersNetwork(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{silent: func(place) bool { return true }})
	w.refusedAt = func(string) time.Time { return w.now }
	w.expect(w.run(10*time.Second), truth{kind: causes.ServerUnreachable, cause: causes.SignatureRefused})

	w = newWorld(t, 5, nil).start()
	mute := place{1, mesh.Pod}
	w.inject(fault{silent: func(at place) bool { return at == mute }})
	w.refusedAt = func(string) time.Time { return w.now } // anybody can send under the names of the others
	w.expect(w.run(35*time.Second), truth{kind: causes.AgentUnhealthy, cause: causes.SignatureRefused, nodes: []int{1}})
}

func TestARefusalBeforeTheLastReportExplainsNothing(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	refused := w.now.Add(-time.Second)
	w.refusedAt = func(string) time.Time { return refused }
	w.inject(fault{silent: func(place) bool { return true }})
	w.expect(w.run(10*time.Second), truth{kind: causes.ServerUnreachable, cause: causes.ServerDown})
}

// A fault stays said for as long as it lasts, even when those who saw it fall silent.
func TestSilenceIsNoRecovery(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	dead := truth{kind: causes.OverlayBroken, nodes: []int{2}}
	dead.fault.path = func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, 2) && kindIs(from, to, pp, hp)
	}
	w.inject(dead.fault)
	first := w.run(8 * time.Second)
	w.inject(fault{path: dead.fault.path, silent: func(place) bool { return true }})
	w.since = epoch
	found := w.run(20 * time.Second)
	w.expect(found, dead, truth{kind: causes.ServerUnreachable, cause: causes.ServerDown})
	w.inject(fault{path: dead.fault.path})
	w.since = epoch
	found = w.run(8 * time.Second)
	w.expect(found, dead)
	if len(first) != 1 || len(found) != 1 || first[0].ID != found[0].ID || !first[0].Since.Equal(found[0].Since) {
		t.Error("the finding lost its identity")
	}
}

func TestAFindingComesSoonAndKeepsItsWords(t *testing.T) {
	t.Parallel()
	for _, family := range families() {
		w := newWorld(t, 6, nil).start()
		truth := family.make(6, w.rng)
		w.inject(truth.fault)
		said := map[string]string{}
		var first time.Duration
		for range 40 {
			for _, f := range w.step(500 * time.Millisecond) {
				if first == 0 {
					first = w.now.Sub(w.since) - detect
				}
				if old := said[f.ID]; old != "" && old != f.Summary {
					t.Errorf("%s: reworded from %q to %q", family.name, old, f.Summary)
				}
				said[f.ID] = f.Summary
			}
		}
		limit := 2500 * time.Millisecond
		switch {
		case truth.cause == causes.ProcessHung:
			limit = 13 * time.Second
		case truth.kind == causes.PartialLoss, truth.kind == causes.NodeUnreachable:
			limit = 6 * time.Second
		case truth.kind == causes.ProtocolBlocked && truth.cause == "":
			limit = 11 * time.Second
		case truth.kind == causes.HighLatency, truth.kind == causes.FlowBlackhole, truth.kind == causes.PortBlocked,
			truth.kind == causes.ProtocolBlocked, truth.kind == causes.PodIngressBlocked,
			truth.kind == causes.NodeRoutingBroken, truth.kind == causes.AgentDown:
			limit = 4 * time.Second
		}
		if first == 0 || first > limit || len(said) != 1 {
			t.Errorf("%s: first said %v after its rows, want within %v; %d findings",
				family.name, first, limit, len(said))
		}
		if testing.Verbose() {
			fmt.Printf("%-45s %v\n", family.name, first)
		}
	}
}

// A node that was down comes back part by part: its host network takes small packets while the windows
// of connections still hold the losses, and its pods come last. None of that is a fault of its own.
func TestANodeThatComesBackPartByPartIsNotBehindAFirewall(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 1) },
		silent: func(at place) bool { return at.node == 1 }})
	w.expect(w.run(8*time.Second), truth{kind: causes.NodeDown, nodes: []int{1}})
	for network := range mesh.Network(mesh.Networks) {
		w.addAgent(place{1, network}, 1)
	}
	w.roster()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		switch {
		case !touches(from, to, 1) || from.node == to.node || w.now.Sub(w.since) > 13*time.Second:
			return effect{}, false
		case from.network == mesh.Pod || to.network == mesh.Pod:
			return dies(true, true), true
		}
		return effect{fails: onlyTCP, forth: true}, to.node == 1
	}})
	w.run(30 * time.Second)
	w.onlyEver(causes.NodeDown)
}

// What a node read while its interface was down arrives once that is up again, when some of its paths, or
// those of one direction, are well before the others: then the interface is no cause any more.
func TestAnInterfaceThatWasDownIsNoFaultOnceItIsUp(t *testing.T) {
	const k = 4
	for name, still := range map[string]func(from, to place) bool{
		"some of its own are not well": func(from, to place) bool { return to.node == k || to.node < 2 },
		"its own are not well":         func(from, _ place) bool { return from.node == k },
	} {
		t.Run(name, func(t *testing.T) {
			w := startWithEvidence(t, 7)
			down := fault{evidence: func(at place, s *evidence.Snapshot) {
				if at == (place{k, mesh.Host}) {
					s.Link("eth0").Up = false
				}
			}}
			w.inject(fault{
				path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, k) },
				silent: func(at place) bool { return at.node == k },
			}, down)
			w.run(8 * time.Second)
			w.inject(fault{path: func(from, to place) (effect, bool) {
				return dies(true, false), touches(from, to, k) && still(from, to)
			}}, down)
			w.since = w.since.Add(-time.Minute)
			w.run(4 * time.Second)
			w.heal()
			w.run(10 * time.Second)
			for _, f := range w.seen {
				if f.Kind != causes.NodeDown && f.Cause == causes.NICDown {
					t.Errorf("said for a while: %s", f.Summary)
				}
			}
		})
	}
}

// In a big mesh rows come every 15 s unless something changes, so that the last one of a node that died is
// still young when all others have lost it. What it said of the node's own paths was before that.
func TestTheLastRowOfADeadNodeIsNotBelieved(t *testing.T) {
	const k = 4
	var w *world
	for name, c := range map[string]struct {
		fault fault
		kinds []causes.Kind
		last  causes.Kind
		cause causes.Cause
		late  bool // only the next row tells
	}{
		"node": {fault{
			path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, k) },
			silent: func(at place) bool { return at.node == k },
		}, []causes.Kind{causes.NodeUnreachable, causes.NodeDown}, causes.NodeDown, causes.CauseUnknown, false},
		"host agent": {fault{
			path: func(from, to place) (effect, bool) {
				return effect{fails: notPing, code: probe.CodeRefused, forth: true}, to == place{k, mesh.Host}
			},
			silent: func(at place) bool { return at == place{k, mesh.Host} },
		}, []causes.Kind{causes.AgentDown}, causes.AgentDown, causes.ProcessDown, true},
		"firewall": {fault{
			path: func(from, to place) (effect, bool) {
				return dies(true, false), touches(from, to, k) && to.node == k ||
					from.node != k && to == place{k, mesh.Host}
			},
		}, []causes.Kind{causes.PortBlocked}, causes.PortBlocked, causes.CauseUnknown, false},
		// Its node notices nothing by itself and tells what it always does, when that is due.
		"firewall that rejects": {fault{
			path: func(from, to place) (effect, bool) {
				return effect{fails: notPing, code: probe.CodeRefused, forth: true}, to == place{k, mesh.Host}
			},
			silent: func(at place) bool { return at.node == k && w.now.Sub(w.since) < 14*time.Second },
		}, []causes.Kind{causes.PortBlocked}, causes.PortBlocked, causes.CauseUnknown, true},
		// Nothing answers, not even ping: that no process has died need not wait for its row.
		"policy": {fault{
			path: func(from, to place) (effect, bool) {
				return dies(true, false), from.node != k && to == place{k, mesh.Pod}
			},
			silent: func(at place) bool { return at.node == k && w.now.Sub(w.since) < 14*time.Second },
		}, []causes.Kind{causes.PodIngressBlocked}, causes.PodIngressBlocked, causes.PolicyOrFilter, false},
	} {
		t.Run(name, func(t *testing.T) {
			w = newWorld(t, 12, nil)
			w.interval = 15 * time.Second
			w.start()
			w.inject(c.fault)
			if early := w.run(10 * time.Second); len(early) == 0 && !c.late {
				t.Error("nothing is said after 10 s")
			}
			for _, wrong := range w.check(w.run(20*time.Second), truth{kind: c.last, cause: c.cause, nodes: []int{k}}) {
				t.Error(wrong)
			}
			w.onlyEver(c.kinds...)
		})
	}
}

// A node whose pods come back after an outage shows loss for a while. A finding about some of its flows, which was
// there before, must not turn into one about a bad cable.
func TestWhatAnOutageLeavesBehindChangesNoOtherFinding(t *testing.T) {
	w := startWithEvidence(t, 6)
	flows := func(from, to place) (effect, bool) {
		return effect{flows: 0x0111}, from.node == sick && to.node != sick
	}
	w.inject(fault{path: flows})
	if found := w.run(20 * time.Second); len(found) != 1 || found[0].Kind != causes.FlowBlackhole {
		t.Fatalf("%+v", found)
	}
	with := func(e effect) fault {
		return fault{path: func(from, to place) (effect, bool) {
			if touches(from, to, sick) && kindIs(from, to, pp, hp) {
				return e, true
			}
			return flows(from, to)
		}}
	}
	w.inject(with(dies(true, true)))
	w.run(10 * time.Second)
	w.inject(with(effect{lossy: 0.98, isPast: true}))
	for range 10 {
		for _, f := range w.run(time.Second) {
			if f.Kind == causes.PartialLoss {
				t.Fatalf("%s", f.Summary)
			}
		}
	}
}

// A node that had no routes sent "unreachable" to whoever asked. When it comes back, its counters still tell of that.
func TestANodeThatComesBackHasNoFirewall(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{path: cutAndSilent, silent: silentSick})
	if found := w.run(20 * time.Second); len(found) != 1 || found[0].Kind != causes.NodeDown {
		t.Fatalf("%+v", found)
	}
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return effect{fails: everything, code: probe.CodeHostUnreachable, forth: true}, to.node == sick &&
				from.node != sick
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{sick, mesh.Host}) {
				grow(s, evidence.ICMPOutDestUnreachs, 900)
			}
		},
	})
	for range 12 {
		for _, f := range w.run(time.Second) {
			if f.Kind == causes.PortBlocked {
				t.Fatalf("%s", f.Summary)
			}
		}
	}
	w.heal()
	w.run(10 * time.Second)
	w.onlyEver(causes.NodeDown)
}

// TestAKeyOutlivesTheTracker has a fault seen by a second server, which starts later, and then again by both.
func TestAKeyOutlivesTheTracker(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	cut := fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 2) }}
	seen := func() Finding {
		t.Helper()
		found := w.run(15 * time.Second)
		if len(found) != 1 || found[0].Key == "" {
			t.Fatalf("found %+v", found)
		}
		return found[0]
	}
	w.inject(cut)
	first := seen()
	w.tracker = NewTracker()
	if second := seen(); second.Key != first.Key {
		t.Errorf("one server says %s, the other one %s", first.Key, second.Key)
	}
	w.heal()
	if left := w.run(time.Minute); len(left) > 0 {
		t.Fatalf("after the repair: %+v", left)
	}
	w.inject(cut)
	if again := seen(); again.Key != first.Key || again.ID == first.ID {
		t.Errorf("first %s of %s, then %s of %s", first.ID, first.Key, again.ID, again.Key)
	}
}

// When two halves of a cluster find together again, some of their paths still count losses while the others are well.
// That is no loss at a node, on whichever side.
func TestASplitThatHealsIsNoLoss(t *testing.T) {
	for _, late := range [][]int{{2, 3}, {2, 6}, {6, 7}} {
		w, healing := newWorld(t, 8, nil).start(), false
		w.inject(fault{path: func(from, to place) (effect, bool) {
			switch {
			case (from.node < 4) == (to.node < 4):
				return effect{}, false
			case healing:
				isLate := slices.Contains(late, from.node) || slices.Contains(late, to.node)
				return effect{lossy: 0.68, isPast: true}, isLate
			}
			return dies(true, true), true
		}})
		w.run(10 * time.Second)
		healing = true
		w.run(10 * time.Second)
		w.onlyEver(causes.Partition)
	}
}

// When a shared address has been taken away, the paths to one of its pods may recover later than the others: that is
// not another machine with the same address.
func TestASharedAddressThatGoesIsNoOther(t *testing.T) {
	const k, other = 1, 3
	w, healing := newWorld(t, 6, nil), false
	w.evidence = true
	w.start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := effect{fails: everything, code: probe.CodeWrongPeer, forth: true}
		owner := k
		if healing {
			owner = other
		}
		isConflict := to == place{owner, mesh.Pod}
		return e, isConflict && from.node != to.node
	}, evidence: func(at place, s *evidence.Snapshot) {
		if !healing && at == (place{other, mesh.Pod}) {
			s.Link("eth0").Addrs = []netip.Prefix{netip.PrefixFrom(podAddr(k), 24)}
		}
		if !healing {
			takesPodNetwork(k, other, at, s)
		}
	}})
	w.run(10 * time.Second)
	healing = true
	w.run(6 * time.Second)
	w.heal()
	w.run(10 * time.Second)
	w.onlyEver(causes.AddressConflict)
	for _, f := range w.seen {
		if len(f.Location.Nodes) != 2 {
			t.Errorf("said of %v: %s", f.Location.Nodes, f.Summary)
		}
	}
}

// For a while after a split has healed, all paths between its parts still count some losses. A pair that loses packets
// then is one pair.
func TestAPairThatLosesAfterASplitIsAPair(t *testing.T) {
	w, healed := newWorld(t, 7, nil).start(), false
	w.inject(fault{path: func(from, to place) (effect, bool) {
		isAcross := (from.node < 4) != (to.node < 4)
		switch {
		case !healed:
			return dies(true, true), isAcross
		case between(from, to, 2, 6):
			return effect{lossy: 0.3}, true
		}
		return effect{seldom: 0.05}, isAcross
	}})
	w.run(10 * time.Second)
	healed = true
	w.run(30 * time.Second)
	w.onlyEver(causes.Partition, causes.PartialLoss)
	isSaid := false
	for _, f := range w.seen {
		isSaid = isSaid || f.Kind == causes.PartialLoss
		if f.Kind == causes.PartialLoss && f.Location.Scope != locate.ScopePair {
			t.Errorf("%s", f.Summary)
		}
	}
	if !isSaid {
		t.Error("nothing is said of the pair")
	}
}
