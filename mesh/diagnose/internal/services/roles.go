package services

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"netchecker/internal/role"
)

// The services that the server names by itself.
const (
	dns       = "dns"
	server    = "server"
	apiServer = "apiserver"
)

// pingPath is where netchecker's own server is probed.
const pingPath = "/api/v1/ping"

var (
	// clusterName matches the DNS name of a Service, which resolves to its ClusterIP.
	clusterName = regexp.MustCompile(`^[^.]+\.[^.]+\.svc(\.cluster\.local)?\.?$`)
	// roleWord and replicaWord split a name such as shop-vip or shop-2 into a service and a hint.
	roleWord    = regexp.MustCompile(`^(?:(.*?)-)??(vip|clusterip|nodeport|service|svc|endpoint|ep|direct|pod)(?:-|$)`)
	replicaWord = regexp.MustCompile(`^(.*?)-(\d+|udp|tcp)(?:-|$)`)
	separators  = strings.NewReplacer("_", "-", ".", "-")
)

// isResolver reports whether the target is a name server that /etc/resolv.conf names and Kubernetes does not: a node's
// DNS cache, or a wrong address.
func (t target) isResolver() bool { return t.isDNS() && strings.HasPrefix(t.name, "resolv.conf-") }

// hint is what the name of a target without a role suggests.
type hint struct {
	*endpoint
	prefix, word string
}

func hintOf(p *endpoint) hint {
	name := separators.Replace(p.name)
	m := roleWord.FindStringSubmatch(name)
	if m == nil {
		m = replicaWord.FindStringSubmatch(name)
	}
	if m == nil || m[1] == server && m[2] != "vip" && m[2] != "endpoint" && p.url().Path != pingPath {
		return hint{p, name, ""}
	}
	return hint{p, cmp.Or(m[1], name), m[2]}
}

func (h hint) is(words ...string) bool { return slices.Contains(words, h.word) }

func (h hint) isEndpoint() bool { return h.is("endpoint", "ep", "direct", "pod") }

// assignRoles sets the service and role of each endpoint. An explicit role decides. Without one, a word in the name
// counts only where the address or another target bears it out.
func assignRoles(all endpoints) {
	var hints []hint
	var clusterIPs []netip.Addr
	hasEndpoint, hasVIP := map[string]bool{}, map[string]bool{}
	for _, p := range all {
		if p.service, p.role = role.Split(p.name); p.role != "" {
			hasVIP[p.service] = hasVIP[p.service] || p.isVIP()
			hasEndpoint[p.service] = hasEndpoint[p.service] || p.role == role.Endpoint
			continue
		}
		h := hintOf(p)
		hints, hasEndpoint[h.prefix] = append(hints, h), hasEndpoint[h.prefix] || h.isEndpoint()
		if h.is("vip") && slices.Contains([]string{dns, server, apiServer}, h.prefix) {
			clusterIPs = append(clusterIPs, p.addr())
		}
	}
	for _, h := range hints {
		if h.isClusterIP(clusterIPs, hasEndpoint[h.prefix]) {
			h.role, hasVIP[h.prefix] = role.ClusterIP, true
		}
	}
	for _, h := range hints {
		h.service = h.serviceName(hasVIP)
	}
}

// isClusterIP reports whether the target is a Service address. known are those of the cluster's own Services.
func (h hint) isClusterIP(known []netip.Addr, hasEndpoint bool) bool {
	addr := h.addr()
	switch {
	case h.is("clusterip", "nodeport"), clusterName.MatchString(h.url().Hostname()) && !h.isEndpoint():
		return true
	case !h.is("vip", "service", "svc"):
		return false
	case hasEndpoint || !addr.IsValid():
		return hasEndpoint
	}
	const hostBits = 20 // of the largest Service range that is in common use
	known = slices.DeleteFunc(slices.Clone(known), func(o netip.Addr) bool { return o.BitLen() != addr.BitLen() })
	return len(known) == 0 && h.is("vip") ||
		slices.ContainsFunc(known, netip.PrefixFrom(addr, addr.BitLen()-hostBits).Contains)
}

// notClusterDNS matches the names of DNS servers that are used besides the cluster's.
var notClusterDNS = regexp.MustCompile(`^outside-|(^|-)(resolver|upstream|node)(-|$)`)

func (h hint) serviceName(hasVIP map[string]bool) string {
	hasRole := h.isVIP() && h.is("vip", "clusterip", "nodeport", "service", "svc") || h.is("endpoint")
	mayBeClusterDNS := h.isDNS() && !notClusterDNS.MatchString(separators.Replace(h.name))
	switch {
	case h.isResolver(), mayBeClusterDNS && (hasRole || h.isEndpoint() || h.prefix == dns || !hasVIP[dns]):
		return dns
	case hasRole, h.word == "", h.prefix == server, hasVIP[h.prefix] && h.isBackend() && !h.is("vip", "service", "svc"):
		return h.prefix
	case h.isDNS():
		return strings.TrimSuffix(strings.TrimSuffix(h.name, "-udp"), "-tcp")
	}
	return h.name
}
