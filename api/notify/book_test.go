package notify

import (
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

func TestBook_FollowsAcceptance(t *testing.T) {
	b, accepted := book{}, &mesh.AcceptedEntry{Number: 1}
	for i, step := range []struct {
		by    *mesh.AcceptedEntry
		event string
	}{{accepted, ""}, {nil, "opened"}, {nil, ""}, {accepted, "closed"}, {accepted, ""}, {nil, "opened"}} {
		b.compare([]diagnose.Finding{{ID: "id", Key: "key", Accepted: step.by}}, time.Unix(int64(i), 0))
		event := ""
		if e := b["key"]; e != nil && e.isNews() {
			if e.Accepted != step.by {
				t.Errorf("step %d: accepted by %v, want %v", i, e.Accepted, step.by)
			}
			event, e.isKnown = e.event(), true
			finish(b, e)
		}
		if event != step.event {
			t.Errorf("step %d: event %q, want %q", i, event, step.event)
		}
	}
}

func TestBook_OpensLatencyOnceItIsAWarning(t *testing.T) {
	b, open := book{}, []diagnose.Finding{{ID: "a", Key: "a", Kind: causes.HighLatency, Severity: causes.Info}}
	b.compare(open, time.Unix(1, 0))
	if len(b) != 0 {
		t.Error("routine load is sent")
	}
	open[0].Severity = causes.Warning
	b.compare(open, time.Unix(2, 0))
	if e := b["a"]; e == nil || !e.isNews() || e.event() != "opened" {
		t.Errorf("the warning is not sent: %+v", e)
	}
}
