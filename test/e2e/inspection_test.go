//go:build lab

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/probe/evidence/firewall"
	"netchecker/test/lab"
	"netchecker/test/lab/operator"
)

// inspected is node2 of a pair, on which a person runs the agent's -inspect and its commands.
type inspected struct {
	*lab.Lab
	t *testing.T
}

func startInspected(t *testing.T) inspected {
	l, _ := startExactLab(t, lab.Config{Nodes: 2, IPv6: true})
	n := inspected{l, t}
	n.must(l.Install(t.Context(), "node2", filepath.Join(bin, "netchecker-agent")))
	return n
}

func (n inspected) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n inspected) shell(command string) (string, error) {
	return n.Shell(n.t.Context(), "node2", command)
}

func (n inspected) sh(commands ...string) (out string) {
	n.t.Helper()
	for _, command := range commands {
		var err error
		out, err = n.shell(command)
		n.must(err)
	}
	return out
}

func (n inspected) inspect(query string) string {
	n.t.Helper()
	report := n.sh("netchecker-agent -inspect '" + query + "'")
	n.t.Logf("%s:\n%s", query, report)
	return report
}

// follow applies and keeps the fixes of a report, and returns the commands that undo them.
func (n inspected) follow(report string) (undo []string) {
	n.t.Helper()
	fixes, err := operator.FixesIn(report)
	n.must(err)
	for _, f := range fixes {
		n.must(f.Run(n.shell))
		n.sh(f.Keep...)
		undo = append(f.Undo, undo...)
	}
	return undo
}

func (n inspected) wantOpen(want bool, from, to string, addr netip.Addr, port uint16) {
	n.t.Helper()
	target, timeout := netip.AddrPortFrom(addr, port).String(), 300*time.Millisecond
	if want {
		timeout = 20 * time.Second
	}
	listener, err := n.Listen(to, "tcp", target)
	// A child that another test has just forked may still hold the last listener.
	for began := time.Now(); errors.Is(err, syscall.EADDRINUSE) && time.Since(began) < patience; {
		pause(n.t.Context())
		listener, err = n.Listen(to, "tcp", target)
	}
	n.must(err)
	defer listener.Close()
	ctx, cancel := context.WithTimeout(n.t.Context(), timeout)
	defer cancel()
	conn, err := n.Dial(ctx, from, "tcp", target)
	if err == nil {
		conn.Close()
	}
	if want != (err == nil) {
		n.t.Fatalf("%s to %s: want open %v, got error %v", from, target, want, err)
	}
}

const (
	toPort81   = "in tcp/81 from 192.0.2.1"
	podTraffic = "forward from " + lab.PodNetwork + " and forward from 192.0.2.1 to " + lab.PodNetwork
	noRule     = "Found no rule"
)

func TestInspection_OpensRealFirewallsOnlyAsNeeded(t *testing.T) {
	t.Parallel()
	for _, name := range lab.Firewalls() {
		t.Run(string(name), func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFirewall(t.Context(), 2, name, lab.Admit{}))
			check := func(isOpen bool) {
				t.Helper()
				n.wantOpen(isOpen, "pod1", "pod2", n.Pod(2).Addr, 80)
				n.wantOpen(isOpen, "node1", "node2", n.Node(2).Addr, 81)
				n.wantOpen(isOpen, "node1", "node2", n.Node(2).Addr6, 82)
				n.wantOpen(false, "node1", "node2", n.Node(2).Addr, 83)
				n.wantOpen(false, "pod2", "node2", n.Node(2).Addr, 83)
				n.wantOpen(false, "fabric", "node2", n.Node(2).Addr, 81)
			}
			check(false)
			for _, query := range []string{"drops", "nat"} {
				if lines := strings.Count(n.inspect(query), "\nRule: "); lines == 0 || lines > 20 {
					t.Errorf("%s lists %d rules", query, lines)
				}
			}
			// Without the tunnel's port, pods are cut off although the policy of FORWARD drops none of their packets.
			if report := n.inspect("in udp/8472 from 192.0.2.1"); strings.Count(report, "To fix it") != 1 ||
				!strings.HasPrefix(report, string(name)+" drops UDP 8472 from 192.0.2.1/32.") {
				t.Errorf("want only %s", name)
			}
			const traffic = "in udp/8472,tcp/81,tcp/82,ip/4 from 192.0.2.1 and out udp to 192.0.2.1 and " + podTraffic
			undo := n.follow(n.inspect("in tcp/82,ping from " + n.Node(1).Addr6.String()))
			undo = append(n.follow(n.inspect(traffic)), undo...)
			check(true)
			if !strings.HasPrefix(n.inspect(traffic), noRule) {
				t.Error("a rule is blamed after the fix")
			}
			if name == lab.NFTablesConf { // a boot changes the handles
				n.sh(undo...)
				check(false)
				undo = append(n.follow(n.inspect(traffic)), n.follow(n.inspect("in tcp/82 from "+
					n.Node(1).Addr6.String()))...)
			}
			n.must(n.Boot(t.Context(), 2))
			check(true)
			for _, command := range undo {
				if !strings.HasPrefix(command, "nft delete") {
					n.sh(command)
				}
			}
			n.must(n.Reload(t.Context(), 2))
			n.sh("conntrack -F")
			check(false)
		})
	}
}

