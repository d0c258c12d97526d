//go:build load

package attack

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// TestBytesSlowReadersKeepNobodyOut asks for large answers again and again over connections that nobody reads:
// Prometheus, an operator and a page are served all the while.
func TestBytesSlowReadersKeepNobodyOut(t *testing.T) {
	s := startServer(t, "secret", seeds()...)
	startAgents(t, "secret", s)
	allOK(t, s)
	for _, path := range []string{"/metrics", "/api/v1/matrix?state=all", "/api/v1/events"} {
		neverRead(t, s.host, stranger(0), path, 300)
	}
	time.Sleep(2 * time.Second) // until the buffers are full
	for range 2 {
		for _, path := range []string{"/metrics", "/api/v1/matrix?format=text", "/api/v1/agents/"} {
			await(t, "GET "+path, func() (bool, string) { // who is told to try again, does
				status, text := fetch(s.url + path)
				return status == 200, fmt.Sprintf("%d %.200s", status, text)
			})
		}
		await(t, "the stream of events begins", func() (bool, string) {
			first := firstEvent(t, s.url)
			return strings.HasPrefix(first, "id: "), first
		})
	}
	agentsGoOn(t, s, 2)
}

// neverRead keeps connections from an address, each with many requests for a path, and reads no answer.
func neverRead(t *testing.T, host string, from netip.Addr, path string, conns int) {
	t.Helper()
	requests := strings.Repeat("GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n", 400)
	redial(t, host, from, conns, func(c net.Conn, _ bool) {
		if c == nil {
			return
		}
		c.(*net.TCPConn).SetReadBuffer(1)    // the kernel makes it the least that there is
		for err := error(nil); err == nil; { // until the server or the test's end closes it
			_, err = io.WriteString(c, requests)
		}
	})
}

// firstEvent is the first line of a new stream of events.
func firstEvent(t *testing.T, url string) string {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	io.WriteString(conn, "GET /api/v1/events HTTP/1.0\r\n\r\n")
	text := make([]byte, 0, 4096)
	for !strings.Contains(string(text), "event:") {
		n, err := conn.Read(text[len(text):cap(text)])
		if err != nil || len(text)+n == cap(text) {
			break
		}
		text = text[:len(text)+n]
	}
	_, body, _ := strings.Cut(string(text), "\r\n\r\n")
	return body
}
