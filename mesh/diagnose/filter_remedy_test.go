package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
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

func fixCommands(f Finding) (commands []string, areReady bool) {
	areReady = true
	for _, s := range f.Remedy {
		if s.Action != causes.Check {
			commands, areReady = append(commands, s.Where()+": "+s.Command+"\n"+s.Keep.Command), areReady && s.Ready
		}
	}
	return commands, areReady
}

func TestRemedy_OpensTheFirewallThatDrops(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*world) fault
		filter *evidence.Firewall
		want   []string
	}{
		"port, unprivileged": {closeTunnelPort, nil, []string{
			"on node3: iptables-nft -w -I INPUT -s 192.0.0.0/16 -p udp --dport 8472 -j ACCEPT",
			"source address=192.0.0.0/16 port port=8472 protocol=udp accept", "firewall-cmd --permanent",
			"ufw prepend allow from 192.0.0.0/16 to any port 8472 proto udp",
		}},
		"port, firewalld": {closeTunnelPort, firewalldFilter(),
			[]string{"chain filter_IN_public of table inet firewalld", "--add-rich-rule"}},
		"port, ufw": {closeTunnelPort, policyFilter("ip", "filter", "INPUT", "ufw-user-input"),
			[]string{"policy of chain INPUT of table ip filter (ufw)", "ufw prepend"}},
		"port, nftables": {closeTunnelPort, policyFilter("inet", "filter", "input"),
			[]string{"nft 'insert rule inet filter input ip saddr 192.0.0.0/16 udp dport 8472 accept"}},
		"port, legacy": {closeTunnelPort, policyFilter("ip", "legacy/filter", "INPUT"),
			[]string{"table ip filter (iptables-legacy)", "iptables-legacy -w -A INPUT"}},
		"forwarding, unprivileged": {stopAllForwarding, nil,
			[]string{"dropped on all nodes.", "not tested", "on all nodes: iptables-nft -w -A FORWARD -s 10.244."}},
		"forwarding, firewalld": {stopAllForwarding, firewalldFilter(),
			[]string{"chain filter_FWD_public", "on all nodes: firewall-cmd", "source address=10.244."}},
		"new connections, firewalld": {stopNewForwarding, firewalldFilter(),
			[]string{"dropped on all nodes.", "chain filter_FWD_public", "on all nodes: firewall-cmd"}},
		"forwarding, Docker": {stopAllForwarding, policyFilter("ip", "filter", "FORWARD"),
			[]string{"policy of chain FORWARD", "on all nodes: iptables-nft -w -A FORWARD -s 10.244."}},
	} {
		t.Run(name, func(t *testing.T) {
			f := findingWith(t, 5, c.fault, func(_ int, s *evidence.Snapshot) { s.Firewall = c.filter })
			commands, areReady := fixCommands(f)
			text := f.Summary + "\n" + strings.Join(commands, "\n")
			if !areReady || c.filter != nil && len(commands) != 1 {
				t.Errorf("%d commands, ready: %v", len(commands), areReady)
			}
			for _, want := range c.want {
				if !strings.Contains(text, want) {
					t.Errorf("no %q in %s", want, text)
				}
			}
		})
	}
}

func TestRemedy_AdmitsNoUnconfirmedSubnet(t *testing.T) {
	for name, c := range map[string]struct {
		ofFirst, ofOthers int
		want              string
	}{
		"one agent widens it": {16, 24, "-s 192.0.2.0/24 -p"},
		"it is too wide":      {1, 1, "-s 192.0.2.1/32,192.0.2.2/31,192.0.2.4/31 -p"},
		"there is none":       {32, 32, "-s 192.0.2.1/32,192.0.2.2/31,192.0.2.4/31 -p"},
	} {
		f := findingWith(t, 5, closeTunnelPort, func(node int, s *evidence.Snapshot) {
			l, bits := s.Link("eth0"), c.ofOthers
			if node == 0 {
				bits = c.ofFirst
			}
			l.Addrs = []netip.Prefix{netip.PrefixFrom(l.Addrs[0].Addr(), bits)}
		})
		if commands, _ := fixCommands(f); !strings.Contains(strings.Join(commands, "\n"), c.want) {
			t.Errorf("%s: no %q in %s", name, c.want, commands)
		}
	}
}
