package kube

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
