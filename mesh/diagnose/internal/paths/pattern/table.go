package pattern

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
)

const second = time.Second

type wait = rules.Wait[*Pattern]

// The cases in which an entry waits longer.
var (
	// Rows arrive up to a second apart, and what looks like a broken pair in one round may be a dead node in the next.
	ifPair = wait{For: 1500 * time.Millisecond, If: isPair}
	// While some probes of the paths pass, the others may follow.
	ifPartial   = wait{For: 3 * second, If: func(p *Pattern) bool { return p.Class != locate.Unreachable }}
	ifSomeFlows = wait{For: 3 * second, If: func(p *Pattern) bool { return p.Class == locate.Lossy }}
	// Local errors show at once, while peers must wait for their probes to time out.
	ifLocal = wait{For: 4 * second, If: func(p *Pattern) bool {
		return p.Class == locate.Unreachable && p.IsWithinNode()
	}}
	// When the mesh's MTU changes, the paths inside nodes follow last.
	ifLocalMTU = wait{For: 10 * second, If: func(p *Pattern) bool { return p.Inside || p.IsWithinNode() }}
	// Agents without Kubernetes stop without leaving, so a restart looks like their failure.
	ifPlainHosts = wait{For: 12 * second, If: func(p *Pattern) bool { return p.isPlainHosts }}
	// Where only some paths of a place are degraded, pooled counts may yet name another one.
	ifSomePaths = wait{For: 15 * second, If: func(p *Pattern) bool {
		isSampledSplit := p.Groups != nil && p.Stats.View.IsSampled() && p.Measured == nil && !p.IsSlow()
		return p.Class == locate.Lossy && (p.Partial || isSampledSplit)
	}}
	ifLightPair = wait{For: 20 * second, If: func(p *Pattern) bool {
		return isPair(p) && p.Weight < 3 && p.IsLightLoss()
	}}
	// Loss on few paths may be chance, until the others have been probed from most source ports.
	ifFewPaths     = wait{For: 5 * second, If: func(p *Pattern) bool { return p.Weight < 5 }}
	ifVeryFewPaths = wait{For: 12 * second, If: func(p *Pattern) bool { return p.Weight < 3 }}
	// Pings are rare, so that the first to fail show no place.
	ifFewPing = wait{For: 10 * second, If: func(p *Pattern) bool { return !p.IsNode() || p.Witnesses < 2 }}
	// A short outage may fail a rare probe of one path, and miss its frequent ones.
	ifOneProbe = wait{For: 10 * second, If: func(p *Pattern) bool { return p.IsOneProbe() }}
	// Beside a split of a sampled mesh, every entry waits until all votes have been renewed.
	ifBesideSplit = wait{For: 20 * second, If: func(p *Pattern) bool { return p.IsBesideSplit }}
)

// The observations that several entries need, see observations.go.
const (
	ofCause       = Lookups | SenderSnapshot | TrackedFlows | Witnesses
	ofOutage      = ofCause | Connections | agentReports | hostReceipts
	ofConnections = ofCause | PeerConnections | newFlows
)

