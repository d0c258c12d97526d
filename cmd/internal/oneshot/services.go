package oneshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"netchecker/api/client"
	"netchecker/mesh/coverage"
	"netchecker/probe"
)

// isClusterDNS leaves out a resolver beside the cluster's DNS, which need not know the cluster's names.
func isClusterDNS(s client.Service) bool {
	return strings.HasPrefix(s.Kind, "dns-") && !strings.HasPrefix(s.Name, "resolv.conf")
}

func named(prefix string) func(client.Service) bool {
	return func(s client.Service) bool { return strings.HasPrefix(s.Name, prefix) }
}

// failingChecks returns the lookup if it fails. The test does not wait for its first result.
func failingChecks(agent client.Agent) []client.Service {
	return slices.DeleteFunc(slices.Clone(agent.Checks), func(s client.Service) bool {
		return !isBad(s.State) || s.Name != probe.CheckLookup
	})
}

// checkService judges the results of each tested agent for some services. Every pod agent must have one.
func (m *meshState) checkService(name string, belongs func(client.Service) bool) Check {
	var failing []string
	example, answered, isPending := "", 0, false
	for _, w := range m.agents {
		agent := m.reports[w]
		results := slices.DeleteFunc(slices.Concat(agent.Services, failingChecks(agent)), func(s client.Service) bool {
			return !belongs(s) || s.Error == probe.CodeOff.String()
		})
		bad := slices.IndexFunc(results, func(s client.Service) bool { return isBad(s.State) })
		switch {
		case agent.State != reporting, len(results) == 0 && w.app == podAgentApp:
			isPending = true
		case bad >= 0:
			s := &results[bad]
			failing, example = append(failing, w.node),
				cmp.Or(example, s.Address+": "+cmp.Or(s.Detail, s.Error, s.State))
		case slices.ContainsFunc(results, func(s client.Service) bool { return s.State != "ok" }):
			isPending = true
		case len(results) > 0:
			answered++
		}
	}
	switch {
	case len(failing) > 0:
		return failed(name, causeUndiagnosed,
			fmt.Sprintf("It fails from %s (%s).", enumerate(slices.Compact(failing)), example))
	case isPending || answered == 0:
		return waiting(name, "Not every agent has a result for it.")
	}
	return passed(name, "It answers "+count(answered, "agent")+".")
}

func (m *meshState) checkAPIServer() Check {
	if m.apiRefusal != "" {
		return skipped(checkAPIServer, sentence("not tested, because its address is unknown: "+m.apiRefusal))
	}
	return m.checkService(checkAPIServer, named("apiserver"))
}

func (m *meshState) checkNodePorts() Check {
	ports := m.Coverage.NodePorts
	switch {
	case m.nodePortRefusal != "":
		return skipped(checkNodePorts, sentence("not tested, because "+m.nodePortRefusal))
	case m.hostRefusal != "":
		return skipped(checkNodePorts, "Not tested: it takes agents in the host network.")
	case ports == nil || ports.State == coverage.NodePortsPending:
		return waiting(checkNodePorts, "Not every NodePort has a result.")
	case ports.State == coverage.NodePortsChecked:
		return passed(checkNodePorts, ports.Summary)
	}
	return skipped(checkNodePorts, ports.Summary)
}
