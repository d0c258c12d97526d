package pool

import (
	"cmp"
	"slices"

	"netchecker/internal/chance"
	"netchecker/probe"
)

// search finds the faults of one signal in one round.
type search struct {
	*Pool
	*log
	definition
	signal signal
	// small is the search for lost small packets, whose share is expected of other packets too.
	small *search
	// size is the number of nodes, and sampled the share of events that the log keeps.
	size    int
	sampled float64
	// now is the time up to which half of the reports are in, and complete that for all of them.
	now, complete float64
	// isTaken marks the nodes of which all events are claimed.
	isTaken []bool
	// all has the packets a second of the cluster. after counts its unclaimed events from each second of the log on,
	// and those of the overlay.
	all   counts
	after [][2]float64
	// peers has the agents that all rests on, and tolerated is the tolerance of the present pass.
	peers     census
	tolerated float64
	// weighed caches the results of weightsSince.
	weighed map[float64][]weights
	// found are the places that have claimed events, and fits is how many more may be fitted.
	found []*rise
	fits  int
	// ended are the rises whose events were discarded.
	ended []*rise
}

// rise is a place with more events than expected.
type rise struct {
	Place
	chance.Rise
	of selection
	// expected is the harmless share. isPending is set until the rise has lasted and its place is clear.
	expected  float64
	isPending bool
	// isPart is set if it was found within a wider fault, which would fit their events better.
	isPart bool
	// stated is the last statement about it, or nil. isPublished is set once it has been reported.
	stated      *Fault
	isPublished bool
	// confirmed is when the stated share was last measured, and fell when the share last fell by half or more.
	confirmed, fell float64
	// tolerated is the tolerance of the pass in which it claimed its events.
	tolerated float64
	// elsewhere is the share on the other paths since it began, and latelyElsewhere that in the last seconds.
	elsewhere, latelyElsewhere float64
}

const (
	// maxFits and maxFaults bound the work of a search.
	maxFits, maxFaults = 6, 64
	// lossKnown is how many seconds after it left a probe is known to be lost.
	lossKnown = 1.1
)

func (p *Pool) newSearch(of signal, now, interval float64) *search {
	return &search{
		Pool: p, log: &p.logs[of], definition: table[of], signal: of, size: len(p.nodes.list),
		sampled: 1 / float64(int(1)<<p.logs[of].halvings), isTaken: make([]bool, len(p.nodes.list)),
		now: now - lossKnown - interval/2, complete: now - lossKnown - interval, tolerated: probe.MaxToleratedLoss,
	}
}

// run follows the open faults, and looks for new ones among the other events.
func (s *search) run() {
	s.hasUnstated = false
	if len(s.events) == 0 {
		s.open = nil
		return
	}
	s.index.build(s.events, s.size)
	s.markBursts()
	if s.overSmall > 0 {
		for _, r := range s.small.ended { // which no longer explain these losses
			r.matcher(s.size).mark(since(s.events, r.Since-rateSpan), claimed|discarded)
			s.summarize()
		}
	}
	for _, tolerated := range s.passes() {
		s.beginPass(tolerated)
		s.runPass()
	}
	s.last = s.found
	s.open = slices.DeleteFunc(slices.Clone(s.found), func(r *rise) bool { return r.isPending })
	clear(s.isTaken)
}

// runPass searches the paths of one tolerance, and of all lower ones.
func (s *search) runPass() {
	s.fits = maxFits / 2
	for _, r := range s.open {
		if !r.IsCluster() && s.hasPaths(r.Place) {
			s.noteUnstated(r)
			s.follow(r)
		}
	}
	s.fits = maxFits
	rises := s.nodeRises()
	if len(rises) > 0 {
		s.noteUnstated(rises[0])
	}
	for _, r := range rises {
		if len(s.found) < maxFaults {
			s.locate(s.nodeRise(r.Nodes[0], true))
		}
	}
	for _, zone := range s.busyZones() {
		s.locate(s.riseAt(Place{Nodes: zone}, s.harmless))
	}
	// No node stands out if its rack, which has no label, is a large part of the cluster.
	if i := slices.IndexFunc(rises, func(r *rise) bool { return !s.isTaken[r.Nodes[0]] }); i >= 0 && s.fits > 0 {
		s.locate(s.nodeRise(rises[i].Nodes[0], false))
	}
	s.found = slices.DeleteFunc(s.found, s.isLikeOthers)
	if !slices.ContainsFunc(s.found, (*rise).IsCluster) {
		s.testCluster()
	}
	for _, r := range s.found {
		if r.tolerated == s.tolerated {
			s.compare(r)
		}
	}
}

