package matrix

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/roster"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// View is the matrix at one moment. It is immutable but for round trips, see Matrix.View; any goroutine may read it.
type View struct {
	// Generated is the moment.
	Generated time.Time
	*layout
	entries []*entry
	reports []mesh.ReportState
	tallies []tally
	// left has the places of agents that are away, and leftIn counts them by family.
	left   bitset
	leftIn [mesh.Families]int
	// past says that the rows are made of what was kept: they say nothing of what was heard.
	past    bool
	derived *derived
	ledger  *ledger
	// hidden is nil except in the result of Hiding.
	hidden     *placedMask
	acceptance Acceptance
	absences   mesh.Absences
}

func newView(l *layout, at time.Time) *View {
	return &View{Generated: at, layout: l, entries: make([]*entry, len(l.members)),
		reports: make([]mesh.ReportState, len(l.members)), tallies: make([]tally, len(l.members)), left: l.newBits(),
		derived: &derived{}}
}

// derived is what a view works out when it is first needed.
type derived struct {
	agents once[[]AgentView]
	counts once[[mesh.PathKinds]Counts]
	from   once[[][mesh.Networks][probe.States]int]
	state  once[probe.State]
	// placed and accepted follow from the acceptance.
	placed   once[*placedMask]
	accepted once[[mesh.PathKinds]Counts]
	// bad is the scanner of BadFrom while none is in use.
	bad atomic.Pointer[scanner]
}

// once is a value that is made when it is first wanted.
type once[T any] struct {
	made  sync.Once
	value T
}

func (o *once[T]) get(compute func() T) T {
	o.made.Do(func() { o.value = compute() })
	return o.value
}

// AgentView is one agent of the roster and what its rows say of itself.
type AgentView struct {
	roster.Member
	Report mesh.ReportState
	// LastReport is when the last row came; the zero time when none did.
	LastReport time.Time
	// Via names the agent that relayed the last row; "" when it came directly.
	Via      string
	Doubt    mesh.Doubt
	Services []probe.Service
	Checks   []probe.Service
	// HasOnlyHealthyServices, if set, saves a look at the services of thousands of agents.
	HasOnlyHealthyServices bool
	// Unwanted is what the agent's probe port gets that no agent sends, as its last row says.
	Unwanted mesh.Unwanted
	// Gaps are those of the last row.
	Gaps []mesh.Gap
	// Evidence is what the node last told about itself, at EvidenceAt; nil when it never did.
	Evidence   *evidence.Packed
	EvidenceAt time.Time
}

// Agents lists the agents that should exist, sorted by key. Callers share the list and must not change it.
func (v *View) Agents() []AgentView { return v.derived.agents.get(v.listAgents) }

func (v *View) listAgents() []AgentView {
	out := make([]AgentView, len(v.members))
	for i := range out {
		out[i] = AgentView{Member: v.members[i], Report: v.reports[i]}
		if e := v.entries[i]; e != nil {
			out[i].LastReport, out[i].Via = e.received, e.via
			out[i].Doubt, out[i].Services = e.row.Doubt, believed(&e.row, e.row.Services)
			out[i].HasOnlyHealthyServices = e.hasOnlyHealthyServices
			out[i].Checks = believed(&e.row, e.row.Checks)
			out[i].Unwanted, out[i].Gaps = e.row.Unwanted, e.row.Gaps
			out[i].Evidence, out[i].EvidenceAt = v.EvidenceOf(i)
		}
	}
	return out
}

// believed are the services or checks of a row. What a doubting agent finds wrong with them may be its own fault.
func believed(row *Row, results []probe.Service) []probe.Service {
	if row.EffectiveDoubt() == 0 {
		return results
	}
	out := slices.Clone(results)
	for i := range out {
		if out[i].State >= probe.Degraded {
			out[i].State, out[i].Age = probe.Unknown, 0
		}
	}
	return out
}

// stateOf is the state of the path from agent i to a place that has a slot.
func (v *View) stateOf(i, place int) probe.State {
	if v.reports[i] != mesh.Reporting || v.reports[place>>1].IsAway() || v.IsHidden(i, place>>1, mesh.Family(place&1)) {
		return probe.Unknown
	}
	e := v.entries[i]
	return e.believe(e.cells.state(int(v.slotOf[place])))
}

// Sets of states, as in Filter.States.
const (
	allStates    = 1<<probe.States - 1
	badStates    = allStates &^ (1 << probe.OK)
	brokenStates = 1<<probe.Degraded | 1<<probe.Failing
)

// HasFamily reports whether any agent has an address of a family.
func (v *View) HasFamily(f mesh.Family) bool {
	return slices.ContainsFunc(v.family[f], func(word uint64) bool { return word != 0 })
}

// Paths yields the chosen paths in the order of source, destination and family.
func (v *View) Paths(f mesh.Filter) iter.Seq[mesh.Path] {
	return func(yield func(mesh.Path) bool) {
		for ref := range v.Refs(f) {
			if !yield(v.Path(ref)) {
				return
			}
		}
	}
}

// Ref names a path of one View and its state: what there is to know of a path without leaving its
// source's row. Path tells the rest, at the price of a look at the destination's row.
type Ref struct {
	source, place int32
	State         probe.State
}

// Refs yields the chosen paths as Paths does, at some 20 ns each.
func (v *View) Refs(f mesh.Filter) iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		s := v.newScanner(f)
		for i, end := v.agentsOn(f.Source); i < end; i++ {
			if !s.scan(i, yield) {
				return
			}
		}
	}
}

// agentsOn returns the numbers of a node's agents as a range, and of all agents for "".
func (v *View) agentsOn(node string) (first, end int) {
	if node == "" {
		return 0, len(v.members)
	}
	first, _ = v.Find(mesh.Key{Node: node})
	for end = first; end < len(v.members) && v.members[end].Node == node; {
		end++
	}
	return first, end
}

// PathKinds returns the kinds of paths that the mesh can have: only HostToHost where all agents that have not left
// are in the host network.
func (v *View) PathKinds() []mesh.PathKind {
	var has [mesh.Networks]bool
	for i := range v.members {
		if v.reports[i] != mesh.ReportLeft {
			has[v.members[i].Network&1] = true
		}
	}
	if has[mesh.Host] && !has[mesh.Pod] {
		return []mesh.PathKind{mesh.HostToHost}
	}
	return []mesh.PathKind{mesh.PodToPod, mesh.HostToPod, mesh.PodToHost, mesh.HostToHost}
}
