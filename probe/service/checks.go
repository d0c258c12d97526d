package service

import (
	"context"
	"sync/atomic"
	"time"

	"netchecker/probe"
)

// Check imitates something that applications do. Unlike a Target, it keeps sockets or a memory between its probes, and
// draws its own conclusion. A Watch runs it.
type Check struct {
	name, kind, address string
	// variant tells apart checks with the same name and address.
	variant string
	// interval is the regular pause between steps. The first step comes at a random time within a quarter of it.
	interval time.Duration
	// isFixed keeps the budget from stretching the interval. The check's traffic still counts.
	isFixed bool
	step    step
	// hasWorked is nil unless the check concludes nothing before that. The check sets it, and so does Watch.SetWorked.
	hasWorked *atomic.Bool
	// release, which may be nil, closes its sockets after the last step. It may be called twice.
	release func()
}

// step probes once. It returns the check's present conclusion, and the pause before the next step.
type step func(ctx context.Context) (Result, time.Duration)

const (
	// regular is the pause that stands for the check's interval, and never that of a check which is complete.
	regular, never time.Duration = -1, 100 * 365 * 24 * time.Hour
	// retryInterval is the usual pause of a check that is not ok.
	retryInterval = 5 * time.Second
)

func (c *Check) is(other *Check) bool {
	return c.name == other.name && c.address == other.address && c.variant == other.variant
}

// Local returns a check that sends nothing. look returns a conclusion, and how long to wait before the next call.
func Local(name, kind string, look func(ctx context.Context) (Result, time.Duration)) Check {
	return Check{name: name, kind: kind, step: look}
}

// confirming concludes from a bad result only if the next one, a second later, is bad too. A timeout takes four in a
// row: on a normal network, some agent of a large mesh loses two lookups in a row every few minutes.
func confirming(interval time.Duration, try func(context.Context) Result) step {
	const timeoutsInARow = 4
	var concluded Result
	bad := 0
	return func(ctx context.Context) (Result, time.Duration) {
		result := try(ctx)
		if result.State < probe.Degraded {
			bad, concluded = 0, result
			return concluded, regular
		}
		switch bad++; {
		case result.late() && bad < timeoutsInARow:
			return concluded, burstGap
		case bad == 1:
			return concluded, time.Second
		}
		concluded = result
		return concluded, max(retryInterval, interval/2)
	}
}

// onceWorking turns the failures before the first answer into undecided results.
func onceWorking(hasWorked *atomic.Bool, try func(context.Context) Result) func(context.Context) Result {
	return func(ctx context.Context) Result {
		result := try(ctx)
		switch {
		case hasWorked.Load():
			return result
		case result.State == probe.OK, result.State == probe.Degraded:
			hasWorked.Store(true)
			return Result{State: probe.OK, RTT: result.RTT}
		}
		return undecided("has never worked: " + result.Detail)
	}
}

// backingOff doubles the pause, up to an hour, until a check has its first conclusion.
func backingOff(hasConcluded *atomic.Bool, wait time.Duration, next step) step {
	return func(ctx context.Context) (Result, time.Duration) {
		result, pause := next(ctx)
		if result.State != probe.Unknown {
			hasConcluded.Store(true)
		}
		if !hasConcluded.Load() && pause == regular {
			pause, wait = wait, min(2*wait, time.Hour)
		}
		return result, pause
	}
}

// undecided is the result of a check that cannot conclude anything.
func undecided(why string) Result {
	return Result{State: probe.Unknown, Code: probe.CodeOff, Detail: shorten(why)}
}
