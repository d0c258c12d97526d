package locate

import (
	"slices"

	"netchecker/mesh"
)

const (
	// maxParts bounds the search for parts. With more than ten, nearly all paths fail, which is another pattern.
	maxParts = 16
	// sureMargin is by how many the answered paths between a node and a part must exceed the lost ones for the node to
	// join out of turn. A few wrong votes then lead no other node astray.
	sureMargin = 3
	// fewLinks is the number of links below which a node's cells are read too.
	fewLinks = 8
	// noPart is the part of a node that is in none.
	noPart = -1
)

// graph has the newest paths of one kind between nodes, in both directions.
type graph struct {
	*PathStats
	class Class
	kind  mesh.PathKind
	links [][]link
	part  []int
}

type link struct {
	peer   int32
	isLost bool
}

func (p *PathStats) newGraph(c Class, k mesh.PathKind, x *excuse) *graph {
	n := len(p.Nodes)
	g := &graph{PathStats: p, class: c, kind: k, links: make([][]link, n), part: slices.Repeat([]int{noPart}, n)}
	for n, of := range p.poll(c).nodes {
		g.links[n] = make([]link, 0, 2*of.votes[k][In])
	}
	for _, v := range p.poll(c).votes {
		if v.kind == k && v.counts[In] && !x.explained(c, k, v.a, v.b) {
			g.link(v.a, v.b, p.sideOf(v, c))
		}
	}
	return g
}

// isUndirected reports whether a path that is bad in either direction parts two nodes. Large probes have small replies,
// so a link that loses some of them may do so for one side only.
func (p *PathStats) isUndirected(c Class) bool { return c == Lossy && len(p.Nodes) <= manyNodes }

// sideOf is vote.side, with the opposite path where that counts too.
func (p *PathStats) sideOf(v vote, c Class) Class {
	if v.symptoms == 0 && p.isUndirected(c) {
		if back, isKnown := p.Symptoms(int(v.b), int(v.a), v.kind); isKnown && back.Has(c) {
			return c
		}
	}
	return v.side(c)
}

func (g *graph) link(a, b int32, path Class) {
	if isLost := isOf(path, g.class); isLost || path != Unreachable {
		g.links[a] = append(g.links[a], link{b, isLost})
		g.links[b] = append(g.links[b], link{a, isLost})
	}
}

// colour returns the parts of a split among the nodes that are concerned, nil for none. An answer joins two nodes and a
// loss parts them.
func (g *graph) colour(concerned []int) (parts [][]int) {
	rest := slices.Clone(concerned)
	for range maxParts {
		isOpen := make([]bool, len(g.Nodes))
		for _, n := range rest {
			isOpen[n] = true
		}
		g.addCells(rest, isOpen)
		seed := slices.IndexFunc(rest, func(n int) bool {
			return slices.ContainsFunc(g.links[n], func(l link) bool { return !l.isLost && isOpen[l.peer] })
		})
		if seed < 0 {
			break
		}
		if part := g.grow(rest[seed], rest, isOpen); len(part) > 1 {
			for _, n := range part {
				g.part[n] = len(parts)
			}
			parts = append(parts, part)
		}
		rest = slices.DeleteFunc(rest, func(n int) bool { return !isOpen[n] })
	}
	var all crossings
	for n, links := range g.links {
		for _, l := range links {
			all.add(g.part[n], g.part[l.peer], l.isLost)
		}
	}
	if len(parts) < 2 || !all.isSplit(len(parts)) {
		return nil
	}
	return parts
}

// addCells links the nodes that have few votes among the rest by their cells. In a large mesh, the nodes of a small
// part rarely vote on each other.
func (g *graph) addCells(rest []int, isOpen []bool) {
	if !g.View.IsSampled() {
		return
	}
	isWellLinked := func(n int) bool {
		links := 0
		return slices.ContainsFunc(g.links[n], func(l link) bool {
			if isOpen[l.peer] {
				links++
			}
			return links == fewLinks
		})
	}
	panel := Spread(rest, maxSample)
	for _, a := range Spread(slices.DeleteFunc(slices.Clone(rest), isWellLinked), manyNodes) {
		if own := g.cellsOf(a, g.class); len(rest) > manyNodes && own.At(g.kind, Out) != Broken {
			continue // its healthy cells may be minutes older than the split
		}
		for _, b := range panel {
			if symptoms, isKnown := g.Symptoms(a, b, g.kind); isKnown && a != b {
				g.link(int32(a), int32(b), symptoms.For(g.class))
			}
		}
	}
}

