package kube

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
)

// labelsEvery is how often the labels of the agents' namespace are read. They hardly ever change.
const labelsEvery = 5 * time.Minute

// policies are what Cluster.Policies judges by.
type policies struct {
	feed *feed[*policy]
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

// judge implements mesh.Policies for one moment.
type judge struct {
	name      string
	namespace labelled
	// pods are all agents', in the order of their names.
	pods     []Pod
	policies []*policy

	mu sync.Mutex // guards chosen
	// chosen holds the policies that select pods, by the labels of these: a DaemonSet's have all the same.
	chosen map[string][]chosen
}

// chosen is a policy that selects a pod, or perhaps does.
type chosen struct {
	*policy
	isChosen answer
}

func newJudge(namespace string, known *labels.Set, pods []Pod, policies *feed[*policy]) *judge {
	j := &judge{name: namespace, pods: pods, chosen: map[string][]chosen{},
		namespace: labelled{Set: labels.Set{corev1.LabelMetadataName: namespace}}}
	if known != nil {
		j.namespace = labelled{*known, true}
	}
	policies.each(func(p *policy) { j.policies = append(j.policies, p) })
	slices.SortFunc(j.policies, func(a, b *policy) int { return strings.Compare(a.name, b.name) })
	return j
}

// Namespace implements mesh.Policies, as does Judge.
func (j *judge) Namespace() string { return j.name }

// Judge asks at both ends: what the source opens and what the destination lets in must be admitted.
func (j *judge) Judge(c mesh.Connection) (denials []mesh.PolicyDenial, isKnown bool) {
	from, to := j.end(c.From), j.end(c.To)
	if from.pod == nil || c.To != nil && to.pod == nil {
		return nil, false
	}
	if c.To == nil {
		to.pod = j.hostAt(c.Dst.Addr())
	}
	from.addr, to.addr = from.pod.addrLike(c.Dst.Addr()), c.Dst.Addr()
	isAdmitted, names := j.ask(&c, &from, &to, true)
	if isAdmitted == no {
		denials = append(denials, mesh.PolicyDenial{Policies: names, IsEgress: true})
	}
	if c.To == nil {
		return denials, isAdmitted != perhaps
	}
	isLetIn, names := j.ask(&c, &to, &from, false)
	if isLetIn == no {
		denials = append(denials, mesh.PolicyDenial{Policies: names})
	}
	return denials, min(isAdmitted, isLetIn) != perhaps
}

// end is the end at which an agent is.
func (j *judge) end(agent *mesh.Agent) end {
	if agent == nil {
		return end{}
	}
	byName := func(p Pod, name string) int { return strings.Compare(p.Name, name) }
	if at, isKnown := slices.BinarySearchFunc(j.pods, agent.Name, byName); isKnown {
		return end{pod: &j.pods[at]}
	}
	return end{}
}

// hostAt is the agent that stands for the node with an address; nil where no node has it.
func (j *judge) hostAt(addr netip.Addr) *Pod {
	at := slices.IndexFunc(j.pods, func(p Pod) bool { return p.HostNetwork && p.addrLike(addr) == addr })
	if at < 0 {
		return nil
	}
	return &j.pods[at]
}

// ask reports whether a connection is admitted at one of its ends, and names the policies that limit it there.
func (j *judge) ask(c *mesh.Connection, own, other *end, isEgress bool) (isAdmitted answer, names []string) {
	isLimited, to := no, own
	if isEgress {
		to = other
	}
	for _, p := range j.of(own.pod) {
		side := &p.ingress
		if isEgress {
			side = &p.egress
		}
		if !side.isLimited {
			continue
		}
		if isLimited = max(isLimited, p.isChosen); p.isChosen == yes {
			names = append(names, p.name)
		}
		for i := range side.rules {
			isAdmitted = max(isAdmitted, min(p.isChosen, side.rules[i].admits(c, to, other, &j.namespace)))
		}
	}
	isAdmitted = max(isAdmitted, not(isLimited))
	switch isNode := other.isNodeOf(own.pod); {
	case isNode && !isEgress: // nothing can keep a node from its own pods
		return yes, nil
	case isNode, own.pod.HostNetwork:
		return max(isAdmitted, perhaps), nil
	}
	return isAdmitted, names
}

// of are the policies that select a pod.
func (j *judge) of(pod *Pod) []chosen {
	j.mu.Lock()
	defer j.mu.Unlock()
	own := labelled{pod.Labels, true}
	key := own.String()
	list, isKnown := j.chosen[key]
	if !isKnown {
		for _, p := range j.policies {
			if fits := own.fit(p.pods); fits != no {
				list = append(list, chosen{p, fits})
			}
		}
		j.chosen[key] = list
	}
	return list
}
