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
	// unknown counts the other columns that are not known.
	unknown int
	// fewProbed counts the probes of the group few, from a phase of the agent's own.
	fewProbed float64
	// buffer takes the result of Columns.
	buffer *buffer
}

func newReplay(r *reference, self int, seed uint64, roster *roster, sender *core.Sender) *replay {
	const phases = 1_000_003
	return &replay{rotation: r.rotation(seed), sender: sender, self: self, frame: r.last.Load(), roster: roster,
		known: make([]uint64, r.columns()/64+1), unknown: r.columns() - 1,
		fewProbed: float64(r.size(few)) * float64(seed%phases) / phases}
}

func (r *replay) isKnown(column int) bool  { return r.known[column/64]>>(column%64)&1 != 0 }
func (r *replay) isTarget(column int) bool { return column != r.self && r.roster.boots[column] != 0 }

func (r *replay) change(column int, v value) mesh.Change {
	return mesh.Change{Dest: r.ids[column], Cell: v.cell, Heard: v.heard}
}

// catchUp replays all frames that are new.
func (r *replay) catchUp(now time.Time) {
	changes, outcomes := 0, 0
	for f := r.frame.next.Load(); f != nil; f = f.next.Load() {
		changes, outcomes = changes+len(f.changes), outcomes+len(f.outcomes)
	}
	// The sender would find both out for itself, after thousands of calls.
	isFull := changes > r.columns()/2
	if isFull {
		r.sender.StartOver()
		r.sender.Hurry(now)
	}
	for f := r.frame.next.Load(); f != nil; f = f.next.Load() {
		last := r.frame
		if r.frame = f; !isFull || r.unknown > 0 {
			r.replayChanges(now)
		}
		outcomes -= len(f.outcomes)
		if outcomes < mesh.MaxOutcomes || r.unknown > 0 {
			r.replayOutcomes(now, last)
		}
		if f.isTroubled && !last.isTroubled {
			r.sender.Alarm(now)
		}
	}
}

func (r *replay) replayChanges(now time.Time) {
	for _, c := range r.frame.changes {
		column := r.apply(int(c.column))
		if r.isKnown(column) {
			r.sender.Change(now, r.change(column, c.old), r.change(column, c.now))
		} else if isBad, _ := r.change(column, c.now).Trouble(); isBad {
			r.learn(now, column)
		}
	}
}

func (r *replay) replayOutcomes(now time.Time, last *frame) {
	for _, o := range r.frame.outcomes {
		if o.Kind != probe.UDP || r.groupOf(o.column) != few {
			r.outcome(now, r.apply(o.column), o.Outcome, o.rtt)
		}
	}
	r.probeFew(now, last)
}

// probeFew makes the UDP probes of the group few since the last frame. The reference probes it only every few seconds,
// and with replayed outcomes all its witnesses would come in the same moment.
func (r *replay) probeFew(now time.Time, last *frame) {
	size, from := r.size(few), int(r.fewProbed)
	r.fewProbed += float64(size) * float64(frameTicks*probe.Tick) / float64(r.frame.head.Turn)
	for i := from; i < int(r.fewProbed); i++ {
		column := r.first[few] + i%size
		r.outcome(now, column, probe.Outcome{Kind: probe.UDP, Lost: last.losesFew}, last.values[column].cell.RTT[0])
	}
}

func (r *replay) outcome(now time.Time, column int, o probe.Outcome, rtt uint8) {
	if r.learn(now, column); !r.isKnown(column) {
		return
	}
	r.sender.Outcome(r.frame.at.Add(-o.Age), mesh.Outcome{Dest: r.ids[column], Kind: o.Kind, Lost: o.Lost, RTT: rtt})
}

// learn gives an unknown path to a target the reference's value.
func (r *replay) learn(now time.Time, column int) {
	if !r.isKnown(column) && r.isTarget(column) {
		r.known[column/64] |= 1 << (column % 64)
		r.unknown--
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
			r.unknown++
			r.sender.Change(now, r.change(column, r.frame.values[r.undo(column)]), r.change(column, value{}))
		}
	}
	r.roster = next
	r.sender.Resize(next.nodes())
}

// Columns implements core.Source.
func (r *replay) Columns() []mesh.Change {
	r.buffer = r.buffers.Get().(*buffer)
	values, columns := r.buffer.values, r.buffer.columns[:0]
	for g := range group(groups) {
		from, to := r.frame.values[r.first[g]:r.first[g+1]], values[r.first[g]:r.first[g+1]]
		copy(to, from[copy(to[r.by[g]:], from):])
	}
	for _, s := range r.sorted {
		if v := values[s.column]; v != (value{}) && r.isKnown(s.column) {
			columns = append(columns, mesh.Change{Dest: s.id, Cell: v.cell, Heard: v.heard})
		}
	}
	r.buffer.columns = columns
	return columns
}

// buffer is the memory for one full update.
type buffer struct {
	values  []value // by column
	columns []mesh.Change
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
