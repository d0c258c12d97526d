package diagnose

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodecondition"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// overlayCut has the pod network of some nodes cut off from all others.
func overlayCut(nodes ...int) fault {
	return fault{path: func(from, to place) (effect, bool) {
		isHit := slices.Contains(nodes, from.node) || slices.Contains(nodes, to.node)
		return dies(true, true), isHit && from.node != to.node && kindIs(from, to, pp, hp)
	}}
}

func nodeDead(k int) fault {
	return fault{path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, k) },
		silent: func(at place) bool { return at.node == k }}
}

var (
	pathsOK = mesh.NodeCondition{Status: mesh.ConditionTrue, Reason: "PathsOK",
		Message: "Both agents report, and their paths to other nodes are ok."}
	tooManyNodes = mesh.NodeCondition{Status: mesh.ConditionUnknown, Reason: "TooManyNodes"}
)

type conditionsByNode = map[string]mesh.NodeCondition

// planned says in words what the conditions of the nodes should say. has is what they say before.
func (w *world) planned(found []Finding, percent int, has conditionsByNode) string {
	in := ConditionInput{
		View: w.matrix.View(w.now), Findings: found, Nodes: conditionsByNode{}, MaxPercent: percent, Watched: time.Hour,
	}
	for _, name := range w.names {
		in.Nodes[name] = has[name]
	}
	return PlanConditions(in).words()
}

// words has the nodes by what is said of them; those whose network works are "ok".
func (p ConditionPlan) words() string {
	by := map[string][]string{}
	for node, c := range p.Nodes {
		what := fmt.Sprint(c.Status, " ", c.Reason)
		if c == pathsOK {
			what = "ok"
		}
		by[what] = append(by[what], strings.TrimPrefix(node, "node"))
	}
	if p.Crowd != nil {
		by["crowd"] = []string{fmt.Sprint(len(p.Crowd))}
	}
	var out []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		slices.SortFunc(by[what], mesh.CompareNames)
		out = append(out, what+": "+strings.Join(by[what], " "))
	}
	return strings.Join(out, ", ")
}

func TestConditionsFollowFindingsAndPathsThatWork(t *testing.T) {
	is := func(status mesh.ConditionStatus) mesh.NodeCondition { return mesh.NodeCondition{Status: status} }
	leave := func(list ...place) func(*world) {
		return func(w *world) {
			for _, at := range list {
				w.leave(at)
			}
		}
	}
	for _, c := range []struct {
		name    string
		nodes   int
		fault   fault
		prepare func(*world)
		percent int
		has     conditionsByNode
		want    string
	}{
		{name: "all is well", nodes: 3, want: "ok: 1 2 3"},
		{name: "a node that repaired itself", nodes: 3, has: conditionsByNode{"node2": is(mesh.ConditionFalse)},
			want: "ok: 1 2 3"},
		{name: "a single node reaches nobody", nodes: 1},
		{name: "the overlay of one of three nodes", nodes: 3, fault: overlayCut(2),
			want: "False OverlayBroken: 3, ok: 1 2"},
		{name: "of two nodes either may be at fault", nodes: 2, fault: overlayCut(1),
			has: conditionsByNode{"node1": is(mesh.ConditionTrue), "node2": is(mesh.ConditionFalse)}},
		{name: "a dead node", nodes: 3, fault: nodeDead(2), want: "False NodeDown: 3, ok: 1 2"},
		{name: "the overlay of all nodes", nodes: 4, fault: overlayCut(0, 1, 2, 3),
			has: conditionsByNode{
				"node1": is(mesh.ConditionTrue), "node2": is(mesh.ConditionFalse), "node3": tooManyNodes,
			},
			want: "Unknown TooManyNodes: 2 3, crowd: 4"},
		{name: "as many as may be False", nodes: 12, fault: overlayCut(8, 9, 10, 11), percent: 34,
			has: conditionsByNode{"node9": tooManyNodes}, want: "False OverlayBroken: 9 10 11 12, ok: 1 2 3 4 5 6 7 8"},
		{name: "more than may be False", nodes: 12, fault: overlayCut(8, 9, 10, 11), percent: 33,
			has:  conditionsByNode{"node9": is(mesh.ConditionFalse), "node10": is(mesh.ConditionTrue)},
			want: "Unknown TooManyNodes: 9, crowd: 4, ok: 1 2 3 4 5 6 7 8"},
		{name: "a policy lets nothing new into a node's pods", nodes: 3,
			fault: fault{path: func(from, to place) (effect, bool) {
				return effect{fails: everything, forth: true}, from.node != to.node && to == place{2, mesh.Pod}
			}}, want: "ok: 1 2 3"},
		{name: "a policy lets nothing new into the pods of one of two nodes", nodes: 2,
			fault: fault{path: func(from, to place) (effect, bool) {
				return effect{fails: everything, forth: true}, from.node != to.node && to == place{1, mesh.Pod}
			}}, want: "ok: 2"},
		{name: "a Service fails on one node", nodes: 3, prepare: func(w *world) { w.services = true },
			fault: brokenService("dns-vip", 2, probe.CodeTimeout, ""), want: "ok: 1 2 3"},
		{name: "large packets vanish at a node", nodes: 4, fault: fault{path: func(from, to place) (effect, bool) {
			return effect{fails: onlyBig, size: 1000}, touches(from, to, 3)
		}}, want: "ok: 1 2 3"},
		{name: "a drained node whose agents left", nodes: 3, prepare: leave(place{2, mesh.Pod}, place{2, mesh.Host}),
			has: conditionsByNode{"node3": is(mesh.ConditionTrue)}, want: "ok: 1 2"},
		{name: "a node with one agent", nodes: 3, prepare: leave(place{2, mesh.Pod}), want: "ok: 1 2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, c.nodes, nil).start()
			if c.prepare != nil {
				c.prepare(w)
			}
			w.inject(c.fault)
			found := w.run(16 * time.Second)
			if got := w.planned(found, max(c.percent, 10), c.has); got != c.want {
				t.Errorf("got  %q\nwant %q", got, c.want)
				for _, f := range found {
					t.Logf("%s %+v %s %.2f", f.Kind, f.Location, f.Severity, f.Confidence)
				}
			}
		})
	}
}

