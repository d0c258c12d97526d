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

// scene is a fault of services in a cluster, and what an operator is to read of it.
type scene struct {
	name  string
	nodes int             // 5 when 0
	zones int             // 1 when 0
	asked []probe.Service // twoPods when nil
	// cached says that every node has a DNS cache that holds the DNS address itself.
	cached bool
	faults []fault
	cause  causes.Cause
	// says is a part of each finding about services, of which at least one must be open at the end; "" for none.
	says string
}

func (c *scene) play(t *testing.T) {
	w := newWorld(t, max(c.nodes, 1), nil)
	if c.nodes == 0 {
		w = newWorld(t, 5, nil)
	}
	w.services, w.evidence, w.asked, w.zones = true, true, c.asked, max(c.zones, 1)
	if c.asked == nil {
		w.asked = twoPods
	}
	faults := c.faults
	if c.cached {
		faults = append(slices.Clone(faults), fault{evidence: holdsDNSAddress})
		w.faults = []fault{{evidence: holdsDNSAddress}}
	}
	w.start()
	w.inject(faults...)
	run := w.run
	if c.says != "" && len(c.faults) == 1 { // otherwise the first finding may not be the one that matters
		run = w.settle
	}
	open := ofServices(run(50 * time.Second))
	if len(open) == 0 && c.says != "" {
		t.Errorf("nothing is said, want %q", c.says)
	}
	for _, f := range w.seen {
		if len(ofServices([]Finding{f})) > 0 && (len(strings.Fields(f.Title)) > 12 || f.Check == "") {
			t.Errorf("want a title of 12 words at most and a check, got %q and %q", f.Title, f.Check)
		}
		if len(ofServices([]Finding{f})) > 0 &&
			(f.Cause != c.cause || c.says == "" || !strings.Contains(f.Summary, c.says)) {
			t.Errorf("want %q for %q, got %s/%s:\n%s", c.says, c.cause, f.Kind, f.Cause, f.Summary)
		}
	}
}

func ofServices(found []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(found), func(f Finding) bool {
		return f.Kind != causes.DNSFailing && f.Kind != causes.ServiceBroken && f.Kind != causes.ServerUnreachable
	})
}

func holdsDNSAddress(at place, s *evidence.Snapshot) {
	if at.network == mesh.Host {
		s.Links = append(s.Links, evidence.Link{Name: "nodelocaldns", Kind: "dummy", Up: true, LowerUp: true, MTU: 1500,
			Addrs: []netip.Prefix{netip.MustParsePrefix("169.254.20.10/32"), netip.MustParsePrefix("10.96.0.10/32")}})
	}
}

// dnsAt are the two ways to a DNS server.
func dnsAt(name, address string) []probe.Service {
	return []probe.Service{
		{Name: name + "-udp", Kind: probe.ServiceDNSUDP, Address: address},
		{Name: name + "-tcp", Kind: probe.ServiceDNSTCP, Address: address},
	}
}

func tcpAt(name, address string) []probe.Service {
	return []probe.Service{{Name: name, Kind: probe.ServiceTCP, Address: address}}
}

func serverAt(name, address string) []probe.Service {
	return []probe.Service{{Name: name, Kind: probe.ServiceHTTP, Address: "http://" + address + "/api/v1/ping"}}
}

var (
	dnsVIP  = dnsAt("dns-vip", "10.96.0.10:53")
	onePod  = slices.Concat(dnsVIP, dnsAt("dns-endpoint", "10.244.2.53:53"), theServer)
	twoPods = slices.Concat(dnsVIP, dnsAt("dns-endpoint-1", "10.244.2.53:53"),
		dnsAt("dns-endpoint-2", "10.244.4.53:53"), theServer)
	theServer = slices.Concat(serverAt("server-vip", "10.96.0.81:8081"),
		serverAt("server-endpoint", "10.244.1.10:8081"))
	theRegistry = slices.Concat(twoPods, tcpAt("registry", "198.51.100.7:443"))
	// upstream has the Service by which a node's DNS cache asks the DNS pods.
	upstream = slices.Concat(dnsAt("dns-vip-1", "10.96.0.10:53"), dnsAt("dns-vip-2", "10.96.7.7:53"),
		dnsAt("dns-endpoint", "10.244.2.53:53"), theServer)
)

// who chooses agents.
type who func(at place) bool