// testCluster tests the events that no place has claimed. A new rise waits until a rack would have shown.
func (s *search) testCluster() {
	const perNode, longest = 15, 60
	if r := s.opened(Place{}); r != nil {
		for i := range s.events {
			if e := &s.events[i]; e.marks&reserved != 0 {
				e.marks &^= claimed
			}
		}
		s.keep(r)
	} else if r := s.riseAt(Place{}, s.everywhere); r != nil {
		s.fits = 1
		if s.locate(r); s.size > 2 {
			enough := float64(min(perNode*s.size, maxEvents/2))
			isClear := s.after[s.second(r.Since)][0] >= enough || s.span(r.Since) >= longest
			s.confirm(Place{}, r.Since, isClear)
		}
	}
}

// markBursts begins a search. Without the further events of bursts, those of many nodes are nearly independent.
func (s *search) markBursts() {
	const usualBurst, longBurst = 10, 100 // packets
	for i := range s.events {
		s.events[i].marks = 0
	}
	s.summarize()
	recent := 10.0
	packets := s.all.sum(selection{outward: allPaths})
	if s.signal == smallLoss { // among a few nodes, one burst lasts for seconds
		gap := min(float64(s.size)*s.sampled/packets, leastWindow/3.0/longBurst) // between the packets to a node
		s.test.Burst, s.test.Span = max(s.test.Burst, usualBurst*gap), max(s.test.Span, 3*longBurst*gap)
		recent = 2.5 * s.test.Span
		if s.size == 2 { // no other paths show what is normal
			s.test.Burst *= 2
		}
	}
	mean := max(s.after[0][0]/s.span(s.begins), s.after[s.second(s.now-recent)][0]/recent)
	counters := slices.Repeat([]chance.Counter{{Burst: s.test.Burst}}, ways*s.size)
	for i := range s.events {
		e := &s.events[i]
		for w, n := range e.ends() {
			harmless := max(s.harmless, s.crossings*s.nodes.list[n].tolerated)
			rate := max(harmless*packets, margin*mean) / float64(s.size)
			if !counters[ways*int(n)+w].Add(e.at, rate) {
				e.marks |= inBurst
			}
		}
	}
}

// locate finds the place that accounts for a rise, which may be nil.
func (s *search) locate(r *rise) {
	switch {
	case r == nil || s.discardIfEnded(r):
	case s.fits > 0:
		if best := s.fit(r, false); !best.IsCluster() && !s.confirm(best.Place, r.Since, best.isClear) && best.isSharp {
			s.reserve(best, r.Since)
		}
	case r.IsNode():
		s.confirm(r.Place, r.Since, s.span(s.clockOf(r.Place).at(r.Since)) > 2*rateSpan)
	}
}

// reserve claims the events of a place that stands out, but not yet beyond the margin over the other paths. A wider
// place would otherwise be blamed for them. Beside a second fault it may never get that far, so plenty of events do.
func (s *search) reserve(best fitted, since float64) {
	var r *rise
	if best.hasPlenty {
		r = s.riseAbove(best.Place, s.floor(best.Place, since), false)
	}
	if r == nil || !s.lasts(r) || !s.isSettled(r) {
		r = &rise{Place: best.Place, isPending: true}
	}
	s.claim(r)
}

// noteUnstated records a rise of lost packets that has lasted and is far above the tolerance, but has no statement.
func (s *search) noteUnstated(r *rise) {
	if s.signal != smallLoss || r.isPublished {
		return
	}
	heavy := *r
	heavy.expected = margin * s.everywhere
	times, rate := s.series(&heavy)
	if s.test.Rise(times, s.now, chance.Constant(rate)).Excess > 0 && s.lasts(&heavy) {
		s.hasUnstated = true
	}
}

// follow keeps an open fault, unless it has ended or another place explains its events better.
func (s *search) follow(r *rise) {
	if slices.Contains(s.found, r) {
		return
	}
	if s.fits > 0 && !r.isPart {
		best := s.fit(r, true)
		if best.isClear && !best.IsCluster() && !best.equal(r.Place) && !s.lacksOnlyUnprobed(best.Place, r) {
			better := cmp.Or(s.opened(best.Place), s.tested(best.Place, r.Since))
			if better != nil && !better.isPending {
				s.keep(better)
			}
		}
	}
	s.keep(r)
}

// lacksOnlyUnprobed reports whether a place is the one node of a rise's group that has been probed for most of its
// time. That the others have rebooted does not clear them.
func (s *search) lacksOnlyUnprobed(p Place, r *rise) bool {
	if !p.IsNode() || len(r.Nodes) < 2 || !slices.Contains(r.Nodes, p.Nodes[0]) {
		return false
	}
	weights := s.nodeWeights(r.Since)
	return !slices.ContainsFunc(r.Nodes, func(n int) bool { return n != p.Nodes[0] && weights[n] >= wellProbed })
}

func (s *search) opened(p Place) *rise {
	if i := slices.IndexFunc(s.open, func(r *rise) bool { return r.equal(p) }); i >= 0 {
		return s.open[i]
	}
	return nil
}

