package track

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
)

// This file has the candidates that no incident has taken. Each waits as a pending alert, and then opens an incident,
// joins one or takes its place.

// consider applies a candidate to its pending alert, which may then fire.
func (t *Tracker) consider(c *finding.Candidate, r *Round) {
	l := t.closest(c, (*incident).isFiring)
	if l.incident != nil {
		l.claims = append(l.claims, claim{c, l.relation})
	}
	a := t.pending[c.Key]
	if a == nil && t.isDelayed(c) {
		return
	}
	if a == nil {
		a = t.newAlert(c)
		t.pending[c.Key] = a
	}
	a.follow(c, t.now)
	held := t.heldFor(a)
	if held.relation == same { // its own incident awaits it, so it is no stage of another one
		l = link{}
	}
	wouldOpen := held.incident == nil && !l.admits(c)
	switch {
	case !t.hasLasted(a), a.awaitsFirstRow(r), t.isDelayed(c), a.awaitsBoot(l), t.awaitsOutage(a),
		wouldOpen && t.awaitsIncident(a):
	case t.isDoubtful(a, l, r), wouldOpen && t.mayBeRemnant(c):
		a.restartWait(t.now)
	case l.relation == spread && len(l.members) == 0 && !t.hasLeft(l.incident, c, r):
		// Results take a while to show that the fault has moved. Without them, the incident keeps its own nodes.
		if max(t.now.Sub(l.alert.seen), t.now.Sub(a.began)) >= spreading {
			t.fire(a, c, link{})
		}
	default:
		t.fire(a, c, l)
	}
	a.dropView()
}

// admits reports whether a candidate would join or continue the incident, and not open one.
func (l link) admits(c *finding.Candidate) bool {
	return l.relation >= spread && l.relation != successor && l.takes(c)
}

// hasLeft reports whether the fault of an incident is gone from its nodes, perhaps only for a while, or these make room
// for a candidate's.
func (t *Tracker) hasLeft(in *incident, c *finding.Candidate, r *Round) bool {
	outcome := r.observe(in.alert)
	return outcome >= Recovering || outcome == Vacant || r.comesAndGoes(in.alert) || t.heirsOf(in, c) != nil
}

// follow records a further candidate of a pending alert.
func (a *alert) follow(c *finding.Candidate, now time.Time) {
	a.seen = now
	a.observed.Observe(true, now, debounce.Slow)
	if c.IsPartial && a.jumpsTo(c) && now.Sub(a.began) < recovery {
		a.restartWait(now) // a fault has no pattern while it spreads or ends
		a.peak = 0
	}
	a.Candidate, a.peak, a.footprint = *c, max(a.peak, c.Weight), nil
}

// carryOver lets pending alerts follow their diagnosis to another key. Without a proof, a symptom that changes begins
// the debounce anew.
func (t *Tracker) carryOver(candidates []*finding.Candidate) {
	hasCandidate := map[finding.Key]bool{}
	for _, c := range candidates {
		hasCandidate[c.Key] = true
	}
	var absent []*alert
	for key, a := range t.pending {
		if !hasCandidate[key] {
			absent = append(absent, a)
		}
	}
	slices.SortFunc(absent, func(a, b *alert) int {
		return cmp.Or(a.began.Compare(b.began), slices.Compare(a.Key.Parts(), b.Key.Parts()))
	})
	for _, c := range candidates {
		at := slices.IndexFunc(absent, func(a *alert) bool {
			return t.pending[c.Key] == nil && hasDiagnosis(&a.Candidate, c) &&
				(a.Class == c.Class || min(a.Proof, c.Proof) == causes.Shown) &&
				footprintOf(&a.Candidate).Overlap(footprintOf(c)) > 0
		})
		if at >= 0 {
			delete(t.pending, absent[at].Key)
			t.pending[c.Key] = absent[at]
			absent = slices.Delete(absent, at, at+1)
		}
	}
	for _, a := range absent {
		t.noteEnd(a)
		a.observed.Observe(false, t.now, debounce.Slow)
		if t.now.Sub(a.seen) > settled {
			delete(t.pending, a.Key)
			t.interrupt(a)
		}
	}
}

// jumpsTo reports whether many more or fewer paths fail than before. Agents of a large mesh find the paths of a split
// one after the other.
func (a *alert) jumpsTo(c *finding.Candidate) bool {
	if c.Kind == causes.Unexplained {
		return c.Weight > a.peak+a.peak/50 || c.Weight < a.Weight-a.Weight/10
	}
	return c.Weight > 2*a.peak || 2*c.Weight < a.peak
}

