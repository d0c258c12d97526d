package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"netchecker/mesh"
	"netchecker/mesh/kube"
	"netchecker/mesh/lifecycle"
)

// watchDelay is how long a change of an object takes to reach the server.
const watchDelay = 300 * time.Millisecond

// apiServer holds Nodes and the agents' Pods as kubelets and controllers write them.
type apiServer struct {
	cluster *Cluster
	nodes   map[int]*corev1.Node
	pods    map[Place]*corev1.Pod
	// isAway keeps changes from the server, and isDue is set while some are on their way.
	isAway, isDue bool
}

func (k *apiServer) now() metav1.Time { return metav1.NewTime(k.cluster.wall().Truncate(time.Second)) }

// changed lets the server see the objects soon, if it follows Kubernetes.
func (k *apiServer) changed() {
	c := k.cluster
	if k.isDue || !c.cfg.Kubernetes {
		return
	}
	k.isDue = true
	c.at(c.now+watchDelay, func() {
		k.isDue = false
		last := c.server.listed
		switch {
		case !k.isAway:
			byName := func(a, b *corev1.Pod) int { return strings.Compare(a.Name, b.Name) }
			pods := slices.SortedFunc(maps.Values(k.pods), byName)
			c.server.listed = kube.LifecycleOf(slices.Collect(maps.Values(k.nodes)), pods)
		case last == nil:
			c.server.listed = &lifecycle.Cluster{}
		default:
			c.server.listed = &lifecycle.Cluster{Nodes: last.Nodes, Pods: last.Pods}
		}
		c.server.stepLifecycle()
	})
}

// register creates a Node that is not Ready, and its pending pods.
func (k *apiServer) register(node int) {
	c := k.cluster
	c.serial++
	k.nodes[node] = &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: nodeName(node), UID: types.UID(fmt.Sprint(c.serial)), CreationTimestamp: k.now(), Labels: k.labels(node),
	}}
	k.boot(node, corev1.ConditionFalse)
	for network := range mesh.Network(mesh.Networks) {
		p := c.Place(node, network)
		k.createPod(p, podName(p, c.serial))
	}
}

// adopt lists the running agents and their nodes, as if they had been there for a day.
func (k *apiServer) adopt(agents []*Agent) {
	yesterday := metav1.NewTime(k.now().Add(-24 * time.Hour))
	for _, a := range agents {
		n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: nodeName(a.Node), CreationTimestamp: yesterday}}
		n.Labels = k.labels(a.Node)
		k.nodes[a.Node] = n
		k.boot(a.Node, corev1.ConditionTrue)
		n.Status.Conditions[0].LastTransitionTime = yesterday
		status := &k.pods[a.Place].Status
		status.StartTime, status.ContainerStatuses[0].State.Running.StartedAt = &yesterday, yesterday
	}
}

func (k *apiServer) labels(node int) map[string]string {
	labels := map[string]string{corev1.LabelTopologyZone: fmt.Sprint("zone", k.cluster.Place(node, mesh.Host).Zone)}
	if poolOf := k.cluster.cfg.PoolOf; poolOf != nil {
		labels["karpenter.sh/nodepool"] = poolOf(node)
	}
	return labels
}

func (k *apiServer) edit(node int, change func(*corev1.Node)) {
	if n := k.nodes[node]; n != nil {
		change(n)
		k.changed()
	}
}

func (k *apiServer) boot(node int, ready corev1.ConditionStatus) {
	k.edit(node, func(n *corev1.Node) { n.Status.NodeInfo.BootID = k.cluster.now.String() })
	k.setReady(node, ready)
}

func (k *apiServer) setReady(node int, status corev1.ConditionStatus) {
	k.edit(node, func(n *corev1.Node) {
		if n.Status.Conditions == nil {
			n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady}}
		}
		ready := &n.Status.Conditions[0]
		if ready.Status != status {
			ready.Status, ready.LastTransitionTime = status, k.now()
		}
		ready.Message = ""
	})
}

