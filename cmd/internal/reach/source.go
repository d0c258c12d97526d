package reach

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// findSource returns the pod to probe from.
func (r *run) findSource(ctx context.Context) (*corev1.Pod, error) {
	namespace := cmp.Or(r.Source.Namespace, r.Cluster.Namespace, metav1.NamespaceDefault)
	if r.Source.Kind == Deployment {
		return r.podOfDeployment(ctx, namespace)
	}
	pod, err := r.client.CoreV1().Pods(namespace).Get(ctx, r.Source.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("namespace %s has no pod %s: name it as NAMESPACE/POD or NAMESPACE/deploy/NAME",
			namespace, r.Source.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("read pod %s/%s: %w", namespace, r.Source.Name, err)
	}
	return pod, checkSource(pod)
}

// podOfDeployment prefers a ready pod, and among those the first by name, so that repeated runs change only one.
func (r *run) podOfDeployment(ctx context.Context, namespace string) (*corev1.Pod, error) {
	name := namespace + "/" + r.Source.Name
	d, err := r.client.AppsV1().Deployments(namespace).Get(ctx, r.Source.Name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read Deployment %s: %w", name, err)
	}
	list, err := r.client.CoreV1().Pods(namespace).List(ctx,
		metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(d.Spec.Selector), Limit: maxPods})
	if err != nil {
		return nil, fmt.Errorf("list the pods of Deployment %s: %w", name, err)
	}
	if len(list.Items) == 0 {
		return nil, fmt.Errorf("the Deployment %s has no pods", name)
	}
	rank := func(p *corev1.Pod) int {
		switch {
		case checkSource(p) != nil:
			return 2
		case !isReady(p):
			return 1
		}
		return 0
	}
	best := slices.MinFunc(list.Items, func(a, b corev1.Pod) int {
		return cmp.Or(rank(&a)-rank(&b), cmp.Compare(a.Name, b.Name))
	})
	return &best, checkSource(&best)
}

// checkSource says why a pod has no network to test.
func checkSource(p *corev1.Pod) error {
	switch {
	case hasFinished(p):
		return fmt.Errorf("pod %s has finished (%s), and its network is gone", nameOf(p), p.Status.Phase)
	case p.DeletionTimestamp != nil:
		return fmt.Errorf("pod %s is being deleted", nameOf(p))
	case p.Spec.NodeName == "":
		return fmt.Errorf("pod %s is not scheduled: see kubectl describe pod", nameOf(p))
	case p.Status.PodIP == "":
		return fmt.Errorf("pod %s has no network yet: see kubectl describe pod", nameOf(p))
	}
	return nil
}

func hasFinished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

func isReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
