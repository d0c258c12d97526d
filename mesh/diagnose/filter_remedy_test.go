package diagnose

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

func firewalldFilter() *evidence.Firewall {
	f := &evidence.Firewall{Chains: []evidence.Chain{
		{Family: "inet", Table: "firewalld", Name: "filter_INPUT", Hook: "input", Policy: "accept"},
		{Family: "inet", Table: "firewalld", Name: "filter_FORWARD", Hook: "forward", Policy: "accept"},
		{Family: "ip", Table: "filter", Name: "FORWARD", Hook: "forward", Policy: "drop", Rules: 1, Jumps: 1},
		{Family: "ip", Table: "filter", Name: "FLANNEL-FWD", Rules: 2, Accepts: 2},
	}}
	for _, chain := range []string{"filter_INPUT", "filter_FORWARD", "filter_IN_public", "filter_FWD_public"} {
		f.Drops = append(f.Drops,
			evidence.DropRule{Family: "inet", Table: "firewalld", Chain: chain, Verdict: "reject", ICMPType: -1})
	}
	return f
}

func policyFilter(family, table, chain string, others ...string) *evidence.Firewall {
	f := &evidence.Firewall{Chains: []evidence.Chain{
		{Family: family, Table: table, Name: chain, Hook: strings.ToLower(chain), Policy: "drop"},
	}}
	for _, name := range others {
		f.Chains = append(f.Chains, evidence.Chain{Family: family, Table: table, Name: name})
	}
	return f
}

func closeTunnelPort(w *world) fault {
	list := shownFaults()
	s := list[slices.IndexFunc(list, func(s shown) bool { return s.name == "fw-8472-in" })]
	return fault{
		path:     func(from, to place) (effect, bool) { return s.path(sick, 0, from, to) },
		evidence: func(at place, snapshot *evidence.Snapshot) { s.evidence(w, sick, 0, at, snapshot) },
	}
}

func stopAllForwarding(*world) fault {
	return fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), from.node != to.node && !kindIs(from, to, hh)
		},
		evidence: func(at place, s *evidence.Snapshot) { countsUnsent(place{at.node, mesh.Host})(at, s) },
	}
}

// stopNewForwarding is a firewall that has just started: the flows of UDP and ICMP are established.
func stopNewForwarding(w *world) fault {
	f := stopAllForwarding(w)
	f.path = func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, forth: true}, from.node != to.node && !kindIs(from, to, hh)
	}
	return f
}

// findingWith returns the only finding of a fault, where change edits the snapshots of hosts from the start.
func findingWith(t *testing.T, nodes int, broken func(*world) fault, change func(int, *evidence.Snapshot)) Finding {
	w := newWorld(t, nodes, nil)
	w.evidence = true
	w.background = func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host {
			change(at.node, s)
		}
	}
	w.start()
	w.inject(broken(w))
	found := w.run(20 * time.Second)
	if len(found) != 1 {
		t.Fatalf("findings: %+v", found)
	}
	return found[0]
}

// allowed returns the place and the traffic of a finding's fix; "" unless the next step inspects that traffic.
func allowed(f Finding) string {
	for i, s := range f.Remedy[:len(f.Remedy)-1] {
		next := f.Remedy[i+1]
		if s.Traffic != "" && next.Ready && strings.HasSuffix(next.Command, " -inspect '"+s.Traffic+"'") {
			return s.Where() + ": " + s.Traffic + "."
		}
	}
	return ""
}

func TestRemedy_OpensTheFirewallThatDrops(t *testing.T) {
	const port, forwarding = "on node3: in udp/8472 from 192.0.0.0/16.", "on all nodes: forward from 10.244."
	for name, c := range map[string]struct {
		fault  func(*world) fault
		filter *evidence.Firewall
		want   []string
	}{
		"port, unprivileged": {closeTunnelPort, nil, []string{"allow UDP 8472 from 192.0.0.0/16.", port}},
		"port, firewalld": {closeTunnelPort, firewalldFilter(),
			[]string{"chain filter_IN_public of table inet firewalld", port}},
		"port, ufw": {closeTunnelPort, policyFilter("ip", "filter", "INPUT", "ufw-user-input"),
			[]string{"policy of chain INPUT of table ip filter (ufw)", port}},
		"port, nftables": {closeTunnelPort, policyFilter("inet", "filter", "input"),
			[]string{"table inet filter (nftables)", port}},
		"port, legacy": {closeTunnelPort, policyFilter("ip", "legacy/filter", "INPUT"),
			[]string{"table ip filter (iptables-legacy)", port}},
		"forwarding, unprivileged": {stopAllForwarding, nil,
			[]string{"dropped on all nodes.", "not tested", forwarding}},
		"forwarding, firewalld": {stopAllForwarding, firewalldFilter(),
			[]string{"chain filter_FWD_public", forwarding}},
		"new connections, firewalld": {stopNewForwarding, firewalldFilter(),
			[]string{"dropped on all nodes.", "chain filter_FWD_public", forwarding}},
		"forwarding, Docker": {stopAllForwarding, policyFilter("ip", "filter", "FORWARD"),
			[]string{"policy of chain FORWARD", forwarding}},
	} {
		t.Run(name, func(t *testing.T) {
			f := findingWith(t, 5, c.fault, func(_ int, s *evidence.Snapshot) { s.Firewall = c.filter })
			text := f.Summary + "\n" + allowed(f)
			for _, want := range c.want {
				if !strings.Contains(text, want) {
					t.Errorf("no %q in %s", want, text)
				}
			}
		})
	}
}

