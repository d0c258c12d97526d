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

var trafficSeries = regexp.MustCompile(`netchecker_agent_traffic_bytes_total{kind="(\w+)".*} (\S+)`)

// trafficSoFar returns the bytes that all agents have counted, by kind.
func (w *world) trafficSoFar(t *testing.T) map[string]float64 {
	sums := map[string]float64{}
	for _, p := range slices.Concat(w.pods(t, "netchecker-agent"), w.pods(t, "netchecker-agent-hostnet")) {
		_, body, err := fetch(t.Context(), w.HTTP(), fmt.Sprintf("http://%s:8095/metrics", p.Status.PodIP))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range trafficSeries.FindAllStringSubmatch(body, -1) {
			bytes, err := strconv.ParseFloat(m[2], 64)
			if err != nil {
				t.Fatal(err)
			}
			sums[m[1]] += bytes
		}
	}
	return sums
}

// traffic returns the bytes a second of one node, by kind, over a minute.
func (w *world) traffic(t *testing.T) map[string]float64 {
	w.routePods(t, w.Nodes...)
	w.awaitAllOK(t)
	time.Sleep(20 * time.Second) // agents send more just after a start
	before, began := w.trafficSoFar(t), time.Now()
	time.Sleep(time.Minute)
	rates := w.trafficSoFar(t)
	for kind := range rates {
		rates[kind] = math.Round((rates[kind] - before[kind]) / time.Since(began).Seconds() / float64(len(w.Nodes)))
	}
	t.Logf("bytes a second and node: %v", rates)
	return rates
}

// checksCostLittle compares the traffic with and without the checks that imitate applications.
func checksCostLittle(t *testing.T, w *world) {
	with := w.traffic(t)
	_, err := w.script(t.Context(),
		"DISABLE_CHECKS=canary,pod-events,local-pods,proxy-health,held-connections,lookups,upstream-dns")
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
