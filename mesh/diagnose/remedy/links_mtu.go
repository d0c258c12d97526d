package remedy

import "netchecker/mesh/diagnose/causes"

var mtuRemedies = []*Remedy{
	{Causes: of(causes.NICMTULow, causes.NICMTUHigh), Steps: []Step{
		setMTU("Correct it in the node's network configuration or in DHCP. Its network must carry that size."),
		CheckMTUs,
	}},
	{Causes: of(causes.OverlayMTULow, causes.PodMTULow, causes.PodMTUHigh), Steps: []Step{
		setMTU("If the old value returns, correct the CNI's MTU setting and re-create the node's pods."), CheckMTUs,
	}},
	ForgetPathMTUs, RenewPodMTU, ConfigurePodMTU,
	{Causes: of(causes.UnderlayMTULow), Steps: []Step{
		CheckHops,
		advise(Network, "Raise the MTU of the switch port, VM network or VPN, or lower that of all nodes to match."),
	}},
	{Causes: of(causes.RouterMTULow), Steps: []Step{
		advise(Network, "Raise the MTU at both ends of the links of {router|the router}, or lower that of all nodes."),
		CheckHops,
	}},
}

// The remedies for MTUs that advisers select.
var (
	ForgetPathMTUs = &Remedy{
		Causes: of(causes.NICMTULow, causes.OverlayMTULow, causes.PodMTULow), When: "After raising an MTU",
		Steps: []Step{{
			Action: causes.Fix, Text: "Clear the cached path MTUs, which elsewhere expire within ten minutes.",
			Command: "{ip} route flush cache",
		}},
	}
	RenewPodMTU = &Remedy{
		Causes: of(causes.PodMTULow, causes.PodMTUHigh), When: "If the MTU is wrong inside the pod",
		Steps: []Step{
			RecreateAgentPod,
			checkAt(Node, "List the MTUs of the pods' links.", "ip link show type veth | grep mtu",
				"Another value than {mtu|that of healthy nodes}: correct the CNI's setting, and re-create these pods."),
		},
	}
	ConfigurePodMTU = &Remedy{
		Causes: of(causes.PodMTULow, causes.PodMTUHigh), When: "If the pods of many nodes are affected",
		Steps: []Step{
			advise(Anywhere, "Set the MTU of the CNI to {mtu|what fits}, unless it has that value."),
			restart(PodAgent, "Re-create the agents' pods, and then all others: a pod keeps its first MTU."), CheckMTUs,
		},
	}
	AvoidPathMTU = &Remedy{
		Kinds: ofKinds(causes.MTUMismatch), When: "If path MTU discovery works",
		Steps: []Step{CheckHops, advise(Anywhere, "Lower the senders' MTU to that size to avoid depending on ICMP.")},
	}
)

func setMTU(keep string) Step {
	return Step{
		Action: causes.Fix, Text: "Correct the MTU of {device|the interface}.",
		Command: "ip link set dev {device} mtu {mtu}", Keep: Instruction{Text: keep},
		Undo: Instruction{Command: "ip link set dev {device} mtu {oldMTU}"},
	}
}
