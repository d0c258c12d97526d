package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/test/support/long"
)

// runSlowly holds a round every two seconds, which is enough to learn a baseline.
func (w *world) runSlowly(d time.Duration) (found []Finding) {
	for range d / (2 * time.Second) {
		found = w.step(2 * time.Second)
	}
	return found
}

func TestBaseline_IsLearntBesideALastingFault(t *testing.T) {
	long.Only(t)
	for name, tt := range map[string]struct {
		node    int
		entries []accept.Entry
	}{
		"elsewhere":                 {node: 0},
		"accepted at the same node": {sick, []accept.Entry{entryFor(causes.MTUBlackhole)}},
	} {
		lasting := fault{path: func(from, to place) (effect, bool) {
			return effect{fails: onlyBig, size: 1400}, touches(from, to, tt.node)
		}}
		for _, o := range oddities() {
			t.Run(name+"/"+o.name, func(t *testing.T) {
				t.Parallel()
				w := plane{reads: flannelVXLAN.with(o.change)}.start(t)
				w.tracker.Accept(tt.entries)
				w.inject(lasting)
				before := w.runSlowly(44 * time.Second)
				w.faults = append(w.faults, fault{path: o.path, began: w.now})
				isLasting := func(f Finding) bool { // the same fault at the second node joins it
					return f.ID == before[0].ID && len(f.Location.Nodes) == len(before[0].Location.Nodes)
				}
				found := slices.DeleteFunc(w.runSlowly(44*time.Second), isLasting)
				said := strings.Join(sentences("", found), "\n")
				if len(found) == 0 && tt.node != sick {
					t.Error("the second fault is not named")
				}
				for _, words := range o.untrue {
					if strings.Contains(said, words) {
						t.Errorf("%q was so before:\n%s", words, said)
					}
				}
			})
		}
	}
}

// The peers of a node keep learning while it fails, although they may hold the cause.
func TestBaseline_HasNoCauseOfTheSameFault(t *testing.T) {
	for _, entries := range [][]accept.Entry{nil, {entryFor(causes.RoutingBroken)}} {
		w := plane{reads: hostGW}.start(t)
		w.tracker.Accept(entries)
		w.runSlowly(40 * time.Second)
		byRouter := atPeers(func(n *node) { n.redirect(podNet(sick), router, uplink) })
		misrouted := planeFault{path: podsIn, change: byRouter}
		for _, length := range []time.Duration{2 * time.Minute, 10 * time.Second} {
			misrouted.into(w)
			if found := w.runSlowly(length); len(found) != 1 || found[0].Cause != causes.RouteWrong {
				t.Errorf("after %v: %v", length, sentences("", found))
			}
			w.heal()
			w.runSlowly(10 * time.Second)
		}
	}
}
