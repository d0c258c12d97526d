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

// rotation is a target's part in the budget.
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

// noteCost plans anew if a target's probes cost clearly more or less than was assumed.
func (w *Watch) noteCost(t *target, bytes int64) {
	if 8*max(bytes-t.cost, t.cost-bytes) > t.cost {
		t.cost = bytes
		w.planRotation()
	}
}

// planRotation gives the expensive built-in probes what the cheap ones leave of the reserved bytes, or half of these.
func (w *Watch) planRotation() {
	var expensive []*target
	left := w.budget.Reserved
	for _, t := range w.targets {
		if t.skips = 0; t.isBuiltIn && t.weight == 1 {
			expensive = append(expensive, t)
		} else if t.isBuiltIn {
			left -= w.rateOf(t)
		}
	}
	if w.budget.Reserved > 0 {
		w.fit(expensive, max(left, w.budget.Reserved/2))
		w.fit(w.targets, w.budget.Reserved+w.budget.Spare)
	}
}

// rateOf returns the bytes per second of a target while it is healthy.
func (w *Watch) rateOf(t *target) float64 { return float64(t.cost) / w.turnOf(t).Seconds() }

// turnOf returns the interval of a target while it is healthy.
func (w *Watch) turnOf(t *target) time.Duration { return w.intervalOf(t) * time.Duration(t.skips+1) }

// fit doubles the interval of the target that takes the most for its weight, until all fit into so many bytes a second.
// Time servers and the services of others keep theirs, which diagnosis relies on.
func (w *Watch) fit(targets []*target, budget float64) {
	for {
		var costliest *target
		var total, most float64
		for _, t := range targets {
			rate := w.rateOf(t)
			isFixed := t.isNTP() || probe.IsOutside(t.Name) || w.turnOf(t) >= longestTurn
			if total += rate; rate/t.weight > most && !isFixed {
				costliest, most = t, rate/t.weight
			}
		}
		if total <= budget || costliest == nil {
			return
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
			longest = w.turnOf(t)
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
