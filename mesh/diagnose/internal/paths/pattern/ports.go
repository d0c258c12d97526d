package pattern

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// This file uses the probes of services to tell a filter for the agents' port from one for a whole protocol.

// otherPorts returns the states of the probes of services that an agent of a node makes over the protocol and address
// family that fail. One that has outlived the start of the fault counts as ok, since it now fails for another reason.
// One that has never answered a new agent counts only if that agent reaches another.
func (p *Pattern) otherPorts(n int, from mesh.Network) (states []probe.State) {
	if n == None || !p.reportsSince(p.Stats.Nodes[n].Agent[from]) {
		return nil
	}
	kinds := []string{probe.ServiceDNSUDP}
	if p.Class == locate.TCPOnly {
		kinds = []string{probe.ServiceTCP, probe.ServiceDNSTCP}
	}
	view, agent := p.Stats.View, int(p.Stats.Nodes[n].Agent[from])
	row, _ := view.RowOf(agent)
	_, reported := view.Reported(agent)
	hasUnanswered := false
	for _, s := range row.Services {
		to, err := netip.ParseAddrPort(s.Address)
		if err != nil || !slices.Contains(kinds, s.Kind) || to.Addr().Is4() != (p.Stats.Family == mesh.IPv4) {
			continue
		}
		switch {
		case s.State != probe.Failing || !p.isLongAfterStart(reported.Add(-s.Age)):
			states = append(states, s.State)
		case s.Counts.Lost < s.Counts.Sent:
			states = append(states, probe.OK)
		default:
			hasUnanswered = true
		}
	}
	if hasUnanswered && slices.Contains(states, probe.OK) {
		return append(states, probe.Failing)
	}
	return states
}

// isLongAfterStart reports whether every service had been probed during the fault before a time.
func (p *Pattern) isLongAfterStart(at time.Time) bool {
	return !p.Began.IsZero() && at.Sub(p.Began) > time.Minute+p.Stats.View.Turn()
}

// reachesOtherPorts reports whether an agent whose own probes fail reaches all services over the same protocol, and
// other nodes lose none that may run on its node.
func reachesOtherPorts(p *Pattern) bool {
	var agent mesh.Network
	switch failing := p.Cells.Touched(locate.Out); {
	case failing.Has(hh):
		agent = mesh.Host
	case failing.Has(ph):
		agent = mesh.Pod
	default:
		return false
	}
	states := slices.Compact(p.otherPorts(p.Node, agent))
	return slices.Equal(states, []probe.State{probe.OK}) && !slices.ContainsFunc(p.controls, p.losesServices)
}

func (p *Pattern) losesServices(n int) bool {
	return slices.Contains(p.otherPorts(n, mesh.Host), probe.Failing)
}

// losesOtherPorts reports whether the suspect loses services, or most nodes lose one that may run on its node.
func losesOtherPorts(p *Pattern) bool {
	witnesses, losing := 0, 0
	for _, n := range locate.Spread(p.Stats.All(), locate.MaxCompared) {
		states := p.otherPorts(n, mesh.Host)
		if n == p.Node || len(states) == 0 {
			continue
		}
		witnesses++
		if slices.Contains(states, probe.Failing) {
			losing++
		}
	}
	mostLose := 2*losing > witnesses
	return p.losesServices(p.Node) || p.Cells.Broken(locate.In) != 0 && mostLose
}

// losesNodePort reports whether another node lost the suspect's NodePort at about the time when the fault began.
func losesNodePort(p *Pattern) bool {
	const coincident = 15 * time.Second
	view, host := p.Stats.View, p.Stats.Addr(p.Node, mesh.Host)
	for i := range p.Stats.NodeOf {
		if !p.Stats.Allows(i, standing.Source) || int(p.Stats.NodeOf[i]) == p.Node {
			continue
		}
		row, _ := view.RowOf(i)
		_, reported := view.Reported(i)
		for _, s := range row.Services {
			if s.State != probe.Failing || !probe.IsNodePort(s.Name) {
				continue
			}
			to, _ := netip.ParseAddrPort(s.Address)
			if to.Addr() == host && reported.Add(-s.Age).Sub(p.Began).Abs() <= coincident {
				return true
			}
		}
	}
	return false
}

// LosesClusterIPs reports whether a node's host reaches no ClusterIP, although it reaches the pods of other nodes.
func (p *Pattern) LosesClusterIPs(n int) (loses bool) {
	agent := p.Stats.Nodes[n].Agent[mesh.Host]
	if !p.reportsSince(agent) || !p.IsNode() || p.Cells.At(hp, locate.Out) >= locate.Mixed {
		return false
	}
	row, _ := p.Stats.View.RowOf(int(agent))
	for _, s := range row.Services {
		if role.Of(role.Target{Name: s.Name, Kind: s.Kind, Address: s.Address}).Role != role.ClusterIP {
			continue
		}
		if s.State == probe.OK && s.Kind != probe.ServiceDNSUDP { // conntrack may still translate a UDP flow
			return false
		}
		loses = loses || s.State == probe.Failing
	}
	return loses
}