// table has the rules that need no evidence: they read which paths fail, and how. The first that matches gives
// every suspect its kind, its wait and the observations that it needs, and its text unless a rule with evidence matches
// as well.
var table = []Rule{
	proven(causes.Shown, atAnswer, addressTranslated, isTranslated).
		Waiting(second, ifPair, ifPartial, ifLocal).Needing(ofOutage | OwnerConnections),
	entry(atAnswer, hostRedirected, hasStranger(mesh.Pod), spares(pp)).
		Waiting(second, ifPair, ifPartial, ifLocal).Needing(ofOutage | OwnerConnections),
	proven(causes.Shown, atAnswer, podAddressTaken, hasStranger(mesh.Pod)).
		Waiting(second, ifPair, ifPartial, ifLocal).Needing(ofOutage | OwnerConnections),
	proven(causes.Shown, atAnswer, nodeAddressTaken, hasStranger(mesh.Host)).
		Waiting(second, ifPair, ifPartial, ifLocal).Needing(ofOutage | OwnerConnections),

	// One node.
	entry(AtNodeCut, nodeAlone, isAlone).
		Waiting(second).Needing(ofOutage | hostProbes | NodeReport),
	entry(AtAgent, unjoinedRefuses, (*Pattern).IsUnjoined, isRefusedIn, not(isRefusedByOwnNode)).
		Waiting(2 * second).Needing(agentReports),
	proven(causes.Answered, AtAgent, agentStopped, isUnreachedAgentSilent, isRefusedIn).
		Waiting(2*second, ifPlainHosts).Needing(agentReports),
	proven(causes.Answered, AtAgent, agentHung, isUnreachedAgentSilent, isHung).
		Waiting(8*second, ifPlainHosts).Needing(agentReports),
	entry(AtHost|AtPodIngress|AtPodEgress, agentPortBlocked, isUDPOnly, not(losesOtherPorts)).
		Waiting(second).Needing(ofCause | agentReports),
	entry(AtNodes, agentPortBlocked, isUDPOnly, reachesOtherPorts).
		Waiting(second).Needing(ofCause | agentReports),
	entry(AtDead&^AtCluster, udpFiltered, isUDPOnly).
		Waiting(second, ifPair).Needing(ofCause | agentReports),
	entry(AtHost, as(causes.PortBlocked, repliesLost), isUnanswered).
		Waiting(second).Needing(ofOutage),
	entry(AtPair, as(causes.OneWay, repliesLost), isUnanswered).
		Waiting(second, ifPair).Needing(ofOutage),
	entry(AtNodeCut, nodeUnjoined, (*Pattern).IsUnjoined).
		Waiting(second, ifPartial).Needing(agentReports | Witnesses),
	entry(AtNodeCut, podsOrNodeDown, isAgentSilent, hasNoHostAgent).
		Waiting(second, ifPartial).Needing(agentReports | Witnesses),
	entry(AtNodeCut, nodeDown, isAgentSilent).
		Waiting(second, ifPartial).Needing(agentReports | Witnesses),
	entry(AtOverlay, as(causes.OverlayBroken, hostPodPathsLost), spares(pp)).
		Waiting(second, ifPartial).Needing(ofOutage | HostConnections),
	entry(AtOverlay, overlayBroken).
		Waiting(second, ifPartial).Needing(ofOutage | HostConnections),
	entry(AtForwarding, forwardingBroken).
		Waiting(second, ifPartial).Needing(ofOutage | HostConnections | TunnelPaths),
	entry(AtPodLink, podsDetached).
		Waiting(second, ifPartial).Needing(ofOutage | HostConnections),
	entry(AtPodIngress, because(causes.PolicyOrFilter, podIngressBlocked)).
		Waiting(second, ifPartial, ifLocal).Needing(ofOutage | remotePaths),
	entry(AtPodEgress, podRepliesLost, areRepliesLost).
		Waiting(second, ifPartial).Needing(ofOutage),
	entry(AtPodEgress, because(causes.PolicyOrFilter, podEgressBlocked)).
		Waiting(second, ifPartial).Needing(ofOutage | receipts),
	entry(AtNodeIngress|AtNodeWall, hostRejects, seemsRejected).
		Waiting(second, ifPartial, ifLocal).Needing(ofOutage),
	entry(AtNodeIngress|AtNodeWall, hostIngressBlocked).
		Waiting(second, ifPartial, ifLocal).Needing(ofOutage),
	entry(AtNodeEgress, hostEgressBlocked).
		Waiting(second, ifPartial).Needing(ofOutage),
	entry(AtNodeInside, localPathsBroken).
		Waiting(second, ifPartial, ifLocal).Needing(ofOutage | remotePaths),

	// Several nodes.
	entry(AtCluster, localPathsBroken, isInside).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, unexplained, isScattered).
		Waiting(second).Needing(ofOutage),
	proven(causes.Answered, AtCluster, agentStopped, isRefusedOut, areAgentsGone).
		Waiting(2*second, ifPlainHosts).Needing(allReports),
	proven(causes.Answered, AtCluster, podsRefuse, isRefusedOut, podsFail).
		Waiting(second).Needing(ofOutage),
	proven(causes.Answered, AtCluster, agentPortBlocked, isRefusedOut, fails(hh)).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, podEgressBlocked, isRefusedOut).
		Waiting(second).Needing(ofOutage),
	entry(AtGroups, oneWay, isOneWay).
		Waiting(second).Needing(ofOutage),
	entry(AtPair, oneWay, isOneWay, fails(hh)).
		Waiting(second, ifPair).Needing(ofOutage),
	entry(AtPair|AtCluster, agentPortBlocked, fails(hh), not(podsFail), arePinged).
		Waiting(second, ifPair).Needing(ofOutage | pings),
	entry(AtCluster, udpFiltered, isUDPOnly).
		Waiting(second).Needing(ofCause),
	entry(atCut, because(causes.UDPFiltered, onlyTCPPasses), areHostsCut, hostsConnect).
		Waiting(second, ifPair).Needing(ofOutage | hostProbes | NodeReport),
	entry(atCut, onlyPingsPass, areHostsCut, hostsPing).
		Waiting(second, ifPair).Needing(ofOutage | hostProbes | NodeReport),
	entry(AtGroups|AtPair, hostPodPathsLost, spares(pp), not(fails(hh))).
		Waiting(second, ifPair).Needing(ofOutage),
	entry(AtGroups, partition).
		Waiting(second).Needing(ofOutage | hostProbes),
	entry(AtPair, because(causes.UnderlayFiltered, nodesApart), hostsFailBothWays, podsFail, isUnencrypted).
		Waiting(second, ifPair).Needing(ofOutage | hostProbes),
	entry(AtPair|AtCluster, nodesApart, fails(hh)).
		Waiting(second, ifPair).Needing(ofOutage | hostProbes),
	entry(AtNodeCut, nodesApart).
		Waiting(second, ifPartial).Needing(ofOutage | hostProbes | NodeReport),
	entry(AtPair, podsApart).
		Waiting(second, ifPair).Needing(ofOutage),
	entry(AtCluster, podsDetached, podsFail, arePodsDetached).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, podEgressBlocked, podsFail, fails(ph), spares(hp)).
		Waiting(second).Needing(ofOutage | receipts),
	entry(AtCluster, as(causes.ForwardingBroken, hostPodPathsLost), podsFail, fails(ph), spares(pp)).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, forwardingBroken, podsFail, fails(ph)).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, podIngressBlocked, podsFail, spares(pp)).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, because(causes.PolicyOrFilter, podIngressBlocked), podsFail, isKnownFilter).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, overlayBroken, podsFail, isOverlayWide).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, because(causes.PolicyOrFilter, podIngressBlocked), podsFail).
		Waiting(second).Needing(ofOutage | hostRows),
	entry(AtCluster, hostIngressBlocked, areHostsUnheard).
		Waiting(second).Needing(ofOutage | pings),
	entry(AtCluster, podRepliesLost, areRepliesLost).
		Waiting(second).Needing(ofOutage),
	entry(AtCluster, podEgressBlocked).
		Waiting(second).Needing(ofOutage | receipts),

	// Only connections fail.
	entry(AtConnections, localTCPBlocked, isInside).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, answeredByOther, isAnsweredByOther).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, connectionsStall, stalls).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, agentRefuses, isNode, isTCPRefused, not(clearsAgents)).
		Waiting(3 * second).Needing(ofConnections),
	proven(causes.Answered, AtConnections, agentStalls, isNode, isTCPHung, not(othersLoseConnections)).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, answeredByOther, isCluster, isTCPHung).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, because(causes.PolicyOrFilter, podIngressBlocked), isIntoPods).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, twoPortsFiltered, isNode, isIntoHosts, losesNodePort).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, agentPortBlocked, isIntoHosts).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, agentPortBlocked, reachesOtherPorts).
		Waiting(3 * second).Needing(ofConnections),
	entry(AtConnections, tcpFiltered).
		Waiting(3 * second).Needing(ofConnections | PairSnapshots),

	// Some packets pass. Pooled counts have waited for their significance already.
	entry(AtQuality, corruptData, measures(causes.Corrupt)).
		Waiting(second).Needing(agentReports),
	entry(AtQuality, repeatedOutages, measures(causes.Interrupted)).
		Waiting(second).Needing(agentReports),
	entry(AtQuality, distantNode, (*Pattern).IsDistant).
		Waiting(3 * second).Needing(agentReports),
	entry(AtQuality, alwaysLate, measures(causes.Late), isAlwaysLate).
		Waiting(3 * second).Needing(ofCause),
	entry(AtQuality, lateReplies, measures(causes.Late)).
		Waiting(second).Needing(ofCause),
	entry(AtQuality, highLatency, isSlow).
		Waiting(3*second, ifSomePaths).Needing(ofCause),
	entry(AtQuality, flowsLost, losesFlows, isPair).
		Waiting(3*second, ifFewPaths, ifVeryFewPaths).Needing(ofCause),
	entry(AtQuality, flowsLost, losesFlows).
		Waiting(3*second, ifSomePaths).Needing(ofCause),
	entry(AtSize|AtQuality, mtuMismatch, losesLarge, isTooBig).
		Waiting(2*second, ifSomeFlows, ifLocalMTU, ifSomePaths).Needing(ofCause),
	entry(AtSize, because(causes.UnderlayMTULow, mtuBlackhole), fails(hh), not((*Pattern).MayFailInside)).
		Waiting(2 * second).Needing(ofCause),
	entry(AtSize|AtQuality, mtuBlackhole, losesLarge).
		Waiting(2*second, ifSomeFlows, ifLocalMTU, ifSomePaths).Needing(ofCause),
	entry(AtQuality, largePacketLoss, measures(causes.Lost), hits(causes.LargePackets)).
		Waiting(2 * second).Needing(ofCause),
	entry(AtQuality, connectionLoss, measures(causes.Lost), hits(causes.NewConnections)).
		Waiting(2 * second).Needing(ofCause),
	entry(AtQuality, packetLoss, measures(causes.Lost)).
		Waiting(2 * second).Needing(ofCause),
	entry(AtQuality, packetLoss, not(isScattered)).
		Waiting(3*second, ifSomePaths, ifLightPair, ifFewPaths, ifVeryFewPaths).Needing(ofCause),
	entry(AtPing, pingFiltered).
		Waiting(4*second, ifFewPing).Needing(ofCause),
	entry(^rules.Symptoms(0), unexplained).
		Waiting(second, ifPartial, ifSomePaths).Needing(ofOutage),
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
	r.Symptoms, r.Eval = symptoms, func(p *Pattern) *rules.Result {
		if slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(p) }) {
			return nil
		}
		return &rules.Result{Proof: proof}
	}
	r.Longer = []wait{ifOneProbe, ifBesideSplit}
	r.Detail = cmp.Or(r.Detail, "{observed}")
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
