package lifecycle

import (
	"net/netip"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
)

// Cluster is what Kubernetes last reported. It is immutable. Its times are by other machines' clocks, so they only date
// what happened before the server began to watch.
type Cluster struct {
	// Nodes and Pods are nil until they have been listed.
	Nodes map[string]Node
	Pods  []Pod
	// IsCurrent is set if a node that is not among Nodes does not exist.
	IsCurrent bool
}

// Node is a Node of Kubernetes.
type Node struct {
	diagnose.NodeFacts
	Zone string
	// IsStarting is set while a condition or a taint says that its network is not set up.
	IsStarting bool
	// IsShuttingDown is set during the kubelet's graceful node shutdown.
	IsShuttingDown bool
	// IsPoweredOff is set while the cloud provider reports the machine as stopped, whether or not that was planned.
	// AKS removes the autoscaler's taint from a deallocated node once that is Lost, which can be before this is set.
	IsPoweredOff bool
	// HasScheduledEvent is set while the platform announces a freeze, reboot, repair or eviction. The node need not be
	// cordoned.
	HasScheduledEvent bool
	// ReadyChanged is when the condition Ready last changed.
	ReadyChanged time.Time
	// Announced is when it was cordoned, marked for removal or given a scheduled event; zero if that is not recorded.
	Announced time.Time
}

func (n *Node) isAnnounced() bool { return n.Cordoned || n.Leaving || n.HasScheduledEvent }

func (n *Node) isOnAKS() bool { return n.Labels["kubernetes.azure.com/cluster"] != "" }

func (n *Node) isReady() bool { return !n.NotReady && !n.IsStarting }

// Pod is an agent's pod.
type Pod struct {
	Name string
	mesh.Key
	Image string
	// Addrs has the zero Addr for a family in which the pod has none.
	Addrs [mesh.Families]netip.Addr
	// Started is when its container last started, and Due when its first report is due. Both are zero unless the pod
	// is Running.
	Started, Due time.Time
	// Taken is since when its node has tried to start a pending pod, and Waiting why that does not start.
	Taken         time.Time
	Waiting       string
	IsTerminating bool
}
