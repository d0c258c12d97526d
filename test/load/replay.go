package main

import (
	"slices"
	"time"

	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/probe"
)

// replay is what one agent has measured: the frames of its group's reference, on columns that are rotated by the
// agent's own amount, so that each agent probes in its own order. A path is unknown until the agent has replayed a
// probe of it. It feeds one sender and is its core.Source.
type replay struct {
	rotation
	sender *core.Sender
	self   int
	frame  *frame // the last one that was replayed
	roster *roster
	known  []uint64 // a bit for each column
	// fewProbed counts the probes of the group few, from a phase of the agent's own.
	fewProbed float64
	// buffer takes the result of Columns.
	buffer *[]mesh.Change
}

func newReplay(r *reference, self int, seed uint64, roster *roster, sender *core.Sender) *replay {
	const phases = 1_000_003
	return &replay{rotation: r.rotation(seed), sender: sender, self: self, frame: r.last.Load(), roster: roster,
		known: make([]uint64, r.columns()/64+1), fewProbed: float64(r.size(few)) * float64(seed%phases) / phases}
}

func (r *replay) isKnown(column int) bool  { return r.known[column/64]>>(column%64)&1 != 0 }
func (r *replay) isTarget(column int) bool { return column != r.self && r.roster.boots[column] != 0 }

func (r *replay) change(column int, v value) mesh.Change {
	return mesh.Change{Dest: r.ids[column], Cell: v.cell, Heard: v.heard}
}

// catchUp replays all frames that are new.
func (r *replay) catchUp(now time.Time) {
	for f := r.frame.next.Load(); f != nil; f = f.next.Load() {
		last := r.frame
		r.frame = f
		if len(f.changed) > r.columns()/2 { // the sender would find that out for itself, after thousands of changes
			r.sender.StartOver()
		}
		for _, from := range f.changed {
			column := r.apply(int(from))
			if r.isKnown(column) {
				r.sender.Change(now, r.change(column, last.values[from]), r.change(column, f.values[from]))
			} else if isBad, _ := r.change(column, f.values[from]).Trouble(); isBad {
				r.learn(now, column)
			}
		}
		for _, o := range f.outcomes {
			if o.Kind != probe.UDP || r.groupOf(o.column) != few {
				r.outcome(now, r.apply(o.column), o.Outcome)
			}
		}
		r.probeFew(now, last)
		if f.isTroubled && !last.isTroubled {
			r.sender.Alarm(now)
		}
	}
}

// probeFew makes the UDP probes of the group few since the last frame. The reference probes it only every few seconds,
// and with replayed outcomes all its witnesses would come in the same moment.
func (r *replay) probeFew(now time.Time, last *frame) {
	size, from := r.size(few), int(r.fewProbed)
	r.fewProbed += float64(size) * float64(frameTicks*probe.Tick) / float64(r.frame.head.Turn)
	for i := from; i < int(r.fewProbed); i++ {
		r.outcome(now, r.first[few]+i%size, probe.Outcome{Kind: probe.UDP, Lost: last.losesFew})
	}
}

func (r *replay) outcome(now time.Time, column int, o probe.Outcome) {
	if !r.isTarget(column) {
		return
	}
	r.learn(now, column)
	rtt := r.frame.values[r.undo(column)].cell.KindRTT(o.Kind)
	r.sender.Outcome(r.frame.at.Add(-o.Age), mesh.Outcome{Dest: r.ids[column], Kind: o.Kind, Lost: o.Lost, RTT: rtt})
}

// learn gives an unknown path to a target the reference's value.
func (r *replay) learn(now time.Time, column int) {
	if !r.isKnown(column) && r.isTarget(column) {
		r.known[column/64] |= 1 << (column % 64)
		r.sender.Change(now, r.change(column, value{}), r.change(column, r.frame.values[r.undo(column)]))
	}
}

// adopt goes on with another roster. Paths to agents that were replaced are unknown again.
func (r *replay) adopt(now time.Time, next *roster) {
	if next == r.roster {
		return
	}
	for column, boot := range next.boots {
		if boot != r.roster.boots[column] && r.isKnown(column) {
			r.known[column/64] &^= 1 << (column % 64)
			r.sender.Change(now, r.change(column, r.frame.values[r.undo(column)]), r.change(column, value{}))
		}
	}
	r.roster = next
	r.sender.Resize(next.nodes())
}

// Columns implements core.Source.
func (r *replay) Columns() []mesh.Change {
	r.buffer = r.buffers.Get().(*[]mesh.Change)
	columns := (*r.buffer)[:0]
	for _, column := range r.sorted {
		if column := int(column); r.isKnown(column) {
			columns = append(columns, r.change(column, r.frame.values[r.undo(column)]))
		}
	}
	*r.buffer = columns
	return columns
}

// release ends the use of what Columns has returned.
func (r *replay) release() {
	if r.buffer != nil {
		r.buffers.Put(r.buffer)
		r.buffer = nil
	}
}

// Details implements core.Source.
func (r *replay) Details(most int) (details []mesh.DestDetail, heard []mesh.DestHeardDetail) {
	for _, d := range r.frame.details[:min(most, len(r.frame.details))] {
		if column := r.apply(int(d.Dest)); r.isKnown(column) {
			details = append(details, mesh.DestDetail{ID: r.ids[column], Detail: d})
		}
	}
	for _, d := range r.frame.heardDetails[:min(most, len(r.frame.heardDetails))] {
		if column := r.apply(int(d.Sender)); r.isKnown(column) {
			heard = append(heard, mesh.DestHeardDetail{ID: r.ids[column], HeardDetail: d})
		}
	}
	slices.SortFunc(details, func(a, b mesh.DestDetail) int { return a.ID.Compare(b.ID) })
	slices.SortFunc(heard, func(a, b mesh.DestHeardDetail) int { return a.ID.Compare(b.ID) })
	return details, heard
}
