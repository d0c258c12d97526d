package locate

import "netchecker/mesh"

// oneWayGroup returns the suspects that fail wholly in the same way, if several do, without their other way. Nodes that
// each filter what they receive also fail on their paths to one another. If the first explained these, the last ones
// would have no witnesses left, and look like a pair.
func oneWayGroup(suspects []Suspect) (group []Suspect) {
	for w := range Way(Ways) {
		var members []Suspect
		for _, s := range suspects {
			if s.Cells.failsWhollyIn(w) {
				s.Cells.dropBad(Out + In - w)
				s.Weight = s.Cells.Weight()
				members = append(members, s)
			}
		}
		if len(members) > max(len(group), 1) {
			group = members
		}
	}
	return group
}

// failsWhollyIn reports whether all paths of some kinds fail in one way, and only a part of them in the other.
func (c *Cells) failsWhollyIn(w Way) bool {
	kinds, other := c.Broken(w), Out+In-w
	for k := range mesh.PathKind(mesh.PathKinds) {
		isWhole := c.Known[k][w] >= 2 && c.Bad[k][w] == c.Known[k][w]
		if kinds.Has(k) && (!isWhole || c.Bad[k][other] == c.Known[k][other]) {
			return false
		}
	}
	return c.Touched(other)&kinds != 0 && c.Broken(other)&^kinds == 0
}

// dropBad leaves the bad paths of one way to other suspects.
func (c *Cells) dropBad(w Way) {
	for k := range c.Bad {
		c.Known[k][w] -= c.Bad[k][w]
		c.Bad[k][w] = 0
		c.Fresh[k][w] = 0
	}
}
