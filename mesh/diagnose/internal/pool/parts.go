package pool

import (
	"cmp"
	"math"
	"slices"

	"netchecker/mesh/diagnose/causes"
)

// This file finds a heavier loss within an open one. The wider fault would claim its events, and may be accepted.

// keepWorseParts lets the node and the pairs that lose most within an open fault claim their events first, if they lose
// far more than its other paths.
func (s *search) keepWorseParts(wide *rise) {
	const recent = 60 // seconds
	if s.effect != causes.Lost || wide.IsCluster() || wide.IsPair() || wide.stated == nil {
		return
	}
	node, byPeer := s.worstNode(wide.Place, max(wide.Since, s.now-recent))
	peers, usual := s.splitPeers(s.freePeers(wide.Place), byPeer)
	if len(peers) == 0 || len(usual) == 0 {
		return
	}
	rest := Place{Nodes: wide.Nodes, Peers: usual}
	if len(wide.Nodes) > 1 {
		rest.Nodes = slices.DeleteFunc(slices.Clone(wide.Nodes), func(n int) bool { return n == node })
	}
	floor := margin * s.highestShare(rest, max(wide.Since, s.now-leastWindow))
	if len(wide.Nodes) > 1 {
		s.keepAbove(Place{Nodes: []int{node}}, floor)
	}
	for _, peer := range peers[:min(len(peers), maxFits)] {
		s.keepAbove(between([]int{node}, []int{peer}, s.size), floor)
	}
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

// worstNode returns the node of a place with the most unclaimed events since a moment, and how many it has with each
// peer.
func (s *search) worstNode(p Place, from float64) (node int, byPeer []int) {
	m, events := p.matcher(s.size), since(s.events, from)
	degrees := func(at way, isCounted func(node int) bool) []int {
		counts := make([]int, s.size)
		for i := range events {
			e := &events[i]
			for w := range way(ways) {
				if e.marks&claimed == 0 && m.goes(e, w) && isCounted(int(e.ends()[w])) {
					counts[e.ends()[w^at]]++
				}
			}
		}
		return counts
	}
	byNode := degrees(outward, func(int) bool { return true })
	node = slices.Index(byNode, slices.Max(byNode))
	return node, degrees(inward, func(n int) bool { return n == node })
}

// freePeers returns the peers of a place whose paths to it belong to no other fault.
func (s *search) freePeers(p Place) []int {
	peers := slices.Clone(p.Peers)
	if peers == nil {
		peers = Others(p.Nodes, s.size)
	}
	for _, other := range slices.Concat(s.open, s.found) {
		if other.IsCluster() || other.equal(p) {
			continue
		}
		m := other.matcher(s.size)
		hasNode := slices.ContainsFunc(p.Nodes, func(n int) bool { return m[n].isNode })
		hasPeer := slices.ContainsFunc(p.Nodes, func(n int) bool { return m[n].isPeer })
		peers = slices.DeleteFunc(peers, func(n int) bool { return hasNode && m[n].isPeer || hasPeer && m[n].isNode })
	}
	return peers
}

// splitPeers separates the peer with the most events, and those with far more than the median, from the usual ones.
func (s *search) splitPeers(peers, events []int) (worst, usual []int) {
	slices.SortStableFunc(peers, func(a, b int) int { return events[b] - events[a] })
	for i, peer := range peers {
		isUsual := i > 0 && events[peer] <= margin*events[peers[len(peers)/2]]
		if isUsual || events[peer] < s.test.Events {
			return peers[:i], slices.Sorted(slices.Values(peers[i:]))
		}
	}
	return peers, nil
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
