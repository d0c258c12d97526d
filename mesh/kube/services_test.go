package kube

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// inKubeSystem are DNS and the server when both run in kube-system.
func inKubeSystem() (services, slices map[string]ways) {
	at := func(address string, port int32, tcp bool) place {
		return place{netip.MustParseAddr(address), port, tcp}
	}
	services = map[string]ways{
		dnsNamespace + "/kube-dns":      {at("10.96.0.10", 53, false), at("10.96.0.10", 53, true)},
		dnsNamespace + "/" + ownService: {at("10.96.0.81", 8081, true)},
	}
	slices = map[string]ways{
		dnsNamespace + "/kube-dns-x2v4p":           {at("10.244.1.2", 53, false), at("10.244.1.2", 53, true)},
		dnsNamespace + "/" + ownService + "-7hq9z": {at("10.244.2.3", 8081, true)},
	}
	return services, slices
}

func TestTheServerInKubeSystemIsNotTakenForDNS(t *testing.T) {
	services, endpoints := inKubeSystem()
	var got []string
	for _, target := range targets(services, endpoints, dnsNamespace, "") {
		got = append(got, target.Name+" "+target.Address)
	}
	want := []string{
		"dns-vip-udp 10.96.0.10:53", "dns-vip-tcp 10.96.0.10:53", "dns-endpoint-udp 10.244.1.2:53",
		"dns-endpoint-tcp 10.244.1.2:53",
		"server-vip http://10.96.0.81:8081/api/v1/ping", "server-endpoint http://10.244.2.3:8081/api/v1/ping",
	}
	if !slices.Equal(got, want) {
		t.Errorf("targets:\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestDNSIsAskedForANameOfTheClustersOwnDomain(t *testing.T) {
	services, endpoints := inKubeSystem()
	for domain, want := range map[string]string{
		"":                 "kubernetes.default.svc.cluster.local",
		"prod.example.org": "kubernetes.default.svc.prod.example.org",
	} {
		for _, target := range targets(services, endpoints, "netchecker", domain) {
			if strings.HasPrefix(target.Name, "dns") && target.Query != want {
				t.Errorf("domain %q: %s is asked for %q, want %q", domain, target.Name, target.Query, want)
			}
		}
	}
}
