package lifecycle

import (
	"time"

	"netchecker/mesh"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
)

// node is what the tracker remembers of one node. Its times are by the server's clock.
type node struct {
	state
	name string
	// listed is its Node, if isListed.
	listed    Node
	isListed  bool
	hasBooted bool
	// found is when it was first listed, if it existed before. mustResume is set until resume has given it a state.
	found      time.Time
	mustResume bool
	// wasDown is set once it was silent and NotReady, until it reports again.
	wasDown bool
	// hadFinding is whether it was blamed when an agent last ran.
	hadFinding bool
	// hasHadAgents stays set when its pods are deleted before it.
	hasHadAgents bool
	agents       [mesh.Networks]agent
}

// agent is what the tracker remembers of a node's agent in one network.
type agent struct {
	// index is its number in the present view, and member nil if it has no address there.
	index  int
	member *roster.Member
	report mesh.ReportState
	// pod is the one that is not terminating; nil for none.
	pod *Pod
	// boot is that of the run that reported last, and started when a run last began.
	boot    uint64
	started time.Time
	// standIn is the Boot under which it was put into the roster without having joined.
	standIn uint64
	// mayBeStalled is set while its rows may be late only because it keeps pausing for lack of CPU.
	mayBeStalled bool
	silence
}

// silence notices that an agent has stopped before its row goes stale, which takes longer than a finding does.
type silence struct {
	lastRow time.Time
	// failing is how many nodes had bad paths to it in the last step, and usual how many had at its last row.
	failing, usual int
	isWatched      bool
	// isSuspected is set once further paths have failed after its last row.
	isSuspected bool
	// refuted is when a row last showed that to be a fault of the network.
	refuted time.Time
}

// follow takes the time of the last row, and the number of nodes that have bad paths to the agent, of so many peers.
// Only the running ones among these can report that.
func (s *silence) follow(lastRow time.Time, failing, peers, running int, now time.Time) {
	if !s.isWatched {
		s.failing, s.usual, s.isWatched = failing, failing, true
	}
	if !lastRow.Equal(s.lastRow) {
		if s.usual = s.failing; s.isSuspected {
			s.usual, s.refuted = failing, now
		}
		s.lastRow, s.isSuspected = lastRow, false
	}
	enough := min(2, peers, running)
	if now.Sub(s.refuted) < time.Minute { // on a lossy node, some paths always begin to fail
		enough = (peers - s.usual + 1) / 2
	}
	s.failing, s.usual = failing, min(s.usual, failing)
	s.isSuspected = s.isSuspected || failing-s.usual >= max(enough, 1)
}

func (a *agent) isLive() bool { return a.report == mesh.Reporting && !a.isSuspected || a.mayBeStalled }

// mayStall reports whether the agent has stalled lately, and its last row is no older than a stall accounts for.
func (a *agent) mayStall(v *matrix.View) bool {
	if a.report != mesh.Reporting && a.report != mesh.ReportStale {
		return false
	}
	row, _ := v.RowOf(a.index)
	_, lastRow := v.Reported(a.index)
	return row != nil && row.HasStalled() && v.Generated.Sub(lastRow) < row.Interval+stallLimit
}

func (a *agent) hasRunningPod() bool { return a.pod != nil && !a.pod.Started.IsZero() }

// isExpected reports whether the agent should report once its node serves.
func (a *agent) isExpected() bool {
	return a.pod != nil || a.member != nil && a.report != mesh.ReportLeft
}

func (n *node) hasAgents() bool {
	return n.hasMembers() || n.agents[mesh.Pod].pod != nil || n.agents[mesh.Host].pod != nil
}

func (n *node) hasMembers() bool {
	return n.agents[mesh.Pod].member != nil || n.agents[mesh.Host].member != nil
}

func (n *node) isReporting() bool {
	return n.agents[mesh.Pod].report == mesh.Reporting || n.agents[mesh.Host].report == mesh.Reporting
}

// isHeard reports whether the server or gossip still hears one of its agents.
func (n *node) isHeard() bool {
	for i := range n.agents {
		if m := n.agents[i].member; m != nil && m.Life == roster.Alive {
			return true
		}
	}
	return n.isReporting()
}

// list takes the node's latest Node.
func (n *node) list(next *Node) {
	n.hasBooted = n.hasBooted || n.listed.BootID != "" && next.BootID != n.listed.BootID
	n.listed, n.isListed = *next, true
}

