package agent

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// onLink returns a snapshot in which the hosts of some nodes are reached by a gateway, or directly without one.
func onLink(gateway netip.Addr, state evidence.NeighborState, nodes ...int) *evidence.Snapshot {
	s := &evidence.Snapshot{}
	for _, n := range nodes {
		to := member(n, mesh.Host, 0).IPv4
		s.Lookups = append(s.Lookups, evidence.Lookup{Dst: to, Via: gateway, Dev: "eth0"})
		if gateway.IsValid() {
			to = gateway
		}
		s.Neighbors = append(s.Neighbors,
			evidence.Neighbor{IP: to, Dev: "eth0", State: state, MAC: evidence.MAC{0x52, 0x54, 0, 1, 2, byte(n)}})
	}
	return s
}

func TestLinkLocals_AreOfHostsOnTheLink(t *testing.T) {
	pod, _ := healthy(t, 9)
	host, err := NewPlan(pod.Roster, member(1, mesh.Host, 0))
	if err != nil {
		t.Fatal(err)
	}
	direct, gateway := netip.Addr{}, netip.MustParseAddr("169.254.1.1")
	for name, c := range map[string]struct {
		plan  *Plan
		s     *evidence.Snapshot
		nodes []int
	}{
		"a pod knows only its own node": {pod, onLink(gateway, evidence.NeighborPermanent, 1, 2), []int{1}},
		"a host knows a few others":     {host, onLink(direct, evidence.NeighborStale, 1, 2, 3, 4, 5), []int{2, 3, 4}},
		"none behind a router":          {host, onLink(gateway, evidence.NeighborReachable, 2, 3), nil},
		"none that does not answer ARP": {host, onLink(direct, evidence.NeighborFailed, 2, 3), nil},
	} {
		got := c.plan.LinkLocals(nil, c.s)
		for _, n := range c.nodes {
			want := fmt.Sprintf("fe80::5054:ff:fe01:2%02x%%eth0", n)
			if got[member(n, mesh.Host, 0)].String() != want {
				t.Errorf("%s: %v, want %s for node%d", name, got, want, n)
			}
		}
		if len(got) != len(c.nodes) {
			t.Errorf("%s: %v, want those of the nodes %v", name, got, c.nodes)
		}
	}
}

func TestLinkLocals_OutlastTheFaultButNotTheirAgent(t *testing.T) {
	p, _ := healthy(t, 2)
	gateway, own := netip.MustParseAddr("10.0.0.254"), member(1, mesh.Host, 0)
	known := p.LinkLocals(nil, onLink(gateway, evidence.NeighborStale, 1))
	wrong := onLink(gateway, evidence.NeighborPermanent, 1)
	wrong.Neighbors[0].MAC[0] = 2
	for _, s := range []*evidence.Snapshot{{}, wrong} {
		if got := p.LinkLocals(known, s); len(got) != 1 || got[own] != known[own] {
			t.Errorf("%v, want %v", got, known)
		}
	}
	own.Boot++
	next, err := NewPlan(rosterOf(member(1, mesh.Pod, 0), own).Roster(), member(1, mesh.Pod, 0))
	if err != nil {
		t.Fatal(err)
	}
	if got := next.LinkLocals(known, &evidence.Snapshot{}); len(got) != 0 {
		t.Errorf("%v after the agent was replaced, want none", got)
	}
}

func TestRelays_LinkLocalOnesComeBetweenThoseThatAnswerAndTheRest(t *testing.T) {
	p, paths := healthy(t, 3)
	paths[0].Probes[probe.UDP].State = probe.Failing
	addr := netip.MustParseAddrPort("[fe80::1%eth0]:8095")
	got := p.Relays(paths, nil, nil, LinkLocals{member(1, mesh.Host, 0): addr.Addr()}, rand.New(rand.NewPCG(1, 2)))
	if want := []netip.AddrPort{addr, paths[0].Target.Addr}; !slices.Equal(got[len(paths)-1:], want) {
		t.Errorf("%v, want it to end with %v", got, want)
	}
}
