package pool

import (
	"cmp"
	"slices"
	"time"

	"netchecker/internal/chance"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// describe returns the faults that the search has found. Each is measured without the events of narrower ones.
func (s *search) describe() (list []Fault) {
	if len(s.found) == 0 {
		return nil
	}
	for i := range s.events {
		if e := &s.events[i]; e.marks&discarded == 0 {
			e.marks &^= claimed
		}
	}
	width := func(r *rise) int { return cmp.Or(len(r.Nodes), s.size) * cmp.Or(len(r.Peers), s.size) }
	slices.SortStableFunc(s.found, func(a, b *rise) int {
		return cmp.Or(width(a)-width(b), cmp.Compare(b.share(), a.share()))
	})
	for _, r := range s.found {
		f := Fault{Place: r.Place, Measure: causes.Measure{Effect: s.effect}, IsPending: true}
		if !r.isPending {
			s.deferAbove(r.tolerated)
			f = s.measure(r)
			r.matcher(s.size).mark(s.events, claimed)
			if r.IsNode() {
				s.isTaken[r.Nodes[0]] = true
			}
		}
		list = append(list, f)
	}
	clear(s.isTaken)
	s.deferAbove(probe.MaxToleratedLoss)
	return list
}

func (r *rise) share() float64 {
	if r.stated == nil {
		return 0
	}
	return r.stated.Share
}

// measure returns the statement about a rise.
func (s *search) measure(r *rise) Fault {
	m := r.matcher(s.size)
	lastConfirmed := s.followFall(r, m)
	from := s.steadySince(max(r.Since, r.fell), s.times(m, r.of, claimed|inBurst))
	events, packets := since(s.events, from), s.packets(r.Place, from)
	hit, apart := m.count(events, claimed), m.count(events, claimed|inBurst)
	paths, arePathsClear := hitPaths(&apart, &packets)
	of, direction, isDirectionClear := s.direction(r, paths, from, r.elsewhere*s.span(from))
	if r.stated != nil && !(arePathsClear && isDirectionClear) && s.signal != corruption {
		paths, direction = r.stated.Paths, r.stated.Direction
		of = towards(direction, paths)
	}
	if r.IsCluster() {
		of[inward], paths = 0, paths&fromNodes*eitherEnd
	}
	count, sent := hit.sum(of), packets.sum(of)*s.span(from)
	f := Fault{
		Place: r.Place, Paths: paths, Since: s.timeOf(r.Since), Elsewhere: r.elsewhere,
		Count: int(count / s.sampled), Of: int(max(sent, count) / s.sampled),
		Measure: causes.Measure{Effect: s.effect, Traffic: s.traffic, Direction: direction},
	}
	s.addTimes(&f, m, events)
	f.Last = cmp.Or(lastConfirmed, f.Last)
	isEnough := apart.sum(of) >= s.enough || count >= 5*s.enough || r.share() > 0
	if isEnough {
		f.Share = min(s.typical(s.times(m, of, claimed), from)/max(sent, 1), 1)
	}
	isClear := arePathsClear && isDirectionClear || apart.sum(of) >= patience
	isClear = isClear && f.Share > margin*r.latelyElsewhere
	f.IsPending = r.stated == nil && s.signal != corruption && !(isEnough && isClear)
	return s.state(r, f)
}

// compare notes the shares of unclaimed events at the end of a rise's pass. When a wide fault begins, a place with
// earlier events is the first to have enough, which only the last seconds show.
func (s *search) compare(r *rise) {
	const lately = 3
	r.elsewhere = s.after[s.second(r.Since)][0] / max(s.allSince(r.Since), 1) / s.span(r.Since)
	r.latelyElsewhere = s.after[s.second(s.now-lately)][0] / max(s.allSince(s.now-lately), 1) / lately
}

// followFall lets a rise be measured from when it fell. While the events since then may be strays, which do not confirm
// the fault, it returns that time; otherwise the zero time.
func (s *search) followFall(r *rise, m matcher) time.Time {
	at, isMeasurable := s.fall(r, s.times(m, r.of, r.ignored()))
	if isMeasurable {
		r.fell = at
	}
	if at > r.fell {
		return s.timeOf(at)
	}
	return time.Time{}
}

// fall returns the moment since which a stated rise has clearly had less than half of its events, or 0, and whether
// these are enough for a new share.
func (s *search) fall(r *rise, times []float64) (at float64, isMeasurable bool) {
	if r.stated == nil {
		return 0, false
	}
	from := max(r.Since, r.fell, s.begins, s.now-window/2)
	c, best := s.clockOf(r.Place), float64(chance.Significant)
	times = chance.Since(times, from)
	began, now, all := c.at(from), c.at(s.complete), float64(len(times))
	for i, moment := range times {
		before, after, count := c.at(moment)-began, now-c.at(moment), float64(i+1)
		if before < s.test.Span || after <= 0 || count/before < margin*(all-count)/after {
			continue
		}
		if score := concentration(count, all, before/(before+after)); score > best {
			best, at = score, moment
		}
	}
	const wellKnown = 0.9 // while many agents restart, the number of packets is overstated
	if at == 0 || now-c.at(at) < s.test.Quiet+noticed || s.probedShare(c, at) < wellKnown {
		return at, false
	}
	rate := r.expected * new(s.packets(r.Place, withoutGaps)).sum(r.of)
	count := s.test.Count(chance.Since(times, at), rate) - 1
	return at, count >= float64(s.test.Events) && chance.Excess(count, rate*(now-c.at(at))) >= clearly
}

// steadySince returns from when on the events of a rise show its present share.
func (s *search) steadySince(from float64, times []float64) float64 {
	const plenty, recent = 150, 45 // events and seconds, beyond which older ones only hide a change
	if len(times) > plenty {
		from = max(from, min(times[len(times)-plenty], s.now-recent))
	}
	for s.span(from) > 2*s.test.Span {
		middle := s.now - s.span(from)/2
		all, later := float64(len(chance.Since(times, from))), float64(len(chance.Since(times, middle)))
		if later < 0.8*all || concentration(later, all, 0.5) < 2*clearly {
			break
		}
		from = middle
	}
	return from
}

// typical returns the number of events since a moment, without the surplus of one burst. It leaves out two more,
// since the time was chosen to begin and end with one.
func (s *search) typical(times []float64, from float64) float64 {
	times = chance.Since(times, from)
	first, most := densest(times, table[smallLoss].test.Burst)
	_, next := densest(slices.Concat(times[:first], times[first+most:]), table[smallLoss].test.Burst)
	return float64(max(len(times)-(most-next)-2, 1))
}

// densest returns where the most times are within a length, and how many.
func densest(times []float64, length float64) (first, most int) {
	for i, at := range times {
		for i+most < len(times) && times[i+most] < at+length {
			first, most = i, most+1
		}
	}
	return first, most
}

// addTimes sets when the newest event of a fault was, and their median delay.
func (s *search) addTimes(f *Fault, m matcher, events []event) {
	var delays []float64
	for i := range events {
		if e := &events[i]; e.marks&claimed == 0 && m.has(e) {
			f.Last, delays = s.timeOf(e.at), append(delays, float64(e.delay))
		}
	}
	f.Seconds = median(delays)
}

// state records a statement. Its numbers stay as they were unless they are well off, so that its text is steady. A
// falling share waits until a repair would have ended the rise.
func (s *search) state(r *rise, f Fault) Fault {
	if r.stated != nil {
		f.Share, f.Seconds = steady(r.stated.Share, f.Share), steady(r.stated.Seconds, f.Seconds)
	}
	if f.Share >= r.share() {
		r.confirmed = s.now
	} else if s.now-r.confirmed < s.test.Quiet+noticed {
		f.Share, f.Seconds = r.share(), r.stated.Seconds
	}
	if f.Share > 0 && f.Share == r.share() { // the counts must be those of the share
		f.Count, f.Of, f.Elsewhere = r.stated.Count, r.stated.Of, r.stated.Elsewhere
	}
	if !f.IsPending {
		r.stated = new(f)
	}
	return f
}

func steady(old, current float64) float64 {
	if max(old, current) < 1.3*min(old, current) {
		return old
	}
	return current
}

// networks are the sets of paths, other than all, that one fault may hit.
var networks = []Paths{
	overlay, ^overlay, ownPods, ^ownPods, ^betweenHosts, betweenPods, podsToHosts, fromNodes, ^fromNodes,
	ownPods & fromNodes, ownPods &^ fromNodes, podsToHosts & fromNodes,
}

// hitPaths returns the sorts of path on which the events of a place fall.
func hitPaths(hit, packets *counts) (paths Paths, isClear bool) {
	const contrast = 5
	all, best := hit.sum(both(allPaths)), 0.0
	for _, set := range networks {
		count, part := hit.sum(both(set)), packets.sum(both(set))/packets.sum(both(allPaths))
		if score := concentration(count, all, part); score > best+1 && count*(1-part) >= contrast*(all-count)*part {
			paths, best = set, score
		}
	}
	if best < 2.75*clearly { // there are many sets, and many rounds
		return allPaths, best < clearly
	}
	return paths, true
}

// direction returns the packets that a rise hits, and their direction if that can be known. usual is the number of
// events that is to be expected of one packet a second.
func (s *search) direction(r *rise, paths Paths, from, usual float64) (selection, causes.Direction, bool) {
	if r.IsCluster() || s.signal == lateness {
		return both(paths), "", true
	}
	outer := Place{Nodes: r.Nodes, Peers: r.Peers}
	m, events, packets := outer.matcher(s.size), since(s.events, from), s.packets(outer, from)
	apart, hit := m.count(events, claimed|inBurst), m.count(events, claimed)
	major, minor := causes.Inbound, causes.Outbound
	if apart.sum(towards(major, paths)) < apart.sum(towards(minor, paths)) {
		major, minor = minor, major
	}
	// Flattening bursts would make a heavy loss look like a light one, and one burst is no direction.
	most, least := hit.sum(towards(major, paths)), apart.sum(towards(minor, paths))
	if least >= float64(s.test.Events) {
		least = hit.sum(towards(minor, paths))
	} else {
		most = apart.sum(towards(major, paths))
	}
	background := usual*packets.sum(towards(minor, paths)) + most/20
	switch {
	case chance.Excess(least, background) >= clearly && 4*least > most:
		return both(paths), causes.Both, true
	case concentration(most, most+least, 0.5) >= 2*clearly, s.signal == corruption && least == 0:
		return towards(major, paths), major, true
	}
	return both(paths), "", false
}

func towards(d causes.Direction, paths Paths) selection {
	switch d {
	case causes.Inbound:
		return selection{inward: paths}
	case causes.Outbound:
		return selection{outward: paths}
	}
	return both(paths)
}

// describeLosses returns one fault for each place that loses packets, about the traffic that suffers most.
func describeLosses(small *search, others ...*search) []Fault {
	list := small.describe()
	for _, s := range others {
		for i, f := range list[:len(small.found)] {
			list[i].IsPending = f.IsPending || s.mayBeWorse(small.found[i])
		}
		for _, f := range s.describe() {
			switch i := slices.IndexFunc(list, func(o Fault) bool { return o.equal(f.Place) }); {
			case i < 0:
				list = append(list, f)
			case !f.IsPending && (list[i].IsPending || f.Share > list[i].Share):
				if list[i].Traffic == causes.AllPackets {
					f.SmallShare = list[i].Share
				}
				list[i] = f
			}
		}
	}
	for i, r := range small.found {
		r.isPublished = r.isPublished || !list[i].IsPending
	}
	return list
}

// mayBeWorse reports whether a new loss of small packets should wait for this signal, whose probes are rarer and seem
// to be lost far more often.
func (s *search) mayBeWorse(r *rise) bool {
	const longest = 240
	if r.isPending || r.isPublished || s.span(r.Since) > longest {
		return false
	}
	hit, packets := r.matcher(s.size).count(since(s.events, r.Since), 0), s.packets(r.Place, r.Since)
	expected := s.overSmall * s.small.roundTripShare(r.Place, r.Since) * packets.sum(r.of) * s.span(r.Since)
	return hit.sum(r.of) > 1 && chance.Excess(hit.sum(r.of), expected) > 1
}
