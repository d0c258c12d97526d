package series

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netchecker/probe"
)

// TrafficStats is an agent's traffic besides the probes of paths, in IP bytes since its start, and its budget.
type TrafficStats struct {
	Server                      [probe.Zones]uint64
	Gossip, Service, Experiment uint64
	// Budget is in bytes per second, and Intervals are the longest regular ones that it gives.
	Budget    int
	Intervals [probe.Kinds]time.Duration
}

var (
	agentTraffic = prometheus.NewDesc("netchecker_agent_traffic_bytes_total",
		"IP bytes of the agent's requests and their replies; the sum over all agents counts each byte once. "+
			"Kinds: udp, mtu, tcp, icmp, server, gossip, service, experiment. Zones: same, other, unknown. "+
			"TCP headers are estimated.", []string{"kind", "zone"}, nil)
	agentBudget = prometheus.NewDesc("netchecker_agent_traffic_budget_bytes_per_second",
		"The agent's -traffic-budget.", nil, nil)
	agentInterval = prometheus.NewDesc("netchecker_agent_probe_interval_seconds",
		"Longest time between two regular probes of a path, for which a fault of only that path can go unnoticed.",
		[]string{"probe"}, nil)
)

func collectTraffic(ch chan<- prometheus.Metric, probes *probe.Stats, t *TrafficStats) {
	for z := range probe.Zone(probe.Zones) {
		for _, k := range probe.AllKinds() {
			Counter(ch, agentTraffic, probes.Traffic[k][z], k.String(), z.String())
		}
		Counter(ch, agentTraffic, t.Server[z], "server", z.String())
	}
	Counter(ch, agentTraffic, t.Gossip, "gossip", probe.ZoneUnknown.String())
	Counter(ch, agentTraffic, t.Service, "service", probe.ZoneUnknown.String())
	Counter(ch, agentTraffic, t.Experiment, "experiment", probe.ZoneUnknown.String())
	Gauge(ch, agentBudget, float64(t.Budget))
	for _, k := range probe.AllKinds() {
		if t.Intervals[k] > 0 {
			Gauge(ch, agentInterval, t.Intervals[k].Seconds(), k.String())
		}
	}
}
