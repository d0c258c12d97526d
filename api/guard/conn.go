package guard

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// conn is a connection under guard.
type conn struct {
	net.Conn
	guard    *Guard
	listener *listener // nil unless it carries HTTP
	wire     wire
	tls      *tls.Conn   // nil without TLS
	moved    atomic.Bool // whether bytes moved since a look at it
	// working says that the request has arrived and its handler is at it.
	working atomic.Bool
	// isTrusted is set once an agent has authenticated on it. It changes under the guard's mu.
	isTrusted atomic.Bool
	// answered counts the requests that net/http has finished since it got the connection.
	answered atomic.Int64
	// These are the two outcomes of readIdle.
	wantsParking, isIdleInSlot atomic.Bool

	// These belong to Read. rejected is the error after which it reads no more.
	fields       fieldCounter
	hasHandshake bool
	rejected     error

	// These are guarded by the guard's mu; source is nil once the connection is forgotten.
	source       *source
	at           *list.Element
	busy         bool
	hasRequested bool      // whether it has been busy since net/http got it
	since        time.Time // when it became busy, idle or queued
	// timeout is nil unless it is parked, under ticket.
	timeout *time.Timer
	ticket  int32
	// queue is nil unless it waits for a slot.
	queue    *fairQueue
	queuedAt *list.Element
	// cancel ends the context of its requests.
	cancel context.CancelFunc
}

// list is the one of the source's lists that the connection is in.
func (c *conn) list() *list.List {
	if c.busy {
		return &c.source.busy
	}
	if c.isTrusted.Load() {
		return &c.source.trusted
	}
	return &c.source.idle
}

// relist makes a change that may move the connection to another list; mu is held.
func (c *conn) relist(change func()) {
	if c.source == nil {
		return
	}
	c.list().Remove(c.at)
	change()
	c.at = c.list().PushBack(c)
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (n int, err error) {
	if c.tls != nil && !c.hasHandshake {
		c.hasHandshake, c.rejected = true, c.handshake()
	}
	if c.rejected != nil {
		return 0, c.rejected
	}
	if c.fields.requests == 0 && c.isTrusted.Load() {
		growStack(0)
	}
	if answered := c.answered.Load(); answered > 0 && c.fields.endsAfter(answered) {
		n, err = c.readIdle(b)
	} else {
		n, err = c.stream().Read(b)
	}
	if n > 0 {
		c.moved.Store(true)
	}
	if c.listener != nil {
		if n, c.rejected = c.fields.scan(b[:n]); c.rejected != nil {
			return n, c.rejected
		}
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.stream().Write(b)
	if n > 0 {
		c.moved.Store(true)
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	if c.wantsParking.Load() {
		return nil
	}
	err := c.stream().Close() // first, since TLS may wait for a client that does not read
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	c.guard.drop(c)
	if c.listener != nil {
		c.listener.slots.release(c)
	}
	return err
}

// CloseWrite half-closes the connection, so that a client reads a whole answer before the unread rest of its request
// causes a reset.
func (c *conn) CloseWrite() error {
	if c.tls != nil {
		if err := c.tls.CloseWrite(); err != nil {
			return err
		}
	}
	if socket, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return socket.CloseWrite()
	}
	return errors.ErrUnsupported
}

// abort closes a connection that had to go, at once and with what waits to be sent: a TLS farewell or a
// full send buffer must not keep the accepting goroutine.
func (c *conn) abort() {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // when that fails it closes the slow way
	}
	c.Conn.Close()
}

// connKey is the key of a request's connection in its context.
type connKey struct{}

// withConn is a server's ConnContext hook. The context ends at an eviction, which net/http does not notice while a
// body is unread.
func withConn(ctx context.Context, nc net.Conn) context.Context {
	c, ok := nc.(*conn)
	if !ok {
		return ctx
	}
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	ctx, c.cancel = context.WithCancel(ctx)
	return context.WithValue(ctx, connKey{}, c)
}

// connOf returns the connection of a request's context; nil without a guard.
func connOf(ctx context.Context) *conn {
	c, _ := ctx.Value(connKey{}).(*conn)
	return c
}

// setWorking notes whether the handler of a request has all of it.
func setWorking(ctx context.Context, working bool) {
	if c := connOf(ctx); c != nil {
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