func everybody(place) bool    { return true }
func hosts(at place) bool     { return at.network == mesh.Host }
func pods(at place) bool      { return at.network == mesh.Pod }
func thirdNode(at place) bool { return at.node == 2 }

// fails makes the ways whose names contain one of some parts fail for the chosen agents.
func (is who) fails(parts string, code probe.Code, detail string) fault {
	f := brokenService(parts, -1, code, detail)
	return fault{service: func(at place, s *probe.Service) {
		if is(at) {
			f.service(at, s)
		}
	}}
}

// loses makes half of the requests by the ways with a name fail.
func (is who) loses(part string) fault {
	return fault{service: func(at place, s *probe.Service) {
		if is(at) && strings.Contains(s.Name, part) {
			s.State, s.Code, s.Age, s.Loss = probe.Degraded, probe.CodeLoss, 5*time.Second, probe.LossOf(10, 20)
		}
	}}
}

func (c *scene) run(t *testing.T) { t.Run(c.name, c.play) }

// What lets most packets pass is no excuse for a service that refuses or is silent.
func TestAMildFaultOfTheNetworkHidesNoOutage(t *testing.T) {
	t.Parallel()
	between := func(e effect) fault {
		return fault{path: func(from, to place) (effect, bool) {
			return e, from.node != to.node && kindIs(from, to, pp, hp)
		}}
	}
	for name, mild := range map[string]fault{
		"big packets are lost": between(effect{fails: onlyBig, size: 1400}),
		"TCP is blocked":       between(effect{fails: onlyTCP}),
		"the network is slow":  between(effect{slow: 80 * time.Millisecond}),
	} {
		(&scene{name: name + ", and DNS refuses",
			faults: []fault{mild, who(everybody).fails("dns", probe.CodeRefused, "connection refused")},
			cause:  causes.DNSServerDown, says: "DNS is probably down"}).run(t)
		(&scene{name: name + ", and DNS is silent",
			faults: []fault{mild, who(everybody).fails("dns", probe.CodeTimeout, "")},
			says:   "Requests to DNS fail from all nodes"}).run(t)
	}
}

func TestAServiceThatFailsFromSomeNodes(t *testing.T) {
	t.Parallel()
	shop := slices.Concat(twoPods, tcpAt("shop-vip", "10.96.5.5:80"), tcpAt("shop-endpoint", "10.244.3.8:80"))
	balanced := slices.Concat(twoPods, tcpAt("apiserver", "192.0.2.250:6443"))
	firstOfThree := who(func(at place) bool { return at.node%3 == 0 })
	timeout, refused := probe.CodeTimeout, probe.CodeRefused
	for _, c := range []scene{
		{name: "a target without a Service", asked: theRegistry,
			faults: []fault{who(thirdNode).fails("registry", timeout, "")},
			says:   "from node3 to 198.51.100.7:443 time out. Requests from 4 other nodes succeed."},
		{name: "a Service and its pod", asked: shop, faults: []fault{who(thirdNode).fails("shop", timeout, "")},
			says: "from node3 to 10.244.3.8:80 and 10.96.5.5:80 time out"},
		{name: "one server of three, by the source's address", nodes: 9, asked: balanced,
			faults: []fault{firstOfThree.fails("apiserver", refused, "")},
			says:   "from node1, node4 and node7 to 192.0.2.250:6443 are refused"},
		{name: "all, in no pattern, of three nodes", nodes: 3, asked: theRegistry, faults: []fault{
			who(func(at place) bool { return at.node+int(at.network) != 1 }).fails("registry", timeout, "")},
			says: "and from node2 and node3 (host network) to 198.51.100.7:443 time out. Likely"},
		{name: "the Service address by UDP", asked: onePod,
			faults: []fault{who(thirdNode).fails("dns-vip-udp", timeout, "")},
			says:   "from node3 to 10.96.0.10:53 over UDP time out"},
		{name: "a Service that leads half of the requests astray", faults: []fault{
			who(func(at place) bool { return thirdNode(at) && hosts(at) }).fails("server-vip", timeout, ""),
			who(func(at place) bool { return thirdNode(at) && pods(at) }).loses("server-vip")},
			cause: causes.EndpointGone, says: "of the requests from node3 to http://10.96.0.81:8081 fail"},
	} {
		c.run(t)
	}
}