// The proof is about forwarding, and the established flows between hosts still pass.
func TestRemedy_OpensANodeThatAdmitsNothingNewToo(t *testing.T) {
	firewall := func(*world) fault {
		f := statefulFirewall(func(place) effect { return onlyNewFlowsFail })
		f.evidence = countsUnsent(place{sick, mesh.Host})
		return f
	}
	f := findingWith(t, 5, firewall, func(int, *evidence.Snapshot) {})
	for _, want := range []string{"New connections to the node itself fail", "forward from", "in tcp/", "in udp/8472"} {
		if text := f.Summary + "\n" + allowed(f); !strings.Contains(text, want) {
			t.Errorf("no %q in %s", want, text)
		}
	}
}

// A policy of the CNI drops in FORWARD too, and may be intended.
func TestRemedy_NamesAPolicyWhereOnlyPodsTakeNoConnections(t *testing.T) {
	denyIngress := func(w *world) fault {
		f := stopAllForwarding(w)
		f.path = func(from, to place) (effect, bool) {
			return effect{fails: onlyTCP, forth: true}, from.node != to.node && to.network == mesh.Pod
		}
		return f
	}
	f := findingWith(t, 3, denyIngress, func(int, *evidence.Snapshot) {})
	if f.Kind != causes.PodIngressBlocked || f.Cause != causes.PolicyOrFilter {
		t.Errorf("%s, %s: %s", f.Kind, f.Cause, f.Summary)
	}
	for _, want := range []string{"a NetworkPolicy", "are routed and never leave"} {
		if !strings.Contains(f.Summary, want) {
			t.Errorf("no %q in %s", want, f.Summary)
		}
	}
	if allowed(f) == "" {
		t.Error("no fix for the case that it is a firewall")
	}
	t.Log(f.Summary)
}

func TestPodIngress_APathWithoutOldFlowsIsNoSecondFault(t *testing.T) {
	for name, c := range map[string]struct {
		isEverywhere, isOutbound bool
		want                     int
	}{"one node": {want: 1}, "all nodes": {isEverywhere: true, want: 1}, "from the node": {isOutbound: true, want: 2}} {
		w := newWorld(t, 6, nil)
		w.evidence = true
		f, source, destination := stopAllForwarding(w.start()), 5, sick
		if c.isOutbound {
			source, destination = destination, source
		}
		f.path = func(from, to place) (effect, bool) {
			if from == (place{source, mesh.Host}) && to == (place{destination, mesh.Pod}) {
				return dies(true, false), true
			}
			isDenied := from.node != to.node && to.network == mesh.Pod && (c.isEverywhere || to.node == sick)
			return effect{fails: onlyTCP, forth: true}, isDenied
		}
		w.inject(f)
		found := w.run(30 * time.Second)
		isIngress := func(f Finding) bool { return f.Kind == causes.PodIngressBlocked }
		if len(found) != c.want || !slices.ContainsFunc(found, isIngress) {
			t.Errorf("%s: %q", name, sentences("", found))
		}
	}
}

func TestRemedy_AdmitsNoUnconfirmedSubnet(t *testing.T) {
	for name, c := range map[string]struct {
		ofFirst, ofOthers int
		want              string
	}{
		"one agent widens it": {16, 24, "from 192.0.2.0/24."},
		"it is too wide":      {1, 1, "from 192.0.2.1/32,192.0.2.2/31,192.0.2.4/31."},
		"there is none":       {32, 32, "from 192.0.2.1/32,192.0.2.2/31,192.0.2.4/31."},
	} {
		f := findingWith(t, 5, closeTunnelPort, func(node int, s *evidence.Snapshot) {
			l, bits := s.Link("eth0"), c.ofOthers
			if node == 0 {
				bits = c.ofFirst
			}
			l.Addrs = []netip.Prefix{netip.PrefixFrom(l.Addrs[0].Addr(), bits)}
		})
		if got := allowed(f); !strings.Contains(got, c.want) {
			t.Errorf("%s: no %q in %s", name, c.want, got)
		}
	}
}

