package service

import (
	"hash/fnv"
	"time"

	"netchecker/internal/role"
	"netchecker/probe"
)

// Budget bounds the regular traffic of a Watch. A healthy target that it does not pay for is probed only at every
// second, fourth or later beat, and the agents of a mesh take turns. A loss there ends that for all who hear of it.
type Budget struct {
	// Reserved is in bytes per second; 0 means no limit. Spare is what an operator's own targets, and the cheap probes
	// of many built-in ones, may use besides.
	Reserved, Spare float64
	// Place is that of the agent among all, from 0 to below 1.
	Place float64
}

const (
	// recheckFor is how long a target is probed at every beat after a peer's warning. A partial loss shows by then.
	recheckFor = 10 * time.Second
	// longestTurn is the interval that is not doubled any more.
	longestTurn = 10 * time.Minute
)

// rotation is the part of a target or check in the budget.
type rotation struct {
	// id is the same at every agent.
	id        uint64
	isBuiltIn bool
	// weight is how many times more bytes it may take than others.
	weight float64
	// cost is the bytes of an answered probe; 0 before the first.
	cost int64
	// skips is how many beats it leaves out after each probe while it is healthy.
	skips int64
	// rechecked is until when it leaves out none.
	rechecked time.Time
	// hasLost is set from a loss until peers are warned of it.
	hasLost bool
}

// newRotation favours the probes of a packet or two, which notice a fault first. Of these it favours the ones that test
// the agent's own node, which no other agent can.
func newRotation(t Target) rotation {
	h := fnv.New64a()
	h.Write([]byte(t.Name + " " + t.Address))
	class := role.Of(role.Target{Name: t.Name, Kind: t.Kind, Address: t.Address})
	r := rotation{id: h.Sum64(), isBuiltIn: class.IsBuiltIn, weight: 1}
	if t.Kind == probe.ServiceDNSUDP || t.Kind == probe.ServiceTCP || t.Kind == probe.ServiceICMP {
		if r.weight = 16; class.Role == role.Endpoint {
			r.weight = 2
		}
	}
	return r
}

// SetBudget changes the budget from now on.
func (w *Watch) SetBudget(b Budget) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if b != w.budget {
		w.budget = b
		w.planRotation()
		notify(w.kick)
	}
}

// noteCost plans anew if probes cost clearly more or less than was assumed.
func (w *Watch) noteCost(r *rotation, bytes int64) {
	if 8*max(bytes-r.cost, r.cost-bytes) > r.cost {
		r.cost = bytes
		w.planRotation()
	}
}

// planRotation gives the application checks up to a third of the budget. The expensive built-in probes get what these
// and the cheap ones leave of the reserved bytes, or half of the reserved bytes.
func (w *Watch) planRotation() {
	var checks, targets, expensive []load
	for _, c := range w.checks {
		if c.skips = 0; c.cost > 0 {
			checks = append(checks, c.load())
		}
	}
	left := w.budget.Reserved
	for _, t := range w.targets {
		l := w.loadOf(t)
		targets = append(targets, l)
		if t.skips = 0; t.isBuiltIn && t.weight == 1 {
			expensive = append(expensive, l)
		} else if t.isBuiltIn {
			left -= l.rate()
		}
	}
	if w.budget.Reserved > 0 {
		all := w.budget.Reserved + w.budget.Spare
		taken := min(fit(checks, all/3), all/3) // fixed checks must not starve the targets of a tiny budget
		fit(expensive, max(left-taken, w.budget.Reserved/2))
		fit(targets, all-taken)
	}
}

// load is the regular traffic of a healthy target or check.
type load struct {
	*rotation
	interval time.Duration
	isFixed  bool
}

// loadOf fixes the intervals of time servers and the services of others, which diagnosis relies on.
func (w *Watch) loadOf(t *target) load {
	return load{&t.rotation, w.intervalOf(t), t.isNTP() || probe.IsOutside(t.Name)}
}

func (c *watchedCheck) load() load { return load{&c.rotation, c.interval, c.isFixed} }

// turn returns the interval as the budget has stretched it.
func (l load) turn() time.Duration { return l.interval * time.Duration(l.skips+1) }

// rate returns bytes per second.
func (l load) rate() float64 { return float64(l.cost) / l.turn().Seconds() }

// fit doubles the interval of the load that takes the most for its weight, until all fit into so many bytes a second.
// It returns how many they take then.
func fit(loads []load, budget float64) float64 {
	for {
		var costliest *rotation
		var total, most float64
		for _, l := range loads {
			rate := l.rate()
			if total += rate; rate/l.weight > most && !l.isFixed && l.turn() < longestTurn {
				costliest, most = l.rotation, rate/l.weight
			}
		}
		if total <= budget || costliest == nil {
			return total
		}
		costliest.skips = 2*costliest.skips + 1
	}
}

// rotates reports whether the target leaves out beats now.
func (t *target) rotates(now time.Time) bool {
	return t.skips > 0 && t.state == probe.OK && t.outcomes == 0 && !now.Before(t.rechecked)
}

// skipToTurn moves the next regular probe to the first beat that is this agent's. Clocks that disagree only make the
// gaps at the target uneven.
func (w *Watch) skipToTurn(t *target, now time.Time) {
	if !t.rotates(now) {
		return
	}
	interval, beats := w.intervalOf(t), t.skips+1
	own := int64(w.budget.Place*float64(beats)) + int64(t.id%uint64(beats))
	next := t.next.UnixNano() / int64(interval)
	t.next = t.next.Add(interval * time.Duration(((own-next)%beats+beats)%beats))
}

// escalate warns peers of new losses, and calls off the pause of targets that no longer rotate, or rotate faster.
func (w *Watch) escalate(now time.Time) {
	for _, t := range w.targets {
		if t.hasLost && t.skips > 0 && w.warn != nil {
			w.warn(t.id)
		}
		if t.hasLost = false; t.isNTP() {
			continue
		}
		longest := w.intervalOf(t)
		if t.rotates(now) {
			longest = w.loadOf(t).turn()
		}
		if t.next.Sub(now) > longest {
			t.next = now.Add(longest)
		}
	}
}

// hasten brings the next regular probe forward. All agents may do so at once, so each takes its place within a third of
// the interval.
func (w *Watch) hasten(t *target, now time.Time) {
	interval := w.intervalOf(t)
	soon := later(now.Add(time.Duration(w.budget.Place*float64(interval/3))), t.last.Add(interval))
	if soon.Before(t.next) {
		t.next = soon
	}
}

// Recheck takes a peer's warning, see Config.Warn. It ignores numbers that stand for no target that rotates here.
func (w *Watch) Recheck(about uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.targets {
		if t.id == about && t.skips > 0 {
			now := time.Now()
			if t.rotates(now) {
				w.hasten(t, now)
				notify(w.kick)
			}
			t.rechecked = now.Add(recheckFor)
		}
	}
}
