//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// TestIncidentAlerts_OneFaultPagesOnce has Prometheus and the server both send to one Alertmanager, which has to page
// once also if only one of them reaches it.
func TestIncidentAlerts_OneFaultPagesOnce(t *testing.T) {
	o := startOnCall(t)
	for _, c := range []struct {
		fault string
		nodes []int
		cut   *alertRoute
	}{
		{"one-way", []int{9, 7}, nil},
		{"fw-8472-in", []int{4}, o.fromServer},
		{"dns-unreachable", nil, o.fromPrometheus},
		{"nic-down", []int{7}, nil},
		{"partition", []int{3}, nil},
	} {
		t.Log(c.fault)
		routes := []*alertRoute{o.fromServer, o.fromPrometheus}
		for _, r := range routes {
			r.isCut.Store(r == c.cut)
			r.requests.Store(0)
		}
		began, heal := time.Now(), o.inject(c.fault, c.nodes)
		first := awaitPage(t, o.pages)
		t.Logf("FIGURE %s paged after %.0f s", c.fault, time.Since(began).Seconds())
		if first.Status != "firing" || len(first.Alerts) != 1 || first.Alerts[0].Labels["severity"] != "critical" {
			t.Fatalf("want one critical alert, got %+v", first)
		}
		for _, r := range routes {
			o.manager.await("alert of each sender", func() bool { return r.requests.Load() > 0 })
		}
		o.wantNoPage(20 * time.Second)
		o.wantAlertOfFinding()
		heal()
		if last := awaitPage(t, o.pages); last.Status != "resolved" || len(last.Alerts) != 1 {
			t.Fatalf("after the repair: %+v", last)
		}
		awaitAllOK(t, o.cluster)
		o.manager.await("end of Prometheus's alerts", func() bool { return len(o.ruleAlerts()) == 0 })
	}
	o.wantNoPage(5 * time.Second)
	o.prometheus.says(t, `count(count_over_time(ALERTS{alertstate="firing"}[1h]))`, 5)
}

// onCall is a lab with everything between a fault and a pager.
type onCall struct {
	t                          *testing.T
	cluster                    *cluster.Cluster
	prometheus                 *prometheus
	manager                    *alertmanager
	fromServer, fromPrometheus *alertRoute
	pages                      chan page
}

const pageURL, helpURL = "http://localhost/net", "http://localhost/net/help#"

// pageEach neither groups nor inhibits alerts.
const pageEach = `
route: {receiver: pager, group_by: ['...'], group_wait: 1s, group_interval: 1s}
receivers: [{name: pager, webhook_configs: [{url: %q}]}]
`

func startOnCall(t *testing.T) *onCall {
	l, logs := startLab(t, lab.Config{Nodes: 12, Zones: 3})
	o := &onCall{t: t, pages: make(chan page, 100)}
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var p page
		if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
			t.Error(err)
		}
		o.pages <- p
	}))
	t.Cleanup(pager.Close)
	o.manager = newAlertmanager(t, pager.URL)
	o.check(os.WriteFile(filepath.Join(o.manager.dir, "config.yml"), fmt.Appendf(nil, pageEach, pager.URL), 0o600))
	o.manager.start()
	o.fromServer, o.fromPrometheus = o.newRoute(l), o.newRoute(l)
	o.cluster = startIn(t, l, logs, cluster.Config{ServerArgs: []string{
		"-alertmanager-urls=" + o.fromServer.address, "-alert-labels=cluster=berlin,prometheus=monitoring/k8s",
		"-external-url=" + pageURL, "-alert-resolve-delay=15s",
	}})
	o.prometheus = startIncidentRules(t, o.cluster, o.fromPrometheus.address)
	o.manager.await("started server", func() bool {
		found, err := o.prometheus.query(t.Context(), `netchecker_diagnosis_timestamp_seconds{role="leader"}`)
		return err == nil && len(found) == 1
	})
	return o
}

