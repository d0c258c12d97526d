//go:build lab

package e2e

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"netchecker/api/wire"
	"netchecker/test/lab/cluster"
)

// ledger is what the server has acknowledged, and must have whatever happens to it. The test posts reports of its own,
// since agents would replace a lost one within seconds.
type ledger struct {
	c     *cluster.Cluster
	since time.Time
	// reports counts the reports; each carries its number as its uptime.
	reports uint64
	// findings are the IDs of all that the history has listed.
	findings []string
}

const ledgerPod = "endurance"

// report posts the next report, which must be answered with a status.
func (l *ledger) report(t *testing.T, want int) {
	t.Helper()
	l.reports++
	r := &wire.Report{PodName: ledgerPod, ReportInterval: 600, HostDate: time.Now(), Uptime: l.reports}
	if status, err := l.c.PostReport(t.Context(), r, l.reports); err != nil || status != want {
		t.Errorf("report %d: status %d, %v; want %d", l.reports, status, err, want)
	}
}

// checkReport fails the test if the server does not have the last report.
func (l *ledger) checkReport(t *testing.T) {
	t.Helper()
	var kept wire.Report
	if l.get(t, "/api/v1/agents/"+ledgerPod, &kept); kept.Uptime != l.reports {
		t.Errorf("report %d was acknowledged, the server has %d", l.reports, kept.Uptime)
	}
}

// checkFindings fails the test if the history lacks a finding that it has listed before.
func (l *ledger) checkFindings(t *testing.T) {
	t.Helper()
	var kept struct{ Findings []finding }
	l.get(t, "/api/v1/findings?since="+l.since.UTC().Format(time.RFC3339), &kept)
	var ids []string
	for _, f := range kept.Findings {
		ids = append(ids, f.ID)
	}
	for _, id := range l.findings {
		if !slices.Contains(ids, id) {
			t.Errorf("the history has lost finding %s", id)
		}
	}
	l.findings = ids
}

func (l *ledger) get(t *testing.T, path string, answer any) {
	t.Helper()
	status, body, err := l.c.Get(t.Context(), path)
	if err == nil {
		err = json.Unmarshal(body, answer)
	}
	if err != nil || status != http.StatusOK {
		t.Errorf("%s: status %d, %v: %.200s", path, status, err, body)
	}
}
