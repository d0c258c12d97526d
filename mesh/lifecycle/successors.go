package lifecycle

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"netchecker/mesh"
)

// group is a pool, a zone, a pool's part of a zone or, as the zero value, the cluster.
type group struct{ pool, zone string }

// attempt is a series of nodes of one group that were removed before their network worked.
type attempt struct {
	// since is when the absence of the first one began, and due when a network should have worked.
	since, due time.Time
	// replaceBy is until when the wait for a successor counts as spent time: after a removal for as long as that node
	// had run, and at most for startLimit.
	replaceBy time.Time
	// worked is when another node began to serve since the last one started; zero if none has.
	worked time.Time
	// repeated is the last one, if that has succeeded another. overdue is the last one, once the time is used up.
	repeated, overdue string
	// hasReboots is set if one was not new. Otherwise an old node's boot says nothing about the series.
	hasReboots bool
}

// attemptRetention outlasts the back-off of an autoscaler.
const attemptRetention = 30 * time.Minute

// dueFor returns the deadline of a successor that has started at a time.
func (a *attempt) dueFor(started time.Time) time.Time {
	return a.due.Add(max(started.Sub(a.replaceBy), 0))
}

// isClosedAt reports whether a node that starts at a time is no successor. A node that works does not close the series
// at once: it may have joined for another reason, while the replacement is still being created.
func (a *attempt) isClosedAt(at time.Time) bool {
	return !a.worked.IsZero() && at.After(later(a.worked, a.replaceBy))
}

// isContinuedBy reports whether a node of its group may be a successor, and has not worked yet.
func (a *attempt) isContinuedBy(n *node) bool {
	isRunning := n.Reason == reasonNew || a.hasReboots && !n.due.IsZero()
	return n.isTrying() && isRunning && !a.isClosedAt(n.started())
}

// successors returns the groups in which a node's successor may appear. The second one keeps the nodes of other zones
// from ending an attempt.
func (n *node) successors() []group {
	return slices.Compact([]group{{pool: n.listed.Pool}, {n.listed.Pool, n.listed.Zone}})
}

// isTrying reports whether a node has joined or booted, and its network has not worked since.
func (n *node) isTrying() bool {
	isAwaited := n.Phase == mesh.PhaseJoining || n.Phase == mesh.PhaseMaintenance
	return n.isListed && n.hasHadAgents && isAwaited && !n.started().IsZero()
}

// passOn leaves the deadline of a node that is being removed to its successors.
func (t *Tracker) passOn(n *node, now time.Time) {
	if n == nil || !n.isTrying() {
		return
	}
	started := n.started()
	for _, g := range n.successors() {
		a, exists := t.attempts[g]
		if !exists || a.overdue == "" && a.isClosedAt(started) {
			a = attempt{since: n.Since, due: n.limit, replaceBy: now}
		}
		a.due = notAfter(a.dueFor(started), n.networkDue(now, t.limits))
		a.replaceBy = later(a.replaceBy, now.Add(min(now.Sub(started), startLimit)))
		a.hasReboots = a.hasReboots || n.Reason != reasonNew
		a.worked = time.Time{}
		if t.joined[g].After(started) { // a successor may be created first
			a.worked = t.joined[g]
		}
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
		least := t.limits.Settle
		if n.started().After(a.replaceBy) { // it may have nothing in common with them
			least += startLimit
		}
		if a.overdue == "" && n.Excess != mesh.NotStarted {
			n.due = notAfter(n.due, later(a.dueFor(n.started()), now.Add(least)))
		}
	}
	return continued
}

// noteServing credits a node that serves to the groups that it has joined or continued until this step.
func (t *Tracker) noteServing(n *node, wasNew bool, continued []group, now time.Time) {
	for _, g := range continued {
		a := t.attempts[g]
		a.worked = notAfter(a.worked, now)
		t.attempts[g] = a
	}
	if wasNew {
		for _, g := range n.successors() {
			t.joined[g] = now
		}
	}
}

// followAttempts ends those that are closed or have had no successor for long. Until then, the last node that did not
// start stays marked, so that its finding outlasts its replacement.
func (t *Tracker) followAttempts(absences map[string]mesh.Absence, now time.Time) {
	maps.DeleteFunc(t.joined, func(_ group, at time.Time) bool { return now.Sub(at) > attemptRetention })
	isContinued, isMarked := map[group]bool{}, map[group]bool{}
	for name := range absences {
		n := t.nodes[name]
		for _, g := range n.successors() {
			a := t.attempts[g]
			isContinued[g] = isContinued[g] || a.isContinuedBy(n)
			isMarked[g] = isMarked[g] || n.Excess == mesh.NotStarted
		}
	}
	for g, a := range t.attempts {
		if now.After(a.dueFor(now)) {
			a.overdue = cmp.Or(a.overdue, a.repeated)
		}
		t.attempts[g] = a
		switch {
		case !isContinued[g] && t.hasEnded(g, a, now):
			delete(t.attempts, g)
		case a.overdue != "" && !isMarked[g]:
			t.keepMarked(absences, a)
		}
	}
}

// hasEnded judges an attempt that no node continues.
func (t *Tracker) hasEnded(g group, a attempt, now time.Time) bool {
	_, isPoolFailing := t.attempts[group{pool: g.pool}]
	switch idle := now.Sub(a.replaceBy); {
	case a.isClosedAt(now):
		return true
	case a.overdue == "":
		return idle > attemptRetention
	case a.repeated == "" && !isPoolFailing: // one node shows no fault of its zone
		return true
	default:
		return idle > t.limits.Join
	}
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
