package role

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

var (
	// clusterName matches the DNS name of a Service, which resolves to its ClusterIP.
	clusterName = regexp.MustCompile(`^[^.]+\.[^.]+\.svc(\.cluster\.local)?\.?$`)
	// roleWord and replicaWord split a name such as shop-vip or shop-2 into a service and a hint.
	roleWord    = regexp.MustCompile(`^(?:(.*?)-)??(vip|clusterip|nodeport|service|svc|endpoint|ep|direct|pod)(?:-|$)`)
	replicaWord = regexp.MustCompile(`^(.*?)-(\d+|udp|tcp)(?:-|$)`)
	separators  = strings.NewReplacer("_", "-", ".", "-")
)

// hint is what the name of a target without a role suggests.
type hint struct {
	Target
	*Class
	prefix, word string
}

func hintOf(t Target, c *Class) hint {
	name := separators.Replace(t.Name)
	m := roleWord.FindStringSubmatch(name)
	if m == nil {
		m = replicaWord.FindStringSubmatch(name)
	}
	if m == nil || m[1] == Server && m[2] != "vip" && m[2] != "endpoint" && t.URL().Path != PingPath {
		return hint{t, c, name, ""}
	}
	return hint{t, c, cmp.Or(m[1], name), m[2]}
}

func (h hint) is(words ...string) bool { return slices.Contains(words, h.word) }

func (h hint) isEndpoint() bool { return h.is("endpoint", "ep", "direct", "pod") }

// isClusterIP reports whether the target is a Service address. known are those of the cluster's own Services.
func (h hint) isClusterIP(known []netip.Addr, hasEndpoint bool) bool {
	addr := h.Addr()
	switch {
	case h.is("clusterip", "nodeport"), clusterName.MatchString(h.URL().Hostname()) && !h.isEndpoint():
		return true
	case !h.is("vip", "service", "svc"):
		return false
	case hasEndpoint || !addr.IsValid():
		return hasEndpoint
	}
	known = slices.DeleteFunc(slices.Clone(known), func(o netip.Addr) bool { return o.BitLen() != addr.BitLen() })
	return len(known) == 0 && h.is("vip") ||
		slices.ContainsFunc(known, func(o netip.Addr) bool { return AreInOneRange(addr, o) })
}

// AreInOneRange reports whether two addresses are close enough to be ClusterIPs of one cluster.
func AreInOneRange(a, b netip.Addr) bool {
	const hostBits = 20 // of the largest Service range that is in common use
	return netip.PrefixFrom(a, a.BitLen()-hostBits).Contains(b)
}

// notClusterDNS matches the names of DNS servers that are used besides the cluster's.
var notClusterDNS = regexp.MustCompile(`^outside-|(^|-)(resolver|upstream|node)(-|$)`)

func (h hint) serviceName(hasVIP map[string]bool) string {
	hasRole := h.Role == ClusterIP && h.is("vip", "clusterip", "nodeport", "service", "svc") || h.is("endpoint")
	mayBeClusterDNS := h.IsDNS() && !notClusterDNS.MatchString(separators.Replace(h.Name))
	switch {
	case mayBeClusterDNS && (hasRole || h.isEndpoint() || h.prefix == DNS || !hasVIP[DNS]):
		return DNS
	case hasRole, h.word == "", h.prefix == Server,
		hasVIP[h.prefix] && h.Role != ClusterIP && !h.is("vip", "service", "svc"):
		return h.prefix
	case h.IsDNS():
		return strings.TrimSuffix(strings.TrimSuffix(h.Name, "-udp"), "-tcp")
	}
	return h.Name
}
