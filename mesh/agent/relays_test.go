package agent

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
)

// healthy returns the plan of the pod agent of node 1, whose paths are all ok.
func healthy(t testing.TB, nodes int) (*Plan, []probe.PathStatus) {
	t.Helper()
	var agents []mesh.Agent
	for node := 1; node <= nodes; node++ {
		agents = append(agents, member(node, mesh.Pod, 0), member(node, mesh.Host, 0))
	}
	p, err := NewPlan(rosterOf(agents...).Roster(), agents[0])
	if err != nil {
		t.Fatal(err)
	}
	paths := make([]probe.PathStatus, len(p.Targets))
	for i, target := range p.Targets {
		paths[i].Target = target
		paths[i].Probes[probe.UDP].State, paths[i].Probes[probe.TCP].State = probe.OK, probe.OK
	}
	return p, paths
}

func TestALargeMeshDrawsFewRelaysAndKeepsTheOneThatWorks(t *testing.T) {
	p, paths := healthy(t, 300)
	at := func(node int, network mesh.Network) netip.AddrPort {
		return netip.AddrPortFrom(member(node, network, 0).IPv4, 8095)
	}
	works, departed := at(200, mesh.Pod), at(999, mesh.Host)
	random, listed := rand.New(rand.NewPCG(1, 2)), map[netip.AddrPort]bool{}
	for range 200 {
		got := p.Relays(paths, []string{"node7"}, []netip.AddrPort{works, departed}, nil, random)
		if len(got) != 4+2*perRank || got[0] != at(1, mesh.Host) || !slices.Contains(got[1:3], at(7, mesh.Pod)) {
			t.Fatalf("%d relays, first %v; want the own node, then the server's", len(got), got[:3])
		}
		if !slices.Contains(got, works) || slices.Contains(got, departed) {
			t.Fatalf("relays %v, want %v and not %v", got, works, departed)
		}
		for _, peer := range got {
			listed[peer] = true
		}
	}
	if len(listed) != len(paths) {
		t.Errorf("%d of %d peers were ever drawn", len(listed), len(paths))
	}
}

func BenchmarkRelays5000(b *testing.B) {
	p, paths := healthy(b, 5000)
	random := rand.New(rand.NewPCG(1, 2))
	for b.Loop() {
		p.Relays(paths, []string{"node7"}, nil, nil, random)
	}
}
