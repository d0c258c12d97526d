package reach

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"time"
)

// reply sends a text after the client's first bytes, and keeps the connection open.
func reply(text string) func(net.Conn) {
	return func(conn net.Conn) {
		if n, _ := conn.Read(make([]byte, 4096)); n > 0 {
			io.WriteString(conn, text)
			hold(conn)
		}
	}
}

func page(status int, body string) func(net.Conn) {
	return reply(fmt.Sprintf("HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body))
}

func TestFetch_ClassifiesAnswers(t *testing.T) {
	t.Parallel()
	const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"
	const events = chunked + "Content-Type: text/event-stream; charset=utf-8\r\n"
	timeout, foreign := Outcome{Failure: Timeout}, Outcome{Other, "the answer is not HTTP/1"}
	var group sync.WaitGroup
	for name, c := range map[string]struct {
		handle func(net.Conn)
		want   HTTP
	}{
		"complete":     {page(200, "hi"), HTTP{Status: 200, Bytes: 2}},
		"headers only": {reply(chunked + "\r\n"), HTTP{Outcome: timeout, Status: 200}},
		"one chunk":    {reply(chunked + "\r\n2\r\nhi\r\n"), HTTP{Status: 200, Bytes: 2, Body: Paused}},
		"no event":     {reply(events + "\r\n"), HTTP{Status: 200, Body: Paused}},
		"one event":    {reply(events + "\r\n2\r\nhi\r\n"), HTTP{Status: 200, Bytes: 2, Body: Continues}},
		"short of its length": {reply("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhi"),
			HTTP{Outcome: timeout, Status: 200, Bytes: 2}},
		"SSH":       {reply("SSH-2.0-x\r\n"), HTTP{Outcome: foreign, Speaks: "SSH"}},
		"TLS alert": {reply("\x15\x03\x03\x00\x02\x02\x50"), HTTP{Outcome: foreign, Speaks: OverTLS}},
		"gRPC": {reply("\x00\x00\x00\x04\x00\x00\x00\x00\x00"),
			HTTP{Outcome: foreign, Speaks: "HTTP/2 only (like gRPC)"}},
		"bad request":     {page(400, "no"), HTTP{Status: 400, Bytes: 2}},
		"default backend": {page(404, "default backend - 404"), HTTP{Status: 404, Bytes: 21, IsMisdirected: true}},
	} {
		addr := serve(t, c.handle)
		group.Go(func() {
			if got := fetchAt(t, "http", addr).HTTP; *got != c.want {
				t.Errorf("%s: got %+v, want %+v", name, *got, c.want)
			}
		})
	}
	group.Wait()
}

func TestFetch_EndsOnASlowEndlessStream(t *testing.T) {
	t.Parallel()
	addr := serve(t, func(conn net.Conn) {
		for _, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"); err == nil; time.Sleep(spacing) {
			_, err = io.WriteString(conn, "x")
		}
	})
	if h := fetchAt(t, "http", addr).HTTP; h.Failure != "" || h.Body != Continues {
		t.Errorf("got %+v", h)
	}
}

func TestFetch_RecognisesTheOtherScheme(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	closesOnHTTP := serve(t, func(conn net.Conn) { page(200, "")(tls.Server(conn, server.TLS)) })
	for _, addr := range []netip.AddrPort{addrOf(server.Listener), closesOnHTTP} {
		if h := fetchAt(t, "http", addr).HTTP; h.Speaks != OverTLS {
			t.Errorf("HTTP to TLS: %+v", h)
		}
	}
	if got := fetchAt(t, "https", serve(t, page(400, ""))).TLS; got.Speaks != PlainHTTP {
		t.Errorf("TLS to HTTP: %+v", got)
	}
	if got := fetchAt(t, "https", closesOnHTTP).TLS; !got.IsSelfSigned || got.Failure != "" {
		t.Errorf("TLS to TLS: %+v", got)
	}
}

func TestRun_FetchesFromEveryAddress(t *testing.T) {
	broken, other := serve(t, page(500, "")), serve(t, hold)
	request := Request{
		URL: "http://db/", FetchAll: true, Addrs: []netip.AddrPort{broken, other}, ConnectOnly: []netip.AddrPort{other},
	}
	for range MaxMore {
		request.More = append(request.More, serve(t, page(200, "")))
	}
	r := Prober{}.Run(t.Context(), request)
	if r.To(broken).HTTP.Status != 500 || r.To(other).HTTP != nil {
		t.Errorf("got %+v and %+v", r.To(broken).HTTP, r.To(other).HTTP)
	}
	for _, addr := range request.More {
		if h := r.To(addr).HTTP; h == nil || h.Status != 200 {
			t.Fatalf("%v: %+v", addr, h)
		}
	}
}

func TestRun_UsesAProxy(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	proxy := serve(t, func(conn net.Conn) {
		switch request, err := http.ReadRequest(bufio.NewReader(conn)); {
		case err != nil:
		case request.RequestURI == "example.com:443":
			io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
			page(201, "")(tls.Server(conn, server.TLS))
		case request.RequestURI == "http://db/x":
			io.WriteString(conn, "HTTP/1.1 502 X\r\n\r\n")
		default:
			io.WriteString(conn, "HTTP/1.1 407 X\r\n\r\n")
		}
	})
	for target, want := range map[string]int{"https://example.com/": 201, "http://db/x": 502, "https://db/": 407} {
		got := withoutDNS().Run(t.Context(), Request{URL: target, Proxy: proxy.String()}).Proxied
		if h := cmp.Or(got.Tunnel, got.HTTP); h == nil || h.Status != want {
			t.Errorf("%s: %+v, %+v", target, got, h)
		}
	}
}
