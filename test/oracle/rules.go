package oracle

import (
	"slices"
	"strings"
)

// reporter records that a finding breaks a rule.
type reporter func(rule, format string, args ...any)

// alarm: nothing is reported while no probe has been disturbed, except for information on the damage and for gray
// damage. Without damage, lost packets alone are the background.
func (t *Trial) alarm(f *Finding, report reporter) {
	hasReason := t.probes.wasBad
	if len(t.Damage) > 0 {
		hasReason = len(t.probes.disturbed) > 0 || f.isAdvisory() || t.hasGray()
	}
	if !hasReason {
		report("alarm", "nothing is broken")
	}
}

// place: a finding blames only nodes that the damage involves, or reports a service that runs on one.
func (t *Trial) place(f *Finding, report reporter) {
	if len(t.Damage) == 0 || f.Kind == "unexplained" && f.Location.Scope == "cluster" || t.isOutage(f) {
		return
	}
	if !t.isPlaced(f, t.isInvolved) {
		report("place", "blames %s %v, culprit %q", f.Location.Scope, f.Location.Nodes, f.Location.Culprit)
	}
}

// isPlaced reports whether a finding points at involved nodes.
func (t *Trial) isPlaced(f *Finding, isInvolved func(node string) bool) bool {
	l := f.Location
	if l.Culprit != "" && !isInvolved(l.Culprit) {
		return false
	}
	count := func(nodes []string) int { return len(nodes) - len(slices.DeleteFunc(slices.Clone(nodes), isInvolved)) }
	switch l.Scope {
	case "cluster":
		return 2*count(t.Nodes) > len(t.Nodes)
	case "node", "agent":
		return l.Culprit != "" || len(l.Nodes) > 0 && count(l.Nodes) == len(l.Nodes)
	}
	return count(l.Nodes) > 0 // a pair or a split has a healthy side
}

// locates reports whether a finding gives the place of a damage. A server that is cut off can only report that.
func (t *Trial) locates(d *Damage, f *Finding) bool {
	if d.Gray != nil {
		return t.isExactlyAt(d, f)
	}
	if f.Location.Scope == "cluster" && t.isOutage(f) {
		return f.Kind == "server_unreachable" && d.involves(t.Server) || t.hostsService(d) && !t.brokePath()
	}
	// One finding may join two damages.
	return t.isPlaced(f, d.involves) || len(t.Damage) > 1 && slices.ContainsFunc(f.Location.Nodes, d.involves)
}

// brokePath reports whether a path between agents is broken, not only a service.
func (t *Trial) brokePath() bool {
	return slices.ContainsFunc(t.broken, func(one Selector) bool { return one.Path != Service })
}

// isOutage reports whether a finding states no more than that a service fails whose pod runs on a damaged node. Any
// node can observe that.
func (t *Trial) isOutage(f *Finding) bool {
	host := t.Server
	switch f.Kind {
	case "dns_failing":
		host = t.DNS
	case "service_broken", "server_unreachable", "agent_unhealthy":
	default:
		return false
	}
	isDown := slices.Contains([]string{"dns_server_down", "server_down", "service_down"}, f.Cause)
	return (f.Cause == "" || isDown || isSymptom(f.Cause)) &&
		slices.ContainsFunc(t.Damage, func(d Damage) bool { return d.involves(host) })
}

// isSymptom reports whether a cause only restates what probes show. Any damage can have it.
func isSymptom(cause string) bool {
	return cause == "not_reporting" || cause == "node_port_unreachable" || cause == "dns_queries_lost"
}

// cause: the finding's cause is one of the damage, and a concluded cause lies at a hop where the damage acts.
func (t *Trial) cause(f *Finding, report reporter) {
	if len(t.Damage) == 0 || t.isOutage(f) {
		return
	}
	allowed := func(cause string) []Damage {
		return slices.DeleteFunc(slices.Clone(t.Damage), func(d Damage) bool { return !d.allows(cause) })
	}
	if f.Cause != "" && !isSymptom(f.Cause) && len(allowed(f.Cause)) == 0 {
		report("cause", "names %s", f.Cause)
		return
	}
	for _, c := range f.Claims {
		if c.Grade != "concluded" || isSymptom(c.Cause) {
			continue
		}
		nodes := t.nodesIn(c.Node)
		if len(nodes) == 0 {
			nodes = t.Nodes
		}
		liesIn := func(d Damage) bool {
			return slices.ContainsFunc(c.Hops, func(hop string) bool { return d.actsAt(hop, nodes...) }) ||
				len(c.Hops) == 0 && slices.ContainsFunc(nodes, d.involves)
		}
		if !slices.ContainsFunc(allowed(c.Cause), liesIn) {
			report("cause", "concludes %s at %q %v", c.Cause, c.Node, c.Hops)
		}
	}
}

