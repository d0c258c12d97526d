package lifecycle

import (
	"time"

	"netchecker/mesh"
)

// wakeTime returns when a cluster that was off, together with its server, began to start; zero if it was not.
func (t *Tracker) wakeTime(now time.Time) time.Time {
	switch age := t.started.Sub(t.savedAt); {
	case now.Sub(t.started) >= wakeLimit, age < wakeLimit:
		return time.Time{}
	case !t.savedAt.IsZero() && age > savedLimit: // if the control plane was off too, the Nodes show nothing
		return t.started
	}
	var first time.Time
	lost, booted := 0, 0
	for _, n := range t.cluster.Nodes {
		switch {
		case n.Lost:
			lost++
		case now.Sub(n.ReadyChanged) < wakeLimit && now.Sub(n.Created) > t.limits.Join:
			booted++
			first = notAfter(first, n.ReadyChanged)
		}
	}
	if all := len(t.cluster.Nodes); lost == all || booted > 0 && 2*(lost+booted) > all {
		return notAfter(first, t.started)
	}
	return time.Time{}
}

// wake gives a node the time to boot, unless it was known to be down or has more time anyway.
func (s *state) wake(at time.Time) {
	hasMoreTime := s.Phase == mesh.PhaseStopped || s.Phase != mesh.PhaseServing && s.limit.After(at.Add(wakeLimit))
	if s.isOverdue || s.Excess != 0 || hasMoreTime {
		return
	}
	s.begin(mesh.PhaseJoining, reasonWoke, at, wakeLimit)
}
