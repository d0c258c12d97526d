package track

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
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
	// grown is when it opened or last reached a further node.
	grown time.Time
	// heirs are the new nodes that have the fault in place of those that its labels name.
	heirs []string
	// members are the candidates that stand for it in this round, and claims the others that are related to it.
	members []*finding.Candidate
	claims  []claim
	// hasJoined is set in the round in which a further node has become a member.
	hasJoined bool
	// nodes are its last members, if there were several.
	nodes []inhibit.Source
	// isAdopted is set if the last checkpoint of another server has its identity.
	isAdopted bool
	// mergedInto is the ID of the incident that has taken its place, or "".
	mergedInto string
	// hasExpired is set if it has closed for lack of observations.
	hasExpired bool
	// milder runs while the finding is less severe than its labels.
	milder debounce.Debounce
	series
	variation
}

func (in *incident) attach(a *alert) { in.alert, a.incident = a, in }

func (in *incident) isFiring() bool { return in.alert.state == firing }

func (in *incident) isObserved(now time.Time) bool { return in.isFiring() && in.alert.seen.Equal(now) }

func (in *incident) footprint() *account.Footprint {
	if in.alert.footprint == nil {
		in.alert.footprint = footprintOf(&in.alert.Candidate)
	}
	return in.alert.footprint
}

// open gives an alert that has just fired its incident: that of a fault that has returned, or a new one.
func (t *Tracker) open(a *alert) {
	l := t.earlierOccurrence(a)
	in := l.incident
	if in == nil {
		in = &incident{alert: &alert{}, series: series{first: t.now}}
		t.incidents = append(t.incidents, in)
	}
	gap := a.began.Sub(in.alert.entered)
	if l.relation == spread {
		in.move(gap, t.now)
	} else if isRecurring := in.addOccurrence(a, gap, t.now); !isRecurring {
		in.identity = identity{since: a.since, opened: t.now}
	}
	in.hold = max(in.hold, 2*a.longestPause)
	in.attach(a)
	in.isOpen, in.isAdopted, in.hasExpired, in.grown = true, false, false, t.now
	t.identify(in)
}

// identify names an incident by its diagnosis. That may change until the end of the round in which it opens.
func (t *Tracker) identify(in *incident) {
	if a := in.alert; in.opened.Equal(t.now) && !in.isAdopted {
		key := a.PublishedKey()
		in.id, in.key, in.labels = key.ID(in.since), key.String(), a.Labels()
	}
	t.makeUnique(in)
	t.adoptForeign(in)
}

// makeUnique changes the key and the ID of an incident if another open one has them, as a second lossy rack would.
func (t *Tracker) makeUnique(in *incident) {
	isTaken := func(o *incident) bool {
		return o != in && (o.key == in.key || o.id == in.id) && o.isOpen && t.lasts(o)
	}
	key, nodes := in.alert.PublishedKey(), in.alert.Nodes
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
		in.rememberNodes()
		in.followCause()
		if in.isOpen = t.lasts(in); in.isOpen {
			in.followLabels(t.now)
		}
		list = append(list, in.publish(t.now))
	}
	return list
}

// followLabels changes the labels, which notifies again, only if the severity has changed or the fault has reached
// nodes that they do not name: a silence for its first node must not hide these. From then on they name no node. An
// accepted finding has no alert to keep.
func (in *incident) followLabels(now time.Time) {
	a, present := in.alert, in.alert.Labels()
	rise := present.Severity.Rank() - in.labels.Severity.Rank()
	hasFallen := in.milder.Observe(rise < 0, now, debounce.Fast) >= labelHold
	hasSpread := in.hasSpreadTo(&a.Candidate)
	if a.Accepted == nil && (hasSpread || in.labels.Node == "") {
		present.Node, present.Peer = "", ""
	}
	if rise > 0 || hasFallen || rise == 0 && hasSpread || a.Accepted != nil {
		in.labels = present
		in.milder.Reset()
	}
}

// hasSpreadTo reports whether the labels name a node, and a diagnosis is about others too.
func (in *incident) hasSpreadTo(c *finding.Candidate) bool {
	isNamed := c.Labels().Node != "" && finding.Subset(c.Location.Nodes, []string{in.labels.Node, in.labels.Peer})
	// A pair may turn out to be the fault of one of its nodes, and the reverse.
	isRelocated := c.Location.Scope == locate.ScopePair && in.labels.Peer == "" &&
		slices.Contains(c.Location.Nodes, in.labels.Node)
	isInherited := len(in.heirs) > 0 && slices.Equal(c.Location.Nodes, in.heirs)
	return in.labels.Node != "" && !isNamed && !isRelocated && !isInherited
}

func (in *incident) publish(now time.Time) Alert {
	a := in.alert
	out := Alert{
		Candidate: a.Candidate, ID: in.id, PublishedKey: in.key, MergedInto: in.mergedInto, AlertLabels: in.labels,
		Text: a.text, IsSettled: a.agreed.Equal(now) && !a.isAwaiting, HasCandidate: a.seen.Equal(now),
	}
	out.Since = in.since
	out.Proof = a.textProof // the title says "probably" or not, and the claim's grade must agree
	switch {
	case !in.isOpen:
		out.Closed = now
		if in.hasExpired {
			out.LastObserved = a.confirmed.UTC()
		}
	case a.change >= NodeBooted:
		out.LastObserved, out.Change = a.confirmed.UTC(), a.change
		return out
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
