package checks

import (
	"slices"
	"strings"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/probe"
)

func podRule(cause causes.Cause, title, remediation, check string) rule {
	return rule{
		Kind: causes.PodRoutingBroken, Cause: cause, Eval: always(causes.Shown),
		For:   2 * time.Second,
		Title: title + " on {nodes}", Detail: "On {node}, {observed}. The agent's own pod has its routes.",
		Remediation: remediation, Check: "on {node}: " + check,
	}
}

// unroutedPod is only probable, since the node's tables do not show whether a link still has a pod.
func unroutedPod() rule {
	r := podRule(causes.RouteMissing, "A pod probably has no route",
		restoreRouting+" If no pod has that link any more, a deleted one has left it behind: delete the link.",
		"ip route; ip link")
	r.Eval = always(causes.Eliminated)
	return r
}

const restoreRouting = "Restart the CNI's agent or re-create the pod, then find what changed the routing."

var podRules = map[probe.Reason]rule{
	probe.ReasonUnrouted: unroutedPod(),
	probe.ReasonMisrouted: podRule(causes.RouteWrong, "The route to a pod is wrong", restoreRouting,
		"ip rule; ip route"),
	probe.ReasonDetached: podRule(causes.PodLinkDown, "A pod is detached",
		"Re-create the pod. Mark the links of pods as unmanaged in NetworkManager.", "ip link"),
	probe.ReasonRuleGone: podRule(causes.PolicyRuleMissing, "A pod's policy rule is missing", restoreRouting,
		"ip rule"),
	probe.ReasonTableEmpty: podRule(causes.RouteMissing, "A pod's route table is empty",
		"Restore the address and routes of the interface that this table serves, or restart the CNI's agent.",
		"ip -br addr; ip rule; ip route show table all"),
	probe.ReasonUplinkDown: podRule(causes.NICDown, "An interface of pods is down",
		"Check that interface and its attachment.", "ip -br link"),
	probe.ReasonConfined: podRule(causes.RouteWrong, "A pod has no way out", restoreRouting,
		"ip rule; ip route show table all; sysctl -ar 'rp_filter|forwarding'"),
}

// localPods returns one suspect for each defect that nodes find in the routing of their pods. What most nodes have had
// from the start is taken to be normal for the CNI.
func localPods(in *Input, h *History) (list []*suspect) {
	bad, all := in.failures(probe.CheckLocalPods, ofNode)
	defectOf := func(r result) probe.Reason { return r.Reason }
	isOld := func(r result) bool { return h.worked.Get(idOfNode(in.Round, r.node))&brokenPodWorked == 0 }
	for _, alike := range inhibit.GroupBy(bad, defectOf) {
		if len(alike) > 1 && 2*len(alike) > all {
			alike = slices.DeleteFunc(alike, isOld)
		}
		if len(alike) == 0 || podRules[alike[0].Reason].Kind == "" {
			continue
		}
		defect := alike[0].Reason.PodDefect()
		observed := strings.TrimPrefix(alike[0].Detail, defect.Describe("")) // the title names it
		s := suspectOf(podRules[alike[0].Reason], alike, all, func(r *result) causes.Fact {
			return r.fact("routing of the node's pods", "a way in and out")
		})
		if others := all - len(bad); others > 0 && len(alike) == 1 {
			observed += "; no pod on " + count(others, "other node") + " has such a defect"
		}
		s.subject, s.args["observed"] = string(defect), observed
		list = append(list, s)
	}
	return list
}
