package track

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
)

// match files each alert under the key of the candidate that has its diagnosis. It returns those without a candidate,
// the firing and the oldest ones first.
func (t *Tracker) match(candidates []*finding.Candidate) []*alert {
	for _, c := range candidates {
		// The key of a split or a group does not name its nodes.
		a := t.alerts[c.Key]
		if a != nil && a.state == firing && c.Class != locate.Fine && !sharePlace(&a.Location, &c.Location) {
			t.move(a, a.Key.At(a.incident.id))
		}
	}
	unmatched := maps.Clone(t.alerts)
	for _, c := range candidates {
		delete(unmatched, c.Key)
	}
	absent := slices.SortedFunc(maps.Values(unmatched), func(a, b *alert) int {
		if order := cmp.Or(cmp.Compare(b.state, a.state), a.began.Compare(b.began)); order != 0 {
			return order
		}
		return slices.Compare(a.Key.Parts(), b.Key.Parts())
	})
	for _, c := range candidates {
		own := t.alerts[c.Key]
		at := slices.IndexFunc(absent, func(a *alert) bool {
			return (own == nil || own.state < a.state) && a.hasDiagnosisOf(c)
		})
		if at < 0 {
			continue
		}
		if a := absent[at]; a.state == firing && c.Class > a.Class { // the kinds of probe recover one after the other
			t.noteEnd(a)
		}
		t.move(absent[at], c.Key)
		absent = slices.Delete(absent, at, at+1)
	}
	return absent
}

func (t *Tracker) move(a *alert, to finding.Key) {
	delete(t.alerts, a.Key)
	a.Key, t.alerts[to] = to, a
}

// hasDiagnosisOf reports whether a candidate differs only in its symptom, or in some of its many nodes. Without a
// proof, a symptom that changes begins the debounce anew.
func (a *alert) hasDiagnosisOf(c *finding.Candidate) bool {
	if a.Kind != c.Kind || a.Cause != c.Cause || len(a.Nodes) == 0 || len(c.Nodes) == 0 {
		return false
	}
	if a.SameMessage(c) {
		return a.state == firing || a.Class == c.Class || min(a.Proof, c.Proof) == causes.Shown
	}
	hasNodesInKey := c.Class == locate.Fine || c.Location.Scope == locate.ScopeGroups
	return hasNodesInKey && a.Key.Topic == c.Key.Topic && a.Class == c.Class && a.Accepted == c.Accepted &&
		a.Location.Network == c.Location.Network && isSameFault(&a.Candidate, c)
}

// predecessorOf returns the open finding without a candidate that a new alert continues, or nil.
func (r *Round) predecessorOf(next *alert) (found *alert) {
	for _, a := range r.absent {
		if a.state == firing && r.continues(next, a) && (found == nil || found.IsMilderThan(&a.Candidate)) {
			found = a
		}
	}
	return found
}

// withoutParts returns the candidates that are no part of an open outage. The parts confirm it.
func (t *Tracker) withoutParts(r *Round) (others []*finding.Candidate) {
	for _, c := range r.Candidates {
		whole := r.wholeOf(c)
		if whole == nil || t.Firing(c.Key) != nil {
			others = append(others, c)
			continue
		}
		whole.seen, whole.confirmed, whole.Restored = t.now, t.now, time.Time{}
		r.Explained[c.Key] = whole.Key
		delete(t.alerts, c.Key)
	}
	return others
}

// wholeOf returns the open outage without a candidate that has the paths of a smaller one, if its other paths still
// fail too; otherwise nil. Restarts change the times by which the parts of one outage are grouped.
func (r *Round) wholeOf(c *finding.Candidate) *alert {
	for _, a := range r.absent {
		if a.state != firing || !isPartOf(c, &a.Candidate) || a.Accepted != nil && r.dividesGroupOf(a) {
			continue
		}
		if states := r.sample(a); states[probe.Failing] > 10*(states[probe.OK]+states[probe.Degraded]) {
			return a
		}
	}
	return nil
}

// dividesGroupOf reports whether several nodes on one side of a split are located singly. They have then lost each
// other too, which is a further fault.
func (r *Round) dividesGroupOf(split *alert) bool {
	return !split.Extent.IsSilent && slices.ContainsFunc(split.Location.Groups, func(group []string) bool {
		return locate.Count(r.Candidates, func(c *finding.Candidate) bool {
			return width(c) == 1 && isPartOf(c, &split.Candidate) && finding.Subset(c.Location.Nodes, group)
		}) > 1
	})
}

func isPartOf(c, whole *finding.Candidate) bool {
	hasOwnCause := c.Proof == causes.Shown && c.Cause != whole.Cause
	return c.Class == locate.Unreachable && whole.Class == c.Class && !hasOwnCause && !whole.IsMilderThan(c) &&
		width(c) < width(whole) && overlap(c, whole) && finding.Subset(kindsOf(c), kindsOf(whole)) &&
		(len(whole.Nodes) <= 1 || finding.Subset(c.Nodes, whole.Nodes))
}

