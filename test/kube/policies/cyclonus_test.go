// Package policies compares the evaluator of NetworkPolicies with that of cyclonus, on the cases that cyclonus
// generates.
package policies

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mattfenwick/cyclonus/pkg/generator"
	"github.com/mattfenwick/cyclonus/pkg/matcher"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"netchecker/mesh/kube/netpol"
)

// cluster is what the actions of a case change. Pods and policies are by NAMESPACE/NAME.
type cluster struct {
	namespaces, pods map[string]map[string]string
	policies         map[string]*networkingv1.NetworkPolicy
}

// newCluster has the namespaces and pods that the cases expect.
func newCluster() *cluster {
	c := &cluster{map[string]map[string]string{}, map[string]map[string]string{},
		map[string]*networkingv1.NetworkPolicy{}}
	for _, namespace := range []string{"x", "y", "z"} {
		c.label(namespace, map[string]string{"ns": namespace})
		for _, pod := range []string{"a", "b", "c"} {
			c.pods[namespace+"/"+pod] = map[string]string{"pod": pod}
		}
	}
	return c
}

func (c *cluster) label(namespace string, labels map[string]string) {
	c.namespaces[namespace] = map[string]string{corev1.LabelMetadataName: namespace}
	maps.Copy(c.namespaces[namespace], labels)
}

func (c *cluster) apply(a *generator.Action) {
	put := func(p *networkingv1.NetworkPolicy) { c.policies[p.Namespace+"/"+p.Name] = p }
	switch {
	case a.CreatePolicy != nil:
		put(a.CreatePolicy.Policy)
	case a.UpdatePolicy != nil:
		put(a.UpdatePolicy.Policy)
	case a.DeletePolicy != nil:
		delete(c.policies, a.DeletePolicy.Namespace+"/"+a.DeletePolicy.Name)
	case a.CreateNamespace != nil:
		c.label(a.CreateNamespace.Namespace, a.CreateNamespace.Labels)
	case a.SetNamespaceLabels != nil:
		c.label(a.SetNamespaceLabels.Namespace, a.SetNamespaceLabels.Labels)
	case a.DeleteNamespace != nil:
		maps.DeleteFunc(c.pods, func(name string, _ map[string]string) bool {
			return strings.HasPrefix(name, a.DeleteNamespace.Namespace+"/")
		})
	case a.CreatePod != nil:
		c.pods[a.CreatePod.Namespace+"/"+a.CreatePod.Pod] = a.CreatePod.Labels
	case a.SetPodLabels != nil:
		c.pods[a.SetPodLabels.Namespace+"/"+a.SetPodLabels.Pod] = a.SetPodLabels.Labels
	case a.DeletePod != nil:
		delete(c.pods, a.DeletePod.Namespace+"/"+a.DeletePod.Pod)
	}
}

// ports are those of every pod.
func ports() (list []corev1.ContainerPort) {
	for _, number := range []int32{80, 81} {
		for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
			name := fmt.Sprintf("serve-%d-%s", number, strings.ToLower(string(protocol)))
			list = append(list, corev1.ContainerPort{Name: name, ContainerPort: number, Protocol: protocol})
		}
	}
	return list
}

// end is one end of a connection for both evaluators.
type end struct {
	name   string
	ours   netpol.End
	theirs *matcher.TrafficPeer
}

// ends returns all pods, and addresses outside the cluster within and beyond the cases' blocks.
func (c *cluster) ends() (list []end) {
	for i, name := range slices.Sorted(maps.Keys(c.pods)) {
		namespace, _, _ := strings.Cut(name, "/")
		addr := netip.AddrFrom4([4]byte{10, 244, byte(i % 2), byte(1 + 13*i)})
		list = append(list, end{name,
			netpol.End{Addr: addr, Pod: &netpol.Pod{
				Namespace: netpol.Namespace{Name: namespace, Labels: c.namespaces[namespace]}, Labels: c.pods[name],
				Ports: ports(),
			}},
			&matcher.TrafficPeer{IP: addr.String(), Internal: &matcher.InternalPeer{
				PodLabels: c.pods[name], NamespaceLabels: c.namespaces[namespace], Namespace: namespace,
			}}})
	}
	for _, text := range []string{"10.244.0.2", "10.244.0.250", "192.0.2.1"} {
		list = append(list,
			end{text, netpol.End{Addr: netip.MustParseAddr(text), IsOutside: true}, &matcher.TrafficPeer{IP: text}})
	}
	return list
}

