package firewall

import (
	"strings"
	"testing"
	"testing/fstest"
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
		"no shell": {fstest.MapFS{}, []string{"To keep it: Correct the file", "has no shell", "replace it"}},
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
