package agent

import (
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Reporter turns what an agent has measured into rows, at their pace. It belongs to one goroutine, which calls Step
// after every change and when a row is Due, delivers the row if there is one, and then calls Sent.
type Reporter struct {
	Pace
	engine    *probe.Engine
	responder Responder
	sequence  uint64
	// paths and heard are reused from row to row: they take megabytes in a large mesh.
	paths []probe.PathStatus
	heard []probe.Heard
}

// Responder is the side of an agent that answers probes.
type Responder interface {
	// Heard appends what was received from each sender to dst.
	Heard(dst []probe.Heard) []probe.Heard
	// Idle reports whether probes have stopped arriving.
	Idle() bool
}

// NewReporter returns the reporter of the agent with an ID that starts now. It only reads from engine and responder.
func NewReporter(now time.Time, id uint64, engine *probe.Engine, responder Responder) *Reporter {
	return &Reporter{Pace: NewPace(now, id), engine: engine, responder: responder}
}

// Inputs are the state of an agent at a step.
type Inputs struct {
	Self mesh.Agent
	Plan *Plan
	// Changed says that there is news for the servers since the last step.
	Changed bool
	// Leaving asks for the last row, at once.
	Leaving bool
	// Stopping asks for the last row too, of an agent that stays expected. The row expires as soon as any can.
	Stopping bool
}

// Actions are what an agent is to do after a step.
type Actions struct {
	// Row is to be delivered; nil if none is due.
	Row *mesh.Row
	// Paths are what the row was made of, for Plan.Relays and Plan.Answering. They are valid until the next step.
	Paths []probe.PathStatus
}

// Step returns what is to be done now.
func (r *Reporter) Step(now time.Time, in Inputs) Actions {
	if in.Changed {
		r.Changed(now, in.Plan.Nodes)
	}
	if now.Before(r.due) && !in.Leaving && !in.Stopping {
		return Actions{}
	}
	r.sequence++
	r.paths = r.engine.Snapshot(r.paths[:0])
	r.heard = r.responder.Heard(r.heard[:0])
	return Actions{Row: r.row(&in), Paths: r.paths}
}

func (r *Reporter) row(in *Inputs) *mesh.Row {
	p := in.Plan
	row := mesh.NewRow(in.Self, p.Table)
	row.Sequence = r.sequence
	row.Interval = mesh.RowInterval(p.Nodes)
	if in.Stopping {
		row.Interval = mesh.MinRowInterval
	}
	row.Heeds = r.engine.Heeds()
	row.Turn = r.engine.Periods()[probe.UDP]
	row.Doubt = r.engine.Doubt()
	row.Leaving = in.Leaving
	row.Known = p.Known
	for i := range r.paths {
		if column := p.ColumnOf(r.paths[i].Target); column >= 0 {
			row.Set(column, &r.paths[i].Probes)
		}
	}
	for i := range r.heard {
		if column := p.Column(r.heard[i].Sender, familyOf(r.heard[i].IPv6)); column >= 0 {
			row.SetHeard(column, &r.heard[i])
		}
	}
	row.Seal()
	return row
}
