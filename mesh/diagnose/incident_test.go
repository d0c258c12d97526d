package diagnose

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// storedIncidents returns those of the tracker as another server reads them.
func (w *world) storedIncidents() (read []Incident) {
	w.t.Helper()
	stored, err := json.Marshal(w.tracker.Incidents())
	if err == nil {
		err = json.Unmarshal(stored, &read)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return read
}

// oneAfter returns the only finding after some seconds.
func (w *world) oneAfter(seconds int) Finding {
	w.t.Helper()
	found := w.seconds(seconds)
	if len(found) != 1 {
		w.t.Fatalf("got %d findings, want 1: %+v", len(found), found)
	}
	return found[0]
}

func wantIdentity(t *testing.T, got, want Finding) {
	t.Helper()
	if got.ID != want.ID || got.Key != want.Key || !got.Since.Equal(want.Since) || got.ClosedAt != nil {
		t.Errorf("%s since %v (%s) is not %s since %v (%s)",
			got.ID, got.Since, got.Title, want.ID, want.Since, want.Title)
	}
}

func TestIncident_KeepsItsAlertWhileItsPlaceBecomesClearer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 6, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) { return dies(true, true), between(from, to, 1, 2) }})
	pair := w.oneAfter(10)
	w.faults = append(w.faults, poweredOff(2))
	node := w.oneAfter(20)
	wantIdentity(t, node, pair)
	if node.Kind != causes.NodeDown || node.Alert != pair.Alert {
		t.Errorf("%s has the labels %v, and had %v", node.Kind, node.Alert, pair.Alert)
	}
}

func TestIncident_AlertsAgainWhenItLaterSpreads(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 12, nil).start()
	w.inject(overlayCut(2))
	one := w.oneAfter(40)
	w.faults = append(w.faults, overlayCut(0, 1, 3))
	many := w.oneAfter(20)
	wantIdentity(t, many, one)
	if len(many.Location.Nodes) != 4 || many.Alert.Node != "" {
		t.Errorf("the fault of %v has the labels %v", many.Location.Nodes, many.Alert)
	}
}

func TestIncident_MergesIntoTheOldest(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 12, nil).start()
	w.inject(overlayCut(2))
	oldest := w.oneAfter(330) // the next node is then a fault of its own
	w.faults = append(w.faults, overlayCut(0))
	w.seconds(15)
	w.faults = append(w.faults, overlayCut(1, 3))
	for range 20 {
		if i := slices.IndexFunc(w.seconds(1), func(f Finding) bool { return f.MergedInto == oldest.ID }); i >= 0 {
			wantIdentity(t, w.oneAfter(5), oldest)
			return
		}
	}
	t.Error("no finding was merged")
}

func TestIncident_OutlastsAFaultThatHidesIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 5, nil).start()
	noTCP := fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, code: probe.CodeTimeout, forth: true}, to.node == 2 && from.node != 2
	}}
	w.inject(noTCP)
	before := w.oneAfter(60)
	w.faults = []fault{poweredOff(2)}
	if found := w.seconds(60); len(found) != 2 || found[1].ID != before.ID || found[1].LastObserved.IsZero() {
		t.Fatalf("while the node is down: %+v", found)
	}
	w.faults = []fault{noTCP}
	wantIdentity(t, w.oneAfter(40), before)
}

func TestIncident_OpensWhileOneOfItsNodesFlaps(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 20, nil)
	w.services = true
	isHit := func(at place) bool { return at.node < 8 || at.node == 8 && w.now.Unix()/2%2 == 0 }
	w.start().inject(who(isHit).fails("udp", probe.CodeTimeout, ""))
	first := w.oneAfter(30)
	wantIdentity(t, w.oneAfter(31), first)
}

