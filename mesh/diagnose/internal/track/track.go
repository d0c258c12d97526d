// Package track turns the candidates of successive rounds into findings that open, change and close calmly.
//
// Each diagnosis has an alert, which is a state machine:
//
//	pending  → firing    the candidate has been observed for its debounce, and nothing inhibits it
//	firing   → resolved  what failed has recovered or was removed, or another alert stands for the same fault
//
// A candidate opens or changes a finding by the times of its observations, not by its own age: the paths that support
// it must have failed after the last repair (repairs.go), and those that clear other places must have been probed
// after it appeared.
//
// A finding is an incident (incident.go): the successive alerts of one fault. subject.go decides which these are, and
// recurrence.go adds those of a fault that keeps returning. interrupted.go adds up occurrences that are each too short
// to fire. record.go carries incidents to another server.
package track

import (
	"cmp"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/probe"
)

type state uint8

const (
	pending state = iota
	firing
	resolved
)

// alert is the history of one diagnosis.
type alert struct {
	// Candidate is the latest one while the alert is pending, and the published one once it fires.
	finding.Candidate
	state state
	// stable is since when its weight has been about the same.
	stable time.Time
	// seen is the last round with a candidate, and entered when the alert began to fire or was resolved.
	seen, entered time.Time
	// began is when it became pending, and confirmed the last round with a candidate of the published kind.
	began, confirmed time.Time
	// paused is when its paths answered again, if they did while it was firing.
	paused time.Time
	// restarted is the last round in which the agents that observe it, or the server, were restarting.
	restarted time.Time
	// since and incident are set when it fires.
	since    time.Time
	incident *incident
	// peak is its highest weight, and isFading is set while it has less than half of that.
	peak     int
	isFading bool
	// observed adds up the time with a candidate, including earlier alerts that ended too soon to fire. longestPause
	// is the longest between them.
	observed     debounce.Debounce
	longestPause time.Duration
	revision
}

// Tracker holds the alerts. The zero value is empty. It is not safe for concurrent use.
type Tracker struct {
	// alerts has the pending and firing ones, by the key of their last candidate.
	alerts map[finding.Key]*alert
	// interrupted has the alerts of faults that come and go, until their debounce is empty.
	interrupted map[finding.Key]*alert
	// incidents has the open and recently closed ones, in the order in which they first opened.
	incidents []*incident
	// foreign are the incidents of another server that have no counterpart here yet.
	foreign []*incident
	// held is Round.Held of the last round.
	held []string
	// repairs has the last one of each key.
	repairs        map[finding.Key]repair
	now, lastRound time.Time
	// digest summarises the last round's candidates, and changed is when it last changed.
	digest  uint64
	changed time.Time
}

// Round is the input of Update.
type Round struct {
	Candidates []*finding.Candidate
	Explained  inhibit.Explained
	Standings  *standing.Round
	// Sample counts the states of some paths or results of a finding.
	Sample func(*finding.Candidate) [probe.States]int
	// ComesAndGoes reports whether the fault of an open finding is likely to return. It may be nil.
	ComesAndGoes func(*finding.Candidate) bool
	// Held are the IDs of the findings that a repair does not close yet.
	Held []string

	// absent are the alerts without a candidate, the oldest first.
	absent  []*alert
	samples map[*alert][probe.States]int
}

func (r *Round) sample(a *alert) [probe.States]int {
	states, isKnown := r.samples[a]
	if !isKnown {
		a.Since = a.since
		states = r.Sample(&a.Candidate)
		r.samples[a] = states
	}
	return states
}

// isPauseOf reports whether a candidate is only what keeps failing between the occurrences of a finding's fault.
func (r *Round) isPauseOf(a *alert, c *finding.Candidate) bool {
	return c.IsMilderThan(&a.Candidate) && r.ComesAndGoes != nil && r.ComesAndGoes(&a.Candidate)
}

// Alert is an open finding, or one that has just closed.
type Alert struct {
	finding.Candidate
	// These fields become those of diagnose.Finding.
	ID, PublishedKey, MergedInto string
	AlertLabels                  finding.Labels
	LastObserved                 time.Time
	Text                         message.Text
	// Closed is zero while it is open.
	Closed time.Time
	// IsSettled is set if the last round has confirmed it, and no observation that may change it is on its way.
	IsSettled bool
}

// Begin starts a round.
func (t *Tracker) Begin(now time.Time) { t.lastRound, t.now = t.now, now }

// Len returns the number of alerts that are pending or firing.
func (t *Tracker) Len() int { return len(t.alerts) }

// Firing returns the open finding with a key, or nil.
func (t *Tracker) Firing(key finding.Key) *finding.Candidate {
	if a := t.alerts[key]; a != nil && a.state == firing {
		return &a.Candidate
	}
	return nil
}

// HasNew reports whether an alert has just become pending, and may fire within seconds.
func (t *Tracker) HasNew() bool {
	for _, a := range t.alerts {
		if a.state == pending && t.now.Sub(a.began) < imminent && a.For < imminent {
			return true
		}
	}
	return false
}

