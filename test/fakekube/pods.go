package fakekube

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"netchecker/mesh"
)

const (
	container, image = "agent", "netchecker-agent:test"
	terminationGrace = 30 * time.Second
)

// DaemonSet returns the name of a network's DaemonSet.
func DaemonSet(network mesh.Network) string {
	if network == mesh.Host {
		return "netchecker-agent-hostnet"
	}
	return "netchecker-agent"
}

func podUID(name string) types.UID { return types.UID("uid-" + name) }

// CreatePod adds an agent's pod, unless it exists. It is Pending on its node.
func (s *Server) CreatePod(name string, at mesh.Key, args ...string) {
	waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}
	s.pods.create(&corev1.Pod{
		TypeMeta: coreType("Pod"),
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: Namespace, UID: podUID(name),
			CreationTimestamp: metav1.Now(), Labels: map[string]string{"app": DaemonSet(at.Network)}},
		Spec: corev1.PodSpec{NodeName: at.Node, HostNetwork: at.Network == mesh.Host,
			Containers: []corev1.Container{{Name: container, Image: image, Args: args}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending, StartTime: new(metav1.Now()),
			ContainerStatuses: []corev1.ContainerStatus{{Name: container, Image: image, State: waiting}}},
	})
}

// RunPod records that a pod's container has started or restarted.
func (s *Server) RunPod(name string, addr netip.Addr) {
	s.pods.update(name, func(p *corev1.Pod) {
		c := &p.Status.ContainerStatuses[0]
		if p.Status.Phase == corev1.PodRunning {
			c.RestartCount++
		}
		c.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}}
		p.Status.Phase = corev1.PodRunning
		p.Status.PodIP, p.Status.PodIPs = addr.String(), []corev1.PodIP{{IP: addr.String()}}
	})
}

// LoseSandbox records that a pod has no container and no address after a reboot. Its phase stays Running.
func (s *Server) LoseSandbox(name string) {
	s.pods.update(name, func(p *corev1.Pod) {
		ended := &corev1.ContainerStateTerminated{Reason: "Unknown", ExitCode: 255, FinishedAt: metav1.Now()}
		p.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: ended}
		p.Status.PodIP = ""
		p.Status.PodIPs = nil
	})
}

// TerminatePod begins a pod's graceful deletion. Its deletionTimestamp is the end of the grace period.
func (s *Server) TerminatePod(name string) {
	s.pods.update(name, func(p *corev1.Pod) {
		p.DeletionTimestamp = new(metav1.NewTime(time.Now().Add(terminationGrace)))
		p.DeletionGracePeriodSeconds = new(int64(terminationGrace / time.Second))
	})
}

// DeletePod removes a pod, if it exists.
func (s *Server) DeletePod(name string) { s.pods.delete(name) }
