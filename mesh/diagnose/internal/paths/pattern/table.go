package pattern

import (
	"cmp"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/internal/rules"
)

// table has the rules that need no evidence: they read which paths fail, and how. The first that matches gives
// every suspect its kind, and its text unless a rule with evidence matches as well.
var table = []Rule{
	proven(causes.Shown, atAnswer, addressTranslated, isTranslated),
	entry(atAnswer, hostRedirected, hasStranger(mesh.Pod), spares(pp)),
	proven(causes.Shown, atAnswer, podAddressTaken, hasStranger(mesh.Pod)),
	proven(causes.Shown, atAnswer, nodeAddressTaken, hasStranger(mesh.Host)),

	// One node.
	entry(AtNodeCut, nodeAlone, isAlone),
	proven(causes.Answered, AtAgent, agentStopped, isAgentSilent, isRefusedIn),
	proven(causes.Answered, AtAgent, agentHung, isAgentSilent, isHung),
	entry(AtHost|AtPodIngress|AtPodEgress, agentPortBlocked, isUDPOnly, not(losesOtherPorts)),
	entry(AtNodes, agentPortBlocked, isUDPOnly, reachesOtherPorts),
	entry(AtDead&^AtCluster, udpFiltered, isUDPOnly),
	entry(AtHost, as(causes.PortBlocked, repliesLost), isUnanswered),
	entry(AtPair, as(causes.OneWay, repliesLost), isUnanswered),
	entry(AtNodeCut, podsOrNodeDown, isAgentSilent, hasNoHostAgent),
	entry(AtNodeCut, nodeDown, isAgentSilent),
	entry(AtOverlay, as(causes.OverlayBroken, hostPodPathsLost), spares(pp)),
	entry(AtOverlay, overlayBroken),
	entry(AtForwarding, forwardingBroken),
	entry(AtPodLink, podsDetached),
	entry(AtPodIngress, because(causes.PolicyOrFilter, podIngressBlocked)),
	entry(AtPodEgress, podRepliesLost, areRepliesLost),
	entry(AtPodEgress, because(causes.PolicyOrFilter, podEgressBlocked)),
	entry(AtNodeIngress|AtNodeWall, hostRejects, seemsRejected),
	entry(AtNodeIngress|AtNodeWall, hostIngressBlocked),
	entry(AtNodeEgress, hostEgressBlocked),
	entry(AtNodeInside, localPathsBroken),

	// Several nodes.
	entry(AtCluster, localPathsBroken, isInside),
	entry(AtCluster, unexplained, isScattered),
	proven(causes.Answered, AtCluster, agentStopped, isRefusedOut, areAgentsGone),
	proven(causes.Answered, AtCluster, podsRefuse, isRefusedOut, podsFail),
	proven(causes.Answered, AtCluster, agentPortBlocked, isRefusedOut, fails(hh)),
	entry(AtCluster, podEgressBlocked, isRefusedOut),
	entry(AtGroups, oneWay, isOneWay),
	entry(AtPair, oneWay, isOneWay, fails(hh)),
	entry(AtPair|AtCluster, agentPortBlocked, fails(hh), not(podsFail), arePinged),
	entry(AtCluster, udpFiltered, isUDPOnly),
	entry(atCut, because(causes.UDPFiltered, onlyTCPPasses), areHostsCut, hostsConnect),
	entry(atCut, onlyPingsPass, areHostsCut, hostsPing),
	entry(AtGroups|AtPair, hostPodPathsLost, spares(pp), not(fails(hh))),
	entry(AtGroups, partition),
	entry(AtPair, because(causes.UnderlayFiltered, nodesApart), fails(hh), podsFail, isUnencrypted),
	entry(AtPair|AtCluster, nodesApart, fails(hh)),
	entry(AtNodeCut, nodesApart),
	entry(AtPair, podsApart),
	entry(AtCluster, podsDetached, podsFail, arePodsDetached),
	entry(AtCluster, podEgressBlocked, podsFail, fails(ph), spares(hp)),
	entry(AtCluster, as(causes.ForwardingBroken, hostPodPathsLost), podsFail, fails(ph), spares(pp)),
	entry(AtCluster, forwardingBroken, podsFail, fails(ph)),
	entry(AtCluster, podIngressBlocked, podsFail, spares(pp)),
	entry(AtCluster, overlayBroken, podsFail, isOverlayWide),
	entry(AtCluster, because(causes.PolicyOrFilter, podIngressBlocked), podsFail),
	entry(AtCluster, hostIngressBlocked, areHostsUnheard),
	entry(AtCluster, podRepliesLost, areRepliesLost),
	entry(AtCluster, podEgressBlocked),

	// Only connections fail.
	entry(AtConnections, localTCPBlocked, isInside),
	entry(AtConnections, answeredByOther, isAnsweredByOther),
	entry(AtConnections, connectionsStall, stalls),
	entry(AtConnections, agentRefuses, isNode, isTCPRefused),
	proven(causes.Answered, AtConnections, agentStalls, isNode, isTCPHung),
	entry(AtConnections, answeredByOther, isCluster, isTCPHung),
	entry(AtConnections, because(causes.PolicyOrFilter, podIngressBlocked), isIntoPods),
	entry(AtConnections, twoPortsFiltered, isNode, isIntoHosts, losesNodePort),
	entry(AtConnections, agentPortBlocked, isIntoHosts),
	entry(AtConnections, agentPortBlocked, reachesOtherPorts),
	entry(AtConnections, tcpFiltered),

	// Some packets pass.
	entry(AtQuality, highLatency, isSlow),
	entry(AtQuality, flowsLost, losesFlows),
	entry(AtSize|AtQuality, mtuMismatch, losesLarge, isTooBig),
	entry(AtSize, because(causes.UnderlayMTULow, mtuBlackhole), fails(hh)),
	entry(AtSize|AtQuality, mtuBlackhole, losesLarge),
	entry(AtQuality, packetLoss, not(isScattered)),
	entry(AtPing, pingFiltered),
	entry(^rules.Symptoms(0), unexplained),
}

// entry applies a rule to the suspects that meet all conditions. Its cause, if any, is only the likeliest one.
func entry(symptoms rules.Symptoms, r Rule, conditions ...condition) Rule {
	if r.Cause == causes.CauseUnknown {
		return proven(causes.Unproven, symptoms, r, conditions...)
	}
	return proven(causes.Eliminated, symptoms, r, conditions...)
}

// proven is an entry whose cause has a proof.
func proven(proof causes.Proof, symptoms rules.Symptoms, r Rule, conditions ...condition) Rule {
	r.Symptoms, r.Eval = symptoms, func(p *Pattern) *causes.Proof {
		if slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(p) }) {
			return nil
		}
		return new(proof)
	}
	r.Detail, r.Remediation = cmp.Or(r.Detail, "{observed}"), cmp.Or(r.Remediation, advice.CheckCandidates)
	return r
}

func because(cause causes.Cause, r Rule) Rule {
	r.Cause = cause
	return r
}

func as(kind causes.Kind, r Rule) Rule {
	r.Kind = kind
	return r
}

// condition is a test of a suspect's paths.
type condition = func(*Pattern) bool

func not(c condition) condition { return func(p *Pattern) bool { return !c(p) } }

// Rules returns the table, for tests of its templates.
func Rules() []Rule { return table }
