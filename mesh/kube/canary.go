package kube

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"netchecker/mesh"
	"netchecker/mesh/kube/netpol"
	"netchecker/probe"
)

// CanaryService is the name of the canary's Service and CronJob.
const CanaryService = "netchecker-canary"

// FollowCanary makes Run follow the canary's Service. It must be called before Run.
func (c *Cluster) FollowCanary(log *slog.Logger) {
	service := c.serviceSource(c.namespace, func(o *metav1.ListOptions) {
		o.FieldSelector = "metadata.name=" + CanaryService
	})
	endpoints := c.sliceSource(c.namespace, func(o *metav1.ListOptions) {
		o.LabelSelector = "kubernetes.io/service-name=" + CanaryService
	})
	c.canary = []*feed[ways]{newFeed(service, readService, c.changed, log),
		newFeed(endpoints, readSlice, c.changed, log)}
}

// Canary returns the canary that is ready, or nil. It is nil too while the API server does not answer, since the pod
// may have ended meanwhile.
func (c *Cluster) Canary() *mesh.Canary {
	if len(c.canary) == 0 || !c.canary[0].isCurrent() || !c.canary[1].isCurrent() {
		return nil
	}
	service := merged(c.canary[0])[c.namespace+"/"+CanaryService]
	if len(service) == 0 {
		return nil
	}
	isOwn := func(name string) bool { return strings.HasPrefix(name, c.namespace+"/"+CanaryService) }
	ready := slices.DeleteFunc(joined(merged(c.canary[1]), isOwn), func(p place) bool {
		return p.address.BitLen() != service[0].address.BitLen()
	})
	if len(ready) != 1 { // with two, the Service may lead to either
		return nil
	}
	p := &ready[0]
	return &mesh.Canary{UID: p.pod.uid, Name: p.pod.name, Node: p.pod.node, Addr: p.addrPort(),
		Service: service[0].addrPort()}
}

// HasCanaryService reports whether the canary's Service exists, and whether that is known.
func (c *Cluster) HasCanaryService() (exists, isKnown bool) {
	if len(c.canary) == 0 || !c.canary[0].isCurrent() {
		return false, false
	}
	return len(merged(c.canary[0])[c.namespace+"/"+CanaryService]) > 0, true
}

// CanaryAdmitsAgents reports whether NetworkPolicies isolate the canary and let a pod agent connect to a port of it.
func (c *Cluster) CanaryAdmitsAgents(at netip.AddrPort) (isAdmitted, isKnown bool) {
	j, isKnown := c.Policies().(*judge)
	if !isKnown {
		return false, false
	}
	i := slices.IndexFunc(j.pods, func(p Pod) bool { return !p.HostNetwork && p.addrLike(at.Addr()).IsValid() })
	if i < 0 {
		return false, false
	}
	asked := &netpol.Connection{
		From: j.end(&j.pods[i], j.pods[i].addrLike(at.Addr())), Protocol: corev1.ProtocolTCP, Port: at.Port(),
		To: j.end(&Pod{Labels: labels.Set{"app": CanaryService}}, at.Addr()),
	}
	ingress, egress := j.policies.Ingress(asked), j.policies.Egress(asked)
	return len(ingress.Isolating) > 0 && min(ingress.Admitted, egress.Admitted) == netpol.Yes, true
}

// maxDNSPods bounds those that the server asks. OpenShift has one on every node.
const maxDNSPods = 256

// DNSPods returns the ready endpoints of the DNS Service in the family of an address, each with its UDP port.
func (c *Cluster) DNSPods(like netip.Addr) (list []mesh.DNSPod) {
	active, _ := c.activeDNS()
	if active == nil || active.isRetired(c.resolver) {
		return nil
	}
	for _, endpoints := range merged(active.slices) {
		for _, p := range endpoints {
			if p.port != 0 && !p.tcp && p.address.BitLen() == like.BitLen() && probe.IsAlikeEverywhere(p.address) {
				list = append(list, mesh.DNSPod{
					Name: p.pod.name, Namespace: p.pod.namespace, Node: p.pod.node, Service: p.pod.service,
					Addr: p.addrPort(),
				})
			}
		}
	}
	slices.SortFunc(list, func(a, b mesh.DNSPod) int { return a.Addr.Compare(b.Addr) })
	list = slices.CompactFunc(list, func(a, b mesh.DNSPod) bool { return a.Addr.Addr() == b.Addr.Addr() })
	return list[:min(len(list), maxDNSPods)]
}

// APIAddresses returns the cluster IPs of the Service kubernetes; zero where they are not known.
func (c *Cluster) APIAddresses() (addrs [2]netip.Addr) {
	for _, p := range merged(c.services[1])[apiNamespace+"/"+apiService] {
		if !addrs[0].IsValid() {
			addrs[0] = p.address
		} else if p.address != addrs[0] {
			addrs[1] = p.address
		}
	}
	return addrs
}
