package paths

import (
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// hold returns how long the suspect must last before a finding opens. Rows arrive up to a second apart, and what looks
// like a broken pair in one round may be a dead node in the next.
func (d *diagnosis) hold() time.Duration {
	p, v := d.Pattern, d.Verdict
	switch {
	case v.Kind == causes.AgentDown:
		return d.holdAgent()
	case p.Class == locate.Unreachable && p.Scope == locate.ScopePair:
		return 1500 * time.Millisecond
	case p.Class == locate.Unreachable && p.IsWithinNode():
		return 4 * time.Second // local errors show at once, while peers must wait for their probes to time out
	case p.Class == locate.Unreachable:
		return time.Second
	case p.Class == locate.MTU && (p.Inside || p.IsWithinNode()):
		return 10 * time.Second // when the mesh's MTU changes, the paths inside nodes follow last
	case p.Class == locate.MTU:
		return 2 * time.Second
	case p.Class == locate.TCPOnly:
		return 3 * time.Second
	case p.Class == locate.Lossy:
		return d.holdLoss()
	case p.Scope == locate.ScopeNode && p.Witnesses > 1: // only ping fails, but from several nodes
		return 4 * time.Second
	}
	return 10 * time.Second
}

func (d *diagnosis) holdAgent() time.Duration {
	switch {
	case d.IsPlainHosts: // a restart looks the same, since these agents stop without leaving
		return 12 * time.Second
	case d.Verdict.Cause == causes.ProcessHung:
		return 8 * time.Second
	}
	return 2 * time.Second
}

func (d *diagnosis) holdLoss() time.Duration {
	p, v := d.Pattern, d.Verdict
	switch {
	case p.HasRival:
		return 20 * time.Second // until it is clear whether the two nodes lose packets together
	case p.Partial && p.Scope == locate.ScopeGroups:
		return 8 * time.Second // a short interruption leaves the same pattern
	case v.Kind != causes.PartialLoss && (v.Kind != causes.FlowBlackhole || p.Scope != locate.ScopePair):
		return 3 * time.Second
	case p.Weight < 3: // until other paths have been probed from most source ports
		return 12 * time.Second
	case p.Weight < 5:
		return 5 * time.Second
	}
	return 3 * time.Second // loss on five or more paths is unlikely to be random
}

// supported returns when the suspect's probes were last seen to fail. A pair and a loss rate rest on few paths, so that
// one kind of path with the remains of an earlier fault would change what they say.
func (d *diagnosis) supported() time.Time {
	p := d.Pattern
	last := p.Facts.LastLoss()
	hasFewPaths := p.Scope == locate.ScopePair || p.Class == locate.Lossy
	if ofAll := p.Facts.LastLossOfAllKinds(); hasFewPaths && ofAll.Before(last) {
		return ofAll
	}
	return last
}

// cleared returns when the oldest of the observations were made that rule out other places.
func (d *diagnosis) cleared() time.Time {
	p, v := d.Pattern, d.Verdict
	cleared := p.Stats.View.Generated
	if d.isIncomplete() && v.Pending && p.Shape != locate.ShapeCut { // an agent is silent only once its row is overdue
		cleared = cleared.Add(-max(p.Reports.Due-finding.Deadline, 0))
	}
	if v.Proof >= causes.Answered {
		return cleared
	}
	if needsHealthyPaths := p.Partial || p.Shape != locate.ShapeCut; needsHealthyPaths && !p.Silent {
		cleared = cleared.Add(-p.Lag)
	}
	if row := p.Stats.LoneRow(&p.Suspect); !row.IsZero() && row.Before(cleared) {
		return row
	}
	return cleared
}

// isIncomplete reports whether an observation that may change the diagnosis is on its way.
func (d *diagnosis) isIncomplete() bool {
	p, v := d.Pattern, d.Verdict
	if p.Silent { // these nodes send nothing more
		return false
	}
	if p.Groups != nil && p.Stats.View.IsSampled() { // their look-ups take several updates
		return p.Pending
	}
	return v.Pending || v.Kind == causes.NodeUnreachable && p.IsNode() && !p.HasReportedSince()
}
