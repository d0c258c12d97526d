package pool

import "netchecker/mesh"

// sides groups the nodes by the accepted partitions between them. A node's counted probes then go only to the peers
// that it reaches. The zero value stands for no partition.
type sides struct {
	ofNode []int
	// reached has the paths that are not hidden from one side to another.
	reached [][]Paths
}

func (t *topology) sidesIn(hidden *mesh.PathMask, f mesh.Family) (s sides) {
	if hidden == nil {
		return s
	}
	var examples []string
	numbers := map[string]int{}
	for _, n := range t.list {
		side := hidden.Side(n.name)
		if _, isKnown := numbers[side]; !isKnown {
			numbers[side], examples = len(examples), append(examples, n.name)
		}
		s.ofNode = append(s.ofNode, numbers[side])
	}
	for _, a := range examples {
		reached := make([]Paths, len(examples))
		for other, b := range examples {
			for k := range mesh.PathKind(mesh.PathKinds) {
				from, to := k.Ends()
				for w, ends := range [ways][2]string{outward: {a, b}, inward: {b, a}} {
					if !hidden.Has(mesh.Key{Node: ends[0], Network: from}, mesh.Key{Node: ends[1], Network: to}, f) {
						reached[other] |= 1 << sortOf(k, way(w))
					}
				}
			}
		}
		s.reached = append(s.reached, reached)
	}
	return s
}

// census counts nodes, and those of them that are peers of a place.
type census struct{ nodes, peers float64 }

func (c *census) add(other census, times float64) {
	c.nodes, c.peers = c.nodes+times*other.nodes, c.peers+times*other.peers
}

func (c *census) share() float64 { return c.peers / max(c.nodes, 1) }

// packetsBySide is search.packets beside accepted partitions.
func (s *search) packetsBySide(p Place) (c counts) {
	m, size := p.matcher(s.size), len(s.sides.reached)
	own := func(n int) census {
		if m[n].isPeer && !s.isTaken[n] {
			return census{1, 1}
		}
		return census{nodes: 1}
	}
	bySide, byZone := make([]census, size), make([]census, size*len(s.nodes.zones))
	for n, of := range s.nodes.list {
		bySide[s.sides.ofNode[n]].add(own(n), 1)
		byZone[of.zone*size+s.sides.ofNode[n]].add(own(n), 1)
	}
	for n, of := range s.nodes.list {
		if !m[n].isNode || s.isTaken[n] {
			continue
		}
		kind := s.kindAt(of)
		for sort := range pathSorts {
			var near, far census
			for side, paths := range s.sides.reached[s.sides.ofNode[n]] {
				if paths.has(sort) {
					near.add(byZone[of.zone*size+side], 1)
					far.add(bySide[side], 1)
				}
			}
			far.add(near, -1)
			near.add(own(n), -1)
			s.addSort(&c, sort, &of.probes[kind][sort], near.share(), far.share())
		}
	}
	return c
}
