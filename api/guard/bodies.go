package guard

import (
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// ErrNoRoom says that there is no room for a body now.
var ErrNoRoom = errors.New("body: too many bytes of bodies under way, try again")

// ErrTooSlow says that a body did not arrive in time, or broke off.
var ErrTooSlow = errors.New("body: not complete in time")

// bodyStep is the first buffer of a body whose length nobody vouches for, and bodyGrowth by how much it
// may exceed what has arrived: a stranger's claim of a length costs nothing.
const (
	bodyStep   = 512
	bodyGrowth = 4
	// knownStep is the first buffer of a body from a known address: rows of 10,000 paths fit.
	knownStep = 32 << 10
	// spareBits bounds the size of a buffer that is used again. The full updates of 5,000 nodes fit.
	spareBits = 17
	// refuseTime is how long what is left of a refused body may take.
	refuseTime = time.Second
)

// Bodies bounds the bytes of request bodies being read. Memory is taken as bytes arrive. Once half of the
// room is used a source address gets no more than its share, an eighth of the room where it is known and
// a thirty-second where it is not, and strangers together never get more than three quarters. Any
// goroutine may use it.
type Bodies struct {
	most int64
	time time.Duration
	// spare has buffers of signed bodies, by the number of bits in their size.
	spare [spareBits + 1]sync.Pool

	mu        sync.Mutex // guards everything below
	used      int64
	strangers int64
	bySource  map[netip.Addr]int64
}

// NewBodies returns a budget of most bytes, where a body may take limit to arrive.
func NewBodies(most int64, limit time.Duration) *Bodies {
	return &Bodies{most: most, time: limit, bySource: map[netip.Addr]int64{}}
}

// Sender says whose body is read.
type Sender struct {
	// Known is whether the sender's address is a peer's, or the sender has proven who they are.
	Known bool
	// Length is the length that a verified signature names; 0 where there is none, and the header is but a claim.
	Length int64
}

// Read reads the body of a request, of at most most bytes. The caller calls done when it needs the body
// no more. The deadline is the connection's own: a chunked body that trickles or never ends is cut however
// the client keeps the connection busy. Errors are ErrNoRoom, ErrTooSlow, *http.MaxBytesError or the connection's.
func (b *Bodies) Read(
	w http.ResponseWriter, r *http.Request, most int64, s Sender,
) (body []byte, done func(), err error) {
	if r.ContentLength > most {
		return nil, nil, &http.MaxBytesError{Limit: most}
	}
	control := http.NewResponseController(w)
	// A writer without deadlines is a recorder in a test: nothing can stall there.
	_ = control.SetReadDeadline(time.Now().Add(b.time))
	h := &holding{bodies: b, source: SourceOf(r), known: s.Known}
	defer func() {
		if err != nil {
			h.give()
		}
	}()
	size := int64(bodyStep)
	switch { // one more, so that the end is read in the same round
	case s.Length > 0:
		size = min(s.Length, most) + 1
	case s.Known && r.ContentLength > 0:
		size = min(r.ContentLength+1, knownStep)
	}
	if !h.take(size) {
		return nil, nil, ErrNoRoom
	}
	from, buf := http.MaxBytesReader(w, r.Body, most), h.firstBuffer(size, s)
	for {
		n, err := from.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			// After an error the deadline stays: what net/http then drains of the body must end, too.
			_ = control.SetReadDeadline(time.Time{})
			noteBodyRead(r.Context())
			return buf, h.give, nil
		}
		if err != nil {
			return nil, nil, bodyError(err)
		}
		if len(buf) < cap(buf) {
			continue
		}
		more := min(int64(cap(buf))*(bodyGrowth-1), max(most+1-int64(cap(buf)), bodyStep))
		if left := r.ContentLength + 1 - int64(cap(buf)); left > 0 {
			more = min(more, left)
		}
		if !h.take(more) {
			return nil, nil, ErrNoRoom
		}
		buf = append(make([]byte, 0, int64(cap(buf))+more), buf...)
	}
}

// SourceOf is the address that a request comes from; the zero Addr where it has none, as in tests.
func SourceOf(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return from.Addr().Unmap().WithZone("")
}

// Refuse gives what is left of a body that nobody will read a moment to arrive, so that the client can
// read the answer: net/http drains it, and who sends none would keep the connection for long.
func Refuse(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(refuseTime)) // see Read about the error
}

func bodyError(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return ErrTooSlow
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) { // the sender gave up first
		return fmt.Errorf("%w: %w", ErrTooSlow, err)
	}
	return fmt.Errorf("body: %w", err)
}

// holding is what one body holds of the budget.
type holding struct {
	// buffer goes back to Bodies.spare.
	buffer *[]byte
	bodies *Bodies
	source netip.Addr
	known  bool
	bytes  int64
}

func (h *holding) take(n int64) bool {
	b := h.bodies
	b.mu.Lock()
	defer b.mu.Unlock()
	share := b.most / 32
	if h.known {
		share = b.most / 8
	}
	switch {
	case b.used+n > b.most,
		!h.known && b.strangers+n > b.most*3/4,
		b.used+n > b.most/2 && b.bySource[h.source]+n > share:
		return false
	}
	h.bytes += n
	h.add(n)
	return true
}

// add books bytes; mu is held.
func (h *holding) add(n int64) {
	b := h.bodies
	b.used += n
	if !h.known {
		b.strangers += n
	}
	if b.bySource[h.source] += n; b.bySource[h.source] == 0 {
		delete(b.bySource, h.source)
	}
}

func (h *holding) give() {
	if h.buffer != nil {
		h.bodies.spare[bits.Len(uint(len(*h.buffer)))].Put(h.buffer)
		h.buffer = nil
	}
	h.bodies.mu.Lock()
	defer h.bodies.mu.Unlock()
	h.add(-h.bytes)
	h.bytes = 0
}

// Used is how many bytes are held now.
func (b *Bodies) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// firstBuffer returns an empty buffer of a size. Those of signed bodies are used again, since a thousand arrive in a
// second. They take up to twice their size.
func (h *holding) firstBuffer(size int64, s Sender) []byte {
	class := bits.Len64(uint64(size))
	if s.Length == 0 || class > spareBits {
		return make([]byte, 0, size)
	}
	if h.buffer, _ = h.bodies.spare[class].Get().(*[]byte); h.buffer == nil {
		h.buffer = new(make([]byte, 1<<class-1))
	}
	return (*h.buffer)[:0:size]
}
