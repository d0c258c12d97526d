package accepted

import (
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/matrix"
)

// Decide marks a candidate if it is accepted. open is its finding, or nil. It judges the open finding, so that one odd
// round raises no alert. It judges a more severe candidate itself.
func (l *List) Decide(c, open *finding.Candidate) {
	subject := c
	if open != nil && !open.IsMilderThan(c) {
		subject = open
	}
	if entries := l.match(subject); len(entries) > 0 {
		c.Accepted = &entries[0].Entry
	}
	// If an experiment decides, the finding waits for it. It would otherwise be sent to receivers first.
	for _, e := range l.entries {
		if c.IsTesting && !allows(e.Causes, c.Cause) && e.fitsFault(c) && e.fitsPlace(&c.Location) {
			c.IsIncomplete = true
		}
	}
}

// Accepts reports whether the present entries accept an open finding.
func (l *List) Accepts(open *finding.Candidate) bool { return len(l.match(open)) > 0 }

// match returns the entries that accept a candidate. That is the first one that fits, or several if the diagnosis has
// merged the faults of their nodes.
func (l *List) match(c *finding.Candidate) (entries []*entry) {
	if e := l.declaring(c.Key); e != nil && (!c.Extent.IsSilent || e.allowsSilence()) {
		return []*entry{e} // also while the finding still names nodes that are gone
	}
	var alike []*entry
	place := c.Location
	place.Nodes = c.AllNodes()
	for _, e := range l.entries {
		if !e.fitsFault(c) || !allows(e.Causes, c.Cause) || e.exceededBy(c) != "" {
			continue
		}
		if e.fitsPlace(&place) {
			return []*entry{e}
		}
		alike = append(alike, e)
	}
	for _, part := range partsOf(&place) {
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

func allows[T comparable](list []T, value T) bool {
	return len(list) == 0 || slices.Contains(list, value)
}

// exceededBy returns the key of a limit that a candidate exceeds, or "".
func (e *entry) exceededBy(c *finding.Candidate) string {
	if c.Extent.IsSilent && e.Peers.IsSet() {
		return "peers"
	}
	return e.Exceeded(c.Location.Scope, c.Severity, c.ExtentFrom(e.nodes.Has))
}

// fitsFault checks the time, the network, the services and the kind.
func (e *entry) fitsFault(c *finding.Candidate) bool {
	if e.isExpired || e.Network != "" && e.Network != c.Location.Network {
		return false
	}
	services := strings.Fields(strings.Join(c.Services(), " ")) // the list of an entry is split at spaces too
	if len(e.Services) > 0 && (len(services) == 0 || !finding.Subset(services, e.Services)) {
		return false
	}
	if c.Key.Topic == finding.Leftover && c.Kind == causes.Unexplained && !e.namesSubjectOf(c) {
		return false
	}
	// The diagnosis does not call it a partition if one side has a single node.
	isWholeSide := e.partition != nil && e.peers.IsComplement && slices.Equal(c.Location.Nodes, e.nodes.Names)
	return allows(e.Kinds, c.Kind) || c.CutsOff() && isWholeSide
}

// namesSubjectOf keeps a bare entry for unexplained paths from accepting whatever else the diagnosis misses.
func (e *entry) namesSubjectOf(c *finding.Candidate) bool {
	if len(c.Services())+len(c.Extent.Probes) == 0 {
		return e.Nodes.IsSet()
	}
	return len(e.Services)+len(e.Probes) > 0
}

func (e *entry) fitsPlace(at *finding.Location) bool {
	switch {
	case !e.Nodes.IsSet():
		return true
	case len(at.Groups) > 0:
		return len(at.Groups) == 2 && e.fitsEnds(at.Groups[0], at.Groups[1])
	case at.Scope == locate.ScopePair && e.Peers.IsSet():
		return len(at.Nodes) == 2 && e.fitsEnds(at.Nodes[:1], at.Nodes[1:])
	case at.Scope == locate.ScopePair && e.Scope == locate.ScopeNode && e.Paths != 0:
		// With a single witness, the outage of a node looks like that of a pair.
		return slices.ContainsFunc(at.Nodes, e.nodes.Has)
	}
	// The fault of a node hits its paths to all others, which must be its peers.
	hasAllPeers := e.peers.IsComplement && (!e.Peers.IsSet() || len(e.nodes.Names) == 1)
	return hasAllPeers && len(at.Nodes) > 0 && hasAll(e.nodes, at.Nodes)
}

func (e *entry) fitsEnds(a, b []string) bool {
	return hasAll(e.nodes, a) && hasAll(e.peers, b) || hasAll(e.nodes, b) && hasAll(e.peers, a)
}

func hasAll(set mesh.NodeSet, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool { return !set.Has(node) })
}

// neverHeard returns the nodes that may be cut off, and that were so before the server started. It knows no address of
// their agents, and so has no path and no finding for them.
func (e *entry) neverHeard(v *matrix.View) (nodes []string) {
	isAboutOutage := e.declares(causes.NodeDown, locate.ScopeNode) ||
		e.declares(causes.NodeUnreachable, locate.ScopeNode)
	if !isAboutOutage || e.isExpired || !e.allowsSilence() {
		return nil
	}
	hasAddress := func(i int) bool { return v.Agent(i).Primary().IsValid() }
	for _, node := range e.nodes.Names {
		if !slices.ContainsFunc(locate.AgentsOn(v, node), hasAddress) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
