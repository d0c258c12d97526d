package sim_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
	. "netchecker/test/sim"
)

// onCall watches a cluster with Kubernetes as an operator does: by its findings, its verdict and its alerts.
type onCall struct {
	*lab
	// found are the open findings that fire an alert.
	found []diagnose.Finding
	// broken are the nodes that findings and alerts may name. Any other one fails the test.
	broken []string
	// pending is since when each alert's condition has held.
	pending  map[string]time.Duration
	reported map[string]bool
	// samples counts the looks at the verdict, by its state.
	samples [probe.States]int
}

const samplesPerSecond = 4

func living(t *testing.T, cfg Config) *onCall {
	cfg.Nodes, cfg.Zones, cfg.Kubernetes = cmp.Or(cfg.Nodes, 6), cmp.Or(cfg.Zones, 3), true
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	o := &onCall{lab: &lab{c, t}, reported: map[string]bool{}}
	o.pass(30 * time.Second)
	o.wantVerdict(probe.OK)
	o.samples = [probe.States]int{}
	return o
}

func (o *onCall) name(node int) string { return o.Place(node, mesh.Host).Key().Node }

func (o *onCall) complain(text string) {
	o.t.Helper()
	if !o.reported[text] {
		o.reported[text] = true
		o.t.Errorf("after %v: %s", o.Now(), text)
	}
}

// pass lets time pass.
func (o *onCall) pass(d time.Duration) {
	o.t.Helper()
	isHealthy := func(node string) bool { return !slices.Contains(o.broken, node) }
	isRoutine := func(f diagnose.Finding) bool { return f.IsRoutine() }
	for end := o.Now() + d; o.Now() < end; {
		for range samplesPerSecond {
			o.Run(time.Second / samplesPerSecond)
			o.sample()
		}
		o.found = slices.DeleteFunc(slices.Clone(o.Diagnose()), isRoutine)
		for _, f := range o.found {
			if o.broken == nil || slices.ContainsFunc(f.Location.Blamed(), isHealthy) {
				o.complain(f.Title)
			}
		}
		if o.broken == nil && o.Now()%(5*time.Second) == 0 {
			o.evaluateAlerts()
		}
	}
}

// sample counts the verdict. In a healthy cluster it logs a bad path, to show why that is not ok.
func (o *onCall) sample() {
	v := o.View()
	now := verdict.Of(v, o.found)
	if o.samples[now.State]++; o.broken != nil || !now.IsFault() {
		return
	}
	for p := range v.Paths(mesh.Filter{States: mesh.WantState(now.State)}) {
		o.t.Logf("after %v: %s; %s to %s has udp %s, mtu %s, tcp %s", o.Now(), now.Summary, p.Source, p.Destination,
			p.Probes[probe.UDP].State, p.Probes[probe.MTU].State, p.Probes[probe.TCP].State)
		break
	}
}

// evaluateAlerts imitates the rules about paths and agents, on the series of the server and of the agents.
func (o *onCall) evaluateAlerts() {
	o.t.Helper()
	pending := map[string]time.Duration{}
	holds := func(alert string, wait time.Duration) {
		pending[alert] = cmp.Or(o.pending[alert], o.Now())
		if o.Now()-pending[alert] >= wait {
			o.complain("alert: " + alert)
		}
	}
	pairFails := func(from, to mesh.Key) { holds(fmt.Sprint(from.Node, " does not reach ", to.Node), 30*time.Second) }
	v := o.View()
	for p := range v.Paths(mesh.Filter{States: mesh.WantState(probe.Failing)}) {
		pairFails(p.Source, p.Destination)
	}
	for _, a := range o.Agents() {
		for _, peer := range a.FailingPeers() {
			pairFails(a.Key(), peer)
		}
	}
	for _, a := range v.Agents() {
		if a.Report == mesh.ReportStale || a.Report == mesh.ReportAbsent {
			holds("agents are missing", 2*time.Minute)
		}
	}
	o.pending = pending
}

// notOK returns for how long the verdict was not ok.
func (o *onCall) notOK() time.Duration {
	n := o.samples[probe.Unknown] + o.samples[probe.Degraded] + o.samples[probe.Failing]
	return time.Duration(n) * time.Second / samplesPerSecond
}

func (o *onCall) wantVerdict(want probe.State) {
	o.t.Helper()
	if got := verdict.Of(o.View(), o.found); got.State != want {
		o.t.Fatalf("after %v the verdict is %s, want %s: %s", o.Now(), got.State, want, got.Summary)
	}
}

// wantPhase also checks that no path of an absent node has a state.
func (o *onCall) wantPhase(node int, want mesh.Phase) {
	o.t.Helper()
	v, name := o.View(), o.name(node)
	if got := v.Absences().Nodes[name]; got.Phase != want {
		o.t.Fatalf("after %v, %s is %s, want %s: %+v", o.Now(), name, got.Phase, want, got)
	}
	for _, filter := range []mesh.Filter{{Source: name}, {Destination: name}} {
		for p := range v.Paths(filter) {
			if want != mesh.PhaseServing && p.State != probe.Unknown {
				o.t.Fatalf("%s is %s, and the path from %s to %s is %s", name, want, p.Source, p.Destination, p.State)
			}
		}
	}
}

// wantNamed waits until findings name all of some nodes, and returns how long that took.
func (o *onCall) wantNamed(within time.Duration, nodes ...int) time.Duration {
	o.t.Helper()
	for _, node := range nodes {
		o.broken = append(o.broken, o.name(node))
	}
	isUnnamed := func(node int) bool {
		return !slices.ContainsFunc(o.found, func(f diagnose.Finding) bool {
			return slices.Contains(f.Location.Nodes, o.name(node))
		})
	}
	began := o.Now()
	for slices.ContainsFunc(nodes, isUnnamed) {
		if o.pass(time.Second); o.Now()-began > within {
			o.t.Fatalf("%v not named within %v: %s", nodes, within, verdict.Of(o.View(), o.found).Summary)
		}
	}
	o.t.Logf("after %v: %s: %s", o.Now()-began, o.found[0].Severity, o.found[0].Title)
	return o.Now() - began
}

// wantRepaired waits until all findings have closed.
func (o *onCall) wantRepaired(within time.Duration) {
	o.t.Helper()
	for began := o.Now(); len(o.found) > 0; o.pass(time.Second) {
		if o.Now()-began > within {
			o.t.Fatalf("still open after %v: %s", within, o.found[0].Title)
		}
	}
	o.broken, o.pending = nil, nil
}
