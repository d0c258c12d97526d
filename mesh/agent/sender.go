package agent

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Source is the row of which a Sender makes updates.
type Source interface {
	// Columns returns all columns in the order of mesh.DestID.Compare. The result is used until the update is encoded.
	Columns() []mesh.Change
	// Details returns at most so many details of each kind, in the same order.
	Details(most int) ([]mesh.DestDetail, []mesh.DestHeardDetail)
}

// Sender makes the updates for one server, and says when they are due. It keeps the changes that the server has not
// acknowledged, until a full update is cheaper, so nothing queues up while a server is away. One update is under way at
// a time: Next is followed by Acked, Unconfirmed or Failed. It belongs to one goroutine.
type Sender struct {
	schedule
	// base is the last update that the server acknowledged since the last full one was made, else 0.
	base uint64
	// needsFull says that the next update is a full one. Changes are not kept meanwhile.
	needsFull bool
	// pending are the changes of updates that failed and those since the last was made, oldest first.
	pending []mesh.Change
	totals  totals
	// outcomes have, in place of their age, how long after created they ended.
	outcomes []mesh.Outcome
	counter  counter
	created  time.Time
	// usual and usualChanges are how many outcomes and changes were pending at the last update.
	usual, usualChanges int
	details             int // as many as the server allows
	// underWay is the number of the update that is not answered yet, 0 for none; carried are its changes.
	underWay uint64
	carried  []mesh.Change
}

// totals are sums over all columns of a row.
type totals struct {
	digest                      uint64
	columns, outgoing, incoming int
}

// add counts a column in, or with sign -1 out.
func (t *totals) add(c *mesh.Change, sign int) {
	t.digest += uint64(sign) * c.Digest()
	if c.Cell.States != 0 {
		t.columns += sign
	}
	outgoing, incoming := c.Trouble()
	if outgoing {
		t.outgoing += sign
	}
	if incoming {
		t.incoming += sign
	}
}

// NewSender returns the sender of the agent with an ID to a server that knows nothing of it, in a mesh of so many
// nodes.
func NewSender(now time.Time, id uint64, nodes int) *Sender {
	return &Sender{schedule: newSchedule(now, id, nodes), needsFull: true, created: now,
		details: mesh.DetailsFor(mesh.Networks * nodes)}
}

// Change records that a column has changed from old. A new state may bring the next update forward.
func (s *Sender) Change(now time.Time, old, current mesh.Change) {
	if isNews(&old, &current) {
		s.Changed(now)
	}
	if s.needsFull {
		return
	}
	s.totals.add(&old, -1)
	s.totals.add(&current, +1)
	if s.pending == nil {
		s.pending = slices.Grow(s.pending, s.usualChanges+s.usualChanges/8)
	}
	s.pending = append(s.pending, current)
	if len(s.pending) > max(manyChanges, s.totals.columns/2) {
		s.StartOver()
	}
}

// isNews reports whether a column has a new state. That a rarer kind of probe was heard, or no longer lately, is none.
func isNews(old, current *mesh.Change) bool {
	_, wasMissing := old.Trouble()
	_, isMissing := current.Trouble()
	return hasNewState(old.Cell, current.Cell) || old.Heard != current.Heard && (wasMissing || isMissing)
}

// hasNewState disregards the first success of a rarer kind of probe on a path that is ok. In a large mesh, those go on
// for hours after each start.
func hasNewState(old, current mesh.Cell) bool {
	for _, k := range probe.AllKinds() {
		was, is := old.ProbeState(k), current.ProbeState(k)
		isFirstSuccess := was == probe.Unknown && is == probe.OK && old.State() == probe.OK
		if was != is && !isFirstSuccess {
			return true
		}
	}
	return false
}

// manyChanges is the number of pending changes from which a full update may be cheaper than a delta.
const manyChanges = 1024

// StartOver makes the next update a full one.
func (s *Sender) StartOver() { s.needsFull, s.pending, s.carried = true, nil, nil }

// Outcome records a probe that ended at a moment, which is not before that of the last one. Next sets its age.
func (s *Sender) Outcome(at time.Time, o mesh.Outcome) {
	switch len(s.outcomes) {
	case 0:
		s.outcomes = slices.Grow(s.outcomes, s.usual+s.usual/8)
	case mesh.MaxOutcomes:
		s.outcomes = slices.Delete(s.outcomes, 0, mesh.MaxOutcomes/4) // many at once, since the rest must move
	}
	o.Age = at.Sub(s.created)
	s.outcomes = append(s.outcomes, o)
	if o.Requested {
		s.Hurry(at)
	}
}

