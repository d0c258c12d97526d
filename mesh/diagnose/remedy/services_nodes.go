package remedy

import "netchecker/mesh/diagnose/causes"

// CheckAPIServer shows whether the API server works for a client outside the cluster.
var CheckAPIServer = checkAt(Kubectl, "Read the API server's health.", "kubectl get --raw /readyz",
	"If it prints ok, the fault is on the way from the server's pod.")

// ReconnectServer is for a server that cannot connect to the API server.
var ReconnectServer = &Remedy{
	Kinds: ofKinds(causes.ServiceBroken), When: "If only the server's own connection to the API server shows it",
	Steps: []Step{CheckAPIServer},
}

// MasqueradeHosts is for nodes whose requests to ClusterIPs leave from an address that replies cannot reach.
var MasqueradeHosts = &Remedy{
	Causes: of(causes.MasqueradeMissing), When: "If nodes share the source address of their ClusterIP requests",
	Steps: []Step{
		advise(Anywhere, "Set kube-proxy's clusterCIDR (--cluster-cidr) to the pods' range, and restart kube-proxy."),
		checkAt(Kubectl, "Read kube-proxy's clusterCIDR.",
			"kubectl -n kube-system describe configmap kube-proxy | grep clusterCIDR",
			"An empty value, or one that is not the pods' range."),
	},
}

// nodeServiceRemedies are for the way between a node or its pods and a service.
var nodeServiceRemedies = []*Remedy{ReconnectServer, MasqueradeHosts}
