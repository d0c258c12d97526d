package read

import (
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Resolvers returns the name servers that programs in this container ask, in the order of
// /etc/resolv.conf.
func Resolvers() ([]netip.Addr, error) {
	text, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return nil, err
	}
	return parseResolvers(string(text)), nil
}

// ClusterDomain returns the domain of the cluster that this container runs in, by the search list that the kubelet
// writes into /etc/resolv.conf; "" when there is none.
func ClusterDomain() (string, error) {
	text, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return "", err
	}
	return parseClusterDomain(string(text)), nil
}

// parseClusterDomain finds the entry "svc.DOMAIN" after "NAMESPACE.svc.DOMAIN": a namespace may be called svc, and a
// domain of the node's own may begin with it.
func parseClusterDomain(text string) string {
	domain, previous := "", ""
	for _, entry := range parseSearchDomains(text) {
		rest, isOfServices := strings.CutPrefix(entry, "svc.")
		if isOfServices && strings.HasSuffix(previous, "."+entry) {
			domain = rest
		}
		previous = entry
	}
	return domain
}

func parseResolvers(text string) []netip.Addr {
	var out []netip.Addr
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != "nameserver" {
			continue
		}
		if addr, err := netip.ParseAddr(fields[1]); err == nil && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// SearchDomains returns the search list of /etc/resolv.conf, without final dots.
func SearchDomains() ([]string, error) {
	text, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return nil, err
	}
	return parseSearchDomains(string(text)), nil
}

func parseSearchDomains(text string) (domains []string) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || fields[0] != "search" {
			continue
		}
		domains = nil // of several lines the last one counts
		for _, entry := range fields[1:] {
			if entry != "." {
				domains = append(domains, strings.TrimSuffix(entry, "."))
			}
		}
	}
	return domains
}

// SearchedFirst returns the search domains that a resolver tries before a name with dots, such as example.com. There
// are none unless the option ndots is above its default of 1.
func SearchedFirst() ([]string, error) {
	text, err := os.ReadFile("/etc/resolv.conf")
	if err != nil || parseNdots(string(text)) <= 1 {
		return nil, err
	}
	return parseSearchDomains(string(text)), nil
}

func parseNdots(text string) int {
	ndots := 1
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		for _, option := range fields {
			if value, isNdots := strings.CutPrefix(option, "ndots:"); isNdots && fields[0] == "options" {
				ndots, _ = strconv.Atoi(value) // glibc also reads 0 for what is no number
			}
		}
	}
	return ndots
}
