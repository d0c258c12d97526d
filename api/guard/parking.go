package guard

import (
	"errors"
	"io"
	"os"
	"time"

	"netchecker/internal/tcpinfo"
)

// park keeps a connection without a slot, goroutine or buffer until bytes arrive, and closes it after timeout. net/http
// would keep 25 kB for it.
func (l *listener) park(c *conn, timeout time.Duration) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	l.slots.release(c)
	if l.isClosed || c.source == nil {
		l.guard.drop(c)
		c.Conn.Close()
		return
	}
	if !c.hasRequested && tcpinfo.Unread(c.Conn) > 0 { // a new connection often comes with its request
		l.slots.enqueue(c)
		return
	}
	l.lastTicket++
	ticket := l.lastTicket
	l.parked[ticket] = c
	c.ticket, c.hasRequested = ticket, false
	c.timeout = time.AfterFunc(timeout, func() { c.Close() })
	if !l.poller.watch(c.Conn, ticket) {
		l.goroutines.Go(func() {
			c.wire.readAhead()
			l.wake(ticket)
		})
	}
}

// wake queues a parked connection that has become readable.
func (l *listener) wake(ticket int32) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	if c := l.parked[ticket]; c != nil && c.unpark() {
		l.slots.enqueue(c)
	}
}

// unpark ends the wait of a connection. It returns false if that was not parked or has timed out. mu is held.
func (c *conn) unpark() bool {
	if c.timeout == nil {
		return false
	}
	isInTime := c.timeout.Stop()
	c.timeout = nil
	delete(c.listener.parked, c.ticket)
	return isInTime
}

// readIdle is Read when net/http has answered all that it has read. If the connection may be parked, it returns EOF, so
// that net/http lets go of it. The next request then appears to come on a new one.
func (c *conn) readIdle(b []byte) (int, error) {
	// TLS keeps buffers, which only a slot bounds.
	if !c.isTrusted.Load() && (c.tls != nil || c.guard.parksOnlyAgents) {
		c.isIdleInSlot.Store(true)
		defer c.isIdleInSlot.Store(false)
		return c.stream().Read(b)
	}
	c.wire.isPaused = true
	n, err := c.stream().Read(b) // TLS may have buffered the next request
	c.wire.isPaused = false
	if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	c.wantsParking.Store(true)
	return 0, io.EOF
}

// takeBack parks a connection that net/http has closed because of readIdle.
func (c *conn) takeBack() {
	if c.wantsParking.Swap(false) {
		c.fields = fieldCounter{}
		c.answered.Store(0)
		_ = c.SetDeadline(time.Time{}) // it fails on a closed connection
		c.listener.park(c, c.guard.idleTime)
	}
}

// growStack leaves the goroutine with the stack that a request needs. Deep in the handler, each of several doublings
// would have to adjust dozens of frames. Argument and result only keep the compiler from dropping the array.
//
//go:noinline
func growStack(i byte) byte {
	var frame [10 << 10]byte
	frame[i] = 1
	return frame[0]
}
