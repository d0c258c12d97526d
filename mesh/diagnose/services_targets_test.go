package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// apiAt are the two ways to an address of the API server.
func apiAt(way, address string) []probe.Service {
	return append(tcpAt("apiserver-"+way, address),
		probe.Service{Name: "apiserver-tls-" + way, Kind: probe.ServiceTLS, Address: address})
}

var (
	theAPIServer = slices.Concat(onePod, apiAt("vip", "10.96.0.1:443"), apiAt("endpoint", "203.0.113.1:6443"))
	// outside are two targets that the operator named.
	outside = slices.Concat(onePod, tcpAt("registry", "198.51.100.7:443"), tcpAt("login", "198.51.100.9:443"))
)

func TestTheAPIServerIsOneMatter(t *testing.T) {
	threeServers := slices.Concat(onePod, apiAt("vip", "10.96.0.1:443"), apiAt("endpoint-1", "203.0.113.1:6443"),
		apiAt("endpoint-2", "203.0.113.2:6443"), apiAt("endpoint-3", "203.0.113.3:6443"))
	all, third := who(everybody), who(thirdNode)
	timeout, refused := probe.CodeTimeout, probe.CodeRefused
	for _, c := range []scene{
		{name: "it does not run", asked: theAPIServer,
			faults: []fault{all.fails("apiserver", refused, "connection refused")},
			cause:  causes.ServiceDown, says: "from all nodes to 10.96.0.1:443 and 203.0.113.1:6443 are refused"},
		{name: "it is cut off", asked: theAPIServer, faults: []fault{all.fails("apiserver", timeout, "")},
			says: "from all nodes to 10.96.0.1:443 and 203.0.113.1:6443 time out"},
		{name: "it is back, and handshakes are still to come", asked: theAPIServer,
			faults: []fault{all.fails("tls", refused, "connection refused")}},
		{name: "one of three does not run", asked: threeServers,
			faults: []fault{all.fails("endpoint-2", refused, ""), all.loses("apiserver-vip")},
			says: "to 203.0.113.2:6443 are refused. About 50 % of the requests from all nodes to 10.96.0.1:443 " +
				"fail. Requests to 203.0.113.1:6443 and 203.0.113.3:6443 succeed."},
		{name: "its Service address is dead on a node", asked: theAPIServer,
			faults: []fault{
				third.fails("apiserver-vip apiserver-tls-vip", probe.CodeNetUnreachable, "network is unreachable"),
			},
			cause: causes.ServiceRulesMissing,
			says:  "from node3 to 10.96.0.1:443 fail (network is unreachable)"},
		{name: "a node is cut off from it", asked: theAPIServer, faults: []fault{third.fails("apiserver", timeout, "")},
			says: "from node3 to 10.96.0.1:443 and 203.0.113.1:6443 time out"},
		{name: "it hangs", asked: theAPIServer,
			faults: []fault{all.fails("tls", probe.CodeHung, "connected, then no answer")},
			says:   "apiserver-tls accepts connections and does not answer"},
		{name: "its certificate has expired", asked: theAPIServer,
			faults: []fault{all.fails("tls", probe.CodeBadAnswer, "certificate expired at noon")},
			cause:  causes.ServiceError,
			says:   "203.0.113.1:6443 get an error (certificate expired at noon)"},
	} {
		c.run(t)
	}
}

// An API server may have the address next to that of a node, and yet run elsewhere.
func TestANodeThatIsDownDoesNotExcuseItsNeighbour(t *testing.T) {
	const down = 7 // 192.0.2.8
	w := newWorld(t, 8, nil)
	w.services, w.asked = true, slices.Concat(onePod, tcpAt("apiserver-endpoint", "192.0.2.9:6443"))
	w.start()
	dead := fault{
		path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, down) },
		silent: func(at place) bool { return at.node == down },
	}
	w.inject(dead)
	w.run(40 * time.Second)
	w.inject(dead, who(everybody).fails("apiserver", probe.CodeRefused, "connection refused"))
	if found := ofServices(w.run(20 * time.Second)); len(found) != 1 || found[0].Cause != causes.ServiceDown {
		t.Errorf("found %+v", found)
	}
}

