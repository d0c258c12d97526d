package diagnose

import (
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
)

func TestARestartedServerWaitsForTheFirstRowsOfASuspect(t *testing.T) {
	w := newWorld(t, 4, nil).start()
	w.inject(overlayCut(1))
	w.run(5 * time.Second)
	w.matrix, w.tracker = mesh.NewMatrix(), NewTracker()
	w.roster()
	w.skip[place{1, mesh.Pod}], w.skip[place{1, mesh.Host}] = true, true
	if found := w.run(standing.FirstRows); len(found) > 0 {
		t.Errorf("before the node could report: %s", found[0].Summary)
	}
	if found := w.run(time.Second); len(found) != 1 {
		t.Errorf("%d findings about a node that stays silent, want 1", len(found))
	}
}
