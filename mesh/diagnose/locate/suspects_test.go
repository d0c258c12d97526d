package locate

import (
	"fmt"
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/viewtest"
	"netchecker/probe"
)

func TestSuspects_AreTheFewestPlacesThatCoverTheBadPaths(t *testing.T) {
	node3, pair := viewtest.Touching("node3"), viewtest.Between("node1", "node2")
	for _, c := range []struct {
		name  string
		fails func(from, to mesh.Key) bool
		want  []string
	}{
		{"healthy", nil, nil},
		{"a node", node3, []string{"node [node3]"}},
		{"its overlay", viewtest.Touching("node3", pp, hp), []string{"node [node3]"}},
		{"a pair", pair, []string{"pair [node1 node2]"}},
		{"a node and a pair", func(from, to mesh.Key) bool { return node3(from, to) || pair(from, to) },
			[]string{"node [node3]", "pair [node1 node2]"}},
		{"a split", viewtest.Leaving("node1", "node2"), []string{"groups [node1 node2]"}},
	} {
		for _, nodes := range []int{6, 13, 40} {
			view := viewtest.Mesh{Nodes: nodes, Fails: c.fails}.View(t)
			stats := New(view, mesh.IPv4, standing.Of(view))
			var got []string
			for _, s := range stats.Suspects() {
				place := s.Suspects()
				if s.Scope == ScopeGroups {
					place = slices.Concat(s.Groups[1:]...)
				}
				got = append(got, fmt.Sprintf("%s %s", s.Scope, stats.Names(place)))
			}
			slices.Sort(got)
			if !slices.Equal(got, c.want) {
				t.Errorf("%s among %d: got %q, want %q", c.name, nodes, got, c.want)
			}
		}
	}
}

func TestSuspects_HaveTheClassOfTheFailingProbe(t *testing.T) {
	for kind, want := range map[probe.Kind]Class{
		probe.UDP: Unreachable, probe.MTU: MTU, probe.TCP: TCPOnly, probe.ICMP: ICMPOnly,
	} {
		view := viewtest.Mesh{Nodes: 5, Fails: viewtest.Touching("node3"), Probes: []probe.Kind{kind}}.View(t)
		if got := New(view, mesh.IPv4, standing.Of(view)).Suspects(); len(got) != 1 || got[0].Class != want {
			t.Errorf("%s fails: got %+v, want one suspect of class %d", kind, got, want)
		}
	}
}
