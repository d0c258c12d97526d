package agent

import (
	"time"

	"netchecker/mesh"
)

// RowTimeout bounds one delivery with all its relays. The next row says everything anew.
const RowTimeout = 4 * time.Second

// Pace says when the next row is due: after an interval, or soon after a change. One delivery is under way at a time,
// and what changes meanwhile goes into the next row, so nothing queues up while a server is dead. It belongs to one
// goroutine.
type Pace struct {
	due, last time.Time
	took      time.Duration // by the last delivery
	id        uint64
	// isRegular says that the next row is due only because its interval ends.
	isRegular bool
}

// NewPace returns the pace of the agent with an ID that starts now.
func NewPace(now time.Time, id uint64) Pace { return Pace{due: now.Add(mesh.RowDebounce), id: id} }

// Stagger returns the part of an interval that the agent with an ID waits once, between an eighth and all of it. Agents
// that start together, or see the same fault, would otherwise post in the same second from then on.
func Stagger(interval time.Duration, id uint64) time.Duration {
	const steps = 1021 // a prime, so that all bits of the ID count
	return interval - interval*7/8/steps*time.Duration(id%steps)
}

// Due returns when to send the next row.
func (p *Pace) Due() time.Time { return p.due }

// Changed brings the next row forward, in a mesh of so many nodes. It never puts one off.
func (p *Pace) Changed(now time.Time, nodes int) {
	if soon := now.Add(mesh.RowDelay(now.Sub(p.last), p.took, nodes)); soon.Before(p.due) {
		p.due, p.isRegular = soon, false
	}
}

// Sent records a delivery, successful or not, in a mesh of so many nodes.
func (p *Pace) Sent(began, ended time.Time, nodes int) {
	p.last, p.took = began, ended.Sub(began)
	wait := mesh.RowInterval(nodes)
	if nodes > mesh.AllTell && !p.isRegular {
		wait = max(Stagger(wait, p.id), mesh.RowDelay(0, p.took, nodes))
	}
	p.due, p.isRegular = began.Add(max(wait, p.took+mesh.RowDebounce)), true
}
