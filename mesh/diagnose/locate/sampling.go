package locate

import (
	"slices"

	"netchecker/mesh"
)

// look fills in the facts of a suspect from some of its paths.
func (p *PathStats) look(s *Suspect) {
	if s.Inside {
		for _, n := range Spread(s.Peers, maxSample) {
			p.lookInside(s, n)
		}
		return
	}
	switch s.Scope {
	case ScopeNode:
		p.lookAround(s)
	case ScopePair:
		p.lookBetween(s, s.A, s.B)
	case ScopeGroups:
		for i, a := range Spread(s.Groups[0], 8) {
			for _, b := range Spread(s.Groups[1], 8) {
				p.lookBetween(s, a, b)
				if i > 0 && s.Facts.Paths[Out]+s.Facts.Paths[In] > 4*maxSample {
					return
				}
			}
		}
	case ScopeCluster:
		for _, a := range Spread(p.All(), 8) {
			for _, b := range Spread(p.All(), 8) {
				if a != b {
					p.lookBetween(s, a, b)
				}
			}
		}
	}
}

// lookAround samples the paths of a node, evenly over its peers.
func (p *PathStats) lookAround(s *Suspect) {
	peers := s.Peers
	if peers == nil {
		peers = p.peersOf(s.Node, s.Class)
	}
	for _, peer := range Spread(peers, maxSample) {
		if peer != s.Node {
			p.lookBetween(s, s.Node, peer)
		}
	}
	for i, kind := range localKinds {
		if path := p.Path(s.Node, s.Node, kind); s.Cells.Local[i] != Fine {
			for k := range path.Probes {
				s.Facts.local[i][k] = path.Probes[k].Code
			}
			if s.Weight <= 2 && !path.Since.IsZero() {
				s.Facts.since = append(s.Facts.since, path.Since)
				s.Facts.recordLoss(p.View, &path)
			}
		}
	}
}

// peersOf returns the nodes among which to look for the bad paths of a node.
func (p *PathStats) peersOf(n int, c Class) []int {
	if !p.View.IsSampled() {
		return p.All()
	}
	var peers []int
	for _, peer := range slices.Sorted(slices.Values(p.poll(c).nodes[n].peers)) {
		peers = append(peers, int(peer))
	}
	return slices.Compact(peers)
}

// lookInside samples the bad paths within a node.
func (p *PathStats) lookInside(s *Suspect, n int) {
	for i, kind := range localKinds {
		if path := p.Path(n, n, kind); p.Nodes[n].local[i].Has(s.Class) {
			p.Nodes[n].local[i].isolate(&path, s.Class)
			s.Facts.answer(&path, Out)
			s.Facts.record(&path, Out)
			s.Facts.recordLoss(p.View, &path)
		}
	}
}

// lookBetween samples the paths between two nodes that are bad in the suspect's way. Those that another suspect
// explains count as unheard, and say nothing of this one.
func (p *PathStats) lookBetween(s *Suspect, a, b int) {
	p.between(a, b, func(path *mesh.Path, w Way, symptoms Symptoms) {
		if s.Scope == ScopeNode && s.Cells.At(path.Kind(), w) <= good ||
			s.Scope == ScopeCluster && s.Cells.At(path.Kind(), Out) <= good {
			return
		}
		is := symptoms.For(s.Class)
		symptoms.isolate(path, s.Class)
		if symptoms.hasBesideLoss(s.Class) {
			s.Facts.besideLoss++
		}
		if is == s.Class {
			s.Facts.answer(path, w)
			s.Facts.recordLoss(p.View, path)
		}
		if is == s.Class || s.Class == Unreachable && is == Lossy {
			s.Facts.record(path, w)
		}
	})
}

// dateByPairs records when the paths of some bad pairs last lost a probe. In a large mesh, look meets none of a few
// scattered paths, and they may only stand in rows from before a repair.
func (p *PathStats) dateByPairs(s *Suspect, pairs [][2]int32) {
	for _, pair := range Spread(pairs, maxSample) {
		p.between(int(pair[0]), int(pair[1]), func(path *mesh.Path, _ Way, symptoms Symptoms) {
			if symptoms.For(s.Class) == s.Class {
				s.Facts.recordLoss(p.View, path)
			}
		})
	}
}

// All are the numbers of the nodes that are neither absent nor gone. Callers must not change the list.
func (p *PathStats) All() []int { return slices.Clip(p.all) }

// Count returns how many elements of a list fit.
func Count[T any](list []T, fits func(T) bool) (n int) {
	for _, element := range list {
		if fits(element) {
			n++
		}
	}
	return n
}

// Spread returns at most n of the list, evenly.
func Spread[T any](list []T, n int) []T {
	if len(list) <= n {
		return list
	}
	some := make([]T, n)
	for i := range some {
		some[i] = list[i*len(list)/n]
	}
	return some
}
