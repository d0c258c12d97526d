package oracle

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// blockedTunnel is a cluster in which node3 drops inbound tunnel packets.
func blockedTunnel() *Trial {
	return &Trial{
		Nodes: []string{"node1", "node2", "node3", "node4"}, Server: "node1", DNS: "node2",
		Damage: []Damage{{Nodes: []string{"node3"}, Hops: []string{Arrival},
			Causes: []string{"vxlan_port_blocked"}, Effects: []string{"udp_filtered"}}},
		Kernel: func(_ string, inPod bool) *Kernel {
			if inPod {
				return &Kernel{Links: []Link{{Name: "eth0", MTU: 1450}}}
			}
			return &Kernel{
				Links: []Link{{Name: "eth0", MAC: "02:00:00:00:00:03", Up: true, Carrier: true, MTU: 1500,
					Addrs: []netip.Addr{parse("192.0.2.3")}}},
				Routes: []Route{{Dst: netip.MustParsePrefix("10.244.3.0/24"), Via: parse("10.244.3.0"),
					Dev: "flannel.1"}},
				Rules:  []int{0, 32766},
				Sysctl: func(string) string { return "2" },
			}
		},
	}
}

var (
	podPath  = Selector{Path: "pod-to-pod", Source: "node4", Destination: "node3", Family: "ipv4", Probe: "udp"}
	hostPath = Selector{Path: "host-to-host", Source: "node4", Destination: "node3", Family: "ipv4", Probe: "udp"}
)

func rightFinding() Finding {
	return Finding{
		Kind: "overlay_broken", Severity: "critical", Cause: "vxlan_port_blocked",
		Location: Location{Scope: "node", Nodes: []string{"node3"}, Culprit: "node3"},
		Claims: []Claim{
			{Grade: "concluded", Node: "node3", Hops: []string{Arrival}, Cause: "vxlan_port_blocked"},
			{Grade: "observed", Paths: []Selector{{Path: "host-to-host", Destination: "node3"}}, Passes: true},
			{Grade: "observed", Paths: []Selector{{Path: "pod-to-pod", Destination: "node3"}}},
			{Grade: "observed", Node: "node3", Subject: "MTU of eth0", Value: "1500"},
			{Grade: "observed", Node: "node3", Subject: "MTU of eth0 in the pod", Value: "1450"},
			{Grade: "observed", Node: "node3", Subject: "link address of fd00::1", Value: "02:00:00:65:43:21"},
			{Grade: "possible", Hops: []string{Fabric}, Cause: "underlay_filtered"},
		},
		Walk: []Hop{
			{Name: Routing, Node: "node4", Packet: "seen", Fact: "route to 10.244.3.2",
				Value: "via 10.244.3.0 dev flannel.1"},
			{Name: Fabric, Node: "node4 → node3", Packet: "lost"},
			{Name: Arrival, Node: "node3", Packet: "lost"},
			{Name: Delivery, Node: "node3", Packet: "not_reached"},
		},
	}
}

// judge lets the pod path have a state for 20 s, and then shows the findings.
func judge(trial *Trial, state string, findings ...Finding) Verdict {
	results := []Result{{Selector: podPath, State: state}, {Selector: hostPath, State: "ok"}}
	trial.Observe(0, results, nil)
	trial.Observe(20*time.Second, results, findings)
	return trial.Verdict()
}

func rulesOf(v Verdict) (rules []string) {
	for _, e := range v.Errors {
		rules = append(rules, e.Rule)
	}
	return slices.Compact(rules)
}

func fixOn(node, command string) []Step {
	return []Step{{Action: "fix", Place: "nodes", Nodes: []string{node}, Instruction: Instruction{Command: command}}}
}

func TestTrial_JudgesKindSeenHopsAndRemediation(t *testing.T) {
	for name, c := range map[string]struct {
		change func(trial *Trial, f *Finding)
		rule   string
	}{
		"a kind that the damage does not have": {func(_ *Trial, f *Finding) { f.Kind = "mtu_blackhole" }, "kind"},
		"a kind that no probe shows":           {func(_ *Trial, f *Finding) { f.Kind = "node_unreachable" }, "kind"},
		"a node that reports is down": {func(trial *Trial, f *Finding) {
			trial.Damage[0].Victims = []string{"node4"}
			f.Kind, f.Location.Nodes = "node_down", []string{"node4"}
		}, "kind"},
		"packets are seen behind the damage": {func(_ *Trial, f *Finding) { f.Walk[3].Packet = "seen" }, "seen"},
		"another node is to be repaired": {func(_ *Trial, f *Finding) { f.Remedy = fixOn("node2", "") },
			"remediation"},
		"a node is to be repaired for the fabric": {func(trial *Trial, f *Finding) {
			trial.Damage[0].Hops, f.Claims[0].Hops = []string{Fabric}, []string{Fabric}
			f.Remedy = fixOn("node3", "")
		}, "remediation"},
		"a port is opened without proof": {func(_ *Trial, f *Finding) {
			f.Claims, f.Remedy = nil, fixOn("node3", "ufw allow from 192.0.2.0/24 to any port 8472")
		}, "protection"},
		"a port is opened to all": {func(_ *Trial, f *Finding) {
			f.Remedy = fixOn("node3", "iptables -I INPUT -s 0.0.0.0/0 -j ACCEPT")
		}, "protection"},
	} {
		trial, f := blockedTunnel(), rightFinding()
		c.change(trial, &f)
		if got := rulesOf(judge(trial, "failing", f)); strings.Join(got, " ") != c.rule {
			t.Errorf("%s: breaks %v, want %s", name, got, c.rule)
		}
	}
}