// A NetworkPolicy concerns pods alone, masquerading the node's own packets alone.
func TestAServiceThatOnlyPodsOrOnlyHostsReach(t *testing.T) {
	t.Parallel()
	and := func(a, b who) who { return func(at place) bool { return a(at) && b(at) } }
	firstTwo := who(func(at place) bool { return at.node < 2 })
	timeout := probe.CodeTimeout
	for _, c := range []scene{
		{name: "DNS admits pods only", faults: []fault{who(hosts).fails("dns", timeout, "")},
			says: "Requests to DNS fail from all nodes (host network)"},
		{name: "DNS admits pods only, three nodes", nodes: 3, faults: []fault{who(hosts).fails("dns", timeout, "")},
			says: "Requests from pods on all nodes succeed. Likely causes include a firewall rule on these nodes, a " +
				"NetworkPolicy"},
		{name: "pods may not ask DNS", faults: []fault{who(pods).fails("dns", timeout, "")},
			says: "Requests to DNS fail from pods on all nodes"},
		{name: "pods may not ask the registry", asked: theRegistry,
			faults: []fault{who(pods).fails("registry", timeout, "")},
			says:   "Requests to registry fail from pods on all nodes"},
		{name: "pods of two nodes", nodes: 10, faults: []fault{and(pods, firstTwo).fails("dns", timeout, "")},
			says: "from pods on node1 and node2 to 10.244.2.53:53, 10.244.4.53:53 and 10.96.0.10:53 time out. " +
				"Requests from node1 and node2 (host network) succeed"},
		{name: "one node itself", faults: []fault{and(hosts, thirdNode).fails("dns", timeout, "")},
			says: "Requests to DNS fail from node3 (host network)"},
		{name: "Service addresses from one node itself",
			faults: []fault{and(hosts, thirdNode).fails("vip", timeout, "")},
			says: "as do those from pods on node3 and from 4 other nodes. Likely causes include missing " +
				"masquerading (kube-proxy's cluster CIDR), a missing or wrong route"},
		{name: "Service addresses from all nodes themselves", faults: []fault{who(hosts).fails("vip", timeout, "")},
			says: "ClusterIP requests to DNS and server fail from all nodes (host network)"},
		{name: "all Service addresses from the pods of a node",
			faults: []fault{and(pods, thirdNode).fails("vip", timeout, "")},
			says:   "ClusterIP requests to DNS and server fail from pods on node3"},
		{name: "Service addresses from all pods", faults: []fault{who(pods).fails("vip", timeout, "")},
			says: "ClusterIP requests to DNS and server fail from pods on all nodes"},
		{name: "Service addresses from the pods of a node",
			faults: []fault{and(pods, thirdNode).fails("server-vip", timeout, "")},
			says: "from pods on node3 to http://10.96.0.81:8081 time out. Requests to http://10.244.1.10:8081 " +
				"succeed, as do those from node3 (host network)"},
	} {
		c.run(t)
	}
}

