package guard

import (
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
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
		errors: make(chan error, 1), closed: make(chan struct{}), parked: map[int32]*conn{},
		slots: slots{most: g.slots, held: map[*conn]slot{}, changed: make(chan struct{}, 1)},
	}
	if _, hasSockets := inner.(syscall.Conn); hasSockets {
		var err error
		if l.poller, err = newPoller(); err != nil {
			l.errors <- err
		}
		l.goroutines.Go(func() { l.poller.run(l.wake) })
	}
	l.goroutines.Go(l.acceptAll)
	return l
}

// listener decides when net/http gets a connection. A connection is parked until it is readable, queued until it has a
// slot, served until its requests are answered, and then parked again.
type listener struct {
	net.Listener
	guard           *Guard
	tls             *tls.Config
	handshakeFailed func(net.Addr, error)
	poller          poller
	errors          chan error
	closed          chan struct{}
	goroutines      sync.WaitGroup
	// reclaimed and trimmed belong to Accept, which one goroutine calls.
	reclaimed, trimmed time.Time

	// These are guarded by the guard's mu.
	slots slots
	// parked has the connections by the ticket under which the poller reports them.
	parked     map[int32]*conn
	lastTicket int32
	isClosed   bool
}

// acceptAll keeps the kernel's backlog empty, since one source could fill that for all.
func (l *listener) acceptAll() {
	for {
		raw, err := l.Listener.Accept()
		if err == nil {
			l.park(l.guard.admit(raw, l), headerTime)
			continue
		}
		select {
		case l.errors <- err:
		case <-l.closed:
			return
		}
	}
}

// Accept returns a readable connection that has a slot or needs none.
func (l *listener) Accept() (net.Conn, error) {
	for {
		now := time.Now()
		c, hasQueue := l.dequeue(now)
		if hasQueue && now.Sub(l.trimmed) >= trimEvery {
			l.trimQueue(maxUnread)
			l.trimmed = time.Now()
		}
		if c != nil {
			return c, nil
		}
		var retry <-chan time.Time
		if hasQueue {
			l.reclaim(now)
			retry = time.After(reclaimEvery)
		}
		select {
		case err := <-l.errors:
			return nil, err
		case <-l.closed:
			return nil, net.ErrClosed
		case <-l.slots.changed:
		case <-retry:
		}
	}
}

// dequeue returns the next connection for net/http, or nil.
func (l *listener) dequeue(now time.Time) (c *conn, hasQueue bool) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	c = l.slots.next(now)
	if c != nil && l.tls != nil && c.tls == nil {
		c.tls = tls.Server(&c.wire, l.tls)
	}
	return c, l.slots.hasQueue()
}

// reclaim closes connections for queued ones. Their slots are free only when net/http has let go of them.
func (l *listener) reclaim(now time.Time) {
	if now.Sub(l.reclaimed) < reclaimEvery {
		return
	}
	l.reclaimed = now
	l.guard.mu.Lock()
	idle, overdue := l.slots.victims(now)
	for _, c := range overdue {
		l.slots.shortenGrace(c.source, now)
		l.guard.evict(c)
	}
	l.guard.mu.Unlock()
	for _, c := range idle {
		c.Conn.Close() // no reset, which could discard its last answer
	}
	for _, c := range overdue {
		c.abort()
	}
}

// Close closes the listener, and the connections that net/http does not have.
func (l *listener) Close() error {
	l.guard.mu.Lock()
	if !l.isClosed {
		l.isClosed = true
		close(l.closed)
	}
	for _, c := range slices.AppendSeq(l.slots.waiting(), maps.Values(l.parked)) {
		l.guard.drop(c)
		c.Conn.Close()
	}
	l.guard.mu.Unlock()
	err := l.Listener.Close()
	l.poller.close()
	l.goroutines.Wait()
	return err
}