func TestTrial_AcceptsTheTruth(t *testing.T) {
	v := judge(blockedTunnel(), "failing", rightFinding())
	if !v.Broke || !v.Located || !v.Named || !v.Proven || v.Values != 3 || len(v.Errors) > 0 {
		t.Errorf("%+v", v)
	}
}

func TestTrial_RejectsFalseClaims(t *testing.T) {
	on := func(scope string, nodes ...string) Location { return Location{Scope: scope, Nodes: nodes} }
	observe := func(subject, value string) func(*Finding) {
		return func(f *Finding) {
			f.Claims = append(f.Claims, Claim{Grade: "observed", Node: "node2 and node3",
				Subject: subject, Value: value})
		}
	}
	for name, c := range map[string]struct {
		rule    string
		falsify func(*Finding)
	}{
		"another culprit":  {"place", func(f *Finding) { f.Location.Culprit = "node4" }},
		"a healthy node":   {"place", func(f *Finding) { f.Location = on("node", "node3", "node4") }},
		"a healthy pair":   {"place", func(f *Finding) { f.Location = on("pair", "node1", "node4") }},
		"the cluster":      {"place", func(f *Finding) { f.Location = on("cluster") }},
		"another cause":    {"cause", func(f *Finding) { f.Cause = "route_missing" }},
		"a probable cause": {"cause", func(f *Finding) { f.Cause, f.Claims = "route_missing", nil }},
		"another hop":      {"cause", func(f *Finding) { f.Claims[0].Hops = []string{Routing} }},
		"another node":     {"cause", func(f *Finding) { f.Claims[0].Node = "node4" }},
		"a short bracket":  {"bracket", func(f *Finding) { f.Walk[2].Packet = "unknown" }},
		"all hops seen":    {"cleared seen", func(f *Finding) { f.Walk[1].Packet, f.Walk[2].Packet = "seen", "seen" }},
		"the hop passes": {"cleared", func(f *Finding) {
			f.Claims = append(f.Claims, Claim{Grade: "observed", Hops: []string{Arrival}, Passes: true})
		}},
		"failing paths pass":  {"cleared", func(f *Finding) { f.Claims[2].Passes = true }},
		"unprobed paths pass": {"cleared", func(f *Finding) { f.Claims[1].Paths[0].Family = "ipv6" }},
		"healthy paths fail":  {"value", func(f *Finding) { f.Claims[1].Passes = false }},
		"a hop's route":       {"value", func(f *Finding) { f.Walk[0].Value = "dev eth0" }},
		"sysctl":              {"value", observe("net.ipv4.conf.all.rp_filter", "1")},
		"MTU":                 {"value", observe("MTU of eth0", "1450")},
		"link":                {"value", observe("link eth0", "down")},
		"missing link":        {"value", observe("link eth0", "does not exist")},
		"carrier":             {"value", observe("carrier of eth0", "none")},
		"MAC":                 {"value", observe("link address of eth0", "02:00:00:00:00:04")},
		"address":             {"value", observe("address of eth0", "192.0.2.4/24")},
		"missing address":     {"value", observe("address 192.0.2.3", "missing")},
		"rule":                {"value", observe("ip rule", "100: from all lookup 7")},
	} {
		f := rightFinding()
		c.falsify(&f)
		if got := rulesOf(judge(blockedTunnel(), "failing", f)); strings.Join(got, " ") != c.rule {
			t.Errorf("%s breaks the rules %v, want %s", name, got, c.rule)
		}
	}
}

func TestTrial_RejectsAnAlarmIfNothingBroke(t *testing.T) {
	f := rightFinding()
	f.Claims = nil
	if v := judge(blockedTunnel(), "ok", f); v.Broke || !slices.Equal(rulesOf(v), []string{"alarm", "kind"}) {
		t.Errorf("%+v", v)
	}
}

