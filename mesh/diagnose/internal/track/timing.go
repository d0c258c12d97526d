package track

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// The waits do not depend on the size of the mesh. They are measured between observations, which a large mesh makes
// later.
const (
	// settled is how long the candidates must be unchanged before one opens, and settling the longest wait for that.
	settled, settling = 900 * time.Millisecond, 2 * time.Second
	// closing is how long a finding must be absent before it closes.
	closing = 3 * time.Second
	// recovery is how long repaired paths may still show loss: their windows need 20 clean probes.
	recovery = 15 * time.Second
	// lastPaths is how much later than most paths of a fault the last ones may be repaired.
	lastPaths = 6 * time.Second
	// verdictTime is how long after a probe left its loss is reported.
	verdictTime = 2 * time.Second

	// spreading is how long after a finding has opened its fault may still show at further places.
	spreading = 20 * time.Second
	// growing is for how long after its last new node a fault may reach another one, as in a rollout.
	growing = 5 * time.Minute
	// moving is how long a fault that has gone from node to node may take to show at the next one.
	moving = time.Minute
	// unsteady is for how long after it has eased a fault counts as one that comes and goes. A smaller one of its kind
	// then waits partialSight longer.
	unsteady, partialSight = time.Minute, 15 * time.Second
	// inheriting is how long after its creation a node may take to show a fault that it has from its pool.
	inheriting = 20 * time.Minute
	// booting is how long the network of a node or an agent that was down takes to come up.
	booting = 12 * time.Second
	// afterRestart is how long new agents or a new server need to show a fault as it is. A finding waits at most
	// maxRestart for the restarts to end.
	afterRestart, maxRestart = 15 * time.Second, 2 * time.Minute
	// maxUnobserved is how long a finding stays open while probes show neither the fault nor its repair. One from an
	// older checkpoint has minRestored to be observed again.
	maxUnobserved, minRestored = 24 * time.Hour, 10 * time.Minute
	// severityHold is how long a fault must be milder for its finding to be so, and labelHold for its alert after that.
	severityHold, labelHold = 30 * time.Second, 2 * time.Minute

	// young is for how long a new finding is readily corrected.
	young = 3 * time.Second
	// imminent is for how long a large mesh is diagnosed more often when a finding may open or close.
	imminent = 8 * time.Second
	// TextHold is how long a claim must be untrue, or a note different, before the text changes. Pods that are
	// restarted to repair the fault are ready again by then. A claim that paths work is withdrawn sooner.
	TextHold = 10 * time.Second
	// growthHold outlasts a chance run of lost probes.
	growthHold = 5 * time.Second

	// shortGap is the longest time after which a fault that returns once is recurring. After a longer one it takes a
	// third occurrence at a steady period, and after longGap the fault is forgotten.
	shortGap, longGap = 20 * time.Second, 5 * time.Minute
	// gapMargin is how much longer than its longest gap a recurring finding waits for the next occurrence.
	gapMargin = 2 * time.Second
	// repairRetention exceeds the three turns in which the agents of the largest mesh probe all their paths again.
	repairRetention = 30 * time.Minute
)

// rivalWaits say how long another diagnosis must be observed to replace that of an open finding; the first that applies
// counts. They depend on both diagnoses, and so belong to no rule.
var rivalWaits = []struct {
	wait    time.Duration
	applies func(a *alert, c *finding.Candidate) bool
}{
	// A large mesh places the last nodes of a split later than the others.
	{0, (*alert).isCompletedBy},
	// The network of a node or an agent that was down comes up part by part.
	{booting, func(a *alert, c *finding.Candidate) bool {
		return a.isSilence() && c.Kind != a.Kind && (a.Kind == causes.NodeDown || c.Proof < a.Proof)
	}},
	// Evidence may stop arriving while the fault lasts. So may a firewall's ICMP errors, which the kernel rate-limits.
	{30 * time.Second, func(a *alert, c *finding.Candidate) bool {
		lacksErrors := a.Cause == causes.HostFirewallReject && c.Cause == causes.HostFirewallDrop
		return c.Narrows(&a.Candidate) || c.Proof < a.Proof || lacksErrors
	}},
	// A better proof counts at once, but elimination alone changes no kind: a recovery looks like many faults.
	{0, func(a *alert, c *finding.Candidate) bool {
		return c.Proof > a.Proof && (c.Proof >= causes.Answered || c.Kind == a.Kind)
	}},
	{settled, func(a *alert, _ *finding.Candidate) bool { return a.seen.Sub(a.entered) < young }},
	{3 * time.Second, func(a *alert, _ *finding.Candidate) bool { return a.Proof > causes.Unproven }},
}

func rivalWait(a *alert, c *finding.Candidate) time.Duration {
	const withoutProof = 8 * time.Second
	wait := withoutProof
	for _, r := range rivalWaits {
		if r.applies(a, c) {
			wait = r.wait
			break
		}
	}
	// An escalation waits no longer than a new finding would, unless it lacks the cause of the node's silence.
	losesCause := a.CutsOff() && c.Proof < a.Proof
	if a.isExceededBy(c) && !losesCause || a.isWidenedBy(c) {
		return min(wait, max(c.For, settling))
	}
	return wait
}

func (a *alert) isWidenedBy(c *finding.Candidate) bool {
	return a.Kind == c.Kind && a.Cause == c.Cause && !finding.Subset(c.Nodes, a.Nodes)
}

// isCompletedBy reports whether a candidate is the same split with further nodes on its sides.
func (a *alert) isCompletedBy(c *finding.Candidate) bool {
	old, groups := a.Location.Groups, c.Location.Groups
	isKept := func(side []string) bool {
		return slices.ContainsFunc(groups, func(group []string) bool { return finding.Subset(side, group) })
	}
	return c.Kind == a.Kind && c.Cause == a.Cause && len(old) > 1 && len(old) == len(groups) &&
		locate.Count(old, isKept) == len(old) && !a.SameDiagnosis(c)
}
