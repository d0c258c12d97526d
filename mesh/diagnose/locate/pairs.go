package locate

import (
	"maps"
	"slices"

	"netchecker/mesh"
)

// pairs makes suspects of what is left. Many pairs of one node are one suspect, that node; too many
// pairs to tell apart are one suspect without a place. If most of these are of one node, the others are told all the
// same: one agent could otherwise hide them behind what it makes up.
func (p *PathStats) pairs(c Class, x *excuse) (found []Suspect) {
	if x.isWideSplit() {
		return nil
	}
	keys, weight := p.badPairs(c, x)
	if len(keys) < maxPairs {
		// Several nodes with some lossy paths may share a bad link, which only pooled counts tell.
		if stars, rest := p.stars(c, slices.Clone(keys)); c != Lossy || len(stars) == 1 && len(rest) < fewPairs {
			found, keys = stars, rest
		}
	}
	if told := p.distinct(c, slices.Clone(keys)); len(told) < len(keys) {
		s := newSuspect(c, ScopeCluster)
		s.Weight, s.Partial, s.Cells = weight, true, p.scattered(c)
		if p.View.IsSampled() {
			p.dateByPairs(&s, keys)
		}
		found, keys = append(found, s), told
	}
	for _, key := range keys {
		s := newSuspect(c, ScopePair)
		s.A, s.B, s.Witnesses = int(key[0]), int(key[1]), 1
		s.Cells = p.pairCells(s.A, s.B, c)
		s.Weight = s.Cells.Weight()
		if (c == Unreachable || c == TCPOnly) && p.lossy(&s, c) {
			continue // chance makes some paths of a lossy pair look dead
		}
		if c == Unreachable {
			x.pairs[key], x.any = s.Cells.Touched(Out)|s.Cells.Touched(In), true
		}
		found = append(found, s)
	}
	return found
}

// fewPairs is from how many on lossy pairs are likely to be signs of one wider fault.
const fewPairs = 3

// distinct returns the pairs that are suspects of their own. A light loss degrades some paths of many pairs by chance.
func (p *PathStats) distinct(c Class, keys [][2]int32) [][2]int32 {
	if len(keys) > maxTold {
		keys = besides(keys)
	} else if len(keys) < fewPairs {
		return keys
	}
	if c != Lossy {
		return keys
	}
	return slices.DeleteFunc(keys, func(key [2]int32) bool {
		var paths share
		p.between(int(key[0]), int(key[1]), func(_ *mesh.Path, _ Way, is Symptoms) { paths.add(isOf(is.For(c), c)) })
		return !paths.isNearlyAll()
	})
}

// besides returns the pairs without the node that most have in common, if they are few enough to tell; else nil.
func besides(keys [][2]int32) [][2]int32 {
	common, degree := hub(keys)
	if 2*degree <= len(keys) || len(keys)-degree > maxTold {
		return nil
	}
	return slices.DeleteFunc(keys, func(key [2]int32) bool { return key[0] == common || key[1] == common })
}

// hub returns the node that is in most pairs, and in how many.
func hub(keys [][2]int32) (node int32, degree int) {
	degrees := map[int32]int{}
	for _, key := range keys {
		degrees[key[0]]++
		degrees[key[1]]++
	}
	node = Commonest(degrees)
	return node, degrees[node]
}

// badPairs are the pairs of nodes, at most maxPairs, with paths that are bad and not explained, and how many
// paths these are.
func (p *PathStats) badPairs(c Class, x *excuse) (keys [][2]int32, weight int) {
	met, besideLoss := map[[2]int32]bool{}, map[[2]int32]int{}
	hasOwn := false
	p.eachBad(c, func(v vote) {
		if !isOf(v.symptoms.For(c), c) || x.explained(c, v.kind, v.a, v.b) {
			return
		}
		key := [2]int32{min(v.a, v.b), max(v.a, v.b)}
		if v.symptoms.hasBesideLoss(c) && !met[key] {
			if besideLoss[key]++; besideLoss[key] < beyondChance {
				return
			}
			weight += beyondChance - 1
		}
		hasOwn = hasOwn || v.symptoms.Has(c)
		weight++
		if len(met) < maxPairs {
			met[key] = true
		}
	})
	if !hasOwn {
		return nil, 0
	}
	return slices.SortedFunc(maps.Keys(met), func(a, b [2]int32) int { return slices.Compare(a[:], b[:]) }), weight
}

// lossy reports whether more paths of a pair are lossy than of class c, and the loss may be the cause.
func (p *PathStats) lossy(s *Suspect, c Class) bool {
	only, besideLoss := [Fine + 1]int{}, 0
	p.between(s.A, s.B, func(_ *mesh.Path, _ Way, is Symptoms) {
		only[is.For(c)]++
		if is.hasBesideLoss(c) {
			besideLoss++
		}
	})
	return only[Lossy] > only[c] && besideLoss < beyondChance
}

// between visits the paths between two nodes of which something is known: out from a, in from b.
func (p *PathStats) between(a, b int, visit func(path *mesh.Path, w Way, is Symptoms)) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w, ends := range [Ways][2]int{{a, b}, {b, a}} {
			if symptoms, isKnown := p.Symptoms(ends[0], ends[1], k); isKnown {
				visit(new(p.Path(ends[0], ends[1], k)), Way(w), symptoms)
			}
		}
	}
}

// scattered is the share of bad paths of each kind in all.
func (p *PathStats) scattered(c Class) (all Cells) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		all.Bad[k][Out] = p.total.bad[c][k][Out]
		all.Known[k][Out] = max(all.Bad[k][Out], 1)
	}
	return all
}

// stars finds nodes that have trouble with three peers at least and with half of all.
func (p *PathStats) stars(c Class, keys [][2]int32) (found []Suspect, rest [][2]int32) {
	for {
		best, most := hub(keys)
		if most < 3 || 2*most < len(p.all)-1 {
			return found, keys
		}
		s := newSuspect(c, ScopeNode)
		s.Node, s.Partial, s.Witnesses = int(best), true, most
		keys = slices.DeleteFunc(keys, func(key [2]int32) bool {
			if key[0] != best && key[1] != best {
				return false
			}
			peer := int(key[0] + key[1] - best)
			s.Peers = append(s.Peers, peer)
			s.Cells = s.Cells.plus(p.pairCells(int(best), peer, c))
			return true
		})
		s.Cells.Local, s.Cells.Heard = p.Nodes[best].localFor(c), p.Nodes[best].heard
		p.ownInside(&s.Cells)
		s.Weight = s.Cells.Weight()
		found = append(found, s)
	}
}

func (c Cells) plus(other Cells) Cells {
	for k := range c.Bad {
		for w := range c.Bad[k] {
			c.Bad[k][w] += other.Bad[k][w]
			c.Known[k][w] += other.Known[k][w]
		}
	}
	return c
}
