package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// phase is a part of the test. It lasts until play returns, and at least for the configured time.
type phase struct {
	name, about string
	// prepare, if set, is the beginning of play, before the server can be profiled.
	prepare, play func(*load, context.Context) error
	// isExtreme phases run only on request, and no target but that of false findings applies to them.
	isExtreme bool
}

// phases returns all phases in their order. The first starts the agents.
func phases() []phase {
	return []phase{
		{name: "start", about: "all agents start, and probe every path once", play: (*load).start},
		{name: "steady", about: "nothing is wrong", play: func(*load, context.Context) error { return nil }},
		{name: "lossy", about: "one node loses 1% of the packets to it", play: (*load).lose},
		{name: "restart", about: "the server is replaced", prepare: (*load).restart, play: (*load).refill},
		{name: "hasty", about: "agents send twice as often as they may", play: (*load).hasten, isExtreme: true},
		{name: "overload", about: "the server gets half of the CPU time that it needs", play: (*load).overload,
			isExtreme: true},
		{name: "living", about: "nodes reboot, leave and join", play: (*load).live},
		{name: "cut", about: "some nodes are cut off", play: (*load).cut},
		{name: "failover", about: "one of two servers is killed during a fault", play: (*load).failover},
		{name: "update", about: "agents are replaced", play: (*load).update},
		{name: "partition", about: "two halves are apart, and both report", play: (*load).partition},
	}
}

func (p phase) fits(cfg *config) bool {
	switch p.name {
	case "failover":
		return cfg.servers == 2
	case "living":
		return cfg.auth == "kubernetes"
	}
	return true
}

