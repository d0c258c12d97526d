package lifecycle

import (
	"time"

	"netchecker/mesh"
)

// This file bounds the time for which a machine may run without a network.

// followStartup sets when the network of a running node is due, and marks the node if Kubernetes still reports it as
// starting then. Such a node stays absent: its paths could show no more than that.
func (s *state) followStartup(o *observation, l Limits) {
	if s.Reason == reasonWoke && (o.hasBooted || !o.firstRuns.IsZero()) {
		s.begin(mesh.PhaseJoining, reasonBooted, o.now, l.Join)
		s.Excess = mesh.Unannounced
	}
	s.setDue(o, l)
	lacksNetwork := !o.isReady() && o.lacksPodAgent
	isDue := !s.due.IsZero() && !o.now.Before(s.due)
	isRunning := !o.Lost && !o.IsShuttingDown
	if isDue && lacksNetwork && isRunning && !o.hasFinding {
		s.Excess = mesh.NotStarted
	}
	if s.Excess == mesh.NotStarted && (lacksNetwork || o.isStopped) {
		s.awaitNetwork(o.now, l)
	}
}

func (s *state) setDue(o *observation, l Limits) {
	// A node whose clock was suspended may only have stalled, and then returns without a restart.
	isBack := !o.isStopped && (o.restarted.After(s.stopped) || s.tried > 0)
	switch {
	case s.Excess == mesh.NotStarted:
	case s.Reason == reasonNew && o.NotReady:
		s.due = notAfter(s.due, s.limit)
	case s.Reason == reasonNew, s.Reason == reasonBooted, o.hasBooted, isBack:
		s.booted = notAfter(s.booted, o.now)
		s.due = notAfter(s.due, notAfter(o.now.Add(max(l.boot()-s.tried, l.Settle)), s.limit))
	case o.Lost:
		s.suspendDue(o.now, l)
	}
}

// started returns since when an absent node has needed a network; zero if it has not run yet.
func (s *state) started() time.Time {
	if s.Reason == reasonNew {
		return s.Since
	}
	return s.booted
}

// networkDue returns the deadline of a node that has started, also while it is off again.
func (s *state) networkDue(now time.Time, l Limits) time.Time {
	if s.due.IsZero() && s.tried > 0 {
		return now.Add(l.boot() - s.tried)
	}
	return notAfter(s.due, s.limit)
}

// suspendDue stops the clock while a node is off again, since an update may take two reboots. It does so only once,
// or a node that keeps rebooting would have all of its maintenance.
func (s *state) suspendDue(now time.Time, l Limits) {
	if !s.due.IsZero() && s.Reason != reasonNew && s.tried == 0 {
		s.tried = l.boot() - s.due.Sub(now)
		s.due = time.Time{}
	}
}

// awaitNetwork gives a node that has not started the usual time to settle once it does.
func (s *state) awaitNetwork(now time.Time, l Limits) {
	s.Excess = mesh.NotStarted
	s.limit = now.Add(startLimit + l.Settle)
	s.due = s.limit
	s.up, s.settled = time.Time{}, time.Time{}
}
