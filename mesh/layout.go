package mesh

import (
	"sync"
	"time"
)

// layout is what views share until the roster changes or somebody reports whom it does not list: the agents in order
// and the table of all destinations.
type layout struct {
	members []Member
	table   *Table
	// agentOf is the index in members of each column's agent.
	agentOf []int
	// columnOf is each agent's column in each family, or -1.
	columnOf [][Families]int
	// family and network have a bit for each column of that family or network.
	family  [Families]bitset
	network [Networks]bitset
	// columns counts the columns by family and network.
	columns [Families][Networks]int
	// same is the translation of table itself.
	same translation
	// byName orders the agents and columns by CompareNames, once somebody asks.
	byName func() *nameOrder

	mu           sync.Mutex                 // guards the two below
	moved        map[TableHash]*translation // of the other tables that rows were found to have
	movedNumbers int                        // what they hold
}

func newLayout(roster *Roster, sources []Key, entries []*entry) *layout {
	l := &layout{}
	var listed []Member
	if roster != nil {
		listed = roster.Agents
	}
	l.members = make([]Member, 0, max(len(listed), len(sources)))
	for i, key := range sources { // both lists are sorted; thousands may report before the roster knows them
		for len(listed) > 0 && listed[0].Key.Compare(key) < 0 {
			l.members, listed = append(l.members, listed[0]), listed[1:]
		}
		if len(listed) == 0 || listed[0].Key != key {
			reporter := Member{Agent: entries[i].row.Source, Life: Alive, Since: entries[i].first}
			l.members = append(l.members, reporter)
		}
	}
	l.members = append(l.members, listed...)
	l.index()
	l.byName = sync.OnceValue(l.orderByName)
	return l
}

// placesOf returns where each key stands among the members. The keys are sorted, and all of them are members'.
func (l *layout) placesOf(keys []Key) []int32 {
	places, at := make([]int32, len(keys)), 0
	for i, key := range keys {
		for l.members[at].Key != key {
			at++
		}
		places[i] = int32(at)
	}
	return places
}

func (l *layout) index() {
	var dests []Dest
	l.columnOf = make([][Families]int, len(l.members))
	for i, m := range l.members {
		l.columnOf[i] = [Families]int{-1, -1}
		for _, d := range appendDests(nil, m.Agent) {
			if len(dests) == MaxDests { // the rest get no column, like agents without an address
				break
			}
			l.columnOf[i][d.Family] = len(dests)
			l.agentOf = append(l.agentOf, i)
			dests = append(dests, d)
		}
	}
	// Members are sorted and unique and so are dests: NewTable has nothing to refuse.
	l.table, _ = NewTable(dests)
	for f := range l.family {
		l.family[f] = newBits(len(dests))
	}
	for n := range l.network {
		l.network[n] = newBits(len(dests))
	}
	l.same.place = make([]uint32, len(dests))
	for col, d := range dests {
		l.same.place[col] = uint32(l.agentOf[col])<<1 | uint32(d.Family)
		l.family[d.Family].set(col)
		l.network[d.Network].set(col)
		l.columns[d.Family][d.Network]++
	}
}

// ReportState is what the server knows of an agent's rows.
type ReportState uint8

const (
	// ReportAbsent agents are expected but never sent a row.
	ReportAbsent ReportState = iota
	// Reporting agents sent a row within 2.5 of their intervals.
	Reporting
	// ReportStale agents did once but no longer do.
	ReportStale
	// ReportLeft agents said that they go.
	ReportLeft
)

// String returns the state as it stands in JSON and metrics.
func (s ReportState) String() string {
	return [...]string{"absent", "reporting", "stale", "left"}[min(s, ReportLeft)]
}

// report judges the row of agent i. A row of an earlier run than the roster's counts for nothing:
// its successor has not spoken yet.
func (v *View) report(i int) ReportState {
	m, e := &v.members[i], v.entries[i]
	if e != nil && e.row.Source.Boot < m.Boot && e.row.Source.Name != m.Name {
		e = nil
	}
	switch {
	case m.Life == Left && (e == nil || e.row.Source.Name == m.Name), e != nil && e.row.Leaving:
		return ReportLeft
	case e == nil:
		return ReportAbsent
	case e.stale(v.Generated):
		return ReportStale
	}
	return Reporting
}

// unknownSince is when the paths from agent i became unknown, the zero time when nobody can say.
func (v *View) unknownSince(i int) time.Time {
	if v.reports[i] == ReportStale {
		return v.entries[i].staleAt()
	}
	if v.reports[i] == ReportLeft || v.reports[i] == ReportAbsent {
		return v.members[i].Since
	}
	return time.Time{}
}

// bitset has one bit a column.
type bitset []uint64

func newBits(n int) bitset { return make(bitset, (n+63)/64) }

func (b bitset) set(i int) { b[i/64] |= 1 << (i % 64) }

func (b bitset) has(i int) bool { return b[i/64]>>(i%64)&1 != 0 }
