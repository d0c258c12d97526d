package kube

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Shortage is what a node lacks for the pod that a DaemonSet has created for it. The zero value is none.
type Shortage struct {
	Node string
	// Reason is in the scheduler's words, such as "Insufficient cpu".
	Reason string
}

// lackOfRoom matches the scheduler's reasons for a node that is full.
var lackOfRoom = regexp.MustCompile(`Insufficient (cpu|memory|ephemeral-storage)|Too many pods`)

// keepShortage copies what shortageOf reads into a trimmed pod.
func keepShortage(trimmed, p *corev1.Pod) {
	if p.Spec.NodeName == "" {
		trimmed.Spec.Affinity, trimmed.Status.Conditions = p.Spec.Affinity, p.Status.Conditions
	}
}

func shortageOf(p *corev1.Pod) Shortage {
	for _, c := range p.Status.Conditions {
		if c.Type != corev1.PodScheduled || c.Reason != corev1.PodReasonUnschedulable {
			continue
		}
		reasons := lackOfRoom.FindAllString(c.Message[:min(len(c.Message), maxMessage)], -1)
		slices.Sort(reasons)
		if node := intendedNode(p); node != "" && len(reasons) > 0 {
			return Shortage{Node: node, Reason: strings.Join(slices.Compact(reasons), ", ")}
		}
	}
	return Shortage{}
}

// intendedNode returns the node that the DaemonSet controller has written into a pod's affinity, or "".
func intendedNode(p *corev1.Pod) string {
	a := p.Spec.Affinity
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return ""
	}
	for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		for _, field := range term.MatchFields {
			isByName := field.Key == metav1.ObjectNameField && field.Operator == corev1.NodeSelectorOpIn
			if isByName && len(field.Values) == 1 {
				return field.Values[0]
			}
		}
	}
	return ""
}
