package remedy

import "netchecker/mesh/diagnose/causes"

var addressRemedies = []*Remedy{
	{Causes: of(causes.DuplicateNodeIP), Steps: []Step{
		advise(Network, "Take the address from the other machine. The switch's MAC table shows its port."),
		CheckNeighbor,
	}},
	{Causes: of(causes.DuplicatePodIP), Steps: []Step{
		advise(Anywhere,
			"Give each node and DHCP an address range of its own, then delete the pods with that address."),
		checkAt(Kubectl, "List the pods with the address of either end.",
			"kubectl get pods -A -o wide | grep -wF -e {podIP} -e {peerPodIP}",
			"Two pods with one address. Otherwise suspect a device, a leftover pod or a machine outside the cluster."),
	}},
	DeleteForeignAddress, StopAnnouncing, RepeatDetection, RegisterOwnAddress, ReassignTunnelAddress,
	{Causes: of(causes.DuplicatePodCIDR), Steps: []Step{
		advise(Kubectl, "Give one of the nodes another pod CIDR, then re-create its lease, its bridge and its pods."),
		checkAt(Kubectl, "List the nodes by their pod CIDRs.",
			"kubectl get nodes --sort-by=.spec.podCIDR -o custom-columns=NAME:.metadata.name,CIDR:.spec.podCIDR",
			"Two nodes with one CIDR. If there are none, suspect an old lease of the CNI or an old bridge."),
	}},
	RemoveStrayCNI,
	{Causes: of(causes.PodCIDROverlapsLAN), Steps: []Step{
		advise(Kubectl, "Give the pods a network that the LAN does not use."), showRoutes,
	}},
	DeleteLANRoute,
	{Causes: of(causes.BridgeOverlapsNodeNetwork), Steps: []Step{
		advise(Node, renumberBridge), showAddresses,
	}},
	DeleteBridgeRoute,
	{Causes: of(causes.DuplicateMAC), Steps: []Step{
		advise(Network, "Give each machine a MAC address of its own. Clones of a virtual machine often share one."),
		checkAt(Node, "Show the MAC address.", "ip link show dev {device}",
			"With permaddr, the node has set it itself."),
	}},
	RenewMachineID,
	{Causes: of(causes.NodeAddressMoved), Steps: []Step{
		{Action: causes.Fix, Only: InCluster, Text: "Give the kubelet a fixed address (--node-ip), " +
			"then restart it and the agents of the CNI and of netchecker."},
		{Action: causes.Fix, Only: OnPlainHosts, Text: "Give the host a fixed address, and restart the agent."},
		checkAt(Node, "List the node's addresses.", "{ip} -br addr show scope global", "The one that it has now."),
	}},
	RestoreNodeAddress, CorrectNetmask,
}

const renumberBridge = "Give the bridge another network (Docker: bip, default-address-pools), or delete it."

var showAddresses = checkAt(Node, "Show the addresses of the device.", "{ip} addr show dev {device}",
	"An address or prefix length that is missing or does not belong there.")

