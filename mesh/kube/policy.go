package kube

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"netchecker/mesh"
	"netchecker/mesh/kube/netpol"
)

// judge implements mesh.Policies for one moment.
type judge struct {
	namespace netpol.Namespace
	// pods are all agents', in the order of their names.
	pods     []Pod
	policies *netpol.Set
}

func newJudge(namespace string, known *labels.Set, pods []Pod, policies *feed[*netpol.Policy]) *judge {
	var list []*netpol.Policy
	policies.each(func(p *netpol.Policy) { list = append(list, p) })
	j := &judge{namespace: netpol.Namespace{Name: namespace}, pods: pods, policies: netpol.NewSet(list)}
	if known != nil {
		j.namespace.Labels = labels.Merge(*known, nil) // never nil
	}
	return j
}

// Namespace implements mesh.Policies, as does Judge.
func (j *judge) Namespace() string { return j.namespace.Name }

// Judge asks at both ends: what the source opens and what the destination lets in must be admitted.
func (j *judge) Judge(c mesh.Connection) (denials []mesh.PolicyDenial, isKnown bool) {
	from, to, dst := j.podOf(c.From), j.podOf(c.To), c.Dst.Addr()
	if from == nil || c.To != nil && to == nil {
		return nil, false
	}
	if c.To == nil {
		to = j.hostAt(dst)
	}
	asked := &netpol.Connection{
		From: j.end(from, from.addrLike(dst)), To: j.end(to, dst), Protocol: corev1.ProtocolUDP, Port: c.Dst.Port(),
	}
	if c.IsTCP {
		asked.Protocol = corev1.ProtocolTCP
	}
	egress := j.policies.Egress(asked)
	if egress.Admitted == netpol.No {
		denials = append(denials, mesh.PolicyDenial{Policies: egress.Isolating, IsEgress: true})
	}
	if c.To == nil {
		return denials, egress.Admitted != netpol.Perhaps
	}
	ingress := j.policies.Ingress(asked)
	if ingress.Admitted == netpol.No {
		denials = append(denials, mesh.PolicyDenial{Policies: ingress.Isolating})
	}
	return denials, min(egress.Admitted, ingress.Admitted) != netpol.Perhaps
}

// podOf returns the pod of an agent, or nil.
func (j *judge) podOf(agent *mesh.Agent) *Pod {
	if agent == nil {
		return nil
	}
	byName := func(p Pod, name string) int { return strings.Compare(p.Name, name) }
	if at, isKnown := slices.BinarySearchFunc(j.pods, agent.Name, byName); isKnown {
		return &j.pods[at]
	}
	return nil
}

// hostAt is the agent that stands for the node with an address; nil where no node has it.
func (j *judge) hostAt(addr netip.Addr) *Pod {
	at := slices.IndexFunc(j.pods, func(p Pod) bool { return p.HostNetwork && p.addrLike(addr) == addr })
	if at < 0 {
		return nil
	}
	return &j.pods[at]
}

func (j *judge) end(p *Pod, addr netip.Addr) netpol.End {
	if p == nil {
		return netpol.End{Addr: addr}
	}
	return netpol.End{Addr: addr, Pod: &netpol.Pod{
		Namespace: j.namespace, Node: p.Node, Labels: p.Labels, Ports: p.Ports, HostNetwork: p.HostNetwork,
	}}
}
