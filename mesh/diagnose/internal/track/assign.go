package track

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/locate"
)

// assign gives each open incident the candidates with its diagnosis, and returns those that are neither one of these
// nor a part of an incident. The candidates of one round are different faults, unless they are alike enough to group.
func (t *Tracker) assign(r *Round) (others []*finding.Candidate) {
	for _, in := range t.incidents { // a round that has panicked leaves them behind
		in.members, in.claims, in.hasJoined = nil, nil, false
	}
	type assignment struct {
		link
		at   int
		rank float64
	}
	var own []assignment
	for at, c := range r.Candidates {
		l := t.closest(c, (*incident).isFiring)
		if l.relation != same {
			continue
		}
		rank := l.overlap
		if l.alert.Kind == c.Kind && l.alert.Cause == c.Cause { // rather than a node whose cause has changed
			rank++
		}
		own = append(own, assignment{l, at, rank})
	}
	slices.SortStableFunc(own, func(a, b assignment) int { return cmp.Compare(b.rank, a.rank) })
	others = slices.Clone(r.Candidates)
	for _, a := range own {
		if c := r.Candidates[a.at]; a.takes(c) {
			a.members, others[a.at] = append(a.members, c), nil
		}
	}
	return slices.DeleteFunc(others, func(c *finding.Candidate) bool { return c == nil || t.absorbPart(c, r) })
}

// takes reports whether a candidate can stand for the incident, beside those that do in this round.
func (in *incident) takes(c *finding.Candidate) bool {
	return len(in.members) == 0 || inhibit.MayGroup(in.members[0], c)
}

// absorbPart counts a candidate as an observation of the incident that it is a part of, if there is one.
func (t *Tracker) absorbPart(c *finding.Candidate, r *Round) bool {
	l := t.closest(c, (*incident).isFiring)
	if !r.isPart(c, l) {
		return false
	}
	if whole := l.alert; len(l.members) == 0 {
		whole.seen, whole.confirmed, whole.Restored = t.now, t.now, time.Time{}
	}
	r.Explained[c.Key] = l.alert.Key
	delete(t.pending, c.Key)
	return true
}

// isPart reports whether a candidate is about nodes that an incident names and still stands for. Restarts change the
// times by which the parts of an outage are grouped, and the nodes of a group get their proof one after the other.
func (r *Round) isPart(c *finding.Candidate, l link) bool {
	if l.relation < stage || l.alert.isExceededBy(c) {
		return false
	}
	whole := l.alert
	hasOwnCause := c.Proof == causes.Shown && c.Cause != whole.Cause
	if len(l.members) > 0 {
		return l.relation == same && whole.hasMember(c) && (!hasOwnCause || l.members[0].IsTesting)
	}
	if hasOwnCause || !l.isSmallerOutage(c) {
		return false
	}
	return r.observe(whole) == Failing && (whole.Accepted == nil || !r.dividesGroupOf(whole))
}

// isSmallerOutage reports whether a candidate is the outage of an incident at only some of its nodes. An incident about
// all nodes has no parts, since its text would be untrue of those that are cleared.
func (in *incident) isSmallerOutage(c *finding.Candidate) bool {
	own, f := in.footprint(), footprintOf(c)
	areOutages := c.Class == locate.Unreachable && in.alert.Class == c.Class
	hasAllKinds := c.CutsOff() || f.IncludesKindsOf(own)
	return areOutages && hasAllKinds && len(own.Nodes) > 0 && own.Includes(f) && !f.Includes(own)
}

// hasMember reports whether a candidate is about one of the several nodes of a finding.
func (a *alert) hasMember(c *finding.Candidate) bool {
	return len(c.Nodes) == 1 && len(a.Nodes) > 1 && finding.Subset(c.Nodes, a.Nodes) && c.Accepted == a.Accepted
}

// dividesGroupOf reports whether several nodes on one side of a split are located singly. They have then lost each
// other too, which is a further fault.
func (r *Round) dividesGroupOf(split *alert) bool {
	return !split.Extent.IsSilent && slices.ContainsFunc(split.Location.Groups, func(group []string) bool {
		return locate.Count(r.Candidates, func(c *finding.Candidate) bool {
			return c.Class == split.Class && len(c.Nodes) == 1 && slices.Contains(group, c.Nodes[0])
		}) > 1
	})
}