// hasLasted reports whether a pending alert has been observed for long enough to fire. It waits a little for other
// candidates to settle.
func (t *Tracker) hasLasted(a *alert) bool {
	cleared := cmp.Or(a.Cleared, t.now)
	if cleared.Before(a.stable) { // the other places were last probed before this occurrence
		return false
	}
	overdue := a.observed.Level - t.now.Sub(cleared) - a.For
	if a.IsIncomplete {
		return overdue >= finding.Deadline
	}
	return overdue >= settling || overdue >= 0 && t.now.Sub(t.changed) >= settled
}

// awaitsFirstRow reports whether an alert has no cause, and the first report of its node may yet give one.
func (a *alert) awaitsFirstRow(r *Round) bool {
	return a.Cause == causes.CauseUnknown && len(a.Nodes) == 1 &&
		!r.Standings.AllAllow(a.Nodes[0], standing.UnknownCause)
}

// awaitsBoot reports whether an alert may be about a node that returns, and has its network part by part.
func (a *alert) awaitsBoot(l link) bool {
	return l.relation == beside && l.alert.Kind == causes.NodeDown && len(l.members) == 0 && a.Class == l.alert.Class &&
		a.observed.Level < booting
}

// awaitsOutage reports whether requests fail at the nodes of an outage that restarts keep from being observed. Once it
// is, the diagnosis tells whether it explains them.
func (t *Tracker) awaitsOutage(a *alert) bool {
	if len(a.Results) == 0 || len(a.Nodes) == 0 || t.now.Sub(a.began) >= maxRestart {
		return false
	}
	return slices.ContainsFunc(t.firing(), func(open *alert) bool {
		isUnobserved := len(open.incident.members) == 0 && (open.isStopped(t.now) || !open.Restored.IsZero())
		return isUnobserved && open.Class == locate.Unreachable && open.Accepted == nil &&
			!open.IsMilderThan(&a.Candidate) && finding.Subset(a.Nodes, open.Nodes)
	})
}

// isDoubtful reports whether an alert may only be what an incident looks like while its observers restart, or between
// the occurrences of its fault.
func (t *Tracker) isDoubtful(a *alert, l link, r *Round) bool {
	switch {
	case l.relation == unrelated, l.relation == spread:
		return false
	case l.overlap == account.Touching && !r.Standings.AreRestarting(l.footprint().Peers):
		return false // the other nodes on its own side of the split are its witnesses
	case l.relation >= successor && len(l.members) == 0:
		return l.alert.awaitsRestart(&a.Candidate, t.now) || r.isPauseOf(l.alert, &a.Candidate)
	}
	// An accepted split that is observed accounts for its own paths, so these are others.
	isAccounted := isAcceptedSplit(&l.alert.Candidate) && len(l.members) > 0
	return l.mayHavePathsOf(&a.Candidate) && !isAccounted && l.alert.isStopped(t.now) &&
		!l.alert.isExceededBy(&a.Candidate) && t.now.Sub(a.began) < maxRestart
}

// mayHavePathsOf reports whether the incident's fault would account for a candidate that has no proof of its own.
func (in *incident) mayHavePathsOf(c *finding.Candidate) bool {
	own, f := in.footprint(), footprintOf(c)
	if c.Class == locate.Fine || c.Proof == causes.Shown {
		return false
	}
	return c.Class == in.alert.Class && own.IncludesKindsOf(f) || c.Class > in.alert.Class && own.Includes(f)
}

// fire lets an alert that has lasted join, continue or succeed the incident that it is linked to, or open one.
func (t *Tracker) fire(a *alert, c *finding.Candidate, l link) {
	delete(t.pending, c.Key)
	if l.admits(c) && len(l.members) > 0 {
		l.members, l.grown, l.hasJoined = append(l.members, c), t.now, true
		l.count, l.first = 1, l.latest // the further node's fault has not occurred before
		return
	}
	a.begin(t.now)
	switch isFree := l.incident != nil && len(l.members) == 0; {
	case isFree && l.relation == successor:
		t.resolve(l.alert)
		t.open(a)
		if a.CutsOff() && l.alert.IsSilence() {
			l.mergedInto = a.incident.id
		}
	case isFree && l.relation >= spread:
		if l.relation == spread {
			t.moveTo(l.incident, c)
		}
		a.restarted = l.alert.restarted
		t.resolve(l.alert)
		l.attach(a)
	default:
		t.open(a)
	}
	a.incident.members = []*finding.Candidate{c}
}

// begin makes a pending alert a firing one.
func (a *alert) begin(now time.Time) {
	a.adopt(a.Candidate) // first, so that a panic over forged evidence opens no finding without a text
	a.agreed, a.isAwaiting = now, a.IsIncomplete || a.IsTesting
	a.state, a.entered, a.confirmed, a.peak, a.since = firing, now, now, a.Weight, a.Since
	if a.since.IsZero() || a.since.After(a.stable) {
		a.since = a.stable
	}
}
