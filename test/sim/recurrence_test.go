package sim_test

import (
	"cmp"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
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

// The last outage of each row begins when the series is about to need an alert.
func TestRecurrence_AfterALongPauseNothingIsUnexplained(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		pauses   [2]time.Duration
		restarts bool
	}{
		"minute":  {pauses: [2]time.Duration{30 * s, 60 * s}},
		"longest": {pauses: [2]time.Duration{30 * s, 88 * s}},
		"restart": {pauses: [2]time.Duration{30 * s, 50 * s}, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "restart")
			t.Parallel()
			c := healthy(t, Config{Nodes: 4, Seed: *graySeed})
			open := 0
			pass := func(d time.Duration) {
				for range d / s {
					c.Run(s)
					found := c.Diagnose()
					open = len(found)
					for _, f := range found {
						if f.Kind != causes.OverlayBroken {
							t.Fatalf("after %v, another finding: %s", c.Now(), f.Title)
						}
					}
				}
			}
			pass(time.Minute)
			for _, pause := range tt.pauses {
				c.Break("outage", PodNetworkDown(2))
				pass(18 * s)
				c.Heal("outage")
				pass(pause)
			}
			if tt.restarts {
				c.StopServer(10*s, nil)
				pass(10 * s)
			}
			c.Break("outage", PodNetworkDown(2))
			pass(2 * time.Minute)
			if open != 1 {
				t.Errorf("%d findings are open, want 1", open)
			}
		})
	}
}
