package track

import (
	"slices"

	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// expire makes the transitions that the absence of a candidate causes.
func (t *Tracker) expire(a *alert, r *Round) {
	absent := t.now.Sub(a.seen)
	a.observed.Observe(absent == 0, t.now, debounce.Slow)
	a.observeRivals(rival{}, t.now)
	if a.state == pending && absent > settled {
		delete(t.alerts, a.Key)
		t.interrupt(a)
	}
	if a.state != firing || absent == 0 {
		return
	}
	switch by := t.standIn(a, r); {
	case by != nil && r.covers(by, a):
		t.merge(a, by)
	case t.hasRecovered(a, r):
		if a.hasJustRestarted(a.seen) { // the repair may have come at any time since
			t.noteRepair(a, t.now.Add(-closing))
		}
		t.resolve(a)
		if a.longestPause > 0 { // its next occurrence may be as short
			t.interrupt(a)
		}
	case by != nil && absent >= recovery && !a.hasJustRestarted(t.now):
		t.merge(a, by)
	case absent >= maxUnobserved && t.now.Sub(a.entered) >= minRestored:
		a.text.Detail = message.Join(a.text.Detail, "It was closed because no probe has shown it or its repair since.")
		a.incident.hasExpired = true
		t.resolve(a)
	}
}

func (t *Tracker) resolve(a *alert) {
	a.state, a.entered = resolved, t.now
	delete(t.alerts, a.Key)
}

// standIn returns an open finding that is observed, as severe as an absent one and about the same fault; nil if there
// is none.
func (t *Tracker) standIn(a *alert, r *Round) (found *alert) {
	for _, in := range t.incidents {
		by := in.alert
		if by.state != firing || !by.seen.Equal(t.now) || by.IsMilderThan(&a.Candidate) || !r.continues(by, a) {
			continue
		}
		if found == nil || !r.covers(found, a) && r.covers(by, a) {
			found = by
		}
	}
	return found
}

// merge makes one incident of two. The older one stays, unless its alert would have to be sent again as more severe.
func (t *Tracker) merge(a, into *alert) {
	closed, kept := a.incident, into.incident
	if closed.opened.Before(kept.opened) && a.Severity == into.Severity {
		closed, kept = kept, closed
		kept.attach(into)
		closed.attach(a)
	}
	closed.mergedInto = kept.id
	t.resolve(a)
}

// hasRecovered reports whether a finding has been absent for long enough, and what failed works or was removed. It also
// notes a pause of the fault.
func (t *Tracker) hasRecovered(a *alert, r *Round) bool {
	absent := min(t.now.Sub(a.seen), t.now.Sub(a.entered))
	if absent < closing {
		return false
	}
	states := r.sample(a)
	if states == [probe.States]int{} {
		return true
	}
	answering := states[probe.OK] + states[probe.Degraded]
	// While some paths still fail, the fault varies and has not paused.
	if a.paused.IsZero() && a.Class == locate.Unreachable && !a.hasJustRestarted(t.now) &&
		answering > 5*states[probe.Failing]+states[probe.Unknown] {
		a.paused = t.now // paths that relapse take long to count as healthy
	}
	ok, bad := states[probe.OK], states[probe.Degraded]+states[probe.Failing]
	switch {
	case states[probe.Unknown] > 2*(ok+bad), states[probe.Failing] > answering:
		return false
	case a.passesFirstProbes() && a.hasJustRestarted(t.now) && absent < maxRestart:
		return false
	case absent < maxRestart && t.hasPendingSuccessor(a, r, bad > ok):
		return false
	}
	return bad <= ok || absent >= recovery
}

// hasUnnamedLosses reports whether paths at the place of a finding have lost probes well after it was last observed,
// and no other finding that is as wide and as severe is about them yet.
func (t *Tracker) hasUnnamedLosses(a *alert, r *Round) (hasLosses bool) {
	for _, c := range r.Candidates {
		if c.Supported.Sub(a.seen) <= lastPaths || !overlap(&a.Candidate, c) {
			continue
		}
		if t.Firing(c.Key) == nil {
			hasLosses = true
		} else if width(c) >= width(&a.Candidate) && !c.IsMilderThan(&a.Candidate) {
			return false
		}
	}
	return hasLosses
}

// hasPendingSuccessor reports whether another diagnosis is about to continue a finding. One with another symptom counts
// only while most paths are bad, or if the same filter causes it.
func (t *Tracker) hasPendingSuccessor(a *alert, r *Round, isMostlyBad bool) bool {
	if isMostlyBad && t.hasUnnamedLosses(a, r) {
		return true
	}
	return slices.ContainsFunc(r.Candidates, func(c *finding.Candidate) bool {
		next, isAlike := t.alerts[c.Key], c.Class == a.Class || shareFilter(&a.Candidate, c)
		if next != nil && !t.isLeftOver(c) {
			return next.state == pending && (isMostlyBad || isAlike) && r.continues(next, a)
		}
		stillFails := isAlike && c.Class != locate.Lossy && t.now.Sub(c.Supported) <= verdictTime
		return stillFails && t.Firing(c.Key) == nil && isSameFault(&a.Candidate, c)
	})
}
