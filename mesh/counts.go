package mesh

import "netchecker/probe"

// Counts says how many paths of one kind there are, in all and by state.
type Counts struct {
	Total   int
	ByState [probe.States]int
}

// Counts counts the paths of every kind. N nodes with both agents have 4N²−2N in each family.
func (v *View) Counts() [PathKinds]Counts { return v.derived.counts.get(v.countAll) }

func (v *View) countAll() (out [PathKinds]Counts) {
	for i := range v.members {
		from := v.members[i].Network
		counts := v.CountsFrom(i)
		for to := range Network(Networks) {
			k := KindOf(from, to)
			for state, n := range counts[to] {
				out[k].ByState[state] += n
				out[k].Total += n
			}
		}
	}
	return out
}

// counted is what was counted of a row. It holds for views of one layout in which the same agents have left.
type counted struct {
	layout *layout
	left   uint64
	counts [Networks][probe.States]int
}

// CountsFrom counts the paths of agent i, of Agents, by the network of their destination and by state. What was counted
// of a row is kept with it: the page, the metrics, the history and every query ask for the same, and while agents start
// or the roster changes, it takes a look at half of the row.
func (v *View) CountsFrom(i int) [Networks][probe.States]int {
	if v.reports[i] != Reporting {
		return v.countUnreported(i)
	}
	e := v.entries[i]
	if old := e.counted.Load(); old != nil && old.layout == v.layout && old.left == v.leftSum {
		return old.counts
	}
	fresh := &counted{layout: v.layout, left: v.leftSum}
	if v.odd(i) {
		fresh.counts = v.countOneByOne(i)
	} else {
		fresh.counts = v.countByRow(i)
	}
	e.counted.Store(fresh)
	return fresh.counts
}

// countUnreported is CountsFrom for an agent without a row that counts: all its paths are unknown.
func (v *View) countUnreported(i int) (out [Networks][probe.States]int) {
	for f := range Family(Families) {
		if v.columnOf[i][f] < 0 {
			continue
		}
		for n := range out {
			out[n][probe.Unknown] += v.columns[f][n]
		}
		out[v.members[i].Network][probe.Unknown]--
	}
	return out
}

// countOneByOne is CountsFrom by a look at every path.
func (v *View) countOneByOne(i int) (out [Networks][probe.States]int) {
	set := newBits(v.table.Len())
	v.allowed(i, nil, set)
	v.scan(i, set, allStates, func(col int, s probe.State) bool {
		out[v.table.dests[col].Network][s]++
		return true
	})
	return out
}

// countByRow is CountsFrom by the row's own counts, corrected by how the roster differs from the row's table.
func (v *View) countByRow(i int) (out [Networks][probe.States]int) {
	row := v.entries[i].row
	tr := v.translation(row.Table)
	for n := range out {
		for s, c := range row.counts[n] {
			out[n][s] = int(c)
		}
	}
	v.forgetGone(row, tr, &out)
	for _, place := range tr.lacks {
		if to := int(place >> 1); to != i {
			out[v.members[to].Network][probe.Unknown]++
		}
	}
	for n := range out {
		if row.Doubt != 0 {
			out[n][probe.Unknown] += out[n][probe.Degraded] + out[n][probe.Failing]
			out[n][probe.Degraded], out[n][probe.Failing] = 0, 0
		}
		for f := range v.columns {
			if v.columnOf[i][f] < 0 { // no path leads to a family the source does not have
				out[n][probe.Unknown] -= v.columns[f][n]
			}
		}
	}
	v.forgetLeft(i, tr, &out)
	return out
}

// forgetGone leaves out the row's columns that lead nowhere.
func (v *View) forgetGone(row *Row, tr *translation, counts *[Networks][probe.States]int) {
	if len(tr.gone) == 0 {
		return
	}
	if row.isMostBad {
		for _, at := range tr.gone { // the row's own column is not in its counts
			if d := &row.Table.dests[at]; d.Key != row.Source.Key {
				counts[d.Network][pathStates[row.planes[statesPlane][at]]]--
			}
		}
		return
	}
	for n, gone := range tr.goneIn {
		counts[n][probe.OK] -= gone
	}
	for _, at := range row.own() {
		if at >= 0 && tr.isGone(at) {
			counts[row.Source.Network][probe.OK]++
		}
	}
	for _, b := range row.bad {
		if at := int(b >> 2); tr.isGone(at) {
			n := row.Table.dests[at].Network
			counts[n][probe.OK]++
			counts[n][b&3]--
		}
	}
}

// forgetLeft counts the paths from agent i to agents that left as unknown, whatever its row says of them.
func (v *View) forgetLeft(i int, tr *translation, counts *[Networks][probe.States]int) {
	row := v.entries[i].row
	for _, col := range v.leftCols {
		if v.agentOf[col] == i || v.columnOf[i][v.table.dests[col].Family] < 0 {
			continue
		}
		n := v.table.dests[col].Network
		at := tr.column(col)
		if at < 0 {
			continue
		}
		s := pathStates[row.planes[statesPlane][at]]
		if row.Doubt != 0 && s >= probe.Degraded {
			s = probe.Unknown
		}
		counts[n][s]--
		counts[n][probe.Unknown]++
	}
}

// odd reports whether the row of agent i speaks of a family in which the roster knows no address of the
// agent: what it counts there are no paths.
func (v *View) odd(i int) bool {
	for f := range Family(Families) {
		if v.columnOf[i][f] < 0 && v.entries[i].row.Source.Addr(f).IsValid() {
			return true
		}
	}
	return false
}

// State is the state of the whole: the worst path. Paths from or to agents that left on purpose
// do not count; with no path at all it is unknown.
func (v *View) State() probe.State { return v.derived.state.get(v.worstState) }

func (v *View) worstState() probe.State {
	worst, any := probe.OK, false
	for i := range v.members {
		if worst == probe.Failing {
			return worst // the server asks every second, and while much fails, counting takes long
		}
		if v.reports[i] == ReportLeft {
			continue
		}
		counts := v.CountsFrom(i)
		unknown := 0
		for f, left := range v.leftIn {
			if v.columnOf[i][f] >= 0 {
				unknown -= left
			}
		}
		for n := range counts {
			unknown += counts[n][probe.Unknown]
			for s := probe.OK; s <= probe.Failing; s++ {
				if counts[n][s] > 0 {
					worst, any = probe.Worst(worst, s), true
				}
			}
		}
		if unknown > 0 {
			worst, any = probe.Worst(worst, probe.Unknown), true
		}
	}
	if !any {
		return probe.Unknown
	}
	return worst
}
