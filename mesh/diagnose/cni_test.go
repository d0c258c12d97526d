package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
	"netchecker/test/support/long"
)

// ciliumWorld has Cilium on all nodes, whose agents are in some state.
func ciliumWorld(t *testing.T, state func(node int) evidence.CNIAgent) *world {
	reads := ciliumVXLAN.with(func(n *node) { n.CNIAgents = []evidence.CNIAgent{state(n.self)} })
	return plane{reads: reads}.start(t)
}

func healthyCilium(hasMetrics bool) func(int) evidence.CNIAgent {
	return func(int) evidence.CNIAgent {
		return evidence.CNIAgent{Program: evidence.Cilium, Health: evidence.CNIHealthy, HasMetrics: hasMetrics}
	}
}

func (w *world) soleFinding(after time.Duration) Finding {
	w.t.Helper()
	found := w.run(after)
	if len(found) != 1 {
		w.t.Fatalf("got %d findings, want one: %+v", len(found), found)
	}
	return found[0]
}

// dropCounter is how one of Cilium's counters grows on a node in a slot.
type dropCounter func(w *world, x *trial, node, slot int) int

func atDestination(_ *world, x *trial, node, slot int) int {
	if node != x.to.node {
		return 0
	}
	return int(x.lost[slot])
}

func atSource(w *world, x *trial, node, slot int) int {
	return atDestination(w, &trial{to: x.from, lost: x.lost}, node, slot)
}

func (w *world) countDrops(reason string, counter dropCounter) {
	w.records = func(r *evidence.Recording, x *trial, at place) {
		if slot := w.tracker.Experiments()[w.agents[at].Key].At(w.now).Slot; slot < 300*time.Millisecond {
			w.t.Errorf("a slot of %v is too short to read metrics", slot)
		}
		series := evidence.DropSeries{DropReason: evidence.DropReason{Reason: reason, Direction: "ingress"}}
		for slot := range series.Growth {
			series.Growth[slot] = uint32(counter(w, x, at.node, slot) + w.rng.IntN(4))
		}
		if at.network == mesh.Host {
			r.CNIDrops = &evidence.CNIDrops{Counters: []evidence.DropSeries{series}}
		}
	}
}

func intoSickPod(from, to place) (effect, bool) {
	return dies(true, false), to == place{sick, mesh.Pod} && from.node != sick
}

func TestCilium_ProvesADropByItsReason(t *testing.T) {
	t.Parallel()
	// Before Linux 6.6, Cilium's programs are tc filters.
	inFilters := onSick(func(s *evidence.Snapshot) {
		for _, l := range s.Links {
			s.Controls = append(s.Controls, evidence.Control{Dev: l.Name, Dropped: 230})
		}
	})
	toAllPods := fault{path: onOther(dies(true, false), pp, hp)}
	for name, c := range map[string]struct {
		fault   fault
		reason  string
		counter dropCounter
		cause   causes.Cause
	}{
		"a policy":       {fault{path: intoSickPod}, "Policy denied by denylist", atDestination, causes.PolicyOrFilter},
		"at the sources": {fault{path: intoSickPod}, "Policy denied", atSource, causes.PolicyOrFilter},
		"on all nodes":   {toAllPods, "Policy denied", atDestination, causes.PolicyOrFilter},
		"a full map":     {fault{path: intoSickPod}, "CT: Map insertion failed", atDestination, causes.CNIDrops},
		"in a tc filter": {fault{path: intoSickPod, evidence: inFilters}, "Policy denied", atDestination,
			causes.PolicyOrFilter},
	} {
		t.Run(name, func(t *testing.T) {
			w := ciliumWorld(t, healthyCilium(true))
			w.countDrops(c.reason, c.counter)
			w.inject(c.fault)
			f := w.soleFinding(20 * time.Second)
			t.Log(f.Summary, f.Check, conclusion(&f))
			if f.Cause != c.cause || f.Grade() != Proven || !strings.Contains(f.Detail, `"`+c.reason+`" (ingress)`) {
				t.Errorf("got the cause %q, %s", f.Cause, f.Grade())
			}
			if name == "at the sources" && strings.Contains(f.Detail, "Cilium on node3") {
				t.Error("the drop is placed at the destination")
			}
		})
	}
}

func TestCilium_OtherDropsProveNothing(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for name, c := range map[string]struct {
		reason  string
		counter dropCounter
	}{
		"other traffic": {"Policy denied", func(w *world, _ *trial, _, _ int) int { return w.rng.IntN(100) }},
		"updated every 5 s": {"Policy denied", func(_ *world, x *trial, _, slot int) int {
			if slot == slices.Index(x.lost[:], burstSize) {
				return evidence.BurstSlots * burstSize
			}
			return 0
		}},
		"ICMP errors": {"Unknown ICMPv4 code", atDestination},
	} {
		w := ciliumWorld(t, healthyCilium(true))
		w.countDrops(c.reason, c.counter)
		w.inject(fault{path: intoSickPod})
		if f := w.soleFinding(time.Minute); f.Grade() == Proven || strings.Contains(f.Summary, "Cilium") {
			t.Errorf("%s: %s", name, f.Summary)
		}
	}
}

func TestCilium_SaysHowToTurnOnMetrics(t *testing.T) {
	w := ciliumWorld(t, healthyCilium(false))
	w.inject(fault{path: intoSickPod})
	if f := w.soleFinding(20 * time.Second); !strings.Contains(f.Detail, "prometheus.enabled=true") {
		t.Error(f.Summary)
	}
}

func TestCNINotes_QuoteTheNodesOfAFinding(t *testing.T) {
	t.Parallel()
	frozen := evidence.CNIAgent{Program: evidence.Cilium, Health: evidence.CNISilent}
	stuck := evidence.CNIAgent{Program: evidence.Felix, Health: evidence.CNIUnhealthy, Detail: "Loop: timed out"}
	atSick, everywhere := fault{path: intoSickPod}, fault{path: onOther(dies(true, false), pp, hp)}
	for name, c := range map[string]struct {
		fault fault
		state evidence.CNIAgent
		nodes []int
		says  string
	}{
		"frozen":          {atSick, frozen, []int{sick}, "of cilium-agent on node3 is open and does not answer."},
		"unhealthy":       {atSick, stuck, []int{sick}, `of calico-node on node3 answers 503 ("Loop: timed out").`},
		"elsewhere":       {atSick, frozen, []int{0}, ""},
		"another program": {atSick, evidence.CNIAgent{Program: evidence.Cilium}, []int{sick}, ""},
		"a newer agent":   {atSick, evidence.CNIAgent{Program: 99, Health: evidence.CNISilent}, []int{sick}, ""},
		"most nodes":      {everywhere, frozen, []int{0, 1, 2, 3}, "on node1, node2, node3 and node4 is open"},
		"one of all":      {everywhere, frozen, []int{sick}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "frozen", "elsewhere")
			isFailing := true
			w := ciliumWorld(t, func(node int) evidence.CNIAgent {
				if isFailing && slices.Contains(c.nodes, node) {
					return c.state
				}
				return healthyCilium(true)(node)
			})
			if w.run(20 * time.Second); len(w.seen) > 0 {
				t.Fatalf("findings while all paths work: %+v", w.seen)
			}
			w.inject(c.fault)
			for _, isFailing = range []bool{true, false, true} {
				f, want := w.soleFinding(20*time.Second), isFailing && c.says != ""
				if strings.Contains(f.Detail, "health port") != want || want && !strings.Contains(f.Detail, c.says) {
					t.Errorf("failing: %v; got %s", isFailing, f.Summary)
				}
			}
		})
	}
}
