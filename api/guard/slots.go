package guard

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"netchecker/internal/tcpinfo"
)

const (
	// serverSlots and agentSlots are how many unauthenticated connections a listener reads from at a time. Each can
	// take 100 kB. An agent has more, since every TCP probe needs one.
	serverSlots, agentSlots = 128, 256
	// slotGrace is how long a connection keeps its slot in any case, so a flood drains at 5,000 connections a second.
	// A known address with few connections has grace instead, which is enough for a handshake between continents.
	slotGrace = 25 * time.Millisecond
	// A source earns creditStep more for each connection that authenticates, and an eviction takes one part in
	// creditDecay away. Slow agents behind one address would otherwise evict each other like a flood.
	creditStep, maxCredit, creditDecay = 20 * time.Millisecond, 2 * time.Second, 64
	// slotTime is when a connection counts as stalled although it only waits for the CPU.
	slotTime = 5 * time.Second
	// reclaimEvery is how often a listener looks for stalled connections while others are queued.
	reclaimEvery = 5 * time.Millisecond
)

// slots bound the memory of a listener's unauthenticated connections. Only those with a slot reach TLS and net/http.
// The others are queued without a goroutine or buffer, so agents that connect at once are delayed and not refused. The
// guard's mu guards all fields.
type slots struct {
	most int
	// held has the time at which each connection got its slot.
	held map[*conn]time.Time
	// queues are for unknown and known sources. They alternate, and turn is the index of the last one served.
	queues [2]fairQueue
	turn   int
	// changed gets a token when a connection is queued, or a slot is free for one.
	changed chan struct{}
}

func (s *slots) signal() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *slots) hasQueue() bool { return s.queues[0].sources.Len()+s.queues[1].sources.Len() > 0 }

func (s *slots) enqueue(c *conn) {
	if c.source.free > 0 {
		s.queues[1].push(c)
	} else {
		s.queues[0].push(c)
	}
	s.signal()
}

// next gives a free slot to a queued connection. It returns nil if either is lacking.
func (s *slots) next(now time.Time) *conn {
	if len(s.held) >= s.most {
		return nil
	}
	for range s.queues {
		s.turn = 1 - s.turn
		if c := s.queues[s.turn].pop(now); c != nil {
			s.held[c] = now
			return c
		}
	}
	return nil
}

func (s *slots) release(c *conn) {
	if delete(s.held, c); s.hasQueue() {
		s.signal()
	}
}

// victims returns the connections that must close for queued ones. Stalled connections may keep three quarters of the
// slots: the rest serves any number of clients that do not stall.
func (s *slots) victims(now time.Time) []*conn {
	type candidate struct {
		*conn
		age time.Duration
		// progress is 1 if a handler has the whole request.
		progress int
	}
	var stalled []candidate
	for c, since := range s.held {
		if age := now.Sub(since); c.source != nil && (age > slotTime || c.isStalled()) {
			stalled = append(stalled, candidate{conn: c, age: age})
			if c.working.Load() {
				stalled[len(stalled)-1].progress = 1
			}
		}
	}
	slices.SortFunc(stalled, func(a, b candidate) int {
		return cmp.Or(b.source.demand()-a.source.demand(), a.progress-b.progress, cmp.Compare(b.age, a.age))
	})
	var victims []*conn
	for _, c := range stalled[:max(0, len(stalled)-s.most*3/4)] {
		if c.age > c.source.grace() {
			victims = append(victims, c.conn)
		}
	}
	return victims
}

// demand is the score without the idle connections of agents, of which a NAT address has thousands.
func (s *source) demand() int { return s.score() - s.trusted.Len() }

// grace is how long a connection of the source keeps its slot in any case.
func (s *source) grace() time.Duration {
	if s.demand() <= 0 {
		return grace + s.credit
	}
	return slotGrace + s.credit
}

// isStalled reports whether a connection waits for its client or for a handler, and not for the CPU. mu is held.
func (c *conn) isStalled() bool {
	if c.wire.isReading.Load() && !c.busy && !c.working.Load() {
		return tcpinfo.Unread(c.Conn) == 0
	}
	return c.hasRequested // not busy, which net/http omits for a pipelined request
}

// Trust frees the connection of a request, whose context ctx is, from needing a slot: an agent has authenticated on it.
func Trust(ctx context.Context) {
	c := connOf(ctx)
	if c == nil || c.isTrusted.Load() {
		return
	}
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	c.relist(func() {
		c.isTrusted.Store(true)
		c.source.credit = min(c.source.credit+creditStep, maxCredit)
	})
	c.listener.slots.release(c)
}

// Detach discards the header of a request, and frees its slot until attach is called. It is for lasting responses that
// have their own limit.
func Detach(r *http.Request) (attach func()) {
	clear(r.Header)
	c := connOf(r.Context())
	if c == nil || c.isTrusted.Load() {
		return func() {}
	}
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	c.listener.slots.release(c)
	return func() {
		c.guard.mu.Lock()
		defer c.guard.mu.Unlock()
		if c.source != nil {
			c.listener.slots.held[c] = time.Now()
		}
	}
}
