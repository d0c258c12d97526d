package remedy

import "netchecker/mesh/diagnose/causes"

// declaredRemedies are for networks that contradict the addresses of their nodes and pods, usually from the first day.
var declaredRemedies = []*Remedy{
	FindUnwrittenRoutes, RegisterPublicAddress, ReviewRouteMTU,
	{Causes: of(causes.BGPAddressWrong), Steps: []Step{
		advise(Anywhere, "Have the CNI use the node's address (Calico: "+
			"IP_AUTODETECTION_METHOD=kubernetes-internal-ip, or nodeAddressAutodetectionV4 with its operator)."),
		showSessions,
	}},
}

// The remedies that rules select.
var (
	FindUnwrittenRoutes = &Remedy{
		Causes: of(causes.OverlayRoutesMissing, causes.RoutesWithdrawn), When: "If no node has the routes",
		Steps: []Step{
			checkAt(Kubectl, "Read the CNI agent's log, and compare its node names with those of the Nodes.",
				CheckCNILog.Command,
				"Errors about routes, or a node name that differs from `kubectl get nodes`, if only by capitals."),
			advise(Kubectl, "If the log of {cni|the CNI agent} has other node names than the Nodes, give each host its "+
				"Node's name, in lower case. For any other error, correct {cniConfig|the CNI's configuration}."),
			restart(CNI, "Then restart {cni|the CNI agent} to write its routes."),
		},
	}
	RegisterPublicAddress = &Remedy{
		Causes: of(causes.AddressTranslated), When: "If the node is behind NAT",
		Steps: []Step{
			advise(Anywhere, "Have the CNI register {source|the public address} for the node (flannel: the annotation "+
				"flannel.alpha.coreos.com/public-ip-overwrite, k3s: --node-external-ip and --flannel-external-ip)."),
			advise(Network, "Route the node's own address between the nodes, if hosts must reach it."),
			showRegisteredEnd,
		},
	}
	ReviewRouteMTU = &Remedy{Causes: of(causes.RouteMTULow), When: "If all nodes have such a route", Steps: []Step{
		advise(AllNodes, "If the network carries larger packets, remove the MTU where the route is configured. "+
			"Otherwise lower the senders' MTU to it."),
		showRoutes,
	}}
)
