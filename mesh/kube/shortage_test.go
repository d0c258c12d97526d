package kube

import (
	"maps"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"netchecker/mesh"
)

func unschedulablePod(node, message string) *corev1.Pod {
	p := testPod("agent-for-"+node, hostAgents, "")
	p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: []corev1.NodeSelectorRequirement{
				{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}}}}}}
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		Message: "0/3 nodes are available: " + message + ". preemption: not eligible due to preemptionPolicy=Never.",
	}}}
	return p
}

func TestCoverage_HasWhatFullNodesLack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := settledCluster(t, DNS{}, "",
			unschedulablePod("node1", "1 Too many pods, 1 Insufficient cpu, 2 node(s) didn't satisfy plugin(s)"),
			unschedulablePod("node2", "1 node(s) didn't have free ports for the requested pod ports"))
		want := map[mesh.Key]string{{Node: "node1", Network: mesh.Host}: "Insufficient cpu, Too many pods"}
		if got := c.Coverage().Shortages; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
