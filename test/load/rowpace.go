package main

import (
	"time"

	"netchecker/mesh"
	core "netchecker/mesh/agent"
)

// rowPace says when a released agent sends its next row: after an interval, or soon after a change.
type rowPace struct {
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

// newRowPace returns the pace of the agent with an ID that starts now.
func newRowPace(now time.Time, id uint64) rowPace {
	return rowPace{due: now.Add(mesh.RowDebounce), id: id, hasNews: true}
}

// changed brings the next row forward, in a mesh of so many nodes. It never puts one off.
func (p *rowPace) changed(now time.Time, nodes int) {
	p.hasNews = true
	if soon := now.Add(p.delay(now.Sub(p.last), nodes)); soon.Before(p.due) {
		p.due = soon
	}
}

// delay is how long a change waits for its row, so long after the last one. In a large mesh thousands of agents see the
// same change at once. Each waits its own time: its row would otherwise wait as long at the server, and age there.
func (p *rowPace) delay(sinceLast time.Duration, nodes int) time.Duration {
	wait := mesh.RowDelay(sinceLast, p.took, nodes)
	if nodes <= mesh.AllTell {
		return wait
	}
	calm := mesh.RowDelay(0, 0, nodes)
	if p.busy >= lasting {
		wait = max(wait, 2*calm-sinceLast)
	}
	return max(wait, core.Stagger(calm, p.id))
}

// sent records a delivery, successful or not, in a mesh of so many nodes.
func (p *rowPace) sent(began, ended time.Time, nodes int) {
	p.last, p.took = began, ended.Sub(began)
	if p.hasNews {
		p.busy++
	} else {
		p.busy = 0
	}
	wait := mesh.RowInterval(nodes)
	if nodes > mesh.AllTell && p.hasNews {
		least := p.delay(0, nodes)
		wait = least + core.Stagger(wait-least, p.id)
	}
	p.due, p.hasNews = began.Add(max(wait, p.took+mesh.RowDebounce)), false
}
