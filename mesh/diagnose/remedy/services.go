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

// ownTableOnly replaces "flush ruleset". Without any flush, each reload would add the file's rules once more.
const ownTableOnly = "table inet filter; delete table inet filter"

var (
	reloadBalancer = Step{
		Action: causes.Fix, Only: OnPlainHosts, Text: "Restart what writes the rules for this address.",
	}
	findFlush = Step{
		Action: causes.Identify, Text: `See whether nftables.conf erases all rules on each reload, by "flush ruleset".`,
		Command: "if grep -qs '^flush ruleset' /etc/nftables.conf; then echo flush; else echo no; fi",
	}
	removeFlush = Step{
		Action: causes.Fix, If: "flush", Text: `Remove "flush ruleset", and clear only the file's table inet filter.`,
		Command: "sed -i 's/^flush ruleset/" + ownTableOnly + "/' /etc/nftables.conf",
		Keep: Instruction{
			Text: "Do the same for its other tables. Only reload nftables.service: a restart erases all rules too.",
		},
		Undo: Instruction{Command: "sed -i 's/^" + ownTableOnly + "/flush ruleset/' /etc/nftables.conf"},
	}
	checkProxyHealth = checkAt(Node, "Ask kube-proxy for its health.", "curl -isS -m 5 localhost:10256/healthz",
		"No answer, or an old lastUpdated. Its log then shows whether it reaches the API server.")
)

// proxyRemedies are for the translation of Service addresses.
var proxyRemedies = []*Remedy{
	{
		Causes: of(causes.ServiceRulesMissing),
		Steps:  []Step{RestartProxy, reloadBalancer, findFlush, removeFlush, CheckServiceRules},
	},
	{Causes: of(causes.ServiceRulesStale), Steps: []Step{RestartProxy, checkProxyHealth}},
	{Causes: of(causes.NoEndpoints), Steps: []Step{CheckEndpoints, CheckServiceRules}},
	{Causes: of(causes.EndpointGone), Steps: []Step{RestartProxy, reloadBalancer}},
	{Causes: of(causes.BridgeSkipsRules), Steps: []Step{
		{
			Action: causes.Fix, Text: "Load br_netfilter.",
			Command: "test -d /proc/sys/net/bridge || modprobe br_netfilter",
			Keep:    Instruction{Command: "echo br_netfilter >/etc/modules-load.d/netchecker.conf"},
			Undo:    Instruction{Command: "rm -f /etc/modules-load.d/netchecker.conf"},
		},
		SetSysctl, checkSettingFiles,
	}},
	{Causes: of(causes.NodePortUnreachable), Steps: []Step{CheckRequestsArrive, ShowFilter}},
	RestoreNodePort, RestoreIPVS, RestoreCiliumServices, FillVirtualServer, TrackIPVS,
}

var checkSettingFiles = checkAt(Node, "Find what sets it.",
	"grep -rs {setting} /etc/sysctl.conf /etc/sysctl.d /usr/lib/sysctl.d | head", "A line with another value.")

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
		Steps: []Step{SetSysctl, checkSettingFiles},
	}
)

const portRange = "net.ipv4.ip_local_port_range"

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
		checkAt(Node, "Find what holds the ports.",
			"sysctl "+portRange+"; ss -Htanp | awk '{ print $1, $5, $6 }' | cut -d, -f1 | sort | uniq -c | "+
				"sort -rn | head -5",
			"A narrow range, or a program with thousands of connections: restart that one."),
		{
			Action: causes.Fix, Text: "Widen the range to all ports above the NodePorts.",
			Command: "sysctl -w " + portRange + `="$(sysctl -n ` + portRange +
				` | awk '{ print ($1>32768?32768:$1), 65535 }')"`,
			Keep: Instruction{Command: "sysctl " + portRange + " >>" + sysctlFile},
			Undo: Instruction{Text: "Set the range that the check printed, and delete its line in " + sysctlFile + "."},
		},
	}},
	{Causes: of(causes.MasqueradeMissing), Steps: []Step{RestartCNI, findFlush, removeFlush, CheckPodMasquerading}},
	RouteToServices, ReleaseExternalIP, RenumberBridge, AdmitRequests,
}

// The remedies that the rules of a service's address select.
var (
	RouteToServices = &Remedy{
		Causes: of(causes.RouteMissing), When: "If a node has no route to a service",
		Steps: []Step{{
			Action: causes.Fix, Text: "Restore the default route.", Command: "{ip} route replace default via {gateway}",
			Keep: Instruction{Text: "Set the gateway in the node's network configuration or in DHCP."},
			Undo: Instruction{Command: "{ip} route del default via {gateway}"},
		}, checkAt(Node, "List the routes that match.", "{ip} route show table all match {addressIP}",
			"A default route, or one for the range of the service.")},
	}
	ReleaseExternalIP = &Remedy{
		Kinds: ofKinds(causes.ServiceBroken), When: "If IPVS holds the address of a target",
		Steps: []Step{
			checkAt(Kubectl, "Find the Service with that address.", "kubectl get services -A | grep -wF {address}",
				"The address as an external IP."),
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
	AdmitRequests = &Remedy{
		Causes: of(causes.NetworkPolicy), When: "If it denies the requests to a service",
		Steps: []Step{
			advise(Anywhere,
				"Allow what the agents probe, or apply the NetworkPolicy netchecker-agent that comes with them."),
			checkAt(Kubectl, CheckDenial.Text, CheckDenial.Command, "Whether a rule admits the service's port."),
		},
	}
)
