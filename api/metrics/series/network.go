package series

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// NetworkLabel names the second host network of a mesh, on all of its own series. The primary mesh has no such label.
const NetworkLabel = "network_name"

// OnNetwork adds NetworkLabel to the series of a collector, unless the name is empty.
func OnNetwork(name string, c prometheus.Collector) prometheus.Collector {
	if name == "" {
		return c
	}
	return prometheus.WrapCollectorWith(prometheus.Labels{NetworkLabel: name}, c)
}

// SinkOnNetwork is OnNetwork for a Sink.
func SinkOnNetwork(name string, to Sink) Sink {
	if name == "" {
		return to
	}
	return networkSink{name, to, map[*Family]*Family{}}
}

type networkSink struct {
	name string
	to   Sink
	// labelled holds each family with the further label.
	labelled map[*Family]*Family
}

// Add implements Sink.
func (s networkSink) Add(f *Family, value float64, labels ...string) {
	if s.labelled[f] == nil {
		s.labelled[f] = NewFamily(f.Name, f.Help, append(slices.Clip(f.Labels), NetworkLabel))
	}
	s.to.Add(s.labelled[f], value, append(slices.Clip(labels), s.name)...)
}
