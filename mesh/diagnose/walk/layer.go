package walk

import "slices"

// Layer is a set of hops: a part of a node that packets pass in either direction, or the network between nodes.
type Layer uint16

const (
	atSourcePod Layer = 1 << iota
	atIntoNode
	atRouting
	atEncapsulation
	atOuterRoute
	atFabric
	atArrival
	atDelivery
	atDestinationPod
)

// The layers.
const (
	// Pod is the network namespace of a pod.
	Pod = atSourcePod | atDestinationPod
	// PodLink is the veth or bridge between a pod and its node.
	PodLink = atIntoNode | atDelivery
	// Routes are a node's routes and policy rules.
	Routes = atRouting | atOuterRoute | atDelivery
	// Forward is where a node filters, translates and forwards packets that are not its own.
	Forward = atIntoNode | atRouting | atArrival | atDelivery
	// Tunnel is a tunnel device with its neighbour and FDB entries.
	Tunnel = atEncapsulation | atArrival
	// Uplink is a node's interface with its addresses, neighbours and queues.
	Uplink = atOuterRoute | atArrival
	// Input and Output are where a node filters its own packets, including those of its tunnels.
	Input  = atArrival
	Output = atRouting | atOuterRoute
	// Inbound is all of the destination's node.
	Inbound = atArrival | atDelivery | atDestinationPod
	// Network is everything between two nodes.
	Network = atFabric
)

var hopNames = [...]string{
	SourcePod, IntoNode, Routing, Encapsulation, OuterRoute, Fabric, Arrival, Delivery, DestinationPod,
}

// Hops returns the names of the layer's hops, in the order of a walk.
func (l Layer) Hops() (names []string) {
	for i, name := range hopNames {
		if l&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// Layer returns the set of this hop alone.
func (h *Hop) Layer() Layer { return 1 << uint(slices.Index(hopNames[:], h.Name)) }
