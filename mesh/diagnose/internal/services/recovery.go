package services

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/services/loss"
	"netchecker/probe"
)

var unobserved = [probe.States]int{probe.Unknown: 1}

// States counts the states of what an open finding rests on; none if that was removed.
func (e *Evaluator) States(open inhibit.Open) [probe.States]int {
	if open.Cause == causes.NodePortUnreachable {
		return e.nodePortStates(open)
	}
	if open.Extent.Loss >= 1 {
		return e.faults.States(open)
	}
	open.WarmUp = inhibit.Startup // a few good probes do not rule out a loss
	states := e.faults.States(open)
	if states != [probe.States]int{} && !e.countsAllowRepair(open) {
		return unobserved
	}
	return states
}

// nodePortStates goes by the node, since its witnesses change when others join or leave.
func (e *Evaluator) nodePortStates(open inhibit.Open) [probe.States]int {
	verdicts := e.history.verdicts
	switch {
	case e.history.port == 0 && e.Now.Sub(open.Restored) >= inhibit.Startup:
		return [probe.States]int{}
	case !slices.ContainsFunc(open.Nodes, func(node string) bool { return verdicts[node] != portObscured }):
		return e.faults.States(open)
	}
	states := open.CountNodes(open.Nodes, func(node string) bool {
		return verdicts[node] == portWorks || verdicts[node] == portLocalOnly
	})
	if states[probe.Unknown] > 0 {
		return unobserved
	}
	return states
}

// countsAllowRepair reports whether enough probes were answered to rule out the loss of a finding, or its agents count
// none. A light loss leaves their states ok.
func (e *Evaluator) countsAllowRepair(open inhibit.Open) bool {
	// pathsLater is how much later than those of a service the counts of paths may show the same loss.
	const pathsLater = time.Minute
	isAffected, isCounted := map[finding.ResultID]bool{}, false
	for _, id := range open.AllAlike(e.View) {
		isAffected[id] = true
		if s := e.faults.ResultOf(id); s != nil && s.Counts.Sent > 0 {
			isCounted = true
		}
	}
	c := &e.history.counts
	recount := loss.Recount{Share: open.Extent.Loss, Harmless: harmlessShare(e.Tolerance.Loss)}
	for _, p := range e.known {
		for _, r := range p.reports {
			if !isAffected[e.idOf(r)] {
				continue
			}
			series, service := c.series[p.target], c.services[p.Service]
			if service != nil && r.agent < len(series) && c.runs[r.agent].Key == e.View.Agent(r.agent).Key {
				recount.Add(service, &series[r.agent])
			}
		}
	}
	wasFirstSign := recount.IsHidden() && e.faults.HasLossBefore(open.Since.Add(pathsLater))
	return !isCounted || wasFirstSign || recount.ShowsRepair()
}
