package guard

import (
	"container/list"
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// RawListener returns l with only its connections bounded, for other protocols than HTTP.
func (g *Guard) RawListener(l net.Listener) net.Listener { return &rawListener{l, g} }

type rawListener struct {
	net.Listener
	guard *Guard
}

// Accept implements net.Listener.
func (l *rawListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.guard.admit(c, nil), nil
}

// Listener returns the listener for a Server. It also bounds header fields and unauthenticated connections.
func (g *Guard) Listener(l net.Listener) net.Listener { return g.TLSListener(l, nil, nil) }

// TLSListener is Listener with TLS, unless config is nil. The guard must decrypt to count header fields. It passes the
// errors of handshakes to failed.
func (g *Guard) TLSListener(inner net.Listener, config *tls.Config, failed func(net.Addr, error)) net.Listener {
	l := &listener{
		Listener: inner, guard: g, tls: config, handshakeFailed: failed,
		ready: make(chan accepted), closed: make(chan struct{}),
		slots: slots{most: g.slots, held: map[*conn]time.Time{}, changed: make(chan struct{}, 1)},
	}
	l.goroutines.Go(l.acceptAll)
	return l
}

// listener decides when net/http gets a connection.
type listener struct {
	net.Listener
	guard           *Guard
	tls             *tls.Config
	handshakeFailed func(net.Addr, error)
	// ready has the errors of the inner listener, and parked connections on which a request has begun.
	ready      chan accepted
	closed     chan struct{}
	goroutines sync.WaitGroup
	// reclaimed and trimmed belong to Accept, which one goroutine calls.
	reclaimed, trimmed time.Time

	// These are guarded by the guard's mu.
	slots    slots
	isClosed bool
}

type accepted struct {
	conn net.Conn
	err  error
}

// acceptAll keeps the kernel's backlog empty, since one source could fill that for all.
func (l *listener) acceptAll() {
	for {
		c, err := l.Listener.Accept()
		if err == nil {
			l.guard.admit(c, l)
		} else if !l.pass(accepted{err: err}) {
			return
		}
	}
}

// pass hands a connection to Accept. It closes it, and returns false, if the listener is closed.
func (l *listener) pass(a accepted) bool {
	select {
	case l.ready <- a:
		return true
	case <-l.closed:
	}
	if a.conn != nil {
		a.conn.Close()
	}
	return false
}

// Accept returns a new connection that has got a slot, or a parked one on which a request has begun.
func (l *listener) Accept() (net.Conn, error) {
	for {
		now := time.Now()
		c, hasQueue := l.dequeue(now)
		if hasQueue && now.Sub(l.trimmed) >= trimEvery {
			l.trimQueue(maxUnread)
			l.trimmed = time.Now()
		}
		if c != nil {
			if l.tls != nil {
				c.tls = tls.Server(&c.wire, l.tls)
			}
			return c, nil
		}
		var retry <-chan time.Time
		if hasQueue {
			retry = time.After(reclaimEvery)
		}
		select {
		case a := <-l.ready:
			return a.conn, a.err
		case <-l.closed:
			return nil, net.ErrClosed
		case <-l.slots.changed:
		case <-retry:
		}
	}
}

// dequeue returns the next queued connection if there is a slot for it, and otherwise closes stalled ones. Their slots
// are free only when net/http has let go of them.
func (l *listener) dequeue(now time.Time) (c *conn, hasQueue bool) {
	var victims []*conn
	l.guard.mu.Lock()
	c, hasQueue = l.slots.next(now), l.slots.hasQueue()
	if c == nil && hasQueue && now.Sub(l.reclaimed) >= reclaimEvery {
		l.reclaimed, victims = now, l.slots.victims(now)
	}
	for _, v := range victims {
		l.guard.evict(v)
	}
	l.guard.mu.Unlock()
	for _, v := range victims {
		v.abort()
	}
	return c, hasQueue
}

// Close closes the listener, and the connections that net/http does not have.
func (l *listener) Close() error {
	l.guard.mu.Lock()
	if !l.isClosed {
		l.isClosed = true
		close(l.closed)
	}
	l.guard.mu.Unlock()
	err := l.Listener.Close()
	l.closeIf(func(c *conn) bool { return c.isParked.Load() })
	l.goroutines.Wait()
	l.closeIf(func(c *conn) bool { return c.queue != nil })
	return err
}

// closeIf closes some of the listener's idle connections.
func (l *listener) closeIf(matches func(*conn) bool) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	var conns []*conn
	for _, s := range l.guard.sources {
		for _, idle := range []*list.List{&s.idle, &s.trusted} {
			for e := idle.Front(); e != nil; e = e.Next() {
				if c := e.Value.(*conn); c.listener == l && matches(c) {
					conns = append(conns, c)
				}
			}
		}
	}
	for _, c := range conns {
		l.guard.drop(c)
		c.Conn.Close()
	}
}