// The remedies for addresses that rules and advisers select.
var (
	DeleteForeignAddress = &Remedy{
		Causes: of(causes.DuplicateNodeIP, causes.DuplicatePodIP), When: "If another node has it on a device",
		Steps: []Step{{
			Action: causes.Fix, NeedsProof: true, Text: "Delete the address where it does not belong.",
			Command: "ip addr del {prefix} dev {device}",
			Keep:    Instruction{Text: "Remove it from what added it, such as keepalived or a load balancer."},
			Undo:    Instruction{Command: "ip addr add {prefix} dev {device}"},
		}, showAddresses},
	}
	StopAnnouncing = &Remedy{Causes: of(causes.DuplicateNodeIP), When: "If another node announces it", Steps: []Step{
		advise(Anywhere, "Take the address from the load balancer, keepalived or proxy ARP that announces it."),
		checkAt(Kubectl, "List the Services with that address.", "kubectl get services -A | grep -wF {address}",
			"One that has it as its external address, for MetalLB, kube-vip or IPVS."),
	}}
	RepeatDetection = &Remedy{Causes: of(causes.DuplicateNodeIP), When: "If the address is dadfailed", Steps: []Step{
		advise(Network, "Take the address from the other machine."),
		advise(Node, "Delete the address and add it again."), CheckNeighbor,
	}}
	RegisterOwnAddress = &Remedy{Causes: of(causes.DuplicateNodeIP), When: "If nodes are registered with one address",
		Steps: []Step{
			advise(Kubectl,
				"Delete the old Node of a renamed machine. Otherwise give each kubelet (--node-ip) and CNI "+
					"agent (--iface) a unique address, and restart the agents."),
			{Action: causes.Fix, Only: OnPlainHosts, Text: "Stop the old agent of a renamed machine. Otherwise start " +
				"each agent with -advertise and a unique address."},
			checkAt(Node, "List the node's addresses.", "{ip} -br addr show scope global",
				"One that no other node has."),
		}}
	ReassignTunnelAddress = &Remedy{Causes: of(causes.DuplicatePodIP), When: "If tunnels share it", Steps: []Step{
		advise(Anywhere, "Delete the address where the CNI has not assigned it, and restart the CNI agent there."),
		showAddresses,
	}}
	RemoveStrayCNI = &Remedy{
		Causes: of(causes.PodNetworkWrong, causes.DuplicatePodCIDR), When: "If pods use another network than the CNI",
		Steps: []Step{
			advise(Node, "Leave only the CNI's file in /etc/cni/net.d, then delete {device|the bridge} and the pods."),
			checkAt(Node, "List the CNI configurations.", "ls /etc/cni/net.d",
				"A first file of CRI-O or containerd. Otherwise suspect a CNI agent that is down or has a new lease."),
		},
	}
	DeleteLANRoute = &Remedy{Causes: of(causes.PodCIDROverlapsLAN), When: "If one route overlaps", Steps: []Step{
		deleteRoute("Remove it from DHCP (option 121) or NetworkManager, or renumber the pod network."), showRoutes,
	}}
	DeleteBridgeRoute = &Remedy{
		Causes: of(causes.BridgeOverlapsNodeNetwork, causes.RouteWrong),
		When:   "If a bridge's route hides the right one",
		Steps: []Step{{
			Action: causes.Fix, NeedsProof: true, Text: "Delete the bridge's route. This cuts off its containers.",
			Command: "{ip} route del {route}",
			Keep:    Instruction{Text: renumberBridge}, Undo: Instruction{Command: "{ip} route prepend {route}"},
		}, showRoutes},
	}
	RenewMachineID = &Remedy{Causes: of(causes.DuplicateMAC), When: "If tunnels share it", Steps: []Step{
		advise(Node, "Give each clone a new machine ID, delete {device|the tunnel device} and restart the CNI agent."),
		checkAt(Node, "Show the machine ID, from which udev derives the address.", "cat /etc/machine-id",
			"The same ID on several nodes."),
	}}
	RestoreNodeAddress = &Remedy{
		Causes: of(causes.NodeAddressMoved, causes.IPv6Off), When: "If the device has no address left",
		Steps: []Step{{
			Action: causes.Fix, Text: "Restore the address, unless another machine has been given it.",
			Command: "ip addr replace {prefix} dev {device}",
			Keep:    Instruction{Text: "Make it static, or reserve it in DHCP."},
			Undo:    Instruction{Command: "ip addr del {prefix} dev {device}"},
		}, showAddresses},
	}
	CorrectNetmask = &Remedy{Causes: of(causes.RouteWrong), When: "If the netmask is wrong", Steps: []Step{
		advise(Node, "Correct the netmask in DHCP, NetworkManager or systemd-networkd."), showAddresses,
	}}
)
