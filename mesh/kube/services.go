package kube

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"netchecker/internal/role"
	"netchecker/mesh"
	"netchecker/probe"
)

// Where the API server and our own Service are found.
const (
	// apiNamespace and apiService are those of the API server, whose EndpointSlice has the Service's name.
	apiNamespace, apiService = "default", "kubernetes"

	ownService = "netchecker-service"
	// usualDomain is the domain of clusters that were not given another one.
	usualDomain = "cluster.local"
)

// Target is a service for the agents to probe, in the words of package service.
type Target struct{ Name, Kind, Address, Query string }

// place is a port of an address. Port 0 stands for an endpoint that is not ready.
type place struct {
	address netip.Addr
	port    int32
	tcp     bool
	// nodePort is that of a Service's port, 0 for none. isLocal is set if only nodes with an endpoint serve it.
	nodePort int32
	isLocal  bool
	// pod is zero for a Service's port.
	pod endpointPod
}

// endpointPod is what an EndpointSlice says of the pod behind an address. Names that cannot be are left empty.
type endpointPod struct{ name, namespace, uid, node, service string }

func (p *place) addrPort() netip.AddrPort { return netip.AddrPortFrom(p.address, uint16(p.port)) }

// ways are the ports of a Service or of an EndpointSlice.
type ways []place

func trimService(obj runtime.Object) runtime.Object {
	s, ok := obj.(*corev1.Service)
	if !ok {
		return obj
	}
	out := &corev1.Service{ObjectMeta: trimMeta(&s.ObjectMeta)}
	out.Spec.ClusterIPs, out.Spec.Ports = s.Spec.ClusterIPs, s.Spec.Ports
	out.Spec.ExternalTrafficPolicy = s.Spec.ExternalTrafficPolicy
	return out
}

func readService(obj any) (string, ways) {
	s := obj.(*corev1.Service)
	var out ways
	for _, text := range s.Spec.ClusterIPs { // "None" of a headless one is no address
		address, err := netip.ParseAddr(text)
		if err != nil {
			continue
		}
		for _, p := range s.Spec.Ports {
			out = append(out, place{
				address: address, port: p.Port, tcp: p.Protocol != corev1.ProtocolUDP,
				nodePort: p.NodePort, isLocal: s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal,
			})
		}
	}
	return s.Namespace + "/" + s.Name, out
}

func trimSlice(obj runtime.Object) runtime.Object {
	s, ok := obj.(*discoveryv1.EndpointSlice)
	if !ok {
		return obj
	}
	out := &discoveryv1.EndpointSlice{ObjectMeta: trimMeta(&s.ObjectMeta), AddressType: s.AddressType, Ports: s.Ports}
	out.Labels = map[string]string{discoveryv1.LabelServiceName: s.Labels[discoveryv1.LabelServiceName]}
	for _, e := range s.Endpoints {
		out.Endpoints = append(out.Endpoints, discoveryv1.Endpoint{
			Addresses: e.Addresses, Conditions: e.Conditions, TargetRef: e.TargetRef, NodeName: e.NodeName,
		})
	}
	return out
}

func podOf(s *discoveryv1.EndpointSlice, e *discoveryv1.Endpoint) endpointPod {
	pod := endpointPod{namespace: s.Namespace, service: s.Labels[discoveryv1.LabelServiceName]}
	if e.NodeName != nil {
		pod.node = *e.NodeName
	}
	if ref := e.TargetRef; ref != nil && mesh.CheckName("pod", ref.Name) == nil {
		pod.name, pod.uid = ref.Name, string(ref.UID)
	}
	return pod
}

func readSlice(obj any) (string, ways) {
	s := obj.(*discoveryv1.EndpointSlice)
	var out ways
	for _, e := range s.Endpoints {
		if len(e.Addresses) == 0 {
			continue
		}
		address, err := netip.ParseAddr(e.Addresses[0])
		if err != nil {
			continue // a slice of names
		}
		if e.Conditions.Ready != nil && !*e.Conditions.Ready {
			out = append(out, place{address: address})
			continue
		}
		for _, p := range s.Ports {
			if p.Port != nil {
				isTCP := p.Protocol == nil || *p.Protocol != corev1.ProtocolUDP
				out = append(out, place{address: address, port: *p.Port, tcp: isTCP, pod: podOf(s, &e)})
			}
		}
	}
	return s.Namespace + "/" + s.Name, out
}

// dnsQuery is a name that every cluster of a domain has.
func dnsQuery(domain string) string { return "kubernetes.default.svc." + cmp.Or(domain, usualDomain) }

