package pool

import (
	"fmt"
	"slices"
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/test/support/long"
)

func TestZoneTolerance_HidesNoOtherLoss(t *testing.T) {
	t.Parallel()
	const size = 24
	all, first, local, remote := nodeRange{0, size}, nodeRange{0, 6}, nodeRange{0, 18}, nodeRange{18, size}
	for name, fault := range map[string]stream{
		"none":        {},
		"local_node":  {from: all, to: nodeRange{0, 1}, share: 0.005},
		"local_zone":  {from: nodeRange{6, size}, to: first, share: 0.005},
		"remote_node": {from: all, to: nodeRange{20, 21}, share: 0.05},
		"remote_zone": {from: local, to: remote, share: 0.05},
	} {
		for seed := range uint64(*seeds) {
			t.Run(fmt.Sprint(name, "_", seed), func(t *testing.T) {
				long.Except(t, "none_0", "local_node_0")
				g := newGenerator(size, 4, seed)
				g.byZone = map[string]float64{"3": 0.005}
				usual := append(g.background(0.0001),
					stream{from: local, to: remote, share: 0.005}, stream{from: remote, to: all, share: 0.005})
				var want, got []string
				for g.now < 300 {
					if g.now >= 100 && want == nil && fault.share > 0 {
						usual = append(usual, fault)
						want = []string{summary(lost(Place{Nodes: fault.to.list()}, causes.Inbound, 0))}
					}
					got = nil
					for _, f := range g.step(usual) {
						got = append(got, summary(f))
						if !slices.Equal(got, want) || f.Share > 2*fault.share || 2*f.Share < fault.share {
							t.Fatalf("after %.0f s: %v with %v, want %v", g.now, got, f.Share, want)
						}
					}
				}
				if !slices.Equal(got, want) {
					t.Errorf("got %v, want %v", got, want)
				}
			})
		}
	}
}
