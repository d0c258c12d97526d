package service

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/probe"
	"netchecker/test/support/stall"
)

func TestTheHTTPProbeTellsItsPhasesApart(t *testing.T) {
	// The pauses begin when the client has noted the time: on a busy machine, it does so late.
	wrote, read := make(chan struct{}), make(chan struct{})
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		WroteRequest:         func(httptrace.WroteRequestInfo) { close(wrote) },
		GotFirstResponseByte: func() { close(read) },
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-wrote
		time.Sleep(60 * time.Millisecond)
		_, _ = w.Write([]byte("first"))
		_ = http.NewResponseController(w).Flush()
		<-read
		time.Sleep(60 * time.Millisecond)
		_, _ = w.Write([]byte("second"))
	}))
	defer server.Close()
	got := HTTP(ctx, server.URL, time.Minute, nil)
	if got.URL != server.URL || got.ConnectionResult != 1 || got.HTTPCode != 200 {
		t.Errorf("%+v", got)
	}
	if got.ServerProcessing < 60 || got.ContentTransfer < 60 || got.Total < got.ServerProcessing+got.ContentTransfer {
		t.Errorf("phases %+v", got)
	}
	if got.DNSLookup != 0 || got.Connect != got.TCPConnection {
		t.Errorf("an address was looked up: %+v", got)
	}
}

func TestEveryHTTPProbeConnectsAnew(t *testing.T) {
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	for range 3 {
		HTTP(t.Context(), server.URL, 5*time.Second, nil)
	}
	if n := connections.Load(); n != 3 {
		t.Errorf("%d connections for 3 probes", n)
	}
}

func TestTheURLMayLackItsScheme(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(404) }))
	defer server.Close()
	plain := strings.TrimPrefix(server.URL, "http://") + "/path"
	got := HTTP(t.Context(), plain, 5*time.Second, nil)
	if got.URL != plain || got.HTTPCode != 404 || got.ConnectionResult != 1 {
		t.Errorf("%+v", got)
	}
}

// TestReportsHoldNoPassword probes URLs that sign in: everybody may read reports, and metrics are made of them.
func TestReportsHoldNoPassword(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	host := strings.TrimPrefix(server.URL, "http://")
	for _, c := range []struct {
		address, shown string
		status         int
	}{
		{"http://somebody:secret@" + host + "/a?b=c", server.URL + "/a?redacted", http.StatusOK},
		{"somebody:secret@" + host, host, http.StatusOK},
		{"http://somebody:100%secret@" + host, server.URL, 0},
		{"http://somebody:my/secret@" + host, server.URL, 0},
	} {
		if got := HTTP(t.Context(), c.address, 5*time.Second, nil); got.URL != c.shown || got.HTTPCode != c.status {
			t.Errorf("%s is reported as %s, status %d", c.address, got.URL, got.HTTPCode)
		}
	}
}

func TestTheHTTPProbeFollowsRedirectsAsTheOriginalDid(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/old", http.RedirectHandler("/new", http.StatusFound))
	mux.HandleFunc("/new", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(mux)
	defer server.Close()
	got := HTTP(t.Context(), server.URL+"/old", 5*time.Second, nil)
	if got.HTTPCode != 200 || got.ConnectionResult != 1 {
		t.Errorf("%+v", got)
	}
	if got := Probe(t.Context(), Target{Kind: probe.ServiceHTTP, Address: server.URL + "/old"}); got.State != probe.OK {
		t.Errorf("a watched service: %+v", got)
	}
}

func TestAFailedHTTPProbeHasNoResult(t *testing.T) {
	for _, url := range []string{"http://" + closedPort.String() + "/", "http://[bad", "gopher://127.0.0.1/"} {
		got := HTTP(t.Context(), url, time.Second, nil)
		if got.URL != url || got.ConnectionResult != 0 || got.HTTPCode != 0 || got.Total < 0 || got.Total > 1000 {
			t.Errorf("%+v", got)
		}
	}
}

func TestABodyThatDoesNotComeIsNoConnection(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte("first"))
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	stall.RetryOnce(t, func(t *testing.T) (failures []string) {
		got := HTTP(t.Context(), server.URL, time.Second, nil)
		if got.ConnectionResult != 0 || got.HTTPCode != 200 || got.Total < 100 {
			failures = append(failures, fmt.Sprintf("%+v", got))
		}
		return failures
	})
}

