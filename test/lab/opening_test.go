//go:build lab

package lab

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// openingRig runs the steps that open a firewall on node2.
type openingRig struct {
	*Lab
	t *testing.T
}

func (r openingRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r openingRig) sh(command string) string {
	r.t.Helper()
	out, err := r.Shell(r.t.Context(), "node2", command)
	r.must(err)
	return out
}

// open runs and keeps the steps that apply, and returns what was identified and the commands that undo them.
func (r openingRig) open(isIPv6 bool, chains []remedy.Chain, rules ...remedy.Accept) (words, undo []string) {
	r.t.Helper()
	peer, pods := r.Node(1).Addr, r.plane.podNetwork()
	if isIPv6 {
		peer, pods = r.Node(1).Addr6, podNetwork6
	}
	o := remedy.Opening{
		Rules: rules, IsIPv6: isIPv6, Uplink: r.NIC(), Chains: chains,
		Pods:  []netip.Prefix{netip.MustParsePrefix(pods)},
		Nodes: []netip.Prefix{netip.PrefixFrom(peer, peer.BitLen())},
	}
	var steps []causes.Step
	for _, a := range o.Advice() {
		steps = append(steps, remedy.Context{IsProven: true}.Steps(a)...)
	}
	for _, s := range steps {
		switch {
		case s.Action == causes.Identify:
			words = strings.Fields(r.sh(s.Command))
			if len(words) > 1 { // Docker and ufw have drops in iptables-nft; the other firewall's steps must suffice
				words = slices.DeleteFunc(words, func(word string) bool { return word == string(IPTablesNFT) })
			}
		case s.If == "" || slices.Contains(words, s.If):
			r.sh(s.Command)
			r.sh(s.Keep.Command)
			undo = append(undo, s.Undo.Command)
		}
	}
	return words, undo
}

func (r openingRig) wantOpen(want bool, from, to string, addr netip.Addr, port uint16) {
	r.t.Helper()
	target, timeout := netip.AddrPortFrom(addr, port).String(), 500*time.Millisecond
	if want {
		timeout = 20 * time.Second
	}
	listener, err := r.Listen(to, "tcp", target)
	r.must(err)
	defer listener.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	conn, err := r.Dial(ctx, from, "tcp", target)
	if err == nil {
		conn.Close()
	}
	if want != (err == nil) {
		r.t.Fatalf("%s to %s: want open %v, got error %v", from, target, want, err)
	}
}

func (r openingRig) show(s remedy.Step) string {
	step, _ := remedy.Context{Values: remedy.OfFamily(false)}.Step(s)
	return r.sh(step.Command)
}

var (
	acceptVXLAN = remedy.Accept{Hook: remedy.Input, From: remedy.OfNodes, Protocol: remedy.UDP,
		Ports: []uint16{VXLANPort}}
	acceptPorts = remedy.Accept{Hook: remedy.Input, From: remedy.OfNodes, Protocol: remedy.TCP, Ports: []uint16{81, 82}}
	acceptPods  = remedy.Accept{Hook: remedy.Forward, From: remedy.OfPods}
)

func TestOpening_OpensRealFirewallsOnlyAsNeeded(t *testing.T) {
	for _, firewall := range Firewalls() {
		t.Run(string(firewall), func(t *testing.T) {
			r := openingRig{startPair(t), t}
			r.must(r.StartFirewall(t.Context(), 2, firewall, Admit{}))
			check := func(isOpen bool) {
				t.Helper()
				r.wantOpen(isOpen, "pod1", "pod2", r.Pod(2).Addr, 80)
				r.wantOpen(isOpen, "node1", "node2", r.Node(2).Addr, 81)
				r.wantOpen(isOpen, "node1", "node2", r.Node(2).Addr6, 82)
				r.wantOpen(false, "node1", "node2", r.Node(2).Addr, 83)
				r.wantOpen(false, "pod2", "node2", r.Node(2).Addr, 83)
				r.wantOpen(false, "fabric", "node2", r.Node(2).Addr, 81)
			}
			check(false)
			for _, s := range []remedy.Step{remedy.ShowFilter, remedy.ShowNAT} {
				out := r.show(s)
				if lines := strings.Count(out, "\n"); lines == 0 || lines > 20 {
					t.Errorf("%s prints %d lines", s.Command, lines)
				}
			}
			words, undo6 := r.open(true, nil, acceptPorts,
				remedy.Accept{Hook: remedy.Input, From: remedy.OfNodes | remedy.OfPods, Protocol: remedy.Ping})
			if !slices.Equal(words, []string{string(firewall)}) {
				t.Errorf("identified %v", words)
			}
			_, undo := r.open(false, nil, acceptVXLAN, acceptPorts, acceptPods,
				remedy.Accept{Hook: remedy.Forward, From: remedy.OfNodes, To: remedy.OfPods},
				remedy.Accept{Hook: remedy.Output, To: remedy.OfNodes, Protocol: 4},
				remedy.Accept{Hook: remedy.Output, To: remedy.OfNodes, Protocol: remedy.UDP})
			check(true)
			r.must(r.Boot(t.Context(), 2))
			check(true)
			for _, command := range append(undo, undo6...) {
				r.sh(command)
			}
			r.sh("conntrack -F")
			check(false)
			r.must(r.Reload(t.Context(), 2))
			check(false)
		})
	}
}

