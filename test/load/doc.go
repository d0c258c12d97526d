// Command load puts the agents of thousands of nodes on the real netchecker-server and prints what that costs.
//
// The server is a process of its own with a shared secret and a data folder. The agents are in this one: each has a
// name, an address, a session and connections of its own, and sends rows, evidence and reports by api/client, as often
// as a real one. What the rows say was measured by real engines on a network in memory, one for many agents: see squad.
// Pages, queries and scrapes ask the server all the while.
//
// The server's gossip is real, and its peers are imitated: see members. Kubernetes is left out.
package main
