//go:build lab

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// defaultServices gives agents the three histograms of a cluster. The server stands in for the API server.
func defaultServices() string {
	ping := fmt.Sprintf("http://%s:%d/api/v1/ping", lab.ServerVIP, lab.ServerPort)
	return fmt.Sprintf("-services=dns-vip=dns://%s:53/netchecker-service,server-vip=%s,apiserver-tls-vip=%[2]s",
		lab.DNSVIP, ping)
}

// await returns the first result of a query that isWanted accepts.
func (p *prometheus) await(t *testing.T, expr string, isWanted func([]sample) bool) []sample {
	t.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		got, err := p.query(t.Context(), expr)
		if err == nil && len(got) > 0 && isWanted(got) {
			return got
		}
		if time.Since(began) > patience {
			t.Fatalf("%s: %v, %v", expr, got, err)
		}
	}
}

func TestMetrics_CountedByPrometheus(t *testing.T) {
	const nodes, targets = 16, 2*16 + 1
	c := start(t, lab.Config{Nodes: nodes, Zones: 3}, cluster.Config{ServerArgs: []string{defaultServices()}})
	config := []byte("global: {scrape_interval: 10s}\nscrape_configs:\n")
	for _, detail := range []string{"full", "pairs", "nodes"} {
		config = fmt.Appendf(config,
			"- {job_name: %s, params: {detail: [%[1]s]}, static_configs: [{targets: [%s, %s]}]}\n",
			detail, strings.TrimPrefix(c.URL(), "http://"), agentTargets(c))
	}
	dir := openFolder(t)
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), config, 0o644); err != nil {
		t.Fatal(err)
	}
	p := startPrometheus(t, c, 9090, dir)
	p.says(t, "count(sum_over_time(up[1h]) >= 3)", 3*targets)
	// The original series come with an agent's first report.
	p.says(t, `count(ncagent_http_probe_connection_result{job="nodes"})`, 2*nodes)
	p.says(t, `count({job="pairs", __name__=~"netchecker_pair_.*"})`, 4*nodes*(nodes-1))
	counts := p.await(t, `count by (job) ({job!=""}) unless on () {job="pairs", __name__=~"netchecker_path_.*"}`,
		func([]sample) bool { return true })
	stored := map[string]float64{}
	for _, s := range counts {
		stored[s.Metric["job"]] = s.Value
	}
	t.Logf("series of %d nodes: %v", nodes, stored)
	if stored["nodes"] >= 310*nodes || stored["pairs"] >= 310*nodes+4*nodes*(nodes-1) || stored["full"] == 0 {
		t.Error("want under 310 for each node, and with pairs four more for each pair")
	}
}

// TestMetrics_AnswerTheQueriesOfTheManual runs them while a node loses 3% of its packets.
func TestMetrics_AnswerTheQueriesOfTheManual(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	c := start(t, lab.Config{Nodes: 4, Zones: 2}, cluster.Config{ServerArgs: []string{defaultServices()}})
	loss := lab.Gray{Sort: lab.PacketLoss, Node: 3, Direction: lab.Inbound, Share: 0.03}
	if _, err := loss.Inject(t.Context(), c.Lab); err != nil {
		t.Fatal(err)
	}
	p := scrapeAt(t, c, "pairs", 9090, strings.TrimPrefix(c.URL(), "http://"), nil, nil)
	worst := func(got []sample) sample {
		return slices.MaxFunc(got, func(a, b sample) int { return cmp.Compare(a.Value, b.Value) })
	}
	areLatencies := func(n int) func([]sample) bool {
		return func(got []sample) bool {
			isOdd := func(s sample) bool { return !(s.Value > 0 && s.Value <= 2.5) } // also NaN
			return len(got) == n && !slices.ContainsFunc(got, isOdd)
		}
	}
	checks := []func([]sample) bool{
		func(got []sample) bool {
			pair := worst(got)
			return len(got) >= 3 && pair.Value > 0.01 && pair.Value < 0.2 &&
				(pair.Metric["source"] == "node3" || pair.Metric["destination"] == "node3")
		},
		func(got []sample) bool { return worst(got).Metric["node"] == "node3" && worst(got).Value > 0.01 },
		areLatencies(1), areLatencies(4), areLatencies(2 * 2),
	}
	queries := regexp.MustCompile("(?s)```promql\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(queries) != len(checks) {
		t.Fatalf("the page has %d queries", len(queries))
	}
	for i, query := range queries {
		t.Logf("%s%v", query[1], p.await(t, query[1], checks[i]))
	}
}

