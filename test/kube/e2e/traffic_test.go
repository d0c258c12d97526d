package e2e

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"
)

var (
	trafficSeries = regexp.MustCompile(`netchecker_agent_traffic_bytes_total{kind="(\w+)".*} (\S+)`)
	processSeries = regexp.MustCompile(`(?m)^process_(cpu_seconds_total|resident_memory_bytes)\S* (\S+)`)
)

// sumOfAgents adds up the series of all agents that an expression matches, by its first group.
func (w *world) sumOfAgents(t *testing.T, series *regexp.Regexp) map[string]float64 {
	sums := map[string]float64{}
	for _, p := range slices.Concat(w.pods(t, "netchecker-agent"), w.pods(t, "netchecker-agent-hostnet")) {
		_, body, err := fetch(t.Context(), w.HTTP(), fmt.Sprintf("http://%s:8095/metrics", p.Status.PodIP))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range series.FindAllStringSubmatch(body, -1) {
			value, err := strconv.ParseFloat(m[2], 64)
			if err != nil {
				t.Fatal(err)
			}
			sums[m[1]] += value
		}
	}
	return sums
}

// traffic returns the bytes a second of one node, by kind, over a minute.
func (w *world) traffic(t *testing.T) map[string]float64 {
	w.awaitAllOK(t)
	time.Sleep(20 * time.Second) // agents send more just after a start
	return w.trafficDuring(t, func() { time.Sleep(time.Minute) })
}

// maxTraffic is the limit in docs/sizing.md, in bytes a second and node.
const maxTraffic = 50_000

// trafficDuring returns the traffic during a call of run, and checks it against the limit. No agent may restart.
func (w *world) trafficDuring(t *testing.T, run func()) map[string]float64 {
	w.routePods(t, w.Nodes...)
	before, began, used := w.sumOfAgents(t, trafficSeries), time.Now(), w.sumOfAgents(t, processSeries)
	run()
	process, rates := w.sumOfAgents(t, processSeries), w.sumOfAgents(t, trafficSeries)
	nodes, cpu := float64(len(w.Nodes)), process["cpu_seconds_total"]-used["cpu_seconds_total"]
	t.Logf("a node's agents: %.1f millicores, %.0f MiB", 1000*cpu/time.Since(began).Seconds()/nodes,
		process["resident_memory_bytes"]/nodes/(1<<20))
	total := 0.0
	for kind := range rates {
		rates[kind] = math.Round((rates[kind] - before[kind]) / time.Since(began).Seconds() / nodes)
		total += rates[kind]
	}
	t.Logf("bytes a second and node: %.0f, by kind %v", total, rates)
	if total <= 0 || total >= maxTraffic {
		t.Errorf("want some traffic, and under %d", maxTraffic)
	}
	return rates
}

var handshakeErrors = regexp.MustCompile(`(?m)^apiserver_tls_handshake_errors_total (\S+)`)

// handshakeErrors returns the API server's count of connections that ended without a TLS handshake.
func (w *world) handshakeErrors(t *testing.T) string {
	metrics, err := w.Client().CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	m := handshakeErrors.FindSubmatch(metrics)
	if m == nil {
		t.Fatalf("the API server does not count failed handshakes: %v", err)
	}
	return string(m[1])
}

// checksCostLittle measures the service checks of a default install, and then the part of those that imitate
// applications.
func checksCostLittle(t *testing.T, w *world) {
	errorsBefore := w.handshakeErrors(t)
	with := w.traffic(t)
	if with["service"] > 4000 {
		t.Errorf("service checks send %.0f bytes a second and node, want at most 4000", with["service"])
	}
	if now := w.handshakeErrors(t); now != errorsBefore {
		t.Errorf("apiserver_tls_handshake_errors_total has gone from %s to %s", errorsBefore, now)
	}
	_, err := w.script(t.Context(),
		"DISABLE_CHECKS=canary,pod-events,local-pods,proxy-health,held-connections,lookups,upstream-dns,common-port")
	if err != nil {
		t.Fatal(err)
	}
	w.rolledOut(t)
	without := w.traffic(t)
	added := with["service"] + with["server"] - without["service"] - without["server"]
	if t.Logf("the checks add %.0f bytes a second and node", added); added <= 0 || added > 1000 {
		t.Error("want some, and at most 1000")
	}
}
