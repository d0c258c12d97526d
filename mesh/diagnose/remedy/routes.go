package remedy

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
)

var routeRemedies = slices.Concat([]*Remedy{
	RewriteRoutes, RestoreRoute, DeleteRoute, RewritePodNetwork, ConfigurePodFamily, ReassignBlock, AnnounceRoutes,
	AnnounceTunnel, RepeatElsewhere, MoveDefaultRoute, FindLostSession,
	{Causes: of(causes.BGPSessionDown), Steps: []Step{
		showSessions,
		ShowFilter,
		advise(Node, "Correct the daemon's address or its list of peers, or else let TCP port 179 pass."),
	}},
	RestoreRule, DeleteRule, ExemptCluster,
	{Causes: of(causes.IPsecDrops), Steps: []Step{
		advise(BothEnds, "Have the program that distributes the keys install the same SAs and policies at both ends."),
		checkAt(BothEnds, "List the SAs without their keys.",
			"ip xfrm state | grep -E '^src|spi'",
			"An SPI between {nodeIP|this node} and {peerIP|the other} that only one end has."),
		CheckIPsec,
	}},
	UnblockIPsec,
}, sysctlRemedies, addressRemedies, neighborRemedies)

var badRoutes = of(causes.RouteMissing, causes.RouteWrong, causes.RouteBlackholed, causes.RoutesWithdrawn,
	causes.RouteMTULow, causes.OverlayRoutesMissing)

// showRoutes does not use `ip route get`, which prints only an error for a route that discards packets.
var showRoutes = checkAt(Node, "List the routes that cover the address.",
	"{ip} route show table all match {targetIP}", "A route that healthy nodes do not have, or the lack of one.")

var showSessions = checkAt(Node, "List the connections of BGP.",
	"ss -tan '( sport = :179 or dport = :179 )'",
	"An address that is not a node's own: the daemon uses the wrong interface (Calico: IP_AUTODETECTION_METHOD). "+
		"SYN-SENT only shows that no answer came: suspect the addresses, a route or a filter.")

var showPolicyRules = checkAt(Node, "List the policy rules.", "{ip} rule", "A rule that differs from healthy nodes.")

// The remedies for routes.
var (
	RewriteRoutes = &Remedy{Causes: badRoutes, When: "If the right routes are not known, or many", Steps: []Step{
		RestartCNI,
		{Action: causes.Fix, Only: OnPlainHosts, Text: "Restore the routes that healthy hosts have."},
		showRoutes,
	}}
	RestoreRoute = &Remedy{Causes: badRoutes, When: "If the right route is known", Steps: []Step{{
		Action: causes.Fix, Text: "Restore the route.", Command: "{ip} route replace {route}",
		Keep: Instruction{Text: "If it changes again, correct the program that writes or removes it."},
		Undo: Instruction{Command: "{ip} route {reversal}"},
	}, showRoutes}}
	MoveDefaultRoute = &Remedy{Causes: of(causes.RouteWrong), When: "If another device has the default route",
		Steps: []Step{{
			Action: causes.Fix, NeedsProof: true, Text: "Move the default route back." + cutsSessions,
			Command: "{ip} route replace {route}",
			Keep:    Instruction{Text: "Give the other device's default route a higher metric where it is configured."},
			Undo:    Instruction{Command: "{ip} route {reversal}"},
		}, showRoutes}}
	FindLostSession = &Remedy{
		Causes: of(causes.RoutesWithdrawn, causes.RouteMissing), When: "If a routing daemon wrote the route",
		Steps: []Step{checkAt(Node, "Check the BGP sessions: the daemon may delete routes that no peer announces.",
			showSessions.Command, showSessions.LookFor)},
	}
	DeleteRoute = &Remedy{
		Causes: of(causes.RouteWrong, causes.RouteBlackholed), When: "If another route hides the right one",
		Steps: []Step{
			deleteRoute("Remove it from what wrote it: a routing daemon, DHCP, a VPN or the cloud's guest agent."),
			showRoutes,
		},
	}
	RewritePodNetwork = &Remedy{
		Causes: of(causes.PodAddressMissing, causes.RouteMissing, causes.RouteWrong, causes.RouteBlackholed),
		When:   "If the fault is in the agent's pod",
		Steps: []Step{
			RecreateAgentPod,
			checkAt(Pod, "Show the pod's addresses.", "{ip} -br addr", "One of the pod network."),
			checkAt(Pod, "Show its routes.", "{ip} route",
				"A default route. If a new pod is wrong too, check the CNI, Multus and any VPN sidecar."),
		},
	}
	ConfigurePodFamily = &Remedy{Causes: of(causes.RouteMissing), When: "If no pod has a route", Steps: []Step{
		advise(Kubectl, "Configure the CNI with a route for this address family, then re-create the pods."),
		showRoutes.At(Pod),
	}}
	ReassignBlock = &Remedy{Causes: of(causes.RouteWrong), When: "If two nodes announce the same pods", Steps: []Step{
		advise(Kubectl,
			"Delete the CNI's address block from the node that does not own it, and restart its CNI agent."),
		showRoutesToPod,
	}}
	AnnounceRoutes = &Remedy{Causes: of(causes.RoutesWithdrawn), When: "If BGP distributes the routes", Steps: []Step{
		RestartCNI, showRoutesToPod,
	}}
	AnnounceTunnel = &Remedy{Causes: of(causes.RouteMissing), When: "If it is the route to a tunnel", Steps: []Step{
		RestartCNI,
		checkAt(Node, "Show the tunnel's address.", "{ip} -br addr show dev {device}",
			"One that the CNI has not assigned to this node."),
	}}
	RepeatElsewhere = &Remedy{Causes: of(causes.RouteWrong, causes.PolicyRuleMissing),
		When:  "If many nodes are affected",
		Steps: []Step{advise(Anywhere, "Do the same for the other affected nodes, with their addresses and devices.")}}

	showRoutesToPod = checkAt(Peer, "List the routes to the node's pods.", "{ip} route show table all match {podIP}",
		"One route by that node. Otherwise see what is announced (birdcl show route, vtysh, gobgp global rib).")
)

