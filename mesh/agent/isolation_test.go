package agent

import (
	"testing"

	"netchecker/mesh"
)

func TestIsolation_NeedsNearlyAllOfANetwork(t *testing.T) {
	for name, tt := range map[string]struct {
		isLost func(node int, to mesh.Network) bool
		want   bool
	}{
		"all peers":         {func(int, mesh.Network) bool { return true }, true},
		"all pods":          {func(_ int, to mesh.Network) bool { return to == mesh.Pod }, true},
		"all but its rack":  {func(node int, _ mesh.Network) bool { return node%25 != 0 }, true},
		"half of the nodes": {func(node int, _ mesh.Network) bool { return node%2 == 0 }, false},
		"a loss that ended": {func(node int, _ mesh.Network) bool { return node < 90 }, false},
	} {
		var s Isolation
		for node := range 100 {
			for to := range mesh.Network(mesh.Networks) {
				s.Add(to, mesh.IPv4, tt.isLost(node, to))
			}
		}
		if got := s.IsIsolated(); got != tt.want {
			t.Errorf("%s: isolated: %v", name, got)
		}
	}
}
