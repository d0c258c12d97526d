package locate

import (
	"slices"

	"netchecker/mesh/diagnose/internal/standing"
)

// IsUnjoined reports whether all agents of a node are known only from Kubernetes.
func (p *PathStats) IsUnjoined(n int) bool {
	hasJoined := func(i int32) bool { return i >= 0 && !p.Standings.Agents[i].Has(standing.Unjoined) }
	agents := p.Nodes[n].Agent[:]
	return slices.Max(agents) >= 0 && !slices.ContainsFunc(agents, hasJoined)
}

// unjoined returns the nodes that have been cut off from their start, and excuses their paths. They come before all
// other suspects, because a large pool of them looks like a fault of the cluster or of the smaller, healthy side.
func (p *PathStats) unjoined(c Class, x *excuse) (found []Suspect) {
	if c != Unreachable {
		return nil
	}
	nodes := slices.DeleteFunc(slices.Clone(p.all), func(n int) bool { return !p.IsUnjoined(n) || !p.unreached(n) })
	if len(nodes) == 0 || !p.hasWorkingPath() {
		return nil
	}
	for _, n := range nodes {
		s := newSuspect(c, ScopeNode)
		s.Node, s.Cells = n, p.cellsOf(n, c)
		s.Weight, s.Witnesses = p.nodeWeight(&s.Cells), s.Cells.peers()
		p.excuseNode(&s, x)
		found = append(found, s)
	}
	p.count(c, x)
	return found
}

// hasWorkingPath reports whether any node reaches another.
func (p *PathStats) hasWorkingPath() bool {
	return slices.ContainsFunc(p.poll(Unreachable).votes, func(v vote) bool { return !v.symptoms.Has(Unreachable) })
}
