//go:build lab

package e2e

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netchecker/test/lab"
	"netchecker/test/lab/operator"
)

// bypass matches a command that accepts packets.
var bypass = regexp.MustCompile(`(?m)^    .*(ACCEPT|accept|allow)`)

// stranger is the address of the fabric, which is no node.
const stranger = "192.0.2.254"

// namingRules block node1 and the stranger. IPT and braces are as in ruleCases. The
// value is what the report must say.
var namingRules = map[string]string{
	"IPT -A INPUT -s 192.0.2.1,192.0.2.254 -j DROP":                           "The rule names 192.0.2.1.",
	"IPT -A INPUT -s 192.0.2.1,192.0.2.1,192.0.2.254 -j DROP":                 "The rule names 192.0.2.1.",
	"IPT -t raw -A PREROUTING -i eth+ -s 192.0.2.1,192.0.2.254 -j DROP":       "-D PREROUTING",
	"IPT -A INPUT -s 192.0.2.1,192.0.2.254 -d 192.0.2.2 -p tcp --syn -j DROP": "--syn",
	"IPT -A INPUT -s 192.0.2.1,192.0.2.254 -p tcp -m comment --comment 'ticket 7' -m multiport --dports 22,80:90 " +
		"-m state --state NEW -j REJECT --reject-with icmp-host-prohibited": "ticket 7",
	"IPT -N a; IPT -A a -m limit --limit 1/min; IPT -A a -j DROP; " +
		"IPT -A INPUT -s 192.0.2.1,192.0.2.254 -j a": "-j a",
	"ipset create bad hash:ip; ipset add bad 192.0.2.1; ipset add bad 192.0.2.254; " +
		"IPT -A INPUT -m set --match-set bad src -j DROP": "192.0.2.1 is in the set bad.",
	"ipset create bad hash:net; ipset add bad 192.0.2.1; ipset add bad 192.0.2.128/25; " +
		"IPT -A INPUT -p tcp -m set --match-set bad src -j REJECT": "192.0.2.1 is in the set bad.",
	"{ ip saddr 192.0.2.254 drop; ip saddr 192.0.2.1 counter drop comment \"a b\"; tcp dport 22 drop; }": "names 192",
	"{ ip saddr 192.0.2.1 ip daddr 192.0.2.2 tcp dport { 22, 80-90 } ct state new reject with tcp reset; " +
		"ip saddr 192.0.2.254 drop; }": "names 192",
	"{ iifname \"eth*\" ip saddr { 192.0.2.1, 192.0.2.254, 198.51.100.0/24 } drop; }": "Replace the rule",
	"nft 'table inet t { set s { type ipv4_addr; flags interval; elements = { 192.0.2.1, 192.0.2.254 }; }; " +
		"set u { type ipv4_addr; elements = { 192.0.2.1 }; }; chain c { type filter hook input priority 0; " +
		"ip saddr @s reject; ip saddr @u drop; }; }'": "192.0.2.1 is in the set u.",
	"nft 'table inet t { map m { type ipv4_addr : verdict; elements = { 192.0.2.1 : drop, 192.0.2.254 : drop }; }; " +
		"chain c { type filter hook input priority 0; ip saddr vmap @m; }; }'": "192.0.2.1 is in the set m.",
}

const resetRules = `nft flush ruleset
for t in raw mangle filter; do printf '*%s\nCOMMIT\n' $t | iptables-legacy-restore; done
iptables-legacy -w -P INPUT ACCEPT
until ipset destroy; do sleep 0.1; done`

// forEachTool loads each set of rules with the tools that it is for.
func forEachTool[T any](t *testing.T, cases map[string]T, try func(n inspected, rules string, value T)) {
	for _, tool := range []string{"iptables-nft", "iptables-legacy", "nft"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			for _, rules := range slices.Sorted(maps.Keys(cases)) {
				if strings.Contains(rules, "IPT") == (tool == "nft") {
					continue
				}
				script := strings.ReplaceAll(rules, "IPT", tool+" -w")
				if body, isChain := strings.CutPrefix(rules, "{"); isChain {
					script = "nft 'table inet t { chain c { type filter hook input priority 0;" + body + "; }'"
				}
				t.Log(script)
				n.sh(resetRules, "set -e; "+script)
				try(n, rules, cases[rules])
			}
		})
	}
}

