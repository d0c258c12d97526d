package services

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/probe"
)

// The values of Rule.For.
const (
	// withCause is enough if probes have timed out, as those of broken paths have by then.
	withCause = time.Second
	// withoutCause leaves time for a rule with a cause to match.
	withoutCause = 5 * time.Second
	// whileUndecided outlasts any probe.
	whileUndecided = 15 * time.Second
	// whileServerStarts outlasts a start, and ends with it.
	whileServerStarts = 3 * time.Minute
)

type wait = rules.Wait[*input]

// The values of Rule.Longer.
var (
	ofFailure = []wait{untilDecided, {Plus: untilConfirmed}, ifResolver, ifPathsChange}
	ofAddress = []wait{untilDecided, {Plus: untilConfirmed}, ifRemoved, ifPathsChange}
	ofLoss    = []wait{{Plus: untilLossLasts}, ifPathsChange}

	// untilDecided applies while it is not known whether answers will come, or whether failures are chance.
	untilDecided = wait{For: whileUndecided, If: func(in *input) bool {
		return in.isUndecided || in.service.hasChanceFailures ||
			in.symptom != allSlow && in.results.count(failed) == 0
	}}
	// ifRemoved applies to a dead address without requests: agents probe a removed endpoint until they hear of it.
	ifRemoved = wait{For: whileUndecided, Plus: (*input).turn, If: func(in *input) bool {
		return in.symptom == partlyDown && !in.losesEverywhere(in.service)
	}}
	// ifResolver applies to the name server of resolv.conf, since the cluster's DNS may turn out to fail as well.
	ifResolver = wait{For: withoutCause, If: func(in *input) bool { return in.service.all((*endpoint).IsResolver) }}
	// ifPathsChange applies beside a new fault of paths, which may turn out to explain the requests.
	ifPathsChange = wait{For: inhibit.Onset, If: func(in *input) bool {
		return !in.faults.IsEmpty() && in.results.with(bad).any(func(p *endpoint) bool {
			return in.faults.IsSpreading(new(in.request(p, p.typical())))
		})
	}}
)

// ofAllNodes is for a rule that rests on the nodes from which a service works. It extends a wait until they have
// probed again, which they do less often in a large mesh.
func ofAllNodes(d time.Duration) []wait {
	return slices.Concat(ofFailure, []wait{{For: d, Plus: (*input).turn}})
}

// predatesServer reports whether requests to the server alone have failed since before it was ready, and agents may
// not have seen their recovery yet. Past failures stay in an agent's window as a loss.
func (in *input) predatesServer() bool {
	isStarting := in.Now.Sub(in.ServerReady) < inhibit.Startup+in.turn()
	if !isStarting || !in.service.isServer() || len(in.service.names) > 1 || in.counted != nil {
		return false
	}
	return in.results.any(func(p *endpoint) bool {
		return slices.ContainsFunc(p.reports, func(r report) bool {
			return r.status == lossy || r.status&bad != 0 && p.began(&r).Before(in.ServerReady)
		})
	})
}

// turn is the time in which all nodes have probed the service a few times.
func (in *input) turn() time.Duration {
	const perNode = 15 * time.Millisecond
	return time.Duration(in.service.clientNodes) * perNode
}

// untilConfirmed waits for the endpoint whose results take longest. One that is seldom asked needs no wait of its own
// if others fail alike, and would hold up their finding.
func untilConfirmed(in *input) (d time.Duration) {
	hasFasterTarget := len(in.service.names) > 1 && !in.service.all((*endpoint).isSeldomAsked)
	for _, p := range in.service.endpoints {
		if !hasFasterTarget || !p.isSeldomAsked() {
			d = max(d, p.confirmation(in.service.clientNodes))
		}
	}
	return d
}

// confirmation returns how long the endpoint's results must last, by how they fail and how often it is probed.
func (p *endpoint) confirmation(clientNodes int) time.Duration {
	const (
		afterResponses   = 2 * time.Second // a service may be slow, refuse or answer wrongly for a moment
		afterLocalErrors = 3 * time.Second // probes fail at once without a route, sooner than paths do
	)
	d, responses := withCause, p.failures(probe.CodeRefused, probe.CodeReset, probe.CodeBadAnswer)
	if p.count(failed) > p.failures(probe.CodeTimeout, probe.CodeHung)+responses {
		d = afterLocalErrors
	} else if p.count(slow)+responses > 0 {
		d = afterResponses
	}
	if p.Kind == probe.ServiceTLS {
		d = max(d, time.Duration(clientNodes)*handshakeIntervalPerNode)
	}
	if p.Kind == probe.ServiceNTP {
		d += probe.NTPInterval + probe.NTPGap
	} else if p.isOutside() {
		d += probe.OutsideInterval
	}
	return d
}

// untilLossLasts is over once the counts show the loss. Without these it waits until agents would have seen the end of
// a short outage, which takes six good answers; longer on most nodes, since a server may be busy for a while. It
// ends before the loss would be reported as unexplained.
func untilLossLasts(in *input) time.Duration {
	const probes, onMost, longest = 7, 45 * time.Second, account.FindingAfter - 10*time.Second
	switch {
	case in.counted != nil:
		return 0
	case !in.isLossOnly:
		return untilConfirmed(in)
	}
	var intervals []time.Duration
	for _, p := range in.results {
		intervals = append(intervals, in.interval(p.target))
	}
	d := min(probes*slices.Min(intervals), longest)
	if in.isWhole {
		d = max(d, onMost)
	}
	return d
}
