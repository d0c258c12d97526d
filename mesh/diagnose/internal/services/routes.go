package services

import (
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/inhibit"
)

// setRoutes says where the requests to each endpoint of a service go, as far as addresses tell.
func (e *Evaluator) setRoutes(s *service, own endpoints) {
	elsewhere := e.unknownRoute(s)
	var behind inhibit.Route
	for _, p := range s.common(func(p *endpoint) int { return p.listedBy }).backends() {
		p.route = elsewhere
		if near := e.Standings.AgentNear(p.Addr()); near.Node != "" {
			p.route = inhibit.Route{To: []mesh.Key{near}, MayBeOutside: near.Network == mesh.Pod && !elsewhere.IsHidden}
		}
		if !slices.Contains(behind.To, p.route.To[0]) {
			behind.To, behind.IsHidden = append(behind.To, p.route.To[0]), behind.IsHidden || p.route.IsHidden
		}
	}
	if behind.To == nil {
		behind.To, behind.IsHidden = elsewhere.To, true
	}
	behind.IsTranslated = true
	for _, p := range own {
		if p.route.To == nil {
			p.route = behind
			p.route.IsCached = p.IsResolver() || p.IsDNS() && e.isCached(p)
		}
		p.route.Address, p.route.IsOwn, p.route.Backends = p.Addr(), s.isServer(), behind.To
		if p.route.IsHidden {
			p.route.Reaching = e.reaching(p)
		}
	}
	switch s.names[0] {
	case role.DNS:
		e.toDNS = behind
	case role.Server:
		e.toServer = behind
	}
}

// reaching returns the agents that have reported no loss at an endpoint since the first outage of it began.
func (e *Evaluator) reaching(p *endpoint) (agents []mesh.Key) {
	var began time.Time
	for _, r := range p.reports {
		if r.status == failed && (began.IsZero() || p.began(&r).Before(began)) {
			began = p.began(&r)
		}
	}
	if began.IsZero() {
		return nil
	}
	for _, r := range p.reports {
		_, reported := e.View.Reported(r.agent)
		if r.status == clean && reported.Sub(began) > e.interval(p.target) {
			agents = append(agents, e.View.Agent(r.agent).Key)
		}
	}
	return agents
}

// unknownRoute is that to a backend whose address shows no node.
func (e *Evaluator) unknownRoute(s *service) inhibit.Route {
	isAPIServer := s.names[0] == role.APIServer || s.names[0] == role.APIServerTLS
	isInPods := !e.IsPlainHosts && !isAPIServer && s.any(func(p *endpoint) bool { return p.IsBuiltIn || p.isVIP() })
	route := inhibit.Route{To: []mesh.Key{{Network: mesh.Host}}, IsHidden: isInPods}
	if isInPods {
		route.To[0].Network = mesh.Pod
	}
	return route
}

// isCached reports whether the first node from which a DNS address fails has that address itself.
func (e *Evaluator) isCached(p *endpoint) bool {
	at := slices.IndexFunc(p.reports, func(r report) bool { return r.status&bad != 0 })
	return at >= 0 && e.cacheLink(p, e.View.Agent(p.reports[at].agent).Node) != ""
}

// RouteToDNS returns the way of a query to the cluster's DNS.
func (e *Evaluator) RouteToDNS() inhibit.Route { return orToAnyPod(e.toDNS) }

// RouteToServer returns the way of a connection to the Service of netchecker's server.
func (e *Evaluator) RouteToServer() inhibit.Route {
	route := orToAnyPod(e.toServer)
	route.IsOwn = true
	return route
}

func orToAnyPod(route inhibit.Route) inhibit.Route {
	if route.To == nil {
		return inhibit.Route{To: []mesh.Key{{Network: mesh.Pod}}, IsHidden: true, IsTranslated: true}
	}
	return route
}
