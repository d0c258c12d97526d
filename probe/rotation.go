package probe

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
)

// rotation is the regular schedule of one kind where the traffic budget, and not the rate, sets its pace. The kind's
// round at the pace of the rate then probes only the targets that need it, see Engine.sendFast.
type rotation struct {
	round
	targets []*target
}

// The rotations of a kind.
const (
	nearby = iota // the own zone, and nodes without one
	distant
)

func (t *target) distance() int {
	if t.Zone == ZoneOther {
		return distant
	}
	return nearby
}

// planRotations sets the regular periods, given the fastest that the rate allows.
func (e *Engine) planRotations(fastest [Kinds]time.Duration, now time.Duration) {
	e.periods, e.rotates = fastest, [Kinds]bool{}
	if e.cfg.Budget == 0 {
		return
	}
	ring := e.ring()
	for _, k := range AllKinds() {
		var bytes [2]float64
		for _, t := range e.order {
			bytes[t.distance()] += t.cost(k)
		}
		share := shares[k] * float64(e.cfg.Budget)
		if k == TCP && e.cfg.Off[UDP] {
			share += (shares[UDP] + shares[MTU]) * float64(e.cfg.Budget)
		} else if k != UDP {
			share *= min(1, float64(len(e.order))/fullShareTargets)
		}
		var periods [2]time.Duration
		if fastest[k] > 0 {
			periods[nearby], periods[distant] = intervals(bytes[nearby], bytes[distant], share, fastest[k])
		}
		groups := ring
		if k == UDP && periods[nearby] > staggerFrom {
			groups, periods = e.stagger(), [2]time.Duration{roundUp(periods[nearby]), roundUp(periods[distant])}
		}
		e.periods[k], e.rotates[k] = periods[distant], periods[distant] > fastest[k]
		for d := range groups {
			r := &e.rotations[k][d]
			r.targets = groups[d]
			r.reset(periods[d], len(r.targets), now, float64(k)/Kinds)
		}
	}
}

// ring returns the targets by distance. All agents put identities on the same ring, and each starts behind its own.
// Agents that are at the same index therefore probe different targets, and every target is probed by one of them.
func (e *Engine) ring() [2][]*target {
	self := phase(0, e.cfg.Self)
	return e.sortedBy(func(t *target) uint64 { return phase(0, t.ID) - self })
}

// staggerFrom is the udp period above which the eight paths between two nodes are staggered.
const staggerFrom = 8 * time.Second

// stagger returns the targets by distance, in an order that spreads the eight paths between two nodes evenly over the
// period. Both nodes derive the same phase for the pair, and each path adds its own number of eighths.
func (e *Engine) stagger() [2][]*target {
	const eighth = 1 << 61
	var sibling uint64
	if i := slices.IndexFunc(e.order, func(t *target) bool { return t.Sibling == e.cfg.Self }); i >= 0 {
		sibling = e.order[i].ID
	}
	own := e.cfg.Self ^ sibling
	return e.sortedBy(func(t *target) uint64 {
		other := t.ID ^ t.Sibling
		at := phase(min(own, other), max(own, other))
		for bit, isSet := range [...]bool{e.cfg.Self < sibling, t.ID < t.Sibling, own < other} {
			if isSet {
				at += eighth << bit
			}
		}
		return at
	})
}

// roundUp rounds a period up by at most a sixteenth. Agents can only be in phase if their periods are equal, although
// their rosters and zones differ a little.
func roundUp(period time.Duration) time.Duration {
	step := time.Millisecond << max(bits.Len64(uint64(period/time.Millisecond))-5, 0)
	return (period + step - 1) / step * step
}

func (e *Engine) sortedBy(key func(*target) uint64) (groups [2][]*target) {
	for _, t := range e.order {
		groups[t.distance()] = append(groups[t.distance()], t)
	}
	for _, g := range groups {
		slices.SortStableFunc(g, func(a, b *target) int { return cmp.Compare(key(a), key(b)) })
	}
	return groups
}

// slew is the inverse of the largest part of a step by which align shifts a rotation.
const slew = 8

