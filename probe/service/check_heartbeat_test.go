package service

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/probe"
)

// startHeartbeats answers each connection as the next of some servers, and passes its socket on.
func startHeartbeats(t *testing.T, isTLS bool, servers string) (netip.AddrPort, <-chan *net.TCPConn) {
	var count atomic.Int32
	accepted := make(chan *net.TCPConn, 2*replicaTries)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		name := servers[min(int(count.Add(1)), len(servers))-1]
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\n%s: %c\r\n\r\n", probe.ServerField, name)
		if isTLS {
			conn = conn.(*tls.Conn).NetConn()
		}
		accepted <- conn.(*net.TCPConn)
	}))
	if isTLS {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return netip.MustParseAddrPort(server.Listener.Addr().String()), accepted
}

func TestHeldService_ReportsAResetOnlyIfTheSameServerAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		servers string
		linger  int
		want    probe.State
	}{
		"reset":                 {"a", 0, probe.Failing},
		"reset beside replicas": {"abca", 0, probe.Failing},
		"restarted":             {"ab", 0, probe.OK},
		"closed":                {"a", -1, probe.OK},
	} {
		for _, isTLS := range []bool{false, true} {
			at, accepted := startHeartbeats(t, isTLS, c.servers)
			check := HeldService(at, isTLS)
			if got, _ := check.step(t.Context()); got.State != probe.OK {
				t.Fatalf("%s, TLS %v: at first %+v", name, isTLS, got)
			}
			far := <-accepted
			far.SetLinger(c.linger)
			far.Close()
			if got, _ := check.step(t.Context()); got.State != c.want {
				t.Errorf("%s, TLS %v: %+v, want %v", name, isTLS, got, c.want)
			}
			check.release()
		}
	}
}

func TestHeldService_ConcludesNothingWithoutHeartbeats(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	check := HeldService(netip.MustParseAddrPort(server.Listener.Addr().String()), false)
	if got, _ := check.step(t.Context()); got.State != probe.Unknown || got.Code != probe.CodeOff {
		t.Errorf("got %+v", got)
	}
}

func TestHoldsService_GivesEveryNodeATurnAndBoundsTheLoad(t *testing.T) {
	healthy, broken := probe.Service{State: probe.OK, Age: time.Hour}, probe.Service{State: probe.Failing}
	for nodes, minutes := range map[int]int64{1: 1, 100: 1, 101: 2, 5000: 50} {
		hasHeld := map[int]bool{}
		for minute := range minutes {
			now, holding := time.Unix(1e9+60*minute, 0), 0
			for node := range nodes {
				place := (float64(node) + 0.5) / float64(nodes)
				if HoldsService(healthy, place, nodes, now) {
					hasHeld[node] = true
					holding++
				}
				if !HoldsService(broken, place, nodes, now) {
					t.Fatal("a node stops in spite of a break")
				}
			}
			if holding > holdingNodes {
				t.Errorf("%d of %d nodes hold a connection at once", holding, nodes)
			}
		}
		if len(hasHeld) != nodes {
			t.Errorf("%d of %d nodes had a turn in %d minutes", len(hasHeld), nodes, minutes)
		}
	}
}