// ruleset returns the node's rules and sets without their counters.
func (n inspected) ruleset() string {
	out := n.sh("nft --stateless list ruleset 2>/dev/null; iptables-legacy-save; ipset save | sort")
	return regexp.MustCompile(`(?m)^#.*\n|\[\d+:\d+\]`).ReplaceAllString(out, "")
}

// wantRemoval follows a report that must accept nothing, and must open a port that it was not asked about.
func (n inspected) wantRemoval(words string) (undo []string) {
	n.t.Helper()
	addr := n.Node(2).Addr
	n.wantOpen(false, "node1", "node2", addr, 81)
	report := n.inspect(toPort81)
	if bypass.MatchString(report) || !strings.Contains(report, words) {
		n.t.Errorf("want %q, and nothing accepted:\n%s", words, report)
	}
	undo = n.follow(report)
	n.wantOpen(true, "node1", "node2", addr, 81)
	n.wantOpen(true, "node1", "node2", addr, 82)
	n.wantOpen(false, "fabric", "node2", addr, 81)
	return undo
}

func TestInspection_RemovesWhatNamesANode(t *testing.T) {
	t.Parallel()
	forEachTool(t, namingRules, func(n inspected, _, words string) {
		before := n.ruleset()
		n.sh(n.wantRemoval(words)...)
		if after := n.ruleset(); after != before {
			n.t.Errorf("the undo turns\n%s\ninto\n%s", before, after)
		}
	})
}

// An exception for the inspected port would leave the rule to all other traffic.
func TestInspection_RemovesWhatDropsBySizeOrAtRandom(t *testing.T) {
	t.Parallel()
	forEachTool(t, map[string]string{
		"IPT -A INPUT -i eth0 -p tcp -m length --length 40:65535 -j DROP":        "by their size",
		"IPT -A INPUT -p tcp -m statistic --mode random --probability 1 -j DROP": "at random",
		"{ meta l4proto tcp meta length > 39 drop; }":                            "by their size",
		"{ meta l4proto tcp ip length > 39 drop; }":                              "by their size",
		"{ meta l4proto tcp numgen random mod 100 <= 99 drop; }":                 "at random",
	}, func(n inspected, _, words string) {
		addr := n.Node(2).Addr
		n.wantOpen(false, "node1", "node2", addr, 81)
		report := n.inspect(toPort81)
		if bypass.MatchString(report) || !strings.Contains(report, words) {
			n.t.Errorf("want %q, and nothing accepted:\n%s", words, report)
		}
		n.follow(report)
		n.wantOpen(true, "node1", "node2", addr, 82)
	})
}

// Each rule is on the packets' way, and drops the SYN or may do so for all that an inspection knows.
func TestInspection_DeletesNoGuardThatLooksAtSizes(t *testing.T) {
	t.Parallel()
	forEachTool(t, map[string]string{
		"IPT -A INPUT -p tcp -m length --length 0:60 -j DROP":                    "",
		"IPT -A INPUT -p tcp -m length ! --length 61:65535 -j DROP":              "",
		"IPT -A INPUT -p tcp --syn -m length --length 50:65535 -j DROP":          "",
		"IPT -A INPUT -m mark ! --mark 7 -m length --length 40:65535 -j DROP":    "",
		"IPT -A INPUT -p tcp --dport 1:1024 -m length --length 40:65535 -j DROP": "",
		"{ meta length < 61 drop; }":                                             "",
		"{ meta length 60 drop; }":                                               "",
		"{ ip length < 61 drop; }":                                               "",
		"{ meta l4proto tcp limit rate 1000/second meta length > 39 drop; }":     "",
	}, func(n inspected, _, _ string) {
		addr := n.Node(2).Addr
		n.wantOpen(false, "node1", "node2", addr, 81)
		report := n.inspect(toPort81)
		if strings.Contains(report, "Delete") {
			n.t.Errorf("want the rule kept:\n%s", report)
		}
		n.follow(report)
		n.wantOpen(true, "node1", "node2", addr, 81)
	})
}

