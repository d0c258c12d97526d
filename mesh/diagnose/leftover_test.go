package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// follow holds a round each second, and returns the open findings of the last.
func (w *world) follow(d time.Duration) (open []Finding) {
	for range d / time.Second {
		open = slices.DeleteFunc(w.step(time.Second), func(f Finding) bool { return f.ClosedAt != nil })
	}
	return open
}

func (w *world) isOn(on, period time.Duration) bool { return w.now.Sub(w.since)%period < on }

func startProbingServices(t *testing.T, nodes int) *world {
	w := newWorld(t, nodes, nil)
	w.services = true
	return w.start()
}

func TestLeftover_IsCriticalForASilentNodeThatIsNotReady(t *testing.T) {
	for isNotReady, want := range map[bool]causes.Severity{false: causes.Warning, true: causes.Critical} {
		w := startProbingServices(t, 5)
		w.lacksRules, w.facts = true, map[string]NodeFacts{"node3": {NotReady: isNotReady}}
		w.inject(fault{silent: thirdNode})
		open := w.follow(135 * time.Second)
		if len(open) != 1 || open[0].Severity != want || strings.Contains(open[0].Detail, "NotReady") != isNotReady {
			t.Errorf("NotReady is %t: found %q, want one that is %s", isNotReady, sentences("", open), want)
		}
	}
}

func TestLeftover_AlertsWithoutAnyRule(t *testing.T) {
	for title, f := range map[string]fault{
		"Probes from or to node3 fail":           overlayCut(2),
		"Requests to dns fail on node3":          who(thirdNode).fails("dns", probe.CodeTimeout, ""),
		"Requests to server fail on 5 nodes":     who(everybody).fails("server-vip", probe.CodeRefused, ""),
		"Results of agents are missing on node3": {silent: thirdNode},
	} {
		w := startProbingServices(t, 5)
		w.lacksRules = true
		w.inject(f)
		if open := w.follow(45 * time.Second); len(open) > 0 {
			t.Errorf("%s: a finding before two minutes: %s", title, open[0].Title)
		}
		if got := w.tracker.Acceptance().Leftover.Summary; !strings.HasPrefix(got, title) {
			t.Errorf("the verdict shows %q, want %q", got, title)
		}
		open := w.follow(90 * time.Second)
		if len(open) != 1 || !open[0].Counts() || open[0].Title != title {
			t.Fatalf("found %q, want %q", sentences("", open), title)
		}
		t.Log(open[0].Headline())

		incidents, norms := w.tracker.Incidents(), w.tracker.Norms()
		w.tracker = NewTracker()
		w.tracker.Restore(incidents, w.now)
		w.tracker.RestoreNorms(norms, w.now)
		if again := w.follow(90 * time.Second); len(again) != 1 || again[0].ID != open[0].ID {
			t.Errorf("%s: after a restart: %q", title, sentences("", again))
		}
		w.heal()
		if open := w.follow(10 * time.Second); len(open) > 0 || w.tracker.Acceptance().Leftover.Summary != "" {
			t.Errorf("%s: outlasts its repair", title)
		}
	}
}

func TestLeftover_ItsEntryAcceptsNoFurtherNode(t *testing.T) {
	w := startProbingServices(t, 5)
	w.lacksRules = true
	w.inject(who(thirdNode).fails("dns", probe.CodeTimeout, ""))
	w.tracker.Accept(w.follow(130 * time.Second)[0].Entries(w.n))
	if open := w.follow(time.Second); open[0].Counts() || w.tracker.Acceptance().Leftover.Summary != "" {
		t.Fatalf("not accepted: %+v", w.tracker.Acceptance())
	}
	w.faults = append(w.faults, who(everybody).fails("dns", probe.CodeTimeout, ""))
	if open := w.follow(30 * time.Second); len(open) != 1 || !open[0].Counts() {
		t.Errorf("found %q", sentences("", open))
	}
}

