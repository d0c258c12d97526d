package probe

import (
	"cmp"
	"maps"
)

// DefaultToleratedLoss is the share of packets that a normal network may lose in each direction.
const DefaultToleratedLoss = 0.0005

// MaxToleratedLoss is the highest share that can be tolerated. Beyond it, paths lose runs of probes by chance.
const MaxToleratedLoss = 0.05

// Tolerance has the shares of packets that may be lost in each direction. A path tolerates the higher share of its two
// ends. The zero value is the default.
type Tolerance struct {
	// Zones has the shares of single zones, by name. It is never changed.
	Zones map[string]float64
	// Loss applies to all other nodes; 0 for DefaultToleratedLoss.
	Loss float64
}

// Of returns the share for the nodes of a zone.
func (t Tolerance) Of(zone string) float64 {
	return min(cmp.Or(max(t.Zones[zone], 0), max(t.Loss, 0), DefaultToleratedLoss), MaxToleratedLoss)
}

// SetToleratedLoss is SetTolerance with one share for all zones.
func (e *Engine) SetToleratedLoss(share float64) { e.SetTolerance(Tolerance{Loss: share}, "") }

// SetTolerance sets the loss that degrades no path, for an agent in a zone.
func (e *Engine) SetTolerance(t Tolerance, zone string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if t.Loss == e.tolerance.Loss && maps.Equal(t.Zones, e.tolerance.Zones) && zone == e.zoneName {
		return
	}
	e.tolerance, e.zoneName = t, zone
	e.planLossTests()
}

// planLossTests fits the test of each path to its tolerated loss and to the mesh, in which each target has as many
// paths as this agent.
func (e *Engine) planLossTests() {
	paths := float64(len(e.order)) * float64(len(e.order)+1)
	meshRate := paths / max(e.periods[e.DecisiveKind()], LeastPeriod).Seconds()
	own, tests := e.tolerance.Of(e.zoneName), map[float64]*lossTest{}
	e.tolerated = 0
	for _, t := range e.order {
		share := max(own, e.tolerance.Of(t.ZoneName))
		test := tests[share]
		if test == nil {
			test = new(newLossTest(share, meshRate))
			tests[share] = test
		}
		for k := range t.probes {
			t.probes[k].win.test = test
		}
		e.tolerated += share / float64(len(e.order))
	}
}
