package echo

import (
	"iter"
	"time"
)

// table holds the senders, those of the roster apart from strangers. Either list forgets its least recent when it is
// full: whoever holds a key of ours can make up senders without end, and must not make us forget one that fell silent.
type table struct {
	rows             map[senderKey]*sender
	known, strangers ranks
	// limit bounds each list; that of the roster has room for homes more.
	limit, homes int
}

// ranks are senders in order, the most recent first.
type ranks struct {
	first, last *sender
	count       int
}

// senderKey names a row: an agent with addresses of both families asks over each for itself.
type senderKey struct {
	id uint64
	v6 bool
}

func newTable(limit int) table { return table{rows: make(map[senderKey]*sender), limit: limit} }

// get returns the row of a sender, new if need be, and makes it the most recent of its list.
func (t *table) get(key senderKey, isKnown bool, now time.Duration) *sender {
	to, limit := &t.strangers, t.limit
	if isKnown {
		to, limit = &t.known, t.limit+t.homes
	}
	s := t.rows[key]
	switch {
	case s == nil:
		s = &sender{key: key, last: now}
		t.rows[key] = s
	case s == to.first:
		return s
	default:
		s.in.remove(s)
	}
	if to.count >= limit {
		delete(t.rows, to.last.key)
		to.remove(to.last)
	}
	to.add(s)
	return s
}

// all are the senders, first those of the roster.
func (t *table) all() iter.Seq[*sender] {
	return func(yield func(*sender) bool) {
		for _, list := range [...]*ranks{&t.known, &t.strangers} {
			for s := list.first; s != nil; s = s.next {
				if !yield(s) {
					return
				}
			}
		}
	}
}

func (r *ranks) add(s *sender) {
	s.in, s.prev, s.next = r, nil, r.first
	if r.first != nil {
		r.first.prev = s
	} else {
		r.last = s
	}
	r.first = s
	r.count++
}

func (r *ranks) remove(s *sender) {
	if s.prev != nil {
		s.prev.next = s.next
	} else {
		r.first = s.next
	}
	if s.next != nil {
		s.next.prev = s.prev
	} else {
		r.last = s.prev
	}
	r.count--
}
