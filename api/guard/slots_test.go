package guard

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/internal/tcpinfo"
)

// slotServer has four slots, parks idle connections and answers each request with its path.
type slotServer struct {
	parkingServer
	// handshakes has the errors of TLS, and streams the contexts of requests for /stream.
	handshakes chan error
	streams    chan context.Context
}

func startSlots(t *testing.T, config *tls.Config) *slotServer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &slotServer{parkingServer{guard: New(1000, nil), addr: l.Addr().String()},
		make(chan error, 10), make(chan context.Context, 10)}
	s.guard.slots, s.guard.idleTime = 4, time.Hour
	s.Server = s.guard.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch ctx := r.Context(); r.URL.Path {
		case "/agent":
			Trust(ctx)
		case "/stream":
			defer Detach(r)()
			s.streams <- ctx
			<-ctx.Done()
		case "/wait":
			<-ctx.Done()
		}
		io.WriteString(w, r.URL.Path)
	}))
	s.ReadHeaderTimeout, s.ReadTimeout, s.IdleTimeout = time.Hour, time.Hour, time.Hour // only eviction frees a slot
	go s.Serve(s.guard.TLSListener(l, config, func(_ net.Addr, err error) { s.handshakes <- err }))
	t.Cleanup(func() { s.Close() })
	return s
}

// shortenGraces spares a test the first seconds of a flood.
func (s *slotServer) shortenGraces() {
	s.guard.mu.Lock()
	defer s.guard.mu.Unlock()
	for _, from := range s.guard.sources {
		from.grace = slotGrace{minGrace, time.Now()}
	}
}

func TestSlots_SilentAndIdleConnectionsNeedNone(t *testing.T) {
	s := startSlots(t, nil)
	var clients []parkingClient
	for range 20 {
		silent, idle := s.dial(t), s.dial(t)
		idle.exchange(t, requestFor("/a"), "/a")
		clients = append(clients, silent, idle)
	}
	for _, c := range clients {
		c.exchange(t, requestFor("/b"), "/b")
	}
}

// batchingConn sends what was written only at the next read, so that several TLS records arrive together.
type batchingConn struct {
	net.Conn
	batch *bufio.Writer
}

func (c batchingConn) Write(b []byte) (int, error) { return c.batch.Write(b) }

func (c batchingConn) Read(b []byte) (int, error) {
	c.batch.Flush()
	return c.Conn.Read(b)
}

func TestParking_LosesNoRequestThatTLSHasBuffered(t *testing.T) {
	model := httptest.NewTLSServer(nil) // for its certificate
	model.Close()
	raw := startSlots(t, model.TLS).dial(t)
	secure := tls.Client(batchingConn{raw, bufio.NewWriter(raw)}, &tls.Config{InsecureSkipVerify: true})
	c, second := parkingClient{secure, bufio.NewReader(secure)}, requestFor("/second")
	for cut := range len(second) + 1 {
		io.WriteString(c, requestFor("/agent"))
		c.exchange(t, second[:cut], "/agent")
		c.exchange(t, second[cut:], "/second")
	}
}

func TestSlots_AFloodFromTheSameAddressEvictsOnlyItself(t *testing.T) {
	for name, text := range map[string]string{
		"header":     post,
		"body":       post + "Host: a\r\nContent-Length: 9\r\n\r\n",
		"large body": post + "Host: a\r\nContent-Length: 9999999\r\n\r\n",
		"handler":    "POST /wait HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n",
		"pipelined":  requestFor("/") + requestFor("/wait"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startSlots(t, nil)
			agent := s.dial(t)
			agent.exchange(t, requestFor("/agent"), "/agent")
			io.WriteString(s.dial(t), requestFor("/stream"))
			stream := <-s.streams
			s.shortenGraces()
			for range 10 {
				io.WriteString(s.dial(t), text)
			}
			s.dial(t).exchange(t, requestFor("/new"), "/new")
			agent.exchange(t, requestFor("/agent"), "/agent")
			for end := time.Now().Add(time.Minute); s.guard.Stats().Open > 4+2 && time.Now().Before(end); {
				time.Sleep(time.Millisecond) // the new connection may have overtaken some
			}
			if open := s.guard.Stats().Open; open > 4+2 || stream.Err() != nil {
				t.Errorf("%d connections are open; stream: %v", open, stream.Err())
			}
		})
	}
}

// queueFrom queues a connection from an address that ends in host.
func queueFrom(l *listener, host byte) *conn {
	return queueConn(l, addressed{from: &net.TCPAddr{IP: net.IP{192, 0, 2, host}}})
}

func queueConn(l *listener, raw net.Conn) *conn {
	c := l.guard.admit(raw, l)
	l.slots.enqueue(c)
	return c
}

type addressed struct {
	net.Conn
	from net.Addr
}

func (a addressed) RemoteAddr() net.Addr { return a.from }

// idleListener has no socket, and knows the addresses that end in 100 or more.
func idleListener(most int) *listener {
	known := func(a netip.Addr) bool { return a.As4()[3] >= 100 }
	return &listener{guard: New(24_000, known), slots: slots{most: most, held: map[*conn]slot{}}}
}