func TestAServiceThatFailsFromWholeZones(t *testing.T) {
	from := func(first int) who { return func(at place) bool { return at.node >= first } }
	podsFrom := func(first int) who { return func(at place) bool { return at.node >= first && pods(at) } }
	timeout := probe.CodeTimeout
	for _, c := range []scene{
		{name: "one of two", nodes: 8, zones: 2, asked: theRegistry,
			faults: []fault{from(4).fails("registry", timeout, "")},
			says:   "from zone zone1 to 198.51.100.7:443 time out. Requests from 4 other nodes succeed."},
		{name: "two of three", nodes: 9, zones: 3, asked: theRegistry,
			faults: []fault{from(3).fails("registry", timeout, "")},
			says:   "Requests from zones zone1 and zone2 to"},
		{name: "the pods of one", nodes: 8, zones: 2, asked: theRegistry,
			faults: []fault{podsFrom(4).fails("registry", timeout, "")},
			says: "from pods in zone zone1 to 198.51.100.7:443 time out. Requests from zone zone1 (host network) " +
				"succeed"},
		{name: "DNS", nodes: 8, zones: 2, faults: []fault{from(4).fails("dns", timeout, "")},
			says: "Requests to DNS fail from zone zone1."},
		{name: "a part of one", nodes: 8, zones: 2, asked: theRegistry,
			faults: []fault{from(5).fails("registry", timeout, "")},
			says:   "Requests from node6, node7 and node8 to"},
		{name: "one and a part", nodes: 9, zones: 3, asked: theRegistry,
			faults: []fault{from(5).fails("registry", timeout, "")},
			says:   "Requests from node6, node7, node8 and node9 to"},
		{name: "all", nodes: 8, zones: 2, asked: theRegistry, faults: []fault{from(0).fails("registry", timeout, "")},
			says: "Requests to registry fail from all nodes."},
	} {
		c.run(t)
	}
}

// Several targets do not fall silent for the same agents by chance.
func TestTheWayOutIsToldFromTheTargets(t *testing.T) {
	all, third, podsOfThird := who(everybody), who(thirdNode), who(func(at place) bool {
		return at == place{2, mesh.Pod}
	})
	timeout := probe.CodeTimeout
	for _, c := range []scene{
		{name: "from the pods of a node", asked: outside,
			faults: []fault{podsOfThird.fails("registry login", timeout, "")},
			says: "from pods on node3 to 198.51.100.7:443 and 198.51.100.9:443 time out. Requests from node3 (host " +
				"network) succeed"},
		{name: "from all pods", asked: outside, faults: []fault{who(pods).fails("registry login", timeout, "")},
			says: "login and registry fail from pods on all nodes"},
		{name: "from a node", asked: outside, faults: []fault{third.fails("registry login", timeout, "")},
			says: "login and registry fail from node3."},
		{name: "from everywhere", asked: outside, faults: []fault{all.fails("registry login", timeout, "")},
			says: "from all nodes to 198.51.100.7:443 and 198.51.100.9:443 time out. Likely causes include a fault " +
				"of the gateway"},
		{name: "one of them", asked: outside, faults: []fault{all.fails("registry", timeout, "")},
			says: "from all nodes to 198.51.100.7:443 time out. Likely causes include a dead"},
		{name: "whose names are not resolved", asked: outside,
			faults: []fault{all.fails("registry login", probe.CodeLookup, "no such host")},
			says:   "The name of login and registry is not resolved"},
		{name: "whose names one node does not resolve", asked: outside,
			faults: []fault{third.fails("registry login", probe.CodeLookup, "no such host")},
			says:   "Likely causes include a failing upstream DNS server and another resolver configuration on node3."},
		{name: "whose name the pods of one node do not resolve in time", asked: outside,
			faults: []fault{podsOfThird.fails("registry", probe.CodeLookup, "i/o timeout")},
			says:   "The name of registry is not resolved for pods on node3."},
		{name: "whose name pods do not resolve, unlike the host with the same resolv.conf", asked: outside,
			faults: []fault{podsOfThird.fails("registry", probe.CodeLookup, "no such host")},
			says:   "Likely causes include a NetworkPolicy and a failing upstream DNS server."},
		{name: "whose names nobody resolves, since DNS is dead", asked: outside, faults: []fault{
			all.fails("dns", probe.CodeRefused, ""), all.fails("registry login", probe.CodeLookup, "i/o timeout")},
			cause: causes.DNSServerDown, says: "DNS is probably down"},
		{name: "whose names a node does not resolve, since DNS is blocked there", asked: outside, faults: []fault{
			third.fails("dns", timeout, ""), third.fails("registry login", probe.CodeLookup, "i/o timeout")},
			says: "Requests to DNS fail from node3."},
		{name: "both refuse", asked: outside,
			faults: []fault{all.fails("registry login", probe.CodeRefused, "connection refused")},
			cause:  causes.ServiceDown, says: "is probably down: connections are refused"},
	} {
		c.run(t)
	}
}

// ofOthers are services that -outside names.
var ofOthers = slices.Concat(onePod, tcpAt("outside-registry", "198.51.100.7:443"),
	[]probe.Service{{Name: "outside-dns", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}})

