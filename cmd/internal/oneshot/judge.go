package oneshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"netchecker/api/client"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
)

// judge turns an observation into checks. Each check starts from the states that agents report. A finding then replaces
// the check that it belongs to, since it names the cause.
func (m *meshState) judge() []Check {
	if 2*len(m.silent) > len(m.agents) {
		// The server takes the few agents that it knows for a healthy mesh, and blames the services that they miss.
		m.Findings = slices.DeleteFunc(m.Findings, func(f diagnose.Finding) bool {
			return f.Kind == causes.DNSFailing || f.Kind == causes.ServiceBroken
		})
	}
	faults, excused := m.faults()
	checks := []Check{
		m.checkReports(),
		m.checkPaths(checkPodNetwork, excused, "pod-to-pod", "host-to-pod", "pod-to-host"),
		m.checkPaths(checkHostNetwork, excused, "host-to-host"),
		m.checkMTU(),
		m.checkService(checkDNS, isClusterDNS),
		m.checkService(checkClusterIP, named("server-vip")),
		m.checkService(checkAPIServer, named("apiserver")),
		m.checkNodePorts(),
		m.proxy,
		m.checkCoverage(),
	}
	for i := range checks {
		if len(faults) > 0 && checks[i].Status == Failed { // probably a consequence, so no cause will follow
			checks[i].patience = steadyTime
		}
	}
	for _, f := range faults { // the worst comes first
		name := checkOf(f, checks)
		c := &checks[slices.IndexFunc(checks, func(c Check) bool { return c.Name == name })]
		if c.isDiagnosed {
			c.Message += " " + f.Summary
			continue
		}
		*c = failed(name, cmp.Or(string(f.Cause), string(f.Kind)), f.Summary).after(steadyTime)
		c.isDiagnosed, c.rank = true, slices.Index(faults, f)
		c.mayBeRevised = !f.Settled
	}
	return checks
}

// faults separates the findings that fail the test from those that are excused.
func (m *meshState) faults() (list, excused []*diagnose.Finding) {
	for i := range m.Findings {
		f := &m.Findings[i]
		blamed := f.Location.Blamed()
		isSettled := func(node string) bool { return !m.nodes.inTransit[node] }
		if f.Severity == causes.Info || len(blamed) > 0 && !slices.ContainsFunc(blamed, isSettled) {
			excused = append(excused, f)
		} else {
			list = append(list, f)
		}
	}
	return list, excused
}

// checkOf returns the name of the check that a finding belongs to.
func checkOf(f *diagnose.Finding, checks []Check) string {
	fails := func(name string) bool {
		return slices.ContainsFunc(checks, func(c Check) bool { return c.Name == name && c.Status == Failed })
	}
	switch f.Kind {
	case causes.MTUBlackhole, causes.MTUMismatch:
		return checkMTU
	case causes.DNSFailing:
		return checkDNS
	case causes.AgentDown, causes.AgentUnhealthy, causes.ServerUnreachable:
		return checkReports
	case causes.ServiceBroken:
		if f.Cause == causes.NodePortUnreachable {
			return checkNodePorts
		}
		if fails(checkAPIServer) && !fails(checkClusterIP) {
			return checkAPIServer
		}
		return checkClusterIP
	}
	if f.Location.Network == "host" {
		return checkHostNetwork
	}
	return checkPodNetwork
}

func (m *meshState) checkReports() Check {
	if len(m.silent) == 0 {
		return passed(checkReports, "Results arrive from "+count(len(m.agents), "agent")+".")
	}
	text := fmt.Sprintf("No results arrive from %d of %s, on %s, although their pods run. They reach the server "+
		"neither directly nor through other agents: check the pod network, and cluster-wide network policies.",
		len(m.silent), count(len(m.agents), "agent"), nodesOf(m.silent))
	return failed(checkReports, string(causes.NotReporting), text).after(silenceTime)
}

// explained returns the number of bad paths of the findings that concern one of the kinds of path.
func explained(findings []*diagnose.Finding, kinds []string) (paths int) {
	for _, f := range findings {
		if slices.ContainsFunc(f.Paths, func(s diagnose.Selector) bool { return slices.Contains(kinds, s.Path) }) {
			paths += f.Explains
		}
	}
	return paths
}

func (m *meshState) checkPaths(name string, excused []*diagnose.Finding, kinds ...string) Check {
	var sum client.Counts
	for _, kind := range kinds {
		sum = addCounts(sum, m.Paths[kind])
	}
	switch {
	case name == checkHostNetwork && m.hostRefusal != "":
		return skipped(name, sentence("not tested, because no pod may use the host network: "+m.hostRefusal))
	case sum.Failing+sum.Degraded > explained(excused, kinds):
		return failed(name, causeUndiagnosed, fmt.Sprintf("Of %s, %d are failing and %d degraded.",
			count(sum.Total, "path"), sum.Failing, sum.Degraded))
	case sum.Total == 0 && len(m.nodes.ready) == 1 && name == checkHostNetwork:
		return skipped(name, "Not tested: it takes two nodes.")
	case sum.Total == 0:
		return waiting(name, "No path is known: it takes two agents.")
	case sum.OK == 0 || sum.Unknown > 0 && !m.expectsUnknown():
		return waiting(name, fmt.Sprintf("%d of %s have no result.", sum.Unknown, count(sum.Total, "path")))
	case sum.OK < sum.Total:
		return passed(name, fmt.Sprintf("%d of %d paths work over %s; the others concern nodes that are left out.",
			sum.OK, sum.Total, m.probes.families()))
	}
	return passed(name, fmt.Sprintf("All %d paths work over %s.", sum.Total, m.probes.families()))
}

