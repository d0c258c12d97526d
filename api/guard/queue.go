package guard

import (
	"cmp"
	"container/list"
	"slices"
	"time"

	"netchecker/internal/tcpinfo"
)

const (
	// maxUnread bounds what the kernel holds for queued connections, which counts against a container's memory. The TLS
	// ClientHellos or small updates of 10,000 agents fit.
	maxUnread = 20 << 20
	// trimEvery is how often that is checked, with a system call for each connection.
	trimEvery = 100 * time.Millisecond
	// longWait is when a queue begins to serve its oldest and newest connections alternately. In strict order an
	// overloaded server would serve only clients that have given up.
	longWait = time.Second
)

// trimQueue closes queued connections until at most limit bytes are unread, the fullest of the largest source first.
func (l *listener) trimQueue(limit int) {
	type entry struct {
		*conn
		demand, unread int
	}
	var queued []entry
	l.guard.mu.Lock()
	for i := range l.slots.queues {
		for c := range l.slots.queues[i].all {
			queued = append(queued, entry{conn: c, demand: c.source.demand()})
		}
	}
	l.guard.mu.Unlock()
	total := 0
	for i := range queued {
		queued[i].unread = tcpinfo.Unread(queued[i].Conn)
		total += queued[i].unread
	}
	if total <= limit {
		return
	}
	slices.SortFunc(queued, func(a, b entry) int { return cmp.Or(b.demand-a.demand, b.unread-a.unread) })
	for ; total > limit; queued = queued[1:] {
		total -= queued[0].unread
		l.guard.mu.Lock()
		l.guard.evict(queued[0].conn)
		l.guard.mu.Unlock()
		queued[0].abort()
	}
}

// fairQueue serves its sources in turn, and the connections of each in order. The zero value is empty.
type fairQueue struct {
	sources    list.List // of *list.List, of *conn
	bySource   map[*source]*list.Element
	tookNewest bool
}

func (q *fairQueue) push(c *conn) {
	if q.bySource == nil {
		q.bySource = map[*source]*list.Element{}
	}
	if q.bySource[c.source] == nil {
		q.bySource[c.source] = q.sources.PushBack(list.New())
	}
	c.queue, c.queuedAt = q, q.bySource[c.source].Value.(*list.List).PushBack(c)
}

// pop returns the next connection of a source that is eligible, or nil.
func (q *fairQueue) pop(now time.Time, isEligible func(*source) bool) *conn {
	first := q.sources.Front()
	for first != nil && !isEligible(front(first.Value.(*list.List)).source) {
		first = first.Next()
	}
	if first == nil {
		return nil
	}
	c := front(first.Value.(*list.List))
	newest := q.sources.Back().Value.(*list.List).Back().Value.(*conn)
	q.tookNewest = !q.tookNewest && now.Sub(c.since) > longWait && isEligible(newest.source)
	if q.tookNewest {
		c = newest
	} else {
		q.sources.MoveToBack(first)
	}
	q.remove(c)
	return c
}

func (q *fairQueue) remove(c *conn) {
	turn := q.bySource[c.source]
	conns := turn.Value.(*list.List)
	if conns.Remove(c.queuedAt); conns.Len() == 0 {
		q.sources.Remove(turn)
		delete(q.bySource, c.source)
	}
	c.queue, c.queuedAt = nil, nil
}

func (q *fairQueue) all(yield func(*conn) bool) {
	for turn := q.sources.Front(); turn != nil; turn = turn.Next() {
		for e := turn.Value.(*list.List).Front(); e != nil; e = e.Next() {
			if !yield(e.Value.(*conn)) {
				return
			}
		}
	}
}
