package diagnose

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/internal/accepted"
	"netchecker/mesh/diagnose/internal/track"
)

// Accept sets the list of accepted findings, before the first round.
func (t *Tracker) Accept(entries []accept.Entry) { t.accepted = accepted.NewList(entries) }

// Acceptance returns what the accepted findings of the last round account for, for mesh.Matrix.SetAcceptance.
func (t *Tracker) Acceptance() mesh.Acceptance { return t.accepted.Acceptance() }

// hideAccepted returns the view of a round without the paths of accepted partitions.
func (t *Tracker) hideAccepted(in *Input) *mesh.View {
	if t.accepted.IsEmpty() {
		return in.View
	}
	labels := func(node string) map[string]string { return in.Nodes[node].Labels }
	view, separations := t.accepted.Begin(in.View, in.Now, labels, t.roster.ignored)
	t.faults.FollowAccepted(separations)
	return view
}

// findingsOf returns the findings of a round in order, with the accepted ones marked.
func (t *Tracker) findingsOf(alerts []track.Alert, found *evaluation, v *mesh.View) (findings []Finding) {
	var entries map[string]*mesh.AcceptedEntry
	if !t.accepted.IsEmpty() {
		alerts, entries = t.accepted.End(accepted.Outcome{
			Alerts: alerts, Candidates: slices.Concat(found.ofPaths, found.candidates), Explained: found.explained,
			Faults: &t.faults,
		})
	}
	for i := range alerts {
		f := findingOf(&alerts[i], v)
		f.Accepted = entries[f.ID]
		findings = append(findings, f)
	}
	slices.SortFunc(findings, func(a, b Finding) int { return a.Compare(&b) })
	return findings
}
