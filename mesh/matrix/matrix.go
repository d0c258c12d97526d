package matrix

import (
	"slices"
	"sync"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/roster"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// staleAfter is how many of its own intervals a row is believed, besides its rest: it survives one row lost and one
// late.
const staleAfter = 2.5

// Matrix holds the row of every agent and the roster. It may be used by many goroutines. A row that changes is replaced
// by a copy that shares the rest, so views read it without a lock.
type Matrix struct {
	mu      sync.Mutex
	roster  *roster.Roster
	entries map[mesh.Key]*entry
	slots   slots
	// layout is nil after the members have changed.
	layout *layout
	used   usage
	swept  time.Time
	ledger ledger
	// acceptance and absences are those of new views.
	acceptance Acceptance
	absences   mesh.Absences
	// These are buffers for the row that is being stored: its cells and round trips, and the slots of its changes and
	// outcomes.
	draft           draft
	trips           rttBytes
	changed, probed []int32
	merger          outcomeMerger
	// sent is a buffer for the probes of a tally, by slot.
	sent []uint16
}

// entry is a source's row and what the matrix knows of its coming. It is immutable once stored.
type entry struct {
	row   Row
	cells cells
	// tally is shared with the source's earlier entries and changes in place, also when another agent leaves. Only the
	// matrix uses it, under its lock; views have a copy.
	tally *tally
	// outcomes is nil after the paths were dropped.
	outcomes *outcomes
	received time.Time
	// counted is the sequence number of the last update whose tally is in the ledger, and countedAt when it came.
	counted   uint64
	countedAt time.Time
	// postponed is until when the server has put the agent off.
	postponed time.Time
	// first is when the first row of this run of the agent came.
	first time.Time
	via   string
	// hasOnlyHealthyServices says that none is degraded or failing.
	hasOnlyHealthyServices bool
	// doubts outlasts a restart of the agent.
	doubts doubtPeriod
	// since holds, for each of the row's details, when the path's state began by the matrix's clock.
	since []time.Time
	// evidence is the last that this run of the agent sent, and when.
	evidence   *evidence.Packed
	evidenceAt time.Time
	// unlistedBytes is what the row takes of unlistedPool; 0 if the roster lists its source.
	unlistedBytes int
}

func (e *entry) clone() *entry {
	out := *e
	out.row.cells = &out.cells
	return &out
}

func (e *entry) withoutEvidence() *entry {
	out := e.clone()
	out.row.Evidence, out.evidence, out.evidenceAt = nil, nil, time.Time{}
	return out
}

// withoutPaths returns the entry with all paths unknown. If its agent sends a delta, the digest makes it send them
// again.
func (e *entry) withoutPaths() *entry {
	out := e.clone()
	out.cells, out.tally, out.outcomes = cells{}, &tally{}, nil
	out.row.Details, out.row.HeardDetails, out.since = nil, nil, nil
	return out
}

func (e *entry) isOfRun(a *mesh.Agent) bool {
	return e.row.Source.Name == a.Name && e.row.Source.Boot == a.Boot
}

func (e *entry) stale(now time.Time) bool { return now.After(e.staleAt()) }

func (e *entry) staleAt() time.Time {
	from := e.received
	if e.postponed.After(from) {
		from = e.postponed
	}
	return from.Add(e.row.Rest + time.Duration(staleAfter*float64(e.row.Interval)))
}

// New returns an empty matrix.
func New() *Matrix { return &Matrix{} }

// Postpone notes that the server has asked an agent to wait until a moment. Its row goes stale as if it had come then,
// unless it is stale already. After maxPostponed without a row, its paths and services are unknown.
func (m *Matrix) Postpone(source mesh.Key, now, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.entries[source]
	if old == nil || old.stale(now) || !until.After(old.postponed) {
		return
	}
	e := old.clone()
	if now.Sub(old.received) > maxPostponed+old.row.Interval+old.row.Rest {
		e = old.withoutPaths()
		e.row.Services, e.row.Checks = slices.Clone(e.row.Services), nil
		for i := range e.row.Services {
			e.row.Services[i].State, e.row.Services[i].Age = probe.Unknown, 0
		}
	}
	e.postponed = until
	m.replace(old, e)
}

// maxPostponed is how long the results of an agent that the server keeps putting off are believed.
const maxPostponed = time.Minute

// SetRoster tells the matrix which agents should exist. Rows of agents that are in neither the
// roster nor fresh are dropped.
func (m *Matrix) SetRoster(members *roster.Roster, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	hasSameKeys := m.roster != nil && members != nil &&
		slices.EqualFunc(m.roster.Agents, members.Agents, func(a, b roster.Member) bool { return a.Key == b.Key })
	m.roster, m.layout = members, nil
	if !hasSameKeys {
		m.relist()
	}
	m.dropUnlisted(func(e *entry) bool { return e.stale(now) || e.row.Leaving })
	m.view(now) // members get their slots before rows ask for them
}

// relist moves the rows of agents that have entered or left the roster out of or into unlistedPool.
func (m *Matrix) relist() {
	for _, old := range m.entries {
		if n := m.unlistedBytes(&old.row.Row); (n > 0) != (old.unlistedBytes > 0) {
			e := old.clone()
			e.unlistedBytes = n
			m.replace(old, e)
		}
	}
}

func (m *Matrix) isListed(key mesh.Key) bool {
	if m.roster == nil {
		return false
	}
	_, isListed := m.roster.Find(key)
	return isListed
}

// Forget drops the rows that came before a moment, but for those of agents in the roster: where there is
// no gossip no roster ever comes.
func (m *Matrix) Forget(before time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropUnlisted(func(e *entry) bool { return e.received.Before(before) })
}

// ForgetNodes drops the rows of some nodes, but for those of agents in the roster.
func (m *Matrix) ForgetNodes(nodes map[string]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropUnlisted(func(e *entry) bool { return nodes[e.row.Source.Node] })
}

// dropUnlisted drops the chosen rows of agents that are not in the roster.
func (m *Matrix) dropUnlisted(isChosen func(*entry) bool) {
	if m.used.unlisted == 0 {
		return
	}
	for _, e := range m.entries {
		if e.unlistedBytes > 0 && isChosen(e) {
			m.replace(e, nil)
			m.layout = nil
		}
	}
}

// View returns the matrix as it stands at now. It is cheap, since rows are shared, and immutable, except that the round
// trips of agents that send updates stay current.
func (m *Matrix) View(now time.Time) *View {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.view(now)
	if now.Sub(m.swept).Abs() >= sweepEvery {
		m.sweep(now)
	}
	return v
}

// view makes a view, and first updates the counts of all rows for the agents that have joined, left or gone.
func (m *Matrix) view(now time.Time) *View {
	if m.layout == nil || len(m.layout.placeOf) < len(m.slots.ids) {
		m.layout = newLayout(m.members(), &m.slots, m.isListed)
		m.ledger.follow(m.layout)
	}
	v := newView(m.layout, now)
	v.ledger, v.acceptance, v.absences = &m.ledger, m.acceptance, m.absences
	for i := range v.members {
		v.entries[i] = m.entries[v.members[i].Key]
		v.reports[i] = v.report(i)
	}
	was, changed := m.slots.reclassify(v.classify())
	m.ledger.followAway(v)
	for i, e := range v.entries {
		if e == nil {
			continue
		}
		if e.tally.reclassify(&e.cells, changed, was, m.slots.classes) {
			e = e.clone()
			m.draft.was.states = e.cells.states.expand(m.draft.was.states, e.cells.states.size)
			e.cells.listBad(m.draft.was.states, e.tally, &m.slots, e.row.Source.ID())
			v.entries[i], m.entries[e.row.Source.Key] = e, e
		}
		v.tallies[i] = *e.tally
	}
	return v
}

// members returns the agents of the roster and those that report without being in it, sorted by key.
func (m *Matrix) members() []roster.Member {
	var listed, others []roster.Member
	if m.roster != nil {
		listed = m.roster.Agents
	}
	for _, e := range m.entries {
		if e.unlistedBytes > 0 {
			others = append(others, roster.Member{Agent: e.row.Source, Life: roster.Alive, Since: e.first})
		}
	}
	if len(others) == 0 {
		return listed
	}
	slices.SortFunc(others, func(a, b roster.Member) int { return a.Key.Compare(b.Key) })
	out := make([]roster.Member, 0, len(listed)+len(others))
	for _, other := range others {
		before, _ := slices.BinarySearchFunc(listed, other.Key,
			func(m roster.Member, k mesh.Key) int { return m.Key.Compare(k) })
		out, listed = append(append(out, listed[:before]...), other), listed[before:]
	}
	return append(out, listed...)
}

// sweepEvery is how often the matrix looks for slots to free.
const sweepEvery = 10 * time.Second

// sweep frees the slots of destinations that are no members and that no fresh row has. A stale row that has one loses
// all its cells.
func (m *Matrix) sweep(now time.Time) {
	m.swept = now
	m.ledger.services.expire(now)
	unused := m.slots.idle()
	for _, e := range m.entries {
		if len(unused) > 0 && !e.stale(now) {
			unused = slices.DeleteFunc(unused, e.has)
		}
	}
	if len(unused) == 0 {
		return
	}
	for _, old := range m.entries {
		if slices.ContainsFunc(unused, old.has) {
			m.replace(old, old.withoutPaths())
			continue
		}
		if rest := old.outcomes.without(unused); rest != old.outcomes { // the slot's next owner would inherit them
			e := old.clone()
			e.outcomes = rest
			m.replace(old, e)
		}
		for _, rtt := range old.cells.rtt {
			for _, slot := range unused {
				rtt.set(int(slot), 0)
			}
		}
	}
	m.slots.release(unused)
	m.ledger.release(unused)
}

// has reports whether the row says anything about a slot.
func (e *entry) has(slot int32) bool {
	return !e.cells.isBlank(int(slot)) || e.row.Detail(int(slot)) != nil || e.row.HeardDetail(int(slot)) != nil
}