// bracket: the hops marked as lost include one at which the damage acts, and not all of those are cleared.
func (t *Trial) bracket(f *Finding, report reporter) {
	var lost []string
	var damaged, cleared int
	isBracketed := false
	for _, h := range f.Walk {
		acts := slices.ContainsFunc(t.Damage, func(d Damage) bool { return d.actsAt(h.Name, t.nodesIn(h.Node)...) })
		if h.Packet == "lost" {
			lost, isBracketed = append(lost, h.Name+" at "+h.Node), isBracketed || acts
		}
		if acts {
			damaged++
		}
		if acts && clears(f, &h) {
			cleared++
		}
	}
	switch {
	case len(lost) > 0 && !isBracketed:
		report("bracket", "puts the loss at %s", strings.Join(lost, ", "))
	case damaged > 0 && cleared == damaged:
		report("cleared", "clears every damaged hop")
	}
}

// seen: after each hop beyond which the lost packets were seen, there is one at which the damage acts.
func (t *Trial) seen(f *Finding, report reporter) {
	acts := func(h Hop) bool {
		return slices.ContainsFunc(t.Damage, func(d Damage) bool { return d.actsAt(h.Name, t.nodesIn(h.Node)...) })
	}
	for i, h := range f.Walk {
		if h.Packet == "seen" && !slices.ContainsFunc(f.Walk[i+1:], acts) {
			report("seen", "sees the lost packets beyond %s at %s", h.Name, h.Node)
		}
	}
}

// remediation: fixes name an involved node if they name any, and none once a cause in the fabric is concluded.
func (t *Trial) remediation(f *Finding, report reporter) {
	nodes := f.nodesToFix()
	if len(t.Damage) == 0 || len(nodes) == 0 || t.isOutage(f) {
		return
	}
	isConcluded := slices.ContainsFunc(f.Claims, func(c Claim) bool {
		return c.Grade == "concluded" && len(c.Hops) > 0
	})
	isOnNode := func(d Damage) bool {
		return !slices.Equal(d.Hops, []string{Fabric}) || !isConcluded
	}
	isNamed := func(d Damage) bool { return isOnNode(d) && slices.ContainsFunc(nodes, d.involves) }
	if !slices.ContainsFunc(t.Damage, isNamed) {
		report("remediation", "sends the operator to %v", nodes)
	}
}

// clears reports whether a finding states that the lost packets are not lost at a hop.
func clears(f *Finding, h *Hop) bool {
	return h.Packet == "seen" || h.Packet == "not_reached" ||
		slices.ContainsFunc(f.Claims, func(c Claim) bool { return c.Passes && slices.Contains(c.Hops, h.Name) })
}

// paths: what a claim says of paths is what their probes show.
func (t *Trial) paths(f *Finding, report reporter) {
	for _, c := range f.Claims {
		if c.Grade != "observed" || len(c.Paths) == 0 {
			continue
		}
		switch failing := t.probes.failing(c.Paths); {
		case c.Passes && failing != nil:
			report("cleared", "calls %v healthy, but %v fails", c.Paths, failing[0])
		case c.Passes && !t.probes.worked(c.Paths):
			report("cleared", "calls %v healthy, none of which is known to work", c.Paths)
		case !c.Passes && !t.probes.wasDisturbed(c.Paths) && !t.hasGray(): // late and corrupt probes are ok
			report("value", "calls %v bad, none of which is", c.Paths)
		}
	}
}

// observation is a value that a finding quotes.
type observation struct{ node, subject, value string }

// observed: the values of claims and hops are those of the kernel.
func (t *Trial) observed(f *Finding, report reporter) {
	var list []observation
	for _, c := range f.Claims {
		if c.Grade == "observed" {
			list = append(list, observation{c.Node, c.Subject, c.Value})
		}
	}
	for _, h := range f.Walk {
		list = append(list, observation{h.Node, h.Fact, h.Value})
	}
	for _, o := range list {
		if !t.isTrue(o) {
			report("value", "%s: %s: %s is not what the kernel has", o.node, o.subject, o.value)
		}
	}
}

// isTrue compares a value with the kernel when it first appears. A value that cannot be compared counts as true.
func (t *Trial) isTrue(o observation) bool {
	if isTrue, isKnown := t.values[o]; isKnown {
		return isTrue
	}
	subject, inPod := strings.CutSuffix(o.subject, " in the pod")
	holds, nodes := comparison(subject, o.value), t.nodesIn(o.node)
	if holds == nil || len(nodes) == 0 || t.Kernel == nil {
		return true
	}
	if t.values == nil {
		t.values = map[observation]bool{}
	}
	t.values[o] = !slices.ContainsFunc(nodes, func(node string) bool { return !holds(t.Kernel(node, inPod)) })
	return t.values[o]
}
