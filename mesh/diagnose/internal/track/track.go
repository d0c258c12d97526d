// Package track turns the candidates of successive rounds into findings that open, change and close calmly.
//
// Each key has an alert, which is a state machine:
//
//	pending  → firing    the candidate has been observed for its debounce, and nothing inhibits it
//	firing   → resolved  its paths have recovered, or a finding that is as severe covers them
//	resolved → pending   the candidate returns
//
// A candidate opens or changes a finding by the times of its observations, not by its own age: the paths that support
// it must have failed after the last repair (repairs.go), and those that clear other places must have been probed
// after it appeared. The alerts of a fault that keeps returning are published as one finding, see recurrence.go.
package track

import (
	"cmp"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

type state uint8

const (
	pending state = iota
	firing
	resolved
)

// alert is the history of one key.
type alert struct {
	// Candidate is the latest one while the alert is pending, and the published one once it fires.
	finding.Candidate
	state state
	// stable is since when its weight has been about the same.
	stable time.Time
	// seen is the last round with a candidate, and entered when the alert began to fire or was resolved.
	seen, entered time.Time
	// id and since are fixed when it fires.
	id    string
	since time.Time
	// peak is its highest weight, and fading runs while it has less than half of that.
	peak   int
	fading timer
	// isOver is set if its paths have recovered and now fail for another reason.
	isOver bool
	occurrence
	revision
}

// occurrence is what recurrence.go needs to know of an alert.
type occurrence struct {
	// began is when it became pending, and confirmed the last round with a candidate of the published kind.
	began, confirmed time.Time
	// paused is when its paths answered again, if they did while it was firing, and returns counts how often the fault
	// has come back after that.
	paused  time.Time
	returns int
	// isSuperseded is set if it was resolved because another finding covers it.
	isSuperseded bool
}

func (a *alert) hasFired() bool { return a.state == firing || a.state == resolved }

// Tracker holds the alerts. The zero value is empty. It is not safe for concurrent use.
type Tracker struct {
	alerts map[finding.Key]*alert
	series map[finding.Key]*series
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
}

// Alert is an open finding, or one that has just closed.
type Alert struct {
	finding.Candidate
	ID   string
	Text message.Text
	// Closed is zero while it is open.
	Closed time.Time
	// IsSettled is set if the last round has confirmed it, and no observation that may change it is on its way.
	IsSettled bool
	occurrence
}

// Begin starts a round.
func (t *Tracker) Begin(now time.Time) { t.lastRound, t.now = t.now, now }

// Len returns the number of alerts in any state.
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
func (t *Tracker) Update(r Round) (list []Alert) {
	if t.alerts == nil {
		t.alerts, t.series = map[finding.Key]*alert{}, map[finding.Key]*series{}
		t.repairs = map[finding.Key]repair{}
	}
	t.keepKeys(r.Candidates, r.Explained)
	t.noteRepairs(keysOf(r.Candidates))
	t.noteChanges(r.Candidates)
	for _, c := range r.Candidates {
		t.observe(c, &r)
	}
	for key, a := range t.alerts {
		wasFiring := a.state == firing
		if t.expire(a, &r) {
			delete(t.alerts, key)
		}
		if wasFiring {
			list = append(list, a.publish(t.now))
		}
	}
	return t.joinOccurrences(list)
}

// keepKeys gives a candidate the key of an open finding with the same message, so that the finding keeps its ID when
// its paths begin to fail in another way.
func (t *Tracker) keepKeys(candidates []*finding.Candidate, explained inhibit.Explained) {
	isPresent := keysOf(candidates)
	for key, a := range t.alerts {
		if a.state != firing || isPresent[key] {
			continue
		}
		for _, c := range candidates {
			if own := t.alerts[c.Key]; len(c.Nodes) > 0 && c.SameMessage(&a.Candidate) &&
				(own == nil || !own.hasFired()) {
				delete(t.alerts, c.Key)
				delete(explained, key)
				explained[c.Key], c.Key = key, key
				break
			}
		}
	}
}

func keysOf(candidates []*finding.Candidate) map[finding.Key]bool {
	keys := make(map[finding.Key]bool, len(candidates))
	for _, c := range candidates {
		keys[c.Key] = true
	}
	return keys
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
	if a == nil || a.state == resolved {
		a = &alert{Candidate: *c, occurrence: occurrence{began: t.now}, stable: t.provenSince(c)}
		t.alerts[c.Key] = a
	}
	if a.isOver = a.state == firing && a.isFollowedBy(c); a.isOver {
		return
	}
	a.seen = t.now
	if a.state == firing {
		if !a.paused.IsZero() && c.Kind == a.Kind {
			a.paused, a.began, a.returns = time.Time{}, t.now, a.returns+1
		}
		t.revise(a, c)
	} else {
		t.consider(a, c, r.Standings)
	}
	a.Message, a.Claims, a.AllResults, a.Suspect = nil, nil, nil, nil // they would keep the round's view in memory
}

// provenSince returns when the wait of a new alert begins. A proven cause keeps the time that it has waited under
// another key: it would never open if its paths kept failing in another way.
func (t *Tracker) provenSince(c *finding.Candidate) time.Time {
	since := t.now
	if c.Proof < causes.Shown || len(c.Nodes) == 0 {
		return since
	}
	for _, a := range t.alerts {
		if a.state == pending && a.Proof == c.Proof && a.stable.Before(since) && a.SameMessage(c) {
			since = a.stable
		}
	}
	return since
}

// consider applies a candidate to a pending alert, which may then fire.
func (t *Tracker) consider(a *alert, c *finding.Candidate, standings *standing.Round) {
	if c.IsPartial && a.jumpsTo(c) && t.now.Sub(a.began) < recovery {
		a.stable, a.peak = t.now, 0 // a fault has no pattern while it spreads or ends
	}
	a.Candidate, a.peak = *c, max(a.peak, c.Weight)
	awaitsFirstRow := a.Cause == causes.CauseUnknown && len(a.Nodes) == 1 &&
		!standings.AllAllow(a.Nodes[0], standing.UnknownCause)
	if t.hasLasted(a) && !awaitsFirstRow && !t.isDelayed(c) {
		t.fire(a)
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
	overdue := cmp.Or(a.Cleared, t.now).Sub(a.stable) - a.For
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
	a.id = a.Key.ID(a.since)
}

// expire makes the transitions that the absence of a candidate causes. It reports whether to forget the alert.
func (t *Tracker) expire(a *alert, r *Round) bool {
	absent := t.now.Sub(a.seen)
	switch {
	case a.state == resolved:
		return t.now.Sub(a.entered) > retention
	case a.state == firing:
		by := t.cover(a, r)
		a.isSuperseded = by != nil && !by.IsMilderThan(&a.Candidate)
		if a.isSuperseded || a.isOver || t.hasRecovered(a, r, by != nil) {
			a.state, a.entered = resolved, t.now
		}
		return false
	}
	return absent > settled
}

// hasRecovered reports whether a finding has been absent for long enough and its paths are healthy. Paths that no agent
// reports have not recovered. Neither have those that still fail behind a milder finding, which isHidden says. It also
// notes a pause of the fault.
func (t *Tracker) hasRecovered(a *alert, r *Round, isHidden bool) bool {
	absent := t.now.Sub(a.seen)
	if absent < closing {
		return false
	}
	a.Since = a.since
	states := r.Sample(&a.Candidate)
	answering := states[probe.OK] + states[probe.Degraded]
	if isHidden && states[probe.Failing] > answering {
		return false
	}
	// While some paths still fail, the fault varies and has not paused.
	if a.paused.IsZero() && a.Class == locate.Unreachable &&
		answering > 5*states[probe.Failing]+states[probe.Unknown] {
		a.paused = t.now // paths that relapse take long to count as healthy
	}
	ok, bad := states[probe.OK], states[probe.Degraded]+states[probe.Failing]
	return states[probe.Unknown] <= 2*(ok+bad) && (bad <= ok || absent >= recovery)
}

// cover returns the most severe open finding that accounts for the paths of an absent alert, or nil.
func (t *Tracker) cover(a *alert, r *Round) (best *finding.Candidate) {
	if a.seen.Equal(t.now) {
		return nil
	}
	best = t.Firing(r.Explained[a.Key])
	for _, by := range t.alerts {
		if by.state == firing && by.seen.Equal(t.now) && (best == nil || best.IsMilderThan(&by.Candidate)) &&
			inhibit.Resolve.Inhibits(by.source(), &a.Candidate) {
			best = &by.Candidate
		}
	}
	return best
}

func (a *alert) publish(now time.Time) Alert {
	out := Alert{Candidate: a.Candidate, ID: a.id, Text: a.text, occurrence: a.occurrence}
	out.Proof = a.textProof // the title says "probably" or not, and the claim's grade must agree
	out.IsSettled = a.agreed.Equal(now) && !a.isAwaiting
	if out.Since = a.since; a.state == resolved {
		out.Closed = a.entered
	}
	return out
}