// choosePhases returns the first phase and those that cfg names. No names mean all usual ones.
func choosePhases(cfg *config) ([]phase, error) {
	names := cfg.phases
	var known []string
	var chosen []phase
	for i, p := range phases() {
		if !p.fits(cfg) {
			continue
		}
		known = append(known, p.name)
		if i == 0 || slices.Contains(names, p.name) || len(names) == 0 && !p.isExtreme {
			chosen = append(chosen, p)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("-phases %q: want some of %s; failover needs -servers 2, living -auth kubernetes",
				name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

const (
	// startRate is how many agents start in a second: fewer than a server enrols.
	startRate = 200
	// updateRate is how many agents are replaced in a second. By default, kube-controller-manager makes 20 requests a
	// second for all DaemonSets, and a replacement takes two.
	updateRate = 10
)

func (l *load) start(ctx context.Context) error {
	l.isStarting.Store(true)
	defer l.isStarting.Store(false)
	l.deploy(ctx, 0, l.columns(), startRate)
	l.awaitTurn(ctx, "matrix complete after the first turn")
	l.awaitUsualPace(ctx)
	return nil
}

// awaitUsualPace keeps the updates with which throttled agents catch up out of the next phase.
func (l *load) awaitUsualPace(ctx context.Context) {
	const catchingUp = 30 * time.Second // the slowest interval, and then a usual one
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < patience; sleep(ctx, pollEvery) {
		if last := l.throttled.Load(); last == nil || time.Since(*last) > catchingUp {
			return
		}
	}
}

func (l *load) restart(ctx context.Context) error {
	l.servers[0].stop(syscall.SIGTERM)
	l.stopped = time.Now()
	return l.servers[0].start(ctx)
}

func (l *load) refill(ctx context.Context) error {
	l.awaitComplete(ctx, completeAfterRestart, l.stopped)
	sleep(ctx, l.cfg.length) // the agents' evidence follows, and the pace returns to normal
	return nil
}

func (l *load) hasten(ctx context.Context) error {
	l.isHasty.Store(true)
	sleep(ctx, l.cfg.length)
	l.isHasty.Store(false)
	l.awaitComplete(ctx, "matrix complete after the haste", time.Now())
	return nil
}

func (l *load) overload(ctx context.Context) error {
	cores := l.results[len(l.results)-1].cores
	if at := slices.IndexFunc(l.results, func(r result) bool { return r.name == "steady" }); at >= 0 {
		cores = l.results[at].cores
	}
	if err := l.servers[0].limit(ctx, cores/2, l.cfg.length); err != nil {
		return err
	}
	l.awaitComplete(ctx, "matrix complete after the overload", time.Now())
	return nil
}

func (l *load) update(ctx context.Context) error {
	seconds := int(l.cfg.length / time.Second)
	count := min(updateRate*seconds, l.columns())
	l.deploy(ctx, 0, count, (count+seconds-1)/seconds)
	return nil
}

func (l *load) lose(ctx context.Context) error {
	l.breakNetwork(ctx, lightLoss, lossNamed)
	before := l.judges[0].findings()
	sleep(ctx, l.cfg.length/2)
	if now := l.judges[0].findings(); !slices.Equal(now, before) || len(now) > 1 {
		l.fail("the findings were %v, and then %v: want one that stays", before, now)
	}
	l.repair(ctx, lossClosed)
	return nil
}

func (l *load) cut(ctx context.Context) error {
	began := l.breakNetwork(ctx, cutOff, cutNamed)
	sleep(ctx, time.Until(began.Add(l.cfg.length/2)))
	l.repair(ctx, closed)
	return nil
}

func (l *load) partition(ctx context.Context) error {
	began := l.breakNetwork(ctx, partition, partitionNamed)
	sleep(ctx, time.Until(began.Add(l.cfg.length)))
	l.repair(ctx, closed)
	return nil
}

// failover kills the second server while both name a fault. The first must keep the same findings open, and the second
// must find the fault again when it is back.
func (l *load) failover(ctx context.Context) error {
	l.breakNetwork(ctx, cutOff, "named by both servers")
	sleep(ctx, l.cfg.length/2) // findings of single nodes may still be merged
	before := l.judges[0].findings()
	l.servers[1].stop(syscall.SIGKILL)
	for killed := time.Now(); time.Since(killed) < l.cfg.length && ctx.Err() == nil; sleep(ctx, pollEvery) {
		if now := l.judges[0].findings(); !slices.Equal(now, before) {
			l.fail("the findings were %v, and %v after the other server was killed", before, now)
			break
		}
	}
	l.judges[1].expect(l.apart(cutOff), cutOff)
	if err := l.servers[1].start(ctx); err != nil {
		return err
	}
	isNamed := func() bool { return l.judges[1].findings() != nil }
	l.await(ctx, "named again by the restarted server", time.Now(), isNamed)
	l.repair(ctx, closed)
	return nil
}

// breakNetwork begins a fault, and waits until all servers have named it. It returns when the fault began.
func (l *load) breakNetwork(ctx context.Context, f fault, event string) time.Time {
	for _, j := range l.judges {
		j.expect(l.apart(f), f)
	}
	began := time.Now()
	l.fault.Store(&f)
	l.await(ctx, event, began, func() bool {
		return !slices.ContainsFunc(l.judges, func(j *judge) bool { return j.findings() == nil })
	})
	return began
}

// repair ends the fault, and waits until its findings have closed. One that opens later is false.
func (l *load) repair(ctx context.Context, event string) {
	began := time.Now()
	l.fault.Store(&noFault)
	l.await(ctx, event, began, func() bool {
		return !slices.ContainsFunc(l.judges, func(j *judge) bool { return !j.isQuietSince(began) })
	})
	for _, j := range l.judges {
		j.expect(nil, noFault)
	}
}

const (
	// patience is how long the test waits for what must come.
	patience  = 2 * time.Minute
	pollEvery = 50 * time.Millisecond
)

// await waits for an event, and records how long after a moment it came.
func (l *load) await(ctx context.Context, name string, since time.Time, hasCome func() bool) {
	for !hasCome() {
		if time.Since(since) > patience || ctx.Err() != nil {
			m := cmp.Or(l.matrix.Load(), &matrixCounts{})
			l.fail("not within %v: %s; %d paths are ok, %d degraded, %d failing, %d unknown", patience, name,
				m.ok, m.degraded, m.failing, m.unknown)
			return
		}
		sleep(ctx, pollEvery)
	}
	l.current.events = append(l.current.events, event{name, time.Since(since)})
}

// awaitMatrix waits until the first server's counts meet a condition.
func (l *load) awaitMatrix(ctx context.Context, name string, since time.Time, holds func(*matrixCounts) bool) {
	l.await(ctx, name, since, func() bool {
		m := l.matrix.Load()
		return m != nil && m.asked.After(since) && holds(m)
	})
}

// awaitComplete waits until the first server has all paths ok.
func (l *load) awaitComplete(ctx context.Context, name string, since time.Time) {
	l.awaitMatrix(ctx, name, since, func(m *matrixCounts) bool { return m.ok == l.columns()*(l.columns()-1) })
}

// awaitTurn is awaitComplete after the time in which an agent probes every path once.
func (l *load) awaitTurn(ctx context.Context, name string) {
	sleep(ctx, l.references[majority].last.Load().head.Turn)
	l.awaitComplete(ctx, name, time.Now())
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
