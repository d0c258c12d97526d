package remedy

import "netchecker/mesh/diagnose/causes"

// patternRemedies are for failing paths without a known cause. A finding with possible causes has their checks instead,
// unless its rule selects one of these.
var patternRemedies = []*Remedy{
	{Kinds: ofKinds(causes.NodeDown), Steps: []Step{
		checkAt(Kubectl, "See whether the node is still Ready.", "kubectl get node {node} -o wide",
			"Ready after a minute means that it runs, and that a filter, a route or the CNI cuts it off."),
		CheckPing,
		advise(Anywhere, "Open the machine's console, and check its power, its link and its routes."),
		retireHost,
	}},
	{Kinds: ofKinds(causes.NodeUnreachable), Steps: []Step{CheckUplink, CheckArrival}},
	{Kinds: ofKinds(causes.NodeRoutingBroken, causes.RoutingBroken, causes.ForwardingBroken),
		Steps: []Step{CheckRoutes, ShowFilter}},
	{Kinds: ofKinds(causes.OverlayBroken), Steps: []Step{CheckTunnel, CheckArrival}},
	{Kinds: ofKinds(causes.PodAttachmentBroken), Steps: []Step{CheckPodLinks, ShowFilter}},
	{Kinds: ofKinds(causes.PodIngressBlocked, causes.PodEgressBlocked), Steps: []Step{CheckPolicies, ShowFilter}},
	{Kinds: ofKinds(causes.PairBroken, causes.OneWay, causes.Partition), Steps: []Step{CheckArrival, CheckHops}},
	{Kinds: ofKinds(causes.MTUBlackhole, causes.MTUMismatch), Steps: []Step{CheckHops, CheckMTUs}},
	{Kinds: ofKinds(causes.PartialLoss, causes.HighLatency), Steps: []Step{CheckUplink, CheckQueues}},
	{Kinds: ofKinds(causes.FlowBlackhole), Steps: []Step{CheckBonds, CheckArrival}},
	{Kinds: ofKinds(causes.PortBlocked, causes.ProtocolBlocked), Steps: []Step{ShowFilter, CheckArrival}},
	{Kinds: ofKinds(causes.AddressConflict), Steps: []Step{CheckNeighbor, ShowNAT}},
	{Kinds: ofKinds(causes.Unexplained), Steps: []Step{
		checkAt(Anywhere, "Show the matrix.", "netcheck matrix", "What the failing paths have in common."),
	}},
	ExplainNode,
	{Kinds: ofKinds(causes.NodesAbsent), Steps: []Step{
		checkAt(Kubectl, "Read the node's conditions and taints.", "kubectl describe node {node}",
			"Why it is not Ready, NetworkUnavailable=True, or a taint that the CNI has not removed."),
		checkAt(Kubectl, "List its pods.", "kubectl get pods -A -o wide --field-selector spec.nodeName={node}",
			"A pod of the CNI that is missing or not running."),
		advise(Anywhere, "Pause any rollout that reboots or replaces further nodes."),
	}},
	AwaitSuccessor, CompareNewNode,
	PassPings, PassInNetwork, BypassProxy, GiveOwnZone, FindCorruption, FindPeriodicEvent,
}

// The remedies that rules select.
var (
	CompareNewNode = &Remedy{Kinds: ofKinds(causes.NodeDown), When: "If the node is Ready and has never reported",
		Steps: []Step{advise(Network, "Give the node the security groups and routes of the nodes that work.")}}
	AwaitSuccessor = &Remedy{Kinds: ofKinds(causes.NodesAbsent), When: "If a broken node was removed", Steps: []Step{
		checkAt(Kubectl, "List the nodes by age.", "kubectl get nodes --sort-by=.metadata.creationTimestamp",
			"A new node of the same pool, and whether it is Ready."),
	}}
	ExplainNode = &Remedy{Kinds: ofKinds(causes.Unexplained), When: "If it is not about paths", Steps: []Step{
		checkAt(Anywhere, "Show what is known about the node.", "netcheck explain {node}",
			"How it differs from healthy nodes."),
	}}
	PassPings = &Remedy{Kinds: ofKinds(causes.ProtocolBlocked), When: "If only pings fail", Steps: []Step{
		CheckArrival, ShowFilter, advise(Anywhere, "Allow ICMP echo if you rely on ping."),
	}}
	PassInNetwork = &Remedy{
		Kinds: ofKinds(causes.PairBroken, causes.OneWay), When: "If the packets leave one node and miss the other",
		Steps: []Step{advise(Network, "Correct the security group, ACL or route that stops these packets.")},
	}
	BypassProxy = &Remedy{Kinds: ofKinds(causes.AgentUnhealthy), When: "If something else answers for the agents",
		Steps: []Step{advise(Anywhere, "Exclude the agents' port {port|8095} from the proxy or NAT rule.")}}
	GiveOwnZone = &Remedy{Kinds: ofKinds(causes.HighLatency), When: "If it has been slow from the start", Steps: []Step{
		{Action: causes.Fix, Where: Kubectl, Text: "If the node is at another site, give it a zone of its own.",
			Command: "kubectl label node {node} --overwrite topology.kubernetes.io/zone={newZone}"},
		{Action: causes.Fix, Only: OnPlainHosts, Text: "If the host is at another site, give its agent another -zone."},
	}}
	FindCorruption = &Remedy{Kinds: ofKinds(causes.DataCorruption), Steps: []Step{
		CheckOffloads, CheckUplink,
		advise(Anywhere, "Move workloads away, try without offloads, then replace the network card or switch port."),
	}}
	FindPeriodicEvent = &Remedy{Kinds: ofKinds(causes.RepeatedOutages), Steps: []Step{
		checkAt(Node, "Watch the node's network for 40 s.", "timeout 40 ip -ts monitor link address route",
			"A change at each outage. Without one, look for firewall reloads, and for flaps in the switch's log."),
	}}
)

// advise returns a fix that has no command.
func advise(where Where, text string) Step { return Step{Action: causes.Fix, Where: where, Text: text} }
