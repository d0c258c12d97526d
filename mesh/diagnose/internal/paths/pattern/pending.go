package pattern

import (
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// unsettled are the conditions under which the pattern of failing paths may still change.
var unsettled = []condition{awaitsAgent, awaitsReceipts, awaitsOtherProbes, awaitsHostRows}

// awaitsAgent holds while a late agent may turn out to be dead or hung.
func awaitsAgent(p *Pattern) bool {
	if p.IsCluster() && p.Kind == causes.AgentDown {
		_, areOverdue := p.reporting(p.refusingNetwork())
		return !areOverdue
	}
	lives, isSure := p.lives()
	return p.IsCutOff() && p.place()&AtAgent != 0 && p.ofAgents(p.Reports.Late) &&
		(!isAgentSilent(p) || !isRefusedIn(p) && lives && !isSure)
}

// awaitsReceipts holds while the destinations have not said whether they receive the requests. If they do, no filter
// there is to blame.
func awaitsReceipts(p *Pattern) bool {
	const untilHeard = 6 * time.Second
	if p.Kind == causes.PodEgressBlocked && !isRefusedOut(p) {
		return !p.Facts.IsDirected()
	}
	return p.Lost == locate.Unclear && p.Stats.View.Generated.Sub(p.Began) < untilHeard && !p.Connects &&
		p.Proof < causes.Answered && (p.losesReplies(locate.InOnly) || p.losesReplies(locate.OutOnly))
}

// awaitsOtherProbes holds while probes that seem to pass have not had their turn since the fault began.
func awaitsOtherProbes(p *Pattern) bool {
	if !p.IsCutOff() {
		_, isSure := p.losesNew()
		return p.Class == locate.TCPOnly && !isSure
	}
	_, isPingSure := p.Facts.AnswersPing(locate.Out)
	_, isHostPingSure := p.Facts.Hosts.Pass(probe.ICMP)
	_, isHostTCPSure := p.Facts.Hosts.Pass(probe.TCP)
	switch p.Kind {
	case causes.NodeUnreachable, causes.PairBroken, causes.Partition:
		return areHostsCut(p) && !(isHostPingSure && isHostTCPSure)
	case causes.PortBlocked:
		return !p.IsNode() && p.Proof < causes.Answered && !isPingSure
	}
	return p.IsLocalPartOfMore()
}

// awaitsHostRows holds while it is unknown whether the hosts still reach the pods that other pods do not.
func awaitsHostRows(p *Pattern) bool {
	return p.IsCluster() && p.Class == locate.Unreachable && p.Cause == causes.PolicyOrFilter &&
		p.Proof < causes.Answered && p.Cells.Known[hp][locate.Out] == 0
}
