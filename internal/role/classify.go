package role

import (
	"cmp"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// The services that servers and agents discover by themselves.
const (
	DNS          = "dns"
	Server       = "server"
	APIServer    = "apiserver"
	APIServerTLS = "apiserver-tls"
)

// MaxEndpoints bounds the endpoints of a discovered Service that agents probe: they are replicas.
const MaxEndpoints = 8

// PingPath is where netchecker's own server is probed.
const PingPath = "/api/v1/ping"

// Target is a service target as agents list it.
type Target struct{ Name, Kind, Address string }

// IsDNS reports whether the target is a name server.
func (t Target) IsDNS() bool { return strings.HasPrefix(t.Kind, "dns-") }

// IsResolver reports whether the target has the role Resolver, which does not depend on other targets.
func (t Target) IsResolver() bool { return t.IsDNS() && strings.HasPrefix(t.Name, "resolv.conf-") }

// URL returns the address as a URL, which may have only a host.
func (t Target) URL() *url.URL {
	if u, err := url.Parse(t.Address); err == nil && u.Host != "" {
		return u
	}
	return &url.URL{Host: t.Address}
}

// Addr returns the zero value if the address is a name.
func (t Target) Addr() netip.Addr {
	bare, _ := netip.ParseAddr(t.Address)
	host, _ := netip.ParseAddr(t.URL().Hostname())
	return cmp.Or(bare, host)
}

// AddrPort is invalid if the address is a name, or has no port and no scheme that implies one.
func (t Target) AddrPort() netip.AddrPort {
	u := t.URL()
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	to, _ := netip.ParseAddrPort(strings.TrimSuffix(u.Host, ":"+port) + ":" + port)
	return to
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// Class says what a target is.
type Class struct {
	Service string
	Role    Role
	// IsBuiltIn is set for a target that servers or agents discover, or that an operator has named in its place.
	IsBuiltIn bool
}

var (
	// discovered and nodePort match the names that servers and agents give to targets.
	discovered = regexp.MustCompile(
		`^(dns|server|apiserver|apiserver-tls)-(vip|endpoint|nameserver)(?:-\d+)?(?:-udp|-tcp)?$`)
	nodePort        = regexp.MustCompile(`^node-port-(own|next|previous)(-v6)?$`)
	discoveredRoles = map[string]Role{"vip": ClusterIP, "endpoint": Endpoint}
)

// stated returns the class that a target's name states, and false if the name is only an operator's label.
func stated(t Target) (Class, bool) {
	if service, r := Split(t.Name); r != "" {
		isBuiltIn := r != External && slices.Contains([]string{DNS, Server, APIServer}, service)
		return Class{service, r, isBuiltIn}, true
	}
	if m := discovered.FindStringSubmatch(t.Name); m != nil {
		return Class{m[1], discoveredRoles[m[2]], true}, true
	}
	switch {
	case t.IsResolver():
		return Class{DNS, Resolver, true}, true
	case nodePort.MatchString(t.Name):
		return Class{Server, NodePort, true}, true
	}
	return Class{}, false
}

// Of classifies a target without regard to others.
func Of(t Target) Class { return Classify([]Target{t})[0] }

// Classify returns the class of each target. A stated role decides. Without one, a word in the name counts only where
// the address or another target bears it out.
func Classify(targets []Target) []Class {
	var hints []hint
	var clusterIPs []netip.Addr
	classes := make([]Class, len(targets))
	hasEndpoint, hasVIP := map[string]bool{}, map[string]bool{}
	for i, t := range targets {
		c, isStated := stated(t)
		classes[i] = c
		switch {
		case !isStated:
			h := hintOf(t, &classes[i])
			hints, hasEndpoint[h.prefix] = append(hints, h), hasEndpoint[h.prefix] || h.isEndpoint()
		case c.Role == Endpoint:
			hasEndpoint[c.Service] = true
		case c.Role == ClusterIP:
			if hasVIP[c.Service] = true; c.IsBuiltIn {
				clusterIPs = append(clusterIPs, t.Addr())
			}
		}
	}
	for _, h := range hints {
		if h.isClusterIP(clusterIPs, hasEndpoint[h.prefix]) {
			h.Role, hasVIP[h.prefix] = ClusterIP, true
		} else if h.is("endpoint") {
			h.Role = Endpoint
		}
	}
	for _, h := range hints {
		h.Service = h.serviceName(hasVIP)
	}
	return classes
}
