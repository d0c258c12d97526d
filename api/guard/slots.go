package guard

import (
	"cmp"
	"container/list"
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
	// slotTime is when a connection counts as stalled although it only waits for the CPU.
	slotTime = 5 * time.Second
	// reclaimEvery is how often a listener looks for stalled connections while others are queued.
	reclaimEvery = 5 * time.Millisecond
)

// slots bound the memory of a listener's unauthenticated requests. Only connections with a slot reach TLS and net/http.
// The others are queued without a goroutine or buffer, so agents that connect at once are delayed and not refused. The
// guard's mu guards all fields.
type slots struct {
	most int
	held map[*conn]slot
	// trusted are the readable connections of agents, which need no slot.
	trusted list.List
	// unknownGrace also applies to all unknown sources, so that a flood gains little from many addresses.
	unknownGrace slotGrace
	// queues are for unknown and known sources. They alternate, and turn is the index of the last one served.
	queues [2]fairQueue
	turn   int
	// changed gets a token when a connection is queued, or a slot is free for one.
	changed chan struct{}
}

// slot has its own reference to the source, since it is held for a moment after an eviction.
type slot struct {
	source *source
	since  time.Time
}

func (s *slots) signal() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *slots) hasQueue() bool { return s.queues[0].sources.Len()+s.queues[1].sources.Len() > 0 }

// waiting returns all connections that next has yet to return.
func (s *slots) waiting() []*conn {
	conns := slices.AppendSeq(slices.Collect(s.queues[0].all), s.queues[1].all)
	for e := s.trusted.Front(); e != nil; e = e.Next() {
		conns = append(conns, e.Value.(*conn))
	}
	return conns
}

func (s *slots) enqueue(c *conn) {
	c.since = time.Now()
	switch {
	case c.isTrusted.Load():
		s.trusted.PushBack(c)
	case c.source.isKnown():
		s.queues[1].push(c)
	default:
		s.queues[0].push(c)
	}
	s.signal()
}

// next returns a connection that needs no slot or has got one, or nil. The last quarter of the slots is for sources
// that hold none, and the last eighth for known ones, so that they need not wait for a flood's grace to end.
func (s *slots) next(now time.Time) *conn {
	if first := s.trusted.Front(); first != nil {
		return s.trusted.Remove(first).(*conn)
	}
	free := s.most - len(s.held)
	reserved := [2]int{s.most / 8, 0}
	isEligible := func(from *source) bool { return free > s.most/4 || from.slots == 0 }
	for range s.queues {
		s.turn = 1 - s.turn
		if free <= reserved[s.turn] {
			continue
		}
		if c := s.queues[s.turn].pop(now, isEligible); c != nil {
			s.hold(c, now)
			return c
		}
	}
	return nil
}

func (s *slots) hold(c *conn, now time.Time) {
	s.held[c] = slot{c.source, now}
	c.source.slots++
}

func (s *slots) release(c *conn) {
	held, ok := s.held[c]
	if !ok {
		return
	}
	delete(s.held, c)
	held.source.slots--
	if s.hasQueue() {
		s.signal()
	}
}

// victims returns the connections that must close for queued ones: idle ones, and those that are stalled beyond their
// grace. The latter may keep half of the slots, since some answers do take long.
func (s *slots) victims(now time.Time) (idle, overdue []*conn) {
	for c, held := range s.held {
		age := now.Sub(held.since)
		switch {
		case c.source == nil: // evicted already
		case c.isIdleInSlot.Load() && now.Sub(c.since) > minGrace && c.isStalled():
			idle = append(idle, c)
		case age > slotTime, age > s.graceOf(c.source, now) && c.isStalled():
			overdue = append(overdue, c)
		}
	}
	progress := map[*conn]int{} // 1 if a handler has the whole request
	for _, c := range overdue {
		if c.working.Load() {
			progress[c] = 1
		}
	}
	slices.SortFunc(overdue, func(a, b *conn) int {
		return cmp.Or(b.source.demand()-a.source.demand(), progress[a]-progress[b],
			s.held[a].since.Compare(s.held[b].since))
	})
	return idle, overdue[:max(0, len(overdue)-s.most/2)]
}

func (s *slots) graceOf(from *source, now time.Time) time.Duration {
	if from.isKnown() {
		return from.grace.at(now)
	}
	return min(from.grace.at(now), s.unknownGrace.at(now))
}

// shortenGrace follows the eviction of an overdue connection. A source counts only once against the other unknown ones.
func (s *slots) shortenGrace(from *source, now time.Time) {
	if !from.isKnown() && from.grace.isWhole(now) {
		s.unknownGrace.shorten(now)
	}
	from.grace.shorten(now)
}

// demand is the score without the idle connections of agents, of which a NAT address has thousands.
func (s *source) demand() int { return s.score() - s.trusted.Len() }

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
		c.source.grace.lengthen()
		c.listener.slots.unknownGrace.lengthen()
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
			c.listener.slots.hold(c, time.Now())
		}
	}
}