func TestAServiceThatAnswersAtSomeOfItsAddresses(t *testing.T) {
	t.Parallel()
	apiServers := slices.Concat(twoPods, tcpAt("apiserver-vip", "10.96.0.1:443"),
		tcpAt("apiserver-endpoint-1", "192.0.2.1:6443"),
		tcpAt("apiserver-endpoint-2", "192.0.2.2:6443"), tcpAt("apiserver-endpoint-3", "192.0.2.3:6443"))
	twoServers := slices.Concat(dnsVIP, serverAt("server-vip", "10.96.0.81:8081"),
		serverAt("server-endpoint-1", "10.244.1.10:8081"),
		serverAt("server-endpoint-2", "10.244.3.10:8081"))
	dual := slices.Concat(dnsAt("dns-vip-1", "10.96.0.10:53"), dnsAt("dns-vip-2", "[fd00:96::a]:53"),
		dnsAt("dns-endpoint", "10.244.2.53:53"))
	all, some := who(everybody), who(func(at place) bool { return (at.node+int(at.network))%2 == 0 })
	timeout, refused := probe.CodeTimeout, probe.CodeRefused
	const onePodDead = "An endpoint of DNS is unreachable. Requests from all nodes to 10.244.4.53:53 "
	for _, c := range []scene{
		{name: "one of two DNS pods hangs", faults: []fault{all.fails("endpoint-2", timeout, ""), all.loses("dns-vip")},
			says: onePodDead},
		{name: "no more requests are led to it", faults: []fault{all.fails("endpoint-2", refused, "")},
			says: onePodDead},
		{name: "three nodes", nodes: 3, faults: []fault{all.fails("endpoint-2", timeout, "")}, says: onePodDead},
		{name: "twelve nodes", nodes: 12, faults: []fault{all.fails("endpoint-2", timeout, "")}, says: onePodDead},
		{name: "one of three API servers", asked: apiServers,
			faults: []fault{all.fails("apiserver-endpoint-2", refused, ""), all.loses("apiserver-vip")},
			says: "to 192.0.2.2:6443 are refused. About 50 % of the requests from all nodes to 10.96.0.1:443 fail. " +
				"Requests to 192.0.2.1:6443 and 192.0.2.3:6443 succeed."},
		{name: "each client is led to the same pod", asked: twoServers,
			faults: []fault{all.fails("server-endpoint-2", timeout, ""), some.fails("server-vip", timeout, "")},
			says: "An endpoint of server is unreachable. Requests from all nodes to http://10.244.3.10:8081 time " +
				"out."},
		{name: "the pod alone", faults: []fault{all.fails("server-endpoint", timeout, "")},
			says: "to http://10.244.1.10:8081 time out. Requests to http://10.96.0.81:8081 succeed."},
		{name: "the Service address by TCP", faults: []fault{all.fails("dns-vip-tcp", refused, "")},
			says: "to 10.96.0.10:53 over TCP are refused. Requests to 10.244.2.53:53, 10.244.4.53:53 and " +
				"10.96.0.10:53 over UDP succeed."},
		{name: "the Service address of one family", asked: dual, faults: []fault{all.fails("dns-vip-2", timeout, "")},
			says: "to [fd00:96::a]:53 time out. Requests to 10.244.2.53:53 and 10.96.0.10:53 succeed."},
	} {
		c.run(t)
	}
}

// Old targets are probed until agents hear of the new ones.
func TestAnEndpointThatIsReplacedIsNoFinding(t *testing.T) {
	t.Parallel()
	replaced := who(everybody).fails("endpoint-2", probe.CodeTimeout, "")
	w := newWorld(t, 5, nil)
	w.services, w.asked = true, twoPods
	w.start()
	w.inject(replaced)
	w.run(10 * time.Second)
	w.heal()
	w.run(10 * time.Second)
	w.onlyEver()
}

func TestAServiceThatAnswersSomeNodesOnly(t *testing.T) {
	t.Parallel()
	but := func(is who) who { return func(at place) bool { return !is(at) } }
	ownHost := who(func(at place) bool { return at == place{0, mesh.Host} })
	secondNode := who(func(at place) bool { return at.node == 1 })
	for _, c := range []scene{
		{name: "the server admits its own node", faults: []fault{but(ownHost).fails("server", probe.CodeTimeout, "")},
			says: "Requests from node1 (host network) succeed."},
		{name: "DNS admits its own node", asked: onePod,
			faults: []fault{but(secondNode).fails("dns", probe.CodeTimeout, "")},
			says:   "Requests from node2 succeed."},
		{name: "a proxy answers for the server",
			faults: []fault{who(everybody).fails("server", probe.CodeBadAnswer, "status 503")},
			cause:  causes.ServiceError, says: "get an error (status 503)"},
	} {
		c.run(t)
	}
}

func TestAClusterOfOneNodeHasNoOtherNodes(t *testing.T) {
	t.Parallel()
	(&scene{name: "DNS refuses", nodes: 1,
		faults: []fault{who(everybody).fails("dns", probe.CodeRefused, "connection refused")},
		cause:  causes.DNSServerDown, says: "DNS is probably down"}).run(t)
	(&scene{name: "the registry is silent", nodes: 1, asked: theRegistry,
		faults: []fault{who(everybody).fails("registry", probe.CodeTimeout, "")},
		says:   "Requests from node1 to 198.51.100.7:443 time out. Likely"}).run(t)
}