func TestALongBodyIsNotReadToItsEnd(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			if _, err := w.Write(make([]byte, 32<<10)); err != nil {
				return
			}
		}
	}))
	defer server.Close()
	if got := HTTP(t.Context(), server.URL, 10*time.Second, nil); got.ConnectionResult != 1 || got.Total > 5000 {
		t.Errorf("%+v", got)
	}
}

func TestAllURLsAreProbedInTheirOrder(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	urls := []string{server.URL + "/a", "http://" + closedPort.String() + "/b", server.URL + "/c"}
	for i, got := range HTTPAll(t.Context(), urls, 5*time.Second, nil) {
		if want := []int{1, 0, 1}[i]; got.URL != urls[i] || got.ConnectionResult != want {
			t.Errorf("%+v, want %s with %d", got, urls[i], want)
		}
	}
}

func TestAWatchedHTTPServiceIsJudgedByItsStatus(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }))
	defer server.Close()
	got := Probe(t.Context(), Target{Kind: probe.ServiceHTTP, Address: server.URL})
	if got.State != probe.Failing || got.Code != probe.CodeBadAnswer || got.Detail != "status 503" {
		t.Errorf("%+v", got)
	}
}

func TestAnHTTPServiceMayHaveToAnswerWithACertainStatus(t *testing.T) {
	server := httptest.NewServer(http.RedirectHandler("/login", http.StatusFound))
	defer server.Close()
	for query, want := range map[string]string{
		"": "", "302": "", "200": "status 302, want 200", "401": "status 302, want 401",
	} {
		got := Probe(t.Context(), Target{Kind: probe.ServiceHTTP, Address: server.URL, Query: query})
		if got.Detail != want || (got.State == probe.OK) != (want == "") {
			t.Errorf("wanting %q: %+v, want %q", query, got, want)
		}
	}
}

func TestAHungHTTPServiceConnectsAndIsSilent(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
	}))
	defer server.Close()
	got := Probe(t.Context(), Target{Kind: probe.ServiceHTTP, Address: server.URL})
	if got.State != probe.Failing || got.Code != probe.CodeHung {
		t.Errorf("%+v, want hung", got)
	}
}

func TestTCPConnects(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	got := Probe(t.Context(), Target{Kind: probe.ServiceTCP, Address: listener.Addr().String()})
	if got.State != probe.OK || got.RTT <= 0 {
		t.Errorf("%+v", got)
	}
	if got := TCP(t.Context(), closedPort.String()); got.State != probe.Failing || got.Code != probe.CodeRefused {
		t.Errorf("%+v, want refused", got)
	}
	if got := TCP(t.Context(), "no.such.name.invalid:1"); got.Code != probe.CodeLookup ||
		!strings.HasPrefix(got.Detail, "lookup of no.such.name.invalid") {
		t.Errorf("%+v, want the lookup named", got)
	}
}

func TestProbe_BlamesASilentResolverAndNotTheTarget(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	usual := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = usual })
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			conn, err := net.Dial("udp", silent.LocalAddr().String())
			if err == nil {
				context.AfterFunc(t.Context(), func() { conn.Close() })
			}
			return conn, err
		},
	}
	for kind, address := range map[string]string{
		probe.ServiceHTTP: "http://shop.test/", probe.ServiceTCP: "shop.test:80", probe.ServiceTLS: "shop.test:443",
		probe.ServiceNTP: "shop.test:123", probe.ServiceICMP: "shop.test",
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		got := Probe(ctx, Target{Kind: kind, Address: address})
		cancel()
		if got.Code != probe.CodeLookup || got.Detail != "lookup of shop.test: i/o timeout" {
			t.Errorf("%s: got %+v", kind, got)
		}
	}
}

func TestDetailOf_LeavesOutTheSocketOfALookup(t *testing.T) {
	err := &net.DNSError{Name: "shop.test", Err: "read udp [fd00::1]:53441->[fd00::a]:53: read: connection refused"}
	if got := detailOf(err); got != "lookup of shop.test: connection refused" {
		t.Errorf("got %q", got)
	}
}

