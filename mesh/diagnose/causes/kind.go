package causes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
)

// Kind says what is broken. The names are part of the API: append only.
//
// make docs turns the comments of the constants into the help and the reference.
type Kind string

// Kinds of findings.
const (
	// NodeDown means that neither agent of the node reports and no other node reaches it. Paths to it fail, and paths
	// from it are unknown. If the node is Ready and its agents have never reported, suspect a security group or
	// firewall.
	NodeDown Kind = "node_down"
	// NodeUnreachable means that the node is running but exchanges no traffic with other nodes: its whole row and
	// column fail. If the cause is a route or a link, the paths of its pods may still work. With the scope `cluster`,
	// no node reaches any other.
	NodeUnreachable Kind = "node_unreachable"
	// NodeRoutingBroken means that the host network works, but the node does not reach its own pods or those of other
	// nodes.
	NodeRoutingBroken Kind = "node_routing_broken"
	// OverlayBroken means that the pod network between a node and the others is broken, usually the tunnel, while the
	// host network works: pod-to-pod and host-to-pod fail in its row and column.
	OverlayBroken Kind = "overlay_broken"
	// ForwardingBroken means that the node's own traffic and the paths inside it work, but traffic between its pods and
	// other nodes is lost.
	ForwardingBroken Kind = "forwarding_broken"
	// PodAttachmentBroken means that a node's pods are cut off even from their own node.
	PodAttachmentBroken Kind = "pod_attachment_broken"
	// PodIngressBlocked means that new connections to a node's pods are dropped, while their outbound connections work.
	// Established connections survive, so applications may notice only when they reconnect.
	PodIngressBlocked Kind = "pod_ingress_blocked"
	// PodEgressBlocked means that a node's pods cannot open connections to other nodes.
	PodEgressBlocked Kind = "pod_egress_blocked"
	// PairBroken means that two nodes cannot reach each other, while both reach all others.
	PairBroken Kind = "pair_broken"
	// OneWay means that packets between two nodes are lost in one direction. Both cells fail, because every probe needs
	// a reply; the broken direction shows `there 100%`.
	OneWay Kind = "one_way"
	// Partition means that the cluster is split: paths within each part work, and all paths between the parts fail.
	Partition Kind = "partition"
	// MTUBlackhole means that large packets are dropped without an error, so connections open and then stall. The path
	// shows the largest size that passes.
	MTUBlackhole Kind = "mtu_blackhole"
	// MTUMismatch means that large packets are refused with "fragmentation needed". Most applications adapt.
	MTUMismatch Kind = "mtu_mismatch"
	// PartialLoss means that some packets are lost on every flow.
	PartialLoss Kind = "partial_loss"
	// FlowBlackhole means that some flows always fail and the others work (`3 of 16 flows`): one member of a LAG or
	// ECMP group drops its traffic.
	FlowBlackhole Kind = "flow_blackhole"
	// PortBlocked means that a node's firewall blocks new connections, to the whole host or only to the agent's port.
	// Between pods, it may also mean that the agents' port passes and port 80 does not.
	PortBlocked Kind = "port_blocked"
	// ProtocolBlocked means that one protocol fails while the others pass. Filtered ICMP alone has the severity `info`.
	ProtocolBlocked Kind = "protocol_blocked"
	// AddressConflict means that another machine answers at an address, two nodes own the same range, or NAT redirects
	// probes. Ping may still work, because the other machine answers it.
	AddressConflict Kind = "address_conflict"
	// HighLatency means that round trips of a node or a pair are far above their baseline. It is info until
	// that has lasted three minutes or keeps returning, and for a node that has always been a little far from its zone.
	HighLatency Kind = "high_latency"
	// DNSFailing means that DNS fails over UDP, TCP or both, from one node or from all.
	DNSFailing Kind = "dns_failing"
	// ServiceBroken means that a Service address, the API server or another checked service fails while the paths
	// between agents are ok. `apiserver-tls` alone fails if the API server hangs or its certificate has expired.
	ServiceBroken Kind = "service_broken"
	// ServerUnreachable means that many or all agents cannot report, although they answer their peers. Their paths are
	// unknown.
	ServerUnreachable Kind = "server_unreachable"
	// AgentDown means that an agent is not running or hangs while its node answers, which is not a network fault. With
	// the scope `cluster`, one network has no running agent.
	AgentDown Kind = "agent_down"
	// AgentUnhealthy means that an agent is running but fails its self-check, does not report, or does not answer. Its
	// paths are unknown. With the scope `cluster`, something else answers in the agents' place, such as a service
	// mesh's proxies.
	AgentUnhealthy Kind = "agent_unhealthy"
	// Unexplained means that many paths fail in no known pattern, as with simultaneous faults or one that is just
	// beginning. Any other path, service, check or agent that fails for two minutes without a finding gets it too.
	Unexplained Kind = "unexplained"
	// RoutingBroken means that routes to or from a node's pods are missing or wrong in a network without a tunnel
	// (host-gw, BGP, cloud routes).
	RoutingBroken Kind = "routing_broken"
	// PodSetupFailing means that new pods get no network, or are not reached, while running pods work.
	PodSetupFailing Kind = "pod_setup_failing"
	// PodRoutingBroken means that some pods of a node lack a way in or out, while the agent's pod has both.
	PodRoutingBroken Kind = "pod_routing_broken"
	// ConnectionsBroken means that a connection or DNS socket in use has stopped working, while new ones work.
	ConnectionsBroken Kind = "connections_broken"
	// PolicyMisapplied means that traffic which a NetworkPolicy allows by a pod selector is denied, while traffic that
	// it allows from everywhere arrives.
	PolicyMisapplied Kind = "policy_misapplied"
	// DataCorruption means that large packets arrive with altered content and valid checksums, so that applications
	// receive wrong data.
	DataCorruption Kind = "data_corruption"
	// RepeatedOutages means that all packets are lost for up to a few seconds, again and again.
	RepeatedOutages Kind = "repeated_outages"
	// LinkSlow means that the speed of a node's uplink has fallen, or is far below that of similar nodes.
	LinkSlow Kind = "link_slow"
	// NodesAbsent means that nodes have joined or booted and their pod network has not come up in time, or most nodes
	// of the cluster, a pool or a zone stay in maintenance together. Their paths are unknown.
	NodesAbsent Kind = "nodes_absent"
	// KubeletSilent means that Kubernetes gets no heartbeat from a node (Ready is Unknown), while its agents report and
	// other nodes reach them. Pods there keep running, but leave their Services and are soon evicted.
	KubeletSilent Kind = "kubelet_silent"
)

