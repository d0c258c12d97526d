package diagnose

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

func fails(s *probe.Service, code probe.Code, detail string) {
	s.State, s.Code, s.Detail, s.RTT, s.Age = probe.Failing, code, detail, 0, 5*time.Second
}

// broken makes a fault of which targets fail, by a part of their name, and where: node -1 is everywhere.
func brokenService(parts string, node int, code probe.Code, detail string) fault {
	return fault{service: func(at place, s *probe.Service) {
		if node >= 0 && at.node != node {
			return
		}
		for part := range strings.FieldsSeq(parts) {
			if strings.Contains(s.Name, part) {
				fails(s, code, detail)
			}
		}
	}}
}

func TestServicesAreToldApartByPattern(t *testing.T) {
	slow := fault{service: func(_ place, s *probe.Service) {
		switch s.Kind {
		case probe.ServiceDNSUDP:
			s.State, s.Code, s.RTT, s.Detail = probe.Degraded, probe.CodeSlow, 3*time.Second, "answered after 3.0 s"
		case probe.ServiceDNSTCP:
			s.State, s.Code, s.RTT, s.Detail = probe.Degraded, probe.CodeSlow, 3*time.Second, "answered after 3.0 s"
		}
	}}
	onHostOnly := fault{service: func(at place, s *probe.Service) {
		if at == (place{2, mesh.Host}) && strings.Contains(s.Name, "vip") {
			fails(s, probe.CodeTimeout, "no answer in time")
		}
	}}
	for _, c := range []struct {
		name  string
		fault fault
		truth truth
	}{
		{"coredns dead", brokenService("dns", -1, probe.CodeRefused, "refused"),
			truth{kind: causes.DNSFailing, cause: causes.DNSServerDown}},
		{"coredns servfail", brokenService("dns", -1, probe.CodeBadAnswer, "servfail"),
			truth{kind: causes.DNSFailing, cause: causes.DNSServerError}},
		{"coredns slow", slow, truth{kind: causes.DNSFailing, cause: causes.DNSServerSlow}},
		{"udp 53 blocked on a node", brokenService("udp", 2, probe.CodeTimeout, ""),
			truth{kind: causes.DNSFailing, cause: causes.DNSUDPBlocked, nodes: []int{2}}},
		{"tcp 53 blocked on a node", brokenService("dns-vip-tcp dns-endpoint-tcp", 2, probe.CodeTimeout, ""),
			truth{kind: causes.DNSFailing, cause: causes.DNSTCPBlocked, nodes: []int{2}}},
		{"udp 53 blocked at the only DNS pod", brokenService("udp", -1, probe.CodeTimeout, ""),
			truth{kind: causes.DNSFailing, cause: causes.DNSUDPBlocked, nodes: []int{1}}},
		{"tcp 53 blocked at the only DNS pod", brokenService("dns-vip-tcp dns-endpoint-tcp", -1, probe.CodeTimeout, ""),
			truth{kind: causes.DNSFailing, cause: causes.DNSTCPBlocked, nodes: []int{1}}},
		{"one service address times out on a node", brokenService("server-vip", 2, probe.CodeTimeout, ""),
			truth{kind: causes.ServiceBroken, nodes: []int{2}}},
		{"one service address reaches a router", brokenService("server-vip", 2, probe.CodeNetUnreachable, ""),
			truth{kind: causes.ServiceBroken, cause: causes.ServiceRulesMissing, nodes: []int{2}}},
		{"service addresses dead for a host only", onHostOnly, truth{kind: causes.ServiceBroken, nodes: []int{2}}},
		{"no endpoints", brokenService("server-vip", -1, probe.CodeRefused, "refused"),
			truth{kind: causes.ServiceBroken, cause: causes.NoEndpoints}},
		{"rules missing everywhere", brokenService("vip", -1, probe.CodeTimeout, ""),
			truth{kind: causes.ServiceBroken, cause: causes.ServiceRulesMissing}},
		{"server down, reports by another server", brokenService("server", -1, probe.CodeTimeout, ""),
			truth{kind: causes.ServerUnreachable, cause: causes.ServerDown}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.services, w.evidence = true, true
			w.start()
			w.inject(c.fault)
			for _, wrong := range w.check(w.run(8*time.Second), c.truth) {
				t.Error(wrong)
			}
			w.heal()
			if found := w.run(6 * time.Second); len(found) > 0 {
				t.Errorf("still said: %s", found[0].Summary)
			}
		})
	}
}

