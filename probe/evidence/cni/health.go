package cni

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"regexp"
	"strings"
	"sync/atomic"

	"netchecker/probe/evidence"
)

// maxHealthBytes is several times the size of Felix's table.
const maxHealthBytes = 16 << 10

// health is the result of one check.
type health struct {
	state  evidence.CNIHealth
	detail string
}

// askHealth returns what the status of an endpoint means, and its body.
func askHealth(ctx context.Context, at netip.AddrPort, path string, header http.Header) (evidence.CNIHealth, string) {
	var hasResponded atomic.Bool
	trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { hasResponded.Store(true) }}
	response, err := get(httptrace.WithClientTrace(ctx, trace), at, path, header)
	if err != nil {
		if ctx.Err() != nil && !hasResponded.Load() {
			return evidence.CNISilent, ""
		}
		return evidence.CNIUnknown, ""
	}
	defer response.Body.Close()
	state := evidence.CNIHealthy
	switch response.StatusCode {
	case http.StatusOK, http.StatusNoContent:
	case http.StatusServiceUnavailable:
		state = evidence.CNIUnhealthy
	default: // the body stays unread, since ctx does not end that of status 101
		return evidence.CNIUnknown, ""
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxHealthBytes))
	if err != nil {
		return evidence.CNIUnknown, ""
	}
	return state, string(body)
}

// checkCilium reads /healthz, which has a status and no body (daemon/healthz/agenthealth.go). Without the header, an
// agent that has lost the API server can report itself healthy.
func checkCilium(ctx context.Context, at netip.AddrPort) health {
	state, body := askHealth(ctx, at, "/healthz", http.Header{"Require-K8s-Connectivity": {"true"}})
	if body != "" {
		return health{}
	}
	return health{state: state}
}

var (
	felixHeader = regexp.MustCompile(`\| +COMPONENT +\| +TIMEOUT +\| +LIVENESS +\| +READINESS +\|`)
	// felixFailure matches the name in a row, and the first of its liveness and readiness that is bad.
	felixFailure = regexp.MustCompile(
		`(?m)^\| +([\w-]{1,40}) +\|[^|\n]*\|(?:[^|\n]*\|)?? +(timed out|reporting non-live|reporting non-ready) +\|`)
)

// checkFelix reads both endpoints, since a component may report to only one. Their body is a table of all components,
// or empty in older versions (libcalico-go/lib/health/health.go).
func checkFelix(ctx context.Context, at netip.AddrPort) health {
	state, body := askHealth(ctx, at, "/readiness", http.Header{})
	if state == evidence.CNIHealthy {
		state, body = askHealth(ctx, at, "/liveness", http.Header{})
	}
	if body != "" && !felixHeader.MatchString(body) {
		return health{}
	}
	return health{state, failingComponents(body)}
}

// failingComponents lists as many as fit into a detail. It leaves out the table's column of free text.
func failingComponents(table string) (list string) {
	for _, row := range felixFailure.FindAllStringSubmatch(table, -1) {
		if longer := strings.TrimPrefix(list+", "+row[1]+": "+row[2], ", "); evidence.IsCNIText(longer) {
			list = longer
		}
	}
	return list
}
