package metrics

import (
	"net/http"

	"netchecker/api/metrics/series"
)

// Handler serves the server's /metrics. Without a parameter these are the series of Server.
func Handler(source Source, version string, pairNodes int) http.Handler {
	return series.Handler(source.NetworkName(), NewServerCollector(source, version, pairNodes).export, series.Runtime())
}
