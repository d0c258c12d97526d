package metrics

import (
	"maps"
	"testing"

	"netchecker/mesh"
)

func TestServerCollector_CountsThePeersInEachPool(t *testing.T) {
	small := mesh.NodeSet{Names: []string{"node1", "node2"}}
	rest := mesh.NodeSet{Names: small.Names, IsComplement: true}
	pods := mesh.KindSet{mesh.WantKind(mesh.PodToPod)}
	out, in := mesh.PathSet{From: small, To: rest, Kinds: pods}, mesh.PathSet{From: rest, To: small, Kinds: pods}
	for name, tt := range map[string]struct {
		sets []mesh.PathSet
		want map[string]int
	}{
		"pools": {[]mesh.PathSet{out, in}, map[string]int{"node1": 1, "node2": 1, "node3": 2, "node4": 2, "node5": 2}},
		"pair":  {[]mesh.PathSet{{From: small, To: small, Kinds: pods}}, map[string]int{"node1": 3, "node2": 3}},
		"half":  {[]mesh.PathSet{out}, nil},
		"lossy": {[]mesh.PathSet{{From: small, To: small, Kinds: pods, IsOnlyDegraded: true}}, nil},
	} {
		s := newSource(t, 5)
		s.matrix.SetAcceptance(mesh.Acceptance{
			Paths: new(mesh.PathMask).Next(tt.sets), Entries: []mesh.AcceptedEntry{{Number: 1}},
		})
		got := s.matrix.View(s.now).ExpectedPodPeers()
		exported := count(t, NewServerCollector(s, "", 0), "netchecker_node_expected_peers")
		if !maps.Equal(got, tt.want) || exported != len(tt.want) {
			t.Errorf("%s: %v in %d series, want %v", name, got, exported, tt.want)
		}
	}
}