// Severity says how urgent a finding is.
type Severity string

// The severities.
const (
	Critical Severity = "critical"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Rank orders severities from 0 for Info. It is -1 for an unknown one.
func (s Severity) Rank() int { return slices.Index([]Severity{Info, Warning, Critical}, s) }

// Fact is one piece of evidence.
type Fact struct {
	Node string `json:"node"`
	Fact string `json:"fact"`
	// Value is what it is, Expected what it should be or is elsewhere.
	Value    string `json:"value"`
	Expected string `json:"expected"`
	// Amount is how much there is of what grows or fills; 0 for what is one thing or another.
	Amount float64 `json:"-"`
	// IsExternal is set if it comes from probes or Kubernetes, not from a snapshot.
	IsExternal bool `json:"-"`
	// IsInPod is set if it was read in the pod of the node's agent.
	IsInPod bool `json:"-"`
	// At is when it reached the server.
	At time.Time `json:"-"`
}

// String returns the fact as people read it, such as "node3: net.ipv4.ip_forward: 0 (expected: 1)".
func (f Fact) String() string {
	text := f.Fact + ": " + f.Value
	if f.Node != "" {
		text = f.Node + ": " + text
	}
	if f.Expected != "" {
		text += " (expected: " + f.Expected + ")"
	}
	return text
}

// Proof ranks what a cause rests on.
type Proof uint8

// The proofs, the weakest first.
const (
	// Unproven: no cause is named.
	Unproven Proof = iota
	// Eliminated: it is what remains after everything else was looked at.
	Eliminated
	// Answered: the way in which probes are answered has no other explanation.
	Answered
	// Shown: the kernel's own answer, a counter, a setting that healthy nodes have otherwise, or who answers.
	Shown
)

// Enumerate joins names as "a, b and c", at most five of them.
func Enumerate(names []string) string {
	const most = 5
	if len(names) > most {
		names = append(names[:most-1:most-1], fmt.Sprintf("%d more", len(names)-most+1))
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// EnumerateNodes is Enumerate in natural order: node2 comes before node10.
func EnumerateNodes(names []string) string {
	return Enumerate(slices.SortedFunc(slices.Values(names), mesh.CompareNames))
}
