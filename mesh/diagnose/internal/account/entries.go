package account

import (
	"slices"
	"strings"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Entry is one of the accepted findings that matches an open finding about more than slow answers.
type Entry struct {
	*accept.Entry
	// Selected are the nodes that it selects.
	Selected     mesh.NodeSet
	IsAboutPaths bool
	// Results begin the names of those that its findings stand for without listing them, as of a NodePort.
	Results []string
}

// PartialKinds let some of each sort of packet pass, and LargePacketKinds all small ones.
var (
	PartialKinds = []causes.Kind{
		causes.PartialLoss, causes.HighLatency, causes.DataCorruption, causes.RepeatedOutages, causes.LinkSlow,
	}
	LargePacketKinds = []causes.Kind{causes.MTUBlackhole, causes.MTUMismatch}
)

func (e *Entry) hasOnly(kinds []causes.Kind) bool {
	isOther := func(k causes.Kind) bool { return !slices.Contains(kinds, k) }
	return len(e.Kinds) > 0 && !slices.ContainsFunc(e.Kinds, isOther)
}

// isPartial reports whether the entry accepts no total loss.
func (e *Entry) isPartial() bool {
	return e.MaxLoss > 0 && e.MaxLoss < 1 || e.MaxLoss == 0 && e.hasOnly(PartialKinds)
}

// allowsPath reports whether the failure of one probe of an accepted path is within the limits of an entry.
func (r *round) allowsPath(p *mesh.Path, k probe.Kind) bool {
	return slices.ContainsFunc(r.Entries, func(e Entry) bool {
		return e.IsAboutPaths && e.hasPath(p) && e.allowsProbe(&p.Probes[k], k)
	})
}

func (e *Entry) hasPath(p *mesh.Path) bool {
	var ways accept.Paths
	if e.Selected.Has(p.Source.Node) {
		ways |= accept.PathsOf(1<<p.Kind(), locate.Out)
	}
	if e.Selected.Has(p.Destination.Node) {
		ways |= accept.PathsOf(1<<p.Kind(), locate.In)
	}
	if ways != 0 && p.Source.Node == p.Destination.Node {
		ways |= accept.Local
	}
	return ways != 0 && (e.Paths == 0 || e.Paths&ways != 0) && (e.Family == "" || e.Family == p.Family.String())
}

func (e *Entry) allowsProbe(s *probe.Status, k probe.Kind) bool {
	if e.isPartial() {
		return !isTotal(s.State, s.Age)
	}
	probes := e.Probes
	if len(probes) == 0 && e.hasOnly(LargePacketKinds) {
		probes = []string{probe.MTU.String()}
	}
	// A connection that stalls after its handshake needs large packets.
	stallsForSize := k == probe.TCP && s.Code == probe.CodeHung && slices.Contains(probes, probe.MTU.String())
	return len(probes) == 0 || slices.Contains(probes, k.String()) || stallsForSize
}

// lookupsSurvive is the loss that hardly ever fails the check of lookups, which takes four timeouts in a row.
const lookupsSurvive = 0.1

// allowsRequest reports whether a failing request is within the limits of an entry.
func (r *round) allowsRequest(q request) bool {
	agent := r.View.Agent(q.agent).Key
	// The diagnosis knows which requests take the paths of an accepted fault.
	isAccepted := r.Acceptance.Results[mesh.ServiceResult{Agent: agent, Name: q.Name}]
	return slices.ContainsFunc(r.Entries, func(e Entry) bool {
		if r.isAmongResults(q, &e) {
			return true
		}
		if r.isOfOtherServices(q, &e) {
			return false
		}
		if q.Name == probe.CheckLookup && e.IsAboutPaths && e.MaxLoss > 0 && e.MaxLoss <= lookupsSurvive {
			return false
		}
		isNamed := slices.Contains(e.Services, q.topic.Name)
		if !q.isTotal() { // chance decides which results show a partial loss
			mayLose := isNamed || e.IsAboutPaths && e.MaxLoss > 0 // also before a new server has measured that loss
			return isAccepted || mayLose && e.isPartial() && e.Selected.Has(agent.Node)
		}
		return isAccepted && !e.isPartial() && (!isNamed || e.hasEndpoint(q))
	})
}

// isAmongResults reports whether a request is one of Entry.Results, from or to the entry's nodes.
func (r *round) isAmongResults(q request, e *Entry) bool {
	if !slices.ContainsFunc(e.Results, func(name string) bool { return strings.HasPrefix(q.Name, name) }) {
		return false
	}
	if r.Canary != nil && strings.Contains(q.Address, probe.CanaryPath) && e.Selected.Has(r.Canary.Node) {
		return true
	}
	// The server may run on any node.
	return q.Name == probe.CheckHeldService || e.Selected.Has(r.View.Agent(q.agent).Node) ||
		e.Selected.Has(r.nodeAt(q.Address))
}

// isOfOtherServices reports whether a check shows stale rules for all Services, and the entry is only about some.
func (r *round) isOfOtherServices(q request, e *Entry) bool {
	isOfAll := q.Name == probe.CheckProxyHealth || q.Name == probe.CheckCanaryService
	works := func(o request) bool { return o.role == role.ClusterIP && o.State == probe.OK }
	return isOfAll && len(e.Services)+len(e.Endpoints) > 0 && r.hasRequest(q.agent, works)
}

// hasEndpoint checks the address and the protocol of a request.
func (e *Entry) hasEndpoint(q request) bool {
	limits := accept.Limits{Probes: e.Probes, Endpoints: e.Endpoints}
	return q.role == role.NodePort || limits.Exceeded("", "", q.extent()) == ""
}

// extent returns the protocol and the address of a request, as entries name them.
func (q request) extent() *accept.Extent {
	protocol := probe.TCP
	switch q.Kind {
	case probe.ServiceDNSUDP, probe.ServiceNTP:
		protocol = probe.UDP
	case probe.ServiceICMP:
		protocol = probe.ICMP
	}
	host := strings.ToLower(role.Target{Address: q.Address}.URL().Host)
	return &accept.Extent{Probes: []string{protocol.String()}, Endpoints: []string{host}}
}
