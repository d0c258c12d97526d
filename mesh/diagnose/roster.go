package diagnose

import (
	"maps"
	"slices"
	"time"

	"netchecker/mesh"
)

const (
	// newRun is how long a restarted agent is ignored, since its peers still probe its old address.
	newRun = 6 * time.Second
	// firstRows is how long after the server's start the first row of an agent may take if it needs a relay.
	firstRows = 8 * time.Second
	// stallDelay is the delay of a round that shows that the server lacks CPU. It then needs catchUp to read the rows
	// that have waited, and missing rows are blamed on that for at most maxStall.
	stallDelay, catchUp, maxStall = 500 * time.Millisecond, 8 * time.Second, time.Minute
)

// roster follows the starts and reports of agents, to tell faults from restarts of agents and of the server.
type roster struct {
	// started is the time of the first round, and lastStall that of the last late one.
	started, lastStall time.Time
	// hasReport is set once any agent has reported.
	hasReport bool
	runs      map[mesh.Key]run
	// ignored marks, by their index in the view, the agents that are new, leaving or on a deleted node.
	ignored []bool
}

// run is one life of an agent's process.
type run struct {
	name string
	boot uint64
	seen time.Time
}

func (r *roster) update(in *Input) {
	if r.started.IsZero() {
		r.started = in.Now
	}
	if in.Late >= stallDelay {
		r.lastStall = in.Now
	}
	v := in.View
	r.hasReport = r.hasReport || isAnyReporting(v)
	r.ignored = slices.Grow(r.ignored[:0], v.Len())[:v.Len()]
	for i := range v.Len() {
		m := v.Agent(i)
		node := in.Nodes[m.Node]
		// The pods of a dead node are told to leave as well.
		r.ignored[i] = r.isNew(in, i) || node.Gone || in.Leaving[m.Name] && !node.NotReady
	}
	if len(r.runs) > 2*v.Len()+64 {
		maps.DeleteFunc(r.runs, func(key mesh.Key, _ run) bool {
			_, isThere := v.Find(key)
			return !isThere
		})
	}
}

// isNew records the run of an agent, and reports whether it has just started.
func (r *roster) isNew(in *Input, agent int) bool {
	m := in.View.Agent(agent)
	current, isKnown := r.runs[m.Key]
	if !isKnown || current.name != m.Name || current.boot != m.Boot {
		current = run{m.Name, m.Boot, in.Now}
		r.runs[m.Key] = current
	}
	settle := newRun
	if row, _ := in.View.RowOf(agent); row != nil {
		settle = max(settle, row.Interval*3/2)
	}
	return current.seen.After(r.started) && in.Now.Sub(current.seen) < settle
}

func isAnyReporting(v *mesh.View) bool {
	for i := range v.Len() {
		if state, _ := v.Reported(i); state == mesh.Reporting {
			return true
		}
	}
	return false
}

// awaited returns the nodes with an agent whose first row to a new server may still be on its way.
func (r *roster) awaited(in *Input) map[string]bool {
	if in.Now.Sub(r.started) >= firstRows {
		return nil
	}
	nodes := map[string]bool{}
	for i := range in.View.Len() {
		if state, _ := in.View.Reported(i); state == mesh.ReportAbsent {
			nodes[in.View.Agent(i).Node] = true
		}
	}
	return nodes
}

// lastReport returns the time of the last row while no agent reports, and whether rows are overdue. They are not if the
// server is new or, unless the finding is open already, has just stalled.
func (r *roster) lastReport(in *Input, isOpen bool) (last time.Time, isOverdue bool) {
	isExpected := false
	for i := range in.View.Len() {
		if state, at := in.View.Reported(i); !state.IsAway() && !r.ignored[i] {
			if isExpected = true; at.After(last) {
				last = at
			}
		}
	}
	isCatchingUp := in.Now.Sub(r.lastStall) < catchUp && in.Now.Sub(last) < maxStall
	return last, isExpected && r.hasReport && (isOpen || !isCatchingUp)
}
