package services

import (
	"maps"
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// dropExplained removes the failures that another fault accounts for.
func (e *Evaluator) dropExplained(s *service, own endpoints) {
	if !e.faults.IsEmpty() {
		e.setRoutes(s, own)
	}
	if e.faults.IsEmpty() && own.count(anyStatus&^clean) == 0 {
		return
	}
	explanations := e.explain(own)
	for i, p := range own {
		kept := p.reports[:0]
		for k, r := range p.reports {
			why := &explanations[i][k]
			if why.IsAccepted && why.Holds() && r.status&troubled != 0 {
				p.accepted++
			}
			r.explainedShare = float32(why.Share())
			if r.isExplained = why.Holds() && r.status&bad != 0; r.isExplained {
				s.explained = append(s.explained, r.agent)
			}
			switch {
			case !why.Holds():
			case r.status&troubled != 0, r.status == lossy && why.IsStarved:
				s.hasChanceFailures = s.hasChanceFailures || why.IsPartial()
				continue
			default:
				r.status = clean
			}
			kept = append(kept, r)
		}
		p.reports = kept
	}
}

// explain returns an explanation for each report of each endpoint. Behind a partial loss, it judges together the
// reports that one fault of the service would hit.
func (e *Evaluator) explain(own endpoints) (all [][]inhibit.Explanation) {
	type alike struct {
		endpoint       *endpoint
		node, protocol string
		isVIP          bool
	}
	groups := map[alike][]*inhibit.Explanation{}
	for _, p := range own {
		list := make([]inhibit.Explanation, len(p.reports))
		isBehindLoss := slices.ContainsFunc(p.route.To, e.faults.HasPartialLoss) || e.faults.LosesToAbsence(&p.route)
		for k, r := range p.reports {
			isPooled := isBehindLoss || !e.faults.IsEmpty() && e.faults.HasPartialLoss(e.View.Agent(r.agent).Key)
			if r.status == clean && !isPooled {
				continue
			}
			request := e.request(p, r)
			if list[k] = e.faults.Explain(&request); !list[k].IsPartial() || !isPooled {
				continue
			}
			node := request.Agent.Node
			for _, key := range []alike{
				{endpoint: p}, {node: node, protocol: p.protocol()}, {node: node, isVIP: p.isVIP()},
			} {
				groups[key] = append(groups[key], &list[k])
			}
		}
		all = append(all, list)
	}
	inhibit.Pool(slices.Collect(maps.Values(groups)))
	return all
}

func (e *Evaluator) request(p *endpoint, r report) inhibit.Request {
	request := inhibit.Request{
		ResultID: e.idOf(r), Failure: inhibit.FailureOf(r.Service, e.interval(p.target)), Route: p.route,
		Began: p.began(&r),
	}
	// Certificates and pages fill packets. The answers of DNS and of the server's ping do not.
	if r.Code == probe.CodeHung && !p.IsDNS() && (p.Service != role.Server || p.URL().Scheme == "https") {
		request.Symptom = finding.Stalled
	}
	row, _ := e.View.RowOf(r.agent)
	switch {
	case r.Code == probe.CodeLookup:
		request.Packets, request.RoundTrips = probe.UDP, QueriesPerLookup
		request.Route, request.Through = inhibit.Route{}, e.Resolvers(row)
		for _, resolver := range request.Through {
			request.Through = append(request.Through, e.Forwarded(row, resolver.Address)...)
		}
	case p.IsDNS() && p.isOutside():
		request.Through = e.resultsOf(row, func(o *endpoint) bool {
			return o.IsDNS() && o.Address == p.Address && !o.isOutside()
		})
	}
	return request
}

// QueriesPerLookup are those for two address families in two search domains.
const QueriesPerLookup = 4

func (e *Evaluator) idOf(r report) finding.ResultID {
	return finding.ResultID{Agent: e.View.Agent(r.agent).Key, Name: r.Name}
}

// Agents probe less often in a large mesh. Each node adds at most this to the interval, with one agent or two.
const (
	intervalPerNode          = 10 * time.Millisecond
	handshakeIntervalPerNode = 40 * time.Millisecond
)

// interval returns an upper bound of the time between an agent's probes of a target that fails.
func (e *Evaluator) interval(t target) time.Duration {
	const least = 2 * time.Second
	perNode := intervalPerNode
	switch {
	case t.isSeldomAsked():
		return probe.OutsideInterval
	case t.Kind == probe.ServiceTLS:
		perNode = handshakeIntervalPerNode
	}
	return max(least, time.Duration(e.Standings.NodeCount)*perNode)
}

// resultsOf returns the results of a row for some endpoints.
func (e *Evaluator) resultsOf(row *matrix.Row, is func(*endpoint) bool) (list []*probe.Service) {
	for i := range row.Services {
		if p := e.known[targetOf(&row.Services[i])]; p != nil && is(p) {
			s := &row.Services[i]
			// A window is too short to show a light loss.
			if counted := e.countedShare(p.Service, p, &row.Source); counted > 0 && s.State == probe.OK {
				s = new(*s)
				s.Loss = probe.LossOf(int(1000*counted), 1000)
			}
			list = append(list, s)
		}
	}
	return list
}

// Resolvers returns an agent's results for the name servers that its lookups use. It adds a target for its resolver
// unless it has one, so an operator's counts only without a built-in one.
func (e *Evaluator) Resolvers(row *matrix.Row) []*probe.Service {
	mayResolve := func(p *endpoint) bool {
		return p.Kind == probe.ServiceDNSUDP && p.Role != role.Endpoint && !p.isOutside()
	}
	if list := e.resultsOf(row, func(p *endpoint) bool { return mayResolve(p) && p.IsBuiltIn }); list != nil {
		return list
	}
	return e.resultsOf(row, mayResolve)
}

// Forwarded returns an agent's results for the external names that it asks at the address of a name server.
func (e *Evaluator) Forwarded(row *matrix.Row, address string) []*probe.Service {
	return e.resultsOf(row, func(p *endpoint) bool { return p.IsDNS() && p.isOutside() && p.Address == address })
}

// Untranslated returns an agent's results for the cluster's own Service addresses that fail, although none of their
// endpoints does.
func (e *Evaluator) Untranslated(row *matrix.Row) []*probe.Service {
	fails := func(s *probe.Service) bool { return s.State == probe.Failing }
	vips := e.resultsOf(row, func(p *endpoint) bool {
		isBehind := func(o *endpoint) bool { return o.Service == p.Service && o.Role == role.Endpoint }
		return p.IsBuiltIn && p.isVIP() && !slices.ContainsFunc(e.resultsOf(row, isBehind), fails)
	})
	return slices.DeleteFunc(vips, func(s *probe.Service) bool { return !fails(s) })
}