// IsSteady reports whether all alerts fire, and the last round has observed them.
func (t *Tracker) IsSteady() bool {
	for _, a := range t.alerts {
		if a.state != firing || !a.seen.Equal(t.now) {
			return false
		}
	}
	return true
}

// FiringOf returns the open findings of a kind.
func (t *Tracker) FiringOf(kind causes.Kind) (list []*finding.Candidate) {
	for _, a := range t.alerts {
		if a.state == firing && a.Kind == kind {
			list = append(list, &a.Candidate)
		}
	}
	return list
}

// Results returns those that the open findings about services and checks rest on.
func (t *Tracker) Results() (list []finding.ResultID) {
	for _, a := range t.alerts {
		if a.state == firing {
			list = append(list, a.Results...)
		}
	}
	return list
}

// Update ends a round. It returns the open findings and those that this round closed.
func (t *Tracker) Update(r Round) []Alert {
	t.init()
	t.held = r.Held
	r.absent, r.samples = t.match(r.Candidates), map[*alert][probe.States]int{}
	t.noteChanges(r.Candidates)
	for _, a := range t.alerts {
		if a.state == firing && r.Standings.AreRestarting(a.Location.Nodes) {
			a.restarted = t.now
		}
	}
	r.Candidates = t.withoutParts(&r)
	t.noteRepairs(r.absent)
	t.drainInterrupted()
	for _, c := range r.Candidates {
		t.observe(c, &r)
	}
	for _, a := range r.absent {
		t.expire(a, &r)
	}
	return t.publish()
}

func (t *Tracker) init() {
	if t.alerts == nil {
		t.alerts, t.repairs = map[finding.Key]*alert{}, map[finding.Key]repair{}
		t.interrupted = map[finding.Key]*alert{}
	}
}

func (t *Tracker) noteChanges(candidates []*finding.Candidate) {
	var digest uint64
	for _, c := range candidates {
		const exact = 1 << 16 // a larger weight is estimated from a sample, and never settles
		if c.For < recovery {
			digest += c.Key.Hash() * uint64(2*min(c.Weight, exact)+1)
		}
	}
	if digest != t.digest {
		t.digest, t.changed = digest, t.now
	}
}

// observe makes the transitions that a candidate causes.
func (t *Tracker) observe(c *finding.Candidate, r *Round) {
	a := t.alerts[c.Key]
	if a == nil && t.isDelayed(c) {
		return
	}
	if a == nil {
		a = t.newAlert(c)
		t.alerts[c.Key] = a
	}
	if a.state == firing && a.isFollowedBy(c) {
		t.resolve(a)
		return
	}
	a.seen = t.now
	a.observed.Observe(true, t.now, debounce.Slow)
	if a.state == firing {
		if !a.paused.IsZero() && c.Kind == a.Kind {
			a.incident.addOccurrence(a, t.now.Sub(a.paused), t.now)
			a.paused = time.Time{}
		}
		t.revise(a, c)
	} else {
		t.consider(a, c, r)
	}
	a.Message, a.Claims, a.AllResults, a.Suspect = nil, nil, nil, nil // they would keep the round's view in memory
}

// consider applies a candidate to a pending alert, which may then fire.
func (t *Tracker) consider(a *alert, c *finding.Candidate, r *Round) {
	if c.IsPartial && a.jumpsTo(c) && t.now.Sub(a.began) < recovery {
		a.restartWait(t.now) // a fault has no pattern while it spreads or ends
		a.peak = 0
	}
	a.Candidate, a.peak = *c, max(a.peak, c.Weight)
	awaitsFirstRow := a.Cause == causes.CauseUnknown && len(a.Nodes) == 1 &&
		!r.Standings.AllAllow(a.Nodes[0], standing.UnknownCause)
	if !t.hasLasted(a) || awaitsFirstRow || t.isDelayed(c) {
		return
	}
	switch earlier := r.predecessorOf(a); {
	case earlier != nil && earlier.awaitsRestart(c, t.now), earlier == nil && t.mayComeFromRestart(a, r):
		a.restartWait(t.now)
	case earlier != nil && r.isPauseOf(earlier, c):
		a.restartWait(t.now)
	case earlier == nil:
		t.fire(a)
		t.open(a)
	default:
		t.fire(a)
		a.restarted = earlier.restarted
		earlier.incident.attach(a)
		t.resolve(earlier)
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

func (t *Tracker) fire(a *alert) {
	a.adopt(a.Candidate) // first, so that a panic over forged evidence opens no finding without a text
	a.agreed, a.isAwaiting = t.now, a.IsIncomplete || a.IsTesting
	a.state, a.entered, a.confirmed, a.peak, a.since = firing, t.now, t.now, a.Weight, a.Since
	if a.since.IsZero() || a.since.After(a.stable) {
		a.since = a.stable
	}
}