// Next returns the update to send now. head.Sequence must be above 0 and above that of the last one. head.Interval is
// set unless the caller has done so.
func (s *Sender) Next(now time.Time, head mesh.Row, row Source) *mesh.Update {
	if s.needsFull {
		s.base, s.needsFull = 0, false
	}
	u := &mesh.Update{Head: head, Base: s.base}
	if u.Head.Interval == 0 {
		u.Head.Interval = s.pace().Latest
	}
	if u.IsFull() {
		u.Changes, s.totals, s.carried = row.Columns(), totals{}, nil
		for i := range u.Changes {
			s.totals.add(&u.Changes[i], +1)
		}
	} else {
		u.Changes, s.carried = s.pending, s.pending
	}
	u.Digest, u.Troubled = s.totals.digest, max(s.totals.outgoing, s.totals.incoming)
	u.Details, u.HeardDetails = row.Details(s.details)
	u.Outcomes, s.usual, s.usualChanges = s.votes(now), len(s.outcomes), len(s.pending)
	u.Tally = s.takeTally(now, head.Sequence)
	s.pending, s.outcomes, s.underWay = nil, nil, head.Sequence
	s.begin(now)
	if u.Head.Interval > mesh.MinRowInterval { // the least is that of an agent that stops
		u.Head.Rest = s.rest
	}
	return u
}

// votes returns the outcomes that a server counts, with their ages: of the regular udp probes only the newest. It
// overwrites the others.
func (s *Sender) votes(now time.Time) []mesh.Outcome {
	elapsed, first, sampled := now.Sub(s.created), len(s.outcomes), 0
	for _, o := range slices.Backward(s.outcomes) {
		if o.Kind == probe.UDP && !o.Requested {
			if sampled++; sampled > mesh.SampleSize {
				continue
			}
		}
		if o.Age = max(elapsed-o.Age, 0); o.Age <= mesh.MaxOutcomeAge {
			first--
			s.outcomes[first] = o
		}
	}
	return s.outcomes[first:]
}

// Acked records the server's answer to the update that was under way.
func (s *Sender) Acked(now time.Time, ack mesh.Ack) {
	s.granted, s.details = ack.Pace(), mesh.MaxDetails
	if ack.Details > 0 {
		s.details = min(ack.Details, mesh.MaxDetails)
	}
	wasFull := s.base == 0
	switch {
	case ack.Full:
		s.StartOver()
	case ack.Sequence == s.underWay:
		s.base = s.underWay
	default: // the answer to a copy
		s.restore()
	}
	s.underWay, s.carried = 0, nil
	s.end(now, ack.MayRest && !ack.Full, 0)
	if ack.Full && !wasFull {
		s.Hurry(now)
	}
}

// Unconfirmed records an answer that may not be the server's. The next update is a full one, which needs no base, and
// the pace stays as it is.
func (s *Sender) Unconfirmed(now time.Time) {
	s.StartOver()
	s.underWay = 0
	s.end(now, false, 0)
}

// Failed records that the update that was under way got no acknowledgement. Its changes go with the next one, its
// outcomes and tally are dropped. retryAfter is how long the server asked to be left alone, or 0.
func (s *Sender) Failed(now time.Time, retryAfter time.Duration) {
	s.restore()
	s.underWay, s.carried = 0, nil
	s.end(now, false, retryAfter)
}

// Restarted records that the update that was under way met a server that has lost the row.
func (s *Sender) Restarted(now time.Time) {
	s.StartOver()
	s.Failed(now, 0)
	s.Hurry(now)
}

// restore makes the changes of the last update pending again.
func (s *Sender) restore() {
	if s.base == 0 {
		s.StartOver()
	}
	s.pending = slices.Concat(s.carried, s.pending)
}

// Fork returns a sender for another address of the same server. It goes on with deltas: every row that a server has of
// this run from the base on differs from the present one only in the changes that are pending.
func (s *Sender) Fork() *Sender {
	fork := *s
	fork.pending, fork.outcomes, fork.counter = slices.Clone(s.pending), nil, counter{}
	if fork.underWay != 0 {
		fork.restore()
		fork.underWay, fork.carried = 0, nil
	}
	return &fork
}
