package guard

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"time"
)

// parkingServer answers each request with its path, and parks every idle connection.
type parkingServer struct {
	*http.Server
	guard *Guard
	addr  string
	// ended gets a value when net/http has let go of a connection.
	ended chan struct{}
}

func startParking(t *testing.T, idle time.Duration) *parkingServer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &parkingServer{guard: New(10, nil), addr: l.Addr().String(), ended: make(chan struct{}, 1000)}
	s.guard.idleTime = idle
	s.Server = s.guard.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.URL.Path)
	}))
	s.ConnState = func(c net.Conn, state http.ConnState) {
		if s.guard.changed(c, state); state == http.StateClosed {
			s.ended <- struct{}{}
		}
	}
	go s.Serve(s.guard.Listener(l))
	t.Cleanup(func() { s.Close() })
	return s
}

// parkingClient is one connection.
type parkingClient struct {
	net.Conn
	answers *bufio.Reader
}

func (s *parkingServer) dial(t *testing.T) parkingClient {
	t.Helper()
	c, err := net.Dial("tcp", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	return parkingClient{c, bufio.NewReader(c)}
}

func requestFor(path string) string {
	return "GET " + path + " HTTP/1.1\r\nHost: a\r\nAccept: b\r\n\r\n"
}

// exchange sends text, and expects the answer for a path.
func (c parkingClient) exchange(t *testing.T, text, path string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	answer, err := http.ReadResponse(c.answers, nil)
	if err != nil {
		t.Fatalf("after %q: %v", text, err)
	}
	if body, _ := io.ReadAll(answer.Body); string(body) != path {
		t.Fatalf("after %q: answer %d %q, want %q", text, answer.StatusCode, body, path)
	}
}

func (c parkingClient) awaitEnd(t *testing.T) {
	t.Helper()
	if _, err := c.answers.ReadByte(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read: %v, want the end of the connection", err)
	}
}

func TestParking_AnIdleConnectionLeavesNetHTTPAndStaysOpen(t *testing.T) {
	s := startParking(t, time.Hour)
	c := s.dial(t)
	for _, path := range []string{"/a", "/b", "/c"} {
		c.exchange(t, requestFor(path), path)
		<-s.ended
		if open := s.guard.Stats().Open; open != 1 {
			t.Fatalf("%d connections are open, want 1", open)
		}
	}
	if err := s.Shutdown(context.Background()); err != nil {
		t.Fatal(err)
	}
	c.awaitEnd(t)
	if open := s.guard.Stats().Open; open != 0 {
		t.Errorf("%d connections are open after the shutdown", open)
	}
}

func TestParking_LosesNoByteOfAPipelinedRequest(t *testing.T) {
	c, second := startParking(t, time.Hour).dial(t), requestFor("/second")
	for cut := range len(second) + 1 {
		c.exchange(t, requestFor("/first")+second[:cut], "/first")
		c.exchange(t, second[cut:], "/second")
	}
}

func TestParking_KeepsTheIdleTimeout(t *testing.T) {
	c := startParking(t, time.Millisecond).dial(t)
	c.exchange(t, requestFor("/a"), "/a")
	c.awaitEnd(t)
}
