package track

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
)

// identity is what receivers know a finding by.
type identity struct {
	id, key string
	// since is when the fault began, and opened when it became a finding.
	since, opened time.Time
	labels        finding.Labels
}

// incident is one fault, from its first diagnosis to its repair.
type incident struct {
	identity
	// alert has the latest diagnosis.
	alert  *alert
	isOpen bool
	// isAdopted is set if the last checkpoint of another server has its identity.
	isAdopted bool
	// mergedInto is the ID of the incident that has taken its place, or "".
	mergedInto string
	// hasExpired is set if it has closed for lack of observations.
	hasExpired bool
	// milder runs while the finding is less severe than its labels.
	milder debounce.Debounce
	series
}

func (in *incident) attach(a *alert) { in.alert, a.incident = a, in }

// open gives an alert that has just fired its incident: that of a fault that has returned, or a new one.
func (t *Tracker) open(a *alert) {
	in, gap := t.earlierOccurrence(a)
	if in == nil {
		in = &incident{alert: &alert{}, series: series{first: t.now}}
		t.incidents = append(t.incidents, in)
	}
	if isRecurring := in.addOccurrence(a, gap, t.now); !isRecurring {
		in.identity = identity{
			id: a.Key.ID(a.since), key: a.Key.String(), since: a.since, opened: t.now, labels: a.Labels(),
		}
	}
	in.hold = max(in.hold, 2*a.longestPause)
	in.attach(a)
	in.isOpen, in.isAdopted, in.hasExpired = true, false, false
	t.makeUnique(in)
	t.adoptForeign(in)
}

// makeUnique changes the key and the ID of an incident if another open one has them, as a second lossy rack would.
func (t *Tracker) makeUnique(in *incident) {
	isTaken := func(o *incident) bool {
		return o != in && (o.key == in.key || o.id == in.id) && o.isOpen && t.lasts(o)
	}
	key, nodes := in.alert.Key, in.alert.Nodes
	for slices.ContainsFunc(t.incidents, isTaken) {
		key = key.With("measured").With(nodes[:min(len(nodes), 1)]...)
		in.id, in.key = key.ID(in.since), key.String()
	}
}

// publish returns the open findings, and those that this round closes.
func (t *Tracker) publish() (list []Alert) {
	t.incidents = slices.DeleteFunc(t.incidents, func(in *incident) bool {
		return !in.isOpen && t.now.Sub(in.alert.entered) > longGap
	})
	for _, in := range t.incidents {
		if !in.isOpen {
			continue
		}
		in.followCause()
		if in.isOpen = t.lasts(in); in.isOpen {
			in.followLabels(t.now)
		}
		list = append(list, in.publish(t.now))
	}
	return list
}

// followLabels changes the labels, which notifies again, only if the severity has changed or the fault of one place has
// later spread to many: a silence for that place must not hide it. An accepted finding has no alert to keep.
func (in *incident) followLabels(now time.Time) {
	present := in.alert.Labels()
	rise := present.Severity.Rank() - in.labels.Severity.Rank()
	hasFallen := in.milder.Observe(rise < 0, now, debounce.Fast) >= labelHold
	hasSpread := in.labels.Node != "" && present.Node == "" && in.alert.adopted.Sub(in.opened) >= spreading
	if rise > 0 || hasFallen || rise == 0 && hasSpread || in.alert.Accepted != nil {
		in.labels = present
		in.milder.Reset()
	}
}

func (in *incident) publish(now time.Time) Alert {
	a := in.alert
	out := Alert{
		Candidate: a.Candidate, ID: in.id, PublishedKey: in.key, MergedInto: in.mergedInto, AlertLabels: in.labels,
		Text: a.text, IsSettled: a.agreed.Equal(now) && !a.isAwaiting,
	}
	out.Since = in.since
	out.Proof = a.textProof // the title says "probably" or not, and the claim's grade must agree
	switch {
	case !in.isOpen:
		out.Closed = now
		if in.hasExpired {
			out.LastObserved = a.confirmed.UTC()
		}
	case now.Sub(a.confirmed) >= closing, !a.Restored.IsZero(): // what it says of the present may no longer be so
		out.LastObserved, out.Text.Observed = a.confirmed.UTC(), nil
		out.Text.Detail = message.Join(lastObserved(out.LastObserved, now), out.Text.Detail)
	}
	in.stateRecurrence(&out, now)
	return out
}

func lastObserved(at, now time.Time) string {
	layout := time.TimeOnly
	if now.Sub(at) > 12*time.Hour {
		layout = time.DateTime
	}
	return "It was last observed at " + at.Format(layout) + " UTC, as follows."
}
