package leftover

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
)

// OfAbsences returns one candidate for all nodes whose absence has used up its budget, or nil.
func OfAbsences(r *rules.Round) *finding.Candidate {
	absences := r.View.Absences()
	unstarted, missing := absences.With(mesh.NotStarted), absences.With(mesh.TooManyForLong)
	nodes := finding.SortedSet(slices.Concat(unstarted, missing))
	if len(nodes) == 0 {
		return nil
	}
	since := r.Now
	for _, node := range nodes {
		if began := absences.Nodes[node].Since; began.Before(since) {
			since = began
		}
	}
	c := candidate(causes.NodesAbsent, nodes, since)
	c.Key = finding.NewKey(finding.Leftover, "absences")
	c.Severity = causes.Critical
	c.Location.Scope = locate.ScopeCluster // the alert has no node's label, so that it outlives replacements
	text := message.Text{
		Title:   brief(nodes) + " are absent at the same time",
		Context: r.Context(example(nodes, absences), false),
	}
	if len(unstarted) > 0 {
		text.Title = "The network has not come up on " + brief(unstarted)
		text.Detail = causes.EnumerateNodes(unstarted) + " joined or booted, and had no working pod network in the " +
			"time allowed. That time includes the nodes of the same pool that were deleted before they worked."
	}
	if len(missing) > 0 {
		text.Detail = message.Join(text.Detail, "Most nodes of the cluster, a pool or a zone have not returned from "+
			"their maintenance: "+causes.EnumerateNodes(missing)+".")
	}
	c.Message = func() message.Text { return text }
	return c
}

// example returns a node for the commands, which are of no use for a deleted one.
func example(nodes []string, absences mesh.Absences) string {
	for _, node := range nodes {
		if absences.Nodes[node].Phase != mesh.PhaseGone {
			return node
		}
	}
	return ""
}
