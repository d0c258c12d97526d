package engine

import (
	"slices"
	"time"

	"netchecker/internal/beat"
	"netchecker/probe"
)

// A calm engine sends the regular probes of a whole second on the beat, reads their answers, and sleeps. After a sign
// of trouble it spreads them over the second instead, since only that shows when an outage begins and how long it lasts.
const (
	// alertLosses is how many lost probes within a second are a sign of trouble. Fewer are stray losses.
	alertLosses = 3
	// alertTime is how long the probes stay spread after trouble of the engine's own. It covers the longest period at
	// which the diagnosis takes short outages for one fault.
	alertTime = 5 * time.Minute
	// usualLate is the share of replies that may be late on a busy network.
	usualLate = 0.01
	// beatBytes bounds the probes of a beat and their replies. Each node receives about as many, and that must fit the
	// buffer of a small switch port.
	beatBytes = 32 << 10
)

// pacer decides when the regular probes leave.
type pacer struct {
	// fitsBeat says that the regular probes of a second are few enough to leave at once.
	fitsBeat bool
	// planned is when the targets last changed. New ones get a full-size probe only after they have answered a small one.
	planned time.Duration
	// nextBeat is 0 before the first step.
	nextBeat time.Duration
	// isAhead says that all regular probes up to the next beat have left.
	isAhead    bool
	alertUntil time.Duration
	// losses are the times of the last ones, the oldest first.
	losses [alertLosses - 1]time.Duration
	// late counts the late replies beyond usualLate, and timed is how many round trips are measured in a second.
	late, timed float64
}

// planBeat follows a change of the targets or their periods.
func (e *Engine) planBeat(now time.Duration) {
	p, probes := &e.pacer, 0.0
	p.timed = 0
	for _, t := range e.order {
		for _, k := range probe.AllKinds() {
			period := e.period(t, k)
			if t.probes[k].off || period == 0 {
				continue
			}
			probes += 1 / period.Seconds()
			if k == e.DecisiveKind() {
				p.timed += 1 / period.Seconds()
			}
		}
	}
	p.fitsBeat = probes <= float64(e.spend.perTick()) && e.regularTraffic() <= beatBytes
	p.planned = now
	p.isAhead = false
}

// IsCalm reports whether the engine has had no sign of trouble lately: no more lost or late probes than stray ones,
// no lag, and no warning or request. Changed signals when that ends.
func (e *Engine) IsCalm() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.isCalm()
}

func (e *Engine) isCalm() bool { return e.now.Mono >= e.pacer.alertUntil }

// alert spreads the regular probes for a while.
func (e *Engine) alert(while time.Duration) {
	if e.isCalm() {
		e.dirty = true
		e.pacer.isAhead = false
		for k := range e.rounds { // or a path would wait up to two seconds for its next probe
			e.rounds[k].dropLead(e.now.Mono)
		}
	}
	e.pacer.alertUntil = max(e.pacer.alertUntil, e.now.Mono+while)
}

// noteLoss counts a probe that has just failed or become overdue. Many networks block ping on purpose.
func (e *Engine) noteLoss(p *pending) {
	if p.kind == probe.ICMP {
		return
	}
	losses := &e.pacer.losses
	if e.isWithin(time.Second, losses[0]) {
		e.alert(alertTime)
	}
	copy(losses[:], losses[1:])
	losses[len(losses)-1] = e.now.Mono
}

// noteRoundTrip counts a regular one. A single stall makes the replies of one beat late, so it takes more than these.
func (e *Engine) noteRoundTrip(isLate bool) {
	p := &e.pacer
	if !isLate {
		p.late = max(p.late-usualLate, 0)
		return
	}
	p.late++
	if p.late > 1.5*p.timed {
		p.late = p.timed
		e.alert(alertTime)
	}
}

// followBeat returns how far ahead this step sends regular probes: up to the next beat if it is on the beat of a calm
// engine, and otherwise not at all.
func (e *Engine) followBeat() (ahead time.Duration) {
	p := &e.pacer
	if e.now.Mono < p.nextBeat {
		return 0
	}
	_, until := beat.Around(e.now.Wall + int64(probe.Tick)) // the two clocks need not agree that this beat has come
	next := e.now.Mono + probe.Tick + until
	for k := range e.rounds {
		if p.nextBeat != 0 && e.rounds[k].period == beat.Period { // it takes one beat, whatever the length of that
			e.rounds[k].start += next - p.nextBeat - beat.Period
		}
	}
	p.nextBeat = next
	p.isAhead = p.fitsBeat && e.isCalm() && e.now.Mono-p.planned > 2*probe.LeastPeriod
	if !p.isAhead {
		return 0
	}
	return next - e.now.Mono - 1
}

// pause returns the time from this step to the next.
func (e *Engine) pause() time.Duration {
	untilBeat := e.pacer.nextBeat - e.now.Mono
	switch {
	case e.isConfirming():
		return probe.Tick
	case !e.pacer.isAhead || e.tracer.isActive():
		return min(beat.UntilStep(e.now.Wall+int64(gapSlack), 2*probe.Tick)+gapSlack, untilBeat)
	case e.awaitsAnswers():
		return min(beat.UntilStep(e.now.Wall+int64(gapSlack), probe.Tick)+gapSlack, untilBeat)
	}
	return untilBeat
}

// isConfirming reports whether probes beyond the regular ones may be due in the next tick.
func (e *Engine) isConfirming() bool {
	isWaiting := func(h queued) bool { return h.k != probe.ICMP || !e.isBlockedPing(h.t) }
	return len(e.search) > 0 || e.inbox.hasDue() || slices.ContainsFunc(e.confirmations.queue, isWaiting)
}

// awaitsAnswers reports whether a probe is under way, other than a ping that is overdue.
func (e *Engine) awaitsAnswers() bool {
	return e.pend.newest(func(p *pending) bool { return p.kind != probe.ICMP || p.flags&pendingSuspect == 0 }) != nil
}

// wake asks for a step soon, after another goroutine has given the engine work.
func (e *Engine) wake() {
	if e.cfg.Wake != nil {
		e.cfg.Wake()
	}
}