func TestNamesOfOthersAreToldFromTheClustersOwn(t *testing.T) {
	all, third := who(everybody), who(thirdNode)
	lookup, timeout := probe.CodeLookup, probe.CodeTimeout
	for _, c := range []scene{
		{name: "nobody resolves them", asked: ofOthers, faults: []fault{
			all.fails("outside-dns", probe.CodeBadAnswer, "servfail"), all.fails("outside-registry", lookup, "")},
			cause: causes.DNSForwardingFails,
			says:  "DNS resolves cluster names but not external ones"},
		{name: "they are not answered in time", asked: ofOthers, faults: []fault{all.fails("outside-dns", timeout, "")},
			cause: causes.DNSForwardingFails,
			says:  "DNS resolves cluster names but not external ones"},
		{name: "DNS does not run", asked: ofOthers, faults: []fault{
			all.fails("dns", probe.CodeRefused, ""), all.fails("outside-registry", lookup, "")},
			cause: causes.DNSServerDown, says: "DNS is probably down"},
		{name: "another server does not resolve them",
			faults: []fault{all.fails("outside-dns", probe.CodeBadAnswer, "servfail")},
			asked: append(slices.Clone(onePod),
				probe.Service{Name: "outside-dns", Kind: probe.ServiceDNSUDP, Address: "192.0.2.53:53"}),
			cause: causes.ServiceError,
			says:  "to 192.0.2.53:53 get an error (SERVFAIL)"},
		{name: "a node has no way out", asked: ofOthers, faults: []fault{third.fails("outside-registry", timeout, "")},
			says: "Requests to outside-registry fail from node3."},
	} {
		c.run(t)
	}
}