func TestAConditionIsAboutBothFamilies(t *testing.T) {
	w := newWorld(t, 3, nil)
	w.dual, w.v6only = true, true
	w.start()
	if got := w.planned(w.run(5*time.Second), 10, nil); got != "ok: 1 2 3" {
		t.Errorf("both work: %q", got)
	}
	w.inject(overlayCut(2))
	if got := w.planned(w.run(16*time.Second), 10, nil); got != "False OverlayBroken: 3, ok: 1 2" {
		t.Errorf("IPv6 does not: %q", got)
	}
}

// TestANewNodeIsReadyOnceItsPathsWork has a node join a cluster of which one is dead, as when it replaces that one.
func TestANewNodeIsReadyOnceItsPathsWork(t *testing.T) {
	w := newWorld(t, 3, nil)
	for _, at := range []place{{0, mesh.Pod}, {0, mesh.Host}, {1, mesh.Pod}, {1, mesh.Host}} {
		w.addAgent(at, 0)
	}
	w.roster()
	w.run(5 * time.Second)
	w.inject(nodeDead(1))
	w.run(20 * time.Second)
	w.addAgent(place{2, mesh.Host}, 0)
	w.roster()
	if got := w.planned(w.run(5*time.Second), 10, nil); strings.Contains(got, "3") {
		t.Errorf("before its pods were heard: %q", got)
	}
	w.addAgent(place{2, mesh.Pod}, 0)
	w.roster()
	if got := w.planned(w.run(5*time.Second), 10, nil); !strings.HasSuffix(got, "ok: 1 3") {
		t.Errorf("once both agents reach node1: %q", got)
	}
}

// TestAServerThatStartedSaysNothingYet keeps False what was False before the restart, and the nodes of a crowd from
// being called False one by one.
func TestAServerThatStartedSaysNothingYet(t *testing.T) {
	w := newWorld(t, 3, nil).start()
	in := ConditionInput{
		View: w.matrix.View(w.now), MaxPercent: 10, Nodes: conditionsByNode{"node1": {Status: mesh.ConditionFalse}},
	}
	for in.Watched < nodecondition.FirstLook {
		if plan := PlanConditions(in); len(plan.Nodes) > 0 {
			t.Fatalf("after %v: %s", in.Watched, plan.words())
		}
		in.Watched += time.Second
	}
	if got := PlanConditions(in).words(); got != "ok: 1" {
		t.Errorf("after %v: %q", in.Watched, got)
	}
}

// TestOnlySomeFindingsAreAboutTheNodesNetwork judges findings by themselves, while all paths work.
func TestOnlySomeFindingsAreAboutTheNodesNetwork(t *testing.T) {
	w := newWorld(t, 4, nil).start()
	finding := func(change func(*Finding)) Finding {
		f := Finding{Kind: causes.OverlayBroken, Severity: causes.Critical, Confidence: 0.9,
			Location: Location{Scope: locate.ScopeNode, Nodes: []string{"node2"}, Culprit: "node2"}}
		change(&f)
		return f
	}
	for name, c := range map[string]struct {
		change func(*Finding)
		want   string
	}{
		"as it is":       {func(*Finding) {}, "False OverlayBroken: 2, ok: 1 3 4"},
		"uncertain":      {func(f *Finding) { f.Confidence = 0.4 }, "ok: 1 3 4"},
		"no emergency":   {func(f *Finding) { f.Severity = causes.Warning }, "ok: 1 3 4"},
		"information":    {func(f *Finding) { f.Severity = causes.Info }, "ok: 1 2 3 4"},
		"a blocked port": {func(f *Finding) { f.Kind = causes.PortBlocked }, "ok: 1 3 4"},
		"a policy":       {func(f *Finding) { f.Kind = causes.PodEgressBlocked }, "ok: 1 2 3 4"},
		"of a pair":      {func(f *Finding) { f.Location.Scope = locate.ScopePair }, "ok: 1 2 3 4"},
		"of nodes that share it": {func(f *Finding) {
			f.Location.Culprit, f.Location.Nodes = "", []string{"node2", "node3"}
		}, "crowd: 2, ok: 1 4"},
		"of a node that was deleted": {func(f *Finding) { f.Location.Culprit = "node9" }, "ok: 1 2 3 4"},
	} {
		if got := w.planned([]Finding{finding(c.change)}, 10, nil); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestEachReasonIsDescribed compares the reasons with their table in docs/node-conditions.md.
func TestEachReasonIsDescribed(t *testing.T) {
	page, err := os.ReadFile("../../docs/node-conditions.md")
	if err != nil {
		t.Fatal(err)
	}
	described := map[causes.Kind]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| `+"`(\\w+)`"+` \| \[(\w+)\]`).FindAllSubmatch(page, -1) {
		described[causes.Kind(row[2])] = string(row[1])
	}
	if !maps.Equal(described, nodecondition.Reasons) {
		t.Errorf("described are %v, want %v", described, nodecondition.Reasons)
	}
}
