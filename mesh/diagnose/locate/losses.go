package locate

import (
	"math/bits"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
)

// maxWeighed is up to how many nodes all paths are looked at for rare losses: 160,000 paths take a millisecond.
const maxWeighed = 200

// losses say of every two nodes on how many of the paths from one to the other anything at all is lost. Where that is
// one packet in fifty, chance decides which paths look bad just now, and the nodes that most of them belong to may be
// well.
type losses struct {
	nodes []int
	// paths are those from node a to b, at a×n+b.
	paths []fewPaths
}

// fewPaths are those from one node to another: the kinds that are known, and those that lose something.
type fewPaths struct{ known, some Kinds }

// weigh reads the losses between all nodes, maxWeighed at most.
func (p *PathStats) weigh(x *excuse) *losses {
	n := len(p.Nodes)
	l := &losses{nodes: p.All(), paths: make([]fewPaths, n*n)}
	for i := range p.View.Len() {
		if !p.Speaks[i] {
			continue
		}
		row, _ := p.View.RowOf(i)
		for col, at := range p.View.PlacesOf(i) {
			var v vote
			if at != mesh.NoPlace && p.resolve(&v, i, mesh.Vote{Place: at}) && !x.explained(Lossy, v.kind, v.a, v.b) {
				l.paths[int(v.a)*n+int(v.b)].add(v.kind, row.Cell(col))
			}
		}
	}
	return l
}

func (f *fewPaths) add(k mesh.PathKind, c mesh.Cell) {
	if c.State() == probe.Unknown {
		return
	}
	f.known |= 1 << k
	if ratio, _ := c.Loss.Ratio(); ratio > 0 || ClassOf[c.States] == Lossy {
		f.some |= 1 << k
	}
}

// between reports whether two nodes lose packets between them: on two paths at least, since one may by chance.
func (l *losses) between(a, b int) bool {
	there, back := l.at(a, b), l.at(b, a)
	some := bits.OnesCount8(uint8(there.some)) + bits.OnesCount8(uint8(back.some))
	return some >= 2 || some > 0 && bits.OnesCount8(uint8(there.known))+bits.OnesCount8(uint8(back.known)) <= 2
}

func (l *losses) at(a, b int) fewPaths { return l.paths[a*len(l.nodes)+b] }

// degree is with how many others a node loses packets.
func (l *losses) degree(a int) int {
	return Count(l.nodes, func(b int) bool { return l.between(a, b) })
}

// hasRival reports whether a node that loses nothing with this one loses packets with half as many others at least.
func (l *losses) hasRival(a int) bool {
	most := l.degree(a)
	return slices.ContainsFunc(l.nodes, func(b int) bool { return b != a && !l.between(a, b) && 2*l.degree(b) >= most })
}

// split finds two groups of nodes that lose packets between them and hardly any inside, nil for none. Nodes that lose
// none are in neither. seeds are nodes of bad pairs.
func (l *losses) split(seeds []int) [][]int {
	concerned := slices.DeleteFunc(slices.Clone(l.nodes), func(n int) bool { return l.degree(n) == 0 })
	for _, seed := range seeds {
		var parts [2][]int
		for _, b := range concerned {
			side := 0
			if l.between(seed, b) {
				side = 1
			}
			parts[side] = append(parts[side], b)
		}
		parts = l.settle(concerned, parts)
		if len(parts[0]) < 2 || len(parts[1]) < 2 {
			continue
		}
		across, all := l.count(parts[0], parts[1])
		isWhole := func(part []int) bool { // two bad nodes would lose packets between them
			bad, of := l.count(part, part)
			return 8*bad <= of
		}
		if 5*across >= 4*all && isWhole(parts[0]) && isWhole(parts[1]) {
			return parts[:]
		}
	}
	return nil
}

// settle moves each node to the side with which it loses less, by its share of the nodes there.
func (l *losses) settle(concerned []int, parts [2][]int) (out [2][]int) {
	for _, a := range concerned {
		var share [2]float64
		for side, part := range parts {
			bad, of := l.count([]int{a}, part)
			share[side] = float64(bad) / float64(max(of, 1))
		}
		side := 0
		if share[0] > share[1] {
			side = 1
		}
		out[side] = append(out[side], a)
	}
	return out
}

// count returns how many pairs of a node of one list and another one of the other lose packets, and how many there are.
func (l *losses) count(one, other []int) (bad, all int) {
	for _, a := range one {
		bad += Count(other, func(b int) bool { return l.between(a, b) })
		all += Count(other, func(b int) bool { return a != b })
	}
	return bad, all
}

// cells counts the paths between two nodes.
func (l *losses) cells(a, b int) (c Cells) {
	for w, f := range [Ways]fewPaths{l.at(a, b), l.at(b, a)} {
		for k := range mesh.PathKind(mesh.PathKinds) {
			c.Known[k][w] = int32(f.known >> k & 1)
			c.Bad[k][w] = int32(f.some >> k & 1)
		}
	}
	return c
}

// lossyGroups looks for two groups between which packets are lost, if some pairs look bad.
func (p *PathStats) lossyGroups(c Class, x *excuse) (s Suspect, isSplit bool) {
	if len(p.Nodes) < 4 || len(p.Nodes) > maxWeighed {
		return s, false
	}
	keys, _ := p.badPairs(c, x)
	if len(keys) == 0 {
		return s, false
	}
	var seeds []int
	for _, key := range keys {
		for _, n := range key {
			if len(seeds) < 8 && !slices.Contains(seeds, int(n)) {
				seeds = append(seeds, int(n))
			}
		}
	}
	l := p.weigh(x)
	parts := l.split(seeds)
	if parts == nil || 2*len(keys) < len(parts[0])*len(parts[1]) && p.wereApart(parts) {
		return s, false
	}
	if len(parts[0]) < len(parts[1]) {
		slices.Reverse(parts)
	}
	s = newSuspect(c, ScopeGroups)
	s.Groups, s.Partial = parts, true
	s.Witnesses = len(parts[0])
	x.any = true
	for _, a := range parts[0] {
		for _, b := range parts[1] {
			s.Cells = s.Cells.plus(l.cells(a, b))
			x.pairs[[2]int32{int32(min(a, b)), int32(max(a, b))}] = AllKinds
		}
	}
	s.Weight = s.Cells.Weight()
	p.count(c, x)
	return s, true
}

// wereApart reports whether two groups could not reach each other a while ago: that paths between them have lost
// something is no news then.
func (p *PathStats) wereApart(parts [][]int) bool {
	isWithin := func(part []int, group []string) bool {
		return !slices.ContainsFunc(part, func(n int) bool { return !slices.Contains(group, p.Nodes[n].Name) })
	}
	return slices.ContainsFunc(p.Splits, func(groups [][]string) bool {
		home := func(part []int) int {
			return slices.IndexFunc(groups, func(group []string) bool { return isWithin(part, group) })
		}
		one, other := home(parts[0]), home(parts[1])
		return one >= 0 && other >= 0 && one != other
	})
}
