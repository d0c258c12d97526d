// Package accepted applies the list of accepted findings to the rounds of the diagnosis.
//
// Most entries act after a round: match.go compares them with its findings, and cover.go says which paths, agents and
// results these account for. An entry for a partition acts before the round, see partition.go.
package accepted

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/track"
	"netchecker/mesh/diagnose/locate"
)

// List holds the entries and what they have matched. The zero value is empty, and costs nothing.
type List struct {
	entries []*entry
	view    *mesh.View
	// names are those of the view's nodes, sorted.
	names      []string
	hidden     *mesh.PathMask
	acceptance mesh.Acceptance
}

type entry struct {
	accept.Entry
	number         int
	isNode, isPeer func(name string, labels map[string]string) bool
	// nodes and peers are those that it selects in this round. Without Peers, these are all other nodes.
	nodes, peers        mesh.NodeSet
	isExpired, hasMatch bool
	// partition is nil unless the entry declares one.
	partition *partition
}

// NewList returns the list of some entries.
func NewList(entries []accept.Entry) (l List) {
	for i, given := range entries {
		e := &entry{Entry: given, number: i + 1, isNode: given.Nodes.Matcher(), isPeer: given.Peers.Matcher()}
		if e.declares(causes.Partition) {
			e.partition = &partition{entry: e}
		}
		l.entries = append(l.entries, e)
	}
	return l
}

// declares reports whether the entry names nodes for a kind, and has no condition that only a diagnosis can meet.
func (e *entry) declares(k causes.Kind) bool {
	return slices.Contains(e.Kinds, k) && e.Nodes.IsSet() && len(e.Causes)+len(e.Services) == 0
}

// IsEmpty reports whether there is no entry.
func (l *List) IsEmpty() bool { return len(l.entries) == 0 }

// Begin starts a round. It returns the view to diagnose and the partitions that this hides, and marks the agents that
// they keep from reporting as ignored.
func (l *List) Begin(
	v *mesh.View, now time.Time, labels func(node string) map[string]string, ignored []bool,
) (_ *mesh.View, separations []inhibit.Separation) {
	l.view, l.names = v, l.names[:0]
	for i := range v.Len() {
		if node := v.Agent(i).Node; i == 0 || node != v.Agent(i-1).Node {
			l.names = append(l.names, node)
		}
	}
	var sets []mesh.PathSet
	for _, e := range l.entries {
		e.isExpired, e.hasMatch = e.HasExpired(now), false
		e.selectNodes(l.names, labels)
		if e.partition == nil {
			continue
		}
		e.partition.observe(v, now, l.names)
		if own := e.partition.paths(); len(own) > 0 {
			sets = append(sets, own...)
			separations = append(separations, inhibit.Separation{Nodes: e.nodes, Paths: own})
		}
		for _, i := range e.partition.silentAgents(v) {
			ignored[i] = true
		}
	}
	l.hidden = l.hidden.Next(sets)
	return v.Hiding(l.hidden), separations
}

func (e *entry) selectNodes(names []string, labelsOf func(node string) map[string]string) {
	if !e.Nodes.IsSet() {
		e.nodes, e.peers = mesh.NodeSet{IsComplement: true}, mesh.NodeSet{IsComplement: true}
		return
	}
	e.nodes, e.peers = mesh.NodeSet{}, mesh.NodeSet{}
	for _, name := range names {
		switch labels := labelsOf(name); {
		case e.isNode(name, labels):
			e.nodes.Names = append(e.nodes.Names, name)
		case e.Peers.IsSet() && e.isPeer(name, labels):
			e.peers.Names = append(e.peers.Names, name)
		}
	}
	if !e.Peers.IsSet() || len(e.nodes.Names)+len(e.peers.Names) == len(names) {
		e.peers = mesh.NodeSet{Names: e.nodes.Names, IsComplement: true}
	}
}

// Outcome is what a round of the diagnosis has found.
type Outcome struct {
	Alerts []track.Alert
	// Candidates include those that others explain.
	Candidates []*finding.Candidate
	Explained  inhibit.Explained
	Faults     *inhibit.Faults
}

