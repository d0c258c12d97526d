package service

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"netchecker/probe"
)

// watchedCheck is a check with its schedule and its last conclusion. The Watch's mutex guards it.
type watchedCheck struct {
	Check
	rotation
	next time.Time
	// cancel is nil unless a step is under way.
	cancel context.CancelFunc
	result Result
	since  time.Time
}

// stop ends a step that is under way, which calls stop again, or else releases the check's sockets.
func (c *watchedCheck) stop() {
	if c.cancel != nil {
		c.cancel()
	} else if c.release != nil {
		c.release()
	}
}

// SetChecks replaces the application checks. Those that stay keep their sockets and results.
func (w *Watch) SetChecks(checks []Check) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := make([]*watchedCheck, len(checks))
	for i, check := range checks {
		if at := slices.IndexFunc(w.checks, func(c *watchedCheck) bool { return c.is(&check) }); at >= 0 {
			next[i] = w.checks[at]
			continue
		}
		first := time.Now().Add(rand.N(check.interval/4 + 1))
		next[i] = &watchedCheck{Check: check, rotation: rotation{weight: 1}, next: first}
	}
	if slices.Equal(w.checks, next) {
		return
	}
	for _, c := range w.checks {
		if !slices.Contains(next, c) {
			c.stop()
		}
	}
	w.checks = next
	w.planRotation()
	notify(w.kick)
}

// SetWorked names the checks that a server has seen work on this node. Their failures count, and they do not back off.
func (w *Watch) SetWorked(names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.checks {
		if c.hasWorked == nil || !slices.Contains(names, c.name) {
			continue
		}
		c.hasWorked.Store(true)
		if c.result.Code == probe.CodeOff && time.Until(c.next) > c.interval {
			c.next = time.Now().Add(rand.N(c.interval/4 + 1))
			notify(w.kick)
		}
	}
}

// launchChecks starts the steps that are due, and brings w.wake forward to the next one. They do not count against
// Width, which dead targets may fill.
func (w *Watch) launchChecks(ctx context.Context, now time.Time) {
	for _, c := range w.checks {
		switch {
		case c.cancel != nil:
		case !c.next.After(now):
			own, cancel := context.WithCancel(ctx)
			c.cancel = cancel
			w.steps.Go(func() {
				defer cancel()
				w.runStep(own, c)
			})
		case c.next.Before(w.wake):
			w.wake = c.next
		}
	}
}

func (w *Watch) runStep(ctx context.Context, c *watchedCheck) {
	var f flight
	result, pause := c.step(f.follow(ctx))
	w.mu.Lock()
	defer w.mu.Unlock()
	c.cancel = nil
	if ctx.Err() != nil {
		c.stop()
		return
	}
	if pause == regular {
		w.noteCost(&c.rotation, f.bytes.Load())
		pause = c.load().turn()
	}
	now := time.Now()
	if result.State != c.result.State {
		c.since = now
	}
	if (result.State >= probe.Degraded) != (c.result.State >= probe.Degraded) {
		notify(w.checksChanged)
	}
	c.result, c.next = result, now.Add(pause)
	if c.next.Before(w.wake) {
		notify(w.kick)
	}
}

// releaseChecks closes the sockets of all checks. It keeps their results for the agent's last report.
func (w *Watch) releaseChecks() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.checks {
		c.stop()
	}
}

// ChecksChanged is signalled when an application check begins or ceases to fail.
func (w *Watch) ChecksChanged() <-chan struct{} { return w.checksChanged }

// CheckResults returns the last conclusion of each application check, in the order of SetChecks.
func (w *Watch) CheckResults() (list []probe.Service) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.checks {
		r := &c.result
		s := probe.Service{Name: c.name, Kind: c.kind, Address: c.address, Loss: probe.LossUnknown,
			State: r.State, Code: r.Code, Reason: r.Reason, HasWorked: r.HasWorked, RTT: r.RTT, Detail: r.Detail}
		if !c.since.IsZero() {
			s.Age = time.Since(c.since)
		}
		list = append(list, s)
	}
	return list
}