// startIncidentRules evaluates the shipped rules more often, and with their own delays.
func startIncidentRules(t *testing.T, c *cluster.Cluster, alertmanagers ...string) *prometheus {
	rules, err := os.ReadFile("../../deploy/monitoring/alerts.rules.yml")
	must(t, err)
	config := fmt.Sprintf(`global:
  scrape_interval: 5s
  external_labels: {cluster: berlin, prometheus: monitoring/k8s}
rule_files: [rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: [%s]}]}]}
scrape_configs:
  - job_name: server
%s
  - job_name: agent
%s
`, strings.Join(alertmanagers, ", "), operatorJob(t, serverPort, "127.0.0.1:"+serverPort),
		operatorJob(t, agentPort, agentTargets(c)))
	dir := openFolder(t)
	for name, text := range map[string]string{
		"prometheus.yml": config, "rules.yml": strings.ReplaceAll(string(rules), "interval: 15s", "interval: 2s"),
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	// Frequent repeats would fire an alert again that the server has resolved too early.
	return startPrometheus(t, c, 9090, dir, "--rules.alert.resend-delay=5s")
}

// alertRoute leads from the server's pod to the Alertmanager. While it is cut, it loses the alerts.
type alertRoute struct {
	address  string
	isCut    atomic.Bool
	requests atomic.Int64
}

func (o *onCall) newRoute(l *lab.Lab) *alertRoute {
	listener, err := l.Listen(l.ServerPod().Namespace, "tcp", "127.0.0.1:0")
	o.check(err)
	target, err := url.Parse(o.manager.url)
	o.check(err)
	route, proxy := &alertRoute{address: listener.Addr().String()}, httputil.NewSingleHostReverseProxy(target)
	forward := func(w http.ResponseWriter, r *http.Request) {
		if !route.isCut.Load() {
			proxy.ServeHTTP(w, r)
		}
		route.requests.Add(1)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(forward)}}
	server.Start()
	o.t.Cleanup(server.Close)
	return route
}

func (o *onCall) inject(fault string, nodes []int) (heal func()) {
	if fault != "dns-unreachable" {
		return breakIt(o.t, o.cluster, &verdict{fault: fault, args: len(nodes)}, nodes)
	}
	return blockDNS(o.t, o.cluster.Lab)
}

func blockDNS(t *testing.T, l *lab.Lab) (heal func()) {
	filter := func(action string) {
		_, err := l.Run(l.DNSPod().Namespace, "iptables", action, "INPUT", "-j", "DROP")
		must(t, err)
	}
	filter("-I")
	return func() { filter("-D") }
}

func (o *onCall) wantNoPage(length time.Duration) {
	o.t.Helper()
	select {
	case p := <-o.pages:
		o.t.Fatalf("another page: %+v", p)
	case <-time.After(length):
	}
}

// ruleAlerts returns the alerts of Prometheus. The pending ones among them would fire if a fault lasted.
func (o *onCall) ruleAlerts() []known {
	var data struct{ Alerts []known }
	o.check(o.prometheus.get(o.t.Context(), "/api/v1/alerts", nil, &data))
	return data.Alerts
}

// wantAlertOfFinding expects one finding, and one alert each in Prometheus and Alertmanager. It waits for their text,
// which follows the finding's.
func (o *onCall) wantAlertOfFinding() {
	o.t.Helper()
	o.manager.await("alert with the finding's title and links", func() bool {
		found, ruled, managed := findings(o.t, o.cluster), o.ruleAlerts(), o.manager.alerts()
		if len(found) != 1 || len(ruled) != 1 || len(managed) != 1 {
			o.t.Fatalf("findings: %+v\nPrometheus: %+v\nAlertmanager: %+v", found, ruled, managed)
		}
		describes := func(a known) bool {
			return a.Labels["severity"] == "critical" && a.Annotations["title"] == found[0].Title &&
				a.Annotations["finding_url"] == pageURL+"/#finding="+found[0].ID &&
				strings.HasPrefix(a.Annotations["runbook_url"], helpURL)
		}
		return describes(ruled[0]) && describes(managed[0])
	})
}

func (o *onCall) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}
