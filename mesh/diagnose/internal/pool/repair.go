package pool

import (
	"cmp"
	"math"
	"slices"

	"netchecker/internal/chance"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// Subject is what an open finding is about.
type Subject struct {
	// Nodes and Peers are those of a Place, by name.
	Nodes, Peers []string
	// Paths is 0 for all.
	Paths Paths
	causes.Measure
	// ShowsOnPaths is set if the states or round trips of single paths show the fault.
	ShowsOnPaths bool
}

// With adds the paths of a kind from the place's nodes, to them, or both.
func (p Paths) With(k mesh.PathKind, isFrom, isTo bool) Paths {
	if isFrom {
		p |= 1 << sortOf(k, outward)
	}
	if isTo {
		p |= 1 << sortOf(k, inward)
	}
	return p
}

const (
	// statesKnown is after how many seconds a new agent has enough probes to call a path degraded, and statesSettled
	// when it has had several chances to.
	statesKnown, statesSettled = 25, 60
	// repaired is the log-likelihood ratio by which the counts must favour a repair.
	repaired = 9
	// lightLoss is the share that must be ruled out after a heavier loss, which may only have fallen.
	lightLoss = 0.02
)

// ShowsRepair reports whether the latest probes of a subject are enough, and good enough, to rule out its fault. It is
// true if the subject's nodes are gone.
func (p *Pool) ShowsRepair(of Subject) bool {
	place, exists := p.nodes.placeOf(of.Nodes, of.Peers)
	if !exists || len(p.nodes.list) == 0 {
		return p.searched >= statesKnown
	}
	if of.Effect == causes.Late && p.isStillSlow(place) {
		return false
	}
	observed := p.observedFor(place)
	if of.ShowsOnPaths && observed >= statesSettled {
		return true
	}
	s := p.newSearch(signalFor(of.Measure), p.searched, p.interval)
	s.tolerated = max(p.nodes.leastTolerance(place.Nodes), p.nodes.leastTolerance(place.Peers))
	hit := both(cmp.Or(of.Paths, allPaths))
	if place.IsCluster() {
		hit[inward] = 0
	}
	packets := s.packets(place, withoutGaps)
	rate := packets.sum(hit)
	switch {
	case rate == 0: // no counts have arrived
		return observed >= statesKnown
	case s.signal == interruptions:
		from, isProbed := s.sinceProbedFor(place, hit, 1.5*of.PeriodSeconds+longestOutage)
		return isProbed && !s.hasOutage(place, from)
	}
	harmless := s.harmlessAt(place)
	faulty := max(s.shareToRuleOut(place, of.Measure), margin*harmless)
	needed := repaired / -chance.Favour(harmless*rate, faulty*rate, harmless*rate)
	from, isProbed := s.sinceProbedFor(place, hit, max(needed, s.test.Quiet, noticed))
	packets = s.packets(place, from)
	expected := harmless * packets.sum(hit) * s.span(from)
	return isProbed && s.unexplained(place, hit, from) <= expected+math.Sqrt(expected)
}

func signalFor(m causes.Measure) signal {
	i := slices.IndexFunc(table[:], func(d definition) bool { return d.effect == m.Effect && d.traffic == m.Traffic })
	return signal(max(i, 0))
}

// observedFor returns for how long half of the nodes at each end of a place have been observed without a break.
func (p *Pool) observedFor(place Place) float64 {
	var nodes, peers []float64
	for n, is := range place.matcher(len(p.nodes.list)) {
		seconds := p.searched - p.nodes.list[n].resumed
		if is.isNode {
			nodes = append(nodes, seconds)
		}
		if is.isPeer {
			peers = append(peers, seconds)
		}
	}
	if peers == nil {
		return median(nodes)
	}
	return min(median(nodes), median(peers))
}

// harmlessAt returns the share that is no fault at a place: the tolerated one, or what is usual in the cluster.
func (s *search) harmlessAt(p Place) float64 {
	harmless := max(s.harmless, s.crossings*s.tolerated)
	everywhere := max(s.everywhere, harmless)
	if p.IsCluster() {
		return everywhere
	}
	from, m, count := s.now-leastWindow, p.matcher(s.size), 0.0
	for _, e := range since(s.events, from) {
		if !m.has(&e) && e.marks&claimed == 0 {
			count++
		}
	}
	all := s.packets(Place{}, from)
	usual := count / max(all.sum(selection{outward: allPaths})*s.span(from), 1)
	return max(harmless, min(margin*usual, everywhere))
}

// shareToRuleOut returns the share of a place's packets, in both directions, that a fault would still hit.
func (s *search) shareToRuleOut(p Place, m causes.Measure) float64 {
	share := m.Share
	if share <= 0 || s.signal == smallLoss && share > lightLoss {
		share = lightLoss
	}
	if m.Direction != causes.Both && !p.IsCluster() && s.signal != lateness {
		share /= ways
	}
	return share
}

// sinceProbedFor returns the latest moment since which a place has had the probes of so many seconds, or of half the
// time that the log can hold.
func (s *search) sinceProbedFor(p Place, of selection, seconds float64) (from float64, isProbed bool) {
	if s.halvings > 0 || len(s.events) > maxEvents/2 {
		seconds = min(seconds, leastWindow/2)
	}
	seconds = min(max(seconds, 1), window/2)
	var dropped []float64
	for n, is := range p.matcher(s.size) {
		if is.isNode || is.isPeer && p.IsPair() {
			dropped = append(dropped, s.nodes.list[n].dropped)
		}
	}
	first, whole := max(s.begins, median(dropped)), s.packets(p, withoutGaps)
	for length := seconds; s.now-length >= first; length *= 1.2 {
		if packets := s.packets(p, s.now-length); packets.sum(of)*length >= 0.99*whole.sum(of)*seconds {
			return s.now - length, true
		}
	}
	return first, false
}

// unexplained counts the events of a place since a moment, without those of another stated fault.
func (s *search) unexplained(p Place, of selection, from float64) (count float64) {
	var others []matcher
	for _, f := range s.faults {
		isOther := !f.equal(p) || f.Traffic == causes.AllPackets && s.overSmall > 0
		if f.Effect == s.effect && !f.IsPending && isOther {
			others = append(others, f.matcher(s.size))
		}
	}
	m := p.matcher(s.size)
	for _, e := range since(s.events, from) {
		isDeferred := s.isDeferred(int(e.source)) || s.isDeferred(int(e.destination))
		if m.selects(&e, of) && !isDeferred && !slices.ContainsFunc(others, func(o matcher) bool { return o.has(&e) }) {
			count++
		}
	}
	return count
}

// hasOutage reports whether a place has lost most of its probes for a moment since another.
func (s *search) hasOutage(p Place, from float64) bool {
	m, packets := p.matcher(s.size), s.packets(p, withoutGaps)
	return slices.ContainsFunc(s.split(p), func(o outage) bool {
		return o.start >= from && o.density(m, &packets) >= 0.25
	})
}
