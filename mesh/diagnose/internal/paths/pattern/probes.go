package pattern

import (
	"cmp"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

// This file tests which probes of the failing paths fail, and with which errors.

// IsCutOff reports whether all probes fail, or at a node all that are new: then it is no matter of one protocol.
func (p *Pattern) IsCutOff() bool {
	return p.Class == locate.Unreachable || p.IsNode() && p.StopsNewFlows()
}

// StopsNewFlows reports whether only established flows pass.
func (p *Pattern) StopsNewFlows() bool {
	isNewLost, _ := p.losesNew()
	return p.Class == locate.TCPOnly && isNewLost
}

// losesNew reports whether UDP probes fail as well where connections do, as far as their flows are new. That is not
// sure while few have failed, since agents renew their flows one peer at a time.
func (p *Pattern) losesNew() (yes, sure bool) {
	lossy, all := 0, 0
	for w := range locate.Way(locate.Ways) {
		for state, n := range p.Facts.States[w][probe.UDP] {
			all += n
			if probe.State(state) >= probe.Degraded {
				lossy += n
			}
		}
	}
	yes = 3*lossy > all
	return yes, yes || lossy == 0
}

// isByChance reports whether connections fail only because of random loss, which hits full-size probes now and then as
// well. A filter of new flows loses all of a flow or none, which only paths with a living flow can show.
func (p *Pattern) isByChance() bool {
	inState := func(k probe.Kind, state probe.State) int {
		return p.Facts.States[locate.Out][k][state] + p.Facts.States[locate.In][k][state]
	}
	living := inState(probe.UDP, probe.OK) + inState(probe.UDP, probe.Degraded)
	return p.isMost(inState(probe.MTU, probe.Degraded)) && 2*p.Facts.Flows <= living
}

// isMost reports whether a number is more than half of the sampled paths.
func (p *Pattern) isMost(n int) bool {
	return 2*n > p.Facts.Paths[locate.Out]+p.Facts.Paths[locate.In]
}

func hasStranger(at mesh.Network) condition {
	return func(p *Pattern) bool { return p.Facts.Strangers[at] > 0 && !p.areStrangersOfPeers() }
}

// areStrangersOfPeers reports whether a node only meets them on a few of its bad paths, at the addresses of other
// nodes. That is a second fault, and does not explain the other paths.
func (p *Pattern) areStrangersOfPeers() bool {
	strangers := p.Facts.Strangers[mesh.Pod] + p.Facts.Strangers[mesh.Host]
	return p.IsNode() && !p.Facts.IsImpersonated && 2*strangers < p.Facts.Paths[locate.Out]
}

func isTranslated(p *Pattern) bool {
	_, isSure := p.Facts.IsTranslated()
	return isSure && !p.areStrangersOfPeers()
}

func areRepliesLost(p *Pattern) bool    { return p.Facts.AreAnswersLost() }
func arePinged(p *Pattern) bool         { yes, _ := p.Facts.AnswersPing(locate.Out); return yes }
func hostsConnect(p *Pattern) bool      { yes, _ := p.Facts.Hosts.Pass(probe.TCP); return yes }
func hostsPing(p *Pattern) bool         { yes, _ := p.Facts.Hosts.Pass(probe.ICMP); return yes }
func losesFlows(p *Pattern) bool        { return p.isMost(p.Facts.Flows) }
func losesLarge(p *Pattern) bool        { return p.Class == locate.MTU || p.isMost(p.Facts.BigFlows) }
func isSlow(p *Pattern) bool            { return p.Measured == nil && p.IsSlow() }
func isAnsweredByOther(p *Pattern) bool { return p.eitherWay(probe.TCP, probe.CodeBadAnswer) }
func isTCPRefused(p *Pattern) bool      { return p.Facts.Mostly(locate.In, probe.TCP, probe.CodeRefused) }
func isRefusedOut(p *Pattern) bool      { return p.isRefused(locate.Out) }

// measures returns the condition that pooled counts show an effect.
func measures(effect causes.Effect) condition {
	return func(p *Pattern) bool { return p.Measured != nil && p.Measured.Effect == effect }
}

func isAlwaysLate(p *Pattern) bool { return p.Measured.Share > 0.8 }

// hits returns the condition that a measured fault is one of some traffic.
func hits(traffic causes.Traffic) condition {
	return func(p *Pattern) bool { return p.Measured.Traffic == traffic }
}

func isRefusedIn(p *Pattern) bool {
	if p.isRefused(locate.In) {
		return true
	}
	return p.Cells.Touched(locate.In) == 0 && (p.isRefusedInside(mesh.Pod) || p.isRefusedInside(mesh.Host))
}

// isRefused reports whether most probes are refused at once, so that they do arrive.
func (p *Pattern) isRefused(w locate.Way) bool {
	return p.Facts.Mostly(w, probe.UDP, probe.CodeRefused) || p.Facts.Mostly(w, probe.TCP, probe.CodeRefused)
}

// isRefusedInside reports whether an agent of the suspect node is silent and its port refuses the other one.
func (p *Pattern) isRefusedInside(agent mesh.Network) bool {
	return p.Reports.Silent[agent] && p.Facts.IsRefusedInside(int(agent))
}

func (p *Pattern) eitherWay(k probe.Kind, code probe.Code) bool {
	return p.Facts.Mostly(locate.Out, k, code) || p.Facts.Mostly(locate.In, k, code)
}

// AreConnectionsRefused reports whether only connections fail, and most of them at once in some direction.
func (p *Pattern) AreConnectionsRefused() bool {
	return p.Class == locate.TCPOnly && p.eitherWay(probe.TCP, probe.CodeRefused)
}

// IsSelectiveForPods reports whether paths to pods fail, although new flows of another protocol pass there, or new
// connections in the other direction.
func (p *Pattern) IsSelectiveForPods() bool {
	if !p.PodsFail() || p.Partial {
		return false
	}
	switch p.Class {
	case locate.TCPOnly:
		passes, _ := p.Facts.Pass(probe.UDP)
		return passes || p.AreConnectionsRefused()
	case locate.ICMPOnly:
		return true
	case locate.Unreachable:
		c := &p.Cells
		works := func(w locate.Way) bool { return c.Known[pp][w] > 0 && c.Bad[pp][w]+c.Fresh[pp][w] == 0 }
		isOneSided := p.IsNode() && c.Touches(pp) && (works(locate.Out) || works(locate.In))
		return p.Connects || isOneSided && !c.Touches(hh) // a stateful filter of the hosts has one side too
	}
	return false
}

func isTCPHung(p *Pattern) bool {
	return p.Facts.Mostly(p.Inward(), probe.TCP, probe.CodeHung, probe.CodeReset)
}

// isUDPOnly reports whether connections go on where UDP has been dead for long enough.
func isUDPOnly(p *Pattern) bool {
	f := &p.Facts
	if p.Class != locate.Unreachable || f.Paths == [locate.Ways]int{} {
		return false
	}
	connects := func(w locate.Way) bool { return f.Paths[w] == 0 || f.Still(w, probe.TCP, probe.OK) }
	return connects(locate.Out) && connects(locate.In)
}

// seemsRejected reports whether peers get ICMP errors from a node whose host agent reports. Otherwise ARP may fail.
func seemsRejected(p *Pattern) bool {
	reports := p.Cells.Known[hh][locate.Out]+p.Cells.Known[hp][locate.Out] > 0
	return reports && p.Facts.Any(locate.In, probe.CodeHostUnreachable) && !p.hasSnapshotSince()
}

func (p *Pattern) hasSnapshotSince() bool {
	agent := p.Stats.Nodes[p.Node].Agent[mesh.Host]
	if agent < 0 || p.Began.IsZero() {
		return false
	}
	snapshot, at := p.Stats.Standings.EvidenceOf(int(agent))
	return snapshot != nil && at.After(p.Began)
}

func isHung(p *Pattern) bool {
	lives, sure := p.lives()
	return lives && sure && p.Facts.Mostly(locate.In, probe.TCP, probe.CodeHung)
}

// lives reports whether the kernel behind the suspect's address answers, and whether that is sure. Where pings are
// filtered, accepted connections show it, but only those from the node itself: a proxy may accept others.
func (p *Pattern) lives() (yes, sure bool) {
	f := &p.Facts
	if yes, sure = f.AnswersPing(locate.In); yes || p.Shape == locate.ShapeCut {
		return yes, sure
	}
	sure = f.Still(locate.In, probe.TCP, probe.Failing)
	if f.Any(locate.In, probe.CodeLoss) { // an agent behind a lossy link answers now and then
		return false, sure
	}
	isAccepted := p.ofAgents([...]bool{mesh.Pod: f.IsHungInside(0), mesh.Host: f.IsHungInside(1)})
	return isAccepted && f.Mostly(locate.In, probe.TCP, probe.CodeHung), sure
}

// stalls reports whether connections open and then carry no data, and no agent is to blame.
func stalls(p *Pattern) bool { return p.eitherWay(probe.TCP, probe.CodeHung) && clearsAgents(p) }

// clearsAgents reports whether no agent is why connections fail. One that hangs or does not listen still opens
// connections, and does not answer its own node either. Both of a node do not fail at once while they answer UDP.
func clearsAgents(p *Pattern) bool {
	c := &p.Cells
	isHit := [mesh.Networks]bool{mesh.Pod: p.PodsFail(), mesh.Host: c.Touches(ph) || c.Touches(hh)}
	areBothHit := isHit == [mesh.Networks]bool{true, true} && c.Heard == [2]bool{}
	if p.Scope == locate.ScopePair || p.IsNode() && (c.Touched(locate.Out) != 0 || areBothHit) {
		return true
	}
	answersOwnNode := func(of mesh.Network) bool { return isHit[of] && c.Heard[of] && c.Local[of] == locate.Fine }
	return answersOwnNode(mesh.Pod) || answersOwnNode(mesh.Host)
}

func isTooBig(p *Pattern) bool { return areSendersTold(&p.Facts) }

// areSendersTold reports whether senders get an error for their full-size packets.
func areSendersTold(s *locate.Sample) bool {
	for _, codes := range s.BigFrom { // pods first
		told, silence := codes[probe.CodeTooBig], codes[probe.CodeTimeout]+codes[probe.CodeLoss]
		if told+silence > 0 {
			return 2*told >= silence
		}
	}
	return false
}

// IsDiscovered reports whether senders on all nodes get an error for packets that are too big, and TCP works.
func (p *Pattern) IsDiscovered() bool {
	if p.Class != locate.MTU || !p.IsCluster() || p.Inside || p.Partial {
		return false
	}
	connects, _ := p.Facts.Pass(probe.TCP)
	return p.Weight == 0 || p.Kind == causes.MTUMismatch && connects
}

// WithSharedPathMTU adds a suspect without failing paths if the agents have agreed on a smaller MTU. It replaces the
// nodes whose agents are told the same MTU but have not accepted it yet.
func WithSharedPathMTU(stats *locate.PathStats, suspects []locate.Suspect) []locate.Suspect {
	members := func(yield func(*roster.Member) bool) {
		for i := 0; i < stats.View.Len() && yield(stats.View.Agent(i)); i++ {
		}
	}
	mtu := cmp.Or(roster.SharedPathMTU(members, mesh.Pod, stats.Family),
		roster.SharedPathMTU(members, mesh.Host, stats.Family))
	isFailing := func(s locate.Suspect) bool { return s.Class == locate.MTU && s.Scope == locate.ScopeCluster }
	if mtu == 0 || slices.ContainsFunc(suspects, isFailing) {
		return suspects
	}
	suspects = slices.DeleteFunc(suspects, func(s locate.Suspect) bool {
		connects, _ := s.Facts.Pass(probe.TCP)
		return s.Class == locate.MTU && locate.Median(s.Facts.Sizes) == int(mtu) && connects && areSendersTold(&s.Facts)
	})
	return append(suspects, locate.Suspect{
		Class: locate.MTU, Scope: locate.ScopeCluster, Node: None, A: None, B: None, Witnesses: len(stats.All()),
		Facts: locate.Sample{Sizes: []int{int(mtu)}},
	})
}
