package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// sequence is a fault that is repaired, and another one after a gap.
type sequence struct {
	name          string
	first, second fault
	gap           time.Duration
	// was and kind are those of the two findings. The second is about the sick node.
	was, kind causes.Kind
}

func sequences(nodes int) []sequence {
	isDead := func(at place) bool { return at.node == sick }
	dead := fault{silent: isDead, path: func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, sick)
	}}
	isFar := func(at place) bool { return at.node >= sick && at.node < sick+nodes/4 }
	split := fault{path: func(from, to place) (effect, bool) { return dies(true, true), isFar(from) != isFar(to) }}
	overlay := fault{path: toward(sick)}
	tunnelDown := fault{path: toward(sick),
		evidence: onSick(func(s *evidence.Snapshot) { s.Link("flannel.1").Up = false })}
	lossy := fault{path: func(from, to place) (effect, bool) {
		return effect{lossy: 0.3, forth: true, back: true}, touches(from, to, sick)
	}}
	agentGone := fault{
		silent: func(at place) bool { return at == place{sick, mesh.Pod} },
		path: func(_, to place) (effect, bool) {
			return effect{fails: notPing, code: probe.CodeRefused}, to == place{sick, mesh.Pod}
		},
	}
	return []sequence{
		{"a dead node returns with a broken overlay", dead, overlay, 0, causes.NodeDown, causes.OverlayBroken},
		{"a node dies after a partition", split, dead, 30 * time.Second, causes.Partition, causes.NodeDown},
		{"a node dies as a partition heals", split, dead, 2 * time.Second, causes.Partition, causes.NodeDown},
		{"the overlay breaks for another reason", tunnelDown, overlay, 3 * time.Second, causes.OverlayBroken,
			causes.OverlayBroken},
		{"a node that was dead loses packets", dead, lossy, 5 * time.Second, causes.NodeDown, causes.PartialLoss},
		{"an agent returns behind a broken overlay", agentGone, overlay, 0, causes.AgentDown, causes.OverlayBroken},
	}
}

// The probe intervals are those of 35, 1,000 and 5,000 nodes. A mesh of 66 is the smallest whose agents vote with
// samples.
func TestSequences_NameTheSecondFaultSoon(t *testing.T) {
	sweep.Only(t)
	const nodes, limit = 66, 15 * time.Second
	for _, turn := range []time.Duration{time.Second, 28 * time.Second, 139 * time.Second} {
		for _, s := range sequences(nodes) {
			t.Run(fmt.Sprint(turn, "/", s.name), func(t *testing.T) {
				t.Parallel()
				w := newWorld(t, nodes, nil)
				w.turn, w.evidence, w.limit = turn, s.first.evidence != nil, 6
				w.start().inject(s.first)
				earlier := w.await(time.Minute, func(f Finding) bool { return f.Kind == s.was })
				w.seconds(10)
				w.heal()
				w.seconds(int(s.gap.Seconds()))
				clear(w.seen)
				w.inject(s.second)
				w.await(limit, func(f Finding) bool {
					isNew := f.Kind != earlier.Kind || f.Cause != earlier.Cause
					return isNew && f.Kind == s.kind && slices.Equal(f.Location.Nodes, w.names[sick:sick+1])
				})
				t.Logf("named after %v", w.now.Sub(w.since))
				if found := w.seconds(25); len(found) != 1 || strings.HasPrefix(found[0].Title, "Recurring") {
					t.Errorf("in the end: %+v", found)
				}
				for _, f := range w.seen {
					if f.Kind != s.was && f.Kind != s.kind {
						t.Errorf("also found: %s", f.Summary)
					}
				}
			})
		}
	}
}

// What a repaired fault leaves in the cells of a large mesh is no fault, for however long it stays.
func TestSequences_RemainsOfAFaultAreNoFinding(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	w := newWorld(t, 66, nil)
	w.turn = 139 * time.Second
	w.start().inject(sequences(w.n)[1].first)
	w.await(time.Minute, func(f Finding) bool { return f.Kind == causes.Partition })
	w.heal()
	if found := w.seconds(20); len(found) > 0 {
		t.Errorf("still open: %+v", found)
	}
	w.seconds(140)
	for _, f := range w.seen {
		if f.Kind != causes.Partition {
			t.Errorf("also found: %s", f.Summary)
		}
	}
}

// A firewall that keeps established flows cuts only a few paths of its node off, but leaves losses on all of them.
func TestSequences_RemainsOnMorePathsOfTheNodeAreNoFinding(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	isAcross := func(from, to place) bool { return touches(from, to, sick) && from.node != to.node }
	w.inject(fault{path: func(from, to place) (effect, bool) {
		e := effect{fails: onlyTCP, code: probe.CodeHostUnreachable, forth: true}
		if to == (place{sick, mesh.Pod}) {
			e.fails = everything
		}
		return e, isAcross(from, to) && to.node == sick
	}})
	if found := w.seconds(10); len(found) == 0 {
		t.Fatal("the firewall is not found")
	}
	w.faults = []fault{{began: w.now.Add(-detect), path: func(from, to place) (effect, bool) {
		return effect{lossy: 0.6, isPast: true}, isAcross(from, to)
	}}}
	w.seconds(20)
	for _, f := range w.seen {
		if f.Kind == causes.PartialLoss {
			t.Errorf("also found: %s", f.Summary)
		}
	}
}

// seconds holds one round a second, and returns what is open at the end.
func (w *world) seconds(n int) (found []Finding) {
	for range n {
		found = w.step(time.Second)
	}
	return found
}

// await returns the first open finding that fits.
func (w *world) await(limit time.Duration, fits func(Finding) bool) Finding {
	w.t.Helper()
	var found []Finding
	for end := w.now.Add(limit); w.now.Before(end); {
		found = w.step(time.Second)
		if i := slices.IndexFunc(found, fits); i >= 0 && found[i].ClosedAt == nil {
			return found[i]
		}
	}
	w.t.Fatalf("not found within %v: %+v", limit, found)
	return Finding{}
}
