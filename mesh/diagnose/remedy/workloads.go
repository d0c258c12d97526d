package remedy

import "netchecker/mesh/diagnose/causes"

// The steps that have Kubernetes replace a pod. Every finding has their values.
var (
	// RestartCNI has the CNI agent write its devices, routes and rules again.
	RestartCNI = Step{
		Action: causes.Fix, Where: Kubectl, Text: "Restart {cni|the CNI agent}.",
		Command: "kubectl -n {cniNamespace} delete pod -l {cniLabel} --field-selector spec.nodeName={node}",
	}
	// RestartProxy has the service proxy write its rules again.
	RestartProxy = Step{
		Action: causes.Fix, Where: Kubectl, Text: "Restart {proxy|kube-proxy}.",
		Command: "kubectl -n {proxyNamespace} delete pod -l {proxyLabel} --field-selector spec.nodeName={node}",
	}
	// RecreateAgentPod gives the pod agent a new network namespace and link.
	RecreateAgentPod = Step{
		Action: causes.Fix, Where: Kubectl, Text: "Re-create the agent's pod.",
		Command: "kubectl -n {namespace} delete pod -l app=netchecker-agent --field-selector spec.nodeName={node}",
	}
)
