package metrics

import (
	"netchecker/api/metrics/series"
	"netchecker/mesh"
)

var expectedPeers = series.NewFamily("netchecker_node_expected_peers",
	"Number of the other nodes whose pods the node's pods should reach. Absent unless accepted findings reduce it.",
	[]string{"node"})

// collectExpectedPeers gives the alert rules the size of a separated pool. They cannot count it, since accepted paths
// have no series in a large mesh.
func collectExpectedPeers(large *series.Sink, view *mesh.View) {
	for node, peers := range view.ExpectedPodPeers() {
		large.Add(expectedPeers, float64(peers), node)
	}
}
