// Package series holds what the metrics of agents and of the server have in common, and the agents'
// own collector: agents link neither the server's HTTP API nor the diagnosis. It reads no clock.
package series

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"netchecker/mesh"
	"netchecker/probe"
)

// Registry returns a registry with a collector, the process's series and Go's.
func Registry(own prometheus.Collector) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	process := collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})
	registry.MustRegister(own, collectors.NewGoCollector(), process)
	return registry
}

// Handler serves the registry of a collector.
func Handler(own prometheus.Collector) http.Handler { return Expose(Registry(own)) }

// Expose serves a registry. One series that cannot be must not take all others away.
func Expose(registry *prometheus.Registry) http.Handler {
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError})
}

var (
	buildInfo = prometheus.NewDesc("netchecker_build_info",
		"Always 1; the label says which program this is.", []string{"version"}, nil)
	serviceUp = NewFamily("netchecker_service_up",
		"1 when the agent's last probes of the service came back, 0 when they are lost in a row; "+
			"absent without a recent report.",
		[]string{"node", "network", "service", "kind"})
	pairLabels = []string{"source", "destination", "path", "family", "probe"}
	pathUp     = NewFamily("netchecker_path_up",
		"1 while the probe comes back over the path, 0 while it is lost in a row; absent without a recent report.",
		pairLabels)
	pathLoss = NewFamily("netchecker_path_loss_ratio",
		"Share of probes lost on the way there (forward), back (return) and in all (round_trip), 0 to 1.",
		[]string{"source", "destination", "path", "family", "probe", "direction"})
	pathRTT = NewFamily("netchecker_path_rtt_seconds",
		"Round trip of the path; absent while nothing comes back.", pairLabels)
)

// CollectBuild makes the series that names the program's version.
func CollectBuild(ch chan<- prometheus.Metric, version string) { Gauge(ch, buildInfo, 1, version) }

// Gauge makes one gauge.
func Gauge(ch chan<- prometheus.Metric, desc *prometheus.Desc, v float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
}

// Counter makes one counter.
func Counter(ch chan<- prometheus.Metric, desc *prometheus.Desc, v uint64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(v), labels...)
}

// Truth is 1 for true and 0 for false.
func Truth(v bool) float64 {
	if v {
		return 1
	}
	return 0
}

// ServiceKey names a service in metrics.
type ServiceKey struct{ Name, Kind string }

// CollectServices makes the series of an agent's services, of those that only says; nil for all.
func CollectServices(to Sink, a *mesh.AgentView, only map[ServiceKey]bool) {
	seen := make(map[ServiceKey]bool, len(a.Services))
	for i := range a.Services {
		s := &a.Services[i]
		key := ServiceKey{s.Name, s.Kind}
		if probe.IsNodePort(s.Name) { // a closed port or a dead neighbour must not alert as this node's fault
			continue
		}
		if s.State == probe.Unknown || seen[key] || only != nil && !only[key] {
			continue // a series that is there twice would cost the reader all of them
		}
		seen[key] = true
		to.Add(serviceUp, Truth(s.State != probe.Failing), a.Node, a.Network.String(), Valid(s.Name), Valid(s.Kind))
	}
}

// CollectPath makes the series of one path.
func CollectPath(
	to Sink, source, destination string, kind mesh.PathKind, family mesh.Family,
	probes *[probe.Kinds]probe.Status,
) {
	path, fam := kind.String(), family.String()
	for k := range probes {
		if s := probes[k].State; s != probe.Unknown {
			to.Add(pathUp, Truth(s != probe.Failing), source, destination, path, fam, probe.Kind(k).String())
		}
	}
	udp := &probes[probe.UDP]
	if udp.State == probe.Unknown {
		return
	}
	for _, l := range [...]struct {
		direction string
		loss      probe.Loss
	}{{"forward", udp.Forward}, {"return", udp.Return}, {"round_trip", udp.Loss}} {
		if ratio, known := l.loss.Ratio(); known {
			to.Add(pathLoss, ratio, source, destination, path, fam, "udp", l.direction)
		}
	}
	if udp.RTT > 0 && udp.State != probe.Failing { // of what fails it is of earlier
		to.Add(pathRTT, udp.RTT.Seconds(), source, destination, path, fam, "udp")
	}
}

var (
	pathProbesSent = NewFamily("netchecker_path_probes_sent_total",
		"Regular udp, mtu and tcp probes of the path. Absent where not every path has series.",
		[]string{"source", "destination", "path", "family"})
	pathProbesLost = NewFamily("netchecker_path_probes_lost_total",
		"Regular probes of the path that got no answer.",
		[]string{"source", "destination", "path", "family"})
)

// CollectPathProbes makes the counters of a path, unless none of its probes was counted. The labels are source,
// destination, path and family.
func CollectPathProbes(to Sink, total mesh.ProbeTotal, labels ...string) {
	if total.Sent > 0 {
		to.Add(pathProbesSent, float64(total.Sent), labels...)
		to.Add(pathProbesLost, float64(total.Lost), labels...)
	}
}

var pathAccepted = NewFamily("netchecker_path_accepted",
	"1 for a path that is not ok because of an accepted finding, or of an agent that has left or is excused.",
	[]string{"source", "destination", "path", "family"})

// CollectPathAccepted marks a path if it is accepted. The labels are those of CollectPathProbes.
func CollectPathAccepted(to Sink, isAccepted bool, labels ...string) {
	if isAccepted {
		to.Add(pathAccepted, 1, labels...)
	}
}

// Valid makes a label of anything.
func Valid(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
