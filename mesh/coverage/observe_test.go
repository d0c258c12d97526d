package coverage

import (
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
)

// fill leaves a node's pod agent without room, in a pod that was just created.
func (in *Input) fill(node string) {
	in.remove(node + "/pod")
	in.Cluster.Pods = append(in.Cluster.Pods, Pod{Key: mesh.Key{Network: mesh.Pod}, Created: in.Now})
	in.Cluster.Shortages = map[mesh.Key]string{{Node: node, Network: mesh.Pod}: "Insufficient cpu"}
}

func TestTracker_NamesWhatAFullNodeLacks(t *testing.T) {
	const cause = "node1, where the scheduler finds no room (Insufficient cpu)"
	for _, nodes := range []int{1, 3} {
		var tracker Tracker
		in := healthy(nodes)
		in.fill("node1")
		if got := brief(tracker.Evaluate(*in)); got != "pending" {
			t.Errorf("%d nodes, at once: %s", nodes, got)
		}
		in.Now = epoch.Add(30 * time.Second)
		r := tracker.Evaluate(*in)
		if brief(r) != "incomplete node:pod[node1]" || !strings.Contains(r.Blocker(), cause) {
			t.Errorf("%d nodes: %s: %s", nodes, brief(r), r.Blocker())
		}
	}
}

func TestTracker_ExcusesAFullNodeThatIsAbsent(t *testing.T) {
	var tracker Tracker
	in := healthy(3)
	in.fill("node1")
	in.AbsentNodes = map[string]mesh.Absence{"node1": {Phase: mesh.PhaseJoining}}
	for _, after := range []time.Duration{0, time.Minute} {
		in.Now = epoch.Add(after)
		if got := brief(tracker.Evaluate(*in)); got != "complete" {
			t.Errorf("after %v: %s", after, got)
		}
	}
}
