package lifecycle

import (
	"iter"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// paths answers one step's questions about the paths of nodes.
type paths struct {
	// view excuses no agent.
	view *matrix.View
	// nodeOf has the node of each agent of the view.
	nodeOf []*node
	// reportingNodes counts those that serve and report.
	reportingNodes int
	hasPodAgents   bool
	isBlamed       map[string]bool
	turn           time.Duration
	// complaints is nil until readComplaints is called.
	complaints []complaints
	// mayHaveStopped has the announced nodes that still count as reporting, and that a peer has lost.
	mayHaveStopped map[*node]bool
	// votes is the buffer of badFrom.
	votes []matrix.Vote
}

// complaints are what other serving nodes report of their paths to one agent.
type complaints struct {
	// unreachable counts the nodes whose small probes are lost, and last is the last of them.
	unreachable int
	last        *node
	// isAnyBad is set if a path is bad in any way.
	isAnyBad bool
}

// isWitness reports whether the paths of agent i say something about their other end.
func (p *paths) isWitness(i int) bool {
	if state, _ := p.view.Reported(i); state != mesh.Reporting || p.nodeOf[i].Phase != mesh.PhaseServing {
		return false
	}
	row, _ := p.view.RowOf(i)
	return row.EffectiveDoubt() == 0
}

func (p *paths) complaintsAbout(agent int) complaints {
	p.readComplaints()
	return p.complaints[agent]
}

// runningNodes is reportingNodes without those that may have just stopped. If many stop together, their last rows are
// current for a few more seconds.
func (p *paths) runningNodes() int {
	p.readComplaints()
	return p.reportingNodes - len(p.mayHaveStopped)
}

func (p *paths) readComplaints() {
	if p.complaints != nil {
		return
	}
	p.complaints = make([]complaints, p.view.Len())
	for i, source := range p.nodeOf {
		if p.view.HasBad(i) && p.isWitness(i) {
			p.addComplaints(i, source)
		}
	}
	p.mayHaveStopped = map[*node]bool{}
	for i, n := range p.nodeOf {
		if p.complaints[i].unreachable > 0 && n.listed.isAnnounced() && p.isWitness(i) {
			p.mayHaveStopped[n] = true
		}
	}
}

func (p *paths) addComplaints(i int, source *node) {
	for to, vote := range p.badFrom(i) {
		if p.nodeOf[to] == source {
			continue
		}
		c := &p.complaints[to]
		c.isAnyBad = true
		isBad := mesh.Cell{States: vote.States}.ProbeState(probe.UDP) >= probe.Degraded
		if isBad && c.last != source && !p.view.IsSlow(i, vote) {
			c.unreachable, c.last = c.unreachable+1, source
		}
	}
}

// badFrom yields the destinations of the bad paths of agent i that are not accepted. When many fail at once, its newest
// probes show that before its cells do, and the diagnosis reads those too.
func (p *paths) badFrom(i int) iter.Seq2[int, matrix.Vote] {
	const many = 32
	return func(yield func(int, matrix.Vote) bool) {
		p.votes = p.view.BadPaths(p.votes[:0], i)
		if p.view.HasDatedVotes(i) && p.view.CountBad(i) > many {
			p.votes = p.view.Votes(p.votes, i, probe.UDP, mesh.SampleSize)
		}
		accepts := p.view.AcceptsFrom(i)
		for _, vote := range p.votes {
			cell := mesh.Cell{States: vote.States}
			if cell.State() < probe.Degraded || accepts != nil && accepts(vote.Place, cell.State()) {
				continue
			}
			if !yield(int(vote.Place>>1), vote) {
				return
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

// nodePaths implements pathTests.
type nodePaths struct {
	*paths
	node *node
}

func (p nodePaths) haveNoFault() bool {
	for i := range p.node.agents {
		a := &p.node.agents[i]
		if !a.isExpected() {
			continue
		}
		if !a.isLive() || p.complaintsAbout(a.index).isAnyBad || p.worstService(a) >= probe.Degraded {
			return false
		}
		for to := range p.badFrom(a.index) {
			if p.nodeOf[to] == p.node || p.isWitness(to) {
				return false
			}
		}
	}
	return true
}

func (p nodePaths) work() bool {
	n := p.node
	// Until a node is Ready, the pod of its pod agent may not exist.
	if !n.isReporting() || !n.listed.isReady() && !n.agents[mesh.Pod].isLive() {
		return false
	}
	for i := range n.agents {
		if a := &n.agents[i]; a.isExpected() && (!a.isLive() || p.worstService(a) != probe.OK) {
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

// worstService returns an agent's worst result for the services that one on a serving node reaches. The node's service
// proxy may start after its CNI.
func (p *paths) worstService(a *agent) probe.State {
	worst := probe.OK
	own, _ := p.view.RowOf(a.index)
	for i := range p.nodeOf {
		if p.view.Agent(i).Network != a.member.Network || !p.isWitness(i) {
			continue
		}
		other, _ := p.view.RowOf(i)
		for _, s := range own.Services {
			worksThere := func(o probe.Service) bool { return o.Name == s.Name && o.State == probe.OK }
			if slices.ContainsFunc(other.Services, worksThere) {
				worst = probe.Worst(worst, s.State)
			}
		}
		break
	}
	return worst
}

// areRecovering allows for a tenth of the bad paths to lose a probe by chance.
func (p nodePaths) areRecovering(since time.Time) bool {
	const sample = 256
	bad, losing := 0, 0
	for path := range p.of(p.node) {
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
