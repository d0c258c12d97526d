package metrics

import (
	"netchecker/api/metrics/series"
	"netchecker/mesh"
	"netchecker/probe"
)

var (
	pathState = series.NewFamily("netchecker_path_state",
		"State of the path: 0 unknown, 1 ok, 2 degraded, 3 failing.",
		[]string{"source", "destination", "path", "family"})
	pathsLeftOut = series.NewFamily("netchecker_paths_without_series",
		"Number of paths that are not ok and have no series of their own, since there are too many.", nil)
)

// maxPairs bounds the paths with series of their own: when a cluster of 5,000 nodes falls apart,
// nobody reads 100 million series, and Prometheus would go down with it.
const maxPairs = 10_000

// collectPairs makes the series of every path, or of those that are neither ok nor accepted.
func collectPairs(sink series.Sink, view *mesh.View, counts *[mesh.PathKinds]mesh.Counts, all bool) {
	filter, n, bad := mesh.Filter{}, 0, 0
	if !all {
		filter.States = mesh.WantState(probe.Degraded) | mesh.WantState(probe.Failing)
		filter.SkipsAccepted = true
		for k, accepted := range view.AcceptedCounts() {
			bad -= accepted.ByState[probe.Degraded] + accepted.ByState[probe.Failing]
			bad += counts[k].ByState[probe.Degraded] + counts[k].ByState[probe.Failing]
		}
	}
	for ref := range view.Refs(filter) {
		if n++; n > maxPairs && !all {
			break // counting the rest this way would take far longer than a scrape may
		}
		p := view.Path(ref)
		source, destination, kind := p.Source.Node, p.Destination.Node, p.Kind()
		sink.Add(pathState, float64(p.State), source, destination, kind.String(), p.Family.String())
		series.CollectPath(sink, source, destination, kind, p.Family, new(p.Measured()))
		from, to, _ := view.Ends(ref)
		isAccepted := p.IsAccepted || isAway(view, from) || isAway(view, to) // older agents export them as failing
		series.CollectPathAccepted(sink, isAccepted, source, destination, kind.String(), p.Family.String())
		series.CollectPathProbes(sink, view.PathTotal(ref), source, destination, kind.String(), p.Family.String())
	}
	sink.Add(pathsLeftOut, float64(max(bad-maxPairs, 0)))
}