// The rules admit other nodes than node1. The value is what the report must say.
func TestInspection_AdmitsAMissingNodeLikeTheOthers(t *testing.T) {
	t.Parallel()
	const (
		ipset = "ipset create nodes hash:ip; ipset add nodes 192.0.2.3; ipset add nodes 192.0.2.4; "
		table = "nft 'table inet t { set nodes { type ipv4_addr; elements = { 192.0.2.3, 192.0.2.4 }; }; " +
			"chain c { type filter hook input priority 0; "
		lacks = "The set nodes admits 192.0.2.3 and 192.0.2.4, and lacks 192.0.2.1."
		alike = "The commands allow the same"
	)
	forEachTool(t, map[string]string{
		ipset + "IPT -A INPUT -m set --match-set nodes src -j ACCEPT; IPT -A INPUT -p tcp -j DROP":  lacks,
		ipset + "IPT -A INPUT -p tcp -m set ! --match-set nodes src -j REJECT":                      lacks,
		table + "ip saddr @nodes accept; meta l4proto tcp drop; }; }'":                              lacks,
		table + "ip saddr != @nodes tcp dport 80-90 drop; }; }'":                                    lacks,
		"IPT -A INPUT -s 192.0.2.3,192.0.2.4 -j ACCEPT; IPT -A INPUT -p tcp -j DROP":                alike,
		"{ ip saddr { 192.0.2.3, 192.0.2.4 } tcp dport { 81, 82 } accept; meta l4proto tcp drop; }": alike,
	}, func(n inspected, _, words string) {
		addr := n.Node(2).Addr
		n.wantOpen(false, "node1", "node2", addr, 81)
		report := n.inspect(toPort81)
		if !strings.Contains(report, words) {
			n.t.Errorf("want %q:\n%s", words, report)
		}
		undo := n.follow(report)
		n.wantOpen(true, "node1", "node2", addr, 81)
		n.wantOpen(true, "node1", "node2", addr, 82)
		n.wantOpen(false, "fabric", "node2", addr, 81)
		n.sh(undo...)
		n.wantOpen(false, "node1", "node2", addr, 82)
	})
}

func TestInspection_AdmitsAMissingNodeInRealFirewalls(t *testing.T) {
	t.Parallel()
	const permanent = "firewall-cmd --permanent "
	for name, tt := range map[string]struct {
		firewall lab.Firewall
		script   []string
	}{
		"ufw":  {lab.UFW, []string{"ufw allow from 192.0.2.3", "ufw allow from 192.0.2.4"}},
		"zone": {lab.Firewalld, []string{permanent + "--zone=trusted --add-source=192.0.2.3 --add-source=192.0.2.4"}},
		"ipset": {lab.Firewalld, []string{
			permanent + "--new-ipset=nodes --type=hash:ip",
			permanent + "--ipset=nodes --add-entry=192.0.2.3 --add-entry=192.0.2.4",
			permanent + "--zone=trusted --add-source=ipset:nodes",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFirewall(t.Context(), 2, tt.firewall, lab.Admit{}))
			n.sh(tt.script...)
			n.must(n.Reload(t.Context(), 2))
			n.wantOpen(false, "node1", "node2", n.Node(2).Addr, 82)
			n.follow(n.inspect(toPort81))
			n.must(n.Reload(t.Context(), 2))
			n.wantOpen(true, "node1", "node2", n.Node(2).Addr, 82)
			n.wantOpen(false, "fabric", "node2", n.Node(2).Addr, 82)
		})
	}
}

func TestInspection_OfAllDropsRemovesABlockOfDNS(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	n.sh("iptables -I FORWARD -p tcp --dport 53 -j DROP", "iptables -I FORWARD -p tcp --dport 81 -j DROP")
	for _, port := range []uint16{53, 81} {
		n.wantOpen(false, "pod2", "pod1", n.Pod(1).Addr, port)
	}
	n.follow(n.inspect("drops"))
	n.wantOpen(true, "pod2", "pod1", n.Pod(1).Addr, 53)
	n.wantOpen(false, "pod2", "pod1", n.Pod(1).Addr, 81)
}

