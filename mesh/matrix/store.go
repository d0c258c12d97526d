package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Apply takes in an update that arrived at now, directly (via is "") or relayed by the agent that via names. One that
// is older than the stored row is refused. One of another run of the agent is taken if that run started later, or if
// the stored row is stale. A delta needs the row that it is based on, or the error is ErrNoBase. ErrNoRoom is for
// agents beyond what the roster has room for.
//
// inSync reports whether the stored row now has the digest of the update; if not, the agent should send a full one.
func (m *Matrix) Apply(u *mesh.Update, via string, now time.Time) (inSync bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.entries[u.Head.Source.Key]
	if !u.IsFull() && (old == nil || !old.isOfRun(&u.Head.Source) || old.row.Sequence < u.Base) {
		return false, mesh.ErrNoBase
	}
	e, err := m.admit(&u.Head, old, via, now)
	if err != nil {
		return false, err
	}
	stateAt := func(slot int) byte { return m.draft.now.states[slot] } // the draft is in the CPU's cache
	m.changed = m.slots.ofChanges(m.changed[:0], u)
	if u.IsFull() {
		m.replaceCells(e, u)
	} else if len(u.Changes) > 0 || e.cells.states.size != len(m.slots.ids) {
		m.changeCells(e, u)
	} else {
		stateAt = e.cells.statesAt
	}
	m.probed = m.slots.ofOutcomes(m.probed[:0], u)
	e.outcomes = m.merger.next(old, u, now, m.probed, len(m.slots.ids))
	e.outcomes.readStates(stateAt)
	m.cacheLocalStates(e)
	m.storeTrips(&e.cells, u)
	m.storeDetails(e, u, m.detailRoom(old))
	m.count(e, u)
	m.store(old, e)
	return e.cells.digest == u.Digest, nil
}

// cacheLocalStates caches the states of an agent's own node, which each view and each round of diagnosis read.
func (m *Matrix) cacheLocalStates(e *entry) {
	states, family := &e.cells.states, mesh.IPv4
	if states.cached != [mesh.Networks]exception{} {
		return
	}
	if !e.row.Source.IPv4.IsValid() {
		family = mesh.IPv6
	}
	for n := range mesh.Network(mesh.Networks) {
		if slot := m.slots.find(mesh.DestID{Agent: mesh.Key{Node: e.row.Source.Node, Network: n}.ID(),
			Family: family}); slot >= 0 {
			states.cached[n] = newException(int(slot)+1, states.at(int(slot)))
		}
	}
}

// storeTrips applies the round trips of an update's changes and outcomes. They go where the old ones are, or each view
// that is still being read would keep its own. It edits a copy and writes that back in order, because scattered atomic
// writes would each wait for main memory.
func (m *Matrix) storeTrips(c *cells, u *mesh.Update) {
	kept := mesh.KeptRTTs(m.slots.members)
	c.growRTT(kept, len(m.slots.ids))
	for p, rtt := range c.rtt[:kept] {
		m.trips = append(m.trips[:0], rtt...)
		if u.IsFull() {
			clear(m.trips)
		}
		for i, slot := range m.changed {
			if slot >= 0 {
				m.trips.fill(int(slot), u.Changes[i].Cell.RTT[p])
			}
		}
		for i, slot := range m.probed {
			if o := &u.Outcomes[i]; slot >= 0 && o.Kind == mesh.RTTKind(p) {
				m.trips.fill(int(slot), o.RTT)
			}
		}
		rtt.setAll(m.trips)
	}
}

// replaceCells applies the changes of a full update.
func (m *Matrix) replaceCells(e *entry, u *mesh.Update) {
	c := &e.cells
	c.digest = 0
	m.draft.open(c, &m.slots, true)
	for i, slot := range m.changed {
		if slot < 0 {
			continue
		}
		change := &u.Changes[i]
		c.digest += change.Digest()
		m.draft.set(slot, change.Cell.States, change.Cell.Loss, change.Heard)
	}
	m.draft.commit(c, e.tally, &m.slots, u.Head.Source.ID())
}

// changeCells applies the changes of a delta.
func (m *Matrix) changeCells(e *entry, u *mesh.Update) {
	c := &e.cells
	m.draft.open(c, &m.slots, false)
	for i, slot := range m.changed {
		if slot < 0 {
			continue
		}
		change, now := &u.Changes[i], &m.draft.now
		was := mesh.Change{Dest: change.Dest, Cell: mesh.Cell{States: now.states[slot]},
			Heard: mesh.Heard(now.heard[slot])}
		c.digest += change.Digest() - was.Digest()
		m.draft.set(slot, change.Cell.States, change.Cell.Loss, change.Heard)
	}
	m.draft.commit(c, e.tally, &m.slots, u.Head.Source.ID())
}

