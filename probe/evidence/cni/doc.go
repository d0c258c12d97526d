// Package cni reads the local HTTP endpoints of a CNI's agent: the health of Cilium and Felix, and Cilium's drop
// counters. It connects only to loopback addresses, and only if the network namespace has both the links of that CNI
// and a listener on its port. Another program may hold the port, so every request is bounded in time and bytes, and a
// response counts only if it has the form that the CNI gives it.
package cni
