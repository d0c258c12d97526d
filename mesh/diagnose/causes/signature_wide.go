package causes

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// signCluster reads what fails all over the cluster.
func (r *signing) signCluster(p *locate.Picture) {
	podNet, hosts := r.touches(pp) || r.touches(hp), r.touches(hh)
	switch {
	case r.Inside:
		r.is(NodeRoutingBroken)
	case r.Partial:
		r.is(Unexplained)
		r.Severity = Warning
	case r.isRefused():
		r.signRefused(p, podNet)
	case hosts && !podNet:
		r.signHosts(NodeUnreachable)
	case r.onlyUDP():
		r.remains(ProtocolBlocked, UDPFiltered)
		r.Connects = true
	case hosts:
		r.is(NodeUnreachable)
	default:
		r.signPods(p, podNet)
	}
}

// signHosts reads that host agents do not reach each other. Where pings do, it is the agents' port. That pods do shows
// little: they may have a network of their own. Without pings it is of another kind.
func (r *signing) signHosts(other Kind) {
	pings, sure := r.Facts.AnswersPing(locate.Out)
	if pings {
		r.remains(PortBlocked, AgentPortBlocked)
	} else {
		r.is(other)
	}
	r.Unsure = !sure
}

// hearsPods reports whether it is known how pods of other nodes are reached.
func (r *signing) hearsPods() bool {
	return r.Cells.Known[pp][locate.Out]+r.Cells.Known[hp][locate.Out] > 0
}

// signPods reads what is wrong with pods everywhere while nodes reach each other.
func (r *signing) signPods(p *locate.Picture, podNet bool) {
	switch {
	case podNet && r.arePodsLost():
		r.is(PodAttachmentBroken)
	case podNet && r.touches(ph):
		r.signForwarding()
	case podNet && !r.touches(pp) && r.Cells.Known[pp][locate.Out] > 0:
		r.is(PodIngressBlocked)
	case podNet && (r.touches(hp) || !hasHosts(p)):
		r.is(OverlayBroken)
	case podNet:
		r.remains(PodIngressBlocked, PolicyOrFilter)
		r.Unsure = r.Cells.Known[hp][locate.Out] == 0 // none of them is heard yet
	case hostsAreUnheard(&r.Cells):
		_, isSure := r.Facts.AnswersPing(locate.Out)
		r.is(PortBlocked)
		r.Unsure = !isSure
	default:
		r.is(PodEgressBlocked)
		r.signUnheard()
	}
}

// arePodsLost reports whether hardly any pod is heard, and nodes do not reach even their own ones: what is between the
// nodes has no part in that.
func (r *signing) arePodsLost() bool {
	known := &r.Cells.Known
	ofPods, ofHosts := known[pp][locate.Out]+known[ph][locate.Out], known[hp][locate.Out]+known[hh][locate.Out]
	pings, _ := r.Facts.AnswersPing(locate.Out)
	return 5*ofPods <= ofHosts && r.Cells.Heard[0] && r.Cells.Local[0] == r.Class && !pings
}

// hostsAreUnheard reports whether nobody hears of any path that begins at a node itself.
func hostsAreUnheard(c *locate.Cells) bool {
	return c.Known[hh][locate.Out]+c.Known[hp][locate.Out]+c.Known[hh][locate.In]+c.Known[hp][locate.In] == 0
}

// signForwarding reads what is wrong where pods reach neither those of other nodes nor these.
func (r *signing) signForwarding() {
	switch {
	case r.Cells.Local == [2]locate.Class{r.Class, r.Class}:
		r.is(PodAttachmentBroken)
	case r.Cells.Known[hp][locate.Out] > 0 && !r.touches(hp):
		r.is(PodEgressBlocked)
	default:
		r.is(ForwardingBroken)
	}
}

// hasHosts reports whether there are agents of the host network.
func hasHosts(p *locate.Picture) bool {
	return slices.ContainsFunc(p.Nodes, func(n locate.Node) bool { return n.Agent[mesh.Host] >= 0 })
}

// isRefused reports whether most paths are refused at once: then packets do arrive.
func (r *signing) isRefused() bool {
	return r.Facts.Mostly(locate.Out, probe.UDP, probe.CodeRefused) ||
		r.Facts.Mostly(locate.Out, probe.TCP, probe.CodeRefused)
}

// signRefused tells agents that are gone everywhere from filters that refuse in their place. A filter for pods admits
// the pod's own node.
func (r *signing) signRefused(p *locate.Picture, toPods bool) {
	network, local := mesh.Host, 1
	if toPods {
		network, local = mesh.Pod, 0
	}
	report, fallSilent := r.reporting(p, network)
	switch {
	case !report && !(r.Cells.Heard[local] && r.Cells.Local[local] == locate.Fine):
		r.shows(AgentDown, ProcessDown)
		r.Severity, r.Network, r.own.silent[network], r.Unsure = Warning, network.String(), true, !fallSilent
	case toPods:
		r.shows(PodIngressBlocked, PolicyOrFilter)
	case r.touches(hh):
		r.shows(PortBlocked, AgentPortBlocked)
	default: // pods alone are refused
		r.is(PodEgressBlocked)
		return
	}
	r.Proof = Answered
}

// reporting says whether most agents of a network have reported since the trouble began, and whether most have been
// silent for long.
func (r *signing) reporting(p *locate.Picture, network mesh.Network) (report, fallSilent bool) {
	began, _ := r.Facts.Began()
	agents, heard, silent := 0, 0, 0
	for n := range p.Nodes {
		at := p.Nodes[n].Agent[network]
		if at < 0 {
			continue
		}
		agents++
		switch state, last := p.View.Reported(int(at)); {
		case state != mesh.Reporting:
			silent++
		case last.After(began.Add(time.Second)):
			heard++
		}
	}
	return 2*heard > agents, 2*silent > agents
}