// End ends a round. It returns the alerts together with those of declared partitions, and by their IDs the entries
// that accept them.
func (l *List) End(o Outcome) (alerts []track.Alert, by map[string]*mesh.AcceptedEntry) {
	c := newCover(l.view)
	alerts, by = o.Alerts, l.matchAlerts(o.Alerts, c)
	c.addConsequences(&o)
	var states []mesh.AcceptedEntry
	for _, e := range l.entries {
		if p := e.partition; p != nil {
			c.addPartition(p)
			if a := p.alert(l.view); a != nil {
				alerts, by[a.ID], e.hasMatch = append(alerts, *a), e.describe(), e.hasMatch || a.Closed.IsZero()
			}
		}
		for _, node := range e.neverHeard(l.view) {
			c.addAbsentNode(node)
			e.hasMatch = true
		}
		states = append(states, e.state())
	}
	sets := c.pathSets()
	paths := l.hidden.Next(sets) // one cache serves both if only partitions are accepted
	if paths != l.hidden {
		paths = l.acceptance.Paths.Next(sets)
	}
	l.acceptance, l.view = mesh.Acceptance{Paths: paths, Silent: c.silent, Results: c.results, Entries: states}, nil
	return alerts, by
}

// matchAlerts returns the entries of the accepted alerts by their IDs, and adds the open ones to a cover.
func (l *List) matchAlerts(alerts []track.Alert, c *cover) map[string]*mesh.AcceptedEntry {
	slices.SortFunc(alerts, func(a, b track.Alert) int { return cmp.Compare(a.ID, b.ID) }) // for the same mask
	by := map[string]*mesh.AcceptedEntry{}
	for i := range alerts {
		a := &alerts[i]
		entries := l.match(&a.Candidate)
		if len(entries) == 0 {
			c.hasOtherOutage = c.hasOtherOutage || a.Class == locate.Unreachable
			continue
		}
		by[a.ID] = entries[0].describe()
		for _, e := range entries {
			e.hasMatch = e.hasMatch || a.Closed.IsZero()
		}
	}
	for i := range alerts {
		if a := &alerts[i]; by[a.ID] != nil && a.Closed.IsZero() {
			c.addFinding(&a.Candidate)
		}
	}
	return by
}

// Acceptance returns what the last round has accepted.
func (l *List) Acceptance() mesh.Acceptance { return l.acceptance }

// describe returns the entry as a finding names it.
func (e *entry) describe() *mesh.AcceptedEntry {
	return &mesh.AcceptedEntry{Number: e.number, Reason: e.Reason, Until: e.Until, State: mesh.EntryMatched}
}

func (e *entry) state() mesh.AcceptedEntry {
	s, why := *e.describe(), ""
	switch {
	case e.isExpired:
		s.State, why = mesh.EntryExpired, "expired at "+e.Until.UTC().Format(time.DateTime+"Z")
	case e.hasMatch:
		return s
	case !e.nodes.IsComplement && len(e.nodes.Names) == 0:
		s.State, why = mesh.EntryUnmatched, "selects no node"
	case !e.peers.IsComplement && len(e.peers.Names) == 0:
		s.State, why = mesh.EntryUnmatched, "selects no peer"
	default:
		s.State, why = mesh.EntryUnmatched, "matches no finding"
	}
	s.Note = fmt.Sprintf("Entry %d of the accepted findings (%s) %s.", e.number, e.Reason, why)
	return s
}

// agentsOn returns the numbers of a node's agents.
func agentsOn(v *mesh.View, node string) (agents []int) {
	for i, _ := v.Find(mesh.Key{Node: node}); i < v.Len() && v.Agent(i).Node == node; i++ {
		agents = append(agents, i)
	}
	return agents
}

func isReporting(v *mesh.View, agent int) bool {
	state, _ := v.Reported(agent)
	return state == mesh.Reporting
}