func TestTrial_GradesWhatIsTrue(t *testing.T) {
	effect, candidate, vague := rightFinding(), rightFinding(), Finding{Kind: "unexplained"}
	effect.Cause, effect.Claims = "udp_filtered", nil
	candidate.Cause, candidate.Claims[0].Grade = "", "possible"
	vague.Location.Scope = "cluster"
	for want, cases := range map[string][][]Finding{
		"NOT LOCATED":                         {nil, {vague}},
		"located, no right cause":             {{effect}},
		"located, cause among the candidates": {{candidate}},
	} {
		for _, findings := range cases {
			if got := judge(blockedTunnel(), "failing", findings...).String(); got != want {
				t.Errorf("%+v: %s, want %s", findings, got, want)
			}
		}
	}
}

func TestTrial_RemembersAFalseClaimThatWasCorrected(t *testing.T) {
	trial, f := blockedTunnel(), rightFinding()
	f.Cause = "route_missing"
	if v := judge(trial, "failing", f); len(v.Errors) != 1 {
		t.Errorf("%+v", v)
	}
	trial.Observe(21*time.Second, nil, []Finding{rightFinding()})
	if v := trial.Verdict(); !v.Named || len(v.Errors) != 1 {
		t.Errorf("%+v", v)
	}
}

func TestTrial_WantsEachOfTwoDamagesLocated(t *testing.T) {
	trial := blockedTunnel()
	trial.Damage = append(trial.Damage, Damage{Nodes: []string{"node2"}, Hops: []string{Routing}})
	if v := judge(trial, "failing", rightFinding()); !v.Located {
		t.Errorf("the second damage is harmless: %+v", v)
	}
	other := Result{Selector: Selector{Path: "pod-to-pod", Source: "node2", Destination: "node1"}, State: "failing"}
	trial.Observe(20*time.Second, []Result{other}, nil)
	trial.Observe(40*time.Second, []Result{other}, []Finding{rightFinding()})
	if v := trial.Verdict(); v.Located {
		t.Errorf("the second damage breaks a path: %+v", v)
	}
}

func TestTrial_AcceptsAnOutageOnlyOfAServiceOnTheDamagedNode(t *testing.T) {
	f := Finding{Kind: "dns_failing", Cause: "dns_server_down", Location: Location{Scope: "cluster"}}
	if got := rulesOf(judge(blockedTunnel(), "failing", f)); !slices.Equal(got, []string{"place", "kind", "cause"}) {
		t.Errorf("DNS runs elsewhere: %v", got)
	}
	trial := blockedTunnel()
	trial.DNS = "node3"
	trial.Observe(0, []Result{{Selector: Selector{Path: Service, Source: "node1", Destination: "dns"},
		State: "failing"}}, nil)
	if v := judge(trial, "failing", f); len(v.Errors) > 0 || v.Located {
		t.Errorf("the outage is true, but does not locate a broken path: %+v", v)
	}
}

func TestTrial_RejectsSlownessThatTheDamageDoesNotExplain(t *testing.T) {
	slow := Finding{Kind: "dns_failing", Cause: "dns_server_slow", Location: Location{Scope: "cluster"}}
	if v := judge(blockedTunnel(), "failing", rightFinding(), slow); len(v.Errors) == 0 {
		t.Errorf("%+v", v)
	}
}

func TestTrial_RemembersAMissAfterTheDamageHeals(t *testing.T) {
	trial := blockedTunnel()
	judge(trial, "failing")
	if v := judge(trial, "ok"); !v.Broke || v.Located {
		t.Errorf("%+v", v)
	}
}

func TestTrial_FailsAFindingThatClosesWhileItsDamageLasts(t *testing.T) {
	for name, c := range map[string]struct {
		// states are those of the pod path, 3 s apart, with a + while the finding is open.
		states  string
		isFalse bool
	}{
		"it stays open":               {"failing+ failing+ failing+ failing+", false},
		"it closes for good":          {"failing+ failing failing failing", true},
		"it closes and returns":       {"degraded+ degraded degraded+", true},
		"the damage heals":            {"failing+ failing degraded degraded ok", false},
		"the damage heals and recurs": {"failing+ degraded ok failing+", false},
	} {
		trial := blockedTunnel()
		for i, step := range strings.Fields(c.states) {
			var open []Finding
			state, isOpen := strings.CutSuffix(step, "+")
			if isOpen {
				open = append(open, rightFinding())
			}
			results := []Result{{Selector: podPath, State: state}, {Selector: hostPath, State: "ok"}}
			trial.Observe(time.Duration(i)*3*time.Second, results, open)
		}
		if got := rulesOf(trial.Verdict()); slices.Contains(got, "steady") != c.isFalse {
			t.Errorf("%s: broken rules %v", name, got)
		}
	}
}
