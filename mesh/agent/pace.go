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
	// hasNews says that the next row tells of a change, busy how many of the last ones did, one after the other.
	hasNews bool
	busy    int
}

// lasting is after how many rows with news an agent of a large mesh slows down. The first of a fault may tell of only
// some paths; those after the second tell little that is new.
const lasting = 2

// NewPace returns the pace of the agent with an ID that starts now.
func NewPace(now time.Time, id uint64) Pace {
	return Pace{due: now.Add(mesh.RowDebounce), id: id, hasNews: true}
}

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
	p.hasNews = true
	if soon := now.Add(p.delay(now.Sub(p.last), nodes)); soon.Before(p.due) {
		p.due = soon
	}
}

// delay is how long a change waits for its row, so long after the last one. In a large mesh thousands of agents see the
// same change at once. Each waits its own time: its row would otherwise wait as long at the server, and age there.
func (p *Pace) delay(sinceLast time.Duration, nodes int) time.Duration {
	wait := mesh.RowDelay(sinceLast, p.took, nodes)
	if nodes <= mesh.AllTell {
		return wait
	}
	calm := mesh.RowDelay(0, 0, nodes)
	if p.busy >= lasting {
		wait = max(wait, 2*calm-sinceLast)
	}
	return max(wait, Stagger(calm, p.id))
}

// Sent records a delivery, successful or not, in a mesh of so many nodes.
func (p *Pace) Sent(began, ended time.Time, nodes int) {
	p.last, p.took = began, ended.Sub(began)
	if p.hasNews {
		p.busy++
	} else {
		p.busy = 0
	}
	wait := mesh.RowInterval(nodes)
	if nodes > mesh.AllTell && p.hasNews {
		least := p.delay(0, nodes)
		wait = least + Stagger(wait-least, p.id)
	}
	p.due, p.hasNews = began.Add(max(wait, p.took+mesh.RowDebounce)), false
}
