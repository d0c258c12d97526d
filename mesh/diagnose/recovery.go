package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// sample counts the states of some paths or results of a finding, from which the tracker learns whether it has
// recovered. It counts none for a finding about a node that has left.
func (t *Tracker) sample(r *rules.Round, c *finding.Candidate) (states [probe.States]int) {
	switch {
	case slices.ContainsFunc(c.Nodes, func(node string) bool { return hasLeft(r, node) }):
		return states
	case awaitsReturn(r, c):
		return [probe.States]int{probe.Unknown: 1}
	case c.Class == locate.Fine:
		return t.sampleResults(r, c)
	case (c.Measure != nil || c.Class == locate.Lossy) && !t.countsShowRepair(r, c):
		return [probe.States]int{probe.Unknown: 1}
	case hasRecovered(r.Stats, c):
		return [probe.States]int{probe.OK: 1}
	}
	return sampleStates(r.Stats, c)
}

// awaitsReturn reports whether only nodes that are absent could show the repair of a finding.
func awaitsReturn(r *rules.Round, c *finding.Candidate) bool {
	isAbsent := func(node string) bool { return r.Standings.OfNode(node).Has(standing.Absent) }
	areAbsent := func(nodes []string) bool { return len(nodes) > 0 && locate.Count(nodes, isAbsent) == len(nodes) }
	switch {
	case c.Location.Scope == locate.ScopePair:
		return slices.ContainsFunc(c.Nodes, isAbsent)
	case areAbsent(c.Location.Nodes), slices.ContainsFunc(c.Location.Groups, areAbsent):
		return true
	}
	hasPeers := len(r.Stats) > 0 && len(r.Stats[0].All()) > 1
	return len(c.Paths) > 0 && !hasPeers && r.Standings.LastAbsence().Equal(r.Now)
}

// sampleStates counts the states of some paths of a finding.
func sampleStates(stats []*locate.PathStats, c *finding.Candidate) (states [probe.States]int) {
	const sample = 8
	if len(stats) == 0 {
		return states
	}
	for _, s := range c.Paths {
		kind, err := mesh.ParsePathKind(s.Path)
		// A node that returns has thousands of paths to probe, and the others have only a few to it.
		if err != nil || c.CutsOff() && s.Source != "" && s.Destination == "" {
			continue
		}
		p := stats[0]
		if s.Family == mesh.IPv6.String() {
			p = stats[len(stats)-1]
		}
		destinations := locate.Spread(selectedNodes(p, s.Destination, c.Location.Groups, 1), sample)
		for _, a := range locate.Spread(selectedNodes(p, s.Source, c.Location.Groups, 0), sample) {
			for _, b := range destinations {
				if state, exists := selectedState(p, &s, kind, a, b); exists {
					states[state]++
				}
			}
		}
	}
	return states
}

// hasLeft reports whether a node was deleted, or has no agent any more and is not expected back.
func hasLeft(r *rules.Round, node string) bool {
	if s := r.Standings.OfNode(node); !s.Allows(standing.Member) {
		return s.Has(standing.Gone)
	}
	for network := range mesh.Network(mesh.Networks) {
		i, isKnown := r.View.Find(mesh.Key{Node: node, Network: network})
		if !isKnown {
			continue
		}
		awaitsSuccessor := r.Standings.IsListed(node) && !isRetired(r.View, i)
		if awaitsSuccessor || !r.Standings.Agents[i].Has(standing.Left) {
			return false
		}
	}
	return true
}

// selectedNodes returns the nodes at one end of a selector's paths: the one that it names, a part of a split, or all.
func selectedNodes(p *locate.PathStats, name string, groups [][]string, end int) []int {
	var names []string
	switch {
	case name != "":
		names = []string{name}
	case len(groups) > 1:
		names = groups[end]
	default:
		return p.All()
	}
	return slices.DeleteFunc(slices.Clone(p.All()), func(n int) bool {
		_, isNamed := slices.BinarySearch(names, p.Nodes[n].Name)
		return !isNamed
	})
}

// selectedState returns the state of the path between two nodes, as far as a selector is about it; false if there is no
// such path.
func selectedState(p *locate.PathStats, s *finding.Selector, kind mesh.PathKind, a, b int) (probe.State, bool) {
	i, j, counts := p.Ends(a, b, kind)
	if i < 0 || j < 0 || i == j || a == b && (s.Source == "" || s.Destination == "") {
		return probe.Unknown, false
	}
	path, ok := p.View.PathBetween(i, j, p.Family)
	switch {
	case !ok, isRetired(p.View, i), isRetired(p.View, j), p.View.IsHidden(i, j, p.Family):
		return probe.Unknown, false
	case !counts:
		return probe.Unknown, true
	}
	return probeState(&path, s.Probe), true
}

// probeState returns the state of a path or, if that is ok, of the probe that a finding is about.
func probeState(path *mesh.Path, name string) probe.State {
	for _, k := range probe.AllKinds() {
		if path.State == probe.OK && k.String() == name {
			return path.Probes[k].State
		}
	}
	return path.State
}

// isRetired reports whether an agent has left without a successor, so that its paths stay unknown.
func isRetired(v *mesh.View, agent int) bool {
	const successor = 2 * time.Minute // gossip forgets it after as long
	m := v.Agent(agent)
	return m.Life == mesh.Left && v.Generated.Sub(m.Since) > successor
}
