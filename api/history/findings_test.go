package history

import (
	"testing"
	"time"

	"netchecker/api/store"
	"netchecker/mesh/diagnose"
)

func TestContinue_KeepsOneEntryThroughRestartsAndANewID(t *testing.T) {
	w, log := newWorld(t, 2), &store.MemoryLog{}
	began := w.now
	for _, tt := range []struct{ id, oldID string }{{"a", ""}, {"a", ""}, {"b", "a"}, {"b", ""}} {
		h, _ := open(t, log)
		f := diagnose.Finding{ID: tt.id}
		h.Continue(f, tt.oldID, w.now)
		w.pass(time.Second)
		h.Record(w.view(), []diagnose.Finding{f}, w.now)
		if got := h.FindingsSince(began, began); len(got) != 1 || got[0].ID != tt.id || got[0].ClosedAt != nil {
			t.Errorf("%+v: %+v", tt, got)
		}
	}
}
