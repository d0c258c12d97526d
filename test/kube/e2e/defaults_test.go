package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netchecker/test/kube/cluster"
)

// TestDefaults_AreRightAndSafe installs without a single setting, with Helm and then with the script.
func TestDefaults_AreRightAndSafe(t *testing.T) {
	w := bringUp(t, cluster.Config{ProxyMode: "iptables"}) // the only mode with node ports on loopback
	w.env = []string{"KUBE_DIR=" + w.kube}
	w.kubectl(t, "create", "namespace", "tenant")
	parts := []part{
		{"TheOriginalsCommandsWork", originalCommandsWork},
		{"ACutOffNodePagesOnceAndLeaksNothing", cutOffNodePagesOnce},
	}
	t.Run("Helm", func(t *testing.T) {
		notes := w.helm(t, "install", "netchecker", w.chart(), "--create-namespace")
		w.rolledOut(t)
		w.followPasswordHint(t, notes)
		w.try(t, parts)
		w.helm(t, "test", "netchecker")
	})
	w.helm(t, "uninstall", "netchecker", "--wait")
	w.kubectl(t, "delete", "namespace", "netchecker")
	t.Run("Script", func(t *testing.T) {
		hints, err := w.script(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		w.rolledOut(t)
		w.followPasswordHint(t, hints)
		w.try(t, parts)
	})
}

// followPasswordHint runs the command that an installation has printed.
func (w *world) followPasswordHint(t *testing.T, printed string) {
	t.Helper()
	command := regexp.MustCompile(`kubectl .*netchecker-password.*base64 -d`).FindString(printed)
	password, err := w.Exec(t.Context(), "sh", "-c", command)
	if err != nil || len(password) < 32 || password != *w.password.Load() {
		t.Fatalf("%q prints %q, %v; it is from:\n%s", command, password, err, printed)
	}
}

// curlOnNode asks the node port on loopback, as k8s-netchecker-server's users do.
func curlOnNode(t *testing.T, n *cluster.Node, path string) (status, body string) {
	out, _ := n.Exec(t.Context(), "curl", "--silent", "--max-time", "5", "--write-out", "\n%{http_code}",
		"http://127.0.0.1:31081"+path)
	end := strings.LastIndex(out, "\n")
	return out[end+1:], out[:max(end, 0)]
}

func originalCommandsWork(t *testing.T, w *world) {
	w.awaitAllOK(t)
	n := w.Nodes[0]
	const passed = `{"Message":"All %d pods successfully reported back to the server","Absent":null,"Outdated":null}`
	await(t, "connectivity_check", func() error {
		status, body := curlOnNode(t, n, "/api/v1/connectivity_check")
		if status != "200" || strings.TrimSpace(body) != fmt.Sprintf(passed, 2*len(w.Nodes)) {
			return fmt.Errorf("%s %s", status, body)
		}
		return nil
	})
	var reports map[string]json.RawMessage
	_, body := curlOnNode(t, n, "/api/v1/agents/")
	if err := json.Unmarshal([]byte(body), &reports); err != nil || len(reports) != 2*len(w.Nodes) {
		t.Errorf("want two reports for each node: %v: %s", err, body)
	}
	_, body = curlOnNode(t, n, "/metrics")
	for _, series := range []string{"ncagent_report_count_total{", "ncagent_http_probe_code{", "netchecker_pair_"} {
		if !strings.Contains(body, "\n"+series) {
			t.Errorf("/metrics lacks %s", series)
		}
	}
	var short struct {
		State        string
		Pairs, Nodes []json.RawMessage
	}
	_, body = curlOnNode(t, n, "/api/v1/matrix")
	if err := json.Unmarshal([]byte(body), &short); err != nil || short.State != "ok" ||
		len(short.Pairs)+len(short.Nodes) > 0 {
		t.Errorf("want a short answer that says ok: %v: %s", err, body)
	}
}

// cutOffNodePagesOnce turns off forwarding on a node, whose pod agent then still reports through a relay.
func cutOffNodePagesOnce(t *testing.T, w *world) {
	w.suspendCanaries(t) // the CNI's bridge plugin turns forwarding on for each new pod
	defer w.scheduleCanaries(t)
	p := w.prometheus(t, filepath.Base(filepath.Dir(t.Name())), nil)
	await(t, "targets", func() error { return p.scrapes(t.Context(), 1, len(w.Nodes)) })
	p.quiet(t)
	victim := w.victim(t)
	forward := func(value string) {
		if _, err := victim.Exec(t.Context(), "sysctl", "-w", "net.ipv4.ip_forward="+value); err != nil {
			t.Error(err)
		}
	}
	forward("0")
	defer forward("1")
	took := await(t, "connectivity_check fails", func() error {
		status, body := curlOnNode(t, w.serverNode(t), "/api/v1/connectivity_check")
		if status != "400" || !strings.Contains(body, victim.Name) {
			return fmt.Errorf("%s %s", status, body)
		}
		t.Log(body)
		return nil
	})
	t.Logf("FIGURE connectivity_check gives 400 after %.1f s", took.Seconds())
	var alerts []string
	await(t, "a critical alert", func() (err error) {
		alerts, err = p.firingOf(t.Context(), "severity", "node")
		if want := "NetCheckerFindingOpen severity=critical node=" + victim.Name; !slices.Contains(alerts, want) {
			return fmt.Errorf("firing %q, %v; want %q", alerts, err, want)
		}
		return nil
	})
	strangerReadsNoEvidence(t, w, victim)
	if later, err := p.firingOf(t.Context(), "severity", "node"); err != nil || len(alerts) != 1 || len(later) != 1 {
		t.Errorf("firing %q, then %q, %v; want one alert", alerts, later, err)
	}
	forward("1")
	w.awaitAllOK(t)
}

// strangerReadsNoEvidence looks for the sysctl that the finding and the explanation of the node quote.
func strangerReadsNoEvidence(t *testing.T, w *world, victim *cluster.Node) {
	const setting = "net.ipv4.ip_forward"
	w.startPod(t, "tenant", "stranger", w.serverNode(t), "/pause")
	defer w.kubectl(t, "-n", "tenant", "delete", "pod", "stranger", "--now")
	service := w.kubectl(t, "-n", "netchecker", "get", "service/netchecker-service", "-o=jsonpath={.spec.clusterIP}")
	curl := func(args ...string) string {
		out, _ := w.Exec(t.Context(), "kubectl", append([]string{"-n", "tenant", "exec", "stranger", "--",
			"/usr/bin/curl", "--silent", "--max-time", "3", "--write-out", "\n%{http_code}"}, args...)...)
		return out // curl gives up on the stream of events
	}
	user := "netchecker:" + *w.password.Load()
	explain := "/api/v1/explain?node=" + victim.Name
	for _, base := range []string{"http://" + service + ":8081", "http://" + w.serverNode(t).Address + ":31081"} {
		for _, path := range []string{explain, "/api/v1/findings", "/metrics"} {
			await(t, "evidence with the password", func() error {
				if out := curl("--user", user, base+path); !strings.Contains(out, setting) {
					return fmt.Errorf("%s: %s", path, out)
				}
				return nil
			})
		}
		if out := curl(base + explain); !strings.HasSuffix(out, "\n401") {
			t.Errorf("%s: %s", explain, out)
		}
		for _, path := range []string{
			"/api/v1/findings", "/api/v1/matrix", "/api/v1/matrix?detail=full&state=all", "/api/v1/matrix?format=text",
			"/api/v1/overview", "/api/v1/events", "/api/v1/history", "/api/v1/services", "/api/v1/agents/",
			"/api/v1/connectivity_check", "/metrics?detail=full",
		} {
			if out := curl(base + path); strings.Contains(out, setting) || !strings.Contains(out, victim.Name) {
				t.Errorf("%s%s: want the node, and not its setting: %s", base, path, out)
			}
		}
	}
	person{w, t, w.Kubeconfig}.reads(setting, "kubectl", "netcheck", "findings")
}
