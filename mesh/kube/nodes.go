package kube

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"netchecker/mesh"
)

// Node is what matters here of a node.
type Node struct {
	// Zone is the value of topology.kubernetes.io/zone, or "".
	Zone string
	// UID tells a node from a later one of the same name.
	UID string
	// Leaving nodes are being deleted or scaled down.
	Leaving bool
	// Cordoned nodes take no new pods, as while they are drained.
	Cordoned bool
	// NotReady nodes have not been heard of by the control plane, or say so themselves.
	NotReady bool
	// Lost nodes are those of the NotReady ones that the control plane has not heard of. It calls all their pods
	// not ready, without knowing.
	Lost bool
	// NoLoadBalancer nodes are labelled to get no traffic from external load balancers.
	NoLoadBalancer bool
	// PodCIDRs are the networks that it was given for its pods.
	PodCIDRs []netip.Prefix
	// ExternalIPs are those of its status.
	ExternalIPs []netip.Addr
	// Network is what the condition NetworkReady says, and Heartbeat when it was last written.
	Network   mesh.NodeCondition
	Heartbeat time.Time

	// These are as in lifecycle.Node.
	system                           mesh.NodeSystem
	bootID, pool                     string
	isStarting, isShuttingDown       bool
	isPoweredOff, hasScheduledEvent  bool
	created, announced, readyChanged time.Time

	// These decide whether a DaemonSet runs a pod on the node.
	name     string
	labels   map[string]string
	taints   []corev1.Taint
	deleting bool
}

// ParseNodeSelector reads the syntax of kubectl's --selector, and returns a test for the labels of a node.
func ParseNodeSelector(text string) (func(map[string]string) bool, error) {
	selector, err := labels.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("want a label selector such as pool=gpu,zone!=a: %w", err)
	}
	return func(set map[string]string) bool { return selector.Matches(labels.Set(set)) }, nil
}

// vmEventScheduled is True on AKS while Azure plans to freeze, reboot, move or evict the machine.
const vmEventScheduled corev1.NodeConditionType = "VMEventScheduled"

// IsLeaving reports whether a node is being deleted, or has a taint that announces the end of its machine. The pods of
// DaemonSets need not be evicted first, so its agents may stop without a goodbye.
func IsLeaving(n *corev1.Node) bool {
	return n.DeletionTimestamp != nil || removalTaints.matchNode(n)
}

func (e ExtraTaints) announcesAbsence(t corev1.Taint) bool {
	return t.Key == corev1.TaintNodeUnschedulable || maintenanceTaints.match(t) || removalTaints.match(t) ||
		e.Removal.match(t)
}

func isScheduledEvent(c corev1.NodeCondition) bool {
	return c.Type == vmEventScheduled && c.Status == corev1.ConditionTrue
}

// announcedAt returns the earliest recorded time of a node's cordon, scheduled event or removal, or the zero time. The
// node controller dates the taint that mirrors a cordon.
func announcedAt(n *corev1.Node, extra ExtraTaints) time.Time {
	var times []time.Time
	if n.DeletionTimestamp != nil {
		times = append(times, n.DeletionTimestamp.Time)
	}
	for _, t := range n.Spec.Taints {
		seconds, err := strconv.ParseInt(t.Value, 10, 64)
		switch {
		case t.Key == autoscalerTaint && err == nil:
			times = append(times, time.Unix(seconds, 0))
		case t.TimeAdded != nil && extra.announcesAbsence(t):
			times = append(times, t.TimeAdded.Time)
		}
	}
	for _, c := range n.Status.Conditions {
		if isScheduledEvent(c) && !c.LastTransitionTime.IsZero() {
			times = append(times, c.LastTransitionTime.Time)
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

func trimNode(obj runtime.Object) runtime.Object {
	n, ok := obj.(*corev1.Node)
	if !ok {
		return obj
	}
	out := &corev1.Node{ObjectMeta: trimMeta(&n.ObjectMeta)}
	out.CreationTimestamp, out.Status.NodeInfo.BootID = n.CreationTimestamp, n.Status.NodeInfo.BootID
	out.Status.NodeInfo.KubeletVersion = n.Status.NodeInfo.KubeletVersion
	out.Status.NodeInfo.OSImage = n.Status.NodeInfo.OSImage
	out.Annotations = poolAnnotations(n)
	out.Labels, out.Spec.Taints = n.Labels, n.Spec.Taints
	out.Spec.Unschedulable, out.Spec.PodCIDRs = n.Spec.Unschedulable, n.Spec.PodCIDRs
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeExternalIP {
			out.Status.Addresses = append(out.Status.Addresses, a)
		}
	}
	for _, c := range n.Status.Conditions {
		switch c.Type {
		case corev1.NodeReady, corev1.NodeNetworkUnavailable, NetworkReady, vmEventScheduled:
			out.Status.Conditions = append(out.Status.Conditions, c)
		}
	}
	return out
}

func (e ExtraTaints) readNode(obj any) (string, Node) {
	n := obj.(*corev1.Node)
	out := Node{Zone: cmp.Or(n.Labels[corev1.LabelTopologyZone], n.Labels[corev1.LabelFailureDomainBetaZone]),
		UID: string(n.UID), Cordoned: n.Spec.Unschedulable, NotReady: true,
		name: n.Name, labels: n.Labels, taints: n.Spec.Taints, deleting: n.DeletionTimestamp != nil}
	out.Leaving = IsLeaving(n) || e.Removal.matchNode(n)
	out.bootID = n.Status.NodeInfo.BootID
	out.pool = poolOf(n)
	out.system = systemOf(n)
	out.created = n.CreationTimestamp.Time
	out.announced = announcedAt(n, e)
	out.isStarting = startupTaints.matchNode(n) || e.Startup.matchNode(n)
	out.isPoweredOff = poweredOffTaints.matchNode(n)
	out.hasScheduledEvent = maintenanceTaints.matchNode(n) || slices.ContainsFunc(n.Status.Conditions, isScheduledEvent)
	_, out.NoLoadBalancer = n.Labels[corev1.LabelNodeExcludeBalancers]
	for _, c := range n.Status.Conditions {
		switch c.Type {
		case corev1.NodeReady:
			out.NotReady, out.Lost = c.Status != corev1.ConditionTrue, c.Status == corev1.ConditionUnknown
			out.readyChanged = c.LastTransitionTime.Time
			out.isShuttingDown = out.NotReady && strings.Contains(c.Message, "node is shutting down")
		case corev1.NodeNetworkUnavailable:
			out.isStarting = out.isStarting || c.Status == corev1.ConditionTrue
		case NetworkReady:
			out.Heartbeat = c.LastHeartbeatTime.Time
			out.Network = mesh.NodeCondition{
				Status: mesh.ConditionStatus(c.Status), Reason: c.Reason, Message: c.Message,
			}
		}
	}
	for _, text := range n.Spec.PodCIDRs {
		if cidr, err := netip.ParsePrefix(text); err == nil { // the API server takes no others
			out.PodCIDRs = append(out.PodCIDRs, cidr)
		}
	}
	out.ExternalIPs = externalIPs(n)
	return n.Name, out
}

func externalIPs(n *corev1.Node) (list []netip.Addr) {
	for _, a := range n.Status.Addresses {
		if addr, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeExternalIP {
			list = append(list, addr)
		}
	}
	return list
}
