package remedy

import "netchecker/mesh/diagnose/causes"

var lossRemedies = []*Remedy{
	{Causes: of(causes.TCFilter), Steps: []Step{
		listIngressFilters, listEgressFilters,
		advise(Node, "Find the program that attached the filter, and correct its policy."),
	}},
	{Causes: of(causes.QueueDrops, causes.QueueShaped), Steps: []Step{
		showQueue, advise(Node, "Find what sends so much, or raise the rate of {device|the device}."),
	}},
	DeleteTCFilters, DeleteShaper, RenewPodQueue,
	{Causes: of(causes.NICErrors), Steps: []Step{
		checkAt(Node, "Read the kinds of error.", "ip -s -s link show dev {device}",
			"crc, frame and carrier point to the cable, port or duplex; missed and fifo to a small ring (ethtool -g)."),
		advise(Node, "Replace the cable or the switch port of {device|the interface}, or enlarge its ring."),
	}},
	{Causes: of(causes.BondMemberFaulty), Steps: []Step{{
		Action: causes.Fix, Text: "Take {device|the member} out of service.", NeedsProof: true,
		Command: "ip link set dev {device} down",
		Keep:    Instruction{Text: "Repair its cable, or the VLANs and LAG of its switch port, before the next boot."},
		Undo:    Instruction{Command: "ip link set dev {device} up"},
	}, checkAt(Node, "Read the counters of the members.", "ip -s link show master {bond}",
		"The other members should both send and receive.")}},
	{Causes: of(causes.RouterLosesFlows), Steps: []Step{
		advise(Network, "Read the port counters of {router|the router}, and disable the ECMP next hop that drops."),
		CheckHops,
	}},
	{Causes: of(causes.RouterLinkLossy), Steps: []Step{
		advise(Network, "Check the ports and the cable between {router|the router} and {nextRouter|the next one}."),
		CheckHops,
	}},
}

// The remedies for lost packets that rules and advisers select.
var (
	DeleteTCFilters = &Remedy{Causes: of(causes.TCFilter), When: "If healthy nodes have no filter there", Steps: []Step{
		listIngressFilters, listEgressFilters, {
			Action: causes.Fix, Text: "Delete the {hook|new} filters of {device|the device}.", NeedsProof: true,
			Command: "tc filter del dev {device} {hook}", Keep: Instruction{Text: "Find what attached them."},
			Undo: Instruction{Text: "Restart the program that attached them."},
		},
	}}
	DeleteShaper = &Remedy{
		Causes: of(causes.QueueDrops, causes.QueueShaped), When: "If healthy nodes have no such shaper",
		Steps: []Step{showQueue, {
			Action: causes.Fix, Text: "Remove the shaper from {device|the device}.", NeedsProof: true,
			Command: "tc qdisc del dev {device} root", Keep: Instruction{Text: "Find what set it."},
			Undo: Instruction{Text: "Add it again with the parameters that the check printed."},
		}},
	}
	RenewPodQueue = &Remedy{
		Causes: of(causes.TCFilter, causes.QueueDrops, causes.QueueShaped), When: "If it is inside the agent's pod",
		Steps: []Step{
			RecreateAgentPod,
			checkAt(Pod, "List the queues.", "tc -s qdisc show dev {device}",
				"A shaper or clsact in the new pod too: a CNI plugin or a sidecar adds it."),
		},
	}
	MonitorBond = &Remedy{
		Kinds: ofKinds(causes.FlowBlackhole), When: "If a member of a bond has no carrier",
		Steps: []Step{
			checkAt(Node, "Show how the bond monitors its members.", "ip -d link show dev {device}",
				"With miimon 0 and arp_interval 0 it keeps using a dead member. Otherwise check LACP on the switch."),
			CheckBonds,
		},
	}
	InspectLinkGroups = &Remedy{
		Kinds: ofKinds(causes.FlowBlackhole), When: "If some routers do not answer traces",
		Steps: []Step{CheckHops, advise(Network, "Check the counters of the routers' ECMP and LAG groups.")},
	}
)

var (
	listIngressFilters = checkAt(Node, "List the ingress filters of {device|the device}.",
		"tc -s filter show dev {device} ingress", "One that drops or redirects. `ip link` shows any XDP program.")
	listEgressFilters = checkAt(Node, "List its egress filters.", "tc -s filter show dev {device} egress",
		"One that drops or redirects.")
	showQueue = checkAt(Node, "Show the queue of {device|the device}.", "tc -s qdisc show dev {device}",
		"A rate, delay or loss that was set, and whether dropped grows.")
)
