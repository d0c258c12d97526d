package diagnose

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/pool"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
)

// countsShowRepair reports whether enough probes have been counted at the location of a finding about loss, latency or
// corruption to show that it has ended. The states of single paths cannot show that.
func (t *Tracker) countsShowRepair(r *rules.Round, c *finding.Candidate) bool {
	subject := countedSubject(c)
	return len(r.Stats) > 0 && !slices.ContainsFunc(r.Stats, func(p *locate.PathStats) bool {
		isConcerned := !c.IsOneFamily || c.Family == p.Family
		return isConcerned && !t.pools[p.Family].ShowsRepair(subject)
	})
}

func countedSubject(c *finding.Candidate) pool.Subject {
	s := pool.Subject{Measure: causes.Measure{Effect: causes.Lost, Traffic: causes.AllPackets}, ShowsOnPaths: true}
	if m := c.Measure; m != nil {
		s.Measure, s.ShowsOnPaths = *m, m.Effect == causes.Late && m.Share == 1
	} else if c.Kind == causes.HighLatency {
		s.Effect, s.Share = causes.Late, 1
	}
	switch l := c.Location; {
	case len(l.Groups) > 1:
		s.Nodes, s.Peers = l.Nodes, l.Groups[0]
	case l.Scope == locate.ScopePair && len(l.Nodes) == 2:
		s.Nodes, s.Peers = l.Nodes[:1], l.Nodes[1:]
	case l.Scope != locate.ScopeCluster:
		s.Nodes = l.Nodes
	}
	isNode := c.Location.Scope == locate.ScopeNode
	for _, selector := range c.Paths {
		if kind, err := mesh.ParsePathKind(selector.Path); err == nil {
			s.Paths = s.Paths.With(kind, !isNode || selector.Source != "", !isNode || selector.Destination != "")
		}
	}
	return s
}
