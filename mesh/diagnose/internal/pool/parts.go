package pool

import (
	"cmp"
	"math"
	"slices"

	"netchecker/mesh/diagnose/causes"
)

// This file finds a heavier loss within an open one. The wider fault would claim its events, and may be accepted.

// keepWorseParts lets the node and the pair that lose most within an open fault claim their events first, if they lose
// far more than its other paths.
func (s *search) keepWorseParts(wide *rise) {
	const recent = 60 // seconds
	if s.effect != causes.Lost || wide.IsCluster() || wide.IsPair() || wide.stated == nil {
		return
	}
	node, peer, count := s.worstPair(wide.Place, max(wide.Since, s.now-recent))
	rest := wide.without(node, peer, s.size)
	if count < s.test.Events || len(rest.Peers) == 0 {
		return
	}
	floor := margin * s.highestShare(rest, max(wide.Since, s.now-leastWindow))
	if len(wide.Nodes) > 1 {
		s.keepAbove(Place{Nodes: []int{node}}, floor)
	}
	s.keepAbove(between([]int{node}, []int{peer}, s.size), floor)
}

// keepAbove keeps a place that has lastingly had more than a share of events.
func (s *search) keepAbove(p Place, share float64) {
	r := s.riseAt(p, share)
	if r == nil || r.expected < s.floor(p, r.Since) || !s.lasts(r) {
		return
	}
	kept := cmp.Or(s.opened(p), r)
	kept.expected = r.expected
	kept.isPart = true
	s.keep(kept)
}

// worstPair returns the node of a place with the most unclaimed events since a moment, the peer with which it has most
// of them, and how many.
func (s *search) worstPair(p Place, from float64) (node, peer, count int) {
	m, events := p.matcher(s.size), since(s.events, from)
	commonest := func(at way, isCounted func(node int) bool) (n, most int) {
		degrees := make([]int, s.size)
		for i := range events {
			e := &events[i]
			for w := range way(ways) {
				if e.marks&claimed == 0 && m.goes(e, w) && isCounted(int(e.ends()[w])) {
					degrees[e.ends()[w^at]]++
				}
			}
		}
		most = slices.Max(degrees)
		return slices.Index(degrees, most), most
	}
	node, _ = commonest(outward, func(int) bool { return true })
	peer, count = commonest(inward, func(n int) bool { return n == node })
	return node, peer, count
}

// without returns the paths of a place that leave out a peer and, of a group, also a node.
func (p Place) without(node, peer, nodes int) Place {
	rest := Place{Nodes: slices.Clone(p.Nodes), Peers: slices.Clone(p.Peers)}
	if p.Peers == nil {
		rest.Peers = Others(p.Nodes, nodes)
	}
	if len(p.Nodes) > 1 {
		rest.Nodes = slices.DeleteFunc(rest.Nodes, func(n int) bool { return n == node })
	}
	rest.Peers = slices.DeleteFunc(rest.Peers, func(n int) bool { return n == peer })
	return rest
}

// highestShare returns that of the unclaimed events since a moment, among those packets of a place that have most. It
// errs on the high side, and is 1 if the place had no packets.
func (s *search) highestShare(p Place, from float64) (share float64) {
	hit, packets := p.matcher(s.size).count(since(s.events, from), claimed), s.packets(p, from)
	for _, of := range selections {
		if count, sent := hit.sum(of), packets.sum(of)*s.span(from); sent > 0 {
			share = max(share, (count+math.Sqrt(count)+1)/sent)
		}
	}
	return cmp.Or(share, 1)
}