// grow returns the part of a seed. It takes those of the open nodes that reach its members more often than not, the
// surest first, and marks them as no longer open.
func (g *graph) grow(seed int, rest []int, isOpen []bool) (part []int) {
	margin := make([]int32, len(g.Nodes))
	for queue := []int{seed}; len(queue) > 0; {
		n := queue[0]
		if queue = queue[1:]; isOpen[n] && (n == seed || margin[n] > 0) {
			part, isOpen[n] = append(part, n), false
			for _, l := range g.links[n] {
				if l.isLost {
					margin[l.peer]--
				} else if margin[l.peer]++; margin[l.peer] == sureMargin {
					queue = append(queue, int(l.peer))
				}
			}
		}
		if len(queue) > 0 {
			continue
		}
		best := int32(0)
		for _, m := range rest {
			if isOpen[m] && margin[m] > best {
				best, queue = margin[m], []int{m}
			}
		}
	}
	return part
}

// crossings counts paths by the parts of their ends, in both directions.
type crossings [maxParts][maxParts]share

func (c *crossings) add(a, b int, isLost bool) {
	if a != noPart && b != noPart {
		c[min(a, b)][max(a, b)].add(isLost)
	}
}

// isSplit reports whether nearly all paths between any two parts are lost, and few inside each.
func (c *crossings) isSplit(parts int) bool {
	for own := range parts {
		isOpen := func(s share) bool { return !s.isNearlyAll() }
		if inside := c[own][own]; judge(inside.bad, inside.known) != good ||
			slices.ContainsFunc(c[own][own+1:parts], isOpen) {
			return false
		}
	}
	return true
}

// addOthers adds the nodes that report no loss themselves to the part that alone reaches them. It takes the votes
// of all kinds of path that are split together: among thousands of nodes, some have too few of one kind.
func (g *graph) addOthers(parts [][]int, x *excuse) {
	var byKind [mesh.PathKinds]crossings
	towards := make([][mesh.PathKinds]share, len(g.Nodes)*len(parts))
	for _, v := range g.poll(g.class).votes {
		isLost := isOf(v.side(g.class), g.class)
		if !v.counts[In] || !isLost && v.symptoms.Has(Unreachable) || x.explained(g.class, v.kind, v.a, v.b) {
			continue
		}
		a, b := g.part[v.a], g.part[v.b]
		if byKind[v.kind].add(a, b, isLost); a == noPart && b != noPart {
			towards[int(v.a)*len(parts)+b][v.kind].add(isLost)
		} else if b == noPart && a != noPart {
			towards[int(v.b)*len(parts)+a][v.kind].add(isLost)
		}
	}
	pooled := make([]share, len(towards))
	for k := range mesh.PathKind(mesh.PathKinds) {
		if k != g.kind && !byKind[k].isSplit(len(parts)) {
			continue
		}
		for i := range pooled {
			pooled[i] = share{pooled[i].bad + towards[i][k].bad, pooled[i].known + towards[i][k].known}
		}
	}
	assign(parts, slices.Collect(slices.Chunk(pooled, len(parts))))
}

// assign adds each node to the only part that it has not lost, given its paths to each. Where a node has none to a part
// and reaches another, it is taken to be like the other nodes that are left.
func assign(parts [][]int, towards [][]share) {
	usual := make([]share, len(parts))
	for _, own := range towards {
		for i, s := range own {
			usual[i] = share{usual[i].bad + s.bad, usual[i].known + s.known}
		}
	}
	isReached := func(s share) bool { return 2*s.bad < s.known }
	for n, own := range towards {
		home, lost := noPart, 0
		for i, s := range own {
			isLikely := s.known == 0 && usual[i].isNearlyAll() && slices.ContainsFunc(own, isReached)
			if isLikely || judge(s.bad, s.known) == Broken {
				lost++
			} else if s.known == 0 || isReached(s) {
				home = i
			}
		}
		if home != noPart && lost == len(parts)-1 {
			parts[home] = append(parts[home], n)
		}
	}
}
