package locate

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

const (
	// MaxCompared is how many healthy nodes a suspect is compared with.
	MaxCompared = 24
	// MaxExamined is among how many they are looked for: the more, the surer that the suspects have looked at enough of
	// them.
	MaxExamined = 8 * MaxCompared
)

// AreAlike reports whether two nodes can be compared, by the links that their host agents read. They cannot if they
// have different forwarders, as during a migration to another CNI.
func AreAlike(one, other evidence.Links) bool {
	return len(one) == 0 || len(other) == 0 || dataplane.ForwarderWith(one) == dataplane.ForwarderWith(other)
}

// OnSideOf returns those of a list that no accepted partition separates from some suspects. The others are no controls,
// since routes to them may be missing on purpose. Without suspects, it takes the largest side.
func (p *PathStats) OnSideOf(suspects, list []int) []int {
	if p.View.HiddenPaths() == nil || len(list) == 0 {
		return list
	}
	if len(suspects) == 0 {
		some := Spread(list, MaxCompared)
		apart := func(a int) int { return Count(some, func(b int) bool { return p.areSeparated(a, b) }) }
		suspects = []int{slices.MinFunc(some, func(a, b int) int { return apart(a) - apart(b) })}
	}
	return slices.DeleteFunc(slices.Clone(list), func(n int) bool {
		return slices.ContainsFunc(suspects, func(m int) bool { return m >= 0 && p.areSeparated(m, n) })
	})
}

// PeersOf is All on the side of a node. A sample of All may miss a small pool.
func (p *PathStats) PeersOf(n int) []int {
	hidden := p.View.HiddenPaths()
	if hidden == nil {
		return p.All()
	}
	side := hidden.Side(p.Name(n))
	if p.peers[side] == nil {
		p.peers[side] = p.OnSideOf([]int{n}, p.All())
	}
	if len(p.peers[side]) == 1 { // it is alone, and what is left of its paths crosses the partition
		return p.All()
	}
	return p.peers[side]
}

func (p *PathStats) areSeparated(a, b int) bool {
	for network := range mesh.Networks {
		i, j := int(p.Nodes[a].Agent[network]), int(p.Nodes[b].Agent[network])
		if min(i, j) >= 0 && (p.View.IsHidden(i, j, p.Family) || p.View.IsHidden(j, i, p.Family)) {
			return true
		}
	}
	return false
}
