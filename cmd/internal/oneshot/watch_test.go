package oneshot

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

func second(n int) time.Time { return time.Unix(int64(3600+n), 0).UTC() }

// page is the history up to a second. A change is "SECOND SOURCE DESTINATION STATE".
func page(t *testing.T, kept, until int, changes ...string) *historyPage {
	t.Helper()
	var list []string
	for _, text := range changes {
		var at int
		var from, to, state string
		fmt.Sscan(text, &at, &from, &to, &state)
		list = append(list, fmt.Sprintf(`{"at": %q, "source": %q, "destination": %q, "path": "pod-to-pod", `+
			`"state": %q, "probes": {"udp": {"state": %[4]q}}}`, second(at).Format(time.RFC3339), from, to, state))
	}
	p := &historyPage{Since: second(0), Until: second(until)}
	p.Kept.Since = second(kept)
	if err := json.Unmarshal([]byte("["+strings.Join(list, ",")+"]"), &p.Changes); err != nil {
		t.Fatal(err)
	}
	return p
}

func wantInterruptions(t *testing.T, w *watcher, status Status, want ...string) {
	t.Helper()
	var got []string
	for _, i := range w.interruptions() {
		got = append(got, i.String())
	}
	if c := w.check(); !slices.Equal(got, want) || c.Status != status {
		t.Errorf("got %s (%s) with %q, want %s with %q", c.Status, c.Message, got, status, want)
	}
}

func TestWatcher_ReportsShortOutagesOnce(t *testing.T) {
	w, nodes := newWatcher(), &nodeSet{}
	w.add(page(t, 0, 12, "10 a b failing", "11 b a degraded"), nodes)
	w.add(page(t, 0, 14, "10 a b failing", "11 b a degraded", "12 a b ok", "13 b a ok"), nodes)
	w.add(page(t, 0, 60, "10 a b failing", "12 a b ok", "50 a b failing"), nodes)
	wantInterruptions(t, w, Failed,
		"01:00:10 UTC for 3s: Packets were lost on 2 paths, first from a to b (pod-to-pod).",
		"01:00:50 UTC to the end: Packets were lost on 1 path, first from a to b (pod-to-pod).")
}

func TestWatcher_ExcusesADrainedNode(t *testing.T) {
	w := newWatcher()
	w.add(page(t, 0, 40, "10 a b failing", "30 a b ok"), &nodeSet{cordoned: []string{"b"}})
	wantInterruptions(t, w, Passed,
		"01:00:10 UTC for 20s, planned: Packets were lost on 1 path, first from a to b (pod-to-pod).")
	w.add(page(t, 0, 600, "500 a b failing", "501 a b ok"), &nodeSet{})
	if c := w.check(); c.Status != Failed {
		t.Errorf("an outage long after the drain: %+v", c)
	}
}

func TestWatcher_BlamesANodeThatItsUpgradeBroke(t *testing.T) {
	w, f := newWatcher(), finding(causes.OverlayBroken, causes.VXLANPortBlocked, "b")
	f.ID, f.Since = "1", second(10)
	drained, back := page(t, 0, 20, "10 a b failing"), page(t, 0, 300, "290 a b ok")
	drained.Findings = []diagnose.Finding{f}
	w.add(drained, &nodeSet{cordoned: []string{"b"}})
	wantInterruptions(t, w, Passed, "01:00:10 UTC to the end, planned: It is broken.")
	f.ClosedAt = new(second(295))
	back.Findings = []diagnose.Finding{f}
	w.add(back, &nodeSet{})
	wantInterruptions(t, w, Failed, "01:00:10 UTC for 4m45s: It is broken.")
}

func TestWatcher_FilteredPingExcusesNoOutage(t *testing.T) {
	w, p := newWatcher(), page(t, 0, 40, "10 a b failing", "12 a b ok")
	p.Findings = []diagnose.Finding{filteredPing()}
	p.Findings[0].Since = second(0)
	if w.add(p, &nodeSet{}); w.check().Status != Failed {
		t.Errorf("got %+v", w.check())
	}
}

func TestWatcher_FollowsAFindingToAnotherServer(t *testing.T) {
	w, f := newWatcher(), finding(causes.OverlayBroken, causes.VXLANPortBlocked, "b")
	first, next := page(t, 0, 20, "10 a b failing"), page(t, 0, 40, "30 a b ok")
	f.ID, f.Since = "1", second(10)
	first.Findings = []diagnose.Finding{f}
	f.ID, f.Since, f.ClosedAt = "2", second(11), new(second(35))
	next.Findings = []diagnose.Finding{f}
	w.add(first, &nodeSet{})
	w.add(next, &nodeSet{})
	wantInterruptions(t, w, Failed, "01:00:10 UTC for 25s: It is broken.")
}

func TestWatcher_CannotTellAfterAGap(t *testing.T) {
	w := newWatcher()
	w.add(page(t, 0, 20), &nodeSet{})
	w.add(page(t, 50, 60), &nodeSet{})
	wantInterruptions(t, w, Unknown)
}
