package kube

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// poolLabels name a node's pool. The first wins, since Karpenter's nodes can have their platform's label too.
var poolLabels = []string{
	"karpenter.sh/nodepool",
	"karpenter.sh/provisioner-name",
	"cloud.google.com/gke-nodepool",
	"eks.amazonaws.com/nodegroup",
	"alpha.eksctl.io/nodegroup-name",
	"kubernetes.azure.com/agentpool",
	"kops.k8s.io/instancegroup",
	"worker.gardener.cloud/pool",
	"hypershift.openshift.io/nodePool",
	"doks.digitalocean.com/node-pool",
	"ibm-cloud.kubernetes.io/worker-pool-name",
	"k8s.scaleway.com/pool-name",
	"lke.linode.com/pool-id",
	"agentpool", // older AKS
	"nodepool",  // OVHcloud
}

// Cluster API and OpenShift show a node's MachineSet only in annotations.
const (
	clusterAPIOwner = "cluster.x-k8s.io/owner-name"
	// openShiftMachine has the value NAMESPACE/MACHINESET-SUFFIX.
	openShiftMachine = "machine.openshift.io/machine"
)

// poolOf returns the name of a node's pool, or "".
func poolOf(n *corev1.Node) string {
	for _, label := range poolLabels {
		if pool := n.Labels[label]; pool != "" {
			return pool
		}
	}
	if owner := n.Annotations[clusterAPIOwner]; owner != "" {
		return owner
	}
	_, machine, _ := strings.Cut(n.Annotations[openShiftMachine], "/")
	if end := strings.LastIndex(machine, "-"); end > 0 {
		return machine[:end]
	}
	return ""
}

// poolAnnotations returns the annotations that poolOf reads. The others can be large.
func poolAnnotations(n *corev1.Node) map[string]string {
	for _, key := range []string{clusterAPIOwner, openShiftMachine} {
		if value := n.Annotations[key]; value != "" {
			return map[string]string{key: value}
		}
	}
	return nil
}