func TestSlots_SourcesTakeTurns(t *testing.T) {
	l := idleListener(10)
	for _, host := range []byte{1, 1, 1, 2, 3, 100, 100} {
		queueFrom(l, host)
	}
	var got []byte
	for l.slots.hasQueue() {
		got = append(got, l.slots.next(time.Now()).source.addr.As4()[3])
	}
	if want := []byte{100, 1, 100, 2, 3, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSlots_Victims(t *testing.T) {
	for name, c := range map[string]struct {
		hosts   []byte
		stalled int
		after   time.Duration
		want    []int
	}{
		"the oldest of the largest source": {[]byte{1, 2, 2, 2}, 4, 2 * maxGrace, []int{1}},
		"none that is new":                 {[]byte{1, 2, 2, 2}, 4, maxGrace, nil},
		"none while others make progress":  {[]byte{1, 1, 1, 1}, 3, 2 * maxGrace, nil},
		"none that waits for the CPU":      {[]byte{1, 1, 1, 1}, 0, 2 * maxGrace, nil},
		"any in the end":                   {[]byte{1, 1, 1, 1}, 0, 2 * slotTime, []int{0}},
		"no distant peer":                  {[]byte{100, 101, 102, 103}, 4, maxGrace, nil},
		"a stranger before a peer":         {[]byte{100, 100, 100, 1}, 4, 2 * maxGrace, []int{3}},
	} {
		l, now := idleListener(6), time.Now()
		var conns []*conn
		for i, host := range c.hosts {
			conns = append(conns, queueFrom(l, host))
			l.slots.next(now.Add(time.Duration(i))).wire.isReading.Store(i < c.stalled)
		}
		var got []int
		_, overdue := l.slots.victims(now.Add(c.after))
		for _, v := range overdue {
			got = append(got, slices.Index(conns, v))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTLSListener_BoundsFieldsAndHandshakes(t *testing.T) {
	model := httptest.NewTLSServer(nil) // for its certificate
	model.Close()
	s := startSlots(t, model.TLS)
	wantAnswer := func(c parkingClient, text, want string) {
		t.Helper()
		io.WriteString(c, text)
		if got, _ := io.ReadAll(c.answers); !strings.Contains(string(got), want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	secure := tls.Client(s.dial(t), &tls.Config{InsecureSkipVerify: true})
	c := parkingClient{secure, bufio.NewReader(secure)}
	for range 3 { // more bytes than a handshake may have
		c.exchange(t, post+"Host: "+strings.Repeat("a", maxHandshake/2)+"\r\n\r\n", "/")
	}
	wantAnswer(c, post+fields(maxFields+1), "400 Bad Request")

	wantAnswer(s.dial(t), requestFor("/"), "HTTP request to an HTTPS server")
	<-s.handshakes
	long := slices.Repeat([]string{"protocol"}, maxHandshake/8)
	tls.Client(s.dial(t), &tls.Config{InsecureSkipVerify: true, NextProtos: long}).Handshake()
	if err := <-s.handshakes; !errors.Is(err, errLongHandshake) {
		t.Errorf("long handshake: %v", err)
	}
}

func TestTrimQueue_ClosesTheFullestConnections(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()
	l, s := idleListener(0), parkingServer{addr: inner.Addr().String()}
	sizes := map[*conn]int{}
	for _, size := range []int{100, 9000, 200, 8000} {
		s.dial(t).Write(make([]byte, size))
		raw, err := inner.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		for end := time.Now().Add(time.Minute); tcpinfo.Unread(raw) < size && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		sizes[queueConn(l, raw)] = size
	}
	l.trimQueue(1000)
	for c, size := range sizes {
		if isQueued := c.queue != nil; isQueued != (size < 1000) {
			t.Errorf("with %d bytes unread, queued: %v", size, isQueued)
		}
	}
}

func TestSlots_ALongQueueAlsoServesTheNewest(t *testing.T) {
	l := idleListener(10)
	conns := []*conn{queueFrom(l, 1), queueFrom(l, 1), queueFrom(l, 1), queueFrom(l, 1)}
	for _, want := range []int{3, 0, 2, 1} {
		if got := slices.Index(conns, l.slots.next(time.Now().Add(2*longWait))); got != want {
			t.Errorf("got connection %d, want %d", got, want)
		}
	}
}

func TestSlots_AgentsLengthenTheGraceAndAFloodShortensIt(t *testing.T) {
	l := idleListener(10)
	flooding, other, now := queueFrom(l, 1).source, queueFrom(l, 2).source, time.Now()
	want := func(when string, from *source, after, grace time.Duration) {
		t.Helper()
		if got := l.slots.graceOf(from, now.Add(after)); got != grace {
			t.Errorf("%s: %v, want %v", when, got, grace)
		}
	}
	want("at first", flooding, 0, maxGrace)
	for range 100 {
		l.slots.shortenGrace(flooding, now)
	}
	want("in a flood", flooding, 0, minGrace)
	want("beside a flood", other, 0, maxGrace-maxGrace/graceDecay)
	want("after a flood", flooding, 2*graceMemory, maxGrace)
	for range 100 {
		Trust(withConn(t.Context(), queueFrom(l, 1)))
	}
	want("after agents", flooding, 0, maxGrace)
}
