package remedy

import "netchecker/mesh/diagnose/causes"

var (
	checkSandboxEvents = checkAt(Kubectl, "Read the kubelets' events.",
		"kubectl get events -A --field-selector reason=FailedCreatePodSandBox --sort-by=.lastTimestamp | tail -5",
		"The CNI's whole error, and which pods it affects.")
	checkPodRouting = checkAt(Node, "List the policy rules and the routes to pods.",
		"{ip} rule | head -20; {ip} route show table all | grep -v 'table local' | head -30",
		"A rule or route that the other pods have and this one lacks, or the reverse.")
	checkDownLinks = checkAt(Node, "List the links that are down.", "ip -br link | grep DOWN",
		"The link that the finding names.")
	recreateBrokenPod = advise(Kubectl, "If the defect stays, re-create the pod.")
	restartStaleCNI   = restart(CNI, "Restart {cni|the CNI agent} if it does not apply changes.")
)

// applicationRemedies are for the findings of the application checks.
var applicationRemedies = []*Remedy{
	{Causes: of(causes.PodAddressesExhausted), Steps: []Step{
		checkAt(Kubectl, "Count the node's pods.",
			"kubectl get pods -A --no-headers --field-selector spec.nodeName={node},status.phase=Running | wc -l",
			"Far fewer pods than the node has addresses mean a leak; host-local lists them in /var/lib/cni/networks."),
		checkSandboxEvents,
		advise(Anywhere, "Release leaked addresses, enlarge the range or lower the kubelet's maxPods."),
	}},
	{Causes: of(causes.CNIPluginFails), Steps: []Step{
		CheckNodePods,
		checkAt(Node, "List the CNI's configuration.", "ls -l /etc/cni/net.d",
			"A missing file, or a stray one: the runtime uses the first."),
		RestartCNI,
	}},
	ReadIPAMLog, ReachNewPods, RestorePodRouting, RestorePodRule, RestorePodTable, FindUnroutedPod, ReattachPod,
	RaisePodUplink, FindLostState, DeleteDNSEntries, RefreshPolicies, RefreshIdentity,
}

// The remedies that the rules of the application checks select.
var (
	ReadIPAMLog = &Remedy{
		Causes: of(causes.PodAddressesExhausted), When: "With the Amazon VPC CNI",
		Steps: []Step{checkAt(Node, "Read the reason in ipamd's log.",
			"grep -i error /var/log/aws-routed-eni/ipamd.log | tail -5",
			"If addresses are short, enlarge the subnet or lower maxPods."), checkSandboxEvents},
	}
	ReachNewPods = &Remedy{
		Kinds: ofKinds(causes.PodSetupFailing),
		Steps: []Step{CheckCNILog, checkAt(Node, "Look up the route to the canary.", "ip route get {addressIP}",
			"While the canary runs, a route like that to older pods points to a policy."), restartStaleCNI},
	}
	RestorePodRouting = &Remedy{
		Kinds: ofKinds(causes.PodRoutingBroken), Steps: []Step{RestartCNI, recreateBrokenPod, checkPodRouting},
	}
	RestorePodRule = &Remedy{
		Causes: of(causes.PolicyRuleMissing), When: "If the rule is that of another pod than the agent's",
		Steps: []Step{{
			Action: causes.Fix, Where: Kubectl, Text: "Re-create the pod, so that the CNI writes its rule again.",
			Keep: Instruction{Text: "With systemd-networkd, set ManageForeignRoutingPolicyRules=no in networkd.conf."},
		}, checkPodRouting},
	}
	RestorePodTable = &Remedy{
		Causes: of(causes.RouteMissing), When: "If the route table of another pod than the agent's is empty",
		Steps: []Step{RestartCNI, checkAt(Node, "List the addresses of the interfaces.",
			"{ip} -br address | grep -v @ | head -20", "The interface that this table serves, without its address.")},
	}
	FindUnroutedPod = &Remedy{
		Causes: of(causes.RouteMissing), When: "If the link of another pod than the agent's has no route",
		Steps: []Step{checkPodRouting, advise(Anywhere,
			"Re-create the pod. If no pod has that link any more, a deleted one has left it behind: delete the link.")},
	}
	ReattachPod = &Remedy{
		Causes: of(causes.PodLinkDown), When: "If it is another pod than the agent's",
		Steps: []Step{{
			Action: causes.Fix, Where: Kubectl, Text: "Re-create the pod.",
			Keep: Instruction{Text: "Mark the links of pods as unmanaged in NetworkManager."},
		}, checkAt(Node, "List the links of pods that are down or in no bridge.",
			"ip -o link show type veth | grep -v 'master.*state UP' | head", "The link that the finding names.")},
	}
	RaisePodUplink = &Remedy{
		Causes: of(causes.NICDown), When: "If only other pods than the agent's use the interface",
		Steps: []Step{advise(Node, "Attach that interface, and set it up."), RestartCNI, checkDownLinks},
	}
	FindLostState = &Remedy{
		Kinds: ofKinds(causes.ConnectionsBroken),
		Steps: []Step{
			checkAt(Node, "Search the journal for reloads.",
				"journalctl -q --no-pager --since=-1h | grep -iE 'firewall|nftables|iptables|conntrack' | tail",
				"A reload or a flush when the connections broke. Without one, suspect a firewall or proxy on the way."),
			CheckNodePods,
		},
	}
	DeleteDNSEntries = &Remedy{
		Kinds: ofKinds(causes.ConnectionsBroken), When: "If DNS sockets get no answers",
		Steps: []Step{
			checkAt(Node, "Count the DNS entries by the server to which they lead.",
				"conntrack -L -f {family} -p udp --dport 53 | sed 's/.*src=//; s/ .*//' | sort | uniq -c",
				"An address that no DNS pod has. kube-proxy should have deleted its entries: read its log."),
			{
				Action: causes.Fix, Text: "Delete the entries that lead to it.",
				Command: "conntrack -D -f {family} -p udp --dport 53 --reply-src {removedPodIP}",
			},
		},
	}
	RefreshPolicies = &Remedy{
		Kinds: ofKinds(causes.PolicyMisapplied), Steps: []Step{CheckCNILog, CheckOtherPolicies, restartStaleCNI},
	}
	RefreshIdentity = &Remedy{
		Kinds: ofKinds(causes.PolicyMisapplied), When: "If several nodes deny the pod of one agent",
		Steps: []Step{CheckNodePods, RecreateAgentPod},
	}
)
