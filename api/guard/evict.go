package guard

import "time"

const (
	// knownShare and unknownShare are the weight that an ordinary source holds. An agent has two connections to a
	// server, and a few more during a fault.
	knownShare, unknownShare = 8, 4
	// usualWeight is that of a short header and the start of its body, which net/http reads together.
	usualWeight = 2
	// knownGrace and unknownGrace are how long the first request of an ordinary source is safe from new connections.
	// Those wait instead, so that agents that start together do not evict each other. The first is enough for a
	// handshake between continents. The second is short, since a flood from many addresses gets it too.
	knownGrace, unknownGrace = 2 * time.Second, 250 * time.Millisecond
	// answerGrace is what remains of a grace once the handler has returned, for the answer to leave.
	answerGrace = 100 * time.Millisecond
	// roomPoll is how often a connection that waits looks for room.
	roomPoll = 2 * time.Millisecond
)

// makeRoom evicts or waits until strangers are within their limit, after c was accepted (isNew) or has gained weight.
// It returns false if c itself has to close.
func (c *conn) makeRoom(isNew bool) bool {
	for {
		victim, mustWait := c.nextEviction(isNew)
		switch {
		case victim == c:
			c.reset()
			return false
		case victim != nil:
			victim.reset() // without mu, since it waits for the goroutine that reads
		case !mustWait:
			return true
		case c.listener.isClosed.Load():
			return false
		default:
			time.Sleep(roomPoll)
		}
	}
}

// nextEviction is one step of makeRoom. The caller resets the victim, which counts as evicted already.
func (c *conn) nextEviction(isNew bool) (victim *conn, mustWait bool) {
	g := c.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.state == evicted {
		return c, false
	}
	// An eviction frees no memory at once: net/http keeps a request for 500 ms if its body was not read. Long headers
	// from many addresses would so use up the room that the backlog waits for. Refusing them costs no such time.
	isCongested := g.closingWeight > g.maxWeight/4
	if isCongested && !c.isKnown && c.weight > usualWeight {
		c.evict()
		return c, false
	}

	// Accepted connections get some more room, or those of a burst would evict each other as they read.
	limit := g.maxWeight
	if !isNew {
		limit += g.maxWeight / 4
	}
	if g.weight <= limit {
		return nil, false
	}

	// A source above its share never waits, since its connections would fill the backlog for all.
	if isCongested && c.excess() > 0 {
		c.evict()
		return c, false
	}
	if g.closingWeight > g.maxWeight/2 {
		return nil, true
	}

	now := time.Now()
	var worst candidate
	for e := g.strangers.Front(); e != nil; e = e.Next() {
		other := e.Value.(*conn)
		if isNew && other == c {
			continue
		}
		next := other.asCandidate(now)
		if worst.conn == nil || next.goesBefore(worst) {
			worst = next
		}
	}
	if worst.conn == nil {
		return nil, false
	}
	if isNew && worst.hasGrace {
		return nil, true
	}
	worst.evict()
	return worst.conn, false
}

// evict counts a connection as evicted. It also cancels the request, since net/http does not notice a reset while a
// body is unread. The caller holds mu.
func (c *conn) evict() {
	c.setState(evicted)
	c.guard.evicted++
	if c.cancel != nil {
		c.cancel()
	}
}

// excess is the weight that the connection's source holds above its share. The caller holds mu.
func (c *conn) excess() int {
	share := unknownShare
	if c.isKnown {
		share = knownShare
	}
	return max(0, c.guard.bySource[c.source]-share)
}

// candidate is a connection that could be evicted.
type candidate struct {
	*conn
	sourceExcess int
	hasGrace     bool
}

func (c *conn) asCandidate(now time.Time) candidate {
	excess := c.excess()
	return candidate{c, excess, excess == 0 && now.Before(c.graceEnd)}
}

// goesBefore reports whether a is evicted before b, although b is older.
func (a candidate) goesBefore(b candidate) bool {
	switch {
	case a.sourceExcess != b.sourceExcess:
		return a.sourceExcess > b.sourceExcess
	case a.hasGrace != b.hasGrace:
		return b.hasGrace
	case a.isKnown != b.isKnown:
		return b.isKnown
	default:
		return b.isWorking && !a.isWorking
	}
}
