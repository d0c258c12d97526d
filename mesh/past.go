package mesh

import (
	"bytes"
	"hash/maphash"
	"iter"
	"slices"
	"time"

	"netchecker/probe"
)

// Ends returns the numbers of the agents that a path of this view leads from and to, and its family.
func (v *View) Ends(ref Ref) (from, to int, f Family) {
	return int(ref.source), v.agentOf[ref.column], v.table.dests[ref.column].Family
}

// BadFrom yields the paths from agent i that are not ok, in the order of their destinations.
func (v *View) BadFrom(i int) iter.Seq[Ref] {
	const bad = allStates &^ (1 << probe.OK)
	return func(yield func(Ref) bool) {
		if v.nothingIn(i, bad) {
			return
		}
		set := newBits(v.table.Len())
		v.allowed(i, nil, set)
		v.scan(i, set, bad, func(col int, s probe.State) bool { return yield(Ref{int32(i), int32(col), s}) })
	}
}

// PastAgent is an agent at a moment gone by.
type PastAgent struct {
	Agent
	Report ReportState
	// Since is when Report began.
	Since time.Time
	Doubt Doubt
}

// PastPath is a path that was not ok at a moment gone by. Its probes say what was known then;
// their Age is not used.
type PastPath struct {
	Dest
	// Since is when the path's state began.
	Since  time.Time
	Probes [probe.Kinds]probe.Status
}

// PastView returns the matrix as it stood at a moment: agents, sorted by key and unique, and for each
// of them, by its number, the paths that were not ok. All other paths of agents that reported were
// ok, without round trips and with icmp unknown, since nobody keeps those. What rows say alike they
// share in memory: of a node that was down all others say so, and at 5,000 nodes that would be 700 MB.
func PastView(at time.Time, agents []PastAgent, bad func(i int) []PastPath) *View {
	members := make([]Member, len(agents))
	for i, a := range agents {
		members[i] = Member{Agent: a.Agent, Since: a.Since}
		if a.Report == ReportLeft {
			members[i].Life = Left
		}
	}
	v := &View{Generated: at, layout: newLayout(&Roster{Agents: members}, nil, nil), past: true, derived: &derived{},
		entries: make([]*entry, len(agents)), reports: make([]ReportState, len(agents))}
	good := goodPlanes(v.table.Len())
	kept := planeSet{seed: maphash.MakeSeed(), known: map[uint64][]byte{}, next: make([]byte, len(good)),
		good: planesOf(good, v.table.Len())}
	for i := range agents {
		v.reports[i] = agents[i].Report
		if v.reports[i] == Reporting || v.reports[i] == ReportStale {
			v.entries[i] = v.pastEntry(&agents[i], good, bad(i), &kept)
		}
	}
	v.noteLeft()
	return v
}

// goodPlanes are those of a row whose paths are all ok.
func goodPlanes(n int) []byte {
	var ok [probe.Kinds]probe.Status
	for k := range ok {
		ok[k].Loss = probe.LossUnknown
		if probe.Kind(k) != probe.ICMP {
			ok[k].State = probe.OK
		}
	}
	c, all := PackCell(&ok), make([]byte, rowPlanes*n)
	p := planesOf(all, n)
	for i := range n {
		p[statesPlane][i], p[lossPlane][i] = c.States, uint8(c.Loss)
	}
	return all
}

// pastInterval makes the last row of a stale agent as old as it must be.
const pastInterval = time.Second

// planeSet holds the planes of rows that are not all ok, each once.
type planeSet struct {
	seed  maphash.Seed
	known map[uint64][]byte
	good  planes
	next  []byte // those of the row that is being made
}

// keep has a row share its planes, which lie in next, with others, and frees next for another row. Where each row has
// lost packets of its own, only the states are its own.
func (s *planeSet) keep(r *Row) {
	for k, plane := range r.planes {
		if k >= lossPlane {
			if odd, areFew := oddIn(plane, s.good[k]); areFew {
				r.planes[k], r.odd[k-lossPlane] = s.good[k], odd
				continue
			}
		}
		hash := maphash.Bytes(s.seed, plane)
		if same := s.known[hash]; !bytes.Equal(same, plane) {
			s.known[hash] = bytes.Clone(plane)
		}
		r.planes[k] = s.known[hash]
	}
}

func (v *View) pastEntry(a *PastAgent, good []byte, bad []PastPath, kept *planeSet) *entry {
	row := &Row{Source: a.Agent, Sequence: 1, Interval: pastInterval, Doubt: a.Doubt, Table: v.table}
	row.planes = planesOf(good, v.table.Len())
	lacks := false
	for f := range Family(Families) {
		lacks = lacks || v.table.families[f] > 0 && !a.Addr(f).IsValid()
	}
	isOwn := len(bad) > 0 || lacks
	if isOwn {
		row.planes = planesOf(kept.next, v.table.Len())
		copy(kept.next, good)
	}
	e := &entry{row: row, received: v.Generated}
	if a.Report == ReportStale {
		e.received = a.Since.Add(-time.Duration(staleAfter * float64(pastInterval)))
	}
	bad = slices.Clone(bad)
	slices.SortFunc(bad, func(a, b PastPath) int { return a.Dest.Compare(b.Dest) })
	for i := range bad {
		col, ok := v.table.Find(bad[i].Dest)
		if !ok {
			continue
		}
		if row.Set(col, &bad[i].Probes); len(row.Details) > len(e.since) { // it needed a detail
			e.since = append(e.since, bad[i].Since)
		}
	}
	row.Seal()
	if isOwn {
		kept.keep(row)
	}
	return e
}