// ruleCases say whether some rules stop node1's connections to port 81 of node2. IPT stands for both kinds of iptables,
// and a case in braces for the rules of a base chain of nftables.
var ruleCases = map[string]bool{
	"IPT -A INPUT -p tcp --dport 81 -j DROP":                                         true,
	"IPT -A INPUT -p tcp --dport 82 -j DROP":                                         false,
	"IPT -A INPUT -p tcp ! --dport 82 -j REJECT":                                     true,
	"IPT -A INPUT -p tcp -m multiport --dports 22,80:90 -j DROP":                     true,
	"IPT -A INPUT -p tcp -m multiport ! --dports 22,80:90 -j DROP":                   false,
	"IPT -A INPUT -i eth+ -p tcp --syn -j DROP":                                      true,
	"IPT -A INPUT ! -i eth0 -j DROP":                                                 false,
	"IPT -A INPUT ! -s 192.0.2.0/25 -j DROP":                                         false,
	"IPT -A INPUT -d 192.0.2.2 -p tcp -m state --state NEW -j DROP":                  true,
	"IPT -A INPUT -m conntrack ! --ctstate NEW,ESTABLISHED -j DROP":                  false,
	"IPT -A INPUT -p tcp -m addrtype --dst-type LOCAL -j DROP":                       true,
	"IPT -A INPUT -m addrtype ! --dst-type LOCAL -j DROP":                            false,
	"IPT -A INPUT -p tcp -m limit --limit 1000/s -j DROP":                            true,
	"IPT -A INPUT -m mark --mark 7 -j DROP":                                          false,
	"IPT -t raw -A PREROUTING -p tcp -j DROP":                                        true,
	"IPT -A INPUT -p tcp --dport 80:82 -j ACCEPT; IPT -A INPUT -p tcp -j DROP":       false,
	"IPT -A INPUT -m mark --mark 7 -j ACCEPT; IPT -P INPUT DROP":                     true,
	"IPT -N a; IPT -A a -p udp -j RETURN; IPT -A a -j DROP; IPT -A INPUT -j a":       true,
	"IPT -N a; IPT -A a -p tcp -j RETURN; IPT -A a -j DROP; IPT -A INPUT -j a":       false,
	"IPT -N a; IPT -A INPUT -g a; IPT -A INPUT -j DROP":                              false,
	"IPT -N a; IPT -A INPUT -g a; IPT -A INPUT -j ACCEPT; IPT -P INPUT DROP":         true,
	"IPT -A INPUT -p tcp -j DROP; iptables-legacy -t mangle -A INPUT -p tcp -j DROP": true,
	"{ tcp dport { 22, 80-90 } drop; }":                                              true,
	"{ tcp dport { 22, 82-90, 70-80 } drop; }":                                       false,
	"{ tcp dport != { 22, 81 } drop; }":                                              false,
	"{ tcp dport < 1024 reject; }":                                                   true,
	"{ tcp dport > 81 drop; tcp sport 22 tcp dport 81 drop; }":                       false,
	"{ ip saddr { 10.0.0.0/8, 192.0.2.0/24 } ip protocol tcp drop; }":                true,
	"{ ip6 saddr fd00::/8 drop; iif lo drop; iifname \"wl*\" drop; }":                false,
	"{ iif eth0 fib daddr type local ct state new drop; }":                           true,
	"{ policy drop; ct state vmap { established : accept, invalid : drop }; }":       true,
	"{ policy drop; tcp dport vmap { 22 : drop, 81 : accept }; }":                    false,
	"{ ip saddr . tcp dport { 192.0.2.1 . 81 } drop; }":                              true,
	"{ ip saddr . tcp dport { 192.0.2.1 . 81 } accept; tcp dport 82 drop; }":         false,
	"{ ip saddr . tcp dport { 192.0.2.1 . 82, 192.0.2.9 . 83 } drop; }":              false,
	"{ ip saddr . tcp dport != { 192.0.2.1 . 82 } drop; }":                           true,
	"{ ip saddr . tcp dport { 192.0.2.0/24 . 80-90 } drop; }":                        true,
	"{ iifname . meta l4proto . th dport { eth0 . tcp . 81 } drop; }":                true,
	"{ iifname . meta l4proto . th dport { eth0 . tcp . 82 } drop; }":                false,
	"{ meta mark . tcp dport { 0 . 81 } drop; }":                                     true,
	// kube-proxy rejects in this way what goes to a Service without endpoints.
	"{ ip daddr . meta l4proto . th dport vmap { 10.96.0.7 . tcp . 81 : drop }; }": false,
	"{ ip daddr . meta l4proto . th dport vmap { 192.0.2.2 . tcp . 81 : drop }; }": true,
	"{ meta l4proto . th dport vmap { tcp . 31081 : drop, udp . 81 : drop }; }":    false,
	"{ meta mark 7 accept; meta l4proto tcp drop; }":                               true,
	"nft 'table netdev t { chain c { type filter hook ingress device eth0 priority 0; " +
		"tcp dport 81 drop; }; }'": true,
	"nft 'table netdev t { chain c { type filter hook ingress device lo priority 0; policy drop; }; }'": false,
	"nft 'table ip t { flags dormant; chain c { type filter hook input priority 0; policy drop; }; }'":  false,
	"IPT -t raw -A PREROUTING -p tcp -j NOTRACK; " +
		"IPT -A INPUT -m conntrack --ctstate NEW -j ACCEPT; IPT -P INPUT DROP": true,
	"IPT -t raw -A PREROUTING -p udp -j NOTRACK; IPT -A INPUT -m state --state NEW -j ACCEPT; " +
		"IPT -A INPUT -m state --state UNTRACKED -j DROP": false,
	"IPT -t raw -A PREROUTING -p tcp -j CT --notrack; IPT -A INPUT -m state --state NEW -j DROP":          false,
	"{ ct state untracked drop; }; chain r { type filter hook prerouting priority raw; notrack accept; }": true,
	"nft 'table ip filter { chain INPUT { type filter hook input priority 0; " +
		"ct state established accept; tcp dport { 22, 81 } drop; }; }'": true,
}

