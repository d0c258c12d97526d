package reach

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func addrOf(l net.Listener) netip.AddrPort { return netip.MustParseAddrPort(l.Addr().String()) }

// serve handles each connection to a new port of the loopback.
func serve(t *testing.T, handle func(net.Conn)) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return addrOf(l)
}

func hold(conn net.Conn) { io.Copy(io.Discard, conn) }

// withoutDNS finds only the names of /etc/hosts.
func withoutDNS() Prober {
	return Prober{Resolver: &net.Resolver{PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, net.ErrClosed
		}}}
}

func fetchAt(t *testing.T, scheme string, addr netip.AddrPort) *Result {
	request := Request{Port: addr.Port(), Addrs: []netip.AddrPort{addr}, URL: fmt.Sprintf("%s://%v/", scheme, addr)}
	return Prober{}.Run(t.Context(), request)
}

func TestRequest_SurvivesTheKubeletsExpansion(t *testing.T) {
	word := Request{URL: "http://web/$(HOME)"}.Encode()
	got, err := DecodeRequest(word)
	if strings.Contains(word, "$") || err != nil || got.URL != "http://web/$(HOME)" {
		t.Errorf("%s gives %+v, %v", word, got, err)
	}
	for _, bad := range []string{"!", "e30", Request{Addrs: make([]netip.AddrPort, MaxAddrs+1)}.Encode()} {
		if _, err := DecodeRequest(bad); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestRun_TellsOpenRefusedAndClosedApart(t *testing.T) {
	open, closing := serve(t, hold), serve(t, func(net.Conn) {})
	refusing := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), open.Port())
	r := Prober{}.Run(t.Context(), Request{Addrs: []netip.AddrPort{open, closing, refusing}})
	if c := r.To(open); c.Opened != attempts || c.ClosedAtOnce != 0 || !c.EndsInPod {
		t.Errorf("open port: %+v", c)
	}
	if c := r.To(closing); c.Opened != attempts || c.ClosedAtOnce == 0 {
		t.Errorf("port that closes at once: %+v", c)
	}
	if c := r.To(refusing); c.Opened != 0 || c.Failure != Refused {
		t.Errorf("closed port: %+v", c)
	}
}

func TestRun_ConnectsToWhatTheNameResolvesTo(t *testing.T) {
	open := serve(t, hold)
	r := withoutDNS().Run(t.Context(), Request{Host: "localhost", Port: open.Port(), IPv4: true})
	if len(r.Connections) != 1 || r.To(open) == nil || r.To(open).Opened != attempts {
		t.Errorf("connections: %+v", r.Connections)
	}
	if r.Control.Failure == "" {
		t.Errorf("the control resolves without a name server: %+v", r.Control)
	}
}

func TestRun_ChecksTheCertificatesName(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	addr := addrOf(server.Listener)
	if r := fetchAt(t, "https", addr); r.TLS.Failure != "" || r.HTTP.Status != http.StatusNotFound {
		t.Errorf("right name: %+v, %+v", r.TLS, r.HTTP)
	}
	url := fmt.Sprintf("https://localhost:%d/", addr.Port())
	r := withoutDNS().Run(t.Context(), Request{Host: "localhost", Port: addr.Port(), IPv4: true, URL: url})
	if r.TLS.Failure != BadCertificate || r.HTTP != nil {
		t.Errorf("other name: %+v, %+v", r.TLS, r.HTTP)
	}
}

func TestCheckCertificate_RefusesOneOutsideItsTime(t *testing.T) {
	now := time.Now()
	leaf := &x509.Certificate{DNSNames: []string{"web"}, NotBefore: now, NotAfter: now.Add(time.Hour)}
	for offset, isValid := range map[time.Duration]bool{-time.Minute: false, time.Minute: true, 2 * time.Hour: false} {
		if err := checkCertificate(leaf, "web", now.Add(offset)); (err == nil) != isValid {
			t.Errorf("after %v: %v", offset, err)
		}
	}
}

func TestRun_EndsOnEndlessAndHostileAnswers(t *testing.T) {
	endless := func(head, rest string) func(net.Conn) {
		return func(conn net.Conn) {
			conn.Read(make([]byte, 4096))
			for _, err := io.WriteString(conn, head); err == nil; {
				_, err = io.WriteString(conn, strings.Repeat(rest, 100))
			}
		}
	}
	for name, c := range map[string]struct {
		scheme string
		handle func(net.Conn)
		isOK   bool
	}{
		"body":            {"http", endless("HTTP/1.1 200 OK\r\n\r\n", "x"), true},
		"headers":         {"http", endless("HTTP/1.1 200 OK\r\n", "A: b\r\n"), false},
		"early responses": {"http", endless("", "HTTP/1.1 103 Early Hints\r\n\r\n"), false},
		"escapes":         {"http", endless("", "\x1b[2J\xff"), false},
		"no TLS":          {"https", endless("", "\x1b[2J\xff"), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := fetchAt(t, c.scheme, serve(t, c.handle))
			var outcome Outcome
			if r.HTTP != nil {
				outcome = r.HTTP.Outcome
			} else {
				outcome = r.TLS.Outcome
			}
			if (outcome.Failure == "") != c.isOK || outcome.Failure == Timeout || len(outcome.Detail) > 2*maxDetail {
				t.Errorf("got %+v", outcome)
			}
		})
	}
}
