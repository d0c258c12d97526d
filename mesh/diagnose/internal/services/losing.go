package services

import (
	"maps"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/services/loss"
	"netchecker/mesh/diagnose/locate"
)

// lossSuspects returns the suspects for lost requests. The nodes in failing have a worse fault.
func (e *Evaluator) lossSuspects(s *service, failing []string) (list []*input) {
	named := slices.Clone(failing)
	for _, f := range e.lossesOf(s.names[0]) {
		if slices.ContainsFunc(list, func(heavier *input) bool { return f.HasClientsOf(&heavier.counted.Place) }) {
			continue
		}
		if in := e.countedSuspect(s, f); in != nil && !finding.Subset(in.clients.nodes, failing) {
			list, named = append(list, in), append(named, in.clients.nodes...)
		}
	}
	if in := e.windowSuspect(s, named); in != nil && !e.losesEverywhere(s) {
		list = append(list, in)
	}
	return list
}

func (e *Evaluator) losesEverywhere(s *service) bool {
	return slices.ContainsFunc(e.lossesOf(s.names[0]), (*loss.Fault).IsEverywhere)
}

// countedSuspect returns the suspect for a fault that the counts show; nil if none of its agents has a result.
func (e *Evaluator) countedSuspect(s *service, f *loss.Fault) *input {
	in := &input{
		Evaluator: e, service: s, symptom: losing, kind: s.kind(), scope: locate.ScopeNode,
		counted: f, isLossOnly: true,
	}
	agents := slices.DeleteFunc(s.agents(anyStatus), func(i int) bool { return !isClientOf(f, &e.View.Agent(i).Agent) })
	isHit := func(p *endpoint) bool { return p.isIn(f) && (f.Backend == "" || f.Backend == p.Address) }
	if in.results = s.filter(isHit).from(agents); len(in.results) == 0 {
		return nil
	}
	for _, p := range in.results {
		p.counted = f.Share
		for i := range p.reports {
			p.reports[i].status = lossy
		}
	}
	// The place must not change with the agents that happen to report.
	switch in.clients = e.clientsOf(s, agents); {
	case f.IsEverywhere():
		in.scope, in.isWhole, in.clients.isAll = locate.ScopeCluster, true, true
	case f.Place[loss.Zone] != nil:
		in.scope, in.clients.zones = locate.ScopeZone, slices.Sorted(maps.Keys(f.Place[loss.Zone]))
	default:
		in.clients.nodes = slices.Sorted(maps.Keys(f.Place[loss.Node]))
	}
	if len(in.results.backends()) == 0 && len(s.backends()) > 0 {
		in.symptom = losingAtVIP
	}
	if s.isServer() { // it is not unreachable
		in.kind = causes.ServiceBroken
	}
	return in
}

// windowSuspect returns the suspect for a heavy loss that only the states of agents show, or nil. Agents count no
// failed lookups. The named nodes have a suspect already.
func (e *Evaluator) windowSuspect(s *service, named []string) *input {
	slices.Sort(named)
	nodes := slices.DeleteFunc(s.nodes(lossy), func(n string) bool {
		if _, isNamed := slices.BinarySearch(named, n); isNamed {
			return true
		}
		there := s.on(n) // it counts if one of two agents loses at a Service address, or at a third of all
		return there.vips().count(lossy) == 0 && 6*there.count(lossy) < there.count(anyStatus)
	})
	if len(nodes) == 0 {
		return nil
	}
	in := e.suspect(s, losing, nodes)
	in.scope, in.isLossOnly = locate.ScopeNode, true
	switch {
	case 2*len(nodes) > s.clientNodes || s.with(lossy).any((*endpoint).losesForMost):
		in.scope, in.isWhole = locate.ScopeCluster, true
	case s.with(lossy).any((*endpoint).losesForMostOfANetwork):
		return nil // these nodes are only the unlucky ones, and the counts will show the loss
	}
	if in.results.backends().all((*endpoint).isLossless) {
		in.symptom = losingAtVIP
	}
	return in
}

func (p *endpoint) losesForMost() bool { return 2*p.count(tainted|lossy) > len(p.reports) }

// losesForMostOfANetwork reports whether most agents lose requests in a network in which some have a loss as their state.
func (p *endpoint) losesForMostOfANetwork() bool {
	var all, losing [mesh.Networks]int
	var hasLossy [mesh.Networks]bool
	for _, r := range p.reports {
		network := p.view.Agent(r.agent).Network
		all[network]++
		if r.status&(tainted|lossy) != 0 {
			losing[network]++
		}
		if r.status == lossy {
			hasLossy[network] = true
		}
	}
	for network := range all {
		if hasLossy[network] && losing[network] > max(all[network]/2, 1) {
			return true
		}
	}
	return false
}

// addMeasure completes the candidate of a counted fault.
func (in *input) addMeasure(c *finding.Candidate) {
	const criticalShare = 0.05
	c.Severity = causes.Warning
	if in.isWhole && in.counted.Share >= criticalShare && in.counted.Backend == "" {
		c.Severity = causes.Critical
	}
	if in.scope == locate.ScopeZone { // its nodes come and go
		c.Key = finding.NewKey(finding.Service, in.service.names[0]).With(in.clients.zones...)
	}
	if in.clients.isOneNetwork {
		c.Location.Network = in.clients.network.String()
	}
	measure := &causes.Measure{Effect: causes.Lost, Traffic: causes.Queries, Share: rounded(in.counted.Share, 2)}
	if !in.service.isDNS && len(in.results.over("TCP")) > 0 {
		measure.Traffic = causes.NewConnections
	}
	claim := causes.Claim{
		Grade: causes.Observed, Node: c.Location.Culprit, Subject: "failed requests to " + in.service.title(),
		Value: percent(in.results), Measure: measure,
	}
	c.Claims = func() []causes.Claim { return []causes.Claim{claim} }
}
