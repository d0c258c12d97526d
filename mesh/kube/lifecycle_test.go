package kube

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"netchecker/mesh/lifecycle"
)

func TestLifecycleOf_ReadsThePlatformsTaints(t *testing.T) {
	at := time.Unix(1_790_000_000, 0)
	for _, tt := range []struct {
		taint                 corev1.Taint
		isLeaving, isStarting bool
		announced             time.Time
	}{
		{taint: corev1.Taint{Key: autoscalerTaint, Value: "1790000000"}, isLeaving: true, announced: at},
		{taint: corev1.Taint{Key: autoscalerTaint, Value: "true"}, isLeaving: true},
		{taint: corev1.Taint{Key: "DeletionCandidateOfClusterAutoscaler", Value: "1790000000"}},
		{taint: corev1.Taint{Key: "cloud.google.com/impending-node-termination"}, isLeaving: true},
		{taint: corev1.Taint{Key: "aws-node-termination-handler/spot-itn"}, isLeaving: true},
		{taint: corev1.Taint{Key: "aws-node-termination-handler/rebalance-recommendation"}},
		{taint: corev1.Taint{Key: "node.cilium.io/agent-not-ready"}, isStarting: true},
		{taint: corev1.Taint{Key: "ignore-taint.cluster-autoscaler.kubernetes.io/cilium"}, isStarting: true},
		{taint: corev1.Taint{Key: "startup-taint.cluster-autoscaler.kubernetes.io/cni"}, isStarting: true},
		{taint: corev1.Taint{Key: "status-taint.cluster-autoscaler.kubernetes.io/busy"}},
		{taint: corev1.Taint{Key: corev1.TaintNodeUnschedulable, TimeAdded: &metav1.Time{Time: at}}, announced: at},
		{taint: corev1.Taint{Key: corev1.TaintNodeUnreachable, TimeAdded: &metav1.Time{Time: at}}},
	} {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node1"}}
		node.Spec.Taints = []corev1.Taint{tt.taint}
		got := LifecycleOf([]*corev1.Node{node}, nil).Nodes["node1"]
		if got.Leaving != tt.isLeaving || got.IsStarting != tt.isStarting || !got.Announced.Equal(tt.announced) {
			t.Errorf("%s=%s: %+v", tt.taint.Key, tt.taint.Value, got)
		}
	}
}

func lifecycleNode(n *corev1.Node) lifecycle.Node {
	return LifecycleOf([]*corev1.Node{n}, nil).Nodes[n.Name]
}

func taintedNode(key string, added time.Time) *corev1.Node {
	return &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: key, TimeAdded: &metav1.Time{Time: added}}}}}
}

func TestLifecycleOf_ReadsEventsOfTheMachine(t *testing.T) {
	at := time.Unix(1_790_000_000, 0)
	withEvent := func(status corev1.ConditionStatus) *corev1.Node {
		return &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
			{Type: "VMEventScheduled", Status: status, LastTransitionTime: metav1.NewTime(at)},
		}}}
	}
	for name, tt := range map[string]struct {
		node            *corev1.Node
		hasEvent, isOff bool
	}{
		"event":    {node: withEvent(corev1.ConditionTrue), hasEvent: true},
		"no event": {node: withEvent(corev1.ConditionFalse)},
		"repair":   {node: taintedNode("remediator.kubernetes.azure.com/unschedulable", at), hasEvent: true},
		"stopped":  {node: taintedNode("node.cloudprovider.kubernetes.io/shutdown", at), isOff: true},
	} {
		got := lifecycleNode(tt.node)
		if got.HasScheduledEvent != tt.hasEvent || got.Announced.Equal(at) != tt.hasEvent ||
			got.IsPoweredOff != tt.isOff || got.Cordoned || got.Leaving {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestLifecycleOf_ReadsThePool(t *testing.T) {
	for want, meta := range map[string]metav1.ObjectMeta{
		"":           {Labels: map[string]string{corev1.LabelHostname: "node1"}},
		"gpu":        {Labels: map[string]string{"cloud.google.com/gke-nodepool": "gpu"}},
		"spot":       {Labels: map[string]string{"karpenter.sh/nodepool": "spot", "agentpool": "other"}},
		"md-0-zh8pf": {Annotations: map[string]string{clusterAPIOwner: "md-0-zh8pf"}},
		"worker-a":   {Annotations: map[string]string{openShiftMachine: "openshift-machine-api/worker-a-b4n9q"}},
	} {
		if got := lifecycleNode(&corev1.Node{ObjectMeta: meta}).Pool; got != want {
			t.Errorf("the pool is %q, want %q", got, want)
		}
	}
}