func TestLeftover_ItsEntryAcceptsNothingElseOfItsTopic(t *testing.T) {
	failing := func(name string) fault { return who(thirdNode).fails(name, probe.CodeTimeout, "") }
	for name, faults := range map[string][2]fault{
		"another protocol": {failing("dns-vip-tcp"), failing("dns")},
		"another node":     {overlayCut(0), overlayCut(3)},
	} {
		w := startProbingServices(t, 5)
		w.lacksRules = true
		w.inject(faults[0])
		w.tracker.Accept(w.follow(140 * time.Second)[0].Entries(w.n))
		if open := w.follow(5 * time.Second); open[0].Counts() {
			t.Fatalf("%s: not accepted: %+v", name, w.tracker.Acceptance())
		}
		w.faults = append(w.faults, faults[1])
		w.wantAlertAfter(time.Minute, name)
	}
}

func (w *world) wantAlertAfter(d time.Duration, name string) {
	w.t.Helper()
	if open := w.follow(d); !slices.ContainsFunc(open, func(f Finding) bool { return f.Counts() }) {
		w.t.Errorf("%s: no alert among %q", name, sentences("", open))
	}
}

func TestLeftover_AnAcceptedOutageExcusesNoSilence(t *testing.T) {
	w := startProbingServices(t, 5)
	w.inject(overlayCut(2))
	w.tracker.Accept(w.follow(time.Minute)[0].Entries(w.n))
	w.follow(5 * time.Second)
	w.lacksRules = true
	w.faults = append(w.faults, fault{silent: thirdNode, began: w.now})
	w.wantAlertAfter(3*time.Minute, "silent agents")
}

func TestLeftover_DetachedPodsExcuseOnlyTheSilenceThatTheyCause(t *testing.T) {
	pod, host := place{2, mesh.Pod}, place{2, mesh.Host}
	detached := func(from, to place) (effect, bool) { return dies(true, true), from == pod || to == pod }
	for name, tt := range map[string]struct{ first, later []place }{
		"nothing else":    {[]place{pod}, nil},
		"the host agent":  {[]place{pod}, []place{host}},
		"a later silence": {nil, []place{pod}},
	} {
		w := newWorld(t, 5, nil).start()
		w.inject(fault{path: detached, silent: func(at place) bool { return slices.Contains(tt.first, at) }})
		w.tracker.Accept(w.follow(time.Minute)[0].Entries(w.n))
		open := w.follow(3 * time.Minute)
		if len(open) != 1 || open[0].Kind != causes.PodAttachmentBroken || open[0].Counts() {
			t.Fatalf("%s: found %q, want only the accepted finding", name, sentences("", open))
		}
		w.matrix.SetAcceptance(w.tracker.Acceptance())
		if state := w.matrix.View(w.now).State(); state != probe.OK {
			t.Errorf("%s: the state is %v", name, state)
		}
		if tt.later != nil {
			isSilent := func(at place) bool { return slices.Contains(tt.later, at) }
			w.faults = append(w.faults, fault{silent: isSilent, began: w.now})
			w.wantAlertAfter(3*time.Minute, name)
		}
	}
}

func TestLeftover_AnAcceptedSelfCheckExcusesNoOutage(t *testing.T) {
	closedPorts := fault{path: func(from, to place) (effect, bool) {
		return effect{fails: notPing, forth: true}, to.node == 2 && from.node != 2
	}}
	for name, outage := range map[string]fault{"overlay": overlayCut(2), "closed ports": closedPorts} {
		w := newWorld(t, 5, nil).start()
		w.inject(starvedThirdNode)
		var entries []accept.Entry
		for _, f := range w.follow(time.Minute) {
			entries = append(entries, f.Entries(w.n)...)
		}
		w.tracker.Accept(entries)
		outage.began = w.now
		w.faults = append(w.faults, outage)
		w.wantAlertAfter(4*time.Minute, name)
	}
}

func TestLeftover_DNSThatComesAndGoesIsOneAlert(t *testing.T) {
	inLossyWorld(t, "5 s of 20", func(w *lossyWorld) bool {
		began, alerts := time.Now(), map[string]bool{}
		w.lose(func(_ place, name string) bool {
			return strings.HasPrefix(name, "dns") && time.Since(began)%(20*time.Second) < 5*time.Second
		})
		for time.Since(began) < 6*time.Minute {
			open, state := w.judge()
			for _, f := range open {
				alerts[fmt.Sprint(f.ID, f.AlertLabels())] = true
			}
			age := time.Since(began)
			if age > time.Minute && state == probe.OK || age > 3*time.Minute && len(open) == 0 {
				return false
			}
		}
		return len(alerts) == 1
	})
}

