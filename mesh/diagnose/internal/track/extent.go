package track

import (
	"time"

	"netchecker/mesh/diagnose/internal/finding"
)

// pendingExtent debounces the changes of a finding's extent and of the nodes that it has reached, which decide whether
// it stays accepted. Unlike a new diagnosis, they need not be the same from round to round.
type pendingExtent struct {
	// growth adds up the time for which the fault has been larger. It falls at half that pace, so that a further fault
	// that comes and goes counts too.
	growth time.Duration
	// leastLoss is that of those rounds.
	leastLoss float64
	smaller   timer
}

// growthHold outlasts a chance run of lost probes.
const growthHold = 5 * time.Second

// follow publishes the extent of a candidate once it has lasted. passed is the time since the last round.
func (p *pendingExtent) follow(published, c *finding.Candidate, now time.Time, passed time.Duration) {
	nodes := published.AllNodes()
	isLarger := !published.Extent.Includes(&c.Extent) || len(nodes) > 0 && !finding.Subset(c.Location.Nodes, nodes)
	isSmaller := !isLarger && (!c.Extent.Includes(&published.Extent) || len(c.Location.Nodes) < len(nodes))
	if p.growth == 0 || isLarger && c.Extent.Loss < p.leastLoss {
		p.leastLoss = c.Extent.Loss
	}
	if isLarger {
		p.growth += passed
	} else {
		p.growth = max(p.growth-passed/2, 0)
	}
	if p.smaller.observe(isSmaller, now) >= TextHold || p.growth > growthHold {
		published.Extent, published.ReachedNodes = c.Extent, c.Location.Nodes
		published.Extent.Loss = min(c.Extent.Loss, p.leastLoss)
		*p = pendingExtent{}
	}
}
