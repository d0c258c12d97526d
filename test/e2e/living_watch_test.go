//go:build lab

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"netchecker/test/lab/cluster"
)

// unlisted stands for the phase of a node that the matrix does not have.
const unlisted = "unlisted"

// reading is the matrix and the open findings at about one moment.
type reading struct {
	*cluster.Matrix
	findings []finding
}

func (r reading) phaseOf(node string) string {
	for _, n := range r.Nodes {
		if n.Name == node {
			return cmp.Or(n.Phase, "serving")
		}
	}
	return unlisted
}

func (r reading) okPaths() (ok int) {
	for _, counts := range r.Paths {
		ok += counts["ok"]
	}
	return ok
}

// timeline reads the server for all scenarios of a lab, logs what changes, and objects to what no scenario allows.
type timeline struct {
	t     *testing.T
	c     *cluster.Cluster
	began time.Time
	// logged has the last line about each subject. Only look uses it.
	logged map[string]string

	mu   sync.Mutex // guards what follows
	last reading
	// allowed is by node.
	allowed map[string]allowance
}

// allowance is what the server may report of a node.
type allowance int

const (
	allowNothing allowance = iota
	allowBadPaths
	allowFindings
)

func newTimeline(t *testing.T, c *cluster.Cluster) *timeline {
	return &timeline{t: t, c: c, began: time.Now(), logged: map[string]string{},
		last: reading{Matrix: &cluster.Matrix{}}, allowed: map[string]allowance{}}
}

func (l *timeline) logf(format string, args ...any) {
	l.t.Logf("%5.1f s %s", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
}

func (l *timeline) logChange(subject, state, detail string) {
	if l.logged[subject] != state {
		l.logged[subject] = state
		l.logf("%s: %s %s", subject, state, detail)
	}
}

func (l *timeline) allow(node string, a allowance) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.allowed[node] = a
}

// look makes one reading for a witness.
func (l *timeline) look(ctx context.Context) (bad []string, ok bool) {
	m, err := l.c.Matrix(ctx, nil)
	if err != nil {
		return nil, false
	}
	r := reading{m, findings(l.t, l.c)}
	l.logChange("verdict", m.Verdict, "("+m.Summary+")")
	for _, n := range m.Nodes {
		l.logChange(n.Name, r.phaseOf(n.Name), fmt.Sprint(n.Reason, " ", n.Agents))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = r
	isHealthy := func(node string) bool { return l.allowed[node] != allowFindings }
	for _, f := range r.findings {
		text := fmt.Sprintf("%s %s/%s %v", f.Severity, f.Kind, f.Cause, f.Location.Nodes)
		l.logChange("finding "+f.ID, text, f.Summary)
		if len(f.Location.Nodes) == 0 || slices.ContainsFunc(f.Location.Nodes, isHealthy) {
			bad = append(bad, "false finding: "+text)
		}
	}
	for _, p := range m.Pairs {
		isBad := p.State == "failing" || p.State == "degraded"
		if isBad && l.allowed[p.Source] == allowNothing && l.allowed[p.Destination] == allowNothing {
			path := fmt.Sprintf("%s>%s %s", p.Source, p.Destination, p.Path)
			l.logChange(path, p.State, why(p))
			bad = append(bad, path+" "+p.State)
		}
	}
	return bad, true
}

func (l *timeline) latest() reading {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// await waits for a new reading that meets a condition, and logs how long that took.
func (l *timeline) await(t *testing.T, what string, holds func(reading) bool) {
	t.Helper()
	began, old := time.Now(), l.latest()
	for r := old; r.Matrix == old.Matrix || !holds(r); r = l.latest() {
		if time.Since(began) > patience {
			t.Fatalf("not within %v: %s\nverdict %s: %s\nnodes: %+v\npaths: %s\nfindings: %+v", patience, what,
				r.Verdict, r.Summary, r.Nodes, brief(r.Matrix), r.findings)
		}
		pause(t.Context())
	}
	l.logf("FIGURE %s after %.1f s", what, time.Since(began).Seconds())
}

func (l *timeline) awaitPhase(t *testing.T, node, phase string) {
	t.Helper()
	l.await(t, node+" is "+phase, func(r reading) bool { return r.phaseOf(node) == phase })
}

// holdPhase requires a node to stay in a phase for a time.
func (l *timeline) holdPhase(t *testing.T, node, phase string, length time.Duration) {
	t.Helper()
	end := time.Now().Add(length)
	for ; time.Now().Before(end); pause(t.Context()) {
		if got := l.latest().phaseOf(node); got != phase {
			t.Errorf("%s is %s, want %s for another %.0f s", node, got, phase, time.Until(end).Seconds())
			break
		}
	}
	time.Sleep(time.Until(end))
}

// awaitCritical waits for a critical finding at a node.
func (l *timeline) awaitCritical(t *testing.T, node string) {
	t.Helper()
	l.await(t, node+" has a critical finding", func(r reading) bool {
		return slices.ContainsFunc(r.findings, func(f finding) bool {
			return f.Severity == "critical" && slices.Contains(f.Location.Nodes, node)
		})
	})
}

// awaitHealthy waits until all paths between so many nodes are ok, and nothing is found. That ends all allowances.
func (l *timeline) awaitHealthy(t *testing.T, nodes int) {
	t.Helper()
	l.await(t, fmt.Sprint("all paths of ", nodes, " nodes are ok"), func(r reading) bool {
		return r.okPaths() == paths4N(nodes) && r.Verdict == "ok" && len(r.findings) == 0
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.allowed)
}