const cutsSessions = " This may cut off what uses it now, including your own session."

func deleteRoute(keep string) Step {
	return Step{
		Action: causes.Fix, NeedsProof: true, Text: "Delete the route that takes these packets." + cutsSessions,
		Command: "{ip} route del {route}",
		Keep:    Instruction{Text: keep}, Undo: Instruction{Command: "{ip} route prepend {route}"},
	}
}

// The remedies for policy rules and IPsec policies.
var (
	RestoreRule = &Remedy{Causes: of(causes.PolicyRuleMissing), Steps: []Step{{
		Action: causes.Fix, Text: "Restore the policy rule.", Command: "{ip} rule add {rule}",
		Keep: Instruction{
			Text:    "If systemd-networkd runs, it needs ManageForeignRoutingPolicyRules=no and a restart.",
			Command: `printf '\n[Network]\nManageForeignRoutingPolicyRules=no\n' >>` + networkdFile,
		},
		Undo: Instruction{Text: "If you kept it, also delete that setting.", Command: "{ip} rule del {rule}"},
	}, checkAt(Node, showPolicyRules.Text, showPolicyRules.Command,
		"Other missing rules. If each pod has its own, re-create the pods that lack theirs.")}}
	DeleteRule = &Remedy{Causes: of(causes.PolicyRuleHijack), Steps: []Step{{
		Action: causes.Fix, NeedsProof: true, Text: "Delete the policy rule." + cutsSessions,
		Command: "{ip} rule del {rule}",
		Keep: Instruction{
			Text: "Reconfigure what wrote it, such as a VPN. For priority 30400, disable nm-cloud-setup.",
		},
		Undo: Instruction{Command: "{ip} rule add {rule}"},
	}, showPolicyRules}}
	ExemptCluster = &Remedy{Causes: of(causes.PolicyRuleHijack), When: "If the rule is for all addresses, as a VPN's",
		Steps: []Step{{
			Action: causes.Fix, NeedsProof: true,
			Text:    "Exempt the cluster's networks from the rule. Add any pod network that has no agent.",
			Command: "{ip} rule add {rule}",
			Keep:    Instruction{Text: "Exclude these networks in the program that wrote the rule."},
			Undo:    Instruction{Command: "{ip} rule del {rule}"},
		}, showPolicyRules}}
	UnblockIPsec = &Remedy{Causes: of(causes.IPsecDrops), When: "If a policy blocks the packets", Steps: []Step{
		checkAt(Node, "List the policies that block packets.", "ip xfrm policy list action block",
			"The src, dst and dir of the one that covers the lost packets."),
		{Action: causes.Fix, NeedsProof: true, Text: "Delete that policy, unless it waits for an encrypted tunnel.",
			Command: "ip xfrm policy delete src {policySource} dst {policyDestination} dir {policyDirection}"},
	}}
)

const networkdFile = "/etc/systemd/networkd.conf"

// MovedTo returns the remedy with its fixes at another place. In a pod, the checks move too, and no file is written.
func (r *Remedy) MovedTo(where Where) *Remedy {
	moved := *r
	moved.Steps = slices.Clone(r.Steps)
	for i := range moved.Steps {
		switch s := &moved.Steps[i]; {
		case s.Where != Node:
		case where == Pod:
			s.Where, s.Keep, s.Undo = Pod, Instruction{}, Instruction{}
		case s.Action == causes.Fix:
			s.Where = where
		case where == OtherNodes:
			s.Where = Peer
		}
	}
	return &moved
}
