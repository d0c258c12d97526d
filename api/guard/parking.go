package guard

import (
	"io"
	"sync/atomic"
	"time"
)

// parkFrom is the number of open connections from which a server parks the idle ones.
const parkFrom = 1000

// park takes an idle connection back from net/http, which keeps 25 kB of stack and buffers for each. To net/http it
// has ended, and its next request comes on a new one. park waits for that until the deadline that net/http has set. It
// returns false if the listener is closed.
func (l *listener) park(c *conn) bool {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	if l.isClosed {
		return false
	}
	c.isParked.Store(true)
	l.goroutines.Go(func() {
		_, err := c.stream().Read(c.first[:])
		if c.isParked.Store(false); err != nil {
			c.Close()
			return
		}
		c.hasFirst = true
		l.pass(accepted{conn: c})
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