// Each fault is named at once, and ends before its finding could alert.
func TestLeftover_ShortNamedFaultsAlertByTheirOwnFinding(t *testing.T) {
	// A fault that reaches the next node at once, or while the last finding is held, continues that finding.
	for pause, want := range map[time.Duration]int{20 * time.Second: 1, 35 * time.Second: 3, 75 * time.Second: 5} {
		w := startProbingServices(t, 5)
		openFor, hasAlerted := map[string]time.Duration{}, false
		isNamed := map[string]bool{}
		watch := func(d time.Duration) {
			for range d / time.Second {
				for _, f := range w.follow(time.Second) {
					if f.Kind == causes.Unexplained {
						t.Fatalf("pauses of %v: %s", pause, f.Headline())
					}
					isNamed[f.Location.Culprit] = true
					openFor[f.ID] += time.Second
					hasAlerted = hasAlerted || openFor[f.ID] >= 45*time.Second
				}
			}
		}
		for i := range 5 {
			w.inject(overlayCut(i))
			watch(15 * time.Second)
			w.heal()
			watch(pause)
		}
		if len(isNamed) != 5 || len(openFor) != want || !hasAlerted {
			t.Errorf("pauses of %v: the findings named %v, and were open for %v", pause, isNamed, openFor)
		}
		if open := w.follow(time.Minute); len(open) > 0 {
			t.Errorf("pauses of %v: %s outlasts its repair", pause, open[0].Title)
		}
	}
}

func TestTracker_AFlappingNodeFreezesNoFinding(t *testing.T) {
	for _, flap := range []time.Duration{2 * time.Second, 7 * time.Second} {
		w := startProbingServices(t, 12)
		isHit := who(func(at place) bool {
			hasSpread := w.now.Sub(w.since) > 30*time.Second
			return at.node == 0 || hasSpread && (at.node < 7 || at.node == 7 && w.isOn(flap, 2*flap))
		})
		w.inject(isHit.fails("dns", probe.CodeTimeout, ""))
		open := w.follow(time.Minute)
		if len(open) != 1 || open[0].Severity != causes.Critical || len(open[0].Location.Nodes) < 7 {
			t.Errorf("flapping every %v: %q", flap, sentences("", open))
		}
	}
}

func TestTracker_AnEscalationWaitsForNoRecovery(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	agent := place{2, mesh.Pod}
	w.inject(fault{
		path: func(_, to place) (effect, bool) {
			return effect{fails: notPing, code: probe.CodeRefused, forth: true}, to == agent
		},
		silent: func(at place) bool { return at == agent },
	})
	if open := w.follow(30 * time.Second); len(open) != 1 || open[0].Kind != causes.AgentDown {
		t.Fatalf("found %q", sentences("", open))
	}
	w.faults = append(w.faults, fault{
		path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, 2) },
		silent: thirdNode, began: w.now,
	})
	if open := w.follow(6 * time.Second); len(open) != 1 || open[0].Severity != causes.Critical {
		t.Errorf("6 s after the node died: %q", sentences("", open))
	}
}

var starvedThirdNode = fault{doubt: func(at place) probe.Doubt {
	if thirdNode(at) {
		return probe.DoubtLag
	}
	return 0
}}

func TestLeftover_AnInfoStandsForNoOutage(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(overlayCut(2), starvedThirdNode)
	if open := w.follow(6 * time.Minute); len(open) < 2 || !open[0].Counts() {
		t.Errorf("found %q, want an alert beside the failed self-check", sentences("", open))
	}
}

func TestLeftover_ABareEntryAcceptsNoService(t *testing.T) {
	w := startProbingServices(t, 5)
	w.lacksRules = true
	w.tracker.Accept([]accept.Entry{{Kinds: []causes.Kind{causes.Unexplained}}})
	w.inject(who(everybody).fails("dns", probe.CodeTimeout, ""))
	if open := w.follow(130 * time.Second); len(open) != 1 || !open[0].Counts() {
		t.Errorf("found %q", sentences("", open))
	}
}