func TestInspection_RemovesOnlyARuleWithoutAnotherJob(t *testing.T) {
	t.Parallel()
	forEachTool(t, map[string]bool{
		"IPT -A INPUT -p tcp --dport 81 -j DROP":                                                                true,
		"IPT -A INPUT -s 192.0.2.1 -m statistic --mode random --probability 1 -j DROP":                          true,
		"IPT -A INPUT -s 192.0.0.0/8 -j DROP":                                                                   false,
		"IPT -A INPUT -s 192.0.0.0/8 -p tcp --dport 81 -j DROP":                                                 false,
		"IPT -A INPUT -d 192.0.2.2 -p tcp -j DROP":                                                              false,
		"IPT -A INPUT ! -s 192.0.2.9 -p tcp --dport 81 -j DROP":                                                 false,
		"IPT -A INPUT -p tcp --dport 81:83 -j DROP":                                                             false,
		"IPT -A INPUT -s 192.0.2.9 -p tcp --dport 81 -j ACCEPT; IPT -A INPUT -p tcp --dport 81 -j DROP":         false,
		"ipset create bad hash:net; ipset add bad 192.0.0.0/8; IPT -A INPUT -m set --match-set bad src -j DROP": false,
		"IPT -N a; IPT -A a -p tcp --dport 22 -j ACCEPT; IPT -A a -j DROP; " +
			"IPT -A INPUT -s 192.0.2.1,192.0.2.254 -j a": false,
		"{ tcp dport 81 reject; }":                                    true,
		"{ ip saddr 192.0.2.1 log drop; }":                            true,
		"{ ip saddr { 10.0.0.0/8, 192.0.0.0/8 } drop; }":              false,
		"{ ip saddr != 192.0.2.9 tcp dport 81 drop; }":                false,
		"{ ip saddr vmap { 192.0.2.1 : drop, 192.0.2.254 : drop }; }": false,
	}, func(n inspected, rules string, isRemoved bool) {
		n.sh("iptables -N KUBE-FIREWALL") // as the kubelet does
		n.wantOpen(false, "node1", "node2", n.Node(2).Addr, 81)
		report := n.inspect(toPort81)
		if bypass.MatchString(report) == isRemoved {
			n.t.Errorf("%s: want removed %v:\n%s", rules, isRemoved, report)
		}
		n.follow(report)
		n.wantOpen(true, "node1", "node2", n.Node(2).Addr, 81)
		n.wantOpen(true, "node1", "node2", n.Node(2).Addr, operator.KubeletPort)
		if !isRemoved {
			n.wantOpen(false, "fabric", "node2", n.Node(2).Addr, 81)
		}
	})
}

func TestInspection_RemovesInRealFirewalls(t *testing.T) {
	t.Parallel()
	const rich = "firewall-cmd --permanent --add-rich-rule="
	// Each script blocks ADDRESS for good.
	for firewall, scripts := range map[lab.Firewall][]string{
		lab.UFW: {
			"ufw prepend deny from ADDRESS", "ufw prepend reject in on eth0 from ADDRESS to any port 81:82 proto tcp " +
				"comment 'ticket 7'",
		},
		lab.Firewalld: {
			rich + "'rule family=ipv4 source address=ADDRESS drop'",
			rich + "'rule priority=-5 family=ipv4 source address=ADDRESS/32 log prefix=a limit value=1/m " +
				"reject type=icmp-host-prohibited'",
			"firewall-cmd --permanent --zone=block --add-source=ADDRESS",
			"firewall-cmd --permanent --ipset=bad --add-entry=ADDRESS",
		},
		lab.IPTablesNFT: {
			"sed -i '/^:FORWARD/a -A INPUT -s ADDRESS/32 -p tcp -m tcp --dport 81:82 -j DROP' /etc/iptables/rules.v4",
		},
		lab.NFTablesConf: {"sed -i '/hook input/a \\  ip saddr ADDRESS drop' /etc/nftables.conf"},
	} {
		t.Run(string(firewall), func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFirewall(t.Context(), 2, firewall, lab.Admit{}))
			n.follow(n.inspect("in tcp/81,tcp/82 from 192.0.2.0/24"))
			if firewall == lab.Firewalld {
				n.sh("firewall-cmd --permanent --new-ipset=bad --type=hash:ip",
					"firewall-cmd --permanent --zone=drop --add-source=ipset:bad")
			}
			for i, script := range scripts {
				n.sh(strings.ReplaceAll(script, "ADDRESS", "192.0.2.1"))
				if i == 0 {
					n.sh(strings.ReplaceAll(script, "ADDRESS", stranger))
				}
				n.must(n.Reload(t.Context(), 2))
				undo := n.wantRemoval("192.0.2.1")
				n.must(n.Reload(t.Context(), 2))
				n.wantOpen(true, "node1", "node2", n.Node(2).Addr, 82)
				isLostByReload := func(command string) bool { return strings.HasPrefix(command, "nft ") }
				n.sh(slices.DeleteFunc(undo, isLostByReload)...)
				n.must(n.Reload(t.Context(), 2))
				n.wantRemoval("192.0.2.1")
			}
		})
	}
}

