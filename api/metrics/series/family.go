package series

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Family describes a metric that has series for each node or path. A server has too many of them for a registry, which
// allocates, checks and sorts each one, so they go to a Sink.
type Family struct {
	Name, Help string
	Labels     []string
	Type       prometheus.ValueType
	desc       *prometheus.Desc
}

// NewFamily returns a counter if the name ends in _total, else a gauge.
func NewFamily(name, help string, labels []string) *Family {
	f := &Family{name, help, labels, prometheus.GaugeValue, prometheus.NewDesc(name, help, labels, nil)}
	if strings.HasSuffix(name, "_total") {
		f.Type = prometheus.CounterValue
	}
	return f
}

// Sink takes series. Label values must be valid UTF-8, and no series may be added twice.
type Sink interface {
	Add(f *Family, value float64, labels ...string)
}

// Channel is the Sink of a prometheus.Collector.
type Channel chan<- prometheus.Metric

// Add implements Sink.
func (ch Channel) Add(f *Family, value float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(f.desc, f.Type, value, labels...)
}
