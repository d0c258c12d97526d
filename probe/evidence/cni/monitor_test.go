package cni

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/probe/evidence"
)

// patient is the timeout of requests that should end by themselves, and brief that of those that should not.
const patient, brief = time.Minute, 20 * time.Millisecond

func serve(t *testing.T, handler http.HandlerFunc) netip.AddrPort {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return netip.MustParseAddrPort(server.Listener.Addr().String())
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// endless writes a raw response that repeats its end until the client closes the connection.
func endless(start, repeated string, pause time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		for _, err = io.WriteString(conn, start); err == nil; time.Sleep(pause) {
			_, err = io.WriteString(conn, repeated)
		}
	}
}

// node has one link, and a server of the test in place of every port of the CNIs.
type node struct {
	*Monitor
	snapshot *evidence.Snapshot
}

func newNode(t *testing.T, link string, handler http.HandlerFunc) node {
	at := serve(t, handler)
	n := node{NewMonitor(), &evidence.Snapshot{
		Links:     evidence.Links{{Name: link}},
		Listeners: []evidence.Listener{{Proto: "tcp", Addr: at.Addr(), Port: at.Port()}},
	}}
	n.timeout = patient
	for _, target := range n.targets {
		target.healthPort = at.Port()
		for i := range target.metricsPorts {
			target.metricsPorts[i] = at.Port()
		}
	}
	return n
}

// after returns the state after some checks, and how many of them reported a change.
func (n node) after(t *testing.T, checks int) (agents []evidence.CNIAgent, changes int) {
	n.Observe(n.snapshot)
	for _, target := range slices.Repeat(n.targets, checks) {
		if n.check(t.Context(), target) {
			changes++
		}
	}
	return n.Observe(n.snapshot), changes
}

func (n node) want(t *testing.T, want health) {
	t.Helper()
	if got, _ := n.after(t, 2); len(got) != 1 || (health{got[0].Health, got[0].Detail}) != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func felixTable(liveness, readiness, detail string) string {
	return fmt.Sprintf(`+---------------------------+---------+----------------+-----------------+--------+
|         COMPONENT         | TIMEOUT |    LIVENESS    |    READINESS    | DETAIL |
+---------------------------+---------+----------------+-----------------+--------+
| CalculationGraph          | 30s     | reporting live | reporting ready |        |
| FelixStartup              | -       | reporting live | reporting ready | timed out |
| InternalDataplaneMainLoop | 1m30s   | %-14s | %-15s | %-6s |
+---------------------------+---------+----------------+-----------------+--------+`, liveness, readiness, detail)
}

func TestMonitor_ReadsHealth(t *testing.T) {
	healthy, unhealthy := health{state: evidence.CNIHealthy}, health{state: evidence.CNIUnhealthy}
	timedOut := health{evidence.CNIUnhealthy, "InternalDataplaneMainLoop: timed out"}
	for name, c := range map[string]struct {
		link    string
		handler http.HandlerFunc
		want    health
	}{
		"Cilium is healthy": {"cilium_host", respond(200, ""), healthy},
		"Cilium has lost the API server": {"cilium_host", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/healthz" && r.Header.Get("require-k8s-connectivity") == "true" {
				w.WriteHeader(503)
			}
		}, unhealthy},
		"Felix is healthy": {"cali12", respond(200, felixTable("reporting live", "reporting ready", "")),
			healthy},
		"an old Felix is healthy":   {"vxlan.calico", respond(204, ""), healthy},
		"an old Felix is unhealthy": {"bpfin.cali", respond(503, ""), unhealthy},
		"Felix is stuck":            {"cali12", respond(503, felixTable("timed out", "timed out", "")), timedOut},
		"Felix is not ready": {"cali12", respond(503, felixTable("reporting live", "reporting non-ready", "<!here>")),
			health{evidence.CNIUnhealthy, "InternalDataplaneMainLoop: reporting non-ready"}},
		"Felix is ready and not live": {"cali12", func(w http.ResponseWriter, r *http.Request) {
			status := map[string]int{"/readiness": 200, "/liveness": 503}[r.URL.Path]
			respond(status, felixTable("timed out", "-", ""))(w, r)
		}, timedOut},
	} {
		t.Run(name, func(t *testing.T) { newNode(t, c.link, c.handler).want(t, c.want) })
	}
}