func TestWhereDNSIsBlockedIsSaidOnlyWhenItIsShown(t *testing.T) {
	for _, c := range []struct {
		name            string
		twice, evidence bool
		parts           string
		node, says      string
	}{
		{"one pod", false, true, "udp", "node2", "to 10.244.2.53:53 over UDP"},
		{"one pod, and nobody shows where it is", false, false, "udp", "", "to 10.244.2.53:53 over UDP"},
		{"pods on two nodes", true, true, "udp", "", "10.244.4.53:53"},
		{"one of two pods", true, true, "dns-endpoint-udp", "node2",
			"to 10.244.2.53:53 over UDP time out. All failing servers run on node2."},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.services, w.dnsTwice, w.evidence = true, c.twice, c.evidence
			w.start()
			w.inject(brokenService(c.parts, -1, probe.CodeTimeout, ""))
			found := w.run(8 * time.Second)
			if len(found) != 1 || found[0].Cause != causes.DNSUDPBlocked || found[0].Location.Culprit != c.node ||
				!strings.Contains(found[0].Summary, c.says) {
				t.Errorf("found %+v", found)
			}
		})
	}
}

func TestAllServiceAddressesDeadOnANodeIsOneFinding(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.services, w.evidence = true, true
	w.start()
	w.inject(brokenService("vip", 2, probe.CodeNetUnreachable, ""))
	w.expect(w.run(8*time.Second),
		truth{kind: causes.ServiceBroken, cause: causes.ServiceRulesMissing, nodes: []int{2}})
}

func TestServicesOfANodeThatIsCutOffAreNoFindingsOfTheirOwn(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services = true
	w.start()
	cut := truth{kind: causes.OverlayBroken, nodes: []int{3}, fault: fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), touches(from, to, 3) && kindIs(from, to, pp, hp)
		},
		service: brokenService("dns server", 3, probe.CodeTimeout, "").service}}
	w.inject(cut.fault)
	w.expect(w.run(10*time.Second), cut)
	w.onlyEver(causes.OverlayBroken)
}

func TestTheNodeOfTheDNSPodTakesDNSWithIt(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services = true
	w.start()
	const home = 1 // 10.244.2.53 is one of node2's pods
	down := truth{kind: causes.NodeDown, nodes: []int{home}, fault: fault{
		path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, home) },
		silent: func(at place) bool { return at.node == home },
		service: func(_ place, s *probe.Service) {
			if strings.HasPrefix(s.Name, "dns") {
				fails(s, probe.CodeTimeout, "no answer in time")
			}
		}}}
	w.inject(down.fault)
	w.expect(w.run(12*time.Second), down)
}

// Between two nodes alone: whoever else fails to reach what lives on one of them has another fault.
func TestABrokenPairTakesItsOwnServicesWithItAndNoOthers(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services = true
	w.start()
	const home, o, other = 1, 3, 4 // 10.244.2.53 is one of node2's pods
	pair := truth{kind: causes.PairBroken, nodes: []int{home, o}, fault: fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), between(from, to, home, o) && kindIs(from, to, pp, hp)
		},
		service: brokenService("dns", o, probe.CodeTimeout, "").service}}
	blocked := truth{
		kind: causes.DNSFailing, cause: causes.DNSUDPBlocked, nodes: []int{other},
		fault: brokenService("udp", other, probe.CodeTimeout, ""),
	}
	w.inject(pair.fault, blocked.fault)
	w.expect(w.run(12*time.Second), pair, blocked)
	w.onlyEver(causes.PairBroken, causes.DNSFailing)
}

// waits makes a service one that is late, and of which it is not known whether it will answer.
func waits(s *probe.Service, code probe.Code) {
	s.State, s.Code, s.Detail, s.RTT, s.Age = probe.Degraded, code, "no answer yet", 0, 500*time.Millisecond
}

