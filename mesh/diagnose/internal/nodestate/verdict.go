package nodestate

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

// Verdict is what an earlier server concluded about a fault that is still open. It stands in for that server's
// baseline, which is too large for a checkpoint.
type Verdict struct {
	Class locate.Class
	// Nodes are sorted, and empty for the whole cluster.
	Nodes []string
	Cause causes.Cause
	// IsFinal is set if that server had the time to compare the nodes' settings.
	IsFinal bool
}

// Inherit takes the verdicts of all open findings by their IDs. nil keeps an earlier one.
func (b *Baseline) Inherit(open map[string]*Verdict) {
	verdicts := map[string]*Verdict{}
	for id, v := range open {
		if v == nil {
			v = b.verdicts[id]
		}
		if v != nil {
			verdicts[id] = v
		}
	}
	b.verdicts = verdicts
}

// WasBlamed reports whether an earlier server named a cause for the fault of some nodes; Either if none has judged it.
// A wide fault has no nodes.
func (b *Baseline) WasBlamed(cause causes.Cause, class locate.Class, nodes []string) Answer {
	answer := Either
	for _, v := range b.verdicts {
		isOther := func(node string) bool {
			_, isNamed := slices.BinarySearch(v.Nodes, node)
			return !isNamed
		}
		switch {
		case v.Class != class, slices.ContainsFunc(nodes, isOther):
		case v.Cause == cause:
			return Yes
		case v.IsFinal && (len(nodes) > 0 || len(v.Nodes) == 0):
			answer = No
		}
	}
	return answer
}
