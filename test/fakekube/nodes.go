package fakekube

import (
	"crypto/rand"
	"net/netip"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// MonitorGrace is how long after a node's death the caller should call MarkUnreachable.
const MonitorGrace = 40 * time.Second

// Machine is what a kubelet registers.
type Machine struct {
	Name    string
	Addr    netip.Addr
	PodCIDR netip.Prefix
	Labels  map[string]string
	// ExternalIP may be the zero Addr.
	ExternalIP netip.Addr
}

func (m Machine) node(created metav1.Time, ready corev1.ConditionStatus) *corev1.Node {
	n := &corev1.Node{
		TypeMeta:   coreType("Node"),
		ObjectMeta: metav1.ObjectMeta{Name: m.Name, UID: types.UID(rand.Text()), CreationTimestamp: created},
		Spec:       corev1.NodeSpec{PodCIDRs: []string{m.PodCIDR.String()}},
		Status: corev1.NodeStatus{
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: m.Addr.String()}},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady}},
			NodeInfo:   corev1.NodeSystemInfo{BootID: rand.Text()},
		},
	}
	n.Labels = m.Labels
	if m.ExternalIP.IsValid() {
		n.Status.Addresses = append(n.Status.Addresses,
			corev1.NodeAddress{Type: corev1.NodeExternalIP, Address: m.ExternalIP.String()})
	}
	setReady(n, ready, created)
	return n
}

// AddOldNode adds a Node that has been Ready for a day.
func (s *Server) AddOldNode(m Machine) {
	s.nodes.create(m.node(metav1.NewTime(time.Now().Add(-24*time.Hour)), corev1.ConditionTrue))
}

// RegisterNode adds a new Node, which is not Ready yet.
func (s *Server) RegisterNode(m Machine) { s.nodes.create(m.node(metav1.Now(), corev1.ConditionFalse)) }

// MarkReady is the kubelet's update once it has found a CNI.
func (s *Server) MarkReady(node string) {
	s.nodes.update(node, func(n *corev1.Node) { setReady(n, corev1.ConditionTrue, metav1.Now()) })
}

// MarkUnreachable is the node controller's update for a silent kubelet.
func (s *Server) MarkUnreachable(node string) { s.MarkUnreachableSince(node, time.Now()) }

// MarkUnreachableSince backdates that update.
func (s *Server) MarkUnreachableSince(node string, since time.Time) {
	s.nodes.update(node, func(n *corev1.Node) { setReady(n, corev1.ConditionUnknown, metav1.NewTime(since)) })
}

// MarkNetworkUnavailable sets the condition that a CNI would clear once it runs.
func (s *Server) MarkNetworkUnavailable(node string) {
	s.nodes.update(node, func(n *corev1.Node) {
		n.Status.Conditions = append(n.Status.Conditions[:1], corev1.NodeCondition{
			Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now(),
		})
		setTaint(n, corev1.TaintNodeNetworkUnavailable, true)
	})
}

// MarkRebooted is the kubelet's first update after a reboot. The Node is not Ready yet.
func (s *Server) MarkRebooted(node string) {
	s.nodes.update(node, func(n *corev1.Node) {
		n.Status.NodeInfo.BootID = rand.Text()
		setReady(n, corev1.ConditionFalse, metav1.Now())
	})
}

// SetCordoned cordons or uncordons a Node. A drain does no more to it, and leaves the agents running.
func (s *Server) SetCordoned(node string, isCordoned bool) {
	s.nodes.update(node, func(n *corev1.Node) {
		n.Spec.Unschedulable = isCordoned
		setTaint(n, corev1.TaintNodeUnschedulable, isCordoned)
	})
}

// TaintForDeletion adds Cluster Autoscaler's taint, which has its time as the value, and no timeAdded.
func (s *Server) TaintForDeletion(node string) {
	s.nodes.update(node, func(n *corev1.Node) {
		n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: "ToBeDeletedByClusterAutoscaler",
			Value: strconv.FormatInt(time.Now().Unix(), 10), Effect: corev1.TaintEffectNoSchedule})
	})
}

// DeleteNode deletes a Node. Its pods stay, as they do until the garbage collector runs.
func (s *Server) DeleteNode(node string) { s.nodes.delete(node) }

func setReady(n *corev1.Node, status corev1.ConditionStatus, at metav1.Time) {
	ready := &n.Status.Conditions[0]
	if ready.Status != status {
		ready.Status, ready.LastTransitionTime = status, at
	}
	switch status {
	case corev1.ConditionTrue:
		ready.Reason, ready.LastHeartbeatTime = "KubeletReady", metav1.Now()
	case corev1.ConditionFalse:
		ready.Reason, ready.LastHeartbeatTime = "KubeletNotReady", metav1.Now()
	default:
		ready.Reason = "NodeStatusUnknown"
	}
	setTaint(n, corev1.TaintNodeNotReady, status == corev1.ConditionFalse)
	setTaint(n, corev1.TaintNodeUnreachable, status == corev1.ConditionUnknown)
}

// setTaint adds or removes a taint of the node controller.
func setTaint(n *corev1.Node, key string, isSet bool) {
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
	if isSet {
		taint := corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule, TimeAdded: new(metav1.Now())}
		n.Spec.Taints = append(n.Spec.Taints, taint)
	}
}