// What is late is not called by a name until it is known what it is, and meanwhile its time runs.
func TestWhatIsAwaitedIsNotCalledByAName(t *testing.T) {
	is := func(s *probe.Service, parts ...string) bool {
		for _, part := range parts {
			if strings.Contains(s.Name, part) {
				return true
			}
		}
		return false
	}
	for _, c := range []struct {
		name string
		// early is what a node's services are for longer than a finding is held back, late what they are then.
		early, late func(at place, s *probe.Service)
		truth       truth
	}{
		{"kube-proxy gone: TCP is refused by time before UDP is", func(at place, s *probe.Service) {
			switch {
			case at.node == 2 && is(s, "dns-vip-udp"):
				waits(s, probe.CodeWaiting)
			case at.node == 2 && is(s, "vip"):
				fails(s, probe.CodeTimeout, "no answer in time")
			}
		}, brokenService("vip", 2, probe.CodeTimeout, "").service,
			truth{kind: causes.ServiceBroken, cause: causes.ServiceRulesMissing, nodes: []int{2}}},
		{"DNS slow: connected, and no answer yet", func(_ place, s *probe.Service) {
			switch {
			case is(s, "dns") && is(s, "tcp"):
				waits(s, probe.CodeHung)
			case is(s, "dns"):
				waits(s, probe.CodeWaiting)
			}
		}, func(_ place, s *probe.Service) {
			switch {
			case is(s, "dns") && is(s, "tcp"):
				s.State, s.Code, s.RTT = probe.Degraded, probe.CodeSlow, 3*time.Second
			case is(s, "dns"):
				fails(s, probe.CodeTimeout, "no answer in time")
			}
		}, truth{kind: causes.DNSFailing, cause: causes.DNSServerSlow}},
		{"UDP 53 dropped: late, then lost", func(at place, s *probe.Service) {
			if at.node == 2 && is(s, "udp") {
				waits(s, probe.CodeWaiting)
			}
		}, brokenService("udp", 2, probe.CodeTimeout, "").service,
			truth{kind: causes.DNSFailing, cause: causes.DNSUDPBlocked, nodes: []int{2}}},
		{"DNS gone: late, then lost, for everybody", func(_ place, s *probe.Service) {
			if is(s, "dns") {
				waits(s, probe.CodeWaiting)
			}
		}, brokenService("dns", -1, probe.CodeTimeout, "").service, truth{kind: causes.DNSFailing}},
		{"DNS hangs: connected, then lost", func(_ place, s *probe.Service) {
			if is(s, "dns") {
				waits(s, probe.CodeHung)
			}
		}, brokenService("dns", -1, probe.CodeHung, "").service,
			truth{kind: causes.DNSFailing, cause: causes.DNSServerDown}},
		{"the server hangs: connected, then lost", func(_ place, s *probe.Service) {
			if is(s, "server") {
				waits(s, probe.CodeHung)
			}
		}, brokenService("server", -1, probe.CodeHung, "").service,
			truth{kind: causes.ServerUnreachable, cause: causes.ServerDown}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.services = true
			w.start()
			w.inject(fault{service: func(at place, s *probe.Service) {
				if w.now.Sub(w.since) < detect+4*time.Second {
					c.early(at, s)
					return
				}
				c.late(at, s)
			}})
			early := w.run(detect + 3500*time.Millisecond)
			known := c.truth.cause == causes.ServiceRulesMissing
			if known != (len(early) > 0) {
				t.Errorf("before its probes have ended it says %+v", early)
			}
			for _, wrong := range w.check(w.run(6500*time.Millisecond), c.truth) {
				t.Error(wrong)
			}
			for _, f := range w.seen {
				for _, wrong := range w.check([]Finding{f}, c.truth) {
					t.Error(wrong)
				}
			}
			w.heal()
			if found := w.run(6 * time.Second); len(found) > 0 {
				t.Errorf("still said: %s", found[0].Summary)
			}
		})
	}
}

// A stall of a second or two is nobody's fault.
func TestAShortStallOfAServiceIsNoFinding(t *testing.T) {
	for _, code := range []probe.Code{probe.CodeWaiting, probe.CodeHung} {
		w := newWorld(t, 5, nil)
		w.services = true
		w.start()
		w.inject(fault{service: func(_ place, s *probe.Service) {
			if w.now.Sub(w.since) < detect+1500*time.Millisecond {
				waits(s, code)
			}
		}})
		w.run(10 * time.Second)
		for _, f := range w.seen {
			t.Errorf("said: %s", f.Summary)
		}
	}
}

// Paths are found broken a little later than services are late.
func TestWhatIsAwaitedOnANodeThatIsCutOffIsNoFinding(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services = true
	w.start()
	cut := truth{kind: causes.OverlayBroken, nodes: []int{3}, fault: fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, true), w.now.Sub(w.since) > detect+time.Second && touches(from, to, 3) &&
				kindIs(from, to, pp, hp)
		},
		service: func(at place, s *probe.Service) {
			if at.node == 3 {
				waits(s, probe.CodeWaiting)
			}
		}}}
	w.inject(cut.fault)
	w.expect(w.run(10*time.Second), cut)
	w.onlyEver(causes.OverlayBroken)
}

// Nobody on Cilium looks for kube-proxy.
func TestWhoTranslatesServicesIsCalledByItsName(t *testing.T) {
	for port, want := range map[uint16]string{
		9879: "Restart cilium-agent.", 10256: "kube-proxy listens on other nodes, but not there",
		1: "Restart kube-proxy, or what does its work.",
	} {
		f := brokenService("vip", 2, probe.CodeTimeout, "")
		f.evidence = func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host && (at.node != 2 || port != 10256) {
				s.Listeners = append(s.Listeners, evidence.Listener{Proto: "tcp", Port: port})
			}
		}
		got := one(t, f, func(w *world) { w.services = true })
		if got.Cause != causes.ServiceRulesMissing || !strings.Contains(got.Summary, want) {
			t.Errorf("port %d: %s", port, got.Summary)
		}
	}
}

