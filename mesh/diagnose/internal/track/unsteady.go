package track

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/locate"
)

// This file has the faults that come and go, spread or move. Their paths fail and recover at different moments, so
// parts of such a fault look like further faults.

// variation is how an incident's fault has changed of late.
type variation struct {
	// eased is the last round in which fewer of its paths failed than before, or it returned after a pause.
	eased time.Time
	// widest is its largest recent footprint, and wide when that last failed.
	widest account.Footprint
	wide   time.Time
}

// noteVariation takes the candidate of a round before the incident's alert does. It skips a loss, which varies by
// chance.
func (t *Tracker) noteVariation(in *incident, c *finding.Candidate) {
	a := in.alert
	if a.Class >= locate.Lossy {
		return
	}
	hasReturned := a.seen.Before(t.lastRound) || a.entered.Equal(t.now) && in.hold > 0
	if hasReturned || c.Weight < a.Weight || c.Class > a.Class {
		in.eased = t.now
	}
	f := footprintOf(c)
	if t.now.Sub(in.wide) >= unsteady || f.IncludesPlaceOf(&in.widest) || !in.widest.IncludesPlaceOf(f) {
		in.widest, in.wide = *f, t.now
	}
	in.widest.Kinds |= f.Kinds
}

// awaitsIncident reports whether an alert may yet turn out to be the fault of an open incident, at a further node.
// That is at first seen in part, its cause is proven later, and the last node may not have recovered.
func (t *Tracker) awaitsIncident(a *alert) bool {
	waited := a.observed.Level - a.For
	return slices.ContainsFunc(t.incidents, func(in *incident) bool {
		if !in.isOpen || !in.mayBecomeLike(&a.Candidate) {
			return false
		}
		isGrowing := t.now.Sub(in.grown) < growing
		isUnsteady := t.now.Sub(in.eased) < unsteady || isGrowing && in.grown.After(in.opened)
		if isUnsteady && 2*a.Weight <= in.alert.peak {
			return waited < partialSight
		}
		return (isGrowing && a.IsTesting || t.now.Sub(in.eased) < closing) && waited < finding.Deadline
	})
}

// mayBecomeLike reports whether a candidate has the symptom of an alerting incident, and no proof of another cause.
func (in *incident) mayBecomeLike(c *finding.Candidate) bool {
	a := in.alert
	hasOwnCause := c.Proof == causes.Shown && c.Cause != a.Cause
	isAlike := c.Class == a.Class && c.Class != locate.Fine && finding.GroupKind(c.Kind) == finding.GroupKind(a.Kind)
	return isAlike && !hasOwnCause && a.Accepted == nil && !a.IsMilderThan(c)
}

// openedInPauseOf reports whether an incident opened between two occurrences of another one's fault, which then only
// hides it.
func (in *incident) openedInPauseOf(other *incident) bool {
	return other.hold > 0 && other.opened.Before(in.opened) && other.latest.After(in.opened)
}

// mayBeRemnant reports whether a candidate may be what a fault that comes and goes leaves on its own paths: some have
// not recovered yet, and their counts add up to a loss. What still fails in a pause of that fault is another one.
func (t *Tracker) mayBeRemnant(c *finding.Candidate) bool {
	if c.Class == locate.Fine || c.Proof == causes.Shown {
		return false
	}
	f, supported := footprintOf(c), cmp.Or(c.Supported, t.now)
	return slices.ContainsFunc(t.incidents, func(in *incident) bool {
		a := in.alert
		isUnsteady := in.isOpen && a.Class < locate.Lossy && t.now.Sub(in.eased) < unsteady
		return isUnsteady && supported.Sub(in.wide) <= lastPaths && a.Accepted == nil && !a.isExceededBy(c) &&
			in.widest.Includes(f) && inhibit.BlocksProbesOf(&a.Candidate, c)
	})
}
