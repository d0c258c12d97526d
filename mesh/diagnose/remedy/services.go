package remedy

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
)

var serviceRemedies = slices.Concat(proxyRemedies, targetRemedies, dnsRemedies, applicationRemedies, agentRemedies)

// only returns the step for one environment.
func (s Step) only(e Environment) Step {
	s.Only = e
	return s
}

// rhelFlush replaces what to look for in checkFlush, since RHEL's unit has the flush.
const rhelFlush = "Only if it is active: each reload or restart erases the rules, whatever " +
	"/etc/sysconfig/nftables.conf has. Override its ExecReload and ExecStop."

var (
	reloadBalancer = Step{
		Action: causes.Fix, Only: OnPlainHosts, Text: "Restart what writes the rules for this address.",
		fallback: Instruction{Text: "Read its log, and correct its configuration."},
	}
	// checkFlush asks for the service, since stock nodes have "flush ruleset" in a file that nothing loads.
	checkFlush = checkAt(Node, `See whether nftables.service runs, whose "flush ruleset" would erase all rules.`,
		"systemctl is-active nftables",
		"Only if it is active: have its file clear only its own tables, and never restart it.")
	checkProxyHealth = checkAt(Node, "Ask kube-proxy for its health.", "curl -isS -m 5 localhost:10256/healthz",
		"No answer, or an old lastUpdated. Its log then shows whether it reaches the API server.")
)

// proxyRemedies are for the translation of Service addresses.
var proxyRemedies = []*Remedy{
	{
		Causes: of(causes.ServiceRulesMissing),
		Steps:  []Step{RestartProxy, reloadBalancer, CheckServiceRules, checkFlush},
	},
	{Causes: of(causes.ServiceRulesStale), Steps: []Step{RestartProxy, checkProxyHealth}},
	{Causes: of(causes.NoEndpoints), Steps: []Step{CheckEndpoints, CheckServiceRules}},
	{Causes: of(causes.EndpointGone), Steps: []Step{RestartProxy, reloadBalancer}},
	{Causes: of(causes.BridgeSkipsRules), Steps: []Step{
		{
			Action: causes.Fix, Text: "Load br_netfilter, which passes the packets of all bridges through iptables.",
			Command: "modprobe br_netfilter",
			Keep:    Instruction{Command: "echo br_netfilter >/etc/modules-load.d/netchecker.conf"},
			Undo: Instruction{
				Text: "The module stays until the next boot.", Command: "rm -f /etc/modules-load.d/netchecker.conf",
			},
		},
		SetSysctl, findSysctl,
	}},
	{Causes: of(causes.NodePortUnreachable), Steps: []Step{CheckRequestsArrive, ShowFilter}},
	RestoreNodePort, RestoreIPVS, RestoreCiliumServices, FillVirtualServer, TrackIPVS,
}

// The remedies that the rules of Service addresses select.
var (
	RestoreNodePort = &Remedy{
		Causes: of(causes.NodePortUnreachable), When: "If the node itself does not connect either",
		Steps: []Step{advise(Node, "If the rules exist, add the node's address to the proxy's nodePortAddresses."),
			RestartProxy},
	}
	RestoreIPVS = &Remedy{
		Causes: of(causes.ServiceRulesMissing, causes.EndpointGone), When: "With IPVS",
		Steps: []Step{RestartProxy, reloadBalancer, CheckIPVS},
	}
	RestoreCiliumServices = &Remedy{
		Causes: of(causes.ServiceRulesMissing), When: "If Cilium replaces kube-proxy",
		Steps: []Step{RestartProxy, CheckCiliumServices},
	}
	FillVirtualServer = &Remedy{
		Causes: of(causes.NoEndpoints), When: "If a virtual server of IPVS is empty",
		Steps: []Step{CheckEndpoints, RestartProxy, reloadBalancer, CheckIPVS},
	}
	TrackIPVS = &Remedy{
		Causes: of(causes.SysctlWrong), When: "If IPVS runs without connection tracking",
		Steps: []Step{SetSysctl, findSysctl},
	}
)

const (
	portRange      = "net.ipv4.ip_local_port_range"
	aboveNodePorts = "'" + portRange + "=32768 65535'"
)