// align shifts the rotation a little towards the index that the wall clock gives, so that all agents come to be at the
// same one. It never skips a target, and clocks that disagree only make the gaps at a destination uneven.
func (r *rotation) align(k Kind, now Instant) {
	wanted := (time.Duration(now.Wall) + r.period/Kinds*time.Duration(k)) % r.period
	behind := (wanted - (now.Mono - r.start)) % r.period
	behind = (behind+r.period+r.period/2)%r.period - r.period/2
	limit := r.period / time.Duration(r.count) / slew
	r.start -= min(max(behind, -limit), limit)
}

// isLarge reports whether the tcp probe to target i is a large one. Choosing by the step, which all agents share,
// spaces the large probes at each destination evenly, and the two agents of a node alternate.
func (r *rotation) isLarge(i int, now Instant) bool {
	lap := int((now.Wall - int64(r.due(i))) / int64(r.period) % largeEvery)
	step := lap*(r.count|1) + i // an odd stride gives every path its turn
	if t := r.targets[i]; t.ID < t.Sibling {
		step += largeEvery / 2
	}
	return step%largeEvery == 0
}

// sendRound sends the probes of a kind that are due.
func (e *Engine) sendRound(k Kind) {
	if e.rotates[k] {
		e.sendRotation(k, &e.rotations[k][nearby])
		e.sendRotation(k, &e.rotations[k][distant])
	}
	for {
		i, due := e.rounds[k].peek(e.now.Mono)
		if !due {
			return
		}
		if t := e.order[i]; !t.probes[k].off && !e.spares(t, k) && !e.sendFast(t, k) {
			return
		}
		if e.rounds[k].advance(); k == e.DecisiveKind() {
			e.rounds[k].drift()
		}
	}
}

func (e *Engine) sendRotation(k Kind, r *rotation) {
	for {
		i, due := r.peek(e.now.Mono)
		if !due {
			return
		}
		flags := pendingRound | pendingRotation
		if k == TCP && r.isLarge(i, e.now) {
			flags |= pendingBig
		}
		if t := r.targets[i]; !t.probes[k].off && !e.spares(t, k) {
			if e.send(t, k, 0, flags) == overBudget {
				return
			}
			if k == TCP && flags&pendingBig == 0 && len(e.out.Packet) == bigBody { // because of a fault
				e.extra.charge(bigBody)
			}
		}
		if k != UDP || r.period > staggerFrom {
			r.align(k, e.now)
		}
		r.advance()
	}
}

// sendFast handles a target's turn in the round at the pace of the rate. It returns false if a probe is needed and
// the tick's budget is spent. A kind that rotates needs one while the path's state is unknown or under a recheck.
// Of the expensive kinds only a sample is probed for being unknown, or every start of an agent would cost 4 kB a peer.
func (e *Engine) sendFast(t *target, k Kind) bool {
	c, now := &t.probes[k], e.now.Mono
	isUnknown := c.win.state == Unknown && t.probes[UDP].win.code != CodeKeyMismatch || t.hasExpired(k, now)
	switch {
	case e.rotates[k] && k != UDP && c.forced > 0: // a confirmation is due
		return true
	case !e.rotates[k], isUnknown && (k == UDP || e.isSampled(t)), k == UDP && e.predatesTrouble(c):
		return e.send(t, k, 0, pendingRound) != overBudget
	case k == UDP, !t.isPeer, e.isAcceptedOutage(t), c.hot: // a course in doubt has its confirmations
		return true
	case now < t.watched && e.extra.allows(forSuspect):
		return e.send(t, k, 0, 0) != overBudget
	case now < e.rechecks.sweep && e.extra.allows(forSweep):
		return e.send(t, k, 0, 0) != overBudget
	}
	return true
}

// isSampled reports whether a target is among some askers that are always the same.
func (e *Engine) isSampled(t *target) bool {
	return phase(t.ID, e.cfg.Self)%uint64(len(e.order)) < askers
}

// period returns the regular interval of a kind for one target.
func (e *Engine) period(t *target, k Kind) time.Duration {
	if e.rotates[k] {
		return e.rotations[k][t.distance()].period
	}
	return e.periods[k]
}
