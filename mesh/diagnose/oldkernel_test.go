package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/support/long"
)

// tunnelClosed loses what the tunnel carries to the sick node.
func tunnelClosed(from, to place) (effect, bool) {
	return dies(to.node == sick, from.node == sick), touches(from, to, sick) && kindIs(from, to, pp, hp)
}

func TestFindings_FailedLookupIsNoMissingRoute(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(s *evidence.Snapshot){
		"links out of time": func(s *evidence.Snapshot) {
			s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "cni0" })
			s.Missing = []evidence.Missing{{Part: "links", Why: "out of time"}}
			for i := range s.Answers { // the answer of an agent that finds no incoming interface
				s.Answers[i] = evidence.Answer{Question: s.Answers[i].Question, Errno: evidence.ErrnoNoRoute}
			}
		},
		"routes out of time": func(s *evidence.Snapshot) {
			s.Answers, s.Lookups = nil, nil
			dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "flannel.1" })
			s.Missing = []evidence.Missing{{Part: "lookups", Why: "out of time"}, {Part: "routes", Why: "out of time"}}
		},
		"no memory for the answer": func(s *evidence.Snapshot) {
			for i := range s.Answers {
				s.Answers[i] = evidence.Answer{Question: s.Answers[i].Question, Errno: 105}
			}
			for i := range s.Lookups {
				s.Lookups[i] = evidence.Lookup{Dst: s.Lookups[i].Dst, Err: probe.CodeNoBuffers}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := one(t, fault{path: tunnelClosed}, func(w *world) {
				w.spoil = func(at place, s *evidence.Snapshot) {
					if len(w.faults) > 0 && at.node != sick {
						// The questions about healthy paths come later.
						s.Answers = slices.DeleteFunc(s.Answers, func(a evidence.Answer) bool {
							return a.Destination != podAddr(sick)
						})
						spoil(s)
					}
				}
			})
			if strings.Contains(f.Summary, "no route") || f.Cause != causes.CauseUnknown &&
				f.Cause != causes.VXLANPortBlocked {
				t.Errorf("%s: %s", f.Cause, f.Summary)
			}
		})
	}
}

// An old kernel counts the drops in FORWARD as it does those in INPUT. Only the tunnel's counters tell them apart.
func TestFindings_ForwardDropsProveNoInputFilter(t *testing.T) {
	t.Parallel()
	for received, isInInput := range map[uint64]bool{0: true, 230: false} {
		w := startWithEvidence(t, 6)
		w.inject(fault{path: tunnelClosed, evidence: onSick(func(s *evidence.Snapshot) {
			s.Link("flannel.1").RX.Packets = received
			vanish(s, 230)
		})})
		found := w.run(20 * time.Second)
		if len(found) != 1 || (conclusion(&found[0]) == "node3 arrival") != isInInput {
			t.Errorf("%d packets leave the tunnel: %+v", received, found)
		}
	}
}

// An old kernel counts a pod's probes as undelivered when FORWARD drops them, and its tunnel then gets no replies.
func TestFindings_ForwardDropsAtTheSourceProveNoBlockedTunnel(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 5)
	w.holdsBack = true
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return dies(from.node == sick, to.node == sick), touches(from, to, sick) && kindIs(from, to, pp)
		},
		evidence: onSick(func(s *evidence.Snapshot) { vanish(s, 230) }),
	})
	if found := w.run(20 * time.Second); len(found) != 1 || !strings.Contains(found[0].Detail, "never leave it") {
		t.Errorf("found %+v", found)
	}
	for _, f := range w.seen {
		if f.Cause == causes.VXLANPortBlocked {
			t.Error(f.Summary)
		}
	}
}

func TestExperiments_AreRepeatedWithGrowingPausesUntilOneIsClear(t *testing.T) {
	long.Only(t)
	t.Parallel()
	w := busyWorld(t, 5, func(w *world) { w.usesMarks = true })
	w.inject(tunnelLost(0, nil))
	if found := w.run(100 * time.Second); len(found) != 1 || conclusionOf(&found[0]) != nil || len(w.trials) != 6 {
		t.Fatalf("after %d experiments, want 4 at once and 2 after pauses: %+v", len(w.trials), found)
	}
	w.usesMarks = false
	if found := w.run(time.Minute); len(found) != 1 || !strings.Contains(found[0].Detail, "never reach node3") {
		t.Errorf("afterwards: %+v", found)
	}
}
