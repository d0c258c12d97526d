//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// prometheus is Debian's, or what answers like it, in the server's pod.
type prometheus struct {
	http *http.Client
	url  string
}

// seconds is how often the Prometheus of a test scrapes and evaluates, and how long an alert must hold.
const seconds = 2

var (
	discovery = regexp.MustCompile(`(?m)^    dns_sd_configs:\n.*port: (\d+)}$`)
	level     = regexp.MustCompile(`(?m)^    params: .*\n`)
	intervals = regexp.MustCompile(`(?m)^( *(?:interval|scrape_interval|evaluation_interval|for): ).*$`)
)

// The ports by which prometheus.yml's two jobs differ.
const serverPort, agentPort = "8081", "8095"

// operatorJob returns the part of a scrape job that the Prometheus operator derives from the shipped monitor: the
// labels of its targets, and honor_labels.
func operatorJob(t *testing.T, port, targets string) string {
	t.Helper()
	file, labels := "podmonitor.yaml", "job: monitoring/netchecker-agent, endpoint: probe, container: agent"
	if port == serverPort {
		file = "servicemonitor.yaml"
		labels = "job: netchecker-service, service: netchecker-service, endpoint: http-metrics, container: server"
	}
	monitor, err := os.ReadFile(filepath.Join("..", "..", "deploy", "monitoring", file))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`    honor_labels: %t
    static_configs: [{targets: [%s], labels: {namespace: netchecker, %s}}]
    relabel_configs: [{source_labels: [__address__], target_label: pod}]`,
		strings.Contains(string(monitor), "honorLabels: true"), targets, labels)
}

// scrape starts a Prometheus with the shipped configuration and rules, but with the lab's addresses, the operator's
// target labels and a faster pace. relabel has a metric_relabel_config for the job of a port. It also writes to
// the stores, as docs/alerting.md describes for several clusters.
func scrape(
	t *testing.T, c *cluster.Cluster, port int, server string, relabel map[string]string, stores []*prometheus,
	args ...string,
) *prometheus {
	t.Helper()
	return scrapeAt(t, c, "full", port, server, relabel, stores, args...)
}

