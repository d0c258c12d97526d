package pattern

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Reports says which agents of a suspect node have reported since the fault began.
type Reports struct {
	// Silent agents do not report, and Late ones are about to be silent. Missing ones never existed.
	Silent, Late, Missing [mesh.Networks]bool
	// unjoined agents are known only from Kubernetes. The paths to unjudged ones do not count, as during a restart.
	unjoined, unjudged [mesh.Networks]bool
	// Due is how long after the fault began a late agent counts as silent.
	Due time.Duration
	// isPinged is set if the node answers the pings of others while its host agent is late.
	isPinged bool
}

// reportDelay is how long a row that is due, or that has a change, may take to be made and to find a relay.
const reportDelay = 6 * time.Second

// readReports sets Reports. In a large mesh, the last row of a node that died is still young when the others have lost
// it. If all paths to the node fail, the paths of such a row predate the fault and are dropped from the cells.
func (p *Pattern) readReports() {
	r, current := &p.Reports, p.Cells
	var intervals [mesh.Networks]time.Duration // of the agents whose last row predates the fault
	for network, agent := range p.Stats.Nodes[p.Node].Agent {
		if agent < 0 {
			r.Missing[network] = true
			continue
		}
		state, last := p.Stats.View.Reported(int(agent))
		r.Silent[network] = state == mesh.ReportStale || state == mesh.ReportAbsent
		r.unjoined[network] = p.Stats.Standings.Agents[agent].Has(standing.Unjoined)
		r.unjudged[network] = !p.Stats.Allows(int(agent), standing.Destination)
		r.Late[network] = !p.Stats.Allows(int(agent), standing.Source)
		if p.Class != locate.Unreachable || state != mesh.Reporting || last.After(p.Began) {
			continue
		}
		row, _ := p.Stats.View.RowOf(int(agent))
		r.Late[network], intervals[network] = true, row.Interval
		dropOutgoing(&current, mesh.Network(network))
	}
	r.isPinged = r.Late[mesh.Host] && isPinged(p.Stats, p.Node)
	isCut := r.shapeOf(&current) == locate.ShapeCut
	if isCut {
		p.Cells = current
	}
	for network, interval := range intervals {
		if interval == 0 {
			continue
		}
		soon := interval + reportDelay // the agent itself may notice no change
		if isCut {
			soon = p.Stats.Patience(p.Node)
		}
		r.Due = min(interval*5/2, soon)
		r.Silent[network] = r.Silent[network] || p.Stats.View.Generated.Sub(p.Began) > r.Due
	}
}

// dropOutgoing forgets the paths that begin at the node's agent in a network.
func dropOutgoing(c *locate.Cells, network mesh.Network) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		if from, _ := k.Ends(); from == network {
			c.Bad[k][locate.Out], c.Known[k][locate.Out] = 0, 0
		}
	}
}

// isPinged reports whether a node itself answers the pings of most of a sample of the others.
func isPinged(stats *locate.PathStats, n int) bool {
	const sample = 32
	answers, known := 0, 0
	for _, m := range locate.Spread(stats.PeersOf(n), sample) {
		path := stats.Path(m, n, hh)
		if m == n || path.State == probe.Unknown {
			continue
		}
		known++
		if path.Probes[probe.ICMP].State == probe.OK {
			answers++
		}
	}
	return 2*answers > known
}

// shapeOf returns the shape of the suspect node. The paths into its pods are unknown where a wider fault explains them.
func (r *Reports) shapeOf(c *locate.Cells) locate.Shape {
	if r.isCut(c) {
		return locate.ShapeCut
	}
	shape := locate.ShapeOf(c)
	if r.Missing[mesh.Pod] || c.Known[pp][locate.In]+c.Known[hp][locate.In] > 0 {
		return shape
	}
	isDetached := c.Local[0] == locate.Unreachable || c.Local[1] == locate.Unreachable
	switch {
	case shape == locate.ShapeCut && r.isPinged && !r.Late[mesh.Pod]:
		return locate.ShapeHostIn
	case shape == locate.ShapePodOut && isDetached:
		return locate.ShapeAttach
	case shape == locate.ShapePodOut:
		return locate.ShapeForward
	}
	return shape
}

