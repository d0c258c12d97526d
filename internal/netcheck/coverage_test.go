package netcheck

import (
	"net/http"
	"strings"
	"testing"

	"netchecker/mesh/coverage"
)

func TestCheck_IsNotOKWhileCoverageIsIncomplete(t *testing.T) {
	blocking := coverage.Gap{Kind: coverage.Network, Blocking: true, Summary: "No host agent.", Remedy: "Label it."}
	shown := coverage.Gap{Kind: coverage.RBAC, Summary: "No Events.", Remedy: "Allow them."}
	for name, tt := range map[string]struct {
		report       coverage.Report
		broken       bool
		exit, status int
		line         string
		// state is that of the matrix as JSON, and text a part of it as text.
		state, text string
	}{
		"blocking": {coverage.Report{State: coverage.Incomplete, Gaps: []coverage.Gap{blocking, shown}}, false,
			1, 500, "unknown: No host agent. Label it.\n", "unknown", "NOT WATCHED  No host agent.\n  Label it.\n"},
		"pending": {coverage.Report{State: coverage.Pending}, false,
			1, 500, "unknown: not all networks", "unknown", "UNKNOWN  "},
		"shown only": {coverage.Report{State: coverage.Complete, Gaps: []coverage.Gap{shown}}, false,
			0, 200, "ok: 30 paths between 3 nodes\n", "ok", "LIMITED  No Events.\n  Allow them.\n"},
		"a fault comes first": {coverage.Report{State: coverage.Incomplete, Gaps: []coverage.Gap{blocking}}, true,
			2, 400, "failing: ", "failing", "NOT WATCHED"},
	} {
		w := newWorld(t)
		w.coverage.Store(&tt.report)
		w.pass(tt.broken)
		if exit, out := w.types("check"); exit != tt.exit || !strings.HasPrefix(out, tt.line) {
			t.Errorf("%s: check exits with %d: %s", name, exit, out)
		}
		res, err := http.Get(w.url + "/api/v1/connectivity_check?matrix=true")
		if err != nil {
			t.Fatal(err)
		}
		if res.Body.Close(); res.StatusCode != tt.status {
			t.Errorf("%s: connectivity_check answers %d, want %d", name, res.StatusCode, tt.status)
		}
		if _, out := w.types("matrix"); !strings.Contains(out, tt.text) {
			t.Errorf("%s: the matrix lacks %q:\n%s", name, tt.text, out)
		}
		_, out := w.types("matrix", "-o", "json", "--detail", "full")
		if out = strings.Join(strings.Fields(out), ""); !strings.Contains(out, `"state":"`+tt.state+`","verdict"`) ||
			!strings.Contains(out, `"coverage":{"state":"`+string(tt.report.State)) {
			t.Errorf("%s: want state %s and coverage %s:\n%s", name, tt.state, tt.report.State, out)
		}
	}
}

func TestMatrix_FoldsWhatNeedsNoActionIntoOneLine(t *testing.T) {
	w := newWorld(t)
	w.coverage.Store(&coverage.Report{
		State:     coverage.Complete,
		Gaps:      []coverage.Gap{{IsRoutine: true, Summary: "No pings.", Remedy: "Allow them."}},
		Notes:     []coverage.Note{{Summary: "No ingress.", Setting: "a value"}},
		NodePorts: coverage.NoNodePort("there is none"),
	})
	w.pass(false)
	const line = "\n\nNOTE  3 limits of the checks need no action; for the list, run: netcheck matrix --detail full\n\n"
	if _, out := w.types("matrix"); !strings.Contains(out, line+"PATHS") || strings.Contains(out, "LIMITED") {
		t.Errorf("want one line above the counts:\n%s", out)
	}
	const list = "LIMITED  No pings.\n  Allow them.\n\nNOTE  NodePorts are not checked: there is none.\n" +
		"NOTE  No ingress. To add it: a value.\n"
	if _, out := w.types("matrix", "--detail", "full"); !strings.Contains(out, list) {
		t.Errorf("want the list:\n%s", out)
	}
}

func TestMatrix_NamesASecondNetwork(t *testing.T) {
	w := newWorld(t)
	w.coverage.Store(&coverage.Report{
		State: coverage.Complete,
		Gaps:  []coverage.Gap{{IsRoutine: true, Summary: "No pings.", Remedy: "Allow them."}},
		Notes: []coverage.Note{{Subject: coverage.SecondNetwork, Summary: "Only the host network storage is checked."}},
	})
	w.pass(false)
	const want = "NOTE  Only the host network storage is checked.\nNOTE  1 limit of the checks needs no action"
	if _, out := w.types("matrix"); !strings.Contains(out, want) {
		t.Errorf("want the network above the folded limits:\n%s", out)
	}
}
