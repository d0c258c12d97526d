package agent

import (
	"math/bits"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// counter collects the tally of a sender's next update. Its paths have an entry for each probe, and its misses have, in
// place of their age, how long after the sender's creation they left.
type counter struct {
	mesh.Tally
	late int // of the misses
}

// Result counts a regular probe, whose age is that at now.
func (s *Sender) Result(now time.Time, r probe.Result) {
	c, dest := &s.counter, mesh.DestID{Agent: r.Target, Family: familyOf(r.IPv6)}
	if len(c.Paths) == mesh.MaxTallied {
		return
	}
	c.Paths = append(c.Paths, mesh.PathCount{Dest: dest, Kind: r.Kind, ProbeCount: mesh.CountOf(r.Fate)})
	if r.RTT > 0 {
		c.Trips.Add(r.RTT)
	}
	if r.Fate == probe.FateCorrupt || r.Fate.IsLost() && r.Fate != probe.FateDown {
		s.Wake(now)
	}
	listed := len(c.Misses) - c.late
	if r.Fate == probe.FateLate {
		listed = c.late
	}
	if r.Fate == probe.FateAnswered || r.Fate == probe.FateDown || listed == mesh.MaxMisses {
		return
	}
	if r.Fate == probe.FateLate {
		c.late++
	}
	left := now.Sub(s.created) - r.Age
	c.Misses = append(c.Misses, mesh.Miss{Dest: dest, Kind: r.Kind, Fate: r.Fate, Age: left, Delay: r.Delay})
}

// takeTally returns the tally of the update with a sequence number, and begins the next.
func (s *Sender) takeTally(now time.Time, sequence uint64) mesh.Tally {
	t := s.counter.Tally
	s.counter = counter{Tally: mesh.Tally{Since: sequence, Paths: t.Paths[:0]}}
	if len(t.Paths) == 0 {
		return mesh.Tally{}
	}
	t.Paths = sortedPaths(t.Paths)
	merged := t.Paths[:1]
	for _, p := range t.Paths[1:] {
		if last := &merged[len(merged)-1]; last.Dest == p.Dest && last.Kind == p.Kind {
			last.Add(p.ProbeCount)
		} else {
			merged = append(merged, p)
		}
	}
	for i := range t.Misses {
		t.Misses[i].Age = now.Sub(s.created) - t.Misses[i].Age
	}
	t.Paths, t.Misses = merged, slices.DeleteFunc(t.Misses, func(m mesh.Miss) bool { return m.Age > mesh.MaxMissAge })
	return t
}

// sortedPaths returns a copy in the order of kind and destination. IDs are hashes, so a bucket sort by their first bits
// leaves few to compare.
func sortedPaths(paths []mesh.PathCount) []mesh.PathCount {
	width := min(bits.Len(uint(len(paths))), 10) // a short list must not pay for many empty buckets
	bucket := func(p *mesh.PathCount) int { return int(p.Kind)<<width | int(p.Dest.Agent>>(64-width)) }
	starts := make([]uint16, int(probe.Kinds)<<width+1)
	for i := range paths {
		starts[bucket(&paths[i])+1]++
	}
	for b := range len(starts) - 1 {
		starts[b+1] += starts[b]
	}
	sorted := make([]mesh.PathCount, len(paths))
	for _, p := range paths {
		b := bucket(&p)
		sorted[starts[b]] = p
		starts[b]++
	}
	for i, p := range sorted {
		for ; i > 0 && sorted[i-1].Kind == p.Kind && sorted[i-1].Dest.Compare(p.Dest) > 0; i-- {
			sorted[i-1], sorted[i] = p, sorted[i-1]
		}
	}
	return sorted
}

// collectResults hands the latest results to the senders.
func (m *Measurements) collectResults(now time.Time, senders []*Sender) {
	var sibling uint64
	if m.plan != nil {
		sibling = mesh.Key{Node: m.plan.self.Node, Network: mesh.Pod + mesh.Host - m.plan.self.Network}.ID()
	}
	m.results = m.engine.Results(m.results[:0])
	for _, r := range m.results {
		if r.Target == sibling { // a round trip inside the node says nothing about the network
			r.RTT = 0
		}
		for _, s := range senders {
			s.Result(now, r)
		}
	}
}
