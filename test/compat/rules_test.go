//go:build compat

package compat

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
)

// The rules of 2.2.0 subtract what is accepted. Earlier ones do not.
const rules22, rules21, rules20 = "d8eccc70", "52b6aff9", "b57e99d1"

// absent returns a moment in which nodes are in a phase.
func (s *scraped) absent(phase mesh.Phase, nodes ...string) moment {
	m := moment{stopped: map[string]bool{}, withoutNetwork: map[string]bool{}, absences: map[string]mesh.Absence{}}
	for _, node := range nodes {
		m.stopped[node], m.withoutNetwork[node] = phase != mesh.PhaseJoining, phase == mesh.PhaseJoining
		m.absences[node] = mesh.Absence{Phase: phase, Since: s.now}
	}
	return m
}

// wantAlerts has promtool evaluate the rules of a commit, and compares the names of all alerts that ever fired.
func (s *scraped) wantAlerts(commit string, names ...string) {
	s.t.Helper()
	rules, err := tool(root, "git", "show", commit+":deploy/monitoring/netchecker.rules.yml")
	check(s.t, err)
	var text strings.Builder
	fmt.Fprintf(&text, "rule_files: [rules.yml]\nevaluation_interval: %v\ntests:\n- interval: %[1]v\n", scrapeInterval)
	text.WriteString("  input_series:\n")
	for name, samples := range s.samples {
		values := make([]string, s.scrapes)
		for i := range values {
			values[i] = cmp.Or(samples[i], "stale")
		}
		fmt.Fprintf(&text, "  - {series: %q, values: %q}\n", name, strings.Join(values, " "))
	}
	fmt.Fprintf(&text, `  promql_expr_test:
  - expr: group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))
    eval_time: %v
    exp_samples:
`, time.Duration(s.scrapes-1)*scrapeInterval)
	for _, name := range names {
		fmt.Fprintf(&text, "    - {labels: '{alertname=\"NetChecker%s\"}', value: 1}\n", name)
	}
	dir := s.t.TempDir()
	check(s.t, os.WriteFile(filepath.Join(dir, "rules.yml"), []byte(rules), 0o600))
	check(s.t, os.WriteFile(filepath.Join(dir, "test.yml"), []byte(text.String()), 0o600))
	if out, err := tool(dir, "promtool", "test", "rules", "test.yml"); err != nil {
		s.t.Errorf("the rules of %s: %v\n%s", commit, err, out)
	}
}

// reboot keeps nodes absent up to the limits, and then lets them serve for an hour.
func (s *scraped) reboot(nodes ...string) {
	s.run(3*time.Minute, moment{})
	s.run(15*time.Minute, s.absent(mesh.PhaseMaintenance, nodes...))
	s.run(10*time.Minute, s.absent(mesh.PhaseJoining, nodes...))
	s.run(time.Hour, moment{})
}

func TestReleasedRules_IgnoreAbsencesWithOldAgents(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		s := newScraped(t, nodes)
		s.hasOldAgents, s.hasEndpoints, s.pairNodes = true, true, nodes
		s.reboot("node1")
		s.wantAlerts(rules22)
	}
}

// The server has no series for single paths here, as in a large mesh.
func TestReleasedRules_IgnoreAbsencesInEveryRelease(t *testing.T) {
	s := newScraped(t, 12)
	s.reboot("node1", "node5", "node9")
	for _, commit := range []string{rules22, rules21, rules20} {
		s.wantAlerts(commit)
	}
}

func TestReleasedRules_ReportAFaultBesideAnAbsence(t *testing.T) {
	s := newScraped(t, 3)
	m := s.absent(mesh.PhaseLeaving, "node1")
	m.hasBrokenPair, s.pairNodes = true, 3
	s.run(3*time.Minute, m)
	s.wantAlerts(rules22, "PairFailing")
}

func TestReleasedRules_ReportANodePastItsLimit(t *testing.T) {
	s := newScraped(t, 3)
	s.hasEndpoints = true
	s.run(3*time.Minute, moment{})
	m := s.absent(mesh.PhaseMaintenance, "node1")
	s.run(15*time.Minute, m)
	s.run(15*time.Minute, moment{stopped: m.stopped})
	s.wantAlerts(rules22, "PairFailing", "ServiceFailing", "AgentsMissing", "ReportsMissing", "AgentErrors")
}

func TestReleasedRules_ReportThatNoNodeServes(t *testing.T) {
	s := newScraped(t, 2)
	s.run(4*time.Minute, s.absent(mesh.PhaseJoining, "node1", "node2"))
	s.wantAlerts(rules22, "MatrixStale")
}
