package lifecycle

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
)

// checkBudget marks the absences of the cluster, a pool or a zone in which most nodes are absent.
func (t *Tracker) checkBudget(absences map[string]mesh.Absence, now time.Time) {
	if len(absences) < 2 {
		return
	}
	sizes, absent := map[group]int{}, map[group][]*node{}
	for _, n := range t.nodes {
		for _, g := range n.budgets() {
			sizes[g]++
			if n.Phase != mesh.PhaseServing {
				absent[g] = append(absent[g], n)
			}
		}
	}
	mark := func(nodes []*node, budget int, after time.Duration, excess mesh.Excess) {
		isOld := func(n *node) bool { return now.Sub(n.Since) >= after }
		if locate.Count(nodes, isOld) <= budget {
			return
		}
		for _, n := range nodes {
			a := absences[n.name]
			a.Excess = max(a.Excess, excess)
			absences[n.name] = a
		}
	}
	for g, nodes := range absent {
		// New nodes have a budget of their own, so that they neither use up nor widen that of the others.
		var joining, others, awaited []*node
		for _, n := range nodes {
			if n.Reason == reasonNew {
				joining = append(joining, n)
			} else {
				others = append(others, n)
			}
			if n.Phase == mesh.PhaseMaintenance || n.Phase == mesh.PhaseStopped { // scaling alerts nobody
				awaited = append(awaited, n)
			}
		}
		budget := g.budget(sizes[g] - len(joining))
		mark(joining, g.budget(sizes[g]), crowdLimit, mesh.TooMany)
		mark(others, budget, crowdLimit, mesh.TooMany)
		mark(awaited, budget, t.limits.Maintenance/3, mesh.TooManyForLong)
	}
}

// budget returns how many nodes of a group may be absent. An upgrade of a tiny pool or zone takes two at once.
func (g group) budget(size int) int {
	if g == (group{}) {
		return max(size/2, 1)
	}
	return max(size/2, 2)
}

// budgets returns the groups in which a node counts. Operators park whole pools, and autoscalers most of a cluster.
func (n *node) budgets() []group {
	switch {
	case !n.hasAgents(), n.Phase == mesh.PhaseGone, n.Reason == reasonScaledDown:
		return nil
	case n.Phase == mesh.PhaseStopped:
		return []group{{}}
	}
	return slices.Compact([]group{{pool: n.listed.Pool}, {}, {zone: n.listed.Zone}})
}
