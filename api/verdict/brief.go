package verdict

import (
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
)

// Brief returns what anyone may read of a finding: what fails, where, since when and the name of the cause. Its
// detail, steps and evidence quote the settings of nodes. The fields are listed, so that a new one stays private.
func Brief(f *diagnose.Finding) diagnose.Finding {
	brief := diagnose.Finding{
		IsBrief: true, ID: f.ID, Key: f.Key, Alert: f.Alert, Kind: f.Kind, Severity: f.Severity,
		Since: f.Since, LastObserved: f.LastObserved, ClosedAt: f.ClosedAt, MergedInto: f.MergedInto,
		Title: Title(f), Summary: Title(f), Cause: f.Cause, Confidence: f.Confidence, Settled: f.Settled,
		Location: f.Location, Explains: f.Explains, Paths: f.Paths, Services: f.Services,
		Extent: f.Extent, Accepted: f.Accepted,
		Alternatives: []string{}, Evidence: []causes.Fact{}, Walk: []walk.Hop{},
	}
	if f.Grade() == diagnose.Proven { // readers derive the grade from the claims
		brief.Claims = []causes.Claim{{Grade: causes.Concluded, Subject: brief.Title, Cause: f.Cause}}
	}
	return brief
}

// Briefs returns each finding in brief.
func Briefs(findings []diagnose.Finding) []diagnose.Finding {
	briefs := make([]diagnose.Finding, len(findings))
	for i := range findings {
		briefs[i] = Brief(&findings[i])
	}
	return briefs
}