// admit returns the entry that follows old, which may be nil. It has the head of the new row and the old cells.
func (m *Matrix) admit(head *mesh.Row, old *entry, via string, now time.Time) (*entry, error) {
	e := &entry{row: Row{Row: *head}, received: now, first: now, via: via,
		evidence: head.Evidence, evidenceAt: now.Add(-head.EvidenceAge)}
	e.row.cells = &e.cells
	e.hasOnlyHealthyServices = !slices.ContainsFunc(head.Services,
		func(s probe.Service) bool { return s.State >= probe.Degraded })
	e.followDoubt(old)
	if old == nil {
		e.tally = &tally{}
		return e, m.reserve(nil, e)
	}
	if err := supersedes(head, old, now); err != nil {
		return nil, err
	}
	e.cells, e.tally = old.cells, old.tally
	if old.isOfRun(&head.Source) {
		e.counted, e.countedAt = old.counted, old.countedAt
	}
	if old.row.Source == head.Source {
		e.first, e.row.Source = old.first, old.row.Source // the old strings are likelier to be in the CPU's cache
	}
	if head.Evidence == nil && old.row.Source.Boot == head.Source.Boot {
		e.evidence, e.evidenceAt = old.evidence, old.evidenceAt
	}
	if old.unlistedBytes == 0 { // the roster lists it, which saves a search
		return e, nil
	}
	return e, m.reserve(old, e)
}

func supersedes(row *mesh.Row, old *entry, now time.Time) error {
	was := &old.row
	if old.isOfRun(&row.Source) {
		if row.Sequence <= was.Sequence {
			return fmt.Errorf("row %d of %q: row %d is already here", row.Sequence, row.Source.Name, was.Sequence)
		}
		return nil
	}
	if row.Source.Boot < was.Source.Boot && !was.Leaving && !old.stale(now) {
		return fmt.Errorf("row of %q for %s: a later run, %q, reports",
			row.Source.Name, row.Source.Key, was.Source.Name)
	}
	return nil
}

// store puts a complete entry in the place of old, which may be nil.
func (m *Matrix) store(old, e *entry) {
	if !m.ledger.isSuspended(m.slotsOf(&e.row.Source)) {
		m.ledger.services.add(old, e)
	}
	e.since = sinceTimes(e, old)
	if e.unlistedBytes > 0 && (old == nil || old.row.Source != e.row.Source) {
		m.layout = nil // it has the agent as its row describes it
	}
	m.replace(old, e)
	m.trimEvidence()
}

// storeDetails keeps at most so many details of each kind, sorted by slot.
func (m *Matrix) storeDetails(e *entry, u *mesh.Update, most int) {
	e.row.Details = withSlots(u.Details, most, func(d mesh.DestDetail) (mesh.Detail, bool) {
		slot := m.slots.find(d.ID)
		d.Dest = uint32(slot)
		return d.Detail, slot >= 0
	})
	slices.SortFunc(e.row.Details, func(a, b mesh.Detail) int { return cmp.Compare(a.Dest, b.Dest) })

	e.row.HeardDetails = withSlots(u.HeardDetails, most, func(d mesh.DestHeardDetail) (mesh.HeardDetail, bool) {
		slot := m.slots.find(d.ID)
		d.Sender = uint32(slot)
		return d.HeardDetail, slot >= 0
	})
	slices.SortFunc(e.row.HeardDetails, func(a, b mesh.HeardDetail) int { return cmp.Compare(a.Sender, b.Sender) })
}

// withSlots converts at most so many details, and drops those whose destination has no slot.
func withSlots[From, To any](list []From, most int, convert func(From) (_ To, hasSlot bool)) []To {
	if len(list) == 0 {
		return nil
	}
	out := make([]To, 0, min(len(list), most))
	for _, from := range list {
		if len(out) == cap(out) {
			break
		}
		if d, hasSlot := convert(from); hasSlot {
			out = append(out, d)
		}
	}
	return out
}

// sinceJitter is how far two estimates of one beginning may lie apart: the age comes in whole
// rows whose way here differs.
const sinceJitter = 3 * time.Second

// sinceTimes dates the details of e by our clock, keeping the date already given to the same failure
// so that `since` does not wander from row to row.
func sinceTimes(e, old *entry) []time.Time {
	if len(e.row.Details) == 0 {
		return nil
	}
	out := make([]time.Time, len(e.row.Details))
	for i := range e.row.Details {
		d := &e.row.Details[i]
		out[i] = e.received.Add(-stateAge(d, mesh.Cell{States: e.cells.statesAt(int(d.Dest))}))
		if old == nil {
			continue
		}
		if at := old.row.detailIndex(int(d.Dest)); at >= 0 && old.since[at].Sub(out[i]).Abs() < sinceJitter {
			out[i] = old.since[at]
		}
	}
	return out
}

// stateAge is how long the path's state has lasted: the longest age of the probes that make it bad,
// or udp's. For a path on which only pings fail, it is how long they have.
func stateAge(d *mesh.Detail, c mesh.Cell) time.Duration {
	longest := d.Probes[probe.UDP].AgeMillis
	if c.ProbeState(probe.UDP) < probe.Degraded {
		longest = 0
		for k := probe.UDP; k <= probe.TCP; k++ {
			if c.ProbeState(k) >= probe.Degraded {
				longest = max(longest, d.Probes[k].AgeMillis)
			}
		}
		if longest == 0 && c.ProbeState(probe.ICMP) >= probe.Degraded {
			longest = d.Probes[probe.ICMP].AgeMillis
		}
	}
	return time.Duration(longest) * time.Millisecond
}