// followAgents notes the restarts and the silence of the node's agents.
func (n *node) followAgents(p *paths) {
	now := p.view.Generated
	for i := range n.agents {
		a := &n.agents[i]
		a.mayBeStalled = a.mayStall(p.view)
		if a.report != mesh.Reporting {
			a.silence = silence{}
			continue
		}
		row, _ := p.view.RowOf(a.index)
		if a.boot != 0 && a.boot != row.Source.Boot {
			a.started, a.silence = now, silence{}
			n.hasBooted = n.hasBooted || n.wasDown // Kubernetes may report the new boot later
		}
		a.boot = row.Source.Boot
		if !n.listed.isAnnounced() {
			a.silence = silence{}
			continue
		}
		_, lastRow := p.view.Reported(a.index)
		a.follow(lastRow, p.complaintsAbout(a.index).unreachable, p.reportingNodes-1, p.runningNodes(), now)
	}
	n.wasDown = !n.isReporting() && (n.wasDown || n.listed.NotReady)
}

// observe returns the input of the node's next transition.
func (n *node) observe(p *paths, isCurrent bool) observation {
	o := observation{
		now: p.view.Generated, Node: &n.listed, isCurrent: isCurrent, hasBooted: n.hasBooted,
		restarted: later(n.agents[mesh.Pod].started, n.agents[mesh.Host].started), turn: p.turn, paths: nodePaths{p, n},
	}
	o.lacksPodAgent = p.hasPodAgents && !n.agents[mesh.Pod].isLive()
	live, left, silent := n.countAgents()
	if live > 0 {
		n.hadFinding = p.isBlamed[n.name]
	}
	o.hasFinding = n.hadFinding || p.isBlamed[n.name]
	failing := max(n.agents[mesh.Pod].failing, n.agents[mesh.Host].failing)
	o.isHealthy = silent == 0 && !o.hasFinding && 2*failing < max(p.reportingNodes, 1)
	o.isRunning = live > 0 && silent == 0
	saidGoodbye := left > 0 && live+silent == 0 && !n.hasLostItsPods()
	// The kubelet may end the CNI's pod before those of the agents.
	o.isShutDown = n.listed.IsShuttingDown || saidGoodbye && n.listed.NotReady
	o.hasLeft = left > 0
	o.lastRow = n.agents[mesh.Host].lastRow
	o.isStopped = o.isShutDown || saidGoodbye || n.hasFallenSilent(o.hasFinding)
	if n.Phase != mesh.PhaseServing {
		o.firstRuns, o.allRun = n.runsSince(o.now)
	}
	return o
}

func (n *node) countAgents() (live, left, silent int) {
	for i := range n.agents {
		switch a := &n.agents[i]; {
		case a.isLive():
			live++
		case a.report == mesh.ReportLeft:
			left++
		case a.member != nil, a.hasRunningPod(), a.pod != nil && n.listed.Lost:
			silent++
		}
	}
	return live, left, silent
}

// hasFallenSilent goes by the host agent alone if the node has a finding. The paths to its pod agent may have failed
// already, and then do not show that it stops.
func (n *node) hasFallenSilent(hasFinding bool) bool {
	live, _, silent := n.countAgents()
	host := &n.agents[mesh.Host]
	return silent > 0 && live == 0 || hasFinding && host.isSuspected && !host.mayBeStalled
}

// hasLostItsPods reports whether the agents were taken off a node that stays, as by a new nodeSelector.
func (n *node) hasLostItsPods() bool {
	return n.agents[mesh.Pod].pod == nil && n.agents[mesh.Host].pod == nil && !n.listed.Leaving
}

// runsSince returns since when one and all of the agents have run during the node's absence. A pod stays Running while
// its node is down, so only its start counts.
func (n *node) runsSince(now time.Time) (first, all time.Time) {
	isComplete := true
	for i := range n.agents {
		a, since := &n.agents[i], now
		switch {
		case !a.started.Before(n.stopped):
			since = a.started
		case !a.isLive():
			isComplete = isComplete && !a.isExpected()
			continue
		}
		first, all = notAfter(first, since), later(all, since)
	}
	if !isComplete {
		return first, time.Time{}
	}
	return first, all
}
