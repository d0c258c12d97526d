package diagnose

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

// withTunnelDown returns a world whose one finding says that flannel.1 is down on node3.
func withTunnelDown(t *testing.T, facts map[string]NodeFacts) (*world, Finding) {
	w := startWithEvidence(t, 5)
	w.facts = facts
	w.spoil = func(at place, s *evidence.Snapshot) {
		if at.node == 2 {
			s.Link("flannel.1").Up = false
		}
	}
	w.inject(overlayCut(2))
	found := w.run(30 * time.Second)
	if len(found) != 1 || !strings.Contains(found[0].Title, "flannel.1") {
		t.Fatalf("found %q", sentences("", found))
	}
	return w, found[0]
}

// wantWithout lets time pass, in which one finding must stay open and never state the cause of another.
func (w *world) wantWithout(old *Finding, d time.Duration) (last Finding) {
	w.t.Helper()
	for end := w.now.Add(d); w.now.Before(end); {
		found := w.step(500 * time.Millisecond)
		if len(found) != 1 || found[0].ID != old.ID || found[0].ClosedAt != nil {
			w.t.Fatalf("found %q, want only %s", sentences("", found), old.ID)
		}
		last = found[0]
		hasOldCause := old.Cause != causes.CauseUnknown && last.Cause == old.Cause
		if hasOldCause || strings.Contains(fmt.Sprint(last.Summary, last.Evidence), old.Title) {
			w.t.Fatalf("%v before the end, it states the old cause: %s", end.Sub(w.now), last.Summary)
		}
	}
	return last
}

// handOver gives the world a new tracker, which has only the checkpoint of the old one.
func (w *world) handOver() {
	var saved struct {
		Incidents []Incident
		Norms     Norms
	}
	saved.Incidents, saved.Norms = w.tracker.Incidents(), w.tracker.Norms()
	text, err := json.Marshal(saved)
	if err == nil {
		saved.Incidents, saved.Norms = nil, Norms{}
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.tracker = NewTracker()
	w.tracker.Restore(saved.Incidents, w.now)
	w.tracker.RestoreNorms(saved.Norms, w.now)
}

func TestMachines_AnOpenFindingLosesTheCauseOfAnEarlierOne(t *testing.T) {
	for name, test := range map[string]struct {
		next         NodeFacts
		isServerAway bool
	}{
		"replacement":                  {NodeFacts{Machine: "m2", BootID: "b2"}, false},
		"reboot":                       {NodeFacts{Machine: "m1", BootID: "b2"}, false},
		"replacement without a server": {NodeFacts{Machine: "m2", BootID: "b2"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, old := withTunnelDown(t, map[string]NodeFacts{"node3": {Machine: "m1", BootID: "b1"}})
			if test.isServerAway {
				w.handOver()
			}
			w.facts["node3"], w.spoil = test.next, nil
			w.excuse(mesh.PhaseJoining, 2)
			f := w.wantWithout(&old, 10*time.Second)
			if f.Cause != causes.CauseUnknown || len(f.Evidence)+len(f.Walk) > 0 || f.LastObserved.IsZero() {
				t.Errorf("while it joins: %+v", f)
			}
			w.handOver()
			w.wantWithout(&old, 10*time.Second)
			w.endAbsences()
			if f := w.wantWithout(&old, 20*time.Second); !f.LastObserved.IsZero() {
				t.Errorf("the new machine's fault is not observed: %s", f.Summary)
			}
		})
	}
}

func TestMachines_AHostWithAnotherCardIsANewOne(t *testing.T) {
	w, old := withTunnelDown(t, nil)
	w.spoil = func(at place, s *evidence.Snapshot) {
		if at.node == 2 {
			s.Link("eth0").MAC = evidence.MAC{2, 0, 0, 0, 0xff, 1}
		}
	}
	w.addAgent(place{2, mesh.Host}, 1)
	w.addAgent(place{2, mesh.Pod}, 1)
	w.roster()
	w.wantWithout(&old, 20*time.Second)
}

func TestMachines_ASilentAgentsEvidenceEndsWhenItsSiblingStarts(t *testing.T) {
	w, pod := startWithEvidence(t, 3), place{2, mesh.Pod}
	hasEvidence := func() bool {
		in := Input{View: w.matrix.View(w.now), Now: w.now}
		i, _ := in.View.Find(w.agents[pod].Key)
		packed, _ := w.tracker.standings.Assess(in.standingInput()).EvidenceOf(i)
		return packed != nil
	}
	w.inject(poweredOff(2))
	if w.run(10 * time.Second); !hasEvidence() {
		t.Fatal("a dead node has lost its last snapshot")
	}
	w.addAgent(place{2, mesh.Host}, 1)
	w.roster()
	if w.run(time.Second); hasEvidence() {
		t.Error("the snapshot of the old pod agent counts beside a new host agent")
	}
}

func TestMachines_ASlowCardIsNotThatOfItsSuccessor(t *testing.T) {
	w, speed := newWorld(t, 2, nil), uint32(10_000)
	w.facts = map[string]NodeFacts{"node1": {Machine: "m1"}}
	w.evidence, w.spoil = true, func(at place, s *evidence.Snapshot) {
		if at.node == 0 {
			s.Speeds = []evidence.Speed{{Dev: "eth0", Mbits: speed}}
		}
	}
	w.start().run(6 * time.Second)
	speed = 1000
	found := w.run(15 * time.Second)
	if len(found) != 1 {
		t.Fatalf("found %q", sentences("", found))
	}
	w.facts["node1"] = NodeFacts{Machine: "m2"}
	w.wantWithout(&found[0], 2*time.Second)
	wantSummaries(t, "replaced", w.run(5*time.Second))
}

func TestMachines_AFindingStatesTheRemovalOfItsNode(t *testing.T) {
	w, old := withTunnelDown(t, map[string]NodeFacts{"node3": {Machine: "m1", Pool: "workers"}})
	w.facts["node3"] = NodeFacts{Gone: true}
	w.excuse(mesh.PhaseGone, 2)
	w.run(4 * time.Second)
	f := w.wantWithout(&old, 10*time.Second)
	if f.Title != "No working node has followed the removal of node3" || strings.Contains(f.Check, "node3") {
		t.Errorf("%s\n%s", f.Summary, f.Check)
	}
}
