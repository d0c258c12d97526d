// Package service times, from this agent, the services that it and every pod depend on: DNS by its
// Service address and directly, the API server and our own likewise, and whatever else is configured. It also holds
// the HTTP probe and the name lookup of the original agent's report.
//
// Every probe of a Target opens a new socket, since established flows outlive many faults. Watch keeps what the last
// probes of each said. A Check, in the files check_*.go, imitates what else applications do: it keeps a connection,
// resolves a short name, or asks a new pod. The package does not know where a service lives or what its failure means:
// the server hands out the targets, and compares agents.
package service
