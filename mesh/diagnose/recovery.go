package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// sampleStates counts the states of some paths of a finding, from which the tracker learns whether it has recovered. It
// counts none for a finding about a node that has left.
func sampleStates(in *Input, stats []*locate.PathStats, c *finding.Candidate) (states [probe.States]int) {
	const sample = 8
	if len(stats) == 0 || slices.ContainsFunc(c.Nodes, in.hasLeft) {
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

// hasLeft reports whether a node was deleted, or has no agent any more.
func (in *Input) hasLeft(node string) bool {
	for network := range mesh.Network(mesh.Networks) {
		if i, isKnown := in.View.Find(mesh.Key{Node: node, Network: network}); isKnown {
			if state, _ := in.View.Reported(i); state != mesh.ReportLeft {
				return in.Nodes[node].Gone
			}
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