// queries returns the PromQL of a panel, for the pair from node1 to node2.
func (p *prometheus) queries(t *testing.T, of *panel) (all []string) {
	t.Helper()
	values, err := of.board.choose(t.Context(), p, variables{"source": "node1", "destination": "node2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range of.Targets {
		expr, err := values.expand(target.Expr)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, expr)
	}
	return all
}

// TestDashboards_HaveDataAtEachDetail runs every query while node2 drops VXLAN packets and one link is lossy.
func TestDashboards_HaveDataAtEachDetail(t *testing.T) {
	c := start(t, lab.Config{Nodes: 4, Zones: 2},
		cluster.Config{ServerArgs: []string{defaultServices(), "-data-dir=" + openFolder(t)}})
	server, panels, at := strings.TrimPrefix(c.URL(), "http://"), readPanels(t), map[string]*prometheus{}
	for i, detail := range []string{"full", "pairs", "nodes"} {
		at[detail] = scrapeAt(t, c, detail, 9090+i, server, nil, nil)
	}
	for _, p := range at {
		p.says(t, `sum(netchecker_paths{state="ok"})`, float64(paths4N(4)))
	}
	if _, err := c.Lab.Inject(t.Context(), "fw-8472-in", 2); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Lab.Inject(t.Context(), "loss", 1, 2); err != nil {
		t.Fatal(err)
	}
	for detail, lacks := range map[string]string{
		"full": regexp.QuoteMeta(onlyWithPairs),
		// A failing path has no round trip, and the lossy ones come and go. Neither pair is ok.
		"pairs": `netchecker_path_rtt_seconds|netchecker_pair_state.* == 1$`,
		"nodes": `netchecker_(path|pair)_`,
	} {
		p := at[detail]
		for _, panel := range panels {
			for _, expr := range p.queries(t, panel) {
				if !regexp.MustCompile(lacks).MatchString(expr) {
					p.await(t, expr, func([]sample) bool { return true })
				}
			}
		}
		p.says(t, p.queries(t, panels["overview/State"])[0], 3)
		services := p.queries(t, panels["overview/Services"])
		p.says(t, "count("+services[0]+" > 0) > bool 0", 1)
		p.says(t, "min("+services[1]+")", 8)
		p.says(t, `netchecker_agent_unreachable_nodes{node="node3",network="pod"}`, 1)
		p.says(t, `count(ALERTS{alertname="NetCheckerFindingOpen",alertstate="firing",node="node2",`+
			`kind="overlay_broken"})`, 1)
	}
	cell := func(p *prometheus, from, to string) string {
		return fmt.Sprintf(`(%s) and on (source, destination) {source=%q, destination=%q}`,
			p.queries(t, panels["nodes/Node to node"])[0], from, to)
	}
	for _, p := range []*prometheus{at["full"], at["pairs"]} {
		p.says(t, cell(p, "node3", "node2"), 3)
		p.says(t, cell(p, "node3", "node1"), 1)
		p.says(t, `netchecker_path_up{container="agent",source="node3",destination="node2",`+
			`path="pod-to-pod",probe="udp"}`, 0)
	}
	p, inbound := at["nodes"], len(panels["overview/Nodes"].Targets)-1
	p.says(t, "absent("+p.queries(t, panels["overview/Nodes"])[inbound]+")", 1) // rather than 0 bad paths to node2

	for network := range mesh.Network(mesh.Networks) {
		c.KillAgent(4, network)
	}
	at["pairs"].says(t, cell(at["pairs"], "node4", "node1"), 0)
}
