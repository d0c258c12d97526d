// Package sim is a cluster of many agents in one process and in virtual time, without sockets. The
// engine, the responder, the registry, the agent's decisions, the updates with their wire form, the
// matrix and its views, and the lifecycle of nodes are the real ones; what is simulated is the network between the
// agents, the news that gossip brings them, their machines, clocks and processors, the ways their rows take to the
// server, and the objects of Kubernetes.
//
// One goroutine runs all of it, in steps of 5 ms at which a tenth of the agents wake. Equal seeds
// give equal runs, but for the engines' random cookies, on which no verdict depends. It does not
// test sockets, gossip or HTTP.
package sim
