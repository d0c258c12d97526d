package track

import (
	"time"

	"netchecker/mesh/diagnose/accept"
)

// pendingExtent debounces the changes of an extent, which decides whether a finding stays accepted.
type pendingExtent struct {
	larger, smaller timer
	// leastLoss is that of the rounds for which the extent has been larger.
	leastLoss float64
}

// growthHold outlasts a chance run of lost probes.
const growthHold = 5 * time.Second

// follow publishes another extent once it has lasted.
func (p *pendingExtent) follow(published, x *accept.Extent, now time.Time) {
	isLarger := !published.Includes(x)
	largerFor := p.larger.observe(isLarger, now)
	smallerFor := p.smaller.observe(!isLarger && !x.Includes(published), now)
	if largerFor == 0 || x.Loss < p.leastLoss {
		p.leastLoss = x.Loss
	}
	if largerFor >= growthHold || smallerFor >= TextHold {
		*published = *x
		published.Loss = p.leastLoss
		*p = pendingExtent{}
	}
}