// TestInspection_AgreesWithTheKernel sends a connection through each set of rules before it inspects them.
func TestInspection_AgreesWithTheKernel(t *testing.T) {
	t.Parallel()
	forEachTool(t, ruleCases, func(n inspected, rules string, drops bool) {
		n.wantOpen(!drops, "node1", "node2", n.Node(2).Addr, 81)
		report := n.inspect(toPort81)
		if strings.HasPrefix(report, noRule) == drops {
			n.t.Errorf("%s: the kernel drops: %v, but\n%s", rules, drops, report)
			return
		}
		if strings.Contains(rules, "--state") && strings.Contains(report, "may drop") {
			n.t.Errorf("%s: the state is not decided:\n%s", rules, report)
		}
		undo := n.follow(report)
		n.wantOpen(true, "node1", "node2", n.Node(2).Addr, 81)
		n.sh(undo...)
		n.wantOpen(!drops, "node1", "node2", n.Node(2).Addr, 81)
	})
}

func TestInspection_PrecedesADropAtAnyHook(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{
		"nft 'table inet other { chain c { type filter hook prerouting priority 9; ip daddr 10.244.0.0/16 drop; }; }'",
		"iptables-legacy -t raw -I PREROUTING -p tcp -j DROP",
		"iptables-nft -t mangle -I POSTROUTING -p tcp -j DROP",
		"iptables-nft -F FORWARD",
	} {
		n := startInspected(t)
		n.sh(damage)
		n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 80)
		undo := n.follow(n.inspect(podTraffic))
		n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
		n.sh(undo...)
		n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 80)
	}
}

