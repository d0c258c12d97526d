package show

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

const (
	// maxServices bounds the listed services, whose names come from the agents.
	maxServices = 256
	// maxProblems bounds the agents listed for one service.
	maxProblems = 20
)

// Services summarises the agents' service checks.
type Services struct {
	GeneratedAt time.Time `json:"generated_at"`
	// Services is sorted by name, with the failing and degraded ones first.
	Services []*ServiceSummary `json:"services"`
	LeftOut  int               `json:"left_out"`
	// Checks are those that imitate applications, in the same order.
	Checks []*ServiceSummary `json:"checks,omitempty"`
}

// ServiceSummary is one service as seen by all agents that check it.
type ServiceSummary struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Address is empty if the agents check different addresses.
	Address string `json:"address"`
	// Pod and Host are nil if no agent of that network checks the service.
	Pod  *ServiceCounts `json:"pod,omitempty"`
	Host *ServiceCounts `json:"host,omitempty"`
	// Problems lists the first agents for which the service is failing or degraded.
	Problems []ServiceProblem `json:"problems"`

	worst probe.State // ok unless it is failing or degraded somewhere
}

// ServiceCounts counts the agents of one network by the state in which they see a service.
type ServiceCounts struct {
	OK       int `json:"ok"`
	Degraded int `json:"degraded"`
	Failing  int `json:"failing"`
	Unknown  int `json:"unknown"`
	// RTT is the median over the agents that get an answer.
	RTT Millis `json:"rtt_ms,omitzero"`

	samples []time.Duration
}

// ServiceProblem is a service check that is failing or degraded at one agent.
type ServiceProblem struct {
	Node    string     `json:"node"`
	Network string     `json:"network"`
	Address string     `json:"address"`
	State   string     `json:"state"`
	Since   *time.Time `json:"since"`
	Error   string     `json:"error,omitempty"`
	Detail  string     `json:"detail,omitempty"`
	// Accepted is set if an accepted finding accounts for it.
	Accepted bool `json:"accepted,omitempty"`
}

// ServicesOf summarises the service checks of one node's agents, or of all agents if node is empty.
func ServicesOf(view *mesh.View, node string) *Services {
	all := summarise(view, node, func(a *mesh.AgentView) []probe.Service { return a.Services })
	listed := all[:min(len(all), maxServices)]
	checks := summarise(view, node, func(a *mesh.AgentView) []probe.Service { return a.Checks })
	return &Services{
		GeneratedAt: view.Generated.UTC(), Services: listed, LeftOut: len(all) - len(listed),
		Checks: checks[:min(len(checks), maxServices)],
	}
}

func summarise(view *mesh.View, node string, resultsOf func(*mesh.AgentView) []probe.Service) []*ServiceSummary {
	type key struct{ name, kind string }
	byKey, agents := map[key]*ServiceSummary{}, view.Agents()
	for i := range agents {
		a := &agents[i]
		if node == "" && a.Report.IsAway() || node != "" && a.Node != node {
			continue
		}
		for _, s := range resultsOf(a) {
			summary := byKey[key{s.Name, s.Kind}]
			if summary == nil {
				summary = &ServiceSummary{
					Name: s.Name, Kind: s.Kind, Address: s.Address, Problems: []ServiceProblem{}, worst: probe.OK,
				}
				byKey[key{s.Name, s.Kind}] = summary
			}
			summary.add(a, s, isAccepted(view, a.Key, &s))
		}
	}
	all := slices.AppendSeq([]*ServiceSummary{}, maps.Values(byKey))
	slices.SortFunc(all, func(a, b *ServiceSummary) int {
		return cmp.Or(cmp.Compare(b.worst, a.worst), mesh.CompareNames(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	for _, s := range all[:min(len(all), maxServices)] {
		for _, counts := range []*ServiceCounts{s.Pod, s.Host} {
			if counts != nil {
				counts.RTT = Millis(locate.Median(counts.samples))
			}
		}
	}
	return all
}

func (s *ServiceSummary) add(a *mesh.AgentView, check probe.Service, isAccepted bool) {
	if a.Report != mesh.Reporting {
		check.State = probe.Unknown
	}
	if check.Address != s.Address {
		s.Address = ""
	}
	counts := &s.Pod
	if a.Network == mesh.Host {
		counts = &s.Host
	}
	if *counts == nil {
		*counts = &ServiceCounts{}
	}
	(*counts).add(check)
	if check.State < probe.Degraded {
		return
	}
	s.worst = probe.Worst(s.worst, check.State)
	if len(s.Problems) == maxProblems {
		at := slices.IndexFunc(s.Problems, func(p ServiceProblem) bool { return p.Accepted })
		if isAccepted || at < 0 {
			return
		}
		s.Problems = slices.Delete(s.Problems, at, at+1)
	}
	p := ServiceProblem{
		Node: a.Node, Network: a.Network.String(), Address: check.Address, State: check.State.String(),
		Detail: check.Detail, Accepted: isAccepted,
	}
	if check.Code != probe.CodeNone {
		p.Error = check.Code.String()
	}
	if check.Age > 0 {
		p.Since = new(a.LastReport.Add(-check.Age).UTC())
	}
	s.Problems = append(s.Problems, p)
}

func (c *ServiceCounts) add(check probe.Service) {
	switch check.State {
	case probe.OK:
		c.OK++
	case probe.Degraded:
		c.Degraded++
	case probe.Failing:
		c.Failing++
		return // its round trip is from before the failure
	default:
		c.Unknown++
		return
	}
	if check.RTT > 0 {
		c.samples = append(c.samples, check.RTT)
	}
}
