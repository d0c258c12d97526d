package diagnose

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/track"
	"netchecker/mesh/diagnose/locate"
)

// baselineFaults returns the faults during which the settings of some nodes are not known to work. An open finding
// is one even while it is not observed.
func baselineFaults(candidates []*finding.Candidate, alerts []track.Alert) (faults []nodestate.Fault) {
	isObserved := map[finding.Key]bool{}
	for _, c := range candidates {
		isObserved[c.Key] = true
	}
	candidates = slices.Clip(candidates)
	for i := range alerts {
		if a := &alerts[i]; a.Closed.IsZero() && !a.LastObserved.IsZero() && !isObserved[a.Key] {
			candidates = append(candidates, &a.Candidate)
		}
	}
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

// inheritedVerdicts has an entry for the ID of each open finding. It is nil unless that has just been restored.
func inheritedVerdicts(alerts []track.Alert) map[string]*nodestate.Verdict {
	// examined is how long a server takes to get the snapshots that a cause rests on.
	const examined = 20 * time.Second
	verdicts := map[string]*nodestate.Verdict{}
	for i := range alerts {
		switch a := &alerts[i]; {
		case !a.Closed.IsZero(), a.Class == locate.Fine, a.Change != track.Unchanged:
		case a.Restored.IsZero():
			verdicts[a.ID] = nil
		default:
			hadEvidence := a.Kind != causes.NodeDown && a.Kind != causes.AgentDown
			verdicts[a.ID] = &nodestate.Verdict{
				Class: a.Class, Nodes: a.Location.Nodes, Cause: a.Cause,
				IsFinal: hadEvidence && a.Restored.Sub(a.Since) >= examined,
			}
		}
	}
	return verdicts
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
