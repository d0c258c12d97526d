package mesh

import (
	"slices"

	"netchecker/probe"
)

// Excuse says why a PackedPathSet may fail if its destinations have an expected absence. Such a set has no From.
type Excuse string

const (
	// ExcuseStopped is for nodes that no longer run. Their failing paths need no extra probes.
	ExcuseStopped Excuse = "stopped"
	// ExcuseChanging is for agents that start or end. They are probed as usual, since the results end their absence.
	ExcuseChanging Excuse = "changing"
)

// PathSeriesTargets is the default number of targets up to which an agent exports series for each path.
const PathSeriesTargets = 200

// PackAbsent returns the paths to absent nodes and agents, as a server sends them to agents.
func (v *View) PackAbsent() (sets []PackedPathSet) {
	add := func(excuse Excuse, nodes []string, networks ...Network) {
		if len(nodes) == 0 {
			return
		}
		slices.Sort(nodes)
		sets = append(sets, PackedPathSet{To: NodeSet{Names: nodes}.pack(), Kinds: kindsTo(networks), Excuse: excuse})
	}
	var stopped, changing []string
	for node := range v.absences.Nodes {
		if v.hasStopped(node) {
			stopped = append(stopped, node)
		} else {
			changing = append(changing, node)
		}
	}
	add(ExcuseStopped, stopped, Pod, Host)
	add(ExcuseChanging, changing, Pod, Host)
	for network, nodes := range v.excusedOnServingNodes() {
		add(ExcuseChanging, nodes, Network(network))
	}
	return sets
}

// hasStopped reports whether a node has served, is absent, and has no agent that reports again.
func (v *View) hasStopped(node string) bool {
	absence, isAbsent := v.absences.Nodes[node]
	if !isAbsent || absence.Phase == PhaseJoining {
		return false
	}
	for network := range Network(Networks) {
		i, isKnown := v.Find(Key{Node: node, Network: network})
		if !isKnown || v.entries[i] == nil || v.entries[i].stale(v.Generated) {
			continue
		}
		if _, last := v.Reported(i); last.After(absence.Since) {
			return false
		}
	}
	return true
}

// excusedOnServingNodes returns, by network, the serving nodes whose agent is excused.
func (v *View) excusedOnServingNodes() (nodes [Networks][]string) {
	for i, report := range v.reports {
		m := &v.members[i]
		if report == ReportExcused && v.absences.Nodes[m.Node].Phase == PhaseServing {
			nodes[m.Network&1] = append(nodes[m.Network&1], m.Node)
		}
	}
	return nodes
}

func kindsTo(networks []Network) (kinds KindSet) {
	for _, to := range networks {
		for f := range kinds {
			kinds[f] |= WantKind(KindOf(Pod, to)) | WantKind(KindOf(Host, to))
		}
	}
	return kinds
}

// BadToAway counts the paths to agents that are away which the row of agent i reports as degraded or failing.
func (v *View) BadToAway(i int) int {
	if v.reports[i] != Reporting {
		return 0
	}
	counts := v.tallies[i][classLeft]
	return int(counts[probe.Degraded] + counts[probe.Failing])
}
