package kube

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// The kinds of workloads. Static pods have none.
const (
	daemonSet  = "DaemonSet"
	deployment = "Deployment"
)

// roles says by its name what a workload does. Other workloads are not kept: whether a node's logs are
// collected says nothing of its network.
var roles = []struct {
	role  mesh.WorkloadRole
	kinds []string
	name  *regexp.Regexp
}{
	{mesh.ConnectsPods, []string{daemonSet}, regexp.MustCompile(`(^|-)(calico-node|canal|flannel|kindnet|` +
		`weave-net|kube-router|antrea-agent|ovnkube-node|ovs-ovn|kube-ovn-cni|azure-cns|anetd|netd|terway)(-|$)|` +
		`^(aws-node|cilium|sdn)$`)},
	{mesh.TranslatesServices, []string{daemonSet, ""}, regexp.MustCompile(`(^|-)kube-proxy(-|$)`)},
	{mesh.AnswersDNS, []string{daemonSet}, regexp.MustCompile(`(^|-)node-?local-?dns(-|$)|^dns-default$`)},
	{mesh.AnswersDNS, []string{deployment}, regexp.MustCompile(`(^|-)(coredns|kube-dns)$`)},
}

func roleOf(kind, name string) mesh.WorkloadRole {
	for i := range roles {
		if r := &roles[i]; slices.Contains(r.kinds, kind) && r.name.MatchString(name) {
			return r.role
		}
	}
	return 0
}

// workloadID names a workload within its namespace.
type workloadID struct{ kind, name string }

// workloadPod is a pod as its feed keeps it.
type workloadPod struct {
	mesh.WorkloadPod
	of   workloadID
	role mesh.WorkloadRole
	node string
	// isEnding says that it terminates or has ended, so that another one takes its place.
	isEnding      bool
	isHostNetwork bool
}

// trimWorkloadPod keeps metadata and status: no specification, and so no environment, gets further.
func trimWorkloadPod(obj runtime.Object) runtime.Object {
	p, ok := obj.(*corev1.Pod)
	if !ok {
		return obj
	}
	out := &corev1.Pod{ObjectMeta: trimMeta(&p.ObjectMeta)}
	out.CreationTimestamp, out.OwnerReferences = p.CreationTimestamp, p.OwnerReferences
	if hash := p.Labels[podTemplateHash]; hash != "" {
		out.Labels = map[string]string{podTemplateHash: hash}
	}
	out.Spec.NodeName, out.Spec.HostNetwork, out.Status.Phase = p.Spec.NodeName, p.Spec.HostNetwork, p.Status.Phase
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			out.Status.Conditions = []corev1.PodCondition{
				{Type: c.Type, Status: c.Status, LastTransitionTime: c.LastTransitionTime}}
		}
	}
	for i := range p.Status.ContainerStatuses {
		c := &p.Status.ContainerStatuses[i]
		out.Status.ContainerStatuses = append(out.Status.ContainerStatuses, corev1.ContainerStatus{
			State: corev1.ContainerState{Waiting: c.State.Waiting}, RestartCount: c.RestartCount,
			ContainerID: c.ContainerID})
	}
	return out
}

// podTemplateHash is the label by which a ReplicaSet's name differs from that of its Deployment.
const podTemplateHash = "pod-template-hash"

// workloadOf is the workload of a pod; the zero value for none.
func workloadOf(p *corev1.Pod) workloadID {
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil {
		return workloadID{}
	}
	switch owner.Kind {
	case daemonSet:
		return workloadID{daemonSet, owner.Name}
	case "ReplicaSet":
		if name, found := strings.CutSuffix(owner.Name, "-"+p.Labels[podTemplateHash]); found {
			return workloadID{deployment, name}
		}
	case "Node": // the kubelet shows a static pod under its own name and the node's
		if name, found := strings.CutSuffix(p.Name, "-"+p.Spec.NodeName); found {
			return workloadID{"", name}
		}
	}
	return workloadID{}
}

// shortContainerID matches as much of an ID as crictl ps prints.
var shortContainerID = regexp.MustCompile(`^[0-9a-f]{13}`)

