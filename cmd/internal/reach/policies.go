package reach

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"netchecker/mesh/kube/netpol"
)

// namespace is what policies need of one.
type namespace struct {
	netpol.Namespace
	// policies is nil if they cannot be read.
	policies *netpol.Set
}

// namespaceOf reads a pod's namespace once.
func (r *run) namespaceOf(ctx context.Context, p *corev1.Pod) *namespace {
	if n := r.namespaces[p.Namespace]; n != nil {
		return n
	}
	n := &namespace{Namespace: netpol.Namespace{Name: p.Namespace}}
	r.namespaces[p.Namespace] = n
	if object, err := r.client.CoreV1().Namespaces().Get(ctx, p.Namespace, metav1.GetOptions{}); err == nil {
		n.Labels = labels.Merge(object.Labels, nil) // never nil
	}
	list, err := r.client.NetworkingV1().NetworkPolicies(p.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		r.notes = append(r.notes,
			fmt.Sprintf("The NetworkPolicies of namespace %s cannot be read: %s.", p.Namespace, reasonOf(err)))
		return n
	}
	var policies []*netpol.Policy
	for i := range list.Items {
		policies = append(policies, netpol.Read(&list.Items[i]))
	}
	n.policies = netpol.NewSet(policies)
	return n
}

func (r *run) endOf(ctx context.Context, p *corev1.Pod, addr netip.Addr) netpol.End {
	if p == nil {
		return netpol.End{Addr: addr}
	}
	return netpol.End{Addr: addr, Pod: &netpol.Pod{
		Namespace: r.namespaceOf(ctx, p).Namespace, Node: p.Spec.NodeName, Labels: p.Labels, Ports: portsOf(p),
		HostNetwork: p.Spec.HostNetwork,
	}}
}

// evaluate gives endpoints the verdicts of the NetworkPolicies.
func (r *run) evaluate(ctx context.Context, endpoints []endpoint, protocol corev1.Protocol) {
	f := r.facts
	for i := range endpoints {
		e := &endpoints[i]
		e.egress, e.ingress = netpol.Verdict{Admitted: netpol.Perhaps}, netpol.Verdict{Admitted: netpol.Perhaps}
		if e.pod != nil && e.pod.UID == f.source.UID { // no policy keeps a pod from itself
			e.egress.Admitted, e.ingress.Admitted = netpol.Yes, netpol.Yes
			continue
		}
		c := &netpol.Connection{
			From: r.endOf(ctx, f.source, f.sourceAddr(e.addr.Addr())), To: r.endOf(ctx, e.pod, e.addr.Addr()),
			Protocol: protocol, Port: e.addr.Port(),
		}
		c.To.IsOutside = e.isOutside
		isOwnNode := e.pod == nil && e.node == f.source.Spec.NodeName // plugins differ in what they apply to it
		if set := r.namespaceOf(ctx, f.source).policies; set != nil {
			if v := set.Egress(c); !isOwnNode || v.Admitted == netpol.Yes {
				e.egress = v
			}
		}
		if e.isOutside || e.pod == nil && e.node != "" {
			e.ingress.Admitted = netpol.Yes
		} else if e.pod != nil && r.namespaceOf(ctx, e.pod).policies != nil {
			e.ingress = r.namespaceOf(ctx, e.pod).policies.Ingress(c)
		}
	}
}

// findResolvers judges the source's DNS queries. addrs are its name servers, if they are known.
func (r *run) findResolvers(ctx context.Context, addrs []netip.Addr) {
	const port = 53
	f := r.facts
	var service *corev1.Service
	if len(addrs) > 0 {
		service = r.serviceAt(ctx, addrs[0])
	}
	if service == nil && usesClusterDNS(f.source) {
		usual, err := r.client.CoreV1().Services(metav1.NamespaceSystem).Get(ctx, "kube-dns", metav1.GetOptions{})
		if err == nil && (len(addrs) == 0 || slices.Contains(clusterAddrs(usual), addrs[0])) {
			service = usual
		}
	}
	switch {
	case service != nil:
		f.resolvers = r.resolversOf(ctx, service)
	case len(addrs) > 0:
		f.resolvers = []endpoint{r.identify(ctx, netip.AddrPortFrom(addrs[0], port))}
	}
	r.evaluate(ctx, f.resolvers, corev1.ProtocolUDP)
}