func TestInspection_LiftsABanOfFail2ban(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"nftables-allports", "iptables-allports", "iptables-ipset-proto6-allports"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFail2ban(t.Context(), 2, action))
			n.sh("fail2ban-client set sshd banip 192.0.2.1 " + stranger)
			n.sh(n.wantRemoval("fail2ban-client unban 192.0.2.1\n")...)
			n.wantOpen(false, "node1", "node2", n.Node(2).Addr, 81)
		})
	}
}

func TestInspection_RemovesAnAddressOfIPv6(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	peer := n.Node(1).Addr6.String()
	n.sh("ip6tables -A INPUT -p tcp -s "+peer+" -j REJECT --reject-with icmp6-adm-prohibited",
		"ipset create bad hash:ip family inet6", "ipset add bad "+peer,
		"ip6tables -A INPUT -p tcp -m set --match-set bad src -j DROP",
		"nft 'table inet t { chain c { type filter hook input priority 0; ip6 saddr "+peer+" tcp dport 81 drop; }; }'")
	before := n.ruleset()
	n.wantOpen(false, "node1", "node2", n.Node(2).Addr6, 81)
	undo := n.follow(n.inspect("in tcp/81 from " + peer))
	n.wantOpen(true, "node1", "node2", n.Node(2).Addr6, 81)
	n.wantOpen(true, "node1", "node2", n.Node(2).Addr6, 82)
	if n.sh(undo...); n.ruleset() != before {
		t.Errorf("the undo turns\n%s\ninto\n%s", before, n.ruleset())
	}
}

func TestInspection_OpensTheKubeletAndTheCNIOnlyToNodes(t *testing.T) {
	t.Parallel()
	const cilium, typha, etcd = 4240, 5473, 2380
	for _, name := range lab.Firewalls() {
		t.Run(string(name), func(t *testing.T) {
			t.Parallel()
			n := startInspected(t)
			n.must(n.StartFirewall(t.Context(), 2, name, lab.Admit{}))
			for _, port := range []uint16{cilium, etcd} { // on another address, since wantOpen listens too
				listener, err := n.Listen("node2", "tcp", netip.AddrPortFrom(n.Node(2).Addr6, port).String())
				n.must(err)
				defer listener.Close()
			}
			report := n.inspect("in tcp/81 from 192.0.2.1," + lab.PodNetwork + " and in replies from 192.0.2.1")
			if !strings.Contains(report, "for etcd") {
				t.Error("the report does not name etcd")
			}
			n.follow(report)
			open := map[uint16]bool{operator.KubeletPort: true, cilium: true, typha: false, etcd: false}
			for port, isOpen := range open {
				n.wantOpen(isOpen, "node1", "node2", n.Node(2).Addr, port)
			}
			n.wantOpen(true, "pod2", "node2", n.Node(2).Addr, 81)
			n.wantOpen(false, "pod2", "node2", n.Node(2).Addr, operator.KubeletPort)
			n.wantOpen(false, "fabric", "node2", n.Node(2).Addr, operator.KubeletPort)
		})
	}
}

// The lab has a new firewalld. With the backend iptables and without the directory, it passes for one before 0.9.
func TestInspection_UsesDirectRulesForAnOldFirewalld(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	n.must(n.StartFirewall(t.Context(), 2, lab.Firewalld, lab.Admit{Tunnel: true}))
	n.sh("systemctl stop firewalld", "rm -r /usr/lib/firewalld/policies",
		"sed -i s/^FirewallBackend=.*/FirewallBackend=iptables/ /etc/firewalld/firewalld.conf",
		"systemctl start firewalld")
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 80)
	report := n.inspect(podTraffic)
	if strings.Contains(report, "policy=") || strings.Contains(report, "priority=") {
		t.Error("the commands need a later version")
	}
	undo := n.follow(report)
	n.sh("firewall-cmd --reload")
	n.wantOpen(true, "pod1", "pod2", n.Pod(2).Addr, 80)
	n.sh(undo...)
	n.wantOpen(false, "pod1", "pod2", n.Pod(2).Addr, 80)
}

func TestInspection_WritesItsReportForThePodsStatus(t *testing.T) {
	t.Parallel()
	n := startInspected(t)
	n.sh("touch /dev/termination-log", "iptables -A INPUT -s 192.0.2.1 -j DROP")
	if report, status := n.inspect(toPort81), n.sh("cat /dev/termination-log"); status != report {
		t.Errorf("the status has\n%s", status)
	}
}
