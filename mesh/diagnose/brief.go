package diagnose

import (
	"strings"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
)

// Heading returns the title. Findings that early releases stored have only a summary, which begins with it.
func (f *Finding) Heading() string {
	if f.Title != "" {
		return f.Title
	}
	title, _, _ := strings.Cut(f.Summary, ". ")
	return title
}

// Brief returns what anyone may read of a finding: what fails, where, since when and the name of the cause. Its
// detail, steps and evidence quote the settings of nodes. The fields are listed, so that a new one stays private.
func (f *Finding) Brief() Finding {
	brief := Finding{
		IsBrief: true, ID: f.ID, Key: f.Key, Alert: f.Alert, Kind: f.Kind, Severity: f.Severity,
		Since: f.Since, LastObserved: f.LastObserved, ClosedAt: f.ClosedAt, MergedInto: f.MergedInto,
		Title: f.Heading(), Summary: f.Heading(), Cause: f.Cause, Confidence: f.Confidence, Settled: f.Settled,
		Location: f.Location, Explains: f.Explains, Paths: f.Paths, Services: f.Services,
		Extent: f.Extent, Accepted: f.Accepted,
		Alternatives: []string{}, Evidence: []causes.Fact{}, Walk: []walk.Hop{},
	}
	if f.Grade() == Proven { // readers derive the grade from the claims
		brief.Claims = []causes.Claim{{Grade: causes.Concluded, Subject: brief.Title, Cause: f.Cause}}
	}
	return brief
}

// Briefs returns each finding in brief.
func Briefs(findings []Finding) []Finding {
	briefs := make([]Finding, len(findings))
	for i := range findings {
		briefs[i] = findings[i].Brief()
	}
	return briefs
}