func TestInspection_KeepsOtherProtection(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	n.sh("iptables -N cali-FORWARD", "iptables -A cali-FORWARD -p tcp --dport 81 -j DROP",
		"iptables -I FORWARD -j cali-FORWARD", "iptables -I FORWARD -j DROP",
		"iptables -I FORWARD -p tcp --dport 82 -j DROP", "iptables -I FORWARD -d 169.254.169.254 -j DROP")
	for _, port := range []uint16{80, 82} {
		n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, port)
	}
	n.follow(n.inspect(podTraffic))
	n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 81)
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 82)
	if first := n.sh("iptables -S FORWARD 1"); !strings.Contains(first, "169.254.169.254") {
		t.Errorf("the first rule is now %s", first)
	}
}

func TestInspection_KeepsOtherProtectionAfterABoot(t *testing.T) {
	t.Parallel()
	const file, deny = "/etc/iptables/rules.v4", "-A FORWARD -p tcp --dport 82 -j DROP"
	for rules, isKept := range map[string]bool{
		":FORWARD DROP [0:0]\n" + deny:                              true,
		":FORWARD ACCEPT [0:0]\n" + deny + "\n-A FORWARD -j REJECT": false,
	} {
		n := startInspected(t)
		n.sh("mkdir -p /etc/iptables", "echo '*raw\nCOMMIT\n*filter\n"+rules+"\nCOMMIT\n*mangle\nCOMMIT' >"+file,
			"iptables-restore "+file)
		n.follow(n.inspect(podTraffic))
		n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
		n.sh("iptables-restore " + file)
		n.wantOpen(isKept, "pod1", "pod2", n.Pod(2).Addr, 80)
		n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 82)
	}
}

func TestInspection_KeepsTheDenialsOfUFW(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	n.must(n.StartFirewall(t.Context(), 2, lab.UFW, lab.Admit{}))
	n.sh("iptables -F FLANNEL-FWD", "ufw route deny to any port 82 proto tcp", "ufw deny 81/tcp",
		"ufw deny from 192.0.2.1 to any port 83 proto tcp")
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 80)
	n.follow(n.inspect("in udp/8472 from 192.0.2.1 and " + podTraffic))
	n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 82)
	for _, port := range []uint16{81, 83} {
		undo := n.follow(n.inspect(fmt.Sprintf("in tcp/%d from 192.0.2.1", port)))
		n.wantOpen(true, "node1", "node2", n.Node(2).Addr, port)
		n.sh(undo...)
		n.wantOpen(false, "node1", "node2", n.Node(2).Addr, port)
	}
}

func TestInspection_TriesTheAddressOfADeviceWithoutRoutes(t *testing.T) {
	t.Parallel()
	n, addr := startInspected(t), netip.MustParseAddr("192.0.2.77")
	n.sh("ip addr add 192.0.2.77/32 dev lo")
	n.wantOpen(true, "node1", "node2", addr, 81)
	n.sh("iptables -A INPUT -d 192.0.2.77 -j DROP")
	n.wantOpen(false, "node1", "node2", addr, 81)
	n.follow(n.inspect(toPort81))
	n.wantOpen(true, "node1", "node2", addr, 81)
}

