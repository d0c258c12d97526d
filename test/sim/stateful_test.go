package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

// statefulFilter admits nothing new on some paths between nodes.
type statefulFilter struct {
	name  string
	hits  func(from, to Place) bool
	kind  causes.Kind
	nodes []string
}

func isPod(p Place) bool { return p.Network == mesh.Pod }

var statefulFilters = []statefulFilter{
	{"into a pod", func(_, to Place) bool { return to.Node == 2 && isPod(to) },
		causes.PodIngressBlocked, []string{"node02"}},
	{"from a pod", func(from, _ Place) bool { return from.Node == 2 && isPod(from) },
		causes.PodEgressBlocked, []string{"node02"}},
	{"into a host", func(_, to Place) bool { return to.Node == 2 && !isPod(to) },
		causes.PortBlocked, []string{"node02"}},
	{"from a host", func(from, _ Place) bool { return from.Node == 2 && !isPod(from) },
		causes.PortBlocked, []string{"node02"}},
	{"into a node", func(_, to Place) bool { return to.Node == 2 },
		causes.PortBlocked, []string{"node02"}},
	{"from two pods", func(from, _ Place) bool { return from.Node < 2 && isPod(from) },
		causes.PodEgressBlocked, []string{"node00", "node01"}},
	{"into a pool", func(from, to Place) bool { return to.Node < 2 && from.Node >= 2 },
		causes.PortBlocked, []string{"node00", "node01"}},
	{"of a pair", func(from, to Place) bool { return from.Node == 1 && to.Node == 2 },
		causes.OneWay, []string{"node01", "node02"}},
	{"between all pods", func(from, to Place) bool { return isPod(from) && isPod(to) }, causes.PodIngressBlocked, nil},
	{"into all pods", func(_, to Place) bool { return isPod(to) }, causes.PodIngressBlocked, nil},
	{"from all pods", func(from, _ Place) bool { return isPod(from) }, causes.PodEgressBlocked, nil},
	{"into all hosts", func(_, to Place) bool { return !isPod(to) }, causes.PortBlocked, nil},
}

// closeAfter lets flows be established for some time, and then admits no others.
func (f statefulFilter) closeAfter(d *doctor, open time.Duration) {
	type flow struct {
		from, to Place
		port     int
	}
	isEstablished, isClosed := map[flow]bool{}, false
	d.Break("filter", func(p *Packet) Verdict {
		if p.Row || p.Reply || p.Source.Node == p.Destination.Node || !f.hits(p.Source, p.Destination) {
			return Verdict{}
		}
		key := flow{p.Source, p.Destination, p.Flow}
		if p.Kind == probe.ICMP {
			if !isPod(p.Destination) { // host firewalls usually admit pings
				return Verdict{}
			}
			key.port = -1 // the pings of a path are one flow
		}
		if !isClosed {
			isEstablished[key] = true
		}
		return Verdict{Drop: !isEstablished[key]}
	})
	d.live(open)
	isClosed = true
}

// play wants one steady finding until agents have replaced all their source ports, and no other one after the repair.
func (f statefulFilter) play(d *doctor, open time.Duration) {
	const found, flowsEnded, closed = 20, 320, 360 // seconds
	f.closeAfter(d, open)
	id := ""
	for second := range closed {
		if second == flowsEnded {
			d.Heal("filter")
		}
		list := d.open()
		if len(list) == 0 && (id == "" && second < found || second >= flowsEnded) {
			continue
		}
		if len(list) != 1 || id != "" && list[0].ID != id || second == closed-1 {
			d.t.Fatalf("after %d s: %+v, want one finding while the filter lasts", second, list)
		}
		got := list[0]
		id = got.ID
		isRight := got.Kind == f.kind && got.Severity == causes.Critical && got.LastObserved.IsZero() &&
			(second < found || slices.Equal(got.Location.Nodes, f.nodes))
		if !isRight && second < flowsEnded {
			d.t.Fatalf("after %d s: %s %s: %s", second, got.Severity, got.Kind, got.Summary)
		}
	}
}

func TestStatefulFilter_IsOneFindingWhileItsFlowsEnd(t *testing.T) {
	for _, f := range statefulFilters {
		t.Run(f.name, func(t *testing.T) {
			long.Except(t, "into_all_pods")
			t.Parallel()
			f.play(diagnosed(healthy(t, Config{Nodes: 5})), 40*time.Second)
		})
	}
}

// Soon after the agents' start, few flows of a path are established, and of some paths none.
func TestStatefulFilter_WithFewEstablishedFlows(t *testing.T) {
	sweep.Only(t)
	for _, f := range statefulFilters {
		for seed, nodes := range []int{5, 6, 8, 12} {
			t.Run(fmt.Sprintf("%s/%d nodes", f.name, nodes), func(t *testing.T) {
				t.Parallel()
				f.play(diagnosed(healthy(t, Config{Nodes: nodes, Seed: uint64(seed)})), 5*time.Second)
			})
		}
	}
}

// A sampled mesh sees the paths without established flows first, and those of the others over the next minute.
func TestStatefulFilter_OnAllNodesOfASampledMeshBlamesNone(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	d := diagnosed(healthy(t, Config{Nodes: 150, Seed: 1}))
	statefulFilter{hits: func(_, to Place) bool { return isPod(to) }}.closeAfter(d, 40*time.Second)
	var last diagnose.Finding
	for second := range 45 {
		list := d.open()
		if len(list) == 0 && last.ID == "" {
			continue
		}
		if len(list) != 1 || len(list[0].Location.Nodes) > 0 || last.ID != "" && list[0].ID != last.ID {
			t.Fatalf("after %d s: %+v, want the same finding about all nodes", second, list)
		}
		last = list[0]
	}
	if last.Kind != causes.PodIngressBlocked {
		t.Errorf("got %s: %s", last.Kind, last.Summary)
	}
}
