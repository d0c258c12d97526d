package paths

import (
	"cmp"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

const (
	atAgent  = AtNodeCut | AtForwarding | AtPodLink | AtPodIngress | AtNodeIngress
	atHost   = AtNodeIngress | AtNodeEgress | AtNodeWall
	atDead   = atNodes | atPods | atHost | AtNodeInside | AtNodeSomehow | AtPair | AtGroups | AtCluster
	atCut    = AtNodeCut | AtPair | AtGroups | AtCluster
	atAnswer = atDead | AtConnections | AtQuality
)

// patterns are the rules that need no evidence: they read which paths fail, and how. The first that matches gives
// every suspect its kind, and its text unless a rule with evidence matches as well.
var patterns = []Rule{
	proven(causes.Shown, atAnswer, addressTranslated, isTranslated),
	pattern(atAnswer, hostRedirected, hasStranger(podNet), spares(pp)),
	proven(causes.Shown, atAnswer, podAddressTaken, hasStranger(podNet)),
	proven(causes.Shown, atAnswer, nodeAddressTaken, hasStranger(hostNet)),

	// One node.
	pattern(AtNodeCut, nodeAlone, isAlone),
	proven(causes.Answered, atAgent, agentStopped, isAgentSilent, isRefusedIn),
	proven(causes.Answered, atAgent, agentHung, isAgentSilent, isHung),
	pattern(atHost|AtPodIngress|AtPodEgress, agentPortBlocked, isUDPOnly, not(losesOtherPorts)),
	pattern(atNodes, agentPortBlocked, isUDPOnly, reachesOtherPorts),
	pattern(atDead&^AtCluster, udpFiltered, isUDPOnly),
	pattern(atHost, as(causes.PortBlocked, repliesLost), isUnanswered),
	pattern(AtPair, as(causes.OneWay, repliesLost), isUnanswered),
	pattern(AtNodeCut, podsOrNodeDown, isAgentSilent, hasNoHostAgent),
	pattern(AtNodeCut, nodeDown, isAgentSilent),
	pattern(AtOverlay, as(causes.OverlayBroken, hostPodPathsLost), spares(pp)),
	pattern(AtOverlay, overlayBroken),
	pattern(AtForwarding, forwardingBroken),
	pattern(AtPodLink, podsDetached),
	pattern(AtPodIngress, because(causes.PolicyOrFilter, podIngressBlocked)),
	pattern(AtPodEgress, podRepliesLost, areRepliesLost),
	pattern(AtPodEgress, because(causes.PolicyOrFilter, podEgressBlocked)),
	pattern(AtNodeIngress|AtNodeWall, hostRejects, seemsRejected),
	pattern(AtNodeIngress|AtNodeWall, hostIngressBlocked),
	pattern(AtNodeEgress, hostEgressBlocked),
	pattern(AtNodeInside, localPathsBroken),

	// Several nodes.
	pattern(AtCluster, localPathsBroken, isInside),
	pattern(AtCluster, unexplained, isScattered),
	proven(causes.Answered, AtCluster, agentStopped, isRefusedOut, areAgentsGone),
	proven(causes.Answered, AtCluster, podsRefuse, isRefusedOut, podsFail),
	proven(causes.Answered, AtCluster, agentPortBlocked, isRefusedOut, fails(hh)),
	pattern(AtCluster, podEgressBlocked, isRefusedOut),
	pattern(AtGroups, oneWay, isOneWay),
	pattern(AtPair, oneWay, isOneWay, fails(hh)),
	pattern(AtPair|AtCluster, agentPortBlocked, fails(hh), not(podsFail), arePinged),
	pattern(AtCluster, udpFiltered, isUDPOnly),
	pattern(atCut, because(causes.UDPFiltered, onlyTCPPasses), areHostsCut, hostsConnect),
	pattern(atCut, onlyPingsPass, areHostsCut, hostsPing),
	pattern(AtGroups|AtPair, hostPodPathsLost, spares(pp), not(fails(hh))),
	pattern(AtGroups, partition),
	pattern(AtPair, because(causes.UnderlayFiltered, nodesApart), fails(hh), podsFail, isUnencrypted),
	pattern(AtPair|AtCluster, nodesApart, fails(hh)),
	pattern(AtNodeCut, nodesApart),
	pattern(AtPair, podsApart),
	pattern(AtCluster, podsDetached, podsFail, arePodsDetached),
	pattern(AtCluster, podEgressBlocked, podsFail, fails(ph), spares(hp)),
	pattern(AtCluster, as(causes.ForwardingBroken, hostPodPathsLost), podsFail, fails(ph), spares(pp)),
	pattern(AtCluster, forwardingBroken, podsFail, fails(ph)),
	pattern(AtCluster, podIngressBlocked, podsFail, spares(pp)),
	pattern(AtCluster, overlayBroken, podsFail, isOverlayWide),
	pattern(AtCluster, because(causes.PolicyOrFilter, podIngressBlocked), podsFail),
	pattern(AtCluster, hostIngressBlocked, areHostsUnheard),
	pattern(AtCluster, podRepliesLost, areRepliesLost),
	pattern(AtCluster, podEgressBlocked),

	// Only connections fail.
	pattern(AtConnections, localTCPBlocked, isInside),
	pattern(AtConnections, answeredByOther, isAnsweredByOther),
	pattern(AtConnections, connectionsStall, stalls),
	pattern(AtConnections, agentRefuses, isNode, isTCPRefused),
	proven(causes.Answered, AtConnections, agentStalls, isNode, isTCPHung),
	pattern(AtConnections, answeredByOther, isCluster, isTCPHung),
	pattern(AtConnections, because(causes.PolicyOrFilter, podIngressBlocked), isIntoPods),
	pattern(AtConnections, twoPortsFiltered, isNode, isIntoHosts, losesNodePort),
	pattern(AtConnections, agentPortBlocked, isIntoHosts),
	pattern(AtConnections, agentPortBlocked, reachesOtherPorts),
	pattern(AtConnections, tcpFiltered),

	// Some packets pass.
	pattern(AtQuality, highLatency, isSlow),
	pattern(AtQuality, flowsLost, losesFlows),
	pattern(AtSize|AtQuality, mtuMismatch, losesLarge, isTooBig),
	pattern(AtSize, because(causes.UnderlayMTULow, mtuBlackhole), fails(hh)),
	pattern(AtSize|AtQuality, mtuBlackhole, losesLarge),
	pattern(AtQuality, packetLoss, not(isScattered)),
	pattern(AtPing, pingFiltered),
	pattern(^rules.Symptoms(0), unexplained),
}

// pattern applies a rule to the suspects that meet all conditions. Its cause, if any, is only the likeliest one.
func pattern(symptoms rules.Symptoms, r Rule, conditions ...condition) Rule {
	if r.Cause == causes.CauseUnknown {
		return proven(causes.Unproven, symptoms, r, conditions...)
	}
	return proven(causes.Eliminated, symptoms, r, conditions...)
}

// proven is a pattern whose cause has a proof.
func proven(proof causes.Proof, symptoms rules.Symptoms, r Rule, conditions ...condition) Rule {
	r.Symptoms, r.Eval = symptoms, func(in *Input) *Result {
		if slices.ContainsFunc(conditions, func(holds condition) bool { return !holds(in) }) {
			return nil
		}
		return &Result{Proof: proof}
	}
	r.Detail, r.Remediation = cmp.Or(r.Detail, "{observed}"), cmp.Or(r.Remediation, checkCandidates)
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

func likely(list ...message.Possible) []message.Possible { return list }

const (
	checkCandidates = "Check these, starting with what changed last."
	onePort         = "Other ports were not probed."

	checkFilter = "iptables -S; nft list ruleset"
	checkInput  = "iptables -S INPUT; nft list ruleset"
	checkNAT    = "iptables -t nat -S; nft list ruleset"
	checkAgents = "[[{showAgents}||systemctl status netchecker-agent; journalctl -u netchecker-agent]]"
)

// The possible causes. They are listed only where they are relevant.
var (
	hostFirewall = message.Possible{Text: "a host firewall rule{there}", Cause: causes.HostFirewallDrop,
		At: walk.Input | walk.Output, Check: checkFilter}
	peerFirewalls = message.Possible{Text: "firewalls of other nodes that do not admit {node}", IsElsewhere: true,
		At: walk.Input, Check: "on another node: " + checkInput}
	forwardFilter = message.Possible{Text: "{forwardFilter}{there}", At: walk.Forward, Check: "{showForwardFilter}"}
	podPolicy     = message.Possible{Text: "{policy}", Cause: causes.PolicyOrFilter, At: walk.Forward | walk.Pod,
		Check: "{showPolicies}"}
	networkFilter = message.Possible{Text: "a security group or ACL between the nodes", At: walk.Network,
		Check: "on both ends: tcpdump -ni any host {ip}"}
	networkFault = message.Possible{Text: "a switch or router between the nodes", At: walk.Network,
		Check: "on both ends: traceroute -n PEER"}
	hostNetwork = message.Possible{Text: "the host network, which no agent probes", At: walk.Uplink | walk.Network,
		Check: "ping PEER"}
	uplinkFault = message.Possible{Text: "the interface or its link{there}", At: walk.Uplink, Check: "ip -s link"}
	wrongRoute  = message.Possible{Text: "a route or routing rule{there}", At: walk.Routes,
		Check: "ip rule; ip route show table all"}
	tunnelFault = message.Possible{Text: "the tunnel's entries{there}", At: walk.Tunnel, Check: "{showTunnel}"}
	wireGuard   = message.Possible{Text: "outdated WireGuard keys or endpoints", At: walk.Tunnel | walk.Uplink,
		Check: "wg show"}
	podLink = message.Possible{Text: "the links or addresses of the pods{there}", At: walk.PodLink | walk.Pod,
		Check: "ip addr; ip link"}
	masquerading = message.Possible{Text: "address translation{there}", At: walk.Forward, Check: checkNAT}
	reversePaths = message.Possible{Text: "rp_filter{there}", Cause: causes.RPFilterDrop, At: walk.Input | walk.PodLink,
		Check: checkReverse}
	offloads = message.Possible{Text: "a faulty offload{there}", At: walk.Uplink | walk.Tunnel,
		Check: "ethtool -k DEV; nstat -az | grep -i csum"}
	queues = message.Possible{Text: "traffic shaping{there}", At: walk.Uplink | walk.Tunnel | walk.PodLink,
		Check: "tc -s qdisc"}
	busyCPU      = message.Possible{Text: "a busy or throttled CPU{there}", Check: "top"}
	physicalLink = message.Possible{Text: "a cable, port or link on the way", At: walk.Uplink | walk.Network,
		Check: "ip -s link; ethtool -S DEV"}
)

// What the patterns say. A rule without a kind has that of its symptom, see cutKinds.
var (
	addressTranslated = Rule{Kind: causes.AddressConflict, Cause: causes.AddressTranslated, At: anyHop,
		Title:       "NAT redirects UDP packets {scope}",
		Detail:      "Another agent answers the UDP probes {where}, while TCP connections reach the right one.",
		Remediation: "Find the DNAT or REDIRECT rule, and the conntrack entries that may have outlived it.",
		Check:       "conntrack -L; " + checkNAT}
	hostRedirected = Rule{Kind: causes.AddressConflict, Cause: causes.AddressTranslated, At: anyHop,
		Title:       "NAT probably redirects packets {scope}",
		Detail:      "{observed} Another agent answers, although pods reach the right one at the same address.",
		Remediation: addressTranslated.Remediation, Check: addressTranslated.Check}
	podAddressTaken = Rule{Kind: causes.AddressConflict, Cause: causes.DuplicatePodIP, At: anyHop,
		Title: "Duplicate pod address: {stranger}", Detail: "{observed} The replies come from another machine.",
		Remediation: "Compare the pod CIDRs of all nodes, and find the other owner of the address.",
		Check:       "kubectl get pods -A -o wide; ip addr"}
	nodeAddressTaken = Rule{Kind: causes.AddressConflict, Cause: causes.DuplicateNodeIP, At: anyHop,
		Title: "Duplicate node address: {stranger}", Detail: "{observed} The replies come from another machine.",
		Remediation: "Find the other owner of the address, for example in the switch's MAC table.",
		Check:       "ip addr; on another node: ip neigh show {ip}"}

	nodeAlone = Rule{Title: "{node} reaches no other node",
		Detail:   "Only {node} still reports, so either it is cut off or the others are down.",
		Possible: likely(uplinkFault, hostFirewall, networkFault)}
	nodeDown = Rule{Kind: causes.NodeDown, Title: "{node} is down or cut off", Detail: "No other node reaches it.",
		Remediation: "Check whether it still runs (console, VM), then its network link and routes.",
		Check:       "[[kubectl describe node {node}||on another node: ping {ip}]]"}
	podsOrNodeDown = Rule{Kind: causes.NodeDown, Title: "{node} is down, or its pods are cut off",
		Detail: nodeDown.Detail, Check: nodeDown.Check,
		Remediation: "Check whether it still runs (console, VM), then its network link and the CNI agent there."}
	nodesApart = Rule{At: walk.Network, Title: "{packets} between {node} and {otherNodes} are lost",
		Detail:   "{observed}{stillReports}",
		Pair:     message.Text{Title: "{from} and {to} do not reach each other"},
		Cluster:  message.Text{Title: "Nodes do not reach each other"},
		Possible: likely(uplinkFault, wrongRoute, hostFirewall, networkFilter, networkFault, wireGuard)}
	onlyTCPPasses = Rule{At: anyFilter, Title: "UDP {scope} is {probably}filtered",
		Detail:      "{observed} TCP connections between the nodes themselves pass.",
		Remediation: "Check that all traffic between nodes is allowed.", Possible: likely(hostFirewall, networkFilter)}
	onlyPingsPass = Rule{Title: "Only pings pass {scope}", Remediation: onlyTCPPasses.Remediation,
		Possible: onlyTCPPasses.Possible}
	partition = Rule{Title: "{network} is split into groups of nodes",
		Detail:   "{observed}{silentGroups}{onlyDefaultRoutes}",
		Possible: likely(hostNetwork, networkFault, networkFilter, hostFirewall, podPolicy, reversePaths)}
	oneWay = Rule{Kind: causes.OneWay, Title: "Packets {scope} are lost in one direction",
		Pair:     message.Text{Title: "Packets from {from} to {to} are lost"},
		Possible: likely(hostFirewall, wrongRoute, networkFilter, networkFault)}
	repliesLost = Rule{Title: "Replies {replyDirection} are lost",
		Detail: "{observed} New packets pass in the direction in which replies do not.",
		Possible: likely(
			message.Possible{Text: "a stateless ACL that does not admit high ports", At: walk.Network,
				Check: networkFilter.Check},
			message.Possible{Text: "asymmetric routing past a stateful firewall", At: walk.Network,
				Check: networkFault.Check},
			hostFirewall)}

	overlayBroken = Rule{Kind: causes.OverlayBroken, Title: "The pod network between {node} and {otherNodes} is broken",
		Cluster: message.Text{Title: "The pod network between all nodes is broken"}, Possible: podNetworkFaults,
		Detail: "{observed}{onlyDefaultRoutes}"}
	podsApart        = Rule{Title: "The pod network {where} is broken", Possible: podNetworkFaults}
	hostPodPathsLost = Rule{Title: "Packets between hosts and pods are lost{there}",
		Pair:     message.Text{Title: "Packets {scope} are lost"},
		Possible: likely(podPolicy, reversePaths, masquerading, hostFirewall, wrongRoute, networkFilter)}
	forwardingBroken = Rule{Kind: causes.ForwardingBroken,
		Title:    "{packets} between pods of {node} and {otherNodes} are lost",
		Cluster:  message.Text{Title: "Packets between pods and other nodes are lost everywhere"},
		Possible: likely(forwardFilter, wrongRoute, podPolicy, networkFilter)}
	podsDetached = Rule{Kind: causes.PodAttachmentBroken, Title: "Pods of {node} are cut off, even from their node",
		Cluster:  message.Text{Title: "Pods are cut off on all nodes, even from their own"},
		Possible: likely(podLink, wrongRoute, forwardFilter)}
	podIngressBlocked = Rule{Kind: causes.PodIngressBlocked, At: walk.Forward | walk.Pod,
		Title:    "{connections} into pods of {node} are blocked",
		Cluster:  message.Text{Title: "{connections} into pods are blocked on all nodes"},
		Possible: likely(hostNetwork, podPolicy, forwardFilter, networkFilter, reversePaths)}
	podsRefuse = Rule{Kind: causes.PodIngressBlocked, Cause: causes.PolicyOrFilter, At: walk.Forward | walk.Pod,
		Title:       "A filter refuses connections into pods on all nodes",
		Detail:      "{observed} They are refused at once, although the agents run.",
		Remediation: "Find the filter, usually {policy}, and admit the agents' ports.", Check: "{showPolicies}"}
	podEgressBlocked = Rule{Kind: causes.PodEgressBlocked, At: walk.Forward | walk.Pod,
		Title:    "{connections} from pods of {node} are blocked",
		Cluster:  message.Text{Title: "Connections from pods to other nodes are blocked everywhere"},
		Possible: likely(podPolicy, forwardFilter, masquerading, networkFilter, nodeFirewalls)}
	podRepliesLost = Rule{Kind: causes.PodEgressBlocked, Title: "Replies from other nodes to pods{there} are lost",
		Possible: likely(masquerading, message.Possible{Text: "a network that has no route to pod addresses",
			At: walk.Network, Check: networkFilter.Check})}
	localPathsBroken = Rule{Kind: causes.NodeRoutingBroken, Title: "Traffic between {node} itself and pods is lost",
		Cluster:  message.Text{Title: "Traffic between nodes and their own pods is lost"},
		Possible: likely(calicoDefault, hostFirewall, wrongRoute, reversePaths)}

	hostIngressBlocked = Rule{Kind: causes.PortBlocked, Title: "{connections} to {node} are blocked",
		Cluster: message.Text{Title: "Connections to the nodes' own addresses fail everywhere"},
		Detail:  "{observed}{passingProbes}", Possible: likely(hostFirewall, networkFilter, wrongRoute, silentHosts)}
	hostEgressBlocked = Rule{Kind: causes.PortBlocked, Title: "{connections} from {node} are blocked",
		Possible: likely(peerFirewalls, networkFilter, hostFirewall)}
	hostRejects = Rule{Kind: causes.PortBlocked, Cause: causes.HostFirewallReject, At: walk.Input,
		Title:       "The host firewall of {node} {probably}rejects new connections",
		Detail:      "{observed} They are answered with an ICMP error.",
		Remediation: "Find the rule that rejects them, and accept the cluster's traffic ahead of it.",
		Check:       checkInput}
	agentPortBlocked = Rule{Kind: causes.PortBlocked, Cause: causes.AgentPortBlocked, At: anyFilter,
		Title: "The agents' port is {probably}blocked {scope}", Detail: "{observed}{passingProbes} " + onePort,
		Remediation: "Allow the agents' port, UDP and TCP, between all nodes.", Check: checkFilter,
		Possible: likely(hostFirewall, networkFilter)}
	udpFiltered = Rule{Kind: causes.ProtocolBlocked, Cause: causes.UDPFiltered, At: anyFilter,
		Title: "UDP {scope} is {probably}filtered", Detail: "{observed}{passingProbes} " + onePort,
		Remediation: "Find what filters or redirects UDP.", Check: checkFilter,
		Possible: likely(hostFirewall, networkFilter, masquerading)}
	tcpFiltered = Rule{Kind: causes.ProtocolBlocked, Cause: causes.TCPFiltered, At: anyFilter,
		Title: "TCP {scope} is {probably}filtered", Detail: "{observed}{passingProbes} " + onePort,
		Remediation: "Find what filters or redirects TCP.", Check: checkFilter,
		Possible: likely(hostFirewall, networkFilter, masquerading, offloads)}
	twoPortsFiltered = Rule{Kind: causes.ProtocolBlocked, Cause: causes.TCPFiltered, At: anyFilter,
		Title: tcpFiltered.Title, Detail: "{observed}{passingProbes} Connections to its NodePort fail as well.",
		Remediation: tcpFiltered.Remediation, Check: checkFilter, Possible: agentPortBlocked.Possible}
	pingFiltered = Rule{Kind: causes.ProtocolBlocked, Title: "Pings {scope} are filtered or ignored",
		Detail:      "UDP and TCP pass, so this is not a network fault.",
		Remediation: "Allow ICMP echo if you rely on ping.",
		Check:       checkInput + "; sysctl net.ipv4.icmp_echo_ignore_all"}
	localTCPBlocked = Rule{Kind: causes.ProtocolBlocked, Title: "TCP between {node} and its own pods fails",
		Cluster: message.Text{Title: "TCP between nodes and their own pods fails"},
		Detail:  "{observed} Pings and UDP pass.", Possible: likely(podPolicy, hostFirewall, serviceMesh)}
	connectionsStall = Rule{Kind: causes.ProtocolBlocked, Title: "Connections {scope} open and then stall",
		Possible: likely(offloads, pathMTU, message.Possible{At: walk.Network, Check: networkFilter.Check,
			Text: "a SYN proxy or a firewall that sees only one direction"})}

	agentStopped = Rule{Kind: causes.AgentDown, Cause: causes.ProcessDown,
		Title: "The {silentAgents} agent of {node} is not running", Check: checkAgents,
		Detail:      "Its port refuses at once, and it has stopped reporting. This is not a network fault.",
		Remediation: "Check the restarts, limits and log.",
		Cluster: message.Text{Title: "The {silentAgents} agents are not running on any node",
			Detail: "Their ports refuse at once, and they have stopped reporting. This is not a network fault."}}
	agentHung = Rule{Kind: causes.AgentDown, Cause: causes.ProcessHung,
		Title: "The {silentAgents} agent of {node} hangs", Check: checkAgents,
		Detail: "Its {signOfLife}, but it answers nothing else and has stopped reporting. " +
			"This is not a network fault.",
		Remediation: "Check its CPU limit and its log."}
	agentStalls = Rule{Kind: causes.AgentUnhealthy, Cause: causes.ProcessHung, Check: checkAgents,
		Title: "The agent of {node} accepts connections but does not answer", Remediation: agentHung.Remediation}
	agentRefuses = Rule{Kind: causes.AgentUnhealthy, Title: "TCP connections to the agent of {node} are refused",
		Detail:   "{observed}{passingProbes}",
		Possible: likely(hostFirewall, message.Possible{Text: "an agent that has stopped listening", Check: "ss -ltn"})}
	answeredByOther = Rule{Kind: causes.AgentUnhealthy, Title: "TCP connections {scope} are not answered by agents",
		Detail: "{observed} Something accepts them.{passingProbes}", Remediation: "Exclude the agents' port from it.",
		Possible: likely(serviceMesh, message.Possible{Text: "a NAT rule for the agents' port", Check: checkNAT})}

	highLatency = Rule{Kind: causes.HighLatency, Title: "Round trips {scope} are slow",
		Detail: "They take {rtt}, far above their baseline. {observed}", Possible: likely(physicalLink, queues,
			busyCPU)}
	flowsLost = Rule{Kind: causes.FlowBlackhole, Title: "Some flows {scope} are always lost",
		Detail: "{observed} Whether a packet passes depends on its ports.",
		Possible: likely(deadMember, masquerading,
			message.Possible{Text: "an ACL that admits only some ports", At: walk.Network, Check: networkFilter.Check},
			message.Possible{Text: "a multipath route or a rule that matches ports{there}",
				At:    walk.Forward | walk.Output,
				Check: "ip route; nft list ruleset"})}
	packetLoss = Rule{Kind: causes.PartialLoss, Title: "{loss} packet loss {scope}",
		Possible: likely(physicalLink, queues, message.Possible{Text: "a rule that drops some packets{there}",
			At: walk.Forward | walk.Output, Check: checkFilter})}
	mtuBlackhole = Rule{Kind: causes.MTUBlackhole, At: walk.Uplink | walk.Network, Title: "MTU black hole {scope}",
		Detail: "Large packets {ofSomeFlows}vanish without an error{passingSize}, so connections stall. " +
			"{observed}",
		Remediation: "Find the smallest MTU that these packets meet, and allow ICMP fragmentation-needed.",
		Possible:    likely(podMTU, pathMTU, localMTU)}
	mtuMismatch = Rule{Kind: causes.MTUMismatch, Title: "Full-size packets {scope} are too big",
		Detail:      "Senders are told so{passingSize}, and most applications adapt. {observed}",
		Remediation: "Find the smallest MTU that these packets meet.",
		Possible:    likely(podMTU, localMTU, pathMTU)}
	unexplained = Rule{Kind: causes.Unexplained, Title: "{count} paths {scope} fail in no known pattern",
		Detail: "Several faults at once may look like this.", Check: "netcheck matrix",
		Remediation: "Look in the matrix for what the failing paths have in common."}
)

// The possible causes of few patterns.
var (
	podNetworkFaults = likely(hostNetwork, wrongRoute, tunnelFault, wireGuard, hostFirewall, forwardFilter,
		networkFilter,
		podPolicy)
	nodeFirewalls = message.Possible{Text: "host firewalls that do not admit pod addresses", At: walk.Input,
		IsElsewhere: true, Check: "on another node: " + checkInput}
	calicoDefault = message.Possible{Text: "Calico's setting defaultEndpointToHostAction",
		At:    walk.Input | walk.PodLink,
		Check: "calicoctl get felixconfiguration default -o yaml"}
	silentHosts = message.Possible{Text: "host agents that hang, since they do not report", Check: checkAgents}
	serviceMesh = message.Possible{Text: "[[a service mesh that expects TLS||a proxy]]", Check: "nft list ruleset"}
	deadMember  = message.Possible{Text: "a dead member of an ECMP or LAG group", At: physicalLink.At,
		Check: physicalLink.Check}
	pathMTU = message.Possible{Text: "a smaller MTU on a switch, router or VPN", At: physicalLink.At,
		Check: "tracepath -n PEER"}
	podMTU = message.Possible{Text: "a pod MTU that leaves no room for a tunnel or encryption",
		At:    walk.Pod | walk.Tunnel,
		Check: "ip link"}
	localMTU = message.Possible{Text: "the MTU of an interface or route{there}", At: anyHop &^ walk.Network,
		Check: "ip link; ip route"}
)

// relevant has the conditions of the possible causes that do not fit every suspect of their patterns. Leaving one out
// clears nothing, since the list is open.
var relevant = map[message.Possible]condition{
	hostNetwork:   func(in *Input) bool { return areHostsUnheard(in) && in.Cells.Known[ph] == [locate.Ways]int32{} },
	silentHosts:   func(in *Input) bool { return isCluster(in) && areHostsUnheard(in) },
	uplinkFault:   isNode,
	wrongRoute:    not((*Input).isThrough),
	tunnelFault:   func(in *Input) bool { return in.tunnel != "" && podsFail(in) && !in.isThrough() },
	wireGuard:     not(isUnencrypted),
	forwardFilter: isPodNetwork,
	podPolicy: func(in *Input) bool {
		return isPodNetwork(in) && !(isNode(in) && in.isEnd(in.Node) && podsFail(in))
	},
	podMTU:        func(in *Input) bool { return isCluster(in) && isPodNetwork(in) },
	masquerading:  func(in *Input) bool { return isPodToHost(in) || in.Shape == locate.ShapePodOut && fails(ph)(in) },
	nodeFirewalls: isPodToHost,
	networkFault:  not(spares(hh)),
	physicalLink:  not(areHostsSpared),
	deadMember:    not(areHostsSpared),
	pathMTU:       func(in *Input) bool { return !areHostsSpared(in) || in.Class == locate.TCPOnly },
	reversePaths: func(in *Input) bool {
		return in.Stats.Family == mesh.IPv4 && isPodNetwork(in) && !touches(&in.Cells, pp) && !in.isThrough()
	},
	calicoDefault: func(in *Input) bool {
		return in.Inside && in.Runs(dataplane.CalicoNode) && !touches(&in.Cells, hp)
	},
}

func isPodNetwork(in *Input) bool { return in.Network == "pod" && !in.isPlainHosts }
func isPodToHost(in *Input) bool  { return isPodNetwork(in) && touches(&in.Cells, ph) && !podsFail(in) }

// areHostsSpared reports whether no host path is affected, of so many that this is no chance.
func areHostsSpared(in *Input) bool {
	known := in.Cells.Known[hh][locate.Out] + in.Cells.Known[hh][locate.In]
	isSevere := in.Class == locate.MTU || locate.Median(in.Facts.Loss) >= 0.2
	return in.Cells.Bad[hh] == [locate.Ways]int32{} && (known > 2 || known > 0 && isSevere)
}

const (
	anyFilter = walk.Forward | walk.Output | walk.Network | walk.Pod
	anyHop    = anyFilter | walk.Tunnel
)