func kindsOf(c *finding.Candidate) (kinds []string) {
	for _, s := range c.Paths {
		kinds = append(kinds, s.Path)
	}
	return kinds
}

// continues reports whether an alert is about the fault of an open finding. A fault that only hides a finding is the
// same one if both began together.
func (r *Round) continues(next, open *alert) bool {
	if isSameFault(&open.Candidate, &next.Candidate) {
		return true
	}
	if next.began.Sub(open.incident.opened) >= spreading {
		return false
	}
	isSameOutage := open.Class == locate.Unreachable && next.Class == open.Class &&
		overlap(&open.Candidate, &next.Candidate)
	return isSameOutage || r.covers(next, open)
}

// covers reports whether an alert accounts for the paths or results of another.
func (r *Round) covers(by, a *alert) bool {
	return r.Explained[a.Key] == by.Key || inhibit.Resolve.Inhibits(by.source(), &a.Candidate)
}

// isSameFault reports whether a later diagnosis has the subject of an earlier one, and its cause or its symptom.
func isSameFault(was, is *finding.Candidate) bool {
	if !overlap(was, is) {
		return false
	}
	hasSameNodes := slices.Equal(was.Location.Nodes, is.Location.Nodes)
	hasSameCause := was.Cause != causes.CauseUnknown && was.Cause == is.Cause
	switch {
	case was.Class != locate.Fine && is.Class != locate.Fine:
		return hasSameCause || hasSameSymptom(was, is, hasSameNodes)
	case was.Key.Topic.IsAboutAgents(), is.Key.Topic.IsAboutAgents():
		return hasSameCause || hasSameNodes && was.IsSilence() && is.IsSilence() ||
			was.Kind == causes.ServerUnreachable && is.Kind == was.Kind
	case was.Class != is.Class:
		return false
	case was.Key.Topic == finding.Check:
		return is.Key.Topic == finding.Check && slices.Equal(was.Extent.Probes, is.Extent.Probes)
	}
	return finding.Intersect(was.Variant.Names, is.Variant.Names)
}

// shareFilter reports whether counters show that both are dropped on forwarding. Such a filter stops new flows first,
// and the older ones as they end. An accepted filter is never the same as one that is not accepted.
func shareFilter(was, is *finding.Candidate) bool {
	return was.IsByCounter && is.IsByCounter && was.At == walk.Forward && is.At == was.At &&
		(is.Accepted == nil) == (was.Accepted == nil)
}

// overlap reports whether two candidates have a place and an address family in common.
func overlap(a, b *finding.Candidate) bool {
	return (!a.IsOneFamily || !b.IsOneFamily || a.Family == b.Family) && sharePlace(&a.Location, &b.Location)
}

// sharePlace reports whether two locations have a part in common. One without nodes is the cluster.
func sharePlace(at, other *finding.Location) bool {
	switch {
	case at.Scope == locate.ScopePair && other.Scope == locate.ScopePair:
		return slices.Equal(at.Nodes, other.Nodes)
	case len(at.Groups) > 1 && len(other.Groups) > 1: // the larger part may have become the smaller
		return finding.Intersect(at.Nodes, other.Nodes) || !finding.Intersect(at.Groups[0], other.Groups[0])
	case at.IsSoleSurvivorOf(other), other.IsSoleSurvivorOf(at):
		return true
	}
	return len(at.Nodes) == 0 || len(other.Nodes) == 0 || finding.Intersect(at.Nodes, other.Nodes)
}

// hasSameSymptom compares two overlapping faults of paths. At the same nodes, loss may become total or partial. A wider
// fault of another kind is a new one.
func hasSameSymptom(was, is *finding.Candidate, hasSameNodes bool) bool {
	hasSameKind := inhibit.GroupKind(was.Kind) == inhibit.GroupKind(is.Kind)
	isAlike := hasSameKind || losesSmallPackets(was) && losesSmallPackets(is)
	if hasSameNodes && (isAlike || shareFilter(was, is)) {
		return true
	}
	if was.Class != is.Class || was.Class == locate.Lossy && !isAlike {
		return false
	}
	isNoWider := width(is) < width(was) || is.Weight <= 2*was.Weight
	return hasSameNodes || hasSameKind || isNoWider && finding.Subset(kindsOf(is), kindsOf(was))
}

func losesSmallPackets(c *finding.Candidate) bool {
	isLoss := c.Class == locate.Lossy && c.Kind != causes.HighLatency && c.Kind != causes.DataCorruption
	return isLoss || c.Class == locate.Unreachable
}

// width orders locations: a pair, a node, several nodes, the cluster.
func width(c *finding.Candidate) int {
	if c.Location.Scope == locate.ScopePair {
		return 0
	}
	return cmp.Or(len(c.Location.Nodes), math.MaxInt)
}
