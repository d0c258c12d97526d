package guard

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// conn is a connection under guard.
type conn struct {
	net.Conn
	parkable
	guard *Guard
	moved atomic.Bool // whether bytes moved since a look at it
	// working says that the request has arrived and its handler is at it.
	working atomic.Bool

	// These are guarded by the guard's mu; source is nil once the connection is forgotten.
	source *source
	at     *list.Element
	busy   bool
	since  time.Time // when it became busy or idle
}

// list is the one of the source's lists that the connection is in.
func (c *conn) list() *list.List {
	if c.busy {
		return &c.source.busy
	}
	return &c.source.idle
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.readParked(b)
	if n == 0 && err == nil {
		n, err = c.Conn.Read(b)
	}
	if n > 0 {
		c.moved.Store(true)
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if n > 0 {
		c.moved.Store(true)
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	if c.step.Swap(inUse) == released && c.parking.park(c) {
		return nil
	}
	c.guard.mu.Lock()
	c.guard.drop(c)
	c.guard.mu.Unlock()
	return c.Conn.Close()
}

// abort closes a connection that had to go, at once and with what waits to be sent: a TLS farewell or a
// full send buffer must not keep the accepting goroutine.
func (c *conn) abort() {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // when that fails it closes the slow way
	}
	c.Conn.Close()
}

// connUnder is the guarded connection that c is, below TLS or not; nil when it is none.
func connUnder(c net.Conn) *conn {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = t.NetConn()
	}
	guarded, _ := c.(*conn)
	return guarded
}

// connKey is the key of a request's connection in its context.
type connKey struct{}

// withConn is a server's ConnContext hook.
func withConn(ctx context.Context, c net.Conn) context.Context {
	if guarded := connUnder(c); guarded != nil {
		return context.WithValue(ctx, connKey{}, guarded)
	}
	return ctx
}

// setWorking notes whether the handler of a request has all of it.
func setWorking(ctx context.Context, working bool) {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		c.working.Store(working)
	}
}

// working notes that handlers are at work: at once where a request has no body, else once Bodies has read it.
func working(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 {
			setWorking(r.Context(), true)
		}
		defer setWorking(r.Context(), false)
		next.ServeHTTP(w, r)
	})
}
