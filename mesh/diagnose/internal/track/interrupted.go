package track

import (
	"time"

	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// interrupt keeps the debounce of an alert for its fault's next occurrence. An open finding's own paths often fail in
// other patterns for moments, and these must not add up. Nor must late reports, which any loss causes.
func (t *Tracker) interrupt(a *alert) {
	if a.Key.Topic.IsAboutAgents() {
		return
	}
	hasPaths := func(in *incident) bool { return in.isFiring() && in.alert.Class < locate.ICMPOnly }
	if l := t.closest(&a.Candidate, hasPaths); a.Class != locate.Fine && l.overlap > account.Touching {
		return
	}
	t.interrupted[a.Key] = a
}

func (t *Tracker) drainInterrupted() {
	for key, a := range t.interrupted {
		a.observed.Observe(false, t.now, debounce.Slow)
		if a.observed.IsEmpty() || t.wasOnset(a) {
			delete(t.interrupted, key)
		}
	}
}

// wasOnset reports whether an alert about requests was only the beginning of a fault that now has a finding. Agents
// notice the repair one by one too, and the two times must not add up.
func (t *Tracker) wasOnset(a *alert) bool {
	hasFiredSince := func(in *incident) bool { return in.isFiring() && in.alert.entered.After(a.seen) }
	return len(a.Results) > 0 && t.closest(&a.Candidate, hasFiredSince).relation >= stage
}

// newAlert returns a pending one, which continues the debounce of the same fault's last one. Paths that fail in no
// pattern, and other endpoints of a service, are other faults.
func (t *Tracker) newAlert(c *finding.Candidate) *alert {
	a := &alert{Candidate: *c, began: t.now, stable: t.now}
	last := t.interrupted[c.Key]
	delete(t.interrupted, c.Key)
	if last == nil || last.Kind != c.Kind || c.IsPartial ||
		footprintOf(&last.Candidate).Overlap(footprintOf(c)) <= account.Touching {
		return a
	}
	if len(c.Extent.Endpoints) > 0 && !finding.Intersect(last.Extent.Endpoints, c.Extent.Endpoints) {
		return a
	}
	a.observed = last.observed
	a.longestPause = last.longestPause
	if pause := last.observed.Pause(); pause > closing {
		a.longestPause = max(a.longestPause, pause)
	}
	return a
}

// restartWait begins the debounce of a pending alert anew.
func (a *alert) restartWait(now time.Time) {
	a.stable = now
	a.observed.Level = 0
}
