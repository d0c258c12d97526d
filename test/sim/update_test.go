package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

// maxUnavailable is the percentage of the chart's DaemonSets, which their controller rounds up.
const maxUnavailable = 51

// updateAgents replaces the agents of some nodes as both DaemonSets do. The other nodes are dead, and count as
// unavailable. A new pod takes the time pull to start.
func (o *onCall) updateAgents(nodes []int, pull time.Duration) {
	const lameDuck, readiness = 10 * time.Second, 4 * time.Second
	dead := o.Nodes() - len(nodes)
	atOnce := (o.Nodes()*maxUnavailable+99)/100 - dead
	for batch := range slices.Chunk(nodes, atOnce) {
		for _, node := range batch {
			for network := range mesh.Network(mesh.Networks) {
				p := o.Place(node, network)
				o.DeletePod(p)
				o.Leave(o.Agent(p))
				o.After(lameDuck+pull, func() {
					if err := o.Start(p, 0); err != nil {
						o.t.Error(err)
					}
				})
			}
		}
		o.pass(lameDuck + pull + readiness)
	}
}

func nodesFrom(first, end int) (nodes []int) {
	for node := first; node < end; node++ {
		nodes = append(nodes, node)
	}
	return nodes
}

// forEachUpdate runs a test for small and large clusters, with images that are present or slow to pull.
func forEachUpdate(t *testing.T, test func(o *onCall, pull time.Duration)) {
	for _, size := range []int{2, 3, 10, 60} {
		for _, pull := range []time.Duration{time.Second, 45 * time.Second} {
			t.Run(fmt.Sprintf("%d_nodes/%v", size, pull), func(t *testing.T) {
				if size > 10 {
					long.Only(t)
				}
				t.Parallel()
				test(living(t, Config{Nodes: size}), pull)
			})
		}
	}
}

func TestUpdate_OfHalfTheAgentsRaisesNoAlarm(t *testing.T) {
	forEachUpdate(t, func(o *onCall, pull time.Duration) {
		o.After(6*time.Second, o.RestartServer)
		o.updateAgents(nodesFrom(0, o.Nodes()), pull)
		o.pass(time.Minute)
		o.wantVerdict(probe.OK)
		if faults := o.samples[probe.Degraded] + o.samples[probe.Failing]; faults > 0 {
			o.t.Errorf("the verdict was a fault in %d samples", faults)
		}
	})
}

func TestUpdate_BesideADeadNodeKeepsItsOneFinding(t *testing.T) {
	forEachUpdate(t, func(o *onCall, pull time.Duration) {
		dead := o.Nodes() - 1
		o.PowerOff(dead, false)
		o.wantNamed(2*time.Minute, dead)
		o.pass(time.Minute)
		id := o.found[0].ID
		o.updateAgents(nodesFrom(0, dead), pull)
		o.pass(time.Minute)
		if len(o.found) != 1 || o.found[0].ID != id {
			o.t.Errorf("want only the finding %s, got %+v", id, o.found)
		}
	})
}
