package checks

import (
	"time"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/services"
	"netchecker/probe"
)

const (
	// retryInterval is how often an agent repeats a check that fails.
	retryInterval = 5 * time.Second
	// timeToNotice is how long an agent may take to find a flow broken: three uses without an answer. It then reports
	// the break for as long.
	timeToNotice = 25 * time.Second
)

func request(r *result, packets probe.Kind, route inhibit.Route) *inhibit.Request {
	failure := inhibit.FailureOf(r.Service, retryInterval)
	failure.Packets = packets
	return &inhibit.Request{ResultID: r.id(), Failure: failure, Route: route, Began: r.began()}
}

// toOwnPod is a connection to an agent or a canary on a node.
func toOwnPod(r *result, node string) *inhibit.Request {
	return request(r, probe.TCP, inhibit.Route{
		To: []mesh.Key{{Node: node, Network: mesh.Pod}}, Address: role.Target{Address: r.Address}.Addr(), IsOwn: true,
	})
}

// toCanaryService depends on the node's rules for older Services.
func (in *Input) toCanaryService(r *result) *inhibit.Request {
	q := toOwnPod(r, in.Canary.Node)
	q.IsTranslated, q.Through = true, in.Services.Untranslated(r.row)
	return q
}

// query goes to the cluster's DNS, and fails where plain queries do.
func (in *Input) query(r *result) *inhibit.Request {
	q := request(r, probe.UDP, in.Services.RouteToDNS())
	q.Through = in.Services.Resolvers(r.row)
	return q
}

func (in *Input) lookup(r *result) *inhibit.Request {
	q := in.query(r)
	q.RoundTrips = services.QueriesPerLookup
	return q
}

func (in *Input) forwardedQuery(r *result) *inhibit.Request {
	q := in.query(r)
	q.Through = append(q.Through, in.Services.Forwarded(r.row, r.Address)...)
	return q
}

// held turns a request into the use of an established flow.
func held(q *inhibit.Request) *inhibit.Request {
	const stalls = 3
	if q.Symptom == finding.Rejected {
		q.Symptom = finding.FlowReset
	} else {
		q.Symptom = finding.FlowStalled
	}
	q.Lag, q.Probes = timeToNotice, max(stalls, q.Probes-float64(timeToNotice/retryInterval))
	return q
}

// ofNode is a check that sends nothing beyond its node.
func ofNode(r *result) *inhibit.Request {
	q := request(r, probe.TCP, inhibit.Route{})
	q.Symptom = finding.NodeDefect
	return q
}

// proxyHealth adds nothing where older Services fail too.
func (in *Input) proxyHealth(r *result) *inhibit.Request {
	q := ofNode(r)
	q.Through = in.Services.Untranslated(r.row)
	return q
}