// Others are asked so seldom that half a minute passes until all have noticed: what the first ones find is no picture.
func TestAFailureOfOthersIsSaidOnceAllHaveAsked(t *testing.T) {
	w := newWorld(t, 8, nil)
	w.services, w.asked = true, ofOthers
	w.start()
	for noticed := range 8 {
		until := who(func(at place) bool { return at.node <= noticed })
		w.inject(until.fails("outside-registry", probe.CodeTimeout, ""))
		w.run(4 * time.Second)
	}
	w.run(40 * time.Second)
	for _, f := range w.seen {
		if !strings.Contains(f.Summary, "Requests to outside-registry fail from all nodes") {
			t.Errorf("found %s", f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("nothing is said")
	}
}

// A target that is asked every half minute must not hold up the finding of one that fails alike.
func TestServices_SeldomAskedTargetJoinsAFindingWithoutAPause(t *testing.T) {
	for _, delay := range []time.Duration{0, 20 * time.Second} {
		w := newWorld(t, 5, nil)
		w.services, w.asked = true, slices.Concat(ofOthers, tcpAt("shop", "198.51.100.9:443"))
		w.start()
		w.inject(who(everybody).fails("shop", probe.CodeLookup, "no such host"))
		w.run(delay)
		w.inject(who(everybody).fails("shop outside-registry", probe.CodeLookup, "no such host"))
		if open := w.run(12 * time.Second); len(open) != 1 {
			t.Errorf("delay %v: %d findings", delay, len(open))
		}
		for range 60 {
			for _, f := range w.run(time.Second) {
				if !f.LastObserved.IsZero() || f.Title != "The name of outside-registry and shop is not resolved" {
					t.Fatalf("delay %v: found %s", delay, f.Summary)
				}
			}
		}
	}
}

// Agents query a time server half a minute apart, so the first failures do not show where it fails.
func TestServices_NTPFindingWaitsForAllAgents(t *testing.T) {
	w := newWorld(t, 8, nil)
	w.services = true
	w.asked = append(slices.Clone(onePod),
		probe.Service{Name: "time", Kind: probe.ServiceNTP, Address: "192.0.2.1:123"})
	w.start()
	for noticed := range 8 {
		until := who(func(at place) bool { return at.node <= noticed })
		w.inject(until.fails("time", probe.CodeTimeout, ""))
		w.run(4 * time.Second)
	}
	w.run(40 * time.Second)
	for _, f := range w.seen {
		if !strings.Contains(f.Summary, "Requests to time fail from all nodes") {
			t.Errorf("found %s", f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("no finding")
	}
}

// Beside a stray loss, the first agent that notices an outage looks like one that loses requests. Where the others ask
// only every half minute, it stays alone for as long.
func TestServices_FirstAgentInAnOutageIsNotCalledLossy(t *testing.T) {
	first, unlucky := place{1, mesh.Pod}, place{0, mesh.Host}
	for _, target := range []probe.Service{
		{Name: "time", Kind: probe.ServiceNTP, Address: "192.0.2.1:123"},
		{Name: "outside-registry", Kind: probe.ServiceTCP, Address: "198.51.100.7:443"},
	} {
		t.Run(target.Name, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			w.services, w.asked = true, append(slices.Clone(onePod), target)
			w.start()
			w.inject(fault{service: func(at place, s *probe.Service) {
				switch {
				case s.Name != target.Name:
				case at == first:
					fails(s, probe.CodeTimeout, "")
					s.Loss = probe.LossOf(3, 6)
				case at == unlucky:
					s.Loss = probe.LossOf(1, 4)
				}
			}})
			if early := w.run(probe.OutsideInterval); len(early) > 0 {
				t.Errorf("found %s", early[0].Summary)
			}
			w.inject(who(everybody).fails(target.Name, probe.CodeTimeout, ""))
			w.run(time.Minute)
			for _, f := range w.seen {
				if f.Title != "Requests to "+target.Name+" fail from all nodes" {
					t.Errorf("found %s", f.Summary)
				}
			}
			if len(w.seen) == 0 {
				t.Error("no finding")
			}
		})
	}
}

func TestServices_LastingLossOfASeldomAskedTargetGetsOneFinding(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.services, w.asked = true, ofOthers
	w.start()
	w.inject(who(thirdNode).loses("outside-registry"))
	if open := w.run(5 * time.Minute); len(open) == 0 {
		t.Error("no finding")
	}
	for _, f := range w.seen {
		if f.Title != "50 % of requests to outside-registry fail from node3" {
			t.Errorf("found %s", f.Summary)
		}
	}
}

// Agents notice an outage one after the other, and its repair too. The first and the last ones get no finding of their
// own.
func TestServices_CauseOutlastsAGradualRecovery(t *testing.T) {
	// These are the seconds of the interval at which the six agents ask.
	for _, turns := range [][]time.Duration{{2, 7, 28, 31, 3, 21}, {24, 13, 7, 5, 31, 28}} {
		w := newWorld(t, 3, nil)
		w.services, w.asked = true, ofOthers
		w.start()
		repaired := w.now.Add(time.Hour)
		hasFailed := who(func(at place) bool {
			first := w.since.Add(turns[at.node+3*int(at.network)] * time.Second)
			last := first.Add(w.now.Sub(first).Truncate(probe.OutsideInterval))
			return !w.now.Before(first) && last.Before(repaired)
		})
		w.inject(hasFailed.fails("outside-dns", probe.CodeBadAnswer, "servfail"))
		for len(w.seen) == 0 && w.now.Before(repaired) {
			w.run(time.Second)
		}
		w.run(2 * time.Second)
		repaired = w.now
		if open := w.run(time.Minute); len(open) > 0 || len(w.seen) == 0 {
			t.Errorf("turns %d: %d findings, of which %d stay open", turns, len(w.seen), len(open))
		}
		for _, f := range w.seen {
			if f.Cause != causes.DNSForwardingFails {
				t.Errorf("turns %d: found %s", turns, f.Summary)
			}
		}
	}
}

func TestATargetThatIsBackIsNoLongerNamed(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.services, w.asked = true, outside
	w.start()
	third := who(thirdNode)
	w.inject(third.fails("registry login", probe.CodeTimeout, ""))
	w.run(15 * time.Second)
	w.inject(third.fails("login", probe.CodeTimeout, ""))
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].ClosedAt != nil || found[0].Title != "Requests to login fail from node3" {
		t.Errorf("found %+v", found)
	}
}

func TestANodeWithoutLocalPortsIsNamed(t *testing.T) {
	third := who(func(at place) bool { return at == place{2, mesh.Host} })
	c := scene{name: "no local port is left", asked: theRegistry,
		faults: []fault{third.fails("registry", probe.CodeOther, probe.NoLocalPort)},
		cause:  causes.LocalPortsUsedUp, says: "All local ports are in use on node3"}
	c.run(t)
}

func TestMissingMasqueradingIsNamedWhereItShows(t *testing.T) {
	rules := func(but int) fault {
		return fault{evidence: func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host {
				s.Firewall = filterOf()
				s.Firewall.Chains = append(s.Firewall.Chains,
					evidence.Chain{Family: "ip", Table: "nat", Name: "KUBE-POSTROUTING", Rules: 3, NATs: 1})
				if at.node != but {
					s.Firewall.Chains = append(s.Firewall.Chains,
						evidence.Chain{Family: "ip", Table: "nat", Name: "FLANNEL-POSTRTG", Rules: 5, NATs: 2})
				}
			}
		}}
	}
	podsOfThird := who(func(at place) bool { return at == place{2, mesh.Pod} })
	for _, c := range []scene{
		{name: "on the node", asked: theRegistry,
			faults: []fault{rules(2), podsOfThird.fails("registry", probe.CodeTimeout, "")},
			cause:  causes.MasqueradeMissing,
			says:   "The masquerading rules that other nodes have are missing on node3"},
		{name: "on another node", asked: theRegistry,
			faults: []fault{rules(3), podsOfThird.fails("registry", probe.CodeTimeout, "")},
			says:   "Likely causes include"},
	} {
		c.run(t)
	}
}
