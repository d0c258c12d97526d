package diagnose

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
)

// runPeriods lets periods of 15 s pass. With restarts, the pod agent of node5 is replaced in each.
func (w *world) runPeriods(periods int, restarts bool) (found []Finding) {
	for range periods {
		if at := (place{4, mesh.Pod}); restarts {
			w.leave(at)
			w.addAgent(at, int(w.now.Sub(epoch)/time.Second))
			w.roster()
			delete(w.skip, at)
		}
		found = w.run(15 * time.Second)
	}
	return found
}

func anyCounts(found []Finding) bool {
	return slices.ContainsFunc(found, func(f Finding) bool { return f.ClosedAt == nil && f.Counts() })
}

func TestAccepted_ARepairedAcceptedLossHidesNoNewOne(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			w := startWithServices(t)
			w.acceptFault(fault{path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.3}, touches(from, to, 2)
			}})
			if found := w.runPeriods(1, restarts); len(found) != 1 || anyCounts(found) {
				t.Fatalf("setup: %q", sentences("", found))
			}
			w.heal()
			w.runPeriods(3, restarts)
			w.add(who(thirdNode).loses("udp"))
			if found := w.runPeriods(4, restarts); !anyCounts(found) {
				t.Errorf("node3 has lost half its lookups for 1 min, and nothing counts: %q", sentences("", found))
			}
		})
	}
}

func TestAccepted_ALossAcceptedDuringRestartsHidesNoNewOne(t *testing.T) {
	w := startWithServices(t)
	w.inject(fault{path: func(from, to place) (effect, bool) { return effect{lossy: 0.3}, touches(from, to, 2) }})
	entries := w.run(30 * time.Second)[0].Entries(w.n)
	w.runPeriods(1, true)
	w.heal()
	w.runPeriods(1, true)
	w.tracker.Accept(entries)
	if found := w.runPeriods(2, true); len(found) != 1 || anyCounts(found) {
		t.Fatalf("setup: %q", sentences("", found))
	}
	w.add(who(thirdNode).loses("udp"))
	if found := w.runPeriods(4, true); !anyCounts(found) {
		t.Errorf("node3 has lost half its lookups for 1 min, and nothing counts: %q", sentences("", found))
	}
}

func TestAccepted_ARepairedFilterDelaysNoOtherOnItsPaths(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.acceptFault(stopAllForwarding(w))
	if found := w.runPeriods(1, true); len(found) != 1 || anyCounts(found) {
		t.Fatalf("setup: %q", sentences("", found))
	}
	intoPods := stopAllForwarding(w)
	intoPods.path = func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, forth: true}, from.node != to.node && to.network == mesh.Pod
	}
	w.faults = []fault{intoPods}
	if found := w.runPeriods(2, true); !anyCounts(found) {
		t.Errorf("TCP into all pods has failed for 30 s, and nothing counts: %q", sentences("", found))
	}
}
