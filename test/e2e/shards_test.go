//go:build lab

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// shardConfig returns the configuration of docs/sizing.md for one shard, with fixed targets and a faster pace.
func shardConfig(t *testing.T, shard int, targets []string, store *prometheus) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "sizing.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, config, _ := strings.Cut(string(page), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	for pattern, with := range map[string]string{
		`scrape_interval: .*`: "scrape_interval: 1s",
		`kubernetes_sd_configs: .*`: "static_configs: [{targets: [" + strings.Join(targets, ", ") +
			"], labels: {__meta_kubernetes_pod_container_port_name: probe}}]",
		`"0"(.*# shard)`:        fmt.Sprintf(`"%d"$1`, shard),
		`http://[^/]*(/api/v1)`: store.url + "$1",
	} {
		re := regexp.MustCompile(pattern)
		if !re.MatchString(config) {
			t.Fatalf("the configuration in docs/sizing.md has no %s:\n%s", pattern, config)
		}
		config = re.ReplaceAllString(config, with)
	}
	return config
}

func agentAddresses(c *cluster.Cluster) (addresses []string) {
	for i := 1; i <= c.Lab.Nodes(); i++ {
		for network := range mesh.Network(mesh.Networks) {
			addresses = append(addresses, net.JoinHostPort(c.Agent(i, network).Endpoint.Addr.String(), agentPort))
		}
	}
	return addresses
}

func TestShardedPrometheus_StoresEveryPathOnce(t *testing.T) {
	const nodes, shards = 4, 2
	limit := fmt.Sprintf("-path-metrics-targets=%d", mesh.Networks*nodes)
	c := start(t, lab.Config{Nodes: nodes}, cluster.Config{AgentArgs: []string{limit}})
	dir := openFolder(t)
	store := startStore(t, c, 9093, dir, "victoria-metrics", "-storageDataPath="+dir+"/data",
		"-httpListenAddr=127.0.0.1:9093", "-search.latencyOffset=1s")
	for shard := range shards {
		dir, config := openFolder(t), shardConfig(t, shard, agentAddresses(c), store)
		if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o644); err != nil {
			t.Fatal(err)
		}
		startPrometheus(t, c, 9090+shard, dir)
	}
	for _, want := range []struct {
		query string
		value int
	}{
		{`count(count by (source, destination, path) (netchecker_path_up == 1))`, paths4N(nodes)},
		{`count(netchecker_path_rtt_seconds > 0)`, paths4N(nodes)},
		{`count(count by (shard) (netchecker_path_up))`, shards},
		{`count({__name__=~"netchecker_.*"})`, 2 * paths4N(nodes)},
	} {
		for began := time.Now(); ; pause(t.Context()) {
			got, err := store.query(t.Context(), want.query)
			if len(got) == 1 && got[0].Value == float64(want.value) {
				break
			}
			if time.Since(began) > patience {
				t.Fatalf("%s: %v (error: %v), want %d", want.query, got, err, want.value)
			}
		}
	}
}

func TestAgent_ExportsNoPathsAboveItsLimit(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Config{Nodes: 2}, cluster.Config{AgentArgs: []string{"-path-metrics-targets=2"}})
	transport := &http.Transport{DialContext: c.Lab.Dialer(c.Lab.ServerPod().Namespace), DisableKeepAlives: true}
	client := &http.Client{Transport: transport}
	answer, err := client.Get("http://" + agentAddresses(c)[0] + "/metrics?detail=full")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	got := string(text)
	if !strings.Contains(got, "netchecker_agent_info") || strings.Contains(got, "netchecker_path_") {
		t.Errorf("an agent with 3 targets and a limit of 2 exports:\n%s", text)
	}
}