// otherPrograms never respond as a CNI does. Only a limit on bytes ends the endless ones.
func otherPrograms(t *testing.T) map[string]http.HandlerFunc {
	elsewhere := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	return map[string]http.HandlerFunc{
		"hostile text":    respond(503, "\x1b[2J<!channel> $(reboot)"),
		"a web page":      respond(200, "<html>"),
		"not found":       respond(404, ""),
		"a redirect":      http.RedirectHandler("http://"+elsewhere.String(), http.StatusFound).ServeHTTP,
		"no HTTP":         endless("", "SSH-2.0\r\n", 0),
		"endless headers": endless("HTTP/1.1 503 No\r\n", "A: b\r\n", 0),
		"endless hints":   endless("", "HTTP/1.1 103 Early Hints\r\n\r\n", 0),
		"an endless line": endless("HTTP/1.1 200 OK\r\n\r\n", strings.Repeat("x", 999), 0),
		"endless lines":   endless("HTTP/1.1 200 OK\r\n\r\n", strings.Repeat("up 1\n", 999), 0),
		"endless drops":   endless("HTTP/1.1 200 OK\r\n\r\n", dropLine("Policy denied", "1"), 0),
		"endless tables":  endless("HTTP/1.1 503 No\r\n\r\n", felixTable("timed out", "-", ""), 0),
		"a switch of protocols": endless("HTTP/1.1 101 Go\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n", "x",
			time.Second),
	}
}

func TestMonitor_IgnoresOtherPrograms(t *testing.T) {
	for name, handler := range otherPrograms(t) {
		for _, link := range []string{"cilium_host", "cali12"} {
			t.Run(name+"/"+link, func(t *testing.T) { newNode(t, link, handler).want(t, health{}) })
		}
	}
}

func TestMonitor_ASlowResponseIsNoSilence(t *testing.T) {
	n := newNode(t, "cilium_host", endless("HTTP/1.1 503 No\r\n\r\n", "x", time.Second))
	n.timeout = time.Second
	n.want(t, health{})
}

func TestMonitor_ReportsSilenceOnceItRepeats(t *testing.T) {
	var isThawed atomic.Bool
	n := newNode(t, "cilium_host", func(w http.ResponseWriter, r *http.Request) {
		if !isThawed.Load() {
			hang(w, r)
		}
	})
	next := func(want evidence.CNIHealth, wantChanges int) {
		t.Helper()
		if got, changes := n.after(t, 1); got[0].Health != want || changes != wantChanges {
			t.Errorf("got %+v and %d changes, want health %d and %d", got, changes, want, wantChanges)
		}
	}
	n.timeout = brief
	next(evidence.CNIUnknown, 0)
	next(evidence.CNISilent, 1)
	n.snapshot.Links = nil
	next(evidence.CNISilent, 0)
	n.timeout = patient
	isThawed.Store(true)
	next(evidence.CNIHealthy, 1)
}

func TestMonitor_SendsNothingWithoutTheCNI(t *testing.T) {
	for name, change := range map[string]func(s *evidence.Snapshot){
		"another CNI": func(s *evidence.Snapshot) { s.Links[0].Name = "flannel.1" },
		"no listener": func(s *evidence.Snapshot) { s.Listeners = nil },
		"a UDP port":  func(s *evidence.Snapshot) { s.Listeners[0].Proto = "udp" },
	} {
		n := newNode(t, "cilium_host", func(http.ResponseWriter, *http.Request) { t.Errorf("%s: got a request", name) })
		change(n.snapshot)
		agents, _ := n.after(t, 1)
		if drops, err := record(t, n.NewRecorder()); agents != nil || drops != nil || err != nil {
			t.Errorf("%s: got %v, %v, %v", name, agents, drops, err)
		}
	}
}

func TestOnLoopback_ReturnsNoOtherAddress(t *testing.T) {
	for bound, want := range map[string]string{
		"127.0.0.1": "127.0.0.1:1", "::1": "[::1]:1", "0.0.0.0": "127.0.0.1:1", "::": "127.0.0.1:1",
		"192.0.2.1": netip.AddrPort{}.String(),
	} {
		listeners := []evidence.Listener{{Proto: "tcp", Addr: netip.MustParseAddr(bound), Port: 1}}
		if got := onLoopback(&evidence.Snapshot{Listeners: listeners}, 2, 1); got.String() != want {
			t.Errorf("a listener at %s: got %v, want %s", bound, got, want)
		}
	}
}
