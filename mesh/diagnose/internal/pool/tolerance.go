package pool

import (
	"slices"
	"time"

	"netchecker/probe"
)

// A path tolerates the higher loss of its two zones. A search makes one pass for each tolerance, from the lowest up,
// and defers the nodes with a higher one. Their usual loss then neither hides nor imitates a fault of the others.

// zoneJitter is the least delay of a late reply in a zone with a tolerance of its own.
const zoneJitter = 30 * time.Millisecond

// tolerate gives each node the tolerance of its zone.
func (t *topology) tolerate(in *Input) {
	for _, n := range t.list {
		n.tolerated, n.lateAfter = in.Tolerance.Of(n.zoneName), probe.LateAfter
		if n.tolerated > in.Tolerance.Of("") {
			n.lateAfter = zoneJitter
		}
	}
}

// leastTolerance returns that of some nodes, nil for all.
func (t *topology) leastTolerance(nodes []int) float64 {
	if nodes == nil {
		nodes = Others(nil, len(t.list))
	}
	least := probe.MaxToleratedLoss
	for _, n := range nodes {
		least = min(least, t.list[n].tolerated)
	}
	return least
}

// isJitter reports whether a late reply is within the tolerance of its path.
func (t *topology) isJitter(e *event, delay time.Duration) bool {
	return e.fate == probe.FateLate && delay < max(t.list[e.source].lateAfter, t.list[e.destination].lateAfter)
}

// passes returns the tolerance of each pass.
func (s *search) passes() (list []float64) {
	for _, zone := range s.nodes.zones {
		list = append(list, s.nodes.list[zone[0]].tolerated)
	}
	slices.Sort(list)
	if s.crossings == 0 { // the signal is no loss
		return list[len(list)-1:]
	}
	return slices.Compact(list)
}

func (s *search) isDeferred(n int) bool { return s.nodes.list[n].tolerated > s.tolerated }

// beginPass sets the harmless shares for a tolerance, and chooses the events.
func (s *search) beginPass(tolerated float64) {
	const rateError = 1.2 // of the packets, where no comparison with like paths cancels it
	s.harmless = max(table[s.signal].harmless, s.crossings*tolerated)
	s.everywhere = max(table[s.signal].everywhere, rateError*s.harmless)
	passes := s.passes()
	if tolerated > passes[0] {
		s.harmless *= rateError
	}
	s.deferAbove(tolerated)
	if len(passes) > 1 {
		s.summarize()
	}
}

// deferAbove claims the events of the nodes above a tolerance, and releases those that were deferred before.
func (s *search) deferAbove(tolerated float64) {
	s.tolerated = tolerated
	if len(s.passes()) == 1 {
		return
	}
	s.weighed = nil
	for i := range s.events {
		e := &s.events[i]
		if e.marks&deferred != 0 {
			e.marks &^= claimed | deferred
		}
		if e.marks&claimed == 0 && (s.isDeferred(int(e.source)) || s.isDeferred(int(e.destination))) {
			e.marks |= claimed | deferred
		}
	}
}

// hasPaths reports whether the pass includes paths of a place.
func (s *search) hasPaths(p Place) bool {
	packets := s.packets(p, withoutGaps)
	return packets.sum(both(allPaths)) > 0
}