// readWorkloadPod returns no key for pods that the network does not depend on, nor for those whose owner cannot be: a
// pod says itself who owns it, the API server takes any name, and findings put it into commands.
func readWorkloadPod(obj any) (string, workloadPod) {
	p := obj.(*corev1.Pod)
	of, hasEnded := workloadOf(p), p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	out := workloadPod{of: of, role: roleOf(of.kind, of.name), node: p.Spec.NodeName,
		isEnding: hasEnded || p.DeletionTimestamp != nil, isHostNetwork: p.Spec.HostNetwork}
	if out.role == 0 || mesh.CheckName("workload", of.name) != nil {
		return "", workloadPod{}
	}
	out.Name, out.Since = p.Name, p.CreationTimestamp.Time
	for _, c := range p.Status.Conditions {
		out.Ready, out.Since = c.Status == corev1.ConditionTrue, c.LastTransitionTime.Time
	}
	for i := range p.Status.ContainerStatuses {
		out.Restarts += int(p.Status.ContainerStatuses[i].RestartCount)
	}
	out.Waiting = waitingFor(p)
	if containers := p.Status.ContainerStatuses; of.kind == "" && len(containers) == 1 {
		out.Container = shortContainerID.FindString(path.Base(containers[0].ContainerID))
	}
	return p.Name, out
}

// waitingFor is why the first container that waits does so, as the kubelet says; "" when none waits. Findings quote it,
// and a kubelet may say anything.
func waitingFor(p *corev1.Pod) string {
	for i := range p.Status.ContainerStatuses {
		if waiting := p.Status.ContainerStatuses[i].State.Waiting; waiting != nil && waiting.Reason != "" {
			return evidence.Plain(clip(waiting.Reason))
		}
	}
	return ""
}

// workloads are what Cluster.Workloads makes of the pods of some namespaces.
type workloads struct {
	namespaces []string
	feeds      []*feed[workloadPod]

	mu   sync.Mutex // guards the two below
	list []mesh.Workload
	// basis holds the versions of the feeds that list was made of.
	basis []uint64
}

func (w *workloads) follow(namespace string, pods *feed[workloadPod]) {
	w.namespaces, w.feeds = append(w.namespaces, namespace), append(w.feeds, pods)
}

// Workloads lists what the network depends on, by the pods that may be read; callers share the list and must not
// change it. A namespace whose pods are not current is left out: what was not ready may be so by now.
func (c *Cluster) Workloads() []mesh.Workload {
	w := &c.workloads
	w.mu.Lock()
	defer w.mu.Unlock()
	basis := make([]uint64, len(w.feeds))
	for i, f := range w.feeds {
		basis[i] = f.currentVersion()
	}
	if slices.Equal(basis, w.basis) {
		return w.list
	}
	w.list, w.basis = nil, basis
	for i, f := range w.feeds {
		if basis[i] != 0 {
			w.list = append(w.list, sumUp(w.namespaces[i], f)...)
		}
	}
	return w.list
}

// sumUp makes workloads of the pods of one namespace, in the order of their names.
func sumUp(namespace string, pods *feed[workloadPod]) (list []mesh.Workload) {
	at := map[workloadID]*mesh.Workload{}
	pods.each(func(p workloadPod) {
		w := at[p.of]
		if w == nil {
			w = &mesh.Workload{Kind: p.of.kind, Namespace: namespace, Name: p.of.name, Role: p.role}
			w.IsHostNetwork = true
			at[p.of] = w
		}
		count(w, &p)
	})
	for _, w := range at {
		list = append(list, *w)
	}
	slices.SortFunc(list, func(a, b mesh.Workload) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Kind, b.Kind))
	})
	return list
}

// count adds a pod to its workload. Of two on one node, as during a rollout, the one that is ready stands for
// it, else the later one.
func count(w *mesh.Workload, p *workloadPod) {
	w.IsHostNetwork = w.IsHostNetwork && p.isHostNetwork
	if !p.isEnding {
		w.Pods++
		if p.Ready {
			w.Ready++
		}
	}
	if w.Kind == deployment || p.node == "" {
		return
	}
	if w.ByNode == nil {
		w.ByNode = map[string]mesh.WorkloadPod{}
	}
	if other, both := w.ByNode[p.node]; !both || standsFor(&p.WorkloadPod, &other) {
		w.ByNode[p.node] = p.WorkloadPod
	}
}

// standsFor reports whether of two pods of one node the first one stands for it, and not the second.
func standsFor(p, other *mesh.WorkloadPod) bool {
	if p.Ready != other.Ready {
		return p.Ready
	}
	return cmp.Or(p.Since.Compare(other.Since), strings.Compare(p.Name, other.Name)) > 0
}

func (c *Cluster) workloadSource(namespace string) source {
	api := c.client.CoreV1().Pods(namespace)
	return source{what: "pods of " + namespace, sample: &corev1.Pod{}, trim: trimWorkloadPod,
		resource: "pods", namespace: namespace, optional: true,
		without: "findings cannot say which of the network's own pods are not ready there",
		list:    untyped(api.List),
		watch:   api.Watch,
		choose:  func(*metav1.ListOptions) {}}
}
