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
}

// NewPace returns the pace of an agent that starts now.
func NewPace(now time.Time) Pace { return Pace{due: now.Add(mesh.RowDebounce)} }

// Due returns when to send the next row.
func (p *Pace) Due() time.Time { return p.due }

// Changed brings the next row forward, in a mesh of so many nodes. It never puts one off.
func (p *Pace) Changed(now time.Time, nodes int) {
	if soon := now.Add(mesh.RowDelay(now.Sub(p.last), p.took, nodes)); soon.Before(p.due) {
		p.due = soon
	}
}

// Sent records a delivery, successful or not, in a mesh of so many nodes.
func (p *Pace) Sent(began, ended time.Time, nodes int) {
	p.last, p.took = began, ended.Sub(began)
	p.due = began.Add(max(mesh.RowInterval(nodes), p.took+mesh.RowDebounce))
}
