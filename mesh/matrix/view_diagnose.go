package matrix

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/roster"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Len is the number of agents; they are numbered from 0 in the order of Agents.
func (v *View) Len() int { return len(v.members) }

// Agent returns agent i.
func (v *View) Agent(i int) *roster.Member { return &v.members[i] }

// Reported returns what is known of the rows of agent i, and when the last one came.
func (v *View) Reported(i int) (mesh.ReportState, time.Time) {
	if e := v.entries[i]; e != nil {
		return v.reports[i], e.received
	}
	return v.reports[i], time.Time{}
}

// RowOf returns the last row of agent i and the agent that relayed it; a nil row when none came. Its
// columns are the slots of the matrix, see PlacesOf.
func (v *View) RowOf(i int) (row *Row, via string) {
	if e := v.entries[i]; e != nil {
		return &e.row, e.via
	}
	return nil, ""
}

// EvidenceOf returns what agent i last told about its node and when that came; nil unless its present run did.
func (v *View) EvidenceOf(i int) (*evidence.Packed, time.Time) {
	if e := v.entries[i]; e != nil && e.row.Source.Boot >= v.members[i].Boot {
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
			out.entries[i] = e.withoutEvidence()
		}
	}
	return &out
}

// Find returns the number of the agent with the key.
func (v *View) Find(key mesh.Key) (int, bool) {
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

// RoundTrip returns the udp round trip that PathBetween has, without unpacking the rest of the path.
func (v *View) RoundTrip(i, j int, f mesh.Family) time.Duration {
	if v.slot(j, f) < 0 || v.slot(i, f) < 0 || i == j || v.reports[i] != mesh.Reporting || v.reports[j].IsAway() {
		return 0
	}
	return mesh.UnpackRTT(v.entries[i].cells.rtt[0].at(v.slot(j, f)))
}

// PathBetween returns the path from agent i to agent j in a family; false when there is none.
func (v *View) PathBetween(i, j int, f mesh.Family) (mesh.Path, bool) {
	if v.slot(j, f) < 0 || v.slot(i, f) < 0 || i == j {
		return mesh.Path{}, false
	}
	place := placeAt(j, f)
	return v.Path(Ref{int32(i), int32(place), v.stateOf(i, place)}), true
}

// MissedFlows returns from which source ports of agent i nothing arrives at agent j while others do, by what j says.
// Bit f stands for port f.
func (v *View) MissedFlows(i, j int, f mesh.Family) uint16 {
	if row, at := v.heardBy(j, i, f); row != nil {
		if d := row.HeardDetail(at); d != nil {
			return d.BadFlows
		}
	}
	return 0
}

// OtherSource returns the address from which probes of agent i have begun to arrive at agent j in place of its own; the
// zero Addr if j names none.
func (v *View) OtherSource(i, j int, f mesh.Family) netip.Addr { return v.otherSource(i, j, f, false) }

// ConstantSource is OtherSource for probes that have never arrived from the sender's own address. Agent j names it only
// while something is wrong between the two.
func (v *View) ConstantSource(i, j int, f mesh.Family) netip.Addr {
	return v.otherSource(i, j, f, true)
}

func (v *View) otherSource(i, j int, f mesh.Family, isAlways bool) netip.Addr {
	if row, at := v.heardBy(j, i, f); row != nil {
		if d := row.HeardDetail(at); d != nil && d.OtherSource != [16]byte{} && d.IsAlwaysOther == isAlways {
			return netip.AddrFrom16(d.OtherSource).Unmap()
		}
	}
	return netip.Addr{}
}

// Hears reports whether agent j says that the small probes of agent i arrive.
func (v *View) Hears(j, i int, f mesh.Family) bool {
	row, at := v.heardBy(j, i, f)
	return row != nil && row.Heard(at).State(probe.UDP) == probe.HeardOK
}

// heardBy returns the row of agent j and where it tells of agent i; nil if it tells nothing that may be believed.
func (v *View) heardBy(j, i int, f mesh.Family) (row *Row, at int) {
	if i < 0 || j < 0 || v.reports[j] != mesh.Reporting || v.slot(i, f) < 0 || v.IsHidden(i, j, f) {
		return nil, 0
	}
	if own := &v.entries[j].row; own.EffectiveDoubt() != 0 || own.MayAnswerLate() {
		return nil, 0
	}
	if e, slot := v.entries[j], v.slot(i, f); !e.cells.isBlank(slot) { // or j may not know of i
		return &e.row, slot
	}
	return nil, 0
}

// BadOf returns what the row of agent i says is not ok: the columns, each <<2 and with the path's
// state in its lowest bits, and the states of every column's probes, as in Cell.States. It takes no account of
// the row's age and doubt, nor of destinations that left. Nothing of it may be changed, and bad may lie in buf.
func (v *View) BadOf(i int, buf *[]uint32) (bad []uint32, states []byte) {
	states = v.StatesOf(i, nil)
	if bad, isListed := v.ListedBad(i); isListed {
		return bad, states
	}
	*buf = appendBad((*buf)[:0], states, func(slot int) bool {
		place := v.placeOf[slot]
		return place != NoPlace && int(place>>1) != i
	})
	return *buf, states
}

// ListedBad returns the columns of BadOf at no cost, or false if they are so many that the row keeps no list.
func (v *View) ListedBad(i int) (bad []uint32, isListed bool) {
	if e := v.entries[i]; e != nil {
		return e.cells.bad, !e.cells.isMostBad
	}
	return nil, true
}

// StatesOf returns the states of BadOf, in the memory of buf.
func (v *View) StatesOf(i int, buf []byte) []byte {
	if e := v.entries[i]; e != nil {
		return e.cells.states.expand(buf, e.cells.states.size)
	}
	return nil
}

// PlacesOf returns where each column of agent i's row leads, as agent<<1 | family, NoPlace for nowhere. Nothing of it
// may be changed.
func (v *View) PlacesOf(i int) []uint32 {
	if v.entries[i] != nil {
		return v.placeOf
	}
	return nil
}

const (
	// fewUnasked is how many paths an agent may not have asked yet while it still counts as one that knows them.
	fewUnasked = 64
)

// IsNew reports whether agent i is still asking its paths for the first time, which takes one Row.Turn, and longer when
// something is wrong: it knows a random part of them.
func (v *View) IsNew(i int) bool {
	e := v.entries[i]
	if e == nil || v.dests == 0 {
		return false
	}
	if !e.received.Before(e.first.Add(2 * e.row.Turn)) {
		return false
	}
	unknown := v.CountBad(i)
	for _, counts := range v.CountsFrom(i) {
		unknown -= counts[probe.Degraded] + counts[probe.Failing]
	}
	return unknown > fewUnasked
}

// HasBad reports whether BadOf lists anything.
func (v *View) HasBad(i int) bool {
	e := v.entries[i]
	return e != nil && (e.cells.isMostBad || len(e.cells.bad) > 0)
}

// HasBroken reports whether BadOf lists a path that is degraded or failing, and not merely unknown.
func (v *View) HasBroken(i int) bool {
	e := v.entries[i]
	return e != nil && e.cells.broken > 0
}

// LacksOf returns the places, as PlacesOf's, that the row of agent i has no column for: they joined after
// it came. The agent's own may be among them. Nothing of it may be changed.
func (v *View) LacksOf(i int) []uint32 {
	e := v.entries[i]
	if e == nil {
		return nil
	}
	lacks := v.placeOf[e.cells.states.size:]
	if slices.Contains(lacks, NoPlace) {
		return slices.DeleteFunc(slices.Clone(lacks), func(place uint32) bool { return place == NoPlace })
	}
	return lacks
}

// QuietOf calls yield with the paths from agent i that are ok although a probe that never decides, icmp,
// is not. A row with more trouble than its details hold is skipped: what is said of icmp there is no news.
func (v *View) QuietOf(i int, yield func(to int, f mesh.Family, states uint8)) {
	const inAllRows = 2500 * mesh.MaxDetails
	e := v.entries[i]
	if e == nil || len(e.row.Details) >= min(mesh.MaxDetails, inAllRows/max(len(v.placeOf), 1)) {
		return
	}
	if len(e.row.Details) <= e.cells.broken { // every detail is of a path that is not ok
		return
	}
	for d := range e.row.Details {
		slot := e.row.Details[d].Dest
		states, place := e.cells.statesAt(int(slot)), v.placeOf[slot]
		if pathState(states) == probe.OK && place != NoPlace {
			yield(int(place>>1), mesh.Family(place&1), states)
		}
	}
}