func TestInspection_DeletesAWrongSourceAddress(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{
		"iptables-nft -t nat -I POSTROUTING -p tcp -j SNAT --to-source 192.0.2.199",
		"iptables-legacy -t nat -I POSTROUTING -p tcp -j SNAT --to-source 192.0.2.199",
		"nft 'table ip t { chain c { type nat hook postrouting priority 0; ip protocol tcp snat to 192.0.2.199; }; }'",
	} {
		n := startInspected(t)
		n.sh(damage)
		n.wantOpen(false, "pod2", "pod1", n.Pod(1).Addr, 80)
		n.follow(n.inspect("snat to 192.0.2.199"))
		n.wantOpen(true, "pod2", "pod1", n.Pod(1).Addr, 80)
	}
}

func TestInspection_KeepsTheBootFileOfNFTablesLoadable(t *testing.T) {
	t.Parallel()
	const file, hook = "/etc/sysconfig/nftables.conf", "{ type filter hook input priority 0; policy drop; }"
	n := startInspected(t)
	n.sh("rm -f /etc/nftables.conf; mkdir -p /etc/sysconfig /etc/nftables",
		"echo 'table inet t {\nchain c "+hook+"\n}' >/etc/nftables/main.nft")
	for content, isKept := range map[string]bool{
		"table inet t {\nchain c " + hook + "\n}":  true,
		"table inet t\nadd chain inet t c " + hook: true,
		`include "/etc/nftables/*.nft"`:            true,
		`#include "/etc/nftables/main.nft"`:        false,
		"table inet u {\nchain c {\n}\n}":          false,
	} {
		n.sh("echo '"+content+"' >"+file, "nft flush ruleset", "nft -f /etc/nftables/main.nft")
		n.follow(n.inspect(toPort81))
		after := n.sh("nft flush ruleset", "nft -f "+file, "nft list ruleset")
		if strings.Contains(after, "dport 81") != isKept {
			t.Errorf("%s loads as %s", content, after)
		}
	}
}

func TestInspection_SaysThatItCannotReadTheRules(t *testing.T) {
	t.Parallel()
	out, err := startInspected(t).shell("setpriv --bounding-set -net_admin netchecker-agent -inspect drops")
	if err == nil || !strings.Contains(out, "cannot read the firewall's rules") || strings.Contains(out, noRule) {
		t.Errorf("error %v, output %s", err, out)
	}
}

// TestFirewallCommands_OpenTheUsualConfigurations runs what netcheck findings --firewall prints.
func TestFirewallCommands_OpenTheUsualConfigurations(t *testing.T) {
	t.Parallel()
	traffic, err := firewall.ParseTraffic("in udp/8472,tcp/81 from 192.0.2.1 and " + podTraffic)
	if err != nil {
		t.Fatal(err)
	}
	for _, owner := range firewall.Owners() {
		t.Run(string(owner), func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFirewall(t.Context(), 2, lab.Firewall(owner), lab.Admit{}))
			n.follow(firewall.Commands(owner, traffic))
			n.must(n.RestartCNI(2)) // a reload of firewalld flushes its rules
			n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
			n.wantOpen(true, "node1", "node2", n.Node(2).Addr, 81)
			n.wantOpen(true, "node1", "node2", n.Node(2).Addr, operator.KubeletPort)
			n.wantOpen(false, "fabric", "node2", n.Node(2).Addr, operator.KubeletPort)
			n.wantOpen(false, "node1", "node2", n.Node(2).Addr, 83)
		})
	}
}

func TestInspection_FindsTheRulesOfAService(t *testing.T) {
	t.Parallel()
	for _, proxy := range []lab.Proxy{lab.IPTables, lab.NFTables} {
		l, _ := startExactLab(t, lab.Config{Nodes: 2, Proxy: proxy})
		n := inspected{l, t}
		n.must(l.Install(t.Context(), "node2", filepath.Join(bin, "netchecker-agent")))
		n.sh("iptables-legacy -t nat -A OUTPUT -d 10.96.0.10 -j DNAT --to-destination 10.244.9.9")
		for query, want := range map[string]string{
			"10.96.0.10": `Rule: (ip|inet) `, "31081": "Rule: ", "10.96.0.11": noRule,
		} {
			if report := n.inspect("rules for " + query); !regexp.MustCompile(want).MatchString(report) ||
				strings.Contains(report, "legacy ip nat OUTPUT") != (query == "10.96.0.10") {
				t.Errorf("%s, %s: want %s", proxy, query, want)
			}
		}
	}
}
