package diagnose

import (
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/probe"
)

// sampleResults counts the states of what a finding about a service, an application check or a link's speed rests on.
// It counts none if that has been removed.
func (r *recovery) sampleResults(c *finding.Candidate) (states [probe.States]int) {
	open := inhibit.Open{Candidate: c, HasLeft: func(node string) bool { return r.hasLeft(node, c) }}
	switch {
	case c.Key.Topic == finding.LinkSpeed:
		if r.Now.Sub(c.Restored) < inhibit.Startup || !r.tracker.speeds.IsRepaired(c) {
			return unobserved
		}
		states[probe.OK]++
	case r.checks == nil, r.tracker.comesAndGoes(c):
		return unobserved
	case c.Key.Topic == finding.Check:
		states = r.tracker.checks.States(r.checks, open)
	default:
		states = r.checks.Services.States(open)
	}
	// After a restart, the probes that succeed have their results first.
	if states[probe.Unknown] > states[probe.OK]+states[probe.Degraded]+states[probe.Failing] {
		return unobserved
	}
	return states
}
