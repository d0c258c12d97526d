package inhibit

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Outages are the findings about paths that may explain failed service probes. Such probes are left out before
// services are diagnosed, or they would distort the pattern of the others.
type Outages []outage

type outage struct {
	*finding.Candidate
	until                time.Time
	blocksAll, blocksTCP bool
}

// Add records a finding. It explains failures that begin before until.
func (o *Outages) Add(c *finding.Candidate, until time.Time) {
	if c.Severity == causes.Info || c.Cause == causes.AgentPortBlocked || !c.Kind.CutsServices() {
		return
	}
	blocksTCP := c.Kind == causes.ProtocolBlocked && c.Cause != causes.UDPFiltered ||
		slices.ContainsFunc(c.Paths, func(s finding.Selector) bool { return s.Probe == probe.TCP.String() })
	*o = append(*o, outage{c, until, !c.Kind.LetsSomePass() && !blocksTCP, blocksTCP})
}

// HasResponse reports whether a probe's result came from the service, or from the kernel in its place.
func HasResponse(s *probe.Service) bool {
	return s.Code == probe.CodeRefused || s.Code == probe.CodeReset || s.Code == probe.CodeBadAnswer
}

// Backends says where a service runs.
type Backends struct {
	Nodes []string
	// AreUnknown is set if only its Service addresses are known.
	AreUnknown bool
}

// Explain reports whether an outage accounts for a probe from a node that began to fail at a time.
func (o Outages) Explain(s *probe.Service, client string, at Backends, began time.Time) bool {
	return slices.ContainsFunc(o, func(o outage) bool {
		return began.Before(o.until) && o.canCause(s) && o.covers(client, at, began)
	})
}

// canCause reports whether the outage can lead to a probe's result. Any loss explains a missing response, a filter for
// its protocol also a refusal, and only a total outage a wrong answer.
func (o *outage) canCause(s *probe.Service) bool {
	switch {
	case o.blocksAll, !HasResponse(s):
		return true
	case s.Code == probe.CodeBadAnswer:
		return false
	case s.Kind == probe.ServiceDNSUDP:
		return o.Cause == causes.UDPFiltered
	}
	return o.blocksTCP
}

// covers reports whether the outage is at a client's node, a backend's node or the path between them. Unknown backends
// may be on any node that failed at about the same time.
func (o *outage) covers(client string, at Backends, began time.Time) bool {
	const coincident = 15 * time.Second
	nodes := o.Location.Nodes
	has := func(node string) bool { _, isThere := slices.BinarySearch(nodes, node); return isThere }
	switch {
	case o.Location.Scope == locate.ScopeCluster:
		return true
	case o.Location.Scope == locate.ScopePair && len(nodes) == 2:
		return has(client) && slices.ContainsFunc(at.Nodes, func(n string) bool { return n != client && has(n) })
	}
	return has(client) || slices.ContainsFunc(at.Nodes, has) ||
		at.AreUnknown && len(nodes) > 0 && began.Sub(o.Since).Abs() <= coincident
}
