package oneshot

import (
	"encoding/json"
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"netchecker/api/client"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

const healthyMesh = `{
 "paths": {"pod-to-pod": {"total": 2, "ok": 2}, "host-to-host": {"total": 2, "ok": 2}},
 "coverage": {"state": "complete", "node_ports": {"state": "checked", "summary": "All work."}},
 "services": [
  {"name": "dns-vip-udp", "kind": "dns-udp", "pod": {"ok": 2}},
  {"name": "server-vip", "kind": "http", "pod": {"ok": 2}},
  {"name": "apiserver-vip", "kind": "tcp", "pod": {"ok": 2}}]}`

func healthy(t *testing.T) *meshState {
	t.Helper()
	m := &meshState{
		nodes:  &nodeSet{ready: []string{"a", "b"}, inTransit: map[string]bool{}},
		agents: []workload{{podAgentApp, "a"}, {podAgentApp, "b"}},
		probes: probeCounts{passed: 4}, proxy: passed(checkProxy, ""),
	}
	if err := json.Unmarshal([]byte(healthyMesh), m); err != nil {
		t.Fatal(err)
	}
	return m
}

func finding(kind causes.Kind, cause causes.Cause, node string) diagnose.Finding {
	return diagnose.Finding{Kind: kind, Cause: cause, Severity: causes.Critical, Summary: "It is broken.", Explains: 1,
		Location: diagnose.Location{Nodes: []string{node}}, Paths: []diagnose.Selector{{Path: "pod-to-pod"}}}
}

func TestJudge_Verdicts(t *testing.T) {
	breakPath := func(m *meshState) { m.Paths["pod-to-pod"] = client.Counts{Total: 2, OK: 1, Failing: 1} }
	for name, c := range map[string]struct {
		change func(*meshState)
		status Status
		cause  string
	}{
		"healthy":                  {func(*meshState) {}, Passed, ""},
		"no host network":          {func(m *meshState) { m.hostRefusal = "denied" }, Passed, ""},
		"full-size probes pending": {func(m *meshState) { m.probes.pending = 1 }, Unknown, causeTimeout},
		"DNS not probed":           {func(m *meshState) { m.Services = m.Services[1:] }, Unknown, causeTimeout},
		"NodePorts pending":        {func(m *meshState) { m.Coverage.NodePorts = nil }, Unknown, causeTimeout},
		"silent agent":             {func(m *meshState) { m.silent = m.agents[:1] }, Failed, "not_reporting"},
		"path without a finding":   {breakPath, Failed, causeUndiagnosed},
		"finding before its symptoms": {func(m *meshState) {
			breakPath(m)
			m.silent = m.agents[:1]
			m.Findings = append(m.Findings, finding(causes.DNSFailing, causes.DNSServerDown, "a"),
				finding(causes.OverlayBroken, "", "a"))
		}, Failed, "dns_server_down"},
		"most agents cut off": {func(m *meshState) {
			m.agents = append(m.agents, workload{podAgentApp, "c"})
			m.silent, m.Findings = m.agents[1:], append(m.Findings, finding(causes.DNSFailing, "", "a"))
		}, Failed, "not_reporting"},
		"node that left": {func(m *meshState) {
			breakPath(m)
			m.nodes.inTransit["c"], m.Findings = true, append(m.Findings, finding(causes.NodeDown, "", "c"))
		}, Passed, ""},
		"node that left, and a fault in the other network": {func(m *meshState) {
			m.Paths["host-to-host"] = client.Counts{Total: 2, OK: 1, Failing: 1}
			m.nodes.inTransit["c"], m.Findings = true, append(m.Findings, finding(causes.OverlayBroken, "", "c"))
		}, Failed, causeUndiagnosed},
		"problems that the server does not list": {
			func(m *meshState) { m.Services[0].Pod.Failing = 1 }, Unknown, causeTimeout},
	} {
		m := healthy(t)
		c.change(m)
		if got := newResult(time.Now(), m.judge()); got.Status != c.status || got.Cause != c.cause {
			t.Errorf("%s: got %s, %s: %s", name, got.Status, got.Cause, got.Message)
		}
	}
}

func TestParseProbes_NeedsEveryProbe(t *testing.T) {
	got, err := parseProbes(strings.NewReader(`destination,family,udp_state,tcp_state,mtu_state
b,ipv4,ok,ok,ok
b,ipv6,ok,ok,unknown
b,ipv4,ok,unknown,ok
b,ipv4,ok,ok,failing
b,ipv4,failing,failing,failing
gone,ipv4,unknown,unknown,unknown
`), map[string]bool{"b": true})
	want := probeCounts{passed: 1, pending: 2, tooBig: 1, dead: 1, hasIPv4: true, hasIPv6: true}
	if err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}

// settleAfter returns the second at which a sequence of observations is final, or -1.
func settleAfter(s *settler, seconds int, at func(second int) []Check) int {
	for second := range seconds {
		if s.add(at(second), time.Unix(int64(second), 0)) {
			return second
		}
	}
	return -1
}

func TestSettler_WaitsForASteadyResult(t *testing.T) {
	good, pending := passed(checkDNS, ""), waiting(checkMTU, "").after(forever)
	symptom, fault := failed(checkDNS, causeUndiagnosed, ""), failed(checkDNS, "dns_server_down", "").after(steadyTime)
	fault.isDiagnosed = true
	guess := fault
	guess.Cause, guess.mayBeRevised = "policy_or_filter", true
	then := func(first, second Check, others ...Check) func(int) []Check {
		return func(at int) []Check {
			if at < 5 {
				return append([]Check{first}, others...)
			}
			return append([]Check{second}, others...)
		}
	}
	for name, c := range map[string]struct {
		at   func(int) []Check
		want int
	}{
		"a symptom at the start passes":  {then(symptom, good), 15},
		"a symptom gets its cause":       {then(symptom, fault), 15},
		"a finding that does not settle": {then(guess, guess), 45},
		"a finding settles":              {then(guess, fault), 15},
		"a finding closes":               {then(fault, good), 50},
		"a pending check holds a pass":   {then(good, good, pending), -1},
		"a pending check holds no fault": {then(fault, fault, pending), 20},
	} {
		if got := settleAfter(&settler{}, 100, c.at); got != c.want {
			t.Errorf("%s: final after %d s, want %d", name, got, c.want)
		}
	}
	s := &settler{}
	settleAfter(s, 100, func(at int) []Check { return []Check{[]Check{fault, good}[at/5%2]} })
	if got := s.abandon(time.Unix(100, 0))[0]; got.Status != Failed || !strings.Contains(got.Message, "intermittent") {
		t.Errorf("a fault that comes and goes: %+v", got)
	}
}

func TestJUnit_TextStaysText(t *testing.T) {
	text, err := newResult(time.Now(), []Check{
		passed(checkNodes, ""), skipped(checkHostNetwork, "no"), unknown(checkPods, causeImagePull, "<a> & \"b\"\x1b"),
	}).JUnit()
	var got junitSuites
	if err == nil {
		err = xml.Unmarshal(text, &got)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := got.Suite
	want := "image_pull: <a> & \"b\"\ufffd"
	if s.Tests != 3 || s.Failures != 1 || s.Skipped != 1 || s.Cases[0].Failure.Message != want {
		t.Errorf("got %s", text)
	}
}

func TestCheckMTU_NamesASmallerPathMTU(t *testing.T) {
	m := healthy(t)
	m.Findings = []diagnose.Finding{{Kind: causes.MTUMismatch, Severity: causes.Info, Summary: "The MTU is 1400."}}
	got := m.checkMTU()
	if got.Status != Passed || got.Message != "Large packets pass on all 4 paths. The MTU is 1400." {
		t.Errorf("got %s: %s", got.Status, got.Message)
	}
}
