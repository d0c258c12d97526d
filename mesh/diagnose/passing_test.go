package diagnose

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// become replaces the faults by others that agents have already noticed.
func (w *world) become(list ...fault) {
	w.inject(list...)
	w.since = w.since.Add(-detect)
}

// Until the node's own agent has lost the pods of others, a dead tunnel looks like a node that does not forward.
func TestATunnelThatIsNotUpIsNeverCalledUp(t *testing.T) {
	for cause, change := range map[causes.Cause]func(*evidence.Snapshot){
		causes.OverlayDeviceDown: func(*evidence.Snapshot) {},
		causes.OverlayDeviceMissing: func(s *evidence.Snapshot) {
			s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "flannel.1" })
		},
	} {
		t.Run(string(cause), func(t *testing.T) {
			w := newWorld(t, 8, nil)
			w.evidence = true
			w.start()
			w.inject(fault{
				path: func(from, to place) (effect, bool) {
					e, isHit := overlayBoth(from, to)
					return e, isHit && from != place{sick, mesh.Host}
				},
				evidence: func(at place, s *evidence.Snapshot) {
					if hostOf(at, sick) {
						tunnelDown(w, sick, clone, s)
						change(s)
					}
				},
			})
			if found := w.run(8 * time.Second); len(found) != 1 || found[0].Cause != cause {
				t.Errorf("want %s, have %d findings", cause, len(found))
			}
			for _, f := range w.seen {
				if f.Cause != cause {
					t.Errorf("said for a while: %s", f.Summary)
				}
			}
		})
	}
}

// After the repair paths show loss and counters show growth for some seconds more.
func TestACauseThatEndsOpensNoMilderFinding(t *testing.T) {
	w := newWorld(t, 8, nil)
	w.evidence = true
	w.start()
	counted := func(at place, s *evidence.Snapshot) {
		if hostOf(at, sick) {
			grow(s, evidence.XfrmOutPolBlock, 300)
		}
	}
	w.inject(fault{evidence: counted, path: func(from, to place) (effect, bool) {
		return dies(from.node == sick, from.node == clone), between(from, to, sick, clone)
	}})
	w.run(10 * time.Second)
	isPast := true
	w.become(fault{evidence: counted, path: func(from, to place) (effect, bool) {
		return effect{lossy: 0.5, forth: from.node == sick, back: from.node == clone, isPast: isPast},
			between(from, to, sick, clone)
	}})
	w.run(10 * time.Second)
	w.onlyEver(causes.OneWay)
	isPast = false
	if found := w.run(15 * time.Second); len(found) != 1 || found[0].Kind != causes.PartialLoss {
		t.Errorf("of loss that lasts: %+v", found)
	}
}

// A repair interrupts the link for a moment, and paths count that as loss until their windows are clean.
func TestASlowLinkThatIsRepairedIsNotLossy(t *testing.T) {
	w := newWorld(t, 8, nil).start()
	all := func(e effect) fault {
		return fault{path: func(from, to place) (effect, bool) { return e, touches(from, to, sick) }}
	}
	w.inject(all(effect{slow: 200 * time.Millisecond}))
	w.run(12 * time.Second)
	w.become(all(effect{lossy: 0.1, forth: true, back: true, isPast: true}))
	w.run(12 * time.Second)
	w.onlyEver(causes.HighLatency)
	w.become(all(effect{lossy: 0.1, forth: true, back: true}))
	if found := w.run(5 * time.Second); len(found) != 1 || found[0].Kind != causes.PartialLoss {
		t.Errorf("of loss that lasts: %+v", found)
	}
}

// Paths of one kind may fail to a few peers only, so that the node's suspect does not take them in.
func TestAPairIsNoFindingBesideItsNodeWithTheSameCause(t *testing.T) {
	w := startWithEvidence(t, 8)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		isSpared := from == place{sick, mesh.Host} && to.node > 1
		return effect{fails: onlyBig, size: 1404}, touches(from, to, sick) && !isSpared
	}})
	w.run(20 * time.Second)
	for _, f := range w.seen {
		if len(f.Location.Nodes) != 1 {
			t.Errorf("said: %s", f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing is said")
	}
}

// An agent that loses a quarter of its probes forgets what it found well. If its next rows are lost and the nodes come
// back, all that it is known to have asked fails.
func TestOneRowThatKnowsLittleBlamesNobody(t *testing.T) {
	sweep.Only(t)
	const cutFrom = 32
	late := place{5, mesh.Pod}
	w := newWorld(t, 40, nil)
	w.interval, w.turn = 15*time.Second, 2500*time.Millisecond
	w.start()
	w.run(30 * time.Second)
	cut := fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), from.node < cutFrom != (to.node < cutFrom)
		},
		silent: func(at place) bool { return at.node >= cutFrom },
	}
	w.inject(cut)
	w.run(30 * time.Second)
	cut.unasked = func(from, to place) bool { return from == late && to.node < cutFrom }
	w.faults[0] = cut
	w.run(time.Second)
	w.skip = map[place]bool{late: true}
	w.heal()
	w.run(22 * time.Second)
	w.onlyEver(causes.Partition)
}

func TestRowsThatKnowLittleStillNameTheirNode(t *testing.T) {
	blocked := place{5, mesh.Pod}
	w := newWorld(t, 40, nil)
	w.interval, w.turn = 15*time.Second, 2500*time.Millisecond
	w.start()
	w.run(30 * time.Second)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, false), from == blocked && to.node != from.node
		},
		unasked: func(from, to place) bool { return from == blocked && to.node > 10 },
	})
	if found := w.run(15 * time.Second); len(found) != 1 || found[0].Location.Culprit != w.names[blocked.node] {
		t.Errorf("%+v", found)
	}
}
