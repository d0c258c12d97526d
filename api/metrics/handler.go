package metrics

import (
	"net/http"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"netchecker/api/metrics/series"
)

// Handler serves the series of Server. It encodes the families that grow with the cluster itself, in the two formats
// that Prometheus asks for.
func Handler(source Source, version string, pairNodes int) http.Handler {
	c := NewServerCollector(source, version, pairNodes)
	otherFormats := series.Handler(series.OnNetwork(source.NetworkName(), c))
	compress, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(gzip.BestSpeed), gzhttp.EnableZstd(false),
		gzhttp.ContentTypeFilter(gzhttp.CompressAllContentTypeFilter))
	if err != nil {
		panic(err) // options are constants
	}
	return compress(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		format := expfmt.NegotiateAccept(r.Header, expfmt.DefaultAcceptedFormats()...)
		if t := format.FormatType(); t == expfmt.TypeTextPlain || t == expfmt.TypeProtoDelim {
			c.serve(w, format)
		} else {
			otherFormats.ServeHTTP(w, r)
		}
	}))
}

func (c *ServerCollector) serve(w http.ResponseWriter, format expfmt.Format) {
	large, network := newEncoder(format.FormatType() == expfmt.TypeProtoDelim), c.source.NetworkName()
	// A series that is wrong must not take the others away.
	small, _ := series.Registry(series.OnNetwork(network, divided{c, series.SinkOnNetwork(network, large)})).Gather()
	w.Header().Set("Content-Type", string(format))
	encoder := expfmt.NewEncoder(w, format)
	for _, family := range small {
		if encoder.Encode(family) != nil {
			return // the client went away
		}
	}
	_ = large.writeTo(w) // likewise
}

// divided is a collector of the small families, which hands the large ones to a sink.
type divided struct {
	*ServerCollector
	large series.Sink
}

// Collect implements prometheus.Collector.
func (d divided) Collect(ch chan<- prometheus.Metric) { d.collect(ch, d.large) }
