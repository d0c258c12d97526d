package guard

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// parkFrom is the number of open connections from which a server parks the idle ones.
const parkFrom = 1000

// parking is a listener that takes idle connections back from net/http, which keeps 25 kB of stack and buffers for
// each. To net/http a parked connection has ended, and its next request comes on a new one.
type parking struct {
	*listener
	ready   chan accepted
	closed  chan struct{}
	waiting sync.WaitGroup
	// isClosed is guarded by the guard's mu.
	isClosed bool
}

type accepted struct {
	conn net.Conn
	err  error
}

func newParking(l *listener) *parking {
	p := &parking{listener: l, ready: make(chan accepted), closed: make(chan struct{})}
	p.waiting.Go(func() {
		for {
			c, err := l.Accept()
			if err == nil {
				c.(*conn).parking = p
			}
			if !p.pass(accepted{c, err}) {
				return
			}
		}
	})
	return p
}

// pass hands a connection to Accept. It closes it, and returns false, if the listener is closed.
func (p *parking) pass(a accepted) bool {
	select {
	case p.ready <- a:
		return true
	case <-p.closed:
	}
	if a.conn != nil {
		a.conn.Close()
	}
	return false
}

// Accept returns a new connection, or a parked one on which a request has begun.
func (p *parking) Accept() (net.Conn, error) {
	select {
	case a := <-p.ready:
		return a.conn, a.err
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close closes the listener and the parked connections.
func (p *parking) Close() error {
	p.guard.mu.Lock()
	if !p.isClosed {
		p.isClosed = true
		close(p.closed)
	}
	for _, s := range p.guard.sources {
		for e := s.idle.Front(); e != nil; e = e.Next() {
			if c := e.Value.(*conn); c.isParked.Load() && c.parking == p {
				c.Conn.Close()
			}
		}
	}
	p.guard.mu.Unlock()
	err := p.listener.Close()
	p.waiting.Wait()
	return err
}

// park waits for the next request of a connection, until the deadline that net/http has set. It returns false if the
// listener is closed.
func (p *parking) park(c *conn) bool {
	p.guard.mu.Lock()
	defer p.guard.mu.Unlock()
	if p.isClosed {
		return false
	}
	c.isParked.Store(true)
	p.waiting.Go(func() {
		_, err := c.Conn.Read(c.first[:])
		if c.isParked.Store(false); err != nil {
			c.Close()
			return
		}
		c.hasFirst = true
		p.pass(accepted{conn: c})
	})
	return true
}

// The steps by which net/http lets go of a connection.
const (
	inUse int32 = iota
	// answered is after a request. net/http then sets one deadline, and reads unless it has more requests buffered.
	answered
	awaitsRequest
	// released is after that read was told that the connection has ended.
	released
)

// parkable is a connection's part in parking.
type parkable struct {
	parking  *parking // nil if it is never parked
	step     atomic.Int32
	isParked atomic.Bool
	// emptyBuffer is the size of a read into an empty buffer, as the first is.
	emptyBuffer int
	// first is the byte that ended the parking.
	first    [1]byte
	hasFirst bool
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	if !c.step.CompareAndSwap(answered, awaitsRequest) {
		c.step.Store(inUse)
	}
	return c.Conn.SetReadDeadline(t)
}

// readParked answers the read that begins a parking, and the one after it. For others it returns neither bytes nor an
// error.
func (p *parkable) readParked(b []byte) (int, error) {
	if p.emptyBuffer == 0 {
		p.emptyBuffer = len(b)
	}
	switch {
	case p.hasFirst && len(b) > 0:
		b[0], p.hasFirst = p.first[0], false
		growStack(b[0])
		return 1, nil
	case p.step.Swap(inUse) == awaitsRequest && len(b) == p.emptyBuffer:
		p.step.Store(released)
		return 0, io.EOF
	}
	return 0, nil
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
