package kube

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/kube/netpol"
)

// labelsEvery is how often the labels of the agents' namespace are read. They hardly ever change.
const labelsEvery = 5 * time.Minute

// policies are what Cluster.Policies judges by.
type policies struct {
	feed *feed[*netpol.Policy]
	// labels are those of the agents' namespace; nil while they are not known.
	labels atomic.Pointer[labels.Set]

	mu    sync.Mutex // guards the two below
	judge *judge
	basis policyBasis
}

// policyBasis is what a judge was made of.
type policyBasis struct {
	// pods and policies are the versions of the two feeds.
	pods, policies uint64
	labels         *labels.Set
}

// Policies judges connections by the NetworkPolicies of the agents' namespace; nil while these, or the agents' pods,
// are not current.
func (c *Cluster) Policies() mesh.Policies {
	p := &c.policies
	p.mu.Lock()
	defer p.mu.Unlock()
	basis := policyBasis{c.pods.currentVersion(), p.feed.currentVersion(), p.labels.Load()}
	pods, err := c.Pods()
	if err != nil || basis.pods == 0 || basis.policies == 0 {
		return nil
	}
	if p.judge == nil || p.basis != basis {
		p.judge, p.basis = newJudge(c.namespace, basis.labels, pods, p.feed), basis
	}
	return p.judge
}

func (c *Cluster) policySource() source {
	api := c.client.NetworkingV1().NetworkPolicies(c.namespace)
	return source{what: "networkpolicies", sample: &networkingv1.NetworkPolicy{}, trim: trimPolicy,
		resource: "networkpolicies", namespace: c.namespace, optional: true,
		without: "findings cannot say whether one denies what the agents' pods send to each other",
		list:    untyped(api.List),
		watch:   api.Watch,
		choose:  func(*metav1.ListOptions) {}}
}

// followLabels reads the labels of the agents' namespace until ctx ends. It asks again and again, since a Role can
// permit to get the one Namespace that it is in, but neither to list nor to watch it.
func (c *Cluster) followLabels(ctx context.Context) {
	for isSaid := false; ctx.Err() == nil; {
		pause := labelsEvery
		ask, cancel := context.WithTimeout(ctx, requestTime)
		namespace, err := c.client.CoreV1().Namespaces().Get(ask, c.namespace, metav1.GetOptions{})
		cancel()
		c.denied.record(coverage.Denial{Verb: "get", Resource: "namespaces", Namespace: c.namespace,
			Effect: "NetworkPolicies that select namespaces by labels cannot be judged"}, err)
		switch {
		case err == nil:
			own := labels.Set(namespace.Labels)
			c.policies.labels.Store(&own)
		case !apierrors.IsForbidden(err):
			pause = retryMost
		case !isSaid:
			isSaid = true
			c.policies.feed.log.Warn("get of namespace "+c.namespace+" is forbidden: NetworkPolicies that select "+
				"namespaces by labels cannot be judged", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func trimPolicy(obj runtime.Object) runtime.Object {
	p, ok := obj.(*networkingv1.NetworkPolicy)
	if !ok {
		return obj
	}
	return &networkingv1.NetworkPolicy{ObjectMeta: trimMeta(&p.ObjectMeta), Spec: p.Spec}
}

func readPolicy(obj any) (string, *netpol.Policy) {
	p := netpol.Read(obj.(*networkingv1.NetworkPolicy))
	return p.Name, p
}
