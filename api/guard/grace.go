package guard

import "time"

const (
	// maxGrace is enough for a handshake and a body between continents, and minGrace lets a flood drain at over 1,000
	// connections a second.
	maxGrace, minGrace = 2 * time.Second, 25 * time.Millisecond
	// An eviction takes one part in graceDecay away, and an agent that authenticates gives graceStep back.
	graceDecay, graceStep = 16, 100 * time.Millisecond
	// graceMemory is how long after the last eviction a grace is whole again.
	graceMemory = 5 * time.Second
)

// slotGrace is how long a stalled connection keeps its slot in any case. A burst of slow agents looks like a flood
// until they finish their requests, so it begins at maxGrace, and only connections that have exceeded it shorten it.
type slotGrace struct {
	left      time.Duration
	shortened time.Time
}

func (g *slotGrace) isWhole(now time.Time) bool { return now.Sub(g.shortened) > graceMemory }

func (g *slotGrace) at(now time.Time) time.Duration {
	if g.isWhole(now) {
		return maxGrace
	}
	return g.left
}

func (g *slotGrace) shorten(now time.Time) {
	g.left, g.shortened = max(minGrace, g.at(now)-g.at(now)/graceDecay), now
}

func (g *slotGrace) lengthen() { g.left = min(maxGrace, g.left+graceStep) }
