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
	for _, v := range p.poll(c).votes {
		if v.kind == k && v.counts[In] && !x.explained(c, k, v.a, v.b) {
			g.link(v.a, v.b, v.class)
		}
	}
	return g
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
	if len(parts) < 2 || !g.isSplit(len(parts)) {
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
	const most = 256 // so many nodes have votes enough
	panel := Spread(rest, maxSample)
	for _, a := range Spread(slices.DeleteFunc(slices.Clone(rest), isWellLinked), most) {
		for _, b := range panel {
			if class, isKnown := g.Class(a, b, g.kind); isKnown && a != b {
				g.link(int32(a), int32(b), class)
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

// towards counts the links of a node by the part of the peer. The last entry is for peers in no part.
func (g *graph) towards(n int, shares []share) {
	for _, l := range g.links[n] {
		shares[(g.part[l.peer]+len(shares))%len(shares)].add(l.isLost)
	}
}

// shares returns the links of each part, as towards does.
func (g *graph) shares(parts int) [][]share {
	all := make([][]share, parts)
	for i := range all {
		all[i] = make([]share, parts+1)
	}
	for n, part := range g.part {
		if part != noPart {
			g.towards(n, all[part])
		}
	}
	return all
}

// isSplit reports whether nearly all paths between any two parts are lost, and few inside each.
func (g *graph) isSplit(parts int) bool {
	for own, shares := range g.shares(parts) {
		for other, s := range shares[:parts] {
			if own == other && judge(s.bad, s.known) != good || own != other && !s.isNearlyAll() {
				return false
			}
		}
	}
	return true
}

// addOthers adds the nodes that report no loss themselves to the part that alone reaches them. One that has no link to
// another part is taken to be like the other nodes that are left. It adds none unless this kind of path is split too.
func (g *graph) addOthers(parts [][]int) {
	for i, part := range parts {
		for _, n := range part {
			g.part[n] = i
		}
	}
	if !g.isSplit(len(parts)) {
		return
	}
	all, own := g.shares(len(parts)), make([]share, len(parts)+1)
	for n := range g.Nodes {
		if g.part[n] != noPart {
			continue
		}
		clear(own)
		g.towards(n, own)
		home, lost := noPart, 0
		for i, s := range own[:len(parts)] {
			if s.isNearlyAll() || s.known == 0 && all[i][len(parts)].isNearlyAll() {
				lost++
			} else if judge(s.bad, s.known) <= good {
				home = i
			}
		}
		if home != noPart && lost == len(parts)-1 {
			parts[home] = append(parts[home], n)
		}
	}
}