// targetRemedies are for a service itself, and for the way to it.
var targetRemedies = []*Remedy{
	{Kinds: ofKinds(causes.ServiceBroken), Steps: []Step{CheckRequest, CheckEndpoints}},
	{Causes: of(causes.ServiceDown), Steps: []Step{
		CheckRequestElsewhere, advise(Anywhere, "Start the service, or have it listen on {servicePort|that port}."),
	}},
	{Causes: of(causes.ServiceError), Steps: []Step{
		checkAt(Node, "Read the answer.", "{request}", "The error. The service's log has its reason."),
	}},
	{Causes: of(causes.ServiceSlow), Steps: []Step{
		checkAt(Anywhere, CheckRequestElsewhere.Text, "{request}", "If it is slow there too, check the server's load."),
	}},
	{Causes: of(causes.LocalPortsUsedUp), Steps: []Step{
		checkAt(Node, "Read the range of local ports.", "sysctl "+portRange, "Fewer than the usual 28,000 ports."),
		checkAt(Node, "List a sample of the connections.", "ss -Htnp state connected | grep -m 30 :",
			"A program or a destination that has most of them."),
		{
			Action: causes.Fix, Text: "If the range is narrower, set it to all ports above the NodePorts.",
			Command: "sysctl -w " + aboveNodePorts,
			Keep:    Instruction{Command: "echo " + aboveNodePorts + " >>" + sysctlFile},
			Undo:    Instruction{Text: "Set the range that the check printed. If you kept it, also delete that line."},
		},
	}},
	{Causes: of(causes.MasqueradeMissing), Steps: []Step{RestartCNI, CheckPodMasquerading, checkFlush}},
	RouteToServices, ReleaseExternalIP, RenumberBridge, AdmitRequests, AdmitRequestsInCilium, RestoreMasquerading,
}

// The remedies that the rules of a service's address select.
var (
	RouteToServices = &Remedy{
		Causes: of(causes.RouteMissing), When: "If a node has no route to a service",
		Steps: []Step{{
			Action: causes.Fix, Text: "Restore the default route.", Command: "{ip} route replace default via {gateway}",
			Keep: Instruction{Text: "Set the gateway in the node's network configuration or in DHCP."},
			Undo: Instruction{Command: "{ip} route del default via {gateway}"},
		}, CheckServiceRoute},
	}
	ReleaseExternalIP = &Remedy{
		Kinds: ofKinds(causes.ServiceBroken), When: "If IPVS holds the address of a target",
		Steps: []Step{
			checkAt(Kubectl, findService.Text, findService.Command, "The address as an external IP."),
			advise(Anywhere, "Remove the address from its externalIPs, or give it endpoints for this port."), CheckIPVS,
		},
	}
	RenumberBridge = &Remedy{
		Kinds: ofKinds(causes.ServiceBroken), When: "If the network of a bridge contains the address of a target",
		Steps: []Step{
			advise(Node, "Give the bridge another network; for Docker, see bip and default-address-pools."),
			CheckServiceRoute,
		},
	}
	RestoreMasquerading = &Remedy{
		Kinds: ofKinds(causes.ServiceBroken), When: "If only the pods of some nodes miss what is outside the cluster",
		Steps: []Step{
			CheckPodMasquerading,
			restart(CNI, "If they are not masqueraded, restart {cni|the CNI agent} to write its rules again."),
		},
	}
	AdmitRequestsInCilium = &Remedy{
		Causes: of(causes.PolicyOrFilter), When: "If Cilium denies the requests to a service",
		Steps: []Step{
			checkAt(Kubectl, "Find the policy.", FindCiliumPolicy.Steps[0].Command,
				"One that selects {selected|either end} and does not admit {requests|these requests}."),
			advise(Kubectl, "In the policy that selects {selected|either end}, admit {requests|these requests} for all clients."),
			checkAt(Kubectl, CheckCilium.Text, CheckCilium.Command, "The identities of the denied packets."),
		},
	}
	AdmitRequests = &Remedy{
		Causes: of(causes.NetworkPolicy), When: "If it denies the requests to a service",
		Steps: []Step{
			correctPolicy,
			checkAt(Kubectl, CheckDenial.Text, CheckDenial.Command, "Whether a rule admits the service's port."),
		},
	}
)