// Programs ask the name server of /etc/resolv.conf, which may be none that Kubernetes knows.
func TestTheNameServerThatProgramsAskDoesNotAnswer(t *testing.T) {
	held := func(but int) func(at place, s *evidence.Snapshot) {
		return func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host && at.node != but {
				s.Links = append(s.Links,
					evidence.Link{Name: "nodelocaldns", Kind: "dummy", Up: true, LowerUp: true, MTU: 1500,
						Addrs: []netip.Prefix{netip.MustParsePrefix("169.254.20.10/32")}})
			}
		}
	}
	const nobody = -1
	leftOut := func(at place, s *evidence.Snapshot) {
		if held(2)(at, s); at == (place{2, mesh.Host}) {
			s.Missing = append(s.Missing, evidence.Missing{Part: "links", Why: "more entries than a reading keeps"})
		}
	}
	for _, c := range []struct {
		name, parts string
		node        int
		evidence    func(at place, s *evidence.Snapshot)
		cause       causes.Cause
		says        string
	}{
		{"the cache died", "resolv", 2, held(nobody), causes.DNSCacheDown, "link nodelocaldns"},
		{"its address is gone", "resolv", 2, held(2), causes.DNSCacheAddressMissing, "is missing on node3"},
		{"the link with its address was not read", "resolv", 2, leftOut, causes.CauseUnknown,
			"The name server in resolv.conf fails from node3"},
		{"nobody knows the address", "resolv", 2, nil, causes.CauseUnknown,
			"to 169.254.20.10:53 are refused. The cluster's DNS answers there."},
		{"the caches of all nodes died", "resolv", nobody, held(nobody), causes.DNSCacheDown,
			"does not answer on all nodes"},
		{"the DNS pod died, and the caches with it", "resolv dns", nobody, held(nobody), causes.DNSServerDown,
			"DNS is probably down"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.services, w.evidence, w.nameserver = true, true, true
			w.faults = []fault{{evidence: held(nobody)}}
			w.start()
			f := brokenService(c.parts, c.node, probe.CodeRefused, "refused")
			f.evidence = c.evidence
			w.inject(f)
			found := w.run(10 * time.Second)
			if len(found) != 1 || found[0].Kind != causes.DNSFailing || found[0].Cause != c.cause ||
				!strings.Contains(found[0].Summary, c.says) {
				t.Errorf("found %+v", found)
			}
			w.heal()
			if found := w.run(6 * time.Second); len(found) > 0 {
				t.Errorf("still said: %s", found[0].Summary)
			}
		})
	}
}

// An agent that lies may name a service of its own, which leads to another node and fails.
func TestAServiceThatOneAgentMadeUpBlamesNobody(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services, w.evidence = true, true
	w.start()
	w.made = probe.Service{Name: "dns-endpoint-9-tcp", Kind: probe.ServiceDNSTCP, Address: podAddr(3).String() + ":53"}
	if found := w.run(20 * time.Second); len(found) > 0 {
		t.Errorf("%s", found[0].Summary)
	}
	w.inject(brokenService("dns", -1, probe.CodeRefused, "refused"))
	w.expect(w.run(8*time.Second), truth{kind: causes.DNSFailing, cause: causes.DNSServerDown})
}

// TestOneAgentFillsNoFindings has an agent name 200 services that nobody else knows, all of which fail.
func TestOneAgentFillsNoFindings(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services, w.evidence = true, true
	w.start()
	liar := place{0, mesh.Pod}
	w.skip[liar] = true
	w.inject(brokenService("server-vip", 2, probe.CodeTimeout, "no answer in time"))
	for range 40 {
		row := w.row(liar)
		for i := range 200 {
			row.Services = append(row.Services, probe.Service{Name: fmt.Sprintf("made%cup%c", 'a'+i/26, 'a'+i%26),
				Kind: probe.ServiceTCP, Address: "10.9.9.9:1", State: probe.Failing, Code: probe.CodeRefused,
				Age: time.Minute})
		}
		if err := row.Send(w.matrix, w.now); err != nil {
			t.Fatal(err)
		}
		w.step(500 * time.Millisecond)
	}
	if len(w.seen) != 1 {
		t.Errorf("%d findings, want that of node3 alone", len(w.seen))
	}
}

func isDNS(s *probe.Service) bool {
	return s.Kind == probe.ServiceDNSUDP || s.Kind == probe.ServiceDNSTCP
}
