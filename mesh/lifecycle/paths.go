package lifecycle

import (
	"iter"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// paths answers one step's questions about the paths of nodes.
type paths struct {
	// view excuses no agent.
	view *mesh.View
	// nodeOf has the node of each agent of the view.
	nodeOf []*node
	// reportingNodes counts those that serve and report.
	reportingNodes int
	isBlamed       map[string]bool
	// failing is nil until failingTo needs it.
	failing []int32
}

// isWitness reports whether the paths of agent i say something about their other end.
func (p *paths) isWitness(i int) bool {
	if state, _ := p.view.Reported(i); state != mesh.Reporting || p.nodeOf[i].Phase != mesh.PhaseServing {
		return false
	}
	row, _ := p.view.RowOf(i)
	return row.Doubt == 0
}

// failingTo returns how many other nodes have a bad path to an agent.
func (p *paths) failingTo(agent int) int {
	if p.failing == nil {
		p.countFailing()
	}
	return int(p.failing[agent])
}

// countFailing reads the same paths as the diagnosis does, so that no finding comes first.
func (p *paths) countFailing() {
	v := p.view
	p.failing = make([]int32, v.Len())
	lastSource := make([]*node, v.Len())
	var votes []mesh.Vote
	for i, source := range p.nodeOf {
		if !v.HasBad(i) || !p.isWitness(i) {
			continue
		}
		votes = v.BadPaths(votes[:0], i)
		if v.HasDatedVotes(i) {
			votes = v.Votes(votes, i, probe.UDP, mesh.SampleSize)
		}
		accepts := v.AcceptsFrom(i)
		for _, vote := range votes {
			to, state := vote.Place>>1, mesh.Cell{States: vote.States}.ProbeState(probe.UDP)
			if state < probe.Degraded || p.nodeOf[to] == source || lastSource[to] == source {
				continue
			}
			if accepts == nil || !accepts(vote.Place, state) {
				lastSource[to] = source
				p.failing[to]++
			}
		}
	}
}

// of yields the paths inside a node, and those between it and the serving nodes without a fault.
func (p *paths) of(n *node) iter.Seq[mesh.Path] {
	return func(yield func(mesh.Path) bool) {
		for peer, other := range p.nodeOf {
			state, _ := p.view.Reported(peer)
			if state != mesh.Reporting || other != n && (!p.isWitness(peer) || p.isBlamed[other.name]) {
				continue
			}
			for i := range n.agents {
				if a := &n.agents[i]; a.report == mesh.Reporting && !p.between(a.index, peer, yield) {
					return
				}
			}
		}
	}
}

// between yields the paths between two agents that are not accepted, and reports whether to go on.
func (p *paths) between(a, b int, yield func(mesh.Path) bool) bool {
	for f := range mesh.Family(mesh.Families) {
		for _, ends := range [...][2]int{{a, b}, {b, a}} {
			path, exists := p.view.PathBetween(ends[0], ends[1], f)
			if exists && !path.IsAccepted && !yield(path) {
				return false
			}
		}
	}
	return true
}

// work reports whether all agents of a node report, and their paths and services are ok.
func (p *paths) work(n *node) bool {
	// Until a node is Ready, the pod of its pod agent may not exist.
	if !n.isReporting() || !n.listed.isReady() && !n.agents[mesh.Pod].isLive() {
		return false
	}
	for i := range n.agents {
		if a := &n.agents[i]; a.isExpected() && (!a.isLive() || !p.servicesWork(a)) {
			return false
		}
	}
	for path := range p.of(n) {
		if path.State != probe.OK {
			return false
		}
	}
	return true
}

// servicesWork reports whether an agent reaches the services that one on a serving node does. The node's service proxy
// may start after its CNI.
func (p *paths) servicesWork(a *agent) bool {
	own, _ := p.view.RowOf(a.index)
	for i := range p.nodeOf {
		if p.view.Agent(i).Network != a.member.Network || !p.isWitness(i) {
			continue
		}
		other, _ := p.view.RowOf(i)
		return !slices.ContainsFunc(own.Services, func(s probe.Service) bool {
			worksThere := func(o probe.Service) bool { return o.Name == s.Name && o.State == probe.OK }
			return s.State != probe.OK && slices.ContainsFunc(other.Services, worksThere)
		})
	}
	return true
}

// areRecovering reports whether a node has bad paths, and hardly any of them has lost a probe since a time.
func (p *paths) areRecovering(n *node, since time.Time) bool {
	const sample = 256
	bad, losing := 0, 0
	for path := range p.of(n) {
		if path.State < probe.Degraded {
			continue
		}
		if p.view.LastLoss(&path).After(since) {
			losing++
		}
		if bad++; bad == sample {
			break
		}
	}
	return 10*losing < bad
}
