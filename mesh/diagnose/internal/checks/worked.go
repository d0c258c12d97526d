package checks

import (
	"cmp"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/learnt"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/probe"
)

// What has worked on a node. The bits are stored: append only.
const (
	upstreamWorked uint32 = 1 << iota
	lookupWorked
	// brokenPodWorked is set while the node has a defective pod that an agent has seen without the defect.
	brokenPodWorked
)

// workedBits has the checks that conclude nothing until they have worked.
var workedBits = map[string]uint32{probe.CheckUpstream: upstreamWorked, probe.CheckLookup: lookupWorked}

// Norms is what has worked before. Its JSON is a stored format.
type Norms struct {
	Nodes          learnt.Stored `json:"nodes,omitempty"`
	StaleAddresses learnt.Stored `json:"stale_addresses,omitempty"`
	CanaryAnswered bool          `json:"canary_answered,omitempty"`
	PolicyAdmitted bool          `json:"policy_admitted,omitempty"`
	// PodsUntunnelled keeps the check of a common port running through a restart of the server.
	PodsUntunnelled bool `json:"pods_untunnelled,omitempty"`
}

// Norms returns a copy of them.
func (h *History) Norms() Norms {
	return Norms{
		Nodes: h.worked.Save(), StaleAddresses: h.stale.Save(),
		CanaryAnswered: h.HasCanaryAnswered, PolicyAdmitted: h.policy.hasAdmitted,
		PodsUntunnelled: h.tunnel.answer == nodestate.No,
	}
}

// Restore adds the norms of another server.
func (h *History) Restore(n Norms, now time.Time) {
	h.worked.Restore(n.Nodes, learnt.Union, now)
	h.stale.Restore(n.StaleAddresses, func(own, stored uint32) uint32 { return cmp.Or(own, stored) }, now)
	h.HasCanaryAnswered = h.HasCanaryAnswered || n.CanaryAnswered
	h.policy.hasAdmitted = h.policy.hasAdmitted || n.PolicyAdmitted
	if n.PodsUntunnelled {
		h.tunnel.answer = cmp.Or(h.tunnel.answer, nodestate.No)
	}
}

// Untested returns the checks of a canary that a policy may deny on purpose, since they have never worked.
func (h *History) Untested(c *mesh.Canary) (checks []string) {
	if !h.HasCanaryAnswered {
		checks = append(checks, probe.CheckCanaryPod, probe.CheckCanaryService)
	}
	if !h.policy.hasAdmitted || c == nil || c.Policy != mesh.PolicyEnforced {
		checks = append(checks, probe.CheckCanaryPolicy)
	}
	return checks
}

// Learn records what works on each node, and sets Undecided.
func (h *History) Learn(r *rules.Round) {
	h.Undecided = map[mesh.Key][]string{}
	var id learnt.ID
	var replaced time.Time
	for i := range r.View.Len() {
		agent := r.View.Agent(i).Key
		if i == 0 || agent.Node != r.View.Agent(i-1).Node {
			id, replaced = idOfNode(r, agent.Node), r.Standings.TimesAt(i).Replaced
		}
		worked := h.worked.Get(id)
		_, reported := r.View.Reported(i)
		if row, _ := r.View.RowOf(i); row != nil && reported.After(replaced) {
			for k := range row.Checks {
				s := &row.Checks[k]
				worked = workedAfter(worked, s)
				if s.State == probe.Unknown && worked&workedBits[s.Name] != 0 {
					h.Undecided[agent] = append(h.Undecided[agent], s.Name)
				}
			}
		}
		h.worked.Set(id, worked, r.Now)
	}
	h.worked.Expire(r.Now)
	h.stale.Expire(r.Now)
}

func idOfNode(r *rules.Round, node string) learnt.ID {
	return learnt.IDOf(node, r.Standings.MachineOf(node))
}

// workedAfter returns the bits of a node after one of its results.
func workedAfter(worked uint32, s *probe.Service) uint32 {
	switch {
	case s.Name == probe.CheckLocalPods && s.HasWorked:
		return worked | brokenPodWorked
	case s.Name == probe.CheckLocalPods && s.State == probe.OK && s.Age >= podsWarmUp:
		return worked &^ brokenPodWorked
	case s.State == probe.OK, s.Name == probe.CheckUpstream && s.State == probe.Failing: // else it would be undecided
		return worked | workedBits[s.Name]
	}
	return worked
}