// scrapeAt is scrape at a level of detail.
func scrapeAt(
	t *testing.T, c *cluster.Cluster, detail string, port int, server string, relabel map[string]string,
	stores []*prometheus, args ...string,
) *prometheus {
	t.Helper()
	dir := openFolder(t)
	targets := map[string]string{serverPort: server, agentPort: agentTargets(c)}
	for _, file := range []string{"prometheus.yml", "alerts.rules.yml", "dashboards.rules.yml"} {
		text, err := os.ReadFile(filepath.Join("..", "..", "deploy", "monitoring", file))
		if err != nil {
			t.Fatal(err)
		}
		content := intervals.ReplaceAllString(level.ReplaceAllString(string(text), ""), fmt.Sprintf("${1}%ds", seconds))
		content = discovery.ReplaceAllStringFunc(content, func(found string) string {
			at := discovery.FindStringSubmatch(found)[1]
			out := operatorJob(t, at, targets[at]) + "\n    metric_relabel_configs: [" + relabel[at] + "]" +
				"\n    params: {detail: [" + detail + "]}"
			delete(targets, at)
			return out
		})
		if len(stores) > 0 && file == "prometheus.yml" {
			content = strings.Replace(content, "global:\n", "global:\n  external_labels: {cluster: berlin}\n", 1) +
				"\nremote_write:\n"
			for _, store := range stores {
				content += "  - url: " + store.url + "/api/v1/write\n"
			}
		}
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if len(targets) > 0 {
		t.Fatalf("prometheus.yml scrapes nothing at %v: does this test read it right?", targets)
	}
	return startPrometheus(t, c, port, dir, args...)
}

func agentTargets(c *cluster.Cluster) string {
	agents := []string{}
	for i := 1; i <= c.Lab.Nodes(); i++ {
		for network := range mesh.Network(mesh.Networks) {
			if a := c.Agent(i, network); a != nil { // a spare machine has none
				agents = append(agents, net.JoinHostPort(a.Endpoint.Addr.String(), agentPort))
			}
		}
	}
	return strings.Join(agents, ", ")
}

// centralStore starts a Prometheus that only takes what others write to it.
func centralStore(t *testing.T, c *cluster.Cluster, port int) *prometheus {
	t.Helper()
	dir := openFolder(t)
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return startPrometheus(t, c, port, dir, "--web.enable-remote-write-receiver")
}

// victoriaMetrics starts Debian's VictoriaMetrics in the server's pod, another store that many clusters write to.
func victoriaMetrics(t *testing.T, c *cluster.Cluster, port int) *prometheus {
	t.Helper()
	dir := openFolder(t)
	return startStore(t, c, port, dir, "victoria-metrics", "-storageDataPath="+dir+"/data",
		fmt.Sprintf("-httpListenAddr=127.0.0.1:%d", port))
}

// startPrometheus starts one in the server's pod with the prometheus.yml of a folder.
func startPrometheus(t *testing.T, c *cluster.Cluster, port int, dir string, args ...string) *prometheus {
	t.Helper()
	return startStore(t, c, port, dir, "prometheus", append([]string{"--config.file=" + dir + "/prometheus.yml",
		"--storage.tsdb.path=" + dir + "/data", fmt.Sprintf("--web.listen-address=127.0.0.1:%d", port)}, args...)...)
}

// startStore starts a program of Debian's that understands PromQL in the server's pod. It keeps its log in a folder.
func startStore(t *testing.T, c *cluster.Cluster, port int, dir, program string, args ...string) *prometheus {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Fatalf("no %s: make setup installs it: %v", program, err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	transport := &http.Transport{DialContext: c.Lab.Dialer(c.Lab.ServerPod().Namespace), DisableKeepAlives: true}
	p := &prometheus{
		url:  fmt.Sprintf("http://127.0.0.1:%d", port),
		http: &http.Client{Timeout: 10 * time.Second, Transport: transport},
	}
	process := c.Lab.Command(c.Lab.ServerPod().Namespace, program, args...)
	process.Stdout, process.Stderr = log, log
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("%s:\n%s", program, text[max(0, len(text)-2000):])
		}
	})
	return p
}

// openFolder makes a folder that programs under user 65534 can write to.
func openFolder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "netchecker-e2e-open-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	return dir
}

// get asks the HTTP API.
func (p *prometheus) get(ctx context.Context, path string, query url.Values, data any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+path+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	res, err := p.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		return fmt.Errorf("status %d: %w", res.StatusCode, err)
	}
	if answer.Status != "success" {
		return fmt.Errorf("%s: %s", query.Get("query"), answer.Error)
	}
	return nil
}

// sample is one series of an answer: its labels and its value.
type sample struct {
	Metric map[string]string
	Value  float64
}

// query evaluates an expression now.
func (p *prometheus) query(ctx context.Context, expr string) ([]sample, error) {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	if err := p.get(ctx, "/api/v1/query", url.Values{"query": {expr}}, &data); err != nil {
		return nil, err
	}
	var out []sample
	for _, r := range data.Result {
		text, _ := r.Value[1].(string)
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			out = append(out, sample{r.Metric, f})
		}
	}
	return out, nil
}

// secondServer runs one more server on a node, to which all agents report, too.
func secondServer(t *testing.T, c *cluster.Cluster, node int, args ...string) (address string) {
	t.Helper()
	at := c.Lab.Node(node)
	address = net.JoinHostPort(at.Addr.String(), strconv.Itoa(lab.ServerPort+1))
	process := c.Lab.Command(at.Namespace, filepath.Join(bin, "netchecker-server"),
		append([]string{"-endpoint=" + address, "-advertise=" + at.Addr.String(),
			"-gossip-port=8097", "-join=" + net.JoinHostPort(at.Addr.String(), "8096"), "-auth=none"}, args...)...)
	process.Env = []string{"MY_POD_IP=" + at.Addr.String()} // as in a pod, it keeps no state
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.Kill)
	return address
}
