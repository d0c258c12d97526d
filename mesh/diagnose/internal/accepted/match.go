package accepted

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// match returns the entries that accept a candidate. That is the first one that fits, or several if the diagnosis has
// merged the faults of their nodes.
func (l *List) match(c *finding.Candidate) (entries []*entry) {
	var alike []*entry
	for _, e := range l.entries {
		if !e.fitsFault(c) || !allows(e.Causes, c.Cause) {
			continue
		}
		if e.fitsPlace(&c.Location) {
			return []*entry{e}
		}
		alike = append(alike, e)
	}
	for _, part := range partsOf(&c.Location) {
		at := slices.IndexFunc(alike, func(e *entry) bool { return e.fitsPlace(&part) })
		if at < 0 {
			return nil
		}
		entries = append(entries, alike[at])
	}
	return entries
}

// partsOf divides a split into those between two groups, and a fault of several nodes into one of each.
func partsOf(at *finding.Location) (parts []finding.Location) {
	for i, group := range at.Groups {
		for _, other := range at.Groups[:i] {
			parts = append(parts, finding.Location{Scope: at.Scope, Groups: [][]string{other, group}})
		}
	}
	if len(at.Groups) == 0 && at.Scope != locate.ScopePair {
		for node := range slices.Chunk(at.Nodes, 1) {
			parts = append(parts, finding.Location{Scope: at.Scope, Nodes: node})
		}
	}
	return parts
}

// AwaitCauses makes candidates wait for a running experiment if its result decides whether they are accepted. They
// would otherwise be sent to the receivers of notifications first.
func (l *List) AwaitCauses(candidates []*finding.Candidate) {
	for _, e := range l.entries {
		for _, c := range candidates {
			if c.IsTesting && !allows(e.Causes, c.Cause) && e.fitsFault(c) && e.fitsPlace(&c.Location) {
				c.IsIncomplete = true
			}
		}
	}
}

func allows[T comparable](list []T, value T) bool {
	return len(list) == 0 || slices.Contains(list, value)
}

// fitsFault checks all conditions but the cause and the nodes.
func (e *entry) fitsFault(c *finding.Candidate) bool {
	if e.isExpired || e.Network != "" && e.Network != c.Location.Network {
		return false
	}
	if services := c.Services(); len(e.Services) > 0 && (len(services) == 0 || !finding.Subset(services, e.Services)) {
		return false
	}
	// The diagnosis does not call it a partition if one side has a single node.
	isWholeSide := e.partition != nil && e.peers.IsComplement && slices.Equal(c.Location.Nodes, e.nodes.Names)
	return allows(e.Kinds, c.Kind) || c.CutsOff() && isWholeSide
}

func (e *entry) fitsPlace(at *finding.Location) bool {
	switch {
	case !e.Nodes.IsSet():
		return true
	case len(at.Groups) > 0:
		return len(at.Groups) == 2 && e.fitsEnds(at.Groups[0], at.Groups[1])
	case at.Scope == locate.ScopePair && e.Peers.IsSet():
		return len(at.Nodes) == 2 && e.fitsEnds(at.Nodes[:1], at.Nodes[1:])
	}
	return e.peers.IsComplement && len(at.Nodes) > 0 && hasAll(e.nodes, at.Nodes)
}

func (e *entry) fitsEnds(a, b []string) bool {
	return hasAll(e.nodes, a) && hasAll(e.peers, b) || hasAll(e.nodes, b) && hasAll(e.peers, a)
}

func hasAll(set mesh.NodeSet, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool { return !set.Has(node) })
}

// neverHeard returns the nodes that may be cut off, and that were so before the server started. It knows no address of
// their agents, and so has no path and no finding for them.
func (e *entry) neverHeard(v *mesh.View) (nodes []string) {
	isAboutOutage := e.declares(causes.NodeDown) || e.declares(causes.NodeUnreachable)
	if !isAboutOutage || e.isExpired || e.Network == mesh.Pod.String() {
		return nil
	}
	hasAddress := func(i int) bool { return v.Agent(i).Primary().IsValid() }
	for _, node := range e.nodes.Names {
		if !slices.ContainsFunc(agentsOn(v, node), hasAddress) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
