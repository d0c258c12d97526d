package diagnose

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
)

// baselineFaults returns the faults during which the settings of some nodes are not known to work.
func baselineFaults(candidates []*finding.Candidate) (faults []nodestate.Fault) {
	for _, c := range candidates {
		if hidesBaseline(c) {
			faults = append(faults, nodestate.Fault{
				Key: c.Key.Hash(), Class: c.Class, Scope: c.Location.Scope, IsAccepted: c.Accepted != nil,
				Nodes: finding.SortedSet(slices.Concat(c.Location.Nodes, c.AtNodes)),
			})
		}
	}
	return faults
}

// hidesBaseline reports whether a candidate means that packets are lost, or that this cannot be ruled out. A fault
// that spares nearly all packets may last for days, and the settings of the nodes work meanwhile.
func hidesBaseline(c *finding.Candidate) bool {
	const light = 0.05
	if m := c.Measure; m != nil && (m.Effect != causes.Lost || m.Share < light) {
		return false
	}
	return c.Class < locate.ICMPOnly && c.Severity != causes.Info || c.Kind == causes.HighLatency ||
		slices.Contains([]causes.Cause{
			causes.SelfDoubt, causes.NotReporting, causes.SignatureRefused, causes.ServerDown,
		}, c.Cause)
}