func TestOpening_PrecedesADropAtAnyHook(t *testing.T) {
	const nft = "nft 'table inet other { chain c { type filter hook prerouting priority 9; tcp dport 80 drop; }; }'"
	for damage, chain := range map[string]remedy.Chain{
		nft: {Firewall: remedy.NFTables, Family: "inet", Table: "other", Name: "c"},
		"iptables-legacy -t raw -I PREROUTING -p tcp -j DROP": {
			Firewall: remedy.IPTablesLegacy, Table: "raw", Name: "PREROUTING"},
		"iptables-nft -t mangle -I POSTROUTING -p tcp -j DROP": {
			Firewall: remedy.IPTablesNFT, Table: "mangle", Name: "POSTROUTING"},
		"iptables-nft -F FORWARD": {Firewall: remedy.IPTablesNFT, Table: "filter", Name: "FORWARD", ByPolicy: true},
	} {
		t.Run(chain.Table, func(t *testing.T) {
			r := openingRig{startPair(t), t}
			r.sh(damage)
			chain.Hook = remedy.Forward
			for _, known := range [][]remedy.Chain{nil, {chain}} {
				_, undo := r.open(false, known, acceptPods)
				r.wantOpen(true, "pod1", "pod2", r.Pod(2).Addr, 80)
				r.sh(strings.Join(undo, "\n"))
				r.wantOpen(false, "pod1", "pod2", r.Pod(2).Addr, 80)
			}
		})
	}
}

func TestOpening_KeepsNetworkPolicies(t *testing.T) {
	r := openingRig{startPair(t), t}
	r.sh("iptables -N cali-FORWARD && iptables -A cali-FORWARD -p tcp --dport 81 -j DROP && " +
		"iptables -I FORWARD -j cali-FORWARD && iptables -I FORWARD -j DROP")
	r.open(false, nil, acceptPods)
	r.wantOpen(true, "pod1", "pod2", r.Pod(2).Addr, 80)
	r.wantOpen(false, "pod1", "pod2", r.Pod(2).Addr, 81)
}

func TestDeleteSourceNAT_RestoresTheSource(t *testing.T) {
	r, wrong := openingRig{startPair(t), t}, netip.MustParseAddr("192.0.2.199")
	r.sh("iptables-nft -t nat -I POSTROUTING -p tcp -j SNAT --to-source " + wrong.String())
	r.wantOpen(false, "pod2", "pod1", r.Pod(1).Addr, 80)
	c := remedy.Context{IsProven: true,
		Values: remedy.OfFamily(false).With(remedy.Values{"source": remedy.Addr(wrong)})}
	r.sh(c.Steps(remedy.Advice{Remedy: remedy.DeleteSourceNAT})[0].Command)
	r.wantOpen(true, "pod2", "pod1", r.Pod(1).Addr, 80)
}

func TestOpening_KeepsTheBootFileOfNFTablesLoadable(t *testing.T) {
	const file, hook = "/etc/sysconfig/nftables.conf", "{ type filter hook input priority 0; policy drop; }"
	r := openingRig{startPair(t), t}
	o := remedy.Opening{
		Rules: []remedy.Accept{acceptVXLAN}, Nodes: []netip.Prefix{netip.PrefixFrom(r.Node(1).Addr, 32)},
		Chains: []remedy.Chain{{Firewall: remedy.NFTables, Hook: remedy.Input, Family: "inet", Table: "t", Name: "c"}},
	}
	keep := remedy.Context{IsProven: true}.Steps(o.Advice()[0])[0].Keep.Command
	for content, isKept := range map[string]bool{
		"table inet t {\nchain c " + hook + "\n}":  true,
		"table inet t\nadd chain inet t c " + hook: false,
	} {
		r.sh("rm -f /etc/nftables.conf; mkdir -p /etc/sysconfig; echo '" + content + "' >" + file)
		_, err := r.Shell(t.Context(), "node2", keep)
		after := r.sh("test ! -e /etc/nftables.conf && nft -cf " + file + " && cat " + file)
		if (err == nil) != isKept || strings.Contains(after, "8472") != isKept {
			t.Errorf("error %v, file %s", err, after)
		}
	}
}