// isCut reports whether an unreachable and silent pod is all that can be seen of a node that is cut off: the host
// network has no agent there, or fails everywhere while the node answers no ping.
func (r *Reports) isCut(c *locate.Cells) bool {
	isHostHidden := r.Late[mesh.Host] && !r.isPinged && c.Known[hh][locate.In]+c.Known[ph][locate.In] == 0
	if !r.Missing[mesh.Host] && !isHostHidden {
		return false
	}
	isPodSilent := c.Known[pp][locate.Out]+c.Known[ph][locate.Out] == 0
	return isPodSilent && c.At(pp, locate.In) == locate.Broken
}

// ofAgents reports whether something holds for the agents that the suspect's shape points to.
func (p *Pattern) ofAgents(holds [mesh.Networks]bool) bool {
	switch missing := p.Reports.Missing; p.Shape {
	case locate.ShapeCut:
		return (holds[mesh.Pod] || missing[mesh.Pod]) && (holds[mesh.Host] || missing[mesh.Host])
	case locate.ShapeHostIn:
		return holds[mesh.Host]
	}
	return holds[mesh.Pod]
}

func isAgentSilent(p *Pattern) bool  { return p.ofAgents(p.Reports.Silent) }
func hasNoHostAgent(p *Pattern) bool { return p.Reports.Missing[mesh.Host] }

// isUnreachedAgentSilent disregards an agent whose paths do not count. Only the other one is then seen to fail.
func isUnreachedAgentSilent(p *Pattern) bool {
	if p.Facts.Mostly(locate.In, probe.ICMP, probe.CodeRefused) { // only a filter refuses pings
		return isAgentSilent(p)
	}
	holds := p.Reports.Silent
	for network, isUnjudged := range p.Reports.unjudged {
		holds[network] = holds[network] || isUnjudged
	}
	return p.ofAgents(holds) && slices.Contains(p.Reports.Silent[:], true)
}

// IsUnjoined reports whether the agents that the shape of a node points to have never joined.
func (p *Pattern) IsUnjoined() bool { return p.ofAgents(p.Reports.unjoined) }

// isRefusedByOwnNode reports whether an agent refuses the other one of its node, which rules out the network.
func isRefusedByOwnNode(p *Pattern) bool {
	return p.isRefusedInside(mesh.Pod) || p.isRefusedInside(mesh.Host)
}

// refusingNetwork is the network whose agents refuse probes all over the cluster.
func (p *Pattern) refusingNetwork() mesh.Network {
	if p.PodsFail() {
		return mesh.Pod
	}
	return mesh.Host
}

// areAgentsGone tells agents that are gone from filters that refuse in their place, which admit a pod's own node.
func areAgentsGone(p *Pattern) bool {
	at := p.refusingNetwork()
	report, _ := p.reporting(at)
	return !report && !(p.Cells.Heard[at] && p.Cells.Local[at] == locate.Fine)
}

// reporting says whether most agents of a network have reported since the fault began, and whether most are overdue.
func (p *Pattern) reporting(network mesh.Network) (report, areOverdue bool) {
	agents, reported, silent := 0, 0, 0
	for n := range p.Stats.Nodes {
		agent := p.Stats.Nodes[n].Agent[network]
		if agent < 0 {
			continue
		}
		agents++
		if state, _ := p.Stats.View.Reported(int(agent)); state != mesh.Reporting {
			silent++
		} else if p.reportsSince(agent) {
			reported++
		}
	}
	return 2*reported > agents, 2*silent > agents
}

// reportsSince reports whether an agent, which may be none, still reports after the fault began.
func (p *Pattern) reportsSince(agent int32) bool {
	if agent < 0 {
		return false
	}
	state, last := p.Stats.View.Reported(int(agent))
	return state == mesh.Reporting && last.After(p.Began.Add(time.Second))
}

// HasReportedSince reports whether the suspect node has sent a row after the others lost it.
func (p *Pattern) HasReportedSince() bool {
	return slices.ContainsFunc(p.Stats.Nodes[p.Node].Agent[:], p.reportsSince)
}
