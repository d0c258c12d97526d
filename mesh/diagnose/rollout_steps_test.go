package diagnose

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/long"
)

// The two DaemonSets roll independently, so a small cluster may lack a different node in each network.
func TestRollout_AFaultStaysOneFinding(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for _, f := range families() {
		n := max(f.least, 3)
		for _, away := range rolloutSteps(n) {
			t.Run(fmt.Sprint(f.name, "/", away), func(t *testing.T) {
				w := newWorld(t, n, nil).start()
				w.inject(f.make(n, rand.New(rand.NewPCG(1, 1))).fault)
				before := w.run(25 * time.Second)
				clear(w.seen)
				for _, at := range away {
					w.leave(at)
				}
				w.run(15 * time.Second)
				for _, found := range w.seen {
					if !slices.ContainsFunc(before, func(b Finding) bool { return b.ID == found.ID }) {
						t.Errorf("%q beside %q", found.Title, before[0].Title)
					}
				}
			})
		}
	}
}

// rolloutSteps returns each agent, and each pod agent together with each host agent.
func rolloutSteps(nodes int) (steps [][]place) {
	for a := range nodes {
		steps = append(steps, []place{{a, mesh.Pod}}, []place{{a, mesh.Host}})
		for b := range nodes {
			steps = append(steps, []place{{a, mesh.Pod}, {b, mesh.Host}})
		}
	}
	return steps
}