// A node that holds the DNS address itself asks its own cache there, which asks the DNS pods by another Service.
func TestDNSCachesOfNodes(t *testing.T) {
	t.Parallel()
	all, third := who(everybody), who(thirdNode)
	timeout, refused := probe.CodeTimeout, probe.CodeRefused
	proxyGone := []fault{third.fails("dns-vip-2 server-vip", timeout, "")}
	for _, c := range []scene{
		{name: "one is dead", faults: []fault{third.fails("dns-vip", refused, "")},
			cause: causes.DNSCacheDown,
			says:  "The DNS cache does not answer on node3."},
		{name: "one is dead, and has an upstream", asked: upstream,
			faults: []fault{third.fails("dns-vip-1", refused, "")},
			cause:  causes.DNSCacheDown,
			says:   "from node3 to 10.96.0.10:53 are refused. 10.96.0.10 is on the local link nodelocaldns"},
		{name: "one answers with an error", faults: []fault{third.fails("dns-vip", probe.CodeBadAnswer, "servfail")},
			cause: causes.DNSServerError, says: "from node3 to 10.96.0.10:53 get an error (SERVFAIL)"},
		{name: "all are dead", faults: []fault{all.fails("dns-vip", refused, "")},
			cause: causes.DNSCacheDown, says: "The DNS cache does not answer on all nodes"},
		{name: "all are dead, and have an upstream", asked: upstream,
			faults: []fault{all.fails("dns-vip-1", refused, "")},
			cause:  causes.DNSCacheDown,
			says:   "from all nodes to 10.96.0.10:53 are refused. 10.96.0.10 is on the local link"},
		{name: "all answer with an error", faults: []fault{all.fails("dns-vip", probe.CodeBadAnswer, "servfail")},
			cause: causes.DNSServerError, says: "from all nodes to 10.96.0.10:53 get an error (SERVFAIL)"},
		{name: "the rules of a node are gone, and its cache lives", asked: upstream, faults: proxyGone,
			cause: causes.ServiceRulesMissing, says: "Service rules are probably missing or stale on node3"},
		{name: "the rules of a node are gone, and its cache has no upstream", asked: upstream,
			faults: append(proxyGone, third.fails("dns-vip-1", probe.CodeBadAnswer, "servfail")),
			cause:  causes.ServiceRulesMissing, says: "Service rules are probably missing or stale on node3"},
	} {
		c.cached = true
		c.run(t)
	}
}

// Agents notice that the caches are dead one after the other, and each reads its node soon after it has noticed.
func TestDNSCachesThatDieAreNotLaidOnTheRules(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 5, nil)
	w.evidence, w.services, w.asked = true, true, twoPods
	w.faults = []fault{{evidence: holdsDNSAddress}}
	w.start()
	since := func(at place) time.Duration {
		return w.now.Sub(w.since) - detect - time.Duration(at.node)*2*time.Second
	}
	w.tells = func(at place) bool {
		return slices.Contains([]time.Duration{time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second},
			since(at))
	}
	w.inject(fault{evidence: holdsDNSAddress, service: func(at place, s *probe.Service) {
		if age := since(at); age >= 0 && strings.Contains(s.Name, "dns-vip") {
			fails(s, probe.CodeRefused, "connection refused")
			s.Age = age
		}
	}})
	w.run(time.Minute)
	for _, f := range w.seen {
		if f.Cause != causes.DNSCacheDown {
			t.Errorf("%s: %s", f.Cause, f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing is said")
	}
}

// The pods of a node notice later than the node itself that its cache is dead, and nobody reads the node anew for that.
func TestADNSCacheStaysTheCauseWhenOthersNotice(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 5, nil)
	w.evidence, w.services, w.nameserver = true, true, true
	w.faults = []fault{{evidence: holdsDNSAddress}}
	w.start()
	since := func(at place) time.Duration {
		return w.now.Sub(w.since) - detect - time.Duration(1-at.network)*16*time.Second
	}
	w.tells = func(at place) bool {
		return slices.Contains([]time.Duration{time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second},
			since(at))
	}
	w.inject(fault{evidence: holdsDNSAddress, service: func(at place, s *probe.Service) {
		if age := since(at); age >= 0 && at.node == 2 && strings.Contains(s.Name, "resolv") {
			fails(s, probe.CodeRefused, "connection refused")
			s.Age = age
		}
	}})
	w.run(time.Minute)
	for _, f := range w.seen {
		if f.Cause != causes.DNSCacheDown {
			t.Errorf("%s: %s", f.Cause, f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing is said")
	}
}
