package services

import (
	"slices"
	"strings"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
)

// extent returns how much of the service fails, for the limits of accepted findings.
func (in *input) extent() (x accept.Extent) {
	failing := in.affected()
	for _, p := range failing {
		x.Probes = append(x.Probes, strings.ToLower(p.protocol()))
		x.Endpoints = append(x.Endpoints, p.hostPort())
		if in.isWhole && !in.isLossOnly {
			x.Spread = max(x.Spread, float64(p.count(bad))/float64(len(p.reports)))
		}
	}
	x.Probes, x.Endpoints = finding.SortedSet(x.Probes), finding.SortedSet(x.Endpoints)
	x.HasOtherEndpoints = in.service.any(func(p *endpoint) bool { return !slices.Contains(x.Endpoints, p.hostPort()) })
	x.Loss = 1
	if in.isLossOnly {
		x.Loss = min(in.results.with(lossy).share(), 0.99)
	}
	return x
}

func (p *endpoint) hostPort() string { return strings.ToLower(p.URL().Host) }

// affected returns the endpoints that the suspect is about. For the whole service, these are not the ones that fail
// only on some nodes.
func (in *input) affected() endpoints {
	switch {
	case in.isLossOnly: // chance decides which of them show it
		return in.service.endpoints
	case !in.isWhole:
		return in.results.with(bad)
	}
	return in.service.filter(func(p *endpoint) bool {
		return p.nearlyAll(troubled) || p.isBackend() && p.nearlyAll(bad)
	})
}

// remainder returns the suspects for what fails on single nodes beside a fault of the whole service. They are part of
// its finding unless that is accepted.
func (in *input) remainder() []*input {
	if !in.isWhole || in.isLossOnly {
		return nil
	}
	affected, rest := in.affected(), *in.service
	rest.endpoints = nil
	for _, p := range in.service.endpoints {
		part := *p
		part.reports = slices.DeleteFunc(slices.Clone(p.reports), in.accountsFor(p, affected))
		if len(part.reports) > 0 {
			rest.endpoints = append(rest.endpoints, &part)
		}
	}
	symptomOn := func(node string) nodeSymptom { return in.symptomOn(&rest, node) }
	list, named := in.groupNodes(&rest, rest.nodes(unanswered), symptomOn)
	if losing := in.windowSuspect(&rest, named); losing != nil {
		list = append(list, losing)
	}
	for _, suspect := range list { // the key of the whole service is taken
		suspect.scope, suspect.isWhole = locate.ScopeNode, false
	}
	return list
}

// accountsFor returns a test for the reports of an endpoint that the fault of some endpoints accounts for.
func (in *input) accountsFor(p *endpoint, affected endpoints) func(report) bool {
	if slices.Contains(affected, p) {
		isOnlySlow := 2*p.count(slow) > len(p.reports)
		return func(r report) bool { return !isOnlySlow || r.status != failed }
	}
	dead := 0.0
	if all := len(in.service.backends().over(p.protocol())); p.isVIP() && all > 0 {
		dead = float64(len(affected.backends().over(p.protocol()))) / float64(all)
	}
	return func(r report) bool { return r.status&bad != 0 && new(in.request(p, r)).FollowsFrom(dead) }
}
