package remedy

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
)

var linkRemedies = slices.Concat(tunnelRemedies, deviceRemedies, mtuRemedies, lossRemedies, limitRemedies)

// linkVariants are for findings without a cause. They follow the usual remedies of their kinds in the table.
var linkVariants = []*Remedy{OpenConsole, CompareTunnelEnd, AvoidPathMTU, MonitorBond, InspectLinkGroups}

var deviceRemedies = []*Remedy{
	{Causes: of(causes.NICDown), Steps: []Step{
		advise(Node, "Check the cable, the switch port and the driver of {device|the interface}."), listCards,
	}},
	{Causes: of(causes.BridgeMissing), Steps: []Step{
		RecreateAgentPod, // the CNI plugin creates the bridge for a new pod, which the CNI's agent does not
		advise(Kubectl, "Re-create the node's other pods, which stay without a bridge."),
		checkAt(Node, "List the bridges.", "ip -br link show type bridge", "{device|The bridge} should be UP again."),
	}},
	SetLinkUp, AddLinkAddresses, AddUplinkRoutes, RewriteLinkRoutes, ReleaseUplink, FindUplink, ReplacePodLink,
	{Kinds: ofKinds(causes.LinkSlow), Steps: []Step{
		checkAt(Node, "Show what both ends of the link offer.", "ethtool {device}",
			"The end that does not advertise the higher speed. If both do, suspect the cable."),
		advise(Network, "Correct the switch port's speed, or replace the cable or the transceiver."),
	}},
}

// The remedies for devices. One that was down needs several, since it has lost its routes and its IPv6 addresses.
var (
	SetLinkUp = &Remedy{
		Causes: of(causes.NICDown, causes.BridgeDown, causes.PodLinkDown, causes.OverlayDeviceDown),
		When:   "If the device was set down",
		Steps: []Step{{
			Action: causes.Fix, Text: "Bring {device|the device} up.", Command: "ip link set dev {device} up",
			Keep: Instruction{Text: "Find what took it down. Mark the devices of other programs as unmanaged in " +
				"NetworkManager."},
			Undo: Instruction{Command: "ip link set dev {device} down"},
		}, showLinkState},
	}
	AddLinkAddresses = &Remedy{
		Causes: of(causes.BridgeAddressMissing, causes.BridgeDown, causes.NICDown),
		When:   "If the device has lost an address",
		Steps: []Step{{
			Action: causes.Fix, Text: "Give {device|the device} its address back.",
			Command: "ip addr replace {address} dev {device}",
			Keep:    Instruction{Text: "Find what removed it, such as NetworkManager."},
			Undo:    Instruction{Command: "ip addr del {address} dev {device}"},
		}, showLinkState},
	}
	AddUplinkRoutes = &Remedy{Causes: of(causes.NICDown), When: "If it had the default route", Steps: []Step{{
		Action: causes.Fix, Text: "Restore the default route.", Command: "ip route replace {route}",
		Keep: Instruction{Text: "The node's network configuration adds it at boot."},
		Undo: Instruction{Command: "ip route del {route}"},
	}}}
	RewriteLinkRoutes = &Remedy{
		Causes: of(causes.NICDown, causes.OverlayDeviceDown, causes.BridgeAddressMissing),
		When:   "If the device had routes of the CNI",
		Steps:  []Step{restartCNITo("write its routes and neighbours again")},
	}
	ReleaseUplink = &Remedy{Causes: of(causes.NICDown), When: "If it has become a bridge port", Steps: []Step{{
		Action: causes.Fix, Text: "Take {device|the interface} out of {master|the bridge}.", NeedsProof: true,
		Command: "ip link set dev {device} nomaster",
		Keep:    Instruction{Text: "If it belongs there, move its address and routes to {master|the bridge} instead."},
		Undo:    Instruction{Command: "ip link set dev {device} master {master}"},
	}, {
		Action: causes.Fix, Text: "Bring it up, since a bond sets down what leaves it.", NeedsProof: true,
		Command: "ip link set dev {device} up",
	}, showLinkState}}
	FindUplink = &Remedy{Causes: of(causes.NICDown), When: "If it is missing", Steps: []Step{
		advise(Node, "Restore {device|the interface}, or adapt the node's network settings to its new name."),
		listCards,
	}}
	// ReplacePodLink also restores what no snapshot has, such as the hairpin mode of a bridge port.
	ReplacePodLink = &Remedy{
		Causes: of(causes.PodLinkDown), When: "If it is the agent's pod",
		Steps: []Step{RecreateAgentPod, listIdlePodLinks},
	}

	OpenConsole = &Remedy{
		Kinds: ofKinds(causes.NodeUnreachable), When: "If the node answers only ping or ARP",
		Steps: []Step{
			checkAt(Node, "On its console, read the routes.", "{ip} route show table all match {peerIP}",
				"A route that healthy nodes do not have. Otherwise check the policy rules, the load and the memory."),
			ShowFilter,
		},
	}
)

var (
	showLinkState = checkAt(Node, "Show the device.", "ip -br addr show dev {device}",
		"The state DOWN, or fewer addresses than on healthy nodes.")
	listCards = checkAt(Node, "List the interfaces.", "ip -br link",
		"DOWN or NO-CARRIER at {device|the interface}, or a new name.")
	listIdlePodLinks = checkAt(Node, "List the links of pods that are down.", "ip -br link show type veth | grep DOWN",
		"Other pods with this fault. NetworkManager must leave their links unmanaged, and STP must be off.")
)

// restartCNITo says what a restart of the CNI's agent is for.
func restartCNITo(purpose string) Step {
	s := RestartCNI
	s.Text = "Restart {cni|the CNI agent} to " + purpose + "."
	return s
}
