package probe

import (
	"net/netip"
	"slices"
)

// The names of the checks that imitate applications. Their results have the form of a Service.
const (
	// CheckCanaryPod and CheckCanaryService ask a new pod at its own address and at that of its Service.
	CheckCanaryPod     = "canary-pod"
	CheckCanaryService = "canary-service"
	// CheckCanaryPolicy asks it at a port that a NetworkPolicy opens only to the pod agents.
	CheckCanaryPolicy = "canary-policy"
	// CheckLookup resolves a short name by the pod's resolv.conf.
	CheckLookup = "lookup"
	// CheckUpstream asks the cluster's DNS for what only its upstream servers know.
	CheckUpstream = "upstream-dns"
	// CheckSearchDomains asks for a made-up name below each search domain of the pod.
	CheckSearchDomains = "search-domains"
	// CheckHeldDNS asks DNS from one socket that stays open.
	CheckHeldDNS = "held-dns"
	// CheckHeldNext and CheckHeldPrevious keep a connection to the pod agents before and after in name order.
	CheckHeldNext     = "held-tcp-next"
	CheckHeldPrevious = "held-tcp-previous"
	// CheckHeldService keeps a connection to a server through its Service.
	CheckHeldService = "held-service"
	// CheckLocalPods asks a node's kernel for the routes of its pods.
	CheckLocalPods = "local-pods"
	// CheckProxyHealth asks kube-proxy on the agent's node whether it applies changes.
	CheckProxyHealth = "proxy-health"
	// CheckCommonPort connects to CommonPort of the next pod agent, and expects a reset.
	CheckCommonPort = "common-port"
)

// CommonPort stands for the TCP ports of applications. Agents do not listen at it, and filters that admit only DNS,
// HTTPS and high ports drop it.
const CommonPort = 80

// CheckSpec describes an application check to agents, servers, coverage and metrics.
type CheckSpec struct {
	// Name is that of the agents' results. It is empty for a check that the server runs alone.
	Name string
	// Group is the word by which -disable-checks turns it off. The first check of a group describes the group.
	Group string
	// Watches is the subject of a sentence that ends in "is not checked".
	Watches string
	// IsOnHost is set if host agents run it instead of pod agents.
	IsOnHost bool
	// Undecided is the reason that a note gives while agents cannot conclude anything; empty for no note. Setting is
	// what a user can do about it.
	Undecided, Setting string
	// IsShared is set if all agents test the same thing, so that the conclusion of one is enough.
	IsShared bool
}

var checkTable = []CheckSpec{
	{Name: CheckCanaryPod, Group: "canary", Watches: "Whether nodes and DNS apply changes"},
	{Name: CheckCanaryService, Group: "canary"},
	{Name: CheckCanaryPolicy, Group: "canary"},
	{Group: "pod-events", Watches: "Whether new pods get a network"},
	{
		Name: CheckLocalPods, Group: "local-pods", Watches: "The routing of other pods than the agents", IsOnHost: true,
		Undecided: "the agent finds no routes of pods there, as with eBPF or Open vSwitch",
	},
	{
		Name: CheckProxyHealth, Group: "proxy-health", Watches: "The health of kube-proxy", IsOnHost: true,
		Undecided: "its health port 10256 does not answer, which is normal if the CNI replaces it",
	},
	{Name: CheckHeldDNS, Group: "held-connections", Watches: "Whether established connections last"},
	{Name: CheckHeldNext, Group: "held-connections"},
	{Name: CheckHeldPrevious, Group: "held-connections"},
	{
		Name: CheckHeldService, Group: "held-connections", Watches: "Whether connections through Services last",
		Undecided: "the agent cannot open one to the Service of the netchecker server",
	},
	{Name: CheckLookup, Group: "lookups", Watches: "Whether short names resolve"},
	{
		Name: CheckUpstream, Group: "upstream-dns", Watches: "Whether external names resolve", IsShared: true,
		Undecided: "the cluster's DNS has never answered a forwarded query, as in an air-gapped cluster",
		Setting:   "-services outside-dns=dns-udp://IP/NAME",
	},
	{
		Name: CheckSearchDomains, Group: "upstream-dns", Watches: "Whether a search domain captures external names",
		Undecided: "DNS does not answer for one of the search domains, or never with NXDOMAIN",
	},
	{
		Name: CheckCommonPort, Group: "common-port", Watches: "Whether common ports pass between pods",
		Undecided: "something accepts connections to port 80 of the agents' pods, such as a sidecar", IsShared: true,
	},
}

// CheckSpecs returns all application checks.
func CheckSpecs() []CheckSpec { return slices.Clone(checkTable) }

// CheckNames returns the names of all checks that agents run.
func CheckNames() []string {
	names := make([]string, 0, len(checkTable))
	for _, spec := range checkTable {
		if spec.Name != "" {
			names = append(names, spec.Name)
		}
	}
	return names
}

// ServiceRoutes is the kind of a check that looks up routes and sends nothing.
const ServiceRoutes = "routes"

// A server's answer at HeartbeatPath has no end. Its header field ServerField identifies the server's process.
const (
	HeartbeatPath = "/api/v1/heartbeat"
	ServerField   = "Netchecker-Started"
)

// CanaryPath is followed by the UID of the pod that must answer.
const CanaryPath = "/canary/"

// The header of a canary's answer has the source address of the request, and its port for CheckCanaryPolicy, if any.
const (
	SourceField     = "Netchecker-Source"
	PolicyPortField = "Netchecker-Policy-Port"
)

// CanaryURL is the Address of a check of a canary.
func CanaryURL(at netip.AddrPort, uid string) string {
	return "http://" + at.String() + CanaryPath + uid
}