func TestForwardDrop_StaysOneFindingWhileFlowsEnd(t *testing.T) {
	for seed := range uint64(6) {
		w := newWorld(t, 4, nil)
		w.evidence = true
		w.start()
		random, lifetimes, period := rand.New(rand.NewPCG(seed, 0)), map[[2]place]int{}, 0
		const periods = 6
		f := stopAllForwarding(w)
		f.path = func(from, to place) (effect, bool) {
			path, e := [2]place{from, to}, effect{fails: onlyTCP, forth: true}
			if _, isDrawn := lifetimes[path]; !isDrawn {
				lifetimes[path] = random.IntN(periods)
			}
			if period >= lifetimes[path] {
				e.fails = notPing
			}
			return e, from.node != to.node && !kindIs(from, to, hh)
		}
		w.inject(f)
		for ; period < periods; period++ {
			var titles []string
			for _, found := range w.run(25 * time.Second) {
				titles = append(titles, string(found.Severity)+": "+found.Title)
			}
			if !slices.Equal(titles, []string{"critical: Packets that should be forwarded are dropped on all nodes"}) {
				t.Errorf("seed %d, period %d: %q", seed, period, titles)
			}
		}
	}
}

func TestPodIngress_StaysOneFindingWhileFlowsEnd(t *testing.T) {
	for seed := range uint64(6) {
		w := startWithEvidence(t, 4)
		random, lifetimes, period := rand.New(rand.NewPCG(seed, 0)), map[[2]place]int{}, 0
		f := stopAllForwarding(w)
		f.path = func(from, to place) (effect, bool) {
			path, e := [2]place{from, to}, effect{fails: onlyTCP, forth: true}
			if _, isDrawn := lifetimes[path]; !isDrawn {
				lifetimes[path] = 1 + random.IntN(4)
			}
			if period >= lifetimes[path] {
				e.fails = notPing
			}
			return e, from.node != to.node && to.network == mesh.Pod
		}
		w.inject(f)
		for id := ""; period < 6; period++ {
			found := w.run(25 * time.Second)
			if len(found) != 1 || found[0].Severity != causes.Critical || id != "" && found[0].ID != id {
				t.Errorf("seed %d, period %d: want the same critical finding: %q", seed, period, sentences("", found))
				break
			}
			id = found[0].ID
		}
	}
}

func TestRemedy_FillsInThePodNetworks(t *testing.T) {
	assigned := func(block func(n int) netip.Prefix) func(*world) fault {
		return func(w *world) fault {
			w.facts = map[string]NodeFacts{}
			for n := range 5 {
				w.facts[fmt.Sprint("node", n+1)] = NodeFacts{PodCIDRs: []netip.Prefix{block(n)}}
			}
			return stopAllForwarding(w)
		}
	}
	blockOf := func(n int) netip.Prefix { return netip.PrefixFrom(podAddr(n), 24).Masked() }
	const blocks = "forward from 10.244.1.0/24,10.244.2.0/23,10.244.4.0/23 and"
	for name, c := range map[string]struct {
		fault func(*world) fault
		// ownBits replaces the routes to pods by one to the node's own subnet, as in a VPC.
		ownBits int
		want    string
	}{
		"podCIDRs":          {assigned(blockOf), 0, "forward from 10.244.0.0/21 and"},
		"unheeded podCIDRs": {assigned(func(n int) netip.Prefix { return blockOf(n + 9) }), 0, blocks},
		"a subnet for each": {stopAllForwarding, 24, blocks},
		"three subnets":     {stopAllForwarding, 23, "forward from 10.244.0.0/22,10.244.4.0/23 and"},
	} {
		f := findingWith(t, 5, c.fault, func(n int, s *evidence.Snapshot) {
			if c.ownBits == 0 {
				return
			}
			s.Routes = slices.Clone(s.Routes)
			for i, r := range s.Routes {
				if r.Dst == blockOf(n) {
					s.Routes[i].Dst = netip.PrefixFrom(podAddr(n), c.ownBits).Masked()
				} else if r.Dst.Bits() == 24 {
					s.Routes[i].Dst = netip.PrefixFrom(r.Dst.Addr().Next().Next(), 32)
				}
			}
		})
		if got := allowed(f); !strings.Contains(got, c.want) {
			t.Errorf("%s: no %q in %s", name, c.want, got)
		}
	}
}

func TestRemedy_ChecksIPsecWhereSendingIsRefused(t *testing.T) {
	refuse := func(*world) fault {
		return fault{path: func(from, to place) (effect, bool) {
			e := dies(true, false)
			e.code = probe.CodeNotPermitted
			return e, from.node == sick && to.node != sick && from.network == mesh.Host
		}}
	}
	if f := findingWith(t, 5, refuse, func(int, *evidence.Snapshot) {}); !strings.Contains(f.Check, "xfrm policy") {
		t.Errorf("%s: %s", f.Title, f.Check)
	}
}

func TestRemedy_AdmitsThePodsOfANodeWithoutAPodAgent(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.evidence, w.lacks = true, func(at place) bool { return at == place{3, mesh.Pod} }
	w.start()
	w.inject(stopAllForwarding(w))
	if text := allowed(w.run(20 * time.Second)[0]); !strings.Contains(text, "10.244.2.0/23,10.244.4.0/23 and") {
		t.Error(text)
	}
}
