package services

import (
	"iter"
	"slices"
	"time"

	"netchecker/internal/role"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// status classifies the result of one agent at one endpoint. The values combine to sets.
type status uint8

const (
	clean   status = 1 << iota
	tainted        // some requests were lost, too few to tell alone
	lossy          // a part of the requests is lost
	slow           // answers are late
	waiting        // it is not known yet whether answers will come
	failed

	well       = clean | tainted
	unanswered = waiting | failed
	troubled   = slow | unanswered
	bad        = lossy | troubled
	anyStatus  = well | bad
)

// report is the result of the agent with an index in the view.
type report struct {
	*probe.Service
	agent  int
	status status
	// isExplained is set if it counts as clean only because another fault accounts for its losses.
	isExplained bool
	// explainedShare is the share of its probes that other faults can make fail.
	explainedShare float32
}

// share returns the fraction of its last requests that failed.
func (r *report) share() float64 {
	share, _ := r.Loss.Ratio()
	return share
}

// target identifies an endpoint. All three parts count, or the first agent to name one would define it for all.
type target struct{ role.Target }

func targetOf(s *probe.Service) target {
	return target{role.Target{Name: s.Name, Kind: s.Kind, Address: s.Address}}
}

func (t target) isOutside() bool { return probe.IsOutside(t.Name) }

// isSeldomAsked reports whether agents probe it only every half minute.
func (t target) isSeldomAsked() bool { return t.isOutside() || t.Kind == probe.ServiceNTP }

// protocol returns "TCP", "UDP" or "ICMP".
func (t target) protocol() string {
	return [...]string{probe.UDP: "UDP", probe.TCP: "TCP", probe.ICMP: "ICMP"}[inhibit.PacketsOf(t.Kind)]
}

// endpoint is one address and protocol of a service, with the reports of agents in the order of the view.
type endpoint struct {
	target
	// accepted counts the reports that were dropped because an accepted fault explains them.
	accepted int
	role.Class
	view    *matrix.View
	reports []report
	// listedBy counts the agents that have it, with or without a result.
	listedBy int
	// next is the one that last followed it in a row.
	next *endpoint
	// route is set only while paths fail.
	route inhibit.Route
	// counted is the share of lost requests, in the results of a suspect that rests on counts.
	counted float64
}

func (p *endpoint) isVIP() bool     { return p.Role == role.ClusterIP }
func (p *endpoint) isBackend() bool { return !p.isVIP() }

// began returns when the state of a report began.
func (p *endpoint) began(r *report) time.Time {
	_, reported := p.view.Reported(r.agent)
	return reported.Add(-r.Age)
}

func (p *endpoint) count(of status) int {
	return locate.Count(p.reports, func(r report) bool { return r.status&of != 0 })
}

// failures counts the failed reports with one of some codes.
func (p *endpoint) failures(codes ...probe.Code) int {
	return locate.Count(p.reports, func(r report) bool { return r.status == failed && slices.Contains(codes, r.Code) })
}

// isNearlyAll reports whether a part is at least four fifths of a whole.
func isNearlyAll(part, whole int) bool { return part > 0 && 5*part >= 4*whole }

func (p *endpoint) nearlyAll(are status) bool { return isNearlyAll(p.count(are), len(p.reports)) }
func (p *endpoint) failsForAll() bool         { return p.nearlyAll(failed) }
func (p *endpoint) isHealthy() bool           { return p.nearlyAll(well | lossy) }
func (p *endpoint) isLossless() bool          { return p.nearlyAll(well) }

// mostly returns a test of whether most failures of an endpoint have one of the codes.
func mostly(codes ...probe.Code) func(*endpoint) bool {
	return func(p *endpoint) bool { return 2*p.failures(codes...) > p.count(failed) }
}

// succeeds reports whether no request to the endpoint fails, for whatever reason.
func (p *endpoint) succeeds() bool {
	return !slices.ContainsFunc(p.reports, func(r report) bool { return r.status&bad != 0 || r.isExplained })
}

func (p *endpoint) answersWrongly() bool { return mostly(probe.CodeBadAnswer)(p) }

// isConnected reports whether most failed probes reached a process that took the connection or answered.
func (p *endpoint) isConnected() bool { return mostly(probe.CodeHung, probe.CodeBadAnswer)(p) }

type endpoints []*endpoint

func (list endpoints) any(is func(*endpoint) bool) bool { return slices.ContainsFunc(list, is) }

// all is false for an empty list.
func (list endpoints) all(is func(*endpoint) bool) bool {
	return len(list) > 0 && !list.any(func(p *endpoint) bool { return !is(p) })
}

func (list endpoints) filter(is func(*endpoint) bool) endpoints {
	return slices.DeleteFunc(slices.Clone(list), func(p *endpoint) bool { return !is(p) })
}

func (list endpoints) vips() endpoints     { return list.filter((*endpoint).isVIP) }
func (list endpoints) backends() endpoints { return list.filter((*endpoint).isBackend) }

// over returns the endpoints of a protocol, and with those that have a report of a status.
func (list endpoints) over(protocol string) endpoints {
	return list.filter(func(p *endpoint) bool { return p.protocol() == protocol })
}

func (list endpoints) with(s status) endpoints {
	return list.filter(func(p *endpoint) bool { return p.count(s) > 0 })
}

// from returns copies of the endpoints with only the reports of some agents, which are sorted.
func (list endpoints) from(agents []int) (out endpoints) {
	byAgent := func(r report, agent int) int { return r.agent - agent }
	for _, p := range list {
		part := *p
		part.reports = nil
		for _, agent := range agents {
			if at, isThere := slices.BinarySearchFunc(p.reports, agent, byAgent); isThere {
				part.reports = append(part.reports, p.reports[at])
			}
		}
		if len(part.reports) > 0 {
			out = append(out, &part)
		}
	}
	return out
}

func (list endpoints) count(of status) (n int) {
	for _, p := range list {
		n += p.count(of)
	}
	return n
}

// answer reports whether there is a report, and none that is troubled.
func (list endpoints) answer() bool { return len(list) > 0 && list.count(troubled) == 0 }

// reports returns those with a status.
func (list endpoints) reports(of status) (out []report) {
	for _, p := range list {
		for _, r := range p.reports {
			if r.status&of != 0 {
				out = append(out, r)
			}
		}
	}
	return out
}

// eachAgent yields those that report a status, sorted.
func (list endpoints) eachAgent(of status) iter.Seq[int] {
	return func(yield func(int) bool) {
		if len(list) == 0 {
			return
		}
		has := make([]bool, list[0].view.Len())
		for _, p := range list {
			for _, r := range p.reports {
				has[r.agent] = has[r.agent] || r.status&of != 0
			}
		}
		for agent := range has {
			if has[agent] && !yield(agent) {
				return
			}
		}
	}
}

// agents returns those that report a status, sorted.
func (list endpoints) agents(of status) []int { return slices.Collect(list.eachAgent(of)) }

// countNodes counts those that report any status.
func (list endpoints) countNodes() (n int) {
	last := ""
	for agent := range list.eachAgent(anyStatus) {
		if node := list[0].view.Agent(agent).Node; node != last {
			last, n = node, n+1
		}
	}
	return n
}

// nodes returns those that report a status, sorted.
func (list endpoints) nodes(of status) (nodes []string) {
	agents := list.agents(of)
	nodes = slices.Grow(nodes, len(agents))
	for _, agent := range agents {
		nodes = append(nodes, list[0].view.Agent(agent).Node)
	}
	return slices.Compact(nodes) // a view is sorted by node
}

// on returns copies of the endpoints with only the reports of some nodes.
func (list endpoints) on(nodes ...string) endpoints {
	if len(list) == 0 {
		return nil
	}
	return list.from(locate.AgentsOn(list[0].view, nodes...))
}
