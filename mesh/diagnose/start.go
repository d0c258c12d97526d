package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// firstRows is how long after a server's start the first row of an agent that needs a relay may take: two deliveries.
const firstRows = 8 * time.Second

// awaitedIn returns the nodes with an agent that a server which has just started has not heard yet.
func (t *Tracker) awaitedIn(v *mesh.View) map[string]bool {
	if t.now.Sub(t.first) >= firstRows {
		return nil
	}
	nodes := map[string]bool{}
	for i := range v.Len() {
		if state, _ := v.Reported(i); state == mesh.ReportAbsent {
			nodes[v.Agent(i).Node] = true
		}
	}
	return nodes
}

// awaits reports whether a finding without a cause is about a node that may be about to report one.
func (t *Tracker) awaits(k *track) bool {
	return k.Cause == causes.CauseUnknown && len(k.nodes) == 1 && t.awaited[k.nodes[0]]
}

// ignored reports whether an agent is of no account in this round.
func (t *Tracker) ignored(i int) bool { return t.gate[i] }

// meet notes which agents are new, and which are of no account.
func (t *Tracker) meet(in Input) {
	v := in.View
	t.gate = slices.Grow(t.gate[:0], v.Len())[:v.Len()]
	for i := range v.Len() {
		m := v.Agent(i)
		old, known := t.runs[m.Key]
		now := run{name: m.Name, boot: m.Boot, seen: old.seen, fresh: old.fresh}
		if !known || old.name != now.name || old.boot != now.boot {
			now.seen, now.fresh = in.Now, !t.first.Equal(in.Now)
		}
		t.runs[m.Key] = now
		state, _ := v.Reported(i)
		t.heard = t.heard || state == mesh.Reporting
		settle := newRun
		if row, _ := v.RowOf(i); row != nil {
			settle = max(settle, row.Interval*3/2)
		}
		t.gate[i] = now.fresh && in.Now.Sub(now.seen) < settle || in.Nodes[m.Node].Gone ||
			in.Leaving[m.Name] && !in.Nodes[m.Node].NotReady // of a dead node pods are told to go as well
	}
	if len(t.runs) > 2*v.Len()+64 { // forget who is gone
		for key := range t.runs {
			if _, there := v.Find(key); !there {
				delete(t.runs, key)
			}
		}
	}
}