// dnsTargets are the ways to DNS among places: port 53 of a Service, or what it leads to.
func dnsTargets(name string, list ways, query string, ports func(int32) bool) (out []Target) {
	for i, p := range list {
		if !ports(p.port) {
			continue
		}
		kind, suffix := probe.ServiceDNSUDP, "udp"
		if p.tcp {
			kind, suffix = probe.ServiceDNSTCP, "tcp"
		}
		out = append(out, Target{Name: fmt.Sprintf("%s-%s", numbered(name, list, i), suffix), Kind: kind,
			Address: netip.AddrPortFrom(p.address, uint16(p.port)).String(), Query: query})
	}
	return out
}

// serverTargets are the ways to the server.
func serverTargets(name string, list ways) (out []Target) {
	for i, p := range list {
		if p.tcp {
			out = append(out, Target{Name: numbered(name, list, i), Kind: probe.ServiceHTTP,
				Address: "http://" + netip.AddrPortFrom(p.address, uint16(p.port)).String() + "/api/v1/ping"})
		}
	}
	return out
}

// apiTargets are the ways to the API server, each by a connection and by a TLS handshake. Agents have no CA of the
// cluster, and no use for one: the handshake shows that the process answers, and that its certificate has not expired.
func apiTargets(way string, list ways) (out []Target) {
	for i, p := range list {
		if !p.tcp {
			continue
		}
		at := netip.AddrPortFrom(p.address, uint16(p.port)).String()
		out = append(out,
			Target{Name: numbered("apiserver-"+way, list, i), Kind: probe.ServiceTCP, Address: at},
			Target{Name: numbered("apiserver-tls-"+way, list, i), Kind: probe.ServiceTLS, Address: at,
				Query: probe.AnyCertificate})
	}
	return out
}

// numbered names the i-th place by its address among them, plainly while there is only one.
func numbered(name string, list ways, i int) string {
	var seen []netip.Addr
	for _, p := range list {
		if !slices.Contains(seen, p.address) {
			seen = append(seen, p.address)
		}
	}
	if len(seen) == 1 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, slices.Index(seen, list[i].address)+1)
}

// joined lists the places of the chosen objects in an order that stays, at most of so many addresses, each once.
func joined(objects map[string]ways, isChosen func(name string) bool) (out ways) {
	for name, list := range objects {
		if isChosen(name) {
			out = append(out, list...)
		}
	}
	out = slices.DeleteFunc(out, func(p place) bool { return p.port == 0 }) // it receives no traffic
	slices.SortFunc(out, func(a, b place) int {
		return cmp.Or(a.address.Compare(b.address), cmp.Compare(a.port, b.port), compareBool(a.tcp, b.tcp))
	})
	out = slices.CompactFunc(out, func(a, b place) bool { return a.addrPort() == b.addrPort() && a.tcp == b.tcp })
	addresses := 0
	for i := range out {
		if i == 0 || out[i].address != out[i-1].address {
			addresses++
		}
		if addresses > role.MaxEndpoints {
			return out[:i]
		}
	}
	return out
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// clusterDNSTargets are the ways to DNS, which is asked for a name of the cluster's domain, "" for the usual one.
func clusterDNSTargets(services, slices map[string]ways, domain string) []Target {
	query, all := dnsQuery(domain), func(string) bool { return true }
	// Behind the Service other ports may answer DNS (5353 of OpenShift): those that take both kinds;
	// CoreDNS's metrics take TCP alone.
	behind := joined(slices, all)
	udp := map[int32]bool{}
	for _, p := range behind {
		udp[p.port] = udp[p.port] || !p.tcp
	}
	out := dnsTargets("dns-vip", joined(services, all), query, func(p int32) bool { return p == 53 })
	return append(out, dnsTargets("dns-endpoint", behind, query, func(p int32) bool { return udp[p] })...)
}

// targets are the ways to the server and to the API server.
func targets(services, slices map[string]ways, namespace string) []Target {
	// An EndpointSlice has the name of its Service and a suffix.
	isOwn := func(name string) bool { return strings.HasPrefix(name, namespace+"/"+ownService) }
	isAPI := func(name string) bool { return name == apiNamespace+"/"+apiService }
	out := serverTargets("server-vip", joined(services, isOwn))
	out = append(out, serverTargets("server-endpoint", joined(slices, isOwn))...)
	out = append(out, apiTargets("vip", joined(services, isAPI))...)
	return append(out, apiTargets("endpoint", joined(slices, isAPI))...)
}
