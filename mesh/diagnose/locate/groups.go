package locate

import (
	"cmp"
	"slices"

	"netchecker/mesh"
)

// divided looks for a split: parts that do not reach each other by a kind of path, while each is well inside.
func (p *PathStats) divided(c Class, x *excuse) (Suspect, bool) {
	if x.between[c] != 0 {
		return Suspect{}, false
	}
	concerned := p.concerned(c, x)
	for _, k := range [...]mesh.PathKind{hh, pp, hp, ph} {
		if concerned[k] == nil || len(p.all) < 4 {
			continue
		}
		g := p.newGraph(c, k, x)
		if parts := g.colour(concerned[k]); parts != nil {
			g.addOthers(parts, x)
			return p.excuseGroups(parts, false, c, x), true
		}
	}
	if parts := p.goneTogether(c, x); parts != nil {
		return p.excuseGroups(parts, true, c, x), true
	}
	return Suspect{}, false
}

// isOf reports whether a path of one class speaks for a split of class c.
func isOf(path, c Class) bool { return path == c || c == Lossy && path == Unreachable }

// concerned returns the nodes that fail to reach several others by each kind of path. They are nil unless at least two
// of them are missed by several others too.
func (p *PathStats) concerned(c Class, x *excuse) (nodes [mesh.PathKinds][]int) {
	cells := make([][mesh.PathKinds][Ways]int32, len(p.Nodes))
	p.eachBad(c, func(v vote) {
		if isOf(v.symptoms.For(c), c) && !x.explained(c, v.kind, v.a, v.b) {
			cells[v.a][v.kind][Out]++
			cells[v.b][v.kind][In]++
		}
	})
	for k := range mesh.PathKind(mesh.PathKinds) {
		missed := 0
		for n := range p.Nodes {
			several := func(w Way) bool { return max(cells[n][k][w], p.tallies[n].bad[c][k][w]) >= 2 }
			fails, isMissed := several(Out), several(In)
			if p.isUndirected(c) && fails != isMissed {
				fails, isMissed = true, true
			}
			if !fails {
				continue
			}
			if nodes[k] = append(nodes[k], n); isMissed {
				missed++
			}
		}
		if missed < 2 {
			nodes[k] = nil
		}
	}
	return nodes
}

// excuseGroups makes a split a suspect and excuses the paths between its parts.
func (p *PathStats) excuseGroups(parts [][]int, silent bool, c Class, x *excuse) Suspect {
	x.group = slices.Repeat([]int16{noPart}, len(p.Nodes))
	for _, part := range parts {
		slices.Sort(part)
	}
	if !silent { // else the nodes that report stay first, however few
		slices.SortFunc(parts, func(a, b []int) int { return cmp.Or(len(b)-len(a), slices.Compare(a, b)) })
	}
	members := len(slices.Concat(parts...))
	paths := 0
	for g, part := range parts {
		for _, n := range part {
			if x.group[n] = int16(g); !p.isSilent(n) {
				paths += members - len(part)
			}
		}
	}
	s := newSuspect(c, ScopeGroups)
	s.Groups, s.Silent, s.Witnesses = parts, silent, len(parts[0])
	across := p.across(parts, c, x)
	for k := range mesh.PathKind(mesh.PathKinds) {
		s.Cells.Bad[k][Out], s.Cells.Known[k][Out] = effective(&across, c, k, Out), across.known[k][Out]
		if s.Cells.At(k, Out) != good {
			s.Weight += p.weight(&s.Cells, k, Out, paths)
			x.between[c] |= 1 << k
		}
	}
	if c == Unreachable {
		for other := range x.between {
			x.between[other] |= x.between[c]
		}
	}
	x.any = true
	p.count(c, x)
	return s
}

// across counts the votes between the parts of a split. Small parts of a large mesh have few, so it adds some cells.
func (p *PathStats) across(parts [][]int, c Class, x *excuse) (t tally) {
	for _, v := range p.poll(c).votes {
		if v.counts[In] && x.areApart(v.a, v.b) {
			t.add(v.kind, Out, v.symptoms, c)
		}
	}
	if !p.View.IsSampled() || t.known[hh][Out]+t.known[pp][Out] >= 2*witnesses {
		return t
	}
	for _, a := range Spread(parts[0], 8) {
		for _, b := range Spread(parts[1], 8) {
			p.between(a, b, func(path *mesh.Path, _ Way, is Symptoms) { t.add(path.Kind(), Out, is, c) })
		}
	}
	return t
}

// withoutAbsent returns the serving nodes of a part of a split, or the whole part if it has none.
func (p *PathStats) withoutAbsent(part []int) []int {
	serving := slices.DeleteFunc(slices.Clone(part), func(n int) bool {
		_, isServing := slices.BinarySearch(p.all, n)
		return !isServing
	})
	if len(serving) == 0 {
		return part
	}
	return serving
}
