package diagnose

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
)

func TestExplains_IsTheMarkedPathsAndAtLastTheirPeak(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(overlayCut(2))
	if found := w.run(20 * time.Second); len(found) != 1 || found[0].Explains != 16 {
		t.Fatalf("%+v: want one finding of 16 paths", found)
	}
	if stored := w.tracker.Incidents(); stored[0].Explains != 16 {
		t.Errorf("the checkpoint has %d paths", stored[0].Explains)
	}
	w.inject(fault{path: func(from, to place) (effect, bool) { // one peer recovers first
		e, isHit := overlayCut(2).path(from, to)
		return e, isHit && from.node != 0 && to.node != 0
	}})
	hasShrunk := false
	for range 240 {
		found := w.step(500 * time.Millisecond)
		view := w.matrix.View(w.now)
		marks, marked := MarksOf(view, found), 0
		for p := range view.Paths(mesh.Filter{}) {
			if slices.Contains(marks.Faults(&p), found[0].ID) {
				marked++
			}
		}
		switch f := &found[0]; {
		case f.ClosedAt != nil && f.Explains == 16 && hasShrunk:
			return
		case f.ClosedAt != nil:
			t.Fatalf("it closed with %d paths, want 16; it has had 12: %v", f.Explains, hasShrunk)
		case f.Explains != marked:
			t.Fatalf("it explains %d paths and marks %d", f.Explains, marked)
		case marked == 12:
			hasShrunk = true
			w.heal()
		}
	}
	t.Fatal("the finding has not closed")
}
