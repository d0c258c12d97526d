// Package role defines what a service target is to its service. The role travels in the target's name, as in
// shop.endpoint.2, so that agents and servers of every release pass it on. Classify reads it from there.
package role

import (
	"fmt"
	"regexp"
	"strings"
)

// Role is what an address is to its service.
type Role string

// The roles. The zero value stands for a target that was given none.
const (
	// ClusterIP is a Service address, which each node translates to an endpoint.
	ClusterIP Role = "clusterip"
	// Endpoint is one of the addresses at which a service runs.
	Endpoint Role = "endpoint"
	// External is a service by itself, whatever its name and address suggest.
	External Role = "external"
	// Resolver is a name server that /etc/resolv.conf names and Kubernetes does not: a node's DNS cache, or a wrong
	// address. Like NodePort, it is only discovered.
	Resolver Role = "resolver"
	// NodePort is the server's Service at the address of a node.
	NodePort Role = "nodeport"
)

// Parse reads a role in any case.
func Parse(text string) (Role, error) {
	switch r := Role(strings.ToLower(text)); r {
	case ClusterIP, Endpoint, External:
		return r, nil
	}
	return "", fmt.Errorf("role %q: want %s, %s or %s", text, ClusterIP, Endpoint, External)
}

// Name returns the name of a service's nth target with this role, counted from 1.
func (r Role) Name(service string, n int) string {
	if n > 1 {
		return fmt.Sprintf("%s.%s.%d", service, r, n)
	}
	return service + "." + string(r)
}

// named matches a result of Name, with the protocol that is appended for DNS.
var named = regexp.MustCompile(`^(.+)\.(clusterip|endpoint|external)(?:\.\d+)?(?:-udp|-tcp)?$`)

// Split returns the service and the role in a target's name, or zero values if it has no role.
func Split(name string) (service string, r Role) {
	if m := named.FindStringSubmatch(name); m != nil {
		return m[1], Role(m[2])
	}
	return "", ""
}
