package mesh

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/probe"
)

// CheckGroup names checks that are turned off together.
type CheckGroup string

// Groups of probe.CheckSpecs. A new one needs a constant only if code refers to it.
const (
	CanaryChecks    CheckGroup = "canary"
	PodEvents       CheckGroup = "pod-events"
	LocalPods       CheckGroup = "local-pods"
	ProxyHealth     CheckGroup = "proxy-health"
	HeldConnections CheckGroup = "held-connections"
	Lookups         CheckGroup = "lookups"
	UpstreamDNS     CheckGroup = "upstream-dns"
	CommonPort      CheckGroup = "common-port"
)

// CheckGroups returns all groups.
func CheckGroups() (groups []CheckGroup) {
	for _, spec := range probe.CheckSpecs() {
		if group := CheckGroup(spec.Group); !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	return groups
}

// Canary is a short-lived pod behind a Service. It shows that changes reach every node and every DNS pod.
type Canary struct {
	UID, Name, Node string
	// Addr is the pod's own address, and Service that of its Service in the same family.
	Addr, Service netip.AddrPort
	// DNS has the DNS pods that serve the names of endpoints and have answered for the canary's.
	DNS []CanaryRecord
	// PolicyPort is open only to pod agents. It is 0 unless Policy is PolicyEnforced.
	Policy     PolicyState
	PolicyPort uint16
}

// PolicyState says whether a canary can test a NetworkPolicy with a pod selector.
type PolicyState uint8

// The states.
const (
	// PolicyUnknown means that the server has not reached the canary, or cannot read the policies.
	PolicyUnknown PolicyState = iota
	// PolicyAbsent means that the canary has no policy port, or that no policy opens it to the agents.
	PolicyAbsent
	// PolicyUnenforced means that the server reaches that port, although the selector does not match it.
	PolicyUnenforced
	PolicyEnforced
)

// CanarySettle is how long kube-proxy, the CNI and DNS may take to apply a new endpoint before anybody asks.
const CanarySettle = 30 * time.Second

// CanaryRecord is whether one DNS pod knows a canary.
type CanaryRecord struct {
	DNSPod
	// MissingFor is how long the pod has said that the name does not exist; 0 if it knows the name.
	MissingFor time.Duration
}

// DNSPod is one endpoint of the cluster's DNS Service.
type DNSPod struct {
	// Name and Node may be empty.
	Name, Namespace, Node string
	Service               string
	Addr                  netip.AddrPort
}

// SandboxFailure is a pod for which a kubelet repeatedly fails to set up the network. All of it comes from Events,
// and diagnosis believes it: it must not come from a namespace in which tenants can write.
type SandboxFailure struct {
	Node string
	// Pod is NAMESPACE/NAME.
	Pod string
	// First and Last are when the server heard of it, and Count how often.
	First, Last time.Time
	Count       int
	// Reason is the kubelet's last message, shortened.
	Reason string
	// IsCanary is set for netchecker's own canary, which has no special needs.
	IsCanary bool
}
