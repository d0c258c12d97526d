package track

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
)

const (
	// shortGap is the longest time after which a fault that returns once is recurring. After a longer one it takes a
	// third occurrence at a steady period, and after longGap the fault is forgotten.
	shortGap, longGap = 20 * time.Second, 5 * time.Minute
	// gapMargin is how much longer than its longest gap a recurring finding waits for the next occurrence.
	gapMargin = 2 * time.Second
)

// series is the occurrences of one fault. A recurring fault is one finding, which stays open between them.
type series struct {
	// last is the latest occurrence, and firstCause the cause with which it opened. earlierCause is the one with which
	// the occurrence before it ended.
	last                     Alert
	firstCause, earlierCause causes.Cause
	// id and since are those of the finding.
	id    string
	since time.Time
	count int
	// first and latest are when these occurrences opened, period the time between the last two.
	first, latest time.Time
	period        time.Duration
	// hold is how long the finding outlasts an occurrence: 0 unless the fault is recurring.
	hold   time.Duration
	isOpen bool
}

// joinOccurrences turns the alerts of a round into findings.
func (t *Tracker) joinOccurrences(alerts []Alert) (list []Alert) {
	for _, a := range alerts {
		s := t.series[a.Key]
		if s == nil || s.last.ID != a.ID && !s.isResumedBy(&a) {
			if s != nil && s.isOpen {
				list = append(list, s.publish(t.now, true))
			}
			s = &series{first: t.now}
			t.series[a.Key] = s
		}
		if s.last.ID != a.ID || s.last.returns != a.returns {
			s.add(&a, t.now)
		}
		if s.last = a; s.hasNewCause() {
			s.count, s.first, s.hold, s.since = 1, s.latest, 0, a.Since
		}
	}
	for key, s := range t.series {
		if s.isOpen {
			s.isOpen = s.lasts(t.alerts[key], t.now)
			list = append(list, s.publish(t.now, !s.isOpen))
		} else if t.now.Sub(s.last.Closed) > longGap {
			delete(t.series, key)
		}
	}
	return list
}

// lasts reports whether the fault is present, or may yet return in time. current is the key's alert, or nil.
func (s *series) lasts(current *alert, now time.Time) bool {
	isReturning := s.hold > 0 && current != nil && current.state == pending
	return s.last.Closed.IsZero() || !s.last.isSuperseded && (now.Sub(s.last.Closed) < s.hold || isReturning)
}

// isResumedBy reports whether a new alert is the same fault as the last one, which had ended.
func (s *series) isResumedBy(a *Alert) bool {
	isSameKind := a.Kind == s.last.Kind || a.CutsOff() && s.last.CutsOff()
	return isSameKind && (a.Cause == s.last.Cause || a.Cause == s.firstCause) && !s.last.isSuperseded &&
		slices.Equal(a.Nodes, s.last.Nodes)
}

// hasNewCause reports whether the latest occurrence has turned out to be another fault than the one before.
func (s *series) hasNewCause() bool {
	isKnown := s.earlierCause != causes.CauseUnknown && s.last.Proof >= causes.Answered
	return s.count > 1 && isKnown && s.last.Cause != s.earlierCause
}

// add counts an occurrence that has just begun.
func (s *series) add(a *Alert, now time.Time) {
	gap, period := a.began.Sub(cmp.Or(s.last.Closed, s.last.paused)), now.Sub(s.latest)
	isSteady := s.count > 1 && (period-s.period).Abs() <= period/5
	switch {
	case s.isOpen, s.count > 0 && gap <= shortGap, isSteady:
		s.hold = max(s.hold, gap+max(gapMargin, gap/10))
	default:
		s.id, s.since, s.hold = a.ID, a.Since, 0
	}
	s.earlierCause = s.last.Cause
	s.count, s.latest, s.period, s.firstCause, s.isOpen = s.count+1, now, period, a.Cause, true
}

func (s *series) publish(now time.Time, isClosed bool) Alert {
	out := s.last
	out.ID, out.Since, out.Closed = s.id, s.since, time.Time{}
	switch {
	case isClosed:
		out.Closed = now
	case now.Sub(out.confirmed) >= closing: // what it says of the present may no longer be so
		when := out.confirmed.UTC().Format(time.TimeOnly)
		out.Text.Detail = message.Join("It was last observed at "+when+" UTC, as follows.", out.Text.Detail)
		out.Text.Observed = nil
	}
	if s.hold > 0 && s.last.Cause == s.earlierCause {
		period := (s.latest.Sub(s.first) / time.Duration(s.count-1)).Round(time.Second)
		times := fmt.Sprintf("%d times, about every %v", s.count, period)
		out.Extent.IsRecurring = now.Sub(s.latest) < 2*period
		out.Text.Title = "Recurring: " + out.Text.Title
		out.Text.Detail = message.Join("It has occurred "+times+".", out.Text.Detail)
		out.Evidence = append(slices.Clip(out.Evidence),
			causes.Fact{Fact: "occurrences", Value: times, IsExternal: true, At: s.latest})
	}
	return out
}