// expectsUnknown reports whether the mesh may have agents that need not report.
func (m *meshState) expectsUnknown() bool {
	return len(m.silent) == 0 && m.probes.pending == 0 && len(m.nodes.inTransit)+len(m.nodes.notReady) > 0
}

func (m *meshState) checkMTU() Check {
	p := &m.probes
	paths := count(p.total(), "path")
	if p.isSample {
		paths += fmt.Sprintf(" from the first %d nodes", maxSources)
	}
	switch {
	case p.tooBig > 0:
		return failed(checkMTU, causeUndiagnosed,
			fmt.Sprintf("Only small packets pass on %d of %s.", p.tooBig, paths))
	case p.pending > 0:
		return waiting(checkMTU,
			fmt.Sprintf("%d of %s await their full-size or TCP probe.", p.pending, paths)).after(forever)
	case p.passed == 0:
		return waiting(checkMTU, "No path works that could be tested.")
	case p.dead > 0:
		return passed(checkMTU, fmt.Sprintf("Full-size packets pass on %d of %s; the others lose small ones too.",
			p.passed, paths))
	}
	for i := range m.Findings { // where path MTU discovery works, the probes shrink and pass
		if f := &m.Findings[i]; f.Kind == causes.MTUMismatch && f.Severity == causes.Info {
			return passed(checkMTU, "Large packets pass on all "+paths+". "+f.Summary)
		}
	}
	return passed(checkMTU, "Full-size packets pass on all "+paths+".")
}

// isClusterDNS leaves out a resolver beside the cluster's DNS, which need not know the cluster's names.
func isClusterDNS(s *service) bool {
	return strings.HasPrefix(s.Kind, "dns-") && !strings.HasPrefix(s.Name, "resolv.conf")
}

func named(prefix string) func(*service) bool {
	return func(s *service) bool { return strings.HasPrefix(s.Name, prefix) }
}

func (m *meshState) checkService(name string, belongs func(*service) bool) Check {
	var sum client.Counts
	var nodes []string
	example, fewest, unlisted := "", len(m.agents), 0
	for i := range m.Services {
		s := &m.Services[i]
		if !belongs(s) {
			continue
		}
		sum, fewest = addCounts(sum, addCounts(s.Pod, s.Host)), min(fewest, s.Pod.OK+s.Host.OK)
		unlisted += s.Pod.Failing + s.Pod.Degraded + s.Host.Failing + s.Host.Degraded - len(s.Problems)
		for _, p := range s.Problems {
			if !m.nodes.inTransit[p.Node] && !slices.Contains(nodes, p.Node) {
				nodes = append(nodes, p.Node)
				example = cmp.Or(example, p.Address+": "+cmp.Or(p.Detail, p.Error, p.State))
			}
		}
	}
	switch {
	case len(nodes) > 0:
		return failed(name, causeUndiagnosed, fmt.Sprintf("It fails from %s (%s).", enumerate(nodes), example))
	case unlisted > 0: // nodes that join or leave fill the server's list of problems
		return waiting(name, "It fails for more agents than the server lists.")
	case sum.OK == 0 || sum.Unknown > 0 && !m.expectsUnknown():
		return waiting(name, "Not every agent has a result for it.")
	}
	return passed(name, "It answers "+count(fewest, "agent")+".")
}

func (m *meshState) checkNodePorts() Check {
	ports := m.Coverage.NodePorts
	switch {
	case m.hostRefusal != "":
		return skipped(checkNodePorts, "Not tested: it takes agents in the host network.")
	case ports == nil || ports.State == coverage.NodePortsPending:
		return waiting(checkNodePorts, "Not every NodePort has a result.")
	case ports.State == coverage.NodePortsChecked:
		return passed(checkNodePorts, ports.Summary)
	}
	return skipped(checkNodePorts, ports.Summary)
}

// checkCoverage passes on the server's own account of what it cannot see.
func (m *meshState) checkCoverage() Check {
	var gaps []string
	for _, g := range m.Coverage.Gaps {
		if g.Blocking {
			return unknown(checkCoverage, causeCoverageGap, g.Summary).after(steadyTime)
		}
		if g.Kind != mesh.GapProbe { // ICMP is usually off in the host network, and no check needs it
			gaps = append(gaps, g.Summary)
		}
	}
	if m.Coverage.State != coverage.Complete {
		return waiting(checkCoverage, "Not all networks and DNS are probed yet.")
	}
	return passed(checkCoverage, cmp.Or(strings.Join(gaps, " "), "No gap could hide a fault."))
}

func addCounts(a, b client.Counts) client.Counts {
	return client.Counts{Total: a.Total + b.Total, OK: a.OK + b.OK, Degraded: a.Degraded + b.Degraded,
		Failing: a.Failing + b.Failing, Unknown: a.Unknown + b.Unknown}
}
