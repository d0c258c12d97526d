package kube

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
)

// denials holds the requests whose last answer was Forbidden. It is safe for concurrent use.
type denials struct {
	mu  sync.Mutex
	set map[coverage.Denial]bool
}

// record notes the result of a request. Errors other than Forbidden change nothing.
func (d *denials) record(request coverage.Denial, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err == nil:
		delete(d.set, request)
	case !apierrors.IsForbidden(err):
	case d.set == nil:
		d.set = map[coverage.Denial]bool{request: true}
	default:
		d.set[request] = true
	}
}

// denial returns the feed's list request if it is forbidden.
func (f *feed[T]) denial() []coverage.Denial {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !apierrors.IsForbidden(f.failed) {
		return nil
	}
	return []coverage.Denial{
		{Verb: "list", Resource: f.resource, Namespace: f.namespace, Effect: f.without, Blocking: !f.optional}}
}

// Denied returns the permissions that the server has needed and lacks.
func (c *Cluster) Denied() []coverage.Denial {
	c.denied.mu.Lock()
	list := slices.Collect(maps.Keys(c.denied.set))
	c.denied.mu.Unlock()
	list = slices.Concat(list, c.pods.denial(), c.nodes.denial(), c.daemonSets.denial(), c.policies.feed.denial())
	for _, f := range slices.Concat(c.services, c.slices) {
		list = append(list, f.denial()...)
	}
	for _, f := range c.workloads.feeds {
		list = append(list, f.denial()...)
	}
	// A forbidden DNS Service is a DNS gap, whose remedy includes the permission.
	if active, _ := c.activeDNS(); active != nil {
		list = append(list, active.slices.denial()...)
	}
	slices.SortFunc(list, func(a, b coverage.Denial) int {
		return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Namespace, b.Namespace))
	})
	return list
}

// Coverage returns what package coverage needs from Kubernetes.
func (c *Cluster) Coverage() *coverage.Cluster {
	pods, err := c.Pods()
	out := &coverage.Cluster{Namespace: c.namespace, PodsKnown: err == nil, Pods: make([]coverage.Pod, len(pods)),
		Scheduled: c.Scheduled(), Denied: c.Denied(), Shortages: map[mesh.Key]string{}}
	for i := range pods {
		p := &pods[i]
		out.Pods[i] = coverage.Pod{Key: p.Key, Created: p.Created, Running: !p.Running.IsZero()}
		if p.Shortage.Node != "" {
			out.Shortages[mesh.Key{Node: p.Shortage.Node, Network: p.Network}] = p.Shortage.Reason
		}
		for _, addr := range p.Addrs {
			out.Pods[i].Families[mesh.IPv4] = out.Pods[i].Families[mesh.IPv4] || addr.Is4()
			out.Pods[i].Families[mesh.IPv6] = out.Pods[i].Families[mesh.IPv6] || addr.Is6()
		}
	}
	return out
}