func TestAdopt_GivesTwoServersOneIdentity(t *testing.T) {
	t.Parallel()
	for _, ahead := range []int{0, 20} { // seconds for which the follower has had a finding of its own
		w := newWorld(t, 5, nil).start()
		w.inject(overlayCut(2))
		w.oneAfter(20)
		stored := w.storedIncidents()
		stored[0].ID, stored[0].Key, stored[0].Labels.Kind = "id", "key", causes.OneWay
		w.tracker = NewTracker()
		w.seconds(ahead)
		w.tracker.Adopt(stored)
		if f := w.oneAfter(20); f.ID != "id" || f.Key != "key" || f.Alert.Kind != causes.OneWay {
			t.Errorf("the follower has %s, %s and %v", f.ID, f.Key, f.Alert)
		}
		w.heal()
		w.seconds(20)
		w.tracker.Restore(stored, w.now)
		wantSummaries(t, "a checkpoint from before the repair", w.seconds(1))
	}
}

func TestRestore_ClosesWhatCannotBeObserved(t *testing.T) {
	t.Parallel()
	before := newWorld(t, 4, nil).start()
	before.inject(poweredOff(3))
	down := before.oneAfter(20)
	stored := before.storedIncidents()
	stored[0].Observed = stored[0].Observed.Add(-72 * time.Hour)

	hosts := newWorld(t, 3, nil).start()
	hosts.tracker.Restore(append(stored, stored[0], Incident{}), hosts.now)
	restored := hosts.oneAfter(590)
	wantIdentity(t, restored, down)
	if day := stored[0].Observed.UTC().Format(time.DateOnly); !strings.Contains(restored.Detail, day) {
		t.Errorf("%q lacks the day %s", restored.Detail, day)
	}
	for i := 0; i < 14 && restored.ClosedAt == nil; i++ {
		restored = hosts.oneAfter(1)
	}
	if restored.LastObserved.IsZero() {
		t.Error("its close looks like a repair")
	}
	wantSummaries(t, "ten minutes later", hosts.seconds(1))

	cluster := newWorld(t, 3, nil).start()
	cluster.facts = map[string]NodeFacts{"node1": {}, "node2": {}, "node3": {}}
	cluster.tracker.Restore(stored, cluster.now)
	wantSummaries(t, "the Node was deleted", cluster.seconds(5))
}

func TestRestore_KeepsAnAcceptedFinding(t *testing.T) {
	t.Parallel()
	for _, kind := range []causes.Kind{causes.Partition, causes.OverlayBroken} {
		w := startAccepting(t, entryFor(kind, "node4"))
		before := w.wantAccepted([]fault{overlayCut(3)}, 1)[0]
		stored := w.storedIncidents()
		w.tracker = NewTracker()
		w.tracker.Restore(stored, w.now)
		w.tracker.Accept([]accept.Entry{entryFor(kind, "node4")})
		for range 30 {
			f := w.oneAfter(1)
			if wantIdentity(t, f, before); f.Accepted == nil {
				t.Fatalf("%s is no longer accepted", kind)
			}
		}
		w.heal()
		wantSummaries(t, "repaired", w.seconds(10))
	}
}

func TestRestore_GivesAnotherFaultItsOwnIncident(t *testing.T) {
	t.Parallel()
	split := func(rack int) fault {
		return fault{path: func(from, to place) (effect, bool) {
			return dies(true, true), from.node/2 == rack != (to.node/2 == rack)
		}}
	}
	for _, faults := range [][2]fault{{overlayCut(0, 1, 2, 3, 4, 5), poweredOff(4)}, {split(1), split(2)}} {
		w := newWorld(t, 6, nil).start()
		w.inject(faults[0])
		before, stored := w.oneAfter(40), w.storedIncidents()
		w.tracker = NewTracker()
		w.tracker.Restore(stored, w.now)
		w.inject(faults[1])
		if after := w.oneAfter(40); after.ID == before.ID {
			t.Errorf("%q has the ID of %q", after.Title, before.Title)
		}
	}
}
