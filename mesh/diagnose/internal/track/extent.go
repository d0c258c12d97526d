package track

import (
	"time"

	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/finding"
)

// followExtent publishes the extent of a candidate and the nodes that it has reached, which decide whether the finding
// stays accepted.
func (a *alert) followExtent(c *finding.Candidate, now time.Time) {
	nodes := a.AllNodes()
	isLarger := !a.Extent.Includes(&c.Extent) || len(nodes) > 0 && !finding.Subset(c.Location.Nodes, nodes)
	isSmaller := !isLarger && (!c.Extent.Includes(&a.Extent) || len(c.Location.Nodes) < len(nodes))
	if a.larger.IsEmpty() || isLarger && c.Extent.Loss < a.leastLoss {
		a.leastLoss = c.Extent.Loss
	}
	hasGrown := a.larger.Observe(isLarger, now, debounce.Medium) >= growthHold
	hasShrunk := a.smaller.Observe(isSmaller && !a.isStopped(now), now, debounce.Fast) >= TextHold
	if hasGrown || hasShrunk {
		a.Extent = c.Extent
		a.Extent.Loss = min(c.Extent.Loss, a.leastLoss)
		a.ReachedNodes = c.Location.Nodes
		a.larger.Reset()
		a.smaller.Reset()
	}
}
