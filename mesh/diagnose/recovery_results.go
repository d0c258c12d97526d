package diagnose

import (
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/probe"
)

// sampleResults counts the states of what a finding about a service, an application check or a link's speed rests on.
// It counts none if that has been removed.
func (t *Tracker) sampleResults(r *rules.Round, c *finding.Candidate) [probe.States]int {
	return t.faults.States(c)
}
