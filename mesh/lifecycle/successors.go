package lifecycle

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
)

// group is a pool, a zone, a pool's part of a zone or, as the zero value, the cluster.
type group struct{ pool, zone string }

// attempt is a series of nodes of one group that were removed before their network worked.
type attempt struct {
	// since is when the absence of the first one began, and due when its network should have worked.
	since, due time.Time
	// removed is when the last one was removed, and worked when a node first worked after that; zero if none has.
	removed, worked time.Time
	// idle is since when no successor has tried; zero while one does.
	idle time.Time
	// repeated is the last one, if that has succeeded another. overdue is the last one, once the time is used up.
	repeated, overdue string
	// hasReboots is set if one came from maintenance. Otherwise an old node's reboot says nothing about the series.
	hasReboots bool
}

// attemptRetention outlasts the back-off of an autoscaler.
const attemptRetention = 30 * time.Minute

// isClosedAt reports whether a node that appears at a time is no successor. A node that works does not close the series
// at once: it may have joined for another reason, while the replacement is still being created.
func (a *attempt) isClosedAt(at time.Time) bool {
	return !a.worked.IsZero() && at.After(a.worked) && at.Sub(a.removed) > startLimit
}

// isContinuedBy reports whether a node of its group may be a successor, and has not worked yet.
func (a *attempt) isContinuedBy(n *node) bool {
	return n.isTrying() && (a.hasReboots || n.Phase != mesh.PhaseMaintenance) && !a.isClosedAt(n.Since)
}

// successors returns the groups in which a node's successor may appear. The second one keeps the nodes of other zones
// from ending an attempt.
func (n *node) successors() []group {
	return slices.Compact([]group{{pool: n.listed.Pool}, {n.listed.Pool, n.listed.Zone}})
}

// isTrying reports whether a node has joined or booted, and its network has not worked since.
func (n *node) isTrying() bool {
	isAwaited := n.Phase == mesh.PhaseJoining || n.Phase == mesh.PhaseMaintenance
	return n.isListed && n.hasHadAgents && isAwaited && (n.Reason == reasonNew || !n.due.IsZero())
}

// passOn leaves the deadline of a node that is being removed to its successors.
func (t *Tracker) passOn(n *node, now time.Time) {
	if n == nil || !n.isTrying() {
		return
	}
	for _, g := range n.successors() {
		a := t.attempts[g]
		a.hasReboots = a.hasReboots || n.Phase == mesh.PhaseMaintenance
		a.removed = now
		a.worked = time.Time{}
		a.since = notAfter(a.since, n.Since)
		a.due = notAfter(a.due, notAfter(n.due, n.limit))
		if n.Since.Sub(a.since) > t.limits.Settle {
			a.repeated = n.name
		}
		if n.Excess == mesh.NotStarted || a.overdue != "" {
			a.overdue = n.name
		}
		t.attempts[g] = a
	}
}

// inherit shortens the deadline of a node by the time that its predecessors have spent. It returns the groups whose
// attempts the node continues.
func (t *Tracker) inherit(n *node, now time.Time) (continued []group) {
	if !n.isTrying() {
		return nil
	}
	for _, g := range n.successors() {
		a, exists := t.attempts[g]
		if !exists || !a.isContinuedBy(n) {
			continue
		}
		continued = append(continued, g)
		a.due = t.dueOf(a, now)
		a.idle = time.Time{}
		t.attempts[g] = a
		if a.overdue == "" && n.Excess != mesh.NotStarted {
			n.due = notAfter(n.due, later(a.due, now.Add(t.limits.Settle)))
		}
	}
	return continued
}

// noteWorking records that a successor in some groups has begun to serve.
func (t *Tracker) noteWorking(groups []group, now time.Time) {
	for _, g := range groups {
		a := t.attempts[g]
		a.worked = notAfter(a.worked, now)
		t.attempts[g] = a
	}
}

// dueOf counts the time to replace a machine as spent, but not a longer wait.
func (t *Tracker) dueOf(a attempt, now time.Time) time.Time {
	if a.idle.IsZero() {
		return a.due
	}
	replacement := min(a.idle.Sub(a.since), startLimit)
	return a.due.Add(max(now.Sub(a.idle)-replacement, 0))
}

// followAttempts ends those that are closed or have been idle for long. Until then, the last node that did not start
// stays marked, so that its finding outlasts its replacement.
func (t *Tracker) followAttempts(absences map[string]mesh.Absence, now time.Time) {
	isTrying, isMarked := map[group]bool{}, map[group]bool{}
	for name := range absences {
		n := t.nodes[name]
		for _, g := range n.successors() {
			a := t.attempts[g]
			isTrying[g] = isTrying[g] || a.isContinuedBy(n)
			isMarked[g] = isMarked[g] || n.Excess == mesh.NotStarted
		}
	}
	for g, a := range t.attempts {
		if !isTrying[g] {
			a.idle = notAfter(a.idle, now)
		}
		if now.After(t.dueOf(a, now)) {
			a.overdue = cmp.Or(a.overdue, a.repeated)
		}
		t.attempts[g] = a
		switch {
		case t.hasEnded(g, a, now):
			delete(t.attempts, g)
		case a.overdue != "" && !isMarked[g]:
			t.keepMarked(absences, a)
		}
	}
}

func (t *Tracker) hasEnded(g group, a attempt, now time.Time) bool {
	if a.idle.IsZero() {
		return false
	}
	if a.isClosedAt(now) {
		return true
	}
	if a.overdue == "" {
		return now.Sub(a.idle) > attemptRetention
	}
	_, isPoolFailing := t.attempts[group{pool: g.pool}]
	return now.Sub(a.idle) > t.limits.Join || !isPoolFailing
}

func (t *Tracker) keepMarked(absences map[string]mesh.Absence, a attempt) {
	absence, isAbsent := absences[a.overdue]
	if n := t.nodes[a.overdue]; n != nil && n.Phase == mesh.PhaseServing { // a node that works has its name
		return
	}
	if !isAbsent {
		absence = deletedAt(a.since).Absence
	}
	absence.Excess = mesh.NotStarted
	absences[a.overdue] = absence
}
