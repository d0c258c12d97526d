package mesh

import (
	"time"

	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Len is the number of agents; they are numbered from 0 in the order of Agents.
func (v *View) Len() int { return len(v.members) }

// Agent returns agent i.
func (v *View) Agent(i int) *Member { return &v.members[i] }

// Reported returns what is known of the rows of agent i, and when the last one came.
func (v *View) Reported(i int) (ReportState, time.Time) {
	if e := v.entries[i]; e != nil {
		return v.reports[i], e.received
	}
	return v.reports[i], time.Time{}
}

// RowOf returns the last row of agent i and the agent that relayed it; a nil row when none came.
func (v *View) RowOf(i int) (row *Row, via string) {
	if e := v.entries[i]; e != nil {
		return e.row, e.via
	}
	return nil, ""
}

// EvidenceOf returns what agent i last told about its node and when that came; nil when it never did.
func (v *View) EvidenceOf(i int) (*evidence.Packed, time.Time) {
	if e := v.entries[i]; e != nil {
		return e.evidence, e.evidenceAt
	}
	return nil, time.Time{}
}

// WithoutEvidence returns the view as it were if no agent had told anything about its node.
func (v *View) WithoutEvidence() *View {
	out := *v
	out.derived = &derived{}
	out.entries = make([]*entry, len(v.entries))
	for i, e := range v.entries {
		if e != nil {
			out.entries[i] = &entry{row: e.row, received: e.received, first: e.first, via: e.via, since: e.since}
		}
	}
	return &out
}

// Find returns the number of the agent with the key.
func (v *View) Find(key Key) (int, bool) {
	lo, hi := 0, len(v.members)
	for lo < hi {
		mid := (lo + hi) / 2
		if v.members[mid].Key.Compare(key) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo, lo < len(v.members) && v.members[lo].Key == key
}

// PathBetween returns the path from agent i to agent j in a family; false when there is none.
func (v *View) PathBetween(i, j int, f Family) (Path, bool) {
	col := v.columnOf[j][f]
	if col < 0 || v.columnOf[i][f] < 0 || i == j {
		return Path{}, false
	}
	return v.Path(Ref{int32(i), int32(col), v.stateOf(i, col)}), true
}

// MissedFlows returns from which source ports of agent i nothing arrives at agent j while others do, by what j says.
// Bit f stands for port f.
func (v *View) MissedFlows(i, j int, f Family) uint16 {
	if row, at := v.heardBy(j, i, f); row != nil {
		if d := row.HeardDetail(at); d != nil {
			return d.BadFlows
		}
	}
	return 0
}

// Hears reports whether agent j says that the small probes of agent i arrive.
func (v *View) Hears(j, i int, f Family) bool {
	row, at := v.heardBy(j, i, f)
	return row != nil && row.Heard(at).State(probe.UDP) == probe.HeardOK
}

// heardBy returns the row of agent j and where it tells of agent i; nil if it tells nothing that may be believed.
func (v *View) heardBy(j, i int, f Family) (row *Row, at int) {
	if i < 0 || j < 0 || v.reports[j] != Reporting || v.entries[j].row.Doubt != 0 || v.columnOf[i][f] < 0 {
		return nil, 0
	}
	row = v.entries[j].row
	if at = v.translation(row.Table).column(int(v.columnOf[i][f])); at < 0 {
		return nil, 0
	}
	return row, at
}

// BadOf returns what the row of agent i says is not ok: the columns, each <<2 and with the path's
// state in its lowest bits, and the states of every column's probes, as in Cell.States. It takes no account of
// the row's age and doubt, nor of destinations that left. Nothing of it may be changed, and bad may lie in buf.
//
// It takes some nanoseconds a path, where Refs would take twenty: diagnosis looks at every bad path
// several times a second.
func (v *View) BadOf(i int, buf *[]uint32) (bad []uint32, states []byte) {
	if e := v.entries[i]; e != nil {
		return e.row.badColumns(buf), e.row.planes[statesPlane]
	}
	return nil, nil
}

// PlacesOf returns where each column of agent i's row leads, as agent<<1 | family, NoPlace for nowhere. Nothing of it
// may be changed.
func (v *View) PlacesOf(i int) []uint32 {
	if e := v.entries[i]; e != nil {
		return v.translation(e.row.Table).place
	}
	return nil
}

const (
	// fewUnasked is how many paths an agent may not have asked yet while it still counts as one that knows them.
	fewUnasked = 64
	// longestTurn is the longest time in which an agent that is new should have asked each path once.
	longestTurn = time.Minute
)

// IsNew reports whether agent i is still asking its paths for the first time, which takes 42 s of 10,000, and longer
// when something is wrong or it hears of the others little by little: it knows a random part of them.
func (v *View) IsNew(i int) bool {
	e := v.entries[i]
	if e == nil || e.row.Table.Len() == 0 {
		return false
	}
	turn := min(e.row.Turn*time.Duration(v.table.Len())/time.Duration(e.row.Table.Len()), longestTurn)
	if !e.received.Before(e.first.Add(2 * turn)) {
		return false
	}
	unknown := 0
	for _, counts := range v.CountsFrom(i) {
		unknown += counts[probe.Unknown]
	}
	return unknown > fewUnasked
}

// HasBad reports whether BadOf lists anything.
func (v *View) HasBad(i int) bool {
	e := v.entries[i]
	return e != nil && (e.row.isMostBad || len(e.row.bad) > 0)
}

// HasBroken reports whether BadOf lists a path that is degraded or failing, and not merely unknown.
func (v *View) HasBroken(i int) bool {
	e := v.entries[i]
	return e != nil && e.row.has(WantState(probe.Degraded)|WantState(probe.Failing))
}

// LacksOf returns the places, as PlacesOf's, that the row of agent i says nothing of: its table is of an
// earlier roster. The agent's own may be among them. Nothing of it may be changed.
func (v *View) LacksOf(i int) []uint32 {
	if e := v.entries[i]; e != nil {
		return v.translation(e.row.Table).lacks
	}
	return nil
}

// QuietOf calls yield with the paths from agent i that are ok although a probe that never decides, icmp,
// is not. A row with more trouble than its details hold is skipped: what is said of icmp there is no news.
func (v *View) QuietOf(i int, yield func(to int, f Family, states uint8)) {
	e := v.entries[i]
	if e == nil || len(e.row.Details) >= e.row.Table.MaxDetails() {
		return
	}
	loud := int32(0)
	for n := range e.row.counts {
		loud += e.row.counts[n][probe.Degraded] + e.row.counts[n][probe.Failing]
	}
	if len(e.row.Details) <= int(loud) { // every detail is of a path that is not ok
		return
	}
	place := v.translation(e.row.Table).place
	for d := range e.row.Details {
		at := e.row.Details[d].Dest
		states := e.row.planes[statesPlane][at]
		if pathStates[states] == probe.OK && place[at] != NoPlace {
			yield(int(place[at]>>1), Family(place[at]&1), states)
		}
	}
}