func TestLookupNamesEveryName(t *testing.T) {
	got := Lookup(t.Context(), []string{"127.0.0.1", "localhost", "no.such.name.invalid"})
	if len(got) != 3 || len(got["127.0.0.1"]) != 1 || len(got["localhost"]) == 0 {
		t.Errorf("%v", got)
	}
	if got["no.such.name.invalid"] == nil || len(got["no.such.name.invalid"]) != 0 {
		t.Errorf("a name without an address has %v, want an empty list", got["no.such.name.invalid"])
	}
}

// A server whose certificate has expired, or is of a private authority, was reached, and so was one that speaks no
// TLS, or refuses the handshake.
func TestAServerThatIsNotBelievedHasAnswered(t *testing.T) {
	private := httptest.NewUnstartedServer(http.NotFoundHandler())
	private.Config.ErrorLog = log.New(io.Discard, "", 0)
	private.StartTLS()
	defer private.Close()
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	refusing := httptest.NewUnstartedServer(http.NotFoundHandler())
	refusing.Config.ErrorLog = log.New(io.Discard, "", 0)
	refusing.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return nil, errors.New("not you")
	}}
	refusing.StartTLS()
	defer refusing.Close()
	greeting, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer greeting.Close()
	go func() {
		for {
			c, err := greeting.Accept()
			if err != nil {
				return
			}
			c.Write([]byte("SSH-2.0-OpenSSH_9.9\r\n"))
			defer c.Close()
		}
	}()
	for url, says := range map[string]string{
		refusing.URL:                          "remote error: tls: ",
		"https://" + greeting.Addr().String(): "does not look like a TLS handshake",
		private.URL:                           "x509: ",
		"https" + strings.TrimPrefix(plain.URL, "http"): "HTTP response to HTTPS client",
	} {
		r := Probe(t.Context(), Target{Name: "api", Kind: probe.ServiceHTTP, Address: url})
		if r.State != probe.Failing || r.Code != probe.CodeBadAnswer || !strings.Contains(r.Detail, says) ||
			len(r.Detail) > maxDetail {
			t.Errorf("%s: %s, %s, %q; want a bad answer that says %q", url, r.State, r.Code, r.Detail, says)
		}
		if r.RTT < 0 || r.RTT > time.Minute {
			t.Errorf("%s: answered after %v", url, r.RTT)
		}
	}
}

// TestNoRedirectLeadsIntoTheNode has a server answer with a redirect to this machine, as if an agent of the host
// network had asked: there it reaches what trusts everybody on its node.
func TestNoRedirectLeadsIntoTheNode(t *testing.T) {
	var visits atomic.Int32
	inside := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { visits.Add(1) }))
	inside.Listener.Close()
	var err error
	if inside.Listener, err = net.Listen("tcp", "127.0.0.2:0"); err != nil {
		t.Fatal(err)
	}
	inside.Start()
	defer inside.Close()
	outside := httptest.NewServer(http.RedirectHandler(inside.URL+"/shutdown", http.StatusFound))
	defer outside.Close()
	if got := HTTP(t.Context(), outside.URL, 5*time.Second, nil); visits.Load() != 0 || got.ConnectionResult != 0 {
		t.Errorf("%d requests at %s: %+v", visits.Load(), inside.URL, got)
	}
	if got := HTTP(t.Context(), inside.URL, 5*time.Second, nil); got.HTTPCode != 200 { // the operator may want it
		t.Errorf("%+v", got)
	}
}

// TestALongHeaderIsNotRead has a server answer with many short lines. A million of them, which are 9 MB, took 120 MB of
// memory, of the 256 that an agent has.
func TestALongHeaderIsNotRead(t *testing.T) {
	long := []byte("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n") // made beforehand, not within the probe's time
	for i := range 10_000 {
		long = fmt.Appendf(long, "X-%d: \r\n", i)
	}
	long = append(long, "\r\n"...)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = conn.Write(long) // the probe may have gone
	}))
	defer server.Close()
	if got := HTTP(t.Context(), server.URL, 5*time.Second, nil); got.ConnectionResult != 0 {
		t.Errorf("%+v", got)
	}
	got := Probe(t.Context(), Target{Kind: probe.ServiceHTTP, Address: server.URL})
	if got.Code != probe.CodeBadAnswer {
		t.Errorf("a watched service: %+v", got)
	}
}
