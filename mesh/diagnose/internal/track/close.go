package track

import (
	"slices"

	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

// Outcome is what the present observations show of a footprint.
type Outcome uint8

// The outcomes. Those from Recovering on show that the fault has ended.
const (
	// Unobserved footprints have too few results, or only such as a new agent gives in spite of the fault.
	Unobserved Outcome = iota
	// Vacant ones are gone with broken nodes, whose pool has not shown a working successor yet.
	Vacant
	// Failing is nearly all of it, and PartlyFailing most.
	Failing
	PartlyFailing
	// Recovering footprints answer, but old losses keep most of them degraded.
	Recovering
	Repaired
	// Removed ones are gone with their nodes, agents or services.
	Removed
)

// claim is a candidate that is related to an incident, and does not stand for it yet.
type claim struct {
	*finding.Candidate
	relation relation
}

// expire decides what becomes of an incident without a candidate: it merges, ends, expires or stays.
func (t *Tracker) expire(in *incident, r *Round) {
	a := in.alert
	absent := t.now.Sub(a.seen)
	a.observed.Observe(absent == 0, t.now, debounce.Slow)
	a.observeRivals(rival{}, t.now)
	if absent == 0 {
		return
	}
	by, isCovered := t.standIn(in, r)
	switch {
	case isCovered:
		t.merge(in, by)
	case min(absent, t.now.Sub(a.entered)) >= closing && t.hasEnded(in, r):
		if a.isStopped(a.seen) { // the repair may have come at any time since
			t.noteRepair(a, t.now.Add(-closing))
		}
		t.resolve(a)
		if a.longestPause > 0 { // its next occurrence may be as short
			t.interrupt(a)
		}
	case by != nil && absent >= recovery && !a.isStopped(t.now):
		t.merge(in, by)
	case absent >= maxUnobserved && t.now.Sub(a.entered) >= minRestored:
		a.text.Detail = message.Join(a.text.Detail, "It was closed because no probe has shown it or its repair since.")
		in.hasExpired = true
		t.resolve(a)
	}
}

func (t *Tracker) resolve(a *alert) { a.state, a.entered = resolved, t.now }

// standIn returns another incident that is observed, is as severe and has become about the same fault; nil if there is
// none. isCovered is set if it accounts for the whole footprint.
func (t *Tracker) standIn(in *incident, r *Round) (found *incident, isCovered bool) {
	a := in.alert
	for _, by := range t.incidents {
		c := &by.alert.Candidate
		if !by.isObserved(t.now) || !mayStandIn(c, &a.Candidate) || in.openedInPauseOf(by) {
			continue
		}
		explains := func(key finding.Key) bool { return r.Explained[key] != key && t.byKey[r.Explained[key]] == by }
		explainsNode := func(node inhibit.Source) bool { return explains(node.Key) }
		isExplained := explains(a.Key) || slices.ContainsFunc(in.nodes, explainsNode)
		// A wider fault that comes later only hides this one, which may outlast it.
		isNoLater := by.alert.began.Sub(in.opened) < spreading
		covered := isExplained || covers(c, &a.Candidate, by.footprint(), in.footprint())
		if t.relate(in, c, by.footprint()).relation < stage && !(covered && isNoLater) {
			continue
		}
		if found == nil || covered && !isCovered {
			found, isCovered = by, covered
		}
	}
	return found, isCovered
}

// mayStandIn reports whether one finding tells an operator no less than another. An accepted split has its paths to
// itself, so a finding that alerts beside it is about others.
func mayStandIn(by, was *finding.Candidate) bool {
	return !by.IsMilderThan(was) && !haveOtherEffects(by, was) && (!isAcceptedSplit(by) || was.Accepted != nil)
}

func isAcceptedSplit(c *finding.Candidate) bool {
	return c.Accepted != nil && len(c.Location.Groups) > 1
}

// merge makes one incident of two. The older one stays, unless it would need a new alert.
func (t *Tracker) merge(closed, kept *incident) {
	a, into := closed.alert, kept.alert
	if closed.opened.Before(kept.opened) && a.Severity == into.Severity && !closed.hasSpreadTo(&into.Candidate) {
		closed.members, kept.members = kept.members, nil
		closed, kept = kept, closed
		kept.attach(into)
		closed.attach(a)
	}
	closed.mergedInto = kept.id
	t.resolve(a)
}

// hasEnded reports whether the footprint of an incident works or was removed. It also notes a pause of the fault.
func (t *Tracker) hasEnded(in *incident, r *Round) bool {
	a, outcome := in.alert, r.observe(in.alert)
	absent := min(t.now.Sub(a.seen), t.now.Sub(a.entered))
	switch {
	case outcome == Removed:
		return true
	case outcome == Vacant:
		a.change = NodeRemoved
		return false
	case outcome < Recovering:
		return false
	case absent < maxRestart && (a.isStopped(t.now) && a.passesFirstProbes() || t.isClaimed(in, outcome)):
		return false
	}
	if a.paused.IsZero() && a.Class == locate.Unreachable && !a.isStopped(t.now) {
		a.paused = t.now // paths that relapse take long to count as healthy
	}
	return outcome == Repaired || absent >= recovery
}

// passesFirstProbes reports whether new agents may report mostly good results although the fault lasts.
func (a *alert) passesFirstProbes() bool {
	return a.IsPartial || a.Class == locate.Lossy || a.Key.Topic == finding.Agent && !a.IsSilence()
}

// isClaimed reports whether a candidate may yet continue an incident. One with another symptom counts only while most
// of the footprint is degraded, and if it has lost probes well after the incident was last observed.
func (t *Tracker) isClaimed(in *incident, outcome Outcome) bool {
	a := in.alert
	return slices.ContainsFunc(in.claims, func(c claim) bool {
		hasClass := c.Class == a.Class || c.EventualClass() == a.EventualClass()
		isAlike := hasClass || shareFilter(&a.Candidate, c.Candidate)
		isPending := t.pending[c.Key] != nil && !t.isLeftOver(c.Candidate)
		switch {
		case t.isTaken(c.Candidate):
			return false
		case outcome == Recovering && c.Supported.Sub(a.seen) > lastPaths:
			return true
		case c.relation == beside, c.relation == successor:
			return false
		case isPending:
			return isAlike || outcome == Recovering
		}
		return isAlike && c.Class != locate.Lossy && t.now.Sub(c.Supported) <= verdictTime
	})
}

// isTaken reports whether a candidate stands for an incident in this round.
func (t *Tracker) isTaken(c *finding.Candidate) bool {
	return slices.ContainsFunc(t.incidents, func(in *incident) bool { return slices.Contains(in.members, c) })
}
