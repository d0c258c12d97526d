package diagnose

import (
	"slices"

	"netchecker/mesh"
)

// selection is the selectors of a finding that differ only in the kind of path.
type selection struct {
	source, destination, family string
	kinds                       []string
}

// selectedBy returns the paths that a finding's selectors and location name together.
func selectedBy(f *Finding) (marks Marks) {
	selections := selectionsOf(f.Paths)
	for _, s := range append(selections, ofUnlistedNodes(f, selections)...) {
		m := Mark{Finding: f.ID, IsFault: f.Counts(), Kinds: s.kinds, Family: s.family}
		groups := f.Location.Groups
		if len(groups) < 2 {
			m.Sources, m.Destinations = oneOrAll(s.source), oneOrAll(s.destination)
			marks = marks.merge(m)
			continue
		}
		for i, group := range groups { // selectors cannot name groups
			others := slices.Delete(slices.Clone(groups), i, i+1)
			m.Sources, m.Destinations = slices.Clone(group), slices.Concat(others...)
			marks = append(marks, m)
		}
	}
	for _, m := range marks {
		slices.Sort(m.Sources)
		slices.Sort(m.Destinations)
	}
	return marks
}

func oneOrAll(node string) []string {
	if node == "" {
		return nil
	}
	return []string{node}
}

func selectionsOf(selectors []Selector) (list []selection) {
	for kind := range mesh.PathKind(mesh.PathKinds) {
		for _, s := range selectors {
			if s.Path != "" && s.Path != kind.String() {
				continue
			}
			at := slices.IndexFunc(list, func(o selection) bool {
				return o.source == s.Source && o.destination == s.Destination && o.family == s.Family
			})
			if at < 0 {
				at = len(list)
				list = append(list, selection{source: s.Source, destination: s.Destination, family: s.Family})
			}
			list[at].kinds = slices.Compact(append(list[at].kinds, kind.String()))
		}
	}
	return list
}

// ofUnlistedNodes completes a finding about many nodes with one fault, which has selectors for only some of them. The
// others get those of the first.
func ofUnlistedNodes(f *Finding, listed []selection) (more []selection) {
	isListed := map[string]bool{}
	for _, s := range listed {
		isListed[s.source], isListed[s.destination] = true, true
	}
	nodes := f.Location.Nodes
	first := slices.IndexFunc(nodes, func(node string) bool { return isListed[node] })
	if len(nodes) <= 2 || first < 0 { // a second node is the other owner of an address
		return nil
	}
	unlisted := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return isListed[node] })
	for _, s := range listed {
		for _, node := range unlisted {
			switch {
			case s.source == nodes[first] && s.destination == "":
				more = append(more, selection{node, "", s.family, s.kinds})
			case s.source == "" && s.destination == nodes[first]:
				more = append(more, selection{"", node, s.family, s.kinds})
			}
		}
	}
	return more
}

// merge adds a mark to those of its finding. Whole rows of the same paths become one mark, and so do whole columns.
func (marks Marks) merge(m Mark) Marks {
	for i := range marks {
		o := &marks[i]
		isSameShape := (o.Sources == nil) == (m.Sources == nil) && (o.Destinations == nil) == (m.Destinations == nil)
		isPair := m.Sources != nil && m.Destinations != nil
		if isSameShape && !isPair && o.Family == m.Family && slices.Equal(o.Kinds, m.Kinds) {
			o.Sources = append(o.Sources, m.Sources...)
			o.Destinations = append(o.Destinations, m.Destinations...)
			return marks
		}
	}
	return append(marks, m)
}
