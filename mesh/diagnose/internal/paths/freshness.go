package paths

import (
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// supported returns when the suspect's probes were last seen to fail. A pair and a loss rate rest on few paths, so that
// one kind of path with the remains of an earlier fault would change what they say.
func (d *diagnosis) supported() time.Time {
	p := d.Pattern
	if p.Measured != nil {
		return p.Measured.Last
	}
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
	for _, row := range [...]time.Time{p.Stats.LoneRow(&p.Suspect), p.Stats.PeerRow(&p.Suspect)} {
		if !row.IsZero() && row.Before(cleared) {
			cleared = row
		}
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
	return v.Pending
}
