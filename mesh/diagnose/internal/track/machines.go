package track

import (
	"slices"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
)

// This file has what becomes of an incident whose machines reboot or are replaced.

// Change is what has happened to the machines of a diagnosis since it was made. Its numbers are a stored format.
type Change uint8

// The changes. After any of them, the next candidate of the incident replaces its diagnosis without a wait.
const (
	Unchanged Change = iota
	// SomeBooted leaves the diagnosis true of its other nodes.
	SomeBooted
	NodeBooted
	NodeReplaced
	NodeRemoved
)

// noteMachines marks the open incidents whose nodes have booted since their diagnosis was last observed.
func (t *Tracker) noteMachines() {
	if t.standings == nil {
		return
	}
	for _, in := range t.incidents {
		a := in.alert
		if !in.isOpen || a.Key.Topic == finding.Leftover {
			continue
		}
		switch change := t.changeOf(a); {
		case a.isSilence() && change <= NodeBooted: // an outage lasts through the boot that ends it
		case change > a.change, a.change == NodeRemoved && change == NodeReplaced:
			a.change = change
		}
	}
}

// changeOf looks at the nodes of a diagnosis, and at those on which its cause lies.
func (t *Tracker) changeOf(a *alert) (change Change) {
	places := [][]string{a.AtNodes}
	if a.Location.Culprit != "" {
		places = append(places, []string{a.Location.Culprit})
	}
	switch a.Location.Scope {
	case locate.ScopeNode, locate.ScopeAgent:
		places = append(places, a.Location.Nodes)
	case locate.ScopePair:
		places = slices.AppendSeq(places, slices.Chunk(a.Location.Nodes, 1))
	}
	hasBooted := func(node string) bool { return t.standings.TimesOf(node).Booted.After(a.agreed) }
	isReplaced := func(node string) bool { return t.standings.TimesOf(node).Replaced.After(a.agreed) }
	for _, nodes := range places {
		switch booted := locate.Count(nodes, hasBooted); {
		case booted == 0:
		case booted < len(nodes):
			change = max(change, SomeBooted)
		case locate.Count(nodes, isReplaced) < len(nodes):
			change = max(change, NodeBooted)
		default:
			change = NodeReplaced
		}
	}
	return change
}

// isInherited reports whether a candidate is the fault of an incident on new nodes of the same pool. Their causes may
// differ while the evidence arrives.
func (t *Tracker) isInherited(in *incident, c *finding.Candidate) bool {
	a := in.alert
	isAlike := a.Class == c.Class && finding.GroupKind(a.Kind) == finding.GroupKind(c.Kind)
	if t.standings == nil || !isAlike || !IsOfNodes(&a.Candidate) || !IsOfNodes(c) || c.Accepted != a.Accepted {
		return false
	}
	for _, node := range c.Location.Nodes {
		next := t.standings.Machine(node)
		isPredecessor := func(node string) bool {
			m := t.standings.Machine(node)
			return m.IsReplaceable() && m.Pool == next.Pool
		}
		if !next.Created.After(in.since) || t.now.Sub(next.Created) > inheriting ||
			!slices.ContainsFunc(a.Location.Nodes, isPredecessor) {
			return false
		}
	}
	return true
}

// IsOfNodes reports whether a diagnosis is about some nodes, each by itself.
func IsOfNodes(c *finding.Candidate) bool {
	return len(c.Location.Nodes) > 0 && (c.Location.Scope == locate.ScopeNode || c.Location.Scope == locate.ScopeAgent)
}

// moveTo notes that the fault of an incident has left its nodes for those of a candidate. Among heirs it needs no hold,
// since their removal is no repair either.
func (t *Tracker) moveTo(in *incident, c *finding.Candidate) {
	in.heirs, in.grown = t.heirsOf(in, c), t.now
	if in.heirs == nil {
		in.move(0, t.now)
	}
}

// heirsOf returns the nodes of a candidate if they replace those of an incident, and are no more. The fault has then
// moved and not spread, so its alert stays.
func (t *Tracker) heirsOf(in *incident, c *finding.Candidate) []string {
	if !t.isInherited(in, c) {
		return nil
	}
	stays := func(node string) bool { return t.standings.OfNode(node).Allows(standing.Member) }
	nodes := in.alert.Location.Nodes
	haveLeft := in.alert.change == NodeRemoved || !slices.ContainsFunc(nodes, stays)
	if !haveLeft || len(c.Location.Nodes) > len(nodes) {
		return nil
	}
	return c.Location.Nodes
}