// compare reports contradictions, and returns how many connections there are and how many stay undecided.
func (c *cluster) compare(t *testing.T, description string) (all, undecided int) {
	policies := slices.Collect(maps.Values(c.policies))
	var read []*netpol.Policy
	for _, p := range policies {
		read = append(read, netpol.Read(p))
	}
	ours, theirs := netpol.NewSet(read), matcher.BuildNetworkPolicies(false, policies)
	for _, from := range c.ends() {
		for _, to := range c.ends() {
			if from.ours.IsOutside || from.name == to.name {
				continue
			}
			for _, port := range ports() {
				asked := &netpol.Connection{From: from.ours, To: to.ours, Protocol: port.Protocol,
					Port: uint16(port.ContainerPort)}
				traffic := &matcher.Traffic{
					Source: from.theirs, Destination: to.theirs, ResolvedPort: int(port.ContainerPort),
					Protocol: port.Protocol,
				}
				if !to.ours.IsOutside {
					traffic.ResolvedPortName = port.Name
				}
				got := min(ours.Egress(asked).Admitted, ours.Ingress(asked).Admitted)
				switch all++; {
				case got == netpol.Perhaps && mayBeUndecided(policies, to.ours.IsOutside):
					undecided++
				case got == netpol.Perhaps, (got == netpol.Yes) != theirs.IsTrafficAllowed(traffic).IsAllowed():
					t.Errorf("%s: %s to %s at %s: got %v", description, from.name, to.name, port.Name, got)
				}
			}
		}
	}
	return all, undecided
}

// mayBeUndecided reports whether policies have something that network plugins treat differently: an address block for
// pods, a range of ports, or a named port outside the cluster.
func mayBeUndecided(policies []*networkingv1.NetworkPolicy, isOutside bool) bool {
	isOpen := func(ports []networkingv1.NetworkPolicyPort, peers []networkingv1.NetworkPolicyPeer) bool {
		return !isOutside && slices.ContainsFunc(peers,
			func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock != nil }) ||
			slices.ContainsFunc(ports, func(p networkingv1.NetworkPolicyPort) bool {
				return p.EndPort != nil || isOutside && p.Port != nil && p.Port.StrVal != ""
			})
	}
	return slices.ContainsFunc(policies, func(p *networkingv1.NetworkPolicy) bool {
		return slices.ContainsFunc(p.Spec.Ingress,
			func(r networkingv1.NetworkPolicyIngressRule) bool { return isOpen(r.Ports, r.From) }) ||
			slices.ContainsFunc(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) bool {
				return isOpen(r.Ports, r.To)
			})
	})
}

func TestEvaluator_ContradictsNoCaseOfCyclonus(t *testing.T) {
	cases := generator.NewTestCaseGenerator(true, "10.244.0.1", []string{"x", "y", "z"}, nil,
		nil).GenerateAllTestCases()
	var connections, undecided, casesUndecided int
	for _, testCase := range cases {
		c, before := newCluster(), undecided
		for _, step := range testCase.Steps {
			for _, action := range step.Actions {
				c.apply(action)
			}
			all, open := c.compare(t, testCase.Description)
			connections, undecided = connections+all, undecided+open
		}
		if undecided > before {
			casesUndecided++
		}
	}
	if len(cases) < 200 {
		t.Errorf("only %d cases", len(cases))
	}
	t.Logf("%d cases, %d connections; %d connections of %d cases are undecided", len(cases), connections, undecided,
		casesUndecided)
}
