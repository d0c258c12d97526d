package track

import (
	"fmt"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
)

// series is the occurrences of one fault. A recurring fault is one finding, which stays open between them.
type series struct {
	// firstCause is the one with which the latest occurrence opened, and earlierCause the one with which the occurrence
	// before it ended.
	firstCause, earlierCause causes.Cause
	count                    int
	// first and latest are when these occurrences opened, period the time between the last two.
	first, latest time.Time
	period        time.Duration
	// hold is how long the finding outlasts an occurrence: 0 unless the fault is recurring.
	hold time.Duration
	// isOver is set if another fault has followed at its place.
	isOver bool
}

// earlierOccurrence returns the incident whose fault has returned with a new alert, perhaps at another node. One that
// is still open comes first.
func (t *Tracker) earlierOccurrence(a *alert) link {
	if l := t.heldFor(a); l.incident != nil {
		return l
	}
	l := t.closest(&a.Candidate, (*incident).mayReturn)
	switch {
	case l.relation == spread && a.began.Sub(l.alert.entered) <= shortGap, l.relation >= successor && l.isResumedBy(a):
		return l
	case l.incident != nil && slices.Equal(a.Nodes, l.alert.Nodes):
		l.isOver = l.alert.Class == a.Class
	}
	return link{}
}

// heldFor returns the incident that has stayed open for the next occurrence of an alert's fault, if there is one.
func (t *Tracker) heldFor(a *alert) link {
	isHeld := func(in *incident) bool { return in.isOpen && in.mayReturn() }
	if l := t.closest(&a.Candidate, isHeld); l.relation == spread || l.relation >= successor && l.isResumedBy(a) {
		return l
	}
	return link{}
}

func (in *incident) mayReturn() bool {
	return in.alert.state == resolved && !in.isOver && in.mergedInto == ""
}

// isResumedBy reports whether a new alert has the diagnosis of the last occurrence.
func (in *incident) isResumedBy(a *alert) bool {
	last := in.alert
	isSameKind := a.Kind == last.Kind || a.CutsOff() && last.CutsOff()
	if a.longestPause > 0 { // occurrences that are too short to fire each show only a part of the fault
		return isSameKind && (a.Key == last.Key || finding.Subset(a.Nodes, last.Nodes))
	}
	hasSameNodes := slices.Equal(a.Nodes, last.Nodes) || inhibit.MayGroup(&last.Candidate, &a.Candidate) ||
		in.isOpen && (len(a.Nodes) == 0 || len(last.Nodes) == 0)
	return isSameKind && (a.Cause == last.Cause || a.Cause == in.firstCause) && hasSameNodes
}

// lasts reports whether the fault of an open incident is present, may yet return in time, or is held.
func (t *Tracker) lasts(in *incident) bool {
	switch {
	case in.alert.state == firing:
		return true
	case in.mergedInto != "", in.isOver:
		return false
	case slices.Contains(t.held, in.id), t.now.Sub(in.alert.entered) < in.hold:
		return true
	case in.hold == 0:
		return false
	}
	for _, next := range t.pending {
		if t.relate(in, &next.Candidate, footprintOf(&next.Candidate)).relation >= spread {
			return true
		}
	}
	return false
}

// followCause begins the series anew if its latest occurrence has turned out to be another fault than the one before.
func (in *incident) followCause() {
	isKnown := in.earlierCause != causes.CauseUnknown && in.alert.textProof >= causes.Answered
	if in.count > 1 && isKnown && in.alert.Cause != in.earlierCause {
		in.count, in.first, in.hold, in.since = 1, in.latest, 0, in.alert.since
	}
}

// addOccurrence counts one that has just begun, and reports whether it belongs to the same finding as the last one.
func (in *incident) addOccurrence(a *alert, gap time.Duration, now time.Time) (isRecurring bool) {
	period := now.Sub(in.latest)
	isSteady := in.count > 1 && (period-in.period).Abs() <= period/5
	isRecurring = in.isOpen || in.count > 0 && gap <= shortGap || isSteady
	if isRecurring {
		in.hold = max(in.hold, gap+max(gapMargin, gap/10))
	} else {
		in.hold = 0
	}
	in.earlierCause, in.firstCause = in.alert.Cause, a.Cause
	in.count, in.latest, in.period = in.count+1, now, period
	return isRecurring
}

// move notes that the fault has left its nodes for another one. It may do so again, at first unobserved.
func (in *incident) move(gap time.Duration, now time.Time) {
	hold := gap + gapMargin
	if in.isOpen {
		hold = moving
	}
	in.series = series{count: 1, first: now, latest: now, hold: max(in.hold, hold)}
	in.grown = now
}

// stateRecurrence adds to the text of a recurring finding how often it has occurred.
func (s *series) stateRecurrence(out *Alert, now time.Time) {
	if s.hold == 0 || s.count < 2 || out.Cause != s.earlierCause {
		return
	}
	period := (s.latest.Sub(s.first) / time.Duration(s.count-1)).Round(time.Second)
	times := fmt.Sprintf("%d times, about every %v", s.count, period)
	out.Extent.IsRecurring = now.Sub(s.latest) < 2*period
	out.Text.Title = "Recurring: " + out.Text.Title
	out.Text.Detail = message.Join("It has occurred "+times+".", out.Text.Detail)
	out.Evidence = append(slices.Clip(out.Evidence),
		causes.Fact{Fact: "occurrences", Value: times, IsExternal: true, At: s.latest})
}
