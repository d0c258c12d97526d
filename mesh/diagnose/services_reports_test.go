package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// TestServiceFaultsFromReports plays what operators reported to the projects that are named.
func TestServiceFaultsFromReports(t *testing.T) {
	all, third := who(everybody), who(thirdNode)
	lastHalf := who(func(at place) bool { return at.node > 2 })
	timeout, refused := probe.CodeTimeout, probe.CodeRefused
	workers := who(func(at place) bool { return at.node > 1 })
	thirdPod := who(func(at place) bool { return at == place{2, mesh.Pod} })
	thirdHost := who(func(at place) bool { return at == place{2, mesh.Host} })
	balanced := slices.Concat(twoPods, tcpAt("apiserver", "192.0.2.250:6443"))
	shop := slices.Concat(twoPods, tcpAt("shop-vip", "10.96.5.5:80"), tcpAt("shop-endpoint", "10.244.3.8:80"))
	behindVPN := slices.Concat(twoPods, tcpAt("registry", "172.17.3.4:443"))
	for _, c := range []scene{
		{name: "kubernetes 28674: a node's rules keep a DNS pod that is gone, of three",
			asked:  slices.Concat(twoPods, dnsAt("dns-endpoint-3", "10.244.5.53:53")),
			faults: []fault{third.loses("dns-vip")},
			cause:  causes.DNSQueriesLost, says: "50 % of DNS queries are lost on node3."},
		{name: "a rule drops half of the UDP queries that a node itself sends", asked: onePod,
			faults: []fault{who(func(at place) bool { return at == place{2, mesh.Host} }).loses("udp")},
			cause:  causes.DNSQueriesLost, says: "50 % of DNS queries are lost on node3 (host network)"},
		{name: "cilium 20055: the DNS address leads to caches that have nobody to ask",
			faults: []fault{all.fails("dns-vip-udp", timeout, ""), all.fails("dns-vip-tcp", probe.CodeHung, "")},
			says:   "ClusterIP requests to DNS fail from all nodes"},
		{name: "cilium 20055, on one node",
			faults: []fault{third.fails("dns-vip-udp", timeout, ""), third.fails("dns-vip-tcp", probe.CodeHung, "")},
			says:   "ClusterIP requests to DNS fail from node3."},
		{name: "kubernetes 57111: one of two DNS pods knows no names",
			faults: []fault{all.fails("endpoint-2", probe.CodeBadAnswer, "nxdomain"), all.loses("dns-vip")},
			cause:  causes.DNSServerError,
			says: "to 10.244.4.53:53 get an error (NXDOMAIN). About 50 % of the requests from all nodes to " +
				"10.96.0.10:53 fail. Requests to 10.244.2.53:53 succeed."},
		{name: "kubernetes 109811: rules of another iptables lead some requests to former pods",
			faults: []fault{all.loses("server-vip")},
			says: "50 % of the requests from all nodes to http://10.96.0.81:8081 fail. Requests to " +
				"http://10.244.1.10:8081 succeed. Likely causes include stale NAT rules"},
		{name: "kubernetes 109811: and those to DNS", faults: []fault{all.loses("dns-vip")},
			says: "50 % of the requests from all nodes to 10.96.0.10:53 fail"},
		{name: "kubernetes 109811: on one node they lead all requests astray",
			faults: []fault{third.fails("dns-vip", timeout, "")},
			says:   "as do those from 4 other nodes. Likely causes include stale NAT rules"},
		{name: "kubernetes 123120: a node has no default route", asked: theRegistry,
			faults: []fault{
				thirdHost.fails("vip", probe.CodeNetUnreachable, "network is unreachable"),
				third.fails("registry", probe.CodeNetUnreachable, "network is unreachable"),
				{evidence: func(at place, s *evidence.Snapshot) {
					s.Routes = slices.DeleteFunc(s.Routes, func(r evidence.Route) bool {
						return thirdHost(at) && r.Dst.Bits() == 0
					})
				}},
			},
			cause: causes.RouteMissing, says: "No route to 3 services from node3"},
		{name: "a router has no route, and the node has its default route",
			faults: []fault{thirdHost.fails("vip", probe.CodeNetUnreachable, "network is unreachable")},
			says:   "ClusterIP requests to DNS and server fail from node3 (host network)"},
		{name: "kubernetes 66966: a Service has the API server's address, which IPVS gives to all nodes",
			asked:  balanced,
			faults: []fault{all.fails("apiserver", refused, "connection refused"), {evidence: ipvsHoldsBalancer}},
			says:   "from all nodes to 192.0.2.250:6443 are refused. 192.0.2.250 is on the link kube-ipvs0"},
		{name: "kubernetes 66966: those that have the API server reach it", asked: balanced,
			faults: []fault{workers.fails("apiserver", refused, "connection refused"), {evidence: ipvsHoldsBalancer}},
			says:   "node3, node4 and node5 to 192.0.2.250:6443 are refused. 192.0.2.250 is on the link kube-ipvs0"},
		{name: "the API server does not run, IPVS beside it", asked: theAPIServer,
			faults: []fault{all.fails("apiserver", refused, "connection refused"), {evidence: ipvsHoldsBalancer}},
			cause:  causes.ServiceDown,
			says:   "apiserver is probably down: connections are refused"},
		{name: "acs-engine 750: Docker's bridge has the network of a VPN", asked: behindVPN,
			faults: []fault{all.fails("registry", timeout, ""), {evidence: dockerOn(everybody)}},
			says:   "Its network 172.17.0.0/16 contains 172.17.3.4"},
		{name: "acs-engine 750: on one node", asked: behindVPN,
			faults: []fault{
				third.fails("registry", probe.CodeHostUnreachable, "no route to host"), {evidence: dockerOn(thirdNode)},
			},
			says: "Bridge docker0 hides registry from node3"},
		{name: "a registry behind a VPN fails from one node, and all have Docker's bridge", asked: behindVPN,
			faults: []fault{third.fails("registry", timeout, ""), {evidence: dockerOn(everybody)}},
			says:   "Requests to registry fail from node3."},
		{name: "kubernetes 66651: an old UDP flow of a node's pods leads to a former pod",
			faults: []fault{thirdPod.fails("dns-vip-udp", timeout, "")},
			says:   "from pods on node3 to 10.96.0.10:53 over UDP time out"},
		{name: "a firewall drops half of what a node sends to one of two DNS pods", asked: shop,
			faults: []fault{third.loses("shop-endpoint")},
			says:   "50 % of the requests from node3 to 10.244.3.8:80 fail"},
		{name: "the DNS pods are busy", faults: []fault{all.loses("dns")},
			says: "of the requests from all nodes to 10.244.2.53:53, 10.244.4.53:53 and 10.96.0.10:53 fail"},
		{name: "cilium 45184: a Service without endpoints refuses to send", asked: shop,
			faults: []fault{all.fails("shop-vip", probe.CodeNotPermitted, "operation not permitted")},
			cause:  causes.NoEndpoints, says: "Service shop probably has no ready endpoints"},
		{name: "flannel 1243: the tunnel spoils checksums of what nodes send to Services", asked: onePod,
			faults: []fault{
				who(func(at place) bool { return hosts(at) && at.node != 1 }).fails("dns-vip", timeout, ""),
				who(func(at place) bool { return hosts(at) && at.node != 0 }).fails("server-vip", timeout, ""),
				{evidence: func(at place, s *evidence.Snapshot) {
					if hosts(at) && at.node < 2 {
						grow(s, evidence.UDPInCsumErrors, 80)
					}
				}},
			},
			says: "Likely causes include the tunnel's checksum offload"},
		{name: "kubernetes 21613: answers on the node's bridge pass by the rules", asked: onePod,
			faults: []fault{
				who(func(at place) bool { return at == place{1, mesh.Pod} }).fails("dns-vip", timeout, ""),
				who(func(at place) bool { return at == place{0, mesh.Pod} }).fails("server-vip", timeout, ""),
				{evidence: func(at place, s *evidence.Snapshot) {
					if hosts(at) {
						s.Sysctls["net.bridge.bridge-nf-call-iptables"] = 0
					}
				}},
			},
			cause: causes.BridgeSkipsRules, says: "Load br_netfilter"},
		{name: "internalTrafficPolicy is Local: a Service leads only to pods of the same node", nodes: 10,
			faults: []fault{
				who(func(at place) bool { return at.node != 1 && at.node != 3 }).fails("dns-vip", timeout, ""),
			},
			says: "as do those from node2 and node4. Likely causes include internalTrafficPolicy"},
		{name: "a node's clock is behind", asked: slices.Concat(twoPods, []probe.Service{
			{Name: "apiserver-tls", Kind: probe.ServiceTLS, Address: "192.0.2.250:6443"}}),
			faults: []fault{
				third.fails("apiserver", probe.CodeBadAnswer, "certificate is not valid before 2026-01-01"),
			},
			says: "from node3 to 192.0.2.250:6443 get an error (certificate is not valid before 2026-01-01)"},
		{name: "a firewall between zones parts half of the nodes from one of two DNS pods", nodes: 6,
			faults: []fault{lastHalf.fails("endpoint-1", timeout, ""), lastHalf.loses("dns-vip")},
			cause:  causes.DNSQueriesLost, says: "from node4, node5 and node6 to 10.244.2.53:53 time out"},
		{name: "dns 745: a node's DNS cache answers by UDP only", cached: true,
			faults: []fault{third.fails("dns-vip-tcp", probe.CodeHung, "")},
			cause:  causes.DNSCacheDown,
			says: "from node3 to 10.96.0.10:53 over TCP connect and then get no answer. 10.96.0.10 is on the local " +
				"link"},
		{name: "kubespray 9328: the DNS cache that programs ask fails to resolve", cached: true,
			asked: slices.Concat(twoPods, []probe.Service{
				{Name: "resolv.conf-169.254.20.10-udp", Kind: probe.ServiceDNSUDP, Address: "169.254.20.10:53"}}),
			faults: []fault{third.fails("resolv", probe.CodeBadAnswer, "servfail")},
			cause:  causes.DNSServerError,
			says:   "from node3 to 169.254.20.10:53 get an error (SERVFAIL)"},
	} {
		c.run(t)
	}
}

