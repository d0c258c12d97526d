package guard_test

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/api/guard"
)

// pipeServer is a server with its real limits, on connections in memory. An agent authenticates with its body.
type pipeServer struct {
	guard  *guard.Guard
	peers  guard.Peers
	tls    *tls.Config
	conns  chan net.Conn
	closed chan struct{}
}

func startPipes(t *testing.T, hasTLS bool) *pipeServer {
	s := &pipeServer{conns: make(chan net.Conn), closed: make(chan struct{})}
	if hasTLS {
		s.tls = selfSigned(t)
	}
	s.guard = guard.ForPeers(&s.peers)
	server := s.guard.Server(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); string(body) == "agent" {
			time.Sleep(50 * time.Millisecond) // a busy server
			guard.Trust(r.Context())
		}
	}))
	go server.Serve(s.guard.TLSListener(s, s.tls, func(net.Addr, error) {}))
	t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Minute) // for goroutines that sleep
	})
	return s
}

// selfSigned returns a configuration for both ends. It has no session tickets, which would block a pipe.
func selfSigned(t *testing.T) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{
		Certificates:     []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}},
		CurvePreferences: []tls.CurveID{tls.X25519}, InsecureSkipVerify: true, SessionTicketsDisabled: true,
	}
}

func (s *pipeServer) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *pipeServer) Close() error {
	close(s.closed)
	return nil
}

func (s *pipeServer) Addr() net.Addr { return &net.TCPAddr{} }

// pipeEnd delays each write.
type pipeEnd struct {
	net.Conn
	remote netip.Addr
	delay  time.Duration
}

func (p pipeEnd) RemoteAddr() net.Addr { return &net.TCPAddr{IP: p.remote.AsSlice()} }

func (p pipeEnd) Write(b []byte) (int, error) {
	time.Sleep(p.delay)
	return p.Conn.Write(b)
}

func (s *pipeServer) dial(t *testing.T, from netip.Addr, delay time.Duration) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	s.conns <- pipeEnd{Conn: server, remote: from}
	if s.tls != nil {
		return tls.Client(pipeEnd{Conn: client, delay: delay}, s.tls)
	}
	return pipeEnd{Conn: client, delay: delay}
}

const postHeader = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n"

// burst makes one request on each of n new connections, which stay open, and wants all answered.
func (s *pipeServer) burst(t *testing.T, n int, from func(int) netip.Addr, delay time.Duration, body string) {
	t.Helper()
	var clients sync.WaitGroup
	var failed atomic.Int32
	for i := range n {
		c := s.dial(t, from(i), delay)
		clients.Go(func() {
			io.WriteString(c, postHeader)
			io.WriteString(c, body)
			if answer, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || answer.StatusCode != 200 {
				failed.Add(1)
			}
		})
	}
	if clients.Wait(); failed.Load() > 0 {
		t.Errorf("%d of %d clients got no answer", failed.Load(), n)
	}
}

func ownAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}) }

func oneAddress(int) netip.Addr { return netip.MustParseAddr("192.0.2.1") }

func listedAddress(int) netip.Addr { return netip.MustParseAddr("192.0.2.2") }

func TestListener_ServesAgentsThatStartTogether(t *testing.T) {
	const near, far = 60 * time.Millisecond, 600 * time.Millisecond
	for name, c := range map[string]struct {
		agents int
		from   func(int) netip.Addr
		delay  time.Duration
		hasTLS bool
		body   string
	}{
		"unlisted":               {2000, ownAddress, near, false, "agent"},
		"one listed address":     {2000, listedAddress, near, false, "agent"},
		"one distant address":    {500, oneAddress, far, false, "agent"},
		"not authenticated":      {500, oneAddress, near, false, "other"},
		"TLS, distant":           {300, ownAddress, far, true, "agent"},
		"TLS, one address":       {300, oneAddress, near, true, "agent"},
		"TLS, not authenticated": {300, ownAddress, near, true, "other"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startPipes(t, c.hasTLS)
				s.peers.List([]netip.Addr{listedAddress(0)})
				s.burst(t, min(c.agents, s.guard.MaxConns()), c.from, c.delay, c.body)
				if evicted := s.guard.Stats().Evicted; evicted > 0 {
					t.Errorf("%d connections were evicted", evicted)
				}
			})
		})
	}
}

// flood begins requests whose body never arrives.
func (s *pipeServer) flood(t *testing.T, n int, from func(int) netip.Addr) {
	for i := range n {
		go io.WriteString(s.dial(t, from(i), 0), postHeader)
	}
	synctest.Wait()
}

func TestListener_ServesDistantAgentsBesideAFlood(t *testing.T) {
	for name, c := range map[string]struct{ flood, agents func(int) netip.Addr }{
		"from one address":    {oneAddress, ownAddress},
		"from many addresses": {ownAddress, listedAddress},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startPipes(t, false)
				s.peers.List([]netip.Addr{listedAddress(0)})
				s.flood(t, 2000, c.flood)
				if s.burst(t, 1, c.agents, 0, "agent"); s.guard.Stats().Evicted > 0 {
					t.Error("the first agent had to wait for an eviction")
				}
				time.Sleep(3 * time.Second)
				if evicted := s.guard.Stats().Evicted; evicted < 300 {
					t.Errorf("%d evictions: the flood has kept its grace", evicted)
				}
				s.burst(t, 300, c.agents, 300*time.Millisecond, "agent")
			})
		})
	}
}

func TestListener_ClosesASilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := startPipes(t, false).dial(t, oneAddress(0), 0).Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("read: %v, want EOF", err)
		}
	})
}

func TestCloseWrite_EndsAnAnswerWithoutAReset(t *testing.T) {
	for name, config := range map[string]*tls.Config{"plain": nil, "TLS": selfSigned(t)} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		g := guard.New(10, nil)
		server := g.Server(http.HandlerFunc(done))
		go server.Serve(g.TLSListener(l, config, func(net.Addr, error) {}))
		defer server.Close()
		raw := dial(t, l.Addr().String(), "")
		c := raw
		if config != nil {
			c = tls.Client(raw, config)
		}
		io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+strings.Repeat("a", 30_000)+"\r\n\r\n")
		if answer, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 431") {
			t.Errorf("%s: answer %.20q, then %v", name, answer, err)
		}
		if _, err := raw.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("%s: the socket ends with %v, want EOF", name, err)
		}
	}
}
