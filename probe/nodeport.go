package probe

import "strings"

// The names of the services by which a host agent checks the server's NodePort: on its own node, and on the two next
// to it in name order. Over IPv6 they end in NodePortIPv6.
const (
	NodePortOwn      = "node-port-own"
	NodePortNext     = "node-port-next"
	NodePortPrevious = "node-port-previous"
	NodePortIPv6     = "-v6"
)

// IsNodePort reports whether a service is a check of a NodePort. Its failure alone is no fault: the other node may be
// down, and many clusters close these ports on purpose.
func IsNodePort(name string) bool {
	name = strings.TrimSuffix(name, NodePortIPv6)
	return name == NodePortOwn || name == NodePortNext || name == NodePortPrevious
}

// TranslatedLocally is the Detail of another node's NodePort if the connection went straight to a pod instead, as with
// Cilium's socket load balancer.
const TranslatedLocally = "translated on this node: the connection did not go there"
