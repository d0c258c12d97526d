package service

import (
	"context"
	"errors"
	"time"

	"netchecker/probe"
)

// flow is a socket that stays open.
type flow interface {
	// exchange sends a request, unless one is unanswered, and waits for the answer.
	exchange(ctx context.Context) error
	Close() error
}

// The ways in which an exchange fails that may be the network's doing. After any other error, such as a peer that has
// closed the connection, an application would open another and carry on.
var (
	errStalled = errors.New("no answer")
	errReset   = errors.New("reset")
)

const (
	// stallsToBreak is how many exchanges in a row must stall, each while a new flow works. One lost segment, or a
	// short outage, is made up for sooner.
	stallsToBreak = 3
	// breakShown is how long a break is reported after the flow was replaced, so that every server hears of it.
	breakShown = 25 * time.Second
)

// holder keeps one flow in use, and compares it with a new one when it fails.
type holder struct {
	open     func(ctx context.Context) (flow, error)
	interval time.Duration
	// keepsBroken is how long a stalled flow is kept. Its packets keep a stale conntrack entry alive.
	keepsBroken time.Duration

	held   flow
	stalls int
	// broke is when the held flow was found broken, and broken the result to report until shownUntil.
	broke, shownUntil time.Time
	broken            Result
}

// check has a fixed interval, since idle timeouts would end a flow that is used more rarely.
func (h *holder) check(name, kind, address string) Check {
	return Check{name: name, kind: kind, address: address, interval: h.interval, isFixed: true, step: h.step,
		release: func() { h.replace(nil) }}
}

func (h *holder) step(ctx context.Context) (Result, time.Duration) {
	result := h.use(ctx)
	if time.Now().Before(h.shownUntil) {
		result = h.broken
	}
	if h.stalls > 0 {
		return result, retryInterval
	}
	return result, regular
}

func (h *holder) use(ctx context.Context) Result {
	var err error
	if h.held != nil {
		start := time.Now()
		if err = h.held.exchange(ctx); err == nil {
			h.stalls, h.broke = 0, time.Time{}
			return Result{State: probe.OK, RTT: time.Since(start)}
		}
	}
	fresh, freshErr := h.openWorking(ctx)
	switch {
	case freshErr != nil: // other probes report that
		h.replace(nil)
		return undecided("a new flow fails too")
	case isOtherServer(h.held, fresh): // the first one may have ended
		h.replace(fresh)
	case errors.Is(err, errStalled):
		h.stall(fresh)
	case errors.Is(err, errReset):
		h.noteBreak(probe.CodeReset, "reset, while a new connection works")
		h.replace(fresh)
	default:
		h.replace(fresh)
	}
	return Result{State: probe.OK}
}

func (h *holder) openWorking(ctx context.Context) (flow, error) {
	fresh, err := h.open(ctx)
	if err != nil {
		return nil, err
	}
	if err := fresh.exchange(ctx); err != nil {
		fresh.Close()
		return nil, err
	}
	return fresh, nil
}

// stall counts an exchange without an answer, while a fresh flow got one.
func (h *holder) stall(fresh flow) {
	if h.stalls++; h.stalls >= stallsToBreak {
		h.noteBreak(probe.CodeTimeout, "no answer, while a new flow works")
		if time.Since(h.broke) >= h.keepsBroken {
			h.replace(fresh)
			return
		}
	}
	fresh.Close()
}

func (h *holder) noteBreak(code probe.Code, detail string) {
	now := time.Now()
	if h.broke.IsZero() {
		h.broke = now
	}
	h.broken, h.shownUntil = Result{State: probe.Failing, Code: code, Detail: detail}, now.Add(breakShown)
}

// replace closes the held flow. next may be nil.
func (h *holder) replace(next flow) {
	if h.held != nil {
		h.held.Close()
	}
	h.held, h.stalls, h.broke = next, 0, time.Time{}
}