func (k *apiServer) createPod(p Place, name string) {
	k.pods[p] = &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, CreationTimestamp: k.now()},
		Spec: corev1.PodSpec{
			NodeName: nodeName(p.Node), HostNetwork: p.Network == mesh.Host,
			Containers: []corev1.Container{{Image: "netchecker-agent"}},
		},
		Status: corev1.PodStatus{Phase: corev1.PodPending, StartTime: new(k.now())},
	}
}

// run notes the start of an agent's container, in a new pod if it has a new name.
func (k *apiServer) run(a *Agent) {
	if pod := k.pods[a.Place]; pod == nil || pod.Name != a.Name() {
		k.createPod(a.Place, a.Name())
	}
	status := &k.pods[a.Place].Status
	container := corev1.ContainerStatus{RestartCount: int32(len(status.ContainerStatuses))}
	container.State.Running = &corev1.ContainerStateRunning{StartedAt: k.now()}
	status.Phase, status.ContainerStatuses = corev1.PodRunning, []corev1.ContainerStatus{container}
	status.PodIPs = []corev1.PodIP{{IP: a.self.IPv4.String()}}
	if a.self.IPv6.IsValid() {
		status.PodIPs = append(status.PodIPs, corev1.PodIP{IP: a.self.IPv6.String()})
	}
	k.changed()
}

// Cordon does what kubectl cordon or uncordon does.
func (c *Cluster) Cordon(node int, isOn bool) {
	c.api.edit(node, func(n *corev1.Node) {
		n.Spec.Unschedulable = isOn
		setTaint(n, corev1.Taint{Key: corev1.TaintNodeUnschedulable, TimeAdded: new(c.api.now())}, isOn)
	})
}

// Taint sets or removes the taint with which Cluster Autoscaler announces a node's removal.
func (c *Cluster) Taint(node int, isOn bool) {
	taint := corev1.Taint{Key: "ToBeDeletedByClusterAutoscaler", Value: fmt.Sprint(c.wall().Unix())}
	c.api.edit(node, func(n *corev1.Node) { setTaint(n, taint, isOn) })
}

// MarkPoweredOff sets or removes the taint that a cloud's controller gives the Node of a stopped machine.
func (c *Cluster) MarkPoweredOff(node int, isOn bool) {
	taint := corev1.Taint{Key: "node.cloudprovider.kubernetes.io/shutdown"}
	c.api.edit(node, func(n *corev1.Node) { setTaint(n, taint, isOn) })
}

// MarkNetworkUnavailable makes a Node Ready with the condition that a crashed CNI leaves.
func (c *Cluster) MarkNetworkUnavailable(node int) {
	c.api.setReady(node, corev1.ConditionTrue)
	unavailable := corev1.NodeCondition{Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionTrue}
	c.api.edit(node, func(n *corev1.Node) { n.Status.Conditions = append(n.Status.Conditions[:1], unavailable) })
}

func setTaint(n *corev1.Node, taint corev1.Taint, isOn bool) {
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == taint.Key })
	if isOn {
		n.Spec.Taints = append(n.Spec.Taints, taint)
	}
}

// BeginShutdown does what a kubelet does first in a graceful node shutdown.
func (c *Cluster) BeginShutdown(node int) {
	c.api.setReady(node, corev1.ConditionFalse)
	c.api.edit(node, func(n *corev1.Node) { n.Status.Conditions[0].Message = "node is shutting down" })
}

// DeleteNode removes a Node and its pods from Kubernetes.
func (c *Cluster) DeleteNode(node int) {
	delete(c.api.nodes, node)
	maps.DeleteFunc(c.api.pods, func(p Place, _ *corev1.Pod) bool { return p.Node == node })
	c.api.changed()
}

// DeletePod marks an agent's pod as terminating.
func (c *Cluster) DeletePod(p Place) {
	c.api.pods[p].DeletionTimestamp = new(c.api.now())
	c.api.changed()
}

// CutAPIServer keeps all changes in Kubernetes from the server, or ends that.
func (c *Cluster) CutAPIServer(isCut bool) {
	c.api.isAway = isCut
	c.api.changed()
}
