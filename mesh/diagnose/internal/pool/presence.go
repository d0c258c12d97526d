package pool

import (
	"cmp"
	"math"
	"slices"

	"netchecker/mesh"
)

// This file keeps the time for which each agent was probed. A place's events are compared with that time, so an agent
// that joins, restarts or lacks CPU looks neither better nor worse than the others.

// presence says when the misses of an agent have counted. The zero value is that of one whose misses never have.
type presence struct {
	// counted is for how long the agent has had counts.
	counted float64
	// gaps are the times in which its misses did not count, in order. The last one may end at infinity.
	gaps []gap
}

type gap struct{ from, to float64 }

func (p *presence) isPaused() bool { return len(p.gaps) > 0 && math.IsInf(p.gaps[len(p.gaps)-1].to, 1) }

// observe begins or ends a gap. One begins at revised, from when on the agent's events are dropped.
func (p *presence) observe(isObserved bool, revised, now float64) {
	p.gaps = slices.DeleteFunc(p.gaps, func(g gap) bool { return g.to < now-window })
	last := len(p.gaps) - 1
	switch {
	case isObserved:
		if p.isPaused() {
			p.gaps[last].to = now
		}
	case last >= 0 && p.gaps[last].to >= revised:
		p.gaps[last].to = math.Inf(1)
	default:
		p.gaps = append(p.gaps, gap{revised, math.Inf(1)})
	}
}

// add counts a time with probes. All time before the first one is a gap.
func (p *presence) add(elapsed, now float64) {
	if p.counted == 0 {
		p.gaps = []gap{{now - window, now}}
	}
	p.counted += elapsed
}

// has reports whether the agent's misses of a moment count.
func (p *presence) has(at float64) bool {
	return p.counted > 0 && !slices.ContainsFunc(p.gaps, func(g gap) bool { return g.from <= at && at < g.to })
}

// share returns the part of a time in which the agent was probed; 1 for an empty time.
func (p *presence) share(from, to float64) float64 {
	if p.counted == 0 {
		return 0
	}
	share := 1.0
	for _, g := range p.gaps {
		if overlap := min(g.to, to) - max(g.from, from); overlap > 0 {
			share -= overlap / (to - from)
		}
	}
	return max(share, 0)
}

// withoutGaps stands in place of a moment for the rates while all agents are probed.
const withoutGaps = math.MaxFloat64

// weights has a number for each network of a node, or their sums.
type weights [mesh.Networks]float64

func (w *weights) add(other weights, times float64) {
	w[mesh.Pod] += times * other[mesh.Pod]
	w[mesh.Host] += times * other[mesh.Host]
}

// weightsSince returns, by node, the part of the time since a moment in which each agent of the pass was probed.
func (s *search) weightsSince(since float64) []weights {
	const kept = 16
	list, isKnown := s.weighed[since]
	if isKnown {
		return list
	}
	list = make([]weights, s.size)
	for n, of := range s.nodes.list {
		for network := range of.agents {
			if !s.isDeferred(n) {
				list[n][network] = of.agents[network].share(max(since, s.begins), s.now)
			}
		}
	}
	if s.weighed == nil || len(s.weighed) == kept {
		s.weighed = map[float64][]weights{}
	}
	s.weighed[since] = list
	return list
}

// nodeWeights returns the mean weight of each node's agents.
func (s *search) nodeWeights(since float64) []float64 {
	list, whole := make([]float64, s.size), s.weightsSince(withoutGaps)
	for n, w := range s.weightsSince(since) {
		if !s.isTaken[n] {
			list[n] = (w[mesh.Pod] + w[mesh.Host]) / max(whole[n][mesh.Pod]+whole[n][mesh.Host], 1)
		}
	}
	return list
}

// downtime is the mean length of some agents' gaps from a moment up to the present. It is linear between its points,
// which are in the order of time.
type downtime []downtimePoint

// downtimePoint has the downtime since a moment, and the part of the agents that were in a gap just before.
type downtimePoint struct{ at, seconds, part float64 }

func (t *topology) downtimeOf(nodes []int, now float64) (d downtime) {
	agents := 0.0
	for _, n := range nodes {
		for _, a := range t.list[n].agents {
			if a.counted == 0 {
				continue
			}
			agents++
			for _, g := range a.gaps {
				d = append(d, downtimePoint{at: min(g.from, now), part: -1}, downtimePoint{at: min(g.to, now), part: 1})
			}
		}
	}
	slices.SortFunc(d, func(a, b downtimePoint) int { return cmp.Compare(a.at, b.at) })
	var later downtimePoint
	for i, p := range slices.Backward(d) {
		d[i] = downtimePoint{p.at, later.seconds + later.part*(later.at-p.at), later.part + p.part/agents}
		later = d[i]
	}
	return d
}

func (d downtime) since(moment float64) float64 {
	if len(d) == 0 || moment >= d[len(d)-1].at {
		return 0
	}
	i, _ := slices.BinarySearchFunc(d, moment, func(p downtimePoint, at float64) int { return cmp.Compare(p.at, at) })
	return d[i].seconds + d[i].part*(d[i].at-moment)
}

// clock runs only while the paths of a place are probed, and shows the true time at present.
type clock struct{ nodes, peers downtime }

func (s *search) clockOf(p Place) clock {
	c := clock{s.nodes.downtimeOf(p.Nodes, s.now), s.downtime}
	if p.Peers != nil {
		c.peers = s.nodes.downtimeOf(p.Peers, s.now)
	}
	return c
}

// at returns the clock's time at a moment. It takes the gaps of both ends to coincide, which overstates no share.
func (c clock) at(moment float64) float64 {
	return moment + max(c.nodes.since(moment), c.peers.since(moment))
}

// convert appends the clock's times of some events.
func (c clock) convert(dst, times []float64) []float64 {
	for _, at := range times {
		dst = append(dst, c.at(at))
	}
	return dst
}

// probedShare returns the part of the time since a moment in which a clock has run.
func (s *search) probedShare(c clock, since float64) float64 {
	return s.span(c.at(since)) / s.span(since)
}
