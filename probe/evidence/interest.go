package evidence

import "net/netip"

// Interest is what a reading is for. On a node with thousands of routes and neighbours only those
// are kept that concern it.
type Interest struct {
	// Self are the agent's own addresses and that of the node's other agent.
	Self []netip.Addr
	// Peers are the other agents' addresses, host and pod, the most urgent (those of failing
	// paths) first: only the first MaxPeers are looked at.
	Peers []netip.Addr
	// Ports are those of the agent itself; the usual ports of overlays need not be named.
	Ports []uint16
	// Services are looked up in IPVS; only the first MaxVirtualServers.
	Services []ServicePort
	// Questions are what a server wants to know; only the first MaxQuestions are answered.
	Questions []Question
}

// The limits of a snapshot, so that it fits into a row: entries of each kind.
const (
	MaxPeers     = 512 // both families of 128 nodes
	MaxLinks     = 64
	MaxAddrs     = 16 // of one link
	MaxRoutes    = 1024
	MaxRules     = 128
	MaxNeighbors = 1024
	MaxFDB       = 1024
	MaxListeners = 64
	MaxChains    = 128
	MaxDropRules = 128
)
