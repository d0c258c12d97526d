package firewall

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"netchecker/probe/evidence"
)

// The labs hold inspections against the kernel and real firewalls; see test/e2e/inspection_test.go.

func TestParseQuery_TakesWhatPeopleType(t *testing.T) {
	for text, want := range map[string]string{
		"in udp/8472 from 192.0.2.0/24":           "in udp/8472 from 192.0.2.0/24",
		"'IN  UDP/8472 , ping from 192.0.2.7/24'": "in udp/8472,ping from 192.0.2.0/24",
		"forward from 10.0.0.1 and out tcp to 10.1.0.0/16,unknown": "forward from 10.0.0.1/32 and " +
			"out tcp to 10.1.0.0/16,unknown",
		"ipv6 in ip/4,replies from unknown":   "ipv6 in ip/4,replies from unknown",
		"in loopback and forward to fd00::/8": "in loopback and forward to fd00::/8",
	} {
		if q, err := ParseQuery(text); err != nil || q.Traffic.String() != want {
			t.Errorf("%q: got %q, %v; want %q", text, q.Traffic, err, want)
		}
	}
}

func TestParseQuery_NamesWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"udp 8472":                                "want in, out or forward",
		"in udp/8472 from":                        "want in, out or forward",
		"in 8472/udp":                             "want tcp/PORT",
		"in udp/70000":                            "want tcp/PORT",
		"in udp/1 from 192.0.2.0/33":              "want an address or a CIDR",
		"in udp/1 from 10.0.0.1;id":               "want an address or a CIDR",
		"in from 10.0.0.1 to ::1":                 "mixed",
		"snat to fe80::1%;id":                     "want an address",
		strings.Repeat("in ping and ", 99) + "in": "more than 32",
	} {
		if _, err := ParseQuery(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func dropping(family, table, name string) *Chain {
	return &Chain{Family: family, Table: table, Name: name, Hook: strings.ToLower(name), Policy: Rule{Verdict: Drop}}
}

func inspect(t *testing.T, query string, files fstest.MapFS, chains ...*Chain) string {
	t.Helper()
	q, err := ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	return Inspect(&Node{Chains: chains, Files: files}, q)
}

const tunnel = "in udp/8472 from 192.0.2.0/24"

func TestInspect_FitsTheHost(t *testing.T) {
	rules := &fstest.MapFile{Data: []byte("*filter\n:INPUT DROP\nCOMMIT\n")}
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  []string
	}{
		"Debian": {fstest.MapFS{"bin/sh": {}, "usr/sbin/iptables-nft": {}, "etc/iptables/rules.v4": rules},
			[]string{"    iptables-nft -w -A INPUT -s 192.0.2.0/24 -p udp --dport 8472", "' /etc/iptables/rules.v4\n"}},
		"RHEL": {fstest.MapFS{"bin/sh": {}, "usr/sbin/iptables": {}, "etc/sysconfig/iptables": rules},
			[]string{"    iptables -w -A INPUT", "' /etc/sysconfig/iptables\n"}},
		"Bottlerocket": {fstest.MapFS{"bin/sh": {}, "usr/lib/os-release": {Data: []byte("ID=bottlerocket\n")}},
			[]string{"has no shell"}},
		"no shell": {fstest.MapFS{}, []string{"To make the fix last: Correct the file", "has no shell", "replace it"}},
	} {
		report := inspect(t, tunnel, c.files, dropping("ip", "filter", "INPUT"))
		for _, want := range c.want {
			if !strings.Contains(report, want) {
				t.Errorf("%s: want %q in\n%s", name, want, report)
			}
		}
	}
}

func TestInspect_TakesNoSyntaxFromNames(t *testing.T) {
	for _, name := range []string{"a; odd", "a'odd", "-odd", "a/odd", "$(odd)", "a\n    odd"} {
		report := inspect(t, tunnel, fstest.MapFS{}, dropping("inet", name, "input"))
		if !strings.HasPrefix(report, "nftables drops") || strings.Contains(report, "\n    ") {
			t.Errorf("%q:\n%s", name, report)
		}
	}
}

func TestInspect_AdmitsNobodyByDefault(t *testing.T) {
	for _, query := range []string{"in udp/8472", "in udp/8472 from unknown", "in udp/8472 to 192.0.2.1"} {
		report := inspect(t, query, fstest.MapFS{}, dropping("ip", "filter", "INPUT"))
		if !strings.Contains(report, "-A INPUT -s <NETWORK> ") || !strings.Contains(report, "Fill in") {
			t.Errorf("%q:\n%s", query, report)
		}
	}
}

func TestInspect_ReloadsFirewalldBeforeItAddsARuntimeRule(t *testing.T) {
	var chains []*Chain
	for _, hook := range []string{"input", "forward"} {
		chains = append(chains, &Chain{
			Family: "inet", Table: "firewalld", Name: "filter_" + strings.ToUpper(hook), Hook: hook, IsExclusive: true,
			Rules: []Rule{{Number: 1, Verdict: Reject}},
		})
	}
	report := inspect(t, tunnel+" and forward from 10.244.0.0/16", fstest.MapFS{}, chains...)
	reload, zone := strings.Index(report, "--reload"), strings.Index(report, "firewall-cmd --add-rich-rule")
	if reload < 0 || zone < reload || strings.Contains(report, "    nft ") || !strings.Contains(report, reloadWarning) {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_ChangesNoChainOfTheCNI(t *testing.T) {
	base := &Chain{Family: "ip", Table: "filter", Name: "INPUT", Hook: "input",
		Rules: []Rule{{Number: 1, Verdict: Jump, Target: "cali-INPUT"}}}
	policy := &Chain{Family: "ip", Table: "filter", Name: "cali-INPUT", Rules: []Rule{{Number: 1, Verdict: Drop}}}
	report := inspect(t, tunnel, fstest.MapFS{}, base, policy)
	if !strings.HasPrefix(report, "Calico drops") || strings.Contains(report, "\n    ") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_SaysWhatItHasNotRead(t *testing.T) {
	q, _ := ParseQuery(tunnel)
	if report := Inspect(&Node{Unread: []string{"a table"}}, q); !strings.Contains(report, "Not read: a table.") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_SaysWhatItHasAssumed(t *testing.T) {
	for query, want := range map[string]int{tunnel: 0, "in udp from 192.0.2.1": 1, "forward from 10.244.0.0/16": 2} {
		if report := inspect(t, query, fstest.MapFS{}); strings.Count(report, "was tried") != want {
			t.Errorf("%q:\n%s", query, report)
		}
	}
}

func TestInspect_WritesNoPlaceholderToABootFile(t *testing.T) {
	files := fstest.MapFS{
		"etc/iptables/rules.v4": {Data: []byte("*filter\nCOMMIT\n")},
		"etc/nftables.conf":     {Data: []byte("table inet t {\nchain input {\n}\n}\n")},
	}
	report := inspect(t, "in udp/8472", files, dropping("ip", "filter", "INPUT"), dropping("inet", "t", "input"))
	if strings.Contains(report, "sed -i '") || strings.Count(report, "Add the same rules") != 2 {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_SaysWhatAnEarlyRuleAlsoAccepts(t *testing.T) {
	raw := dropping("ip", "raw", "PREROUTING")
	raw.Priority = -300
	report := inspect(t, "in replies from 192.0.2.0/24", fstest.MapFS{}, raw)
	if !strings.Contains(report, "accepts all packets") || !strings.Contains(report, "forwarded packets") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_AlsoAcceptsTheRepliesToPodsFromOutside(t *testing.T) {
	c := dropping("ip", "filter", "FORWARD")
	tcp := Condition{Field: Protocol, Ranges: []Range{Exactly(TCP)}}
	c.Rules = []Rule{{Number: 1, Verdict: Reject, Conditions: []Condition{tcp}}}
	report := inspect(t, "forward tcp from 10.244.0.0/16", fstest.MapFS{}, c)
	if !strings.Contains(report, " -d 10.244.0.0/16 -m conntrack --ctstate ESTABLISHED,RELATED") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_KnowsEachVersionOfFirewalld(t *testing.T) {
	for path, want := range map[[3]string]Owner{
		{"filter", "INPUT", "INPUT_ZONES"}:           Firewalld,
		{"filter", "INPUT", "INPUT_POLICIES"}:        Firewalld,
		{"filter", "INPUT", "INPUT_dispatch"}:        Firewalld,
		{"mangle", "PREROUTING", "PREROUTING_ZONES"}: IPTablesNFT,
	} {
		base := dropping("ip", path[0], path[1])
		base.Rules = []Rule{{Number: 1, Verdict: Jump, Target: path[2]}, {Number: 2, Verdict: Reject}}
		report := inspect(t, tunnel, fstest.MapFS{}, base, &Chain{Family: "ip", Table: path[0], Name: path[2]})
		if !strings.HasPrefix(report, string(want)+" drops") {
			t.Errorf("%v:\n%s", path, report)
		}
	}
}

func TestInspect_TriesEachDeviceThatARuleNames(t *testing.T) {
	n := &Node{Files: fstest.MapFS{}}
	for i := range 100 {
		pod := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 244, 0, byte(i)}), 32)
		n.Routes = append(n.Routes, evidence.Route{Dst: pod, Type: routeUnicast, Dev: fmt.Sprint("veth", i)})
	}
	named := Condition{Field: InName, Ranges: []Range{Exactly([]byte("veth77\x00")...)}}
	n.Chains = []*Chain{{Family: "inet", Table: "t", Name: "c", Hook: "forward",
		Rules: []Rule{{Number: 1, Verdict: Drop, Conditions: []Condition{named}}}}}
	q, _ := ParseQuery("forward from 10.244.0.0/16")
	if report := Inspect(n, q); !strings.HasPrefix(report, "nftables drops some") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_SuspectsTheDevicesBelowABond(t *testing.T) {
	n := &Node{Files: fstest.MapFS{}, Routes: []evidence.Route{
		{Dst: netip.MustParsePrefix("192.0.2.0/24"), Type: routeUnicast, Dev: "bond0"},
		{Dst: netip.MustParsePrefix("198.51.100.0/24"), Type: routeUnicast, Dev: "eno2"},
	}}
	q, _ := ParseQuery(tunnel)
	for device, want := range map[string]string{"bond0": "nftables drops", "eno1": "nftables may", "eno2": "Found no"} {
		n.Chains = []*Chain{dropping("netdev", "t", "ingress")}
		n.Chains[0].Devices = []string{device}
		if report := Inspect(n, q); !strings.HasPrefix(report, want) {
			t.Errorf("%s:\n%s", device, report)
		}
	}
}

func TestInspect_ShortensABlockList(t *testing.T) {
	list := &Chain{Family: "inet", Table: "t", Name: "c", Hook: "input"}
	for i := range 20_000 {
		source := Condition{Field: NetworkHeader, Offset: 12, Ranges: []Range{Exactly(10, 0, byte(i>>8), byte(i))}}
		list.Rules = append(list.Rules, Rule{Number: i + 1, Verdict: Drop, Conditions: []Condition{source}})
	}
	report := inspect(t, "in udp/8472", fstest.MapFS{}, list)
	if strings.Count(report, "\nRule: ") != maxBlamed || !strings.Contains(report, "left out") {
		t.Errorf("got\n%s", report)
	}
}

func TestTraffic_ManyWaysAreWordedBriefly(t *testing.T) {
	const tcp, udp = "forward tcp/80 from 10.1.0.0/16", "forward udp/53 from 10.1.0.0/16"
	for text, want := range map[string]string{
		tcp + " and out tcp/80 to 10.2.0.0/16 and " + udp: "forwarded TCP 80 and UDP 53 from 10.1.0.0/16; " +
			"outbound TCP 80 to 10.2.0.0/16",
		tcp + " and out tcp/80 to 10.2.0.0/16 and forward tcp/80 to 10.1.0.0/16": "forwarded and outbound TCP 80 " +
			"inside the cluster",
		udp + " and out tcp/80 to 10.2.0.0/16 and in tcp/80 from 10.1.0.0/16": "forwarded UDP 53 from 10.1.0.0/16; " +
			"outbound TCP 80 to 10.2.0.0/16; TCP 80 from 10.1.0.0/16",
	} {
		traffic, err := ParseTraffic(text)
		if got := traffic.BriefWords(); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", text, got, err, want)
		}
	}
}

func banning(sources ...byte) *Chain {
	set := Condition{Field: NetworkHeader, Offset: 12, Set: "addr-set-sshd"}
	for _, last := range sources {
		set.Ranges = append(set.Ranges, Exactly(192, 0, 2, last))
	}
	return &Chain{Family: "inet", Table: "f2b-table", Name: "f2b-chain", Hook: "input",
		Rules: []Rule{{Number: 1, Verdict: Reject, Conditions: []Condition{set}}}}
}

func TestInspect_RemovesOnlyThePeerFromASet(t *testing.T) {
	for want, files := range map[string]fstest.MapFS{
		"nft 'delete element inet f2b-table addr-set-sshd { 192.0.2.2 }'": {},
		"fail2ban-client unban 192.0.2.2":                                 {"run/fail2ban/fail2ban.sock": {}},
	} {
		report := inspect(t, "in udp/8472 from 192.0.2.2", files, banning(2, 77))
		if !strings.Contains(report, "192.0.2.2 is in the set addr-set-sshd.") || !strings.Contains(report, want) ||
			strings.Contains(report, "192.0.2.77") || strings.Contains(report, "accept") {
			t.Errorf("want only %s:\n%s", want, report)
		}
	}
}

func TestInspect_LiftsNoBanBesideACertainDrop(t *testing.T) {
	port := dropping("ip", "filter", "INPUT")
	port.Policy.Verdict = Accept
	port.Rules = []Rule{{Number: 1, Verdict: Drop, Conditions: []Condition{
		{Field: Protocol, Ranges: []Range{Exactly(UDP)}},
		{Field: TransportHeader, Offset: 2, Ranges: []Range{Exactly(0x21, 0x18)}},
	}}}
	report := inspect(t, "in udp/8472,replies from 192.0.2.0/24", fstest.MapFS{}, banning(77), port)
	if !strings.Contains(report, " -D INPUT -p udp --dport 8472 -j DROP\n") || strings.Contains(report, "192.0.2.77") {
		t.Errorf("got\n%s", report)
	}
}

func TestInspect_UsesOnlyWhatTheFirewalldHas(t *testing.T) {
	for want, chains := range map[string][]string{
		"--add-rich-rule='rule family=":             {"filter_IN_public"},
		"--add-rich-rule='rule priority=-1 family=": {"filter_IN_public_deny", "filter_IN_public_pre"},
		"Before 0.9, firewalld has no such rule":    {"filter_IN_public_deny"},
	} {
		list := []*Chain{{Family: "inet", Table: "firewalld", Name: "filter_INPUT", Hook: "input",
			Rules: []Rule{{Number: 1, Verdict: Jump, Target: chains[0]}}}}
		for _, name := range chains {
			list = append(list,
				&Chain{Family: "inet", Table: "firewalld", Name: name, Rules: []Rule{{Number: 1, Verdict: Reject}}})
		}
		if report := inspect(t, tunnel, fstest.MapFS{}, list...); !strings.Contains(report, want) {
			t.Errorf("want %q in\n%s", want, report)
		}
	}
}

func TestShorten_KeepsTheInboundCommands(t *testing.T) {
	const limit, networks = 4096, " from 192.0.2.0/24,198.51.100.0/24,10.244.0.0/16"
	var chains []*Chain
	for _, hook := range []string{"input", "forward"} {
		chains = append(chains, &Chain{
			Family: "inet", Table: "firewalld", Name: "filter_" + strings.ToUpper(hook), Hook: hook,
			Rules: []Rule{{Number: 1, Verdict: Reject}},
		})
	}
	chains = append(chains, &Chain{Family: "ip", Table: "filter", Name: "KUBE-FIREWALL"})
	report := inspect(t, "in tcp/8095,tcp/8096,udp/8095,udp/8096,udp/8472,ping"+networks+" and forward"+networks,
		fstest.MapFS{}, chains...)
	short := Shorten(report, limit)
	const opens = "firewall-cmd --add-rich-rule"
	if len(report) <= limit || len(short) > limit || strings.Count(short, opens) != strings.Count(report, opens) ||
		strings.Contains(short, "To make the fix last") || !strings.Contains(short, "port=10250") ||
		!strings.Contains(short, "kubectl logs") {
		t.Errorf("%d of %d bytes:\n%s", len(short), len(report), short)
	}
	if tiny := Shorten(report, 500); len(tiny) > 500 {
		t.Errorf("%d bytes:\n%s", len(tiny), tiny)
	}
}

var tunnelPort = []Condition{
	{Field: Protocol, Ranges: []Range{Exactly(UDP)}},
	{Field: TransportHeader, Offset: 2, Ranges: []Range{Exactly(0x21, 0x18)}},
}

func TestInspect_KeepsTheRuleThatEndsAListOfSenders(t *testing.T) {
	known := Condition{Field: NetworkHeader, Offset: 12, Ranges: []Range{Exactly(192, 0, 2, 1)}}
	tcp := Condition{Field: Protocol, Ranges: []Range{Exactly(TCP)}}
	for name, tt := range map[string]struct {
		allowed   []Condition
		isRemoved bool
	}{
		"a node":       {[]Condition{known}, false},
		"an interface": {[]Condition{{Field: InName, Ranges: []Range{Exactly([]byte("eth1\x00")...)}}}, false},
		"loopback":     {[]Condition{{Field: InName, Ranges: []Range{Exactly([]byte("lo\x00")...)}}}, true},
		"only TCP":     {[]Condition{known, tcp}, true},
	} {
		c := dropping("ip", "filter", "INPUT")
		c.Policy.Verdict = Accept
		c.Rules = []Rule{
			{Number: 1, Verdict: Accept, Conditions: tt.allowed}, {Number: 2, Verdict: Drop, Conditions: tunnelPort},
		}
		lan := evidence.Route{Dst: netip.MustParsePrefix("192.0.2.0/24"), Type: routeUnicast, Dev: "eth0"}
		q, _ := ParseQuery("in udp/8472 from 192.0.2.2")
		report := Inspect(&Node{Chains: []*Chain{c}, Routes: []evidence.Route{lan}, Files: fstest.MapFS{}}, q)
		isRemoved := strings.Contains(report, " -D INPUT -p udp --dport 8472 -j DROP\n")
		if isRemoved != tt.isRemoved || strings.Contains(report, "-j ACCEPT") == isRemoved {
			t.Errorf("%s:\n%s", name, report)
		}
	}
}

func TestInspect_DisablesOnlyTheRulesOwnLineOfABootFile(t *testing.T) {
	for chain, isOwn := range map[string]bool{"input": true, "forward": false} {
		c := &Chain{Family: "inet", Table: "own", Name: "input", Hook: "input",
			Rules: []Rule{{Number: 1, Verdict: Drop, Conditions: tunnelPort}}}
		boot := "table inet own {\n\tchain " + chain + " {\n\t\tudp dport 8472 drop\n\t}\n}\n"
		files := fstest.MapFS{"etc/nftables.conf": {Data: []byte(boot)}}
		if report := inspect(t, "in udp/8472 from 192.0.2.2", files, c); strings.Contains(report, "sed -i") != isOwn {
			t.Errorf("with the line in %s:\n%s", chain, report)
		}
	}
}

func TestInspect_DeniesNoRuleThatHasYetToMatch(t *testing.T) {
	chain := dropping("inet", "t", "input")
	chain.Policy.Verdict = Accept
	chain.Rules = []Rule{{Number: 1, Conditions: port(6, 8095), Verdict: Drop, HasCounter: true}}
	for _, query := range []string{"drops", "in tcp/8095,tcp/8096 from 192.0.2.0/24"} {
		report := inspect(t, query, nil, chain)
		if strings.Contains(report, "iptables that drops") || !strings.Contains(report, "Left out: 1 ") {
			t.Errorf("%s: the rule with a counter of 0 is denied or not mentioned:\n%s", query, report)
		}
	}
}