// keep lets a fault claim its events while they are more than expected. Like its end, that is judged since its share
// last fell: else the events before would keep it open for ever.
func (s *search) keep(r *rise) {
	const stillLikely = 2
	times, rate := s.series(r)
	from := max(r.Since, r.fell)
	probed := s.span(s.clockOf(r.Place).at(from))
	if chance.Excess(float64(len(chance.Since(times, from))), rate*probed) > stillLikely && !s.discardIfEnded(r) {
		s.keepWorseParts(r)
		s.claim(r)
	}
}

// series returns the times of the events of a rise, and their expected rate while it is probed.
func (s *search) series(r *rise) (times []float64, rate float64) {
	packets := s.packets(r.Place, withoutGaps)
	return chance.Since(s.times(r.matcher(s.size), r.of, r.ignored()), r.Since), r.expected * packets.sum(r.of)
}

// discardIfEnded drops the events of a rise that has ended, since they would open it again. The parts of an open
// fault of the cluster go together, or the last would stand out.
func (s *search) discardIfEnded(r *rise) bool {
	times, rate := s.series(r)
	c := s.clockOf(r.Place)
	probed := c.convert(nil, times)
	end, hasEnded := s.test.End(probed, c.at(max(r.Since, r.fell, s.begins)), c.at(s.complete), rate)
	if isPart := s.opened(Place{}) != nil && s.opened(r.Place) == nil; hasEnded && !isPart {
		own, last := since(s.events, r.Since), times[slices.Index(probed, end)]
		// The last late replies count so little that they follow the end. They would begin the next rise.
		if s.signal == lateness {
			last = times[len(times)-1]
		}
		r.matcher(s.size).mark(own[:len(own)-len(since(own, last+s.test.Burst))], claimed|discarded)
		s.summarize()
		s.ended = append(s.ended, r)
	}
	return hasEnded
}

// tested returns the rise of a place that fits the events since a moment, or nil.
func (s *search) tested(p Place, since float64) *rise {
	r := s.riseAt(p, s.floor(p, since))
	if r != nil {
		r.isPending = !s.lasts(r)
	}
	return r
}

// lasts reports whether a rise is more than one incident, or one agent's word.
func (s *search) lasts(r *rise) bool {
	times, rate := s.series(r)
	c := s.clockOf(r.Place)
	return s.test.Lasts(c.convert(nil, times), c.at(r.Since), s.now, rate) && s.isCorroborated(r)
}

// confirm reports whether a place has a rise, and lets it claim its events.
func (s *search) confirm(p Place, since float64, isClear bool) bool {
	r := s.tested(p, since)
	if r != nil && !s.discardIfEnded(r) {
		r.isPending = r.isPending || !isClear || !s.isSettled(r)
		s.claim(r)
	}
	return r != nil
}

// isSettled reports whether the members of a group are unlikely to change. Among thousands, the first counts put a few
// on the wrong side.
func (s *search) isSettled(r *rise) bool {
	if len(r.Nodes) <= 1 || s.span(r.Since) > 2*rateSpan {
		return true
	}
	return slices.ContainsFunc(s.last, func(o *rise) bool { return o.equal(r.Place) })
}

func (s *search) claim(r *rise) {
	r.tolerated = s.tolerated
	with := claimed
	if r.isPending {
		with |= reserved
	}
	r.matcher(s.size).mark(s.events, with)
	if s.found = append(s.found, r); r.IsNode() {
		s.isTaken[r.Nodes[0]] = true
	}
	s.summarize()
}

// isLikeOthers reports whether the paths that no place has claimed have come to suffer as much as an open fault.
func (s *search) isLikeOthers(r *rise) bool {
	packets := s.allSince(r.Since) * s.span(r.Since)
	return r.tolerated == s.tolerated &&
		r.stated != nil && r.stated.Traffic == s.traffic && r.stated.Share > 0 && s.opened(Place{}) != nil &&
		s.after[s.second(r.Since)][0] > packets*r.stated.Share/margin
}

// isCorroborated reports whether a rise is more than one agent's word. Small probes cross a place in both directions,
// so a fault of the network shows to several agents. Late replies must show at both ends, since an agent that waits
// for a processor may answer late.
func (s *search) isCorroborated(r *rise) bool {
	m, events := r.matcher(s.size), since(s.events, r.Since)
	byAgent, all := make([]float64, ways*s.size), 0.0
	for i := range events {
		if e := &events[i]; e.marks&claimed == 0 && m.has(e) {
			network, _ := e.path.Ends()
			byAgent[ways*int(e.source)+int(network)]++
			all++
		}
	}
	hit, packets := m.count(events, claimed), s.packets(r.Place, r.Since)
	isOfSeveral := slices.Max(byAgent) <= 0.8*all
	switch {
	case s.signal == lateness:
		return isOfSeveral && min(hit.sum(both(fromNodes)), hit.sum(both(^fromNodes))) >= all/5
	case s.kind == probe.UDP:
		return isOfSeveral
	}
	return isOfSeveral || all < packets.sum(both(fromNodes))*s.span(r.Since)/4 // or its paths would be degraded
}
