package diagnose

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

func entryFor(kind causes.Kind, nodes ...string) accept.Entry {
	return accept.Entry{Kinds: []causes.Kind{kind}, Nodes: accept.Nodes{Names: nodes}, Reason: "intended"}
}

// startAccepting starts six nodes with services, of which node2 has the DNS pod.
func startAccepting(t *testing.T, entries ...accept.Entry) *world {
	w := newWorld(t, 6, nil)
	w.services, w.evidence = true, true
	w.tracker.Accept(entries)
	return w.start()
}

// wantAccepted puts faults in force, and wants so many accepted findings and others of some kinds.
func (w *world) wantAccepted(faults []fault, accepted int, others ...causes.Kind) []Finding {
	w.t.Helper()
	w.inject(faults...)
	found := w.run(20 * time.Second)
	w.matrix.SetAcceptance(w.tracker.Acceptance())
	var kinds []causes.Kind
	for _, f := range found {
		if w.t.Log(f.Headline()); f.Accepted == nil {
			kinds = append(kinds, f.Kind)
		}
	}
	if !slices.Equal(kinds, others) || len(found)-len(kinds) != accepted {
		w.t.Fatalf("%d findings, of which %v are not accepted; want %d and %v", len(found), kinds, accepted, others)
	}
	return found
}

// unacceptedServices returns the nodes with a failing result that is not accepted.
func (w *world) unacceptedServices() (nodes []string) {
	v := w.matrix.View(w.now)
	for _, a := range v.Agents() {
		for _, s := range a.Services {
			if s.State == probe.Failing && !v.Acceptance().Results[mesh.ServiceResult{Agent: a.Key, Name: s.Name}] {
				nodes = append(nodes, a.Node)
			}
		}
	}
	return slices.Compact(nodes)
}

func TestAccepted_CoversTheServicesBehindAFaultAndNoOthers(t *testing.T) {
	for _, kind := range []causes.Kind{causes.Partition, causes.OverlayBroken} {
		t.Run(string(kind), func(t *testing.T) {
			w := startAccepting(t, entryFor(kind, "node4"))
			known := []fault{overlayCut(3), brokenService("dns server", 3, probe.CodeTimeout, "")}
			found := w.wantAccepted(known, 1)
			if got := w.unacceptedServices(); got != nil {
				t.Errorf("services fail on %v", got)
			}
			marked := conditionsByNode{"node4": {Status: mesh.ConditionFalse}}
			if got := w.planned(found, 50, marked); got != "Unknown Accepted: 4, ok: 1 2 3 5 6" {
				t.Errorf("conditions: %s", got)
			}
			if got := w.planned(found, 50, nil); got != "ok: 1 2 3 5 6" {
				t.Errorf("conditions: %s", got)
			}
			w.wantAccepted(append(known, brokenService("udp", 2, probe.CodeTimeout, "")), 1, causes.DNSFailing)
			if got := w.unacceptedServices(); !slices.Equal(got, []string{"node3"}) {
				t.Errorf("services fail on %v", got)
			}
		})
	}
}

func TestAccepted_NotThatAllDNSPodsAreBeyondAPartition(t *testing.T) {
	w := startAccepting(t, entryFor(causes.Partition, "node2"))
	others := who(func(at place) bool { return at.node != 1 })
	w.wantAccepted([]fault{overlayCut(1), others.fails("dns", probe.CodeTimeout, ""),
		brokenService("server", 1, probe.CodeTimeout, "")}, 1, causes.DNSFailing)
}

