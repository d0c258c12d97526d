package track

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// passesFirstProbes reports whether new agents may report mostly good results although the fault lasts.
func (a *alert) passesFirstProbes() bool {
	return a.IsPartial || a.Class == locate.Lossy || a.Key.Topic == finding.Agent && !a.IsSilence()
}

func (a *alert) hasJustRestarted(now time.Time) bool { return now.Sub(a.restarted) < afterRestart }

// IsRestarting reports whether a finding is open, and the processes that observe it restart or have just done so.
func (t *Tracker) IsRestarting(key finding.Key) bool {
	a := t.alerts[key]
	return a != nil && a.state == firing && a.hasJustRestarted(t.now)
}

// isExceededBy reports whether a candidate is more severe, or adds that agents are silent.
func (a *alert) isExceededBy(c *finding.Candidate) bool {
	return a.IsMilderThan(c) || c.Extent.IsSilent && !a.Extent.IsSilent
}

// awaitsRestart reports whether another diagnosis may only be what an open finding looks like while processes restart.
func (a *alert) awaitsRestart(c *finding.Candidate, now time.Time) bool {
	isBetter := c.Kind == a.Kind && c.Proof > a.Proof && slices.Equal(c.Nodes, a.Nodes)
	isOverdue := min(now.Sub(a.agreed), now.Sub(a.entered)) >= maxRestart
	return a.hasJustRestarted(now) && !a.isExceededBy(c) && !isBetter && !isOverdue
}

// mayComeFromRestart reports whether a pending alert may have paths of an open finding that are located elsewhere,
// because so many others are unknown.
func (t *Tracker) mayComeFromRestart(a *alert, r *Round) bool {
	if a.Class == locate.Fine || a.Proof == causes.Shown || t.now.Sub(a.began) >= maxRestart {
		return false
	}
	return slices.ContainsFunc(t.incidents, func(in *incident) bool {
		open := in.alert
		if open.state != firing || open.Class != a.Class || open.isExceededBy(&a.Candidate) {
			return false
		}
		isSplit := len(open.Location.Groups) > 1 // a node of any part may have only peers on the far side left
		if isSplit && open.Accepted != nil && !slices.Contains(r.absent, open) {
			return false // it still accounts for its own paths, so these are others
		}
		return open.hasJustRestarted(t.now) && finding.Subset(kindsOf(&a.Candidate), kindsOf(&open.Candidate)) &&
			(isSplit || overlap(&open.Candidate, &a.Candidate))
	})
}
