package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func dashboardFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(chart + "/files/dashboards/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal("no dashboards", err)
	}
	return files
}

// panelQueries returns the PromQL of a dashboard by the titles of its panels.
func panelQueries(t *testing.T, file string) map[string][]string {
	t.Helper()
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(read(file)), &board); err != nil || len(board.Panels) == 0 {
		t.Fatalf("%s: no panels: %v", file, err)
	}
	out := map[string][]string{}
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			out[p.Title] = append(out[p.Title], target.Expr)
		}
	}
	return out
}

func TestDashboards_UseKnownFunctionsAndMetrics(t *testing.T) {
	t.Parallel()
	for _, file := range dashboardFiles(t) {
		var all []string
		for title, queries := range panelQueries(t, file) {
			checkOldestPromQL(t, title, strings.Join(queries, "\n"))
			all = append(all, queries...)
		}
		if _, unknown := unknownMetrics(t, strings.Join(all, "\n")); len(unknown) > 0 {
			t.Errorf("%s: no program exports %q", file, unknown)
		}
	}
}

func TestStatePanel_IsOKOnlyIfAllIsWatched(t *testing.T) {
	t.Parallel()
	const unknown, ok, degraded, failing = 0, 1, 2, 3
	paths := func(server string, counts map[string]int) (series string) {
		for _, state := range []string{"unknown", "ok", "degraded", "failing"} {
			series += fmt.Sprintf(`{series: 'netchecker_paths{instance=%q,path="pod-to-pod",state=%q}', values: '%d'},`,
				server, state, counts[state])
		}
		return series
	}
	gap := func(blocking bool) string {
		return fmt.Sprintf(`{series: 'netchecker_coverage_gap{kind="network",blocking="%t"}', values: '1'},`, blocking)
	}
	finding := func(severity string) string {
		return fmt.Sprintf(`{series: 'netchecker_finding_since_timestamp_seconds{severity=%q}', values: '9'},`,
			severity)
	}
	healthy := paths("a", map[string]int{"ok": 6})
	cases := []struct {
		name, series string
		want         int
	}{
		{"healthy", healthy, ok},
		{"a second server has just started", healthy + paths("b", map[string]int{"unknown": 6}), ok},
		{"a gap that is not blocking", healthy + gap(false), ok},
		{"a blocking gap", healthy + gap(true), unknown},
		{"a light loss", healthy + finding("warning"), degraded},
		{"DNS is down", healthy + finding("warning") + finding("critical"), failing},
		{"a finding for information", healthy + finding("info"), ok},
		{"no agents", paths("a", nil), unknown},
		{"a silent agent", paths("a", map[string]int{"ok": 4, "unknown": 2}), unknown},
		{"loss", paths("a", map[string]int{"ok": 4, "unknown": 1, "degraded": 1}), degraded},
		{"a fault and a gap", paths("a", map[string]int{"degraded": 5, "failing": 1}) + gap(true), failing},
	}
	expr := panelQueries(t, chart+"/files/dashboards/overview.json")["State"][0]
	suite := []byte("tests:\n")
	for _, c := range cases {
		suite = fmt.Appendf(suite, "  - {name: %q, interval: 1m, input_series: [%s], "+
			"promql_expr_test: [{expr: %q, exp_samples: [{labels: '{}', value: %d}]}]}\n",
			c.name, c.series, expr, c.want)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "state.yml"), suite, 0o644); err != nil {
		t.Fatal(err)
	}
	promtool(t, dir, "test", "rules", "state.yml")
}

func TestLossPanels_ShowTheShareWithTwoServers(t *testing.T) {
	t.Parallel()
	variables := strings.NewReplacer("$__rate_interval", "2m", "$__range", "5m", "$__interval", "1m",
		"$zone", ".*", "$node", ".*", "$path", ".*", "$source", "a", "$destination", "b")
	suite := []byte("tests:\n")
	for _, c := range []struct{ board, title, subject, shown, hidden string }{
		{"overview", "Loss by network", "zone", `network="pod"`, ""},
		{"overview", "Loss by service", "service", `service="dns"`, ""},
		{"nodes", "Loss between zones", "zone", `source_zone="y",destination_zone="z"`, ""},
		{"nodes", "Loss by node", "node", `node="a"`, ""},
		{"pair", "Probes lost from $source to $destination", "path", `family="ipv4"`, `,source="a",destination="b"`},
	} {
		var series strings.Builder
		series.WriteString(`{series: 'node:netchecker_node_info:topk{node="a"}', values: '1x5'},`)
		for _, server := range []string{"s", "t"} {
			for what, perMinute := range map[string]int{"sent": 240, "lost": 60} {
				fmt.Fprintf(&series,
					`{series: 'netchecker_%s_probes_%s_total{instance=%q,%s}', values: '0+%dx5'},`,
					c.subject, what, server, c.shown+c.hidden, perMinute)
			}
		}
		expr := variables.Replace(panelQueries(t, chart+"/files/dashboards/"+c.board+".json")[c.title][0])
		suite = fmt.Appendf(suite, "  - {name: %q, interval: 1m, input_series: [%s], "+
			"promql_expr_test: [{expr: %q, eval_time: 5m, exp_samples: [{labels: '{%s}', value: 0.25}]}]}\n",
			c.title, series.String(), expr, c.shown)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "loss.yml"), suite, 0o644); err != nil {
		t.Fatal(err)
	}
	promtool(t, dir, "test", "rules", "loss.yml")
}

func TestNodeMatrix_ShowsASilentNodeAmongManyHealthyOnes(t *testing.T) {
	t.Parallel()
	const nodes, silent = 52, 26
	var series strings.Builder
	for from := range nodes {
		fmt.Fprintf(&series, `{series: 'node:netchecker_node_info:topk{node="%d"}', values: '1'},`, from)
		state := 1
		if from == silent {
			state = 0
		}
		for to := range 3 { // promtool loads at most 10,000 samples
			if to != from {
				fmt.Fprintf(&series, `{series: 'netchecker_pair_state{source="%d",destination="%d"}', values: '%d'},`,
					from, to, state)
			}
		}
	}
	expr := panelQueries(t, chart+"/files/dashboards/nodes.json")["Node to node"][0]
	expr = strings.NewReplacer("$zone", ".*", "$node", ".*").Replace(expr)
	suite := fmt.Appendf(nil, `tests: [{interval: 1m, input_series: [%s], `+
		`promql_expr_test: [{expr: %q, exp_samples: [{labels: '{source="%d"}', value: 0}]}]}]`,
		series.String(), "max by (source) ("+expr+") == 0", silent)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "matrix.yml"), suite, 0o644); err != nil {
		t.Fatal(err)
	}
	promtool(t, dir, "test", "rules", "matrix.yml")
}