func TestAccepted_NeedsEveryCondition(t *testing.T) {
	isEdge := func(labels map[string]string) bool { return labels["pool"] == "edge" }
	for name, change := range map[string]func(*accept.Entry){
		"":        func(*accept.Entry) {},
		"kind":    func(e *accept.Entry) { e.Kinds = []causes.Kind{causes.ServiceBroken} },
		"cause":   func(e *accept.Entry) { e.Causes = []causes.Cause{causes.DNSTCPBlocked} },
		"name":    func(e *accept.Entry) { e.Nodes.Names = []string{"node4"} },
		"label":   func(e *accept.Entry) { e.Nodes.Selector = func(l map[string]string) bool { return !isEdge(l) } },
		"service": func(e *accept.Entry) { e.Services = []string{"registry"} },
		"time":    func(e *accept.Entry) { e.Until = epoch.Add(15 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			e := entryFor(causes.DNSFailing, "node*")
			e.Causes, e.Services, e.Nodes.Selector = []causes.Cause{causes.DNSUDPBlocked}, []string{"dns"}, isEdge
			change(&e)
			w, blocked := startAccepting(t, e), []fault{brokenService("udp", 2, probe.CodeTimeout, "")}
			w.facts = map[string]NodeFacts{"node3": {Labels: map[string]string{"pool": "edge"}}}
			if name == "" {
				w.wantAccepted(blocked, 1)
			} else {
				w.wantAccepted(blocked, 0, causes.DNSFailing)
			}
			note, failing := w.tracker.Acceptance().Entries[0].Note, w.unacceptedServices()
			if (note == "") != (name == "") || (failing == nil) != (name == "") {
				t.Errorf("the note is %q, and services fail on %v", note, failing)
			}
		})
	}
}

func TestAccepted_NodesThatANewServerNeverHears(t *testing.T) {
	for _, kind := range []causes.Kind{causes.Partition, causes.NodeDown, causes.OverlayBroken} {
		w := startAccepting(t, entryFor(kind, "node7"))
		roster, absent := *w.registry.Roster(), mesh.Agent{Name: "absent", Key: mesh.Key{Node: "node7"}}
		roster.Agents = append(slices.Clone(roster.Agents), mesh.Member{Agent: absent, Life: mesh.Dead})
		w.matrix.SetRoster(&roster, w.now)
		w.run(10 * time.Second)
		if got := w.tracker.Acceptance(); got.Silent[absent.Key] != (kind != causes.OverlayBroken) {
			t.Errorf("%s: %+v", kind, got)
		}
	}
}

// Rows with so many bad paths keep no list of them.
func TestAccepted_OnePairBesideAWidePartition(t *testing.T) {
	t.Parallel()
	const nodes = 1040
	m, now := largeMatrix(t, nodes, func(from, to int, _ *rand.Rand) bool {
		return from%2 != to%2 || min(from, to) == 11 && max(from, to) == 777
	}, nil)
	tracker := NewTracker()
	tracker.Accept([]accept.Entry{entryFor(causes.Partition, "*[13579]")})
	tracker.Round(Input{View: m.View(now), Now: now})
	if p := tracker.pending; len(p) != 1 || !slices.Equal(p[0].Nodes, []string{"node00011", "node00777"}) {
		t.Errorf("suspects: %+v", p)
	}
	m.SetAcceptance(tracker.Acceptance())
	v := m.View(now)
	for k, counts := range v.AcceptedCounts() {
		if want := nodes * nodes / 2; counts.Total != want || counts.ByState[probe.Failing] != want {
			t.Errorf("%v: %+v are accepted, want %d", mesh.PathKind(k), counts, want)
		}
	}
	others := slices.Collect(v.Refs(mesh.Filter{States: mesh.WantState(probe.Failing), SkipsAccepted: true}))
	if len(others) != 8 || v.State() != probe.Failing {
		t.Errorf("%d other paths fail, and the state is %v", len(others), v.State())
	}
}

// The pools have no routes to each other's pods, which must not become the cause of other faults.
func TestAccepted_CausesBesideAPartition(t *testing.T) {
	t.Parallel()
	const apart, nodes = 3, 8
	pools := fault{
		path: func(from, to place) (effect, bool) { return dies(true, true), from.node < apart != (to.node < apart) },
		evidence: func(at place, s *evidence.Snapshot) {
			for n := range nodes {
				if at.network == mesh.Host && n < apart != (at.node < apart) {
					dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(n) })
				}
			}
		},
	}
	for _, f := range shownFaults() {
		w := newWorld(t, nodes, nil)
		w.evidence = true
		w.tracker.Accept([]accept.Entry{entryFor(causes.Partition, "node[123]")})
		w.inject(pools)
		w.start().run(4 * time.Second)
		truth := f.truth(w, 4, 6)
		truth.fault.began = w.now
		w.faults = []fault{truth.fault, pools}
		found := slices.DeleteFunc(w.run(14*time.Second), func(f Finding) bool { return f.Accepted != nil })
		for _, wrong := range w.check(found, truth) {
			t.Errorf("%s: %s", f.name, wrong)
		}
	}
}