// ipvsHoldsBalancer is what a Service does whose external address is that of a balancer outside.
func ipvsHoldsBalancer(at place, s *evidence.Snapshot) {
	if hosts(at) {
		s.Links = append(s.Links, evidence.Link{Name: "kube-ipvs0", Kind: "dummy", MTU: 1500, Addrs: []netip.Prefix{
			netip.MustParsePrefix("10.96.0.10/32"), netip.MustParsePrefix("192.0.2.250/32")}})
	}
}

// dockerOn gives nodes Docker's bridge with its usual network.
func dockerOn(is who) func(at place, s *evidence.Snapshot) {
	return func(at place, s *evidence.Snapshot) {
		if hosts(at) && is(at) {
			s.Links = append(s.Links, evidence.Link{Name: "docker0", Kind: "bridge", Up: true, MTU: 1500,
				Addrs: []netip.Prefix{netip.MustParsePrefix("172.17.0.1/16")}})
		}
	}
}

// TestEachNodeIsJudgedByItsOwnAnswers lets one way fail in one manner on the third node and in another on two more.
func TestEachNodeIsJudgedByItsOwnAnswers(t *testing.T) {
	t.Parallel()
	lastTwo, third := who(func(at place) bool { return at.node > 4 }), who(thirdNode)
	configured := slices.Concat(twoPods, []probe.Service{
		{Name: "resolv.conf-169.254.20.10-udp", Kind: probe.ServiceDNSUDP, Address: "169.254.20.10:53"}})
	for _, c := range []struct {
		way         string
		one, others probe.Code
		says        string // of the third node
	}{
		{"resolv", probe.CodeTimeout, probe.CodeBadAnswer, "The DNS cache does not answer on node3"},
		{"resolv", probe.CodeBadAnswer, probe.CodeTimeout, "The DNS cache answers with errors on node3"},
		{"dns-vip", probe.CodeTimeout, probe.CodeBadAnswer, "The DNS cache does not answer on node3"},
		{"dns-vip", probe.CodeBadAnswer, probe.CodeTimeout, "The DNS cache answers with errors on node3"},
	} {
		w := newWorld(t, 7, nil)
		w.services, w.evidence, w.asked = true, true, configured
		w.faults = []fault{{evidence: holdsDNSAddress}}
		w.start()
		w.inject(third.fails(c.way, c.one, "servfail"), lastTwo.fails(c.way, c.others, "servfail"),
			fault{evidence: holdsDNSAddress})
		found := ofServices(w.run(50 * time.Second))
		if !slices.ContainsFunc(found, func(f Finding) bool { return strings.HasPrefix(f.Summary, c.says) }) {
			t.Errorf("%s, %s: want %q, got", c.way, c.one, c.says)
			for _, f := range found {
				t.Log(f.Summary)
			}
		}
	}
}