// resolversOf returns some ready endpoints of a DNS Service.
func (r *run) resolversOf(ctx context.Context, s *corev1.Service) []endpoint {
	at := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolUDP })
	if at < 0 {
		return nil
	}
	families, err := r.membersOf(ctx, s, func(slice *discoveryv1.EndpointSlice) uint16 {
		return portNamed(slice, &s.Spec.Ports[at])
	})
	if err != nil {
		return nil
	}
	ready := slices.DeleteFunc(slices.Concat(families...), func(m member) bool { return !m.isReady() || m.port == 0 })
	return r.endpointsOf(ctx, spread(ready, 2))
}

func usesClusterDNS(p *corev1.Pod) bool {
	return p.Spec.DNSPolicy == corev1.DNSClusterFirstWithHostNet ||
		p.Spec.DNSPolicy == corev1.DNSClusterFirst && !p.Spec.HostNetwork
}

// otherPolicyKinds are policies that network plugins and service meshes enforce beside NetworkPolicies.
var otherPolicyKinds = []schema.GroupResource{
	{Group: "policy.networking.k8s.io", Resource: "adminnetworkpolicies"},
	{Group: "policy.networking.k8s.io", Resource: "baselineadminnetworkpolicies"},
	{Group: "policy.networking.k8s.io", Resource: "clusternetworkpolicies"},
	{Group: "crd.projectcalico.org", Resource: "globalnetworkpolicies"},
	{Group: "crd.projectcalico.org", Resource: "networkpolicies"},
	{Group: "cilium.io", Resource: "ciliumclusterwidenetworkpolicies"},
	{Group: "cilium.io", Resource: "ciliumnetworkpolicies"},
	{Group: "crd.antrea.io", Resource: "clusternetworkpolicies"},
	{Group: "crd.antrea.io", Resource: "networkpolicies"},
	{Group: "k8s.ovn.org", Resource: "egressfirewalls"},
	{Group: "vpcresources.k8s.aws", Resource: "securitygrouppolicies"},
	{Group: "networking.gke.io", Resource: "fqdnnetworkpolicies"},
	{Group: "security.istio.io", Resource: "authorizationpolicies"},
	{Group: "policy.linkerd.io", Resource: "servers"},
}

// findOtherPolicies returns the other kinds of policy of which objects exist, or may.
func (r *run) findOtherPolicies(ctx context.Context) []string {
	var groups metav1.APIGroupList
	if err := r.client.Discovery().RESTClient().Get().AbsPath("/apis").Do(ctx).Into(&groups); err != nil {
		return []string{"those of the network plugin"}
	}
	found := make([]string, len(otherPolicyKinds))
	var g errgroup.Group
	for i, kind := range otherPolicyKinds {
		at := slices.IndexFunc(groups.Groups, func(g metav1.APIGroup) bool { return g.Name == kind.Group })
		if at < 0 {
			continue
		}
		g.Go(func() error {
			for _, v := range groups.Groups[at].Versions { // a group's resources differ in their versions
				list, err := r.metadata.Resource(kind.WithVersion(v.Version)).List(ctx, metav1.ListOptions{Limit: 1})
				if apierrors.IsNotFound(err) {
					continue
				}
				if err != nil || len(list.Items) > 0 {
					found[i] = kind.String()
				}
				break
			}
			return nil
		})
	}
	_ = g.Wait() // nothing returns an error
	return slices.DeleteFunc(found, func(name string) bool { return name == "" })
}
