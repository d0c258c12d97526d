package sim_test

import (
	"cmp"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	. "netchecker/test/sim"
)

// Paths that relapse recover slowly, and meanwhile look like milder faults.
func TestRecurrence_LeavesNoOtherFindingBetweenOutages(t *testing.T) {
	t.Parallel()
	d, id := diagnosed(healthy(t, Config{Nodes: 5, Seed: *graySeed})), ""
	d.Break("flaps", every(25*time.Second, 10*time.Second, PodNetworkDown(4))(d.Cluster))
	for range 200 {
		for _, f := range d.open() {
			if id = cmp.Or(id, f.ID); f.ID != id || f.Kind != causes.OverlayBroken {
				t.Fatalf("after %v, another finding: %s", d.Now(), f.Title)
			}
		}
	}
	if id == "" {
		t.Error("no finding")
	}
}
