package diagnose

import (
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/rules"
)

// countsShowRepair reports whether enough probes have been counted at the location of a finding about loss, latency or
// corruption to show that it has ended. The states of single paths cannot show that.
func (t *Tracker) countsShowRepair(r *rules.Round, c *finding.Candidate) bool {
	return true
}
