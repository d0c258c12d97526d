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

// filterOf is the packet filter of a healthy node: kube-proxy's and the CNI's chains behind a policy.
func filterOf() *evidence.Firewall {
	return &evidence.Firewall{Chains: []evidence.Chain{
		{Family: "ip", Table: "filter", Name: "INPUT", Hook: "input", Policy: "accept"},
		{Family: "ip", Table: "filter", Name: "FORWARD", Hook: "forward", Policy: "drop", Rules: 4, Jumps: 4},
		{Family: "ip", Table: "nat", Name: "KUBE-SERVICES", Rules: 4, Jumps: 4},
	}, Drops: []evidence.DropRule{
		{Family: "ip", Table: "filter", Chain: "KUBE-FORWARD", Verdict: "drop", State: "invalid", ICMPType: -1},
	}}
}

// Agents that may read the packet filter name the rule that drops, or the chain that is empty.
func TestTheRuleThatDropsIsNamed(t *testing.T) {
	drop := func(chain, proto string, port uint16) evidence.DropRule {
		return evidence.DropRule{
			Family: "ip", Table: "filter", Chain: chain, Verdict: "drop", Proto: proto, PortLow: port, PortHigh: port,
			ICMPType: -1, Growth: 20,
		}
	}
	const k = 2
	for _, c := range []struct {
		name   string
		path   func(k, o int, from, to place) (effect, bool)
		fault  fault
		change func(f *evidence.Firewall)
		kind   causes.Kind
		cause  causes.Cause
		fact   string
	}{
		{"iptables-flush", forwardingOf, fault{},
			func(f *evidence.Firewall) { f.Chains[1].Rules, f.Chains[1].Jumps = 0, 0 },
			causes.ForwardingBroken, causes.ForwardDropped, "policy drop, 0 rules"},
		{"fw-8472-in", overlayOf(true, false), fault{},
			func(f *evidence.Firewall) { f.Drops = append(f.Drops, drop("INPUT", "udp", 8472)) },
			causes.OverlayBroken, causes.VXLANPortBlocked, "-p udp --dport 8472 -j drop"},
		{"fw-agent-port", func(k, _ int, _, to place) (effect, bool) {
			return effect{fails: onlyTCP, forth: true}, to == place{k, mesh.Host}
		}, fault{}, func(f *evidence.Firewall) { f.Drops = append(f.Drops, drop("INPUT", "tcp", 8095)) },
			causes.PortBlocked, causes.AgentPortBlocked, "-p tcp --dport 8095 -j drop"},
		{"netpol-ingress", func(k, _ int, from, to place) (effect, bool) {
			return dies(true, false), touches(from, to, k) && to == place{k, mesh.Pod}
		}, fault{evidence: countsUnsent(place{k, mesh.Host})}, func(f *evidence.Firewall) {
			f.Drops = append(f.Drops, evidence.DropRule{
				Family: "ip", Table: "filter", Chain: "FORWARD", Verdict: "drop", State: "new", ICMPType: -1, Growth: 9,
			})
		}, causes.PodIngressBlocked, causes.PolicyOrFilter, "--ctstate new -j drop"},
		{"dns-acl-udp", nil, brokenService("udp", k, probe.CodeTimeout, ""),
			func(f *evidence.Firewall) { f.Drops = append(f.Drops, drop("OUTPUT", "udp", 53)) },
			causes.DNSFailing, causes.DNSUDPBlocked, "OUTPUT: -p udp --dport 53 -j drop"},
		{"kubeproxy-rules-gone", nil, brokenService("vip", k, probe.CodeTimeout, ""),
			func(f *evidence.Firewall) { f.Chains[2].Rules, f.Chains[2].Jumps = 0, 0 },
			causes.ServiceBroken, causes.ServiceRulesMissing, "0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.evidence, w.services = true, true
			f := c.fault
			if c.path != nil {
				f.path = func(from, to place) (effect, bool) { return c.path(k, 0, from, to) }
			}
			healthy := fault{evidence: func(at place, s *evidence.Snapshot) {
				if at.network == mesh.Host {
					s.Firewall = filterOf()
				}
			}}
			f.evidence = func(at place, s *evidence.Snapshot) {
				if at == (place{k, mesh.Host}) {
					c.change(s.Firewall)
				}
			}
			w.start()
			w.inject(healthy, f, fault{evidence: c.fault.evidence})
			found := w.run(14 * time.Second)
			for _, wrong := range w.check(found, truth{kind: c.kind, cause: c.cause, nodes: []int{k}}) {
				t.Error(wrong)
			}
			for _, finding := range found {
				if !slices.ContainsFunc(finding.Evidence,
					func(e causes.Fact) bool { return e.Node == w.names[k] && strings.Contains(e.Value, c.fact) }) {
					t.Errorf("no %q in the evidence: %+v", c.fact, finding.Evidence)
				}
			}
		})
	}
}

// TestAPairIsNotBlamedBeforeItsNodesHaveRead has connections between two nodes fail first, as where one of them takes
// no new flows: that shows in its readings, or on its other paths a little later.
func TestAPairIsNotBlamedBeforeItsNodesHaveRead(t *testing.T) {
	after := map[bool]time.Duration{}
	for _, hasRead := range []bool{true, false} {
		w := newWorld(t, 5, nil)
		w.evidence = hasRead
		w.start()
		w.inject(fault{path: func(from, to place) (effect, bool) {
			return effect{fails: onlyTCP}, between(from, to, 1, 3)
		}})
		for len(w.seen) == 0 && after[hasRead] < time.Minute {
			w.step(500 * time.Millisecond)
			after[hasRead] += 500 * time.Millisecond
		}
	}
	if after[true] >= after[false] || after[false] == time.Minute {
		t.Errorf("said after %v with readings and %v without", after[true], after[false])
	}
}

// Where a network ACL has no rule for high ports, a node hears others, and its answers are lost. Until it has told that
// it hears them, its own firewall seems to drop what they send.
func TestNoFirewallIsBlamedForLostAnswers(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(false, true), from.node != to.node && to.node == sick && kindIs(from, to, hh, ph)
	}})
	w.run(10 * time.Second)
	if len(w.seen) != 1 {
		t.Errorf("%d findings", len(w.seen))
	}
	for _, f := range w.seen {
		if !strings.HasPrefix(f.Summary, "Replies from node3 are lost") {
			t.Error(f.Summary)
		}
	}
}

// countsUnsent has a network namespace route packets that it does not send.
func countsUnsent(where place) func(place, *evidence.Snapshot) {
	return func(at place, s *evidence.Snapshot) {
		if at == where {
			s.Counters[evidence.IPOutRequests].Growth += 1000
		}
	}
}

func TestRules_NameAnOutboundFilterInAPod(t *testing.T) {
	w, pod := settledWorld(t, 5), place{sick, mesh.Pod}
	w.inject(fault{evidence: countsUnsent(pod), path: func(from, _ place) (effect, bool) {
		return effect{fails: onlyBig, forth: true}, from == pod
	}})
	w.run(20 * time.Second)
	w.findsOnly(func(f *Finding) bool {
		return f.Cause == causes.PolicyOrFilter && strings.Contains(f.Title, "drops large outbound packets")
	})
}

func TestRules_BlameNoPolicyWhileTCPPasses(t *testing.T) {
	w := settledWorld(t, 5)
	w.inject(fault{evidence: countsUnsent(place{sick, mesh.Host}), path: func(from, to place) (effect, bool) {
		e := dies(true, false)
		e.fails = [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
		return e, from.node != sick && to == place{sick, mesh.Pod}
	}})
	w.run(20 * time.Second)
	w.saidOnly(causes.PortBlocked, causes.AgentPortBlocked)
}

// Paths to a busy host agent do not count, so a node that is cut off at first seems only not to forward.
func TestRules_AwaitABusyAgentOfTheSuspect(t *testing.T) {
	w := settledWorld(t, 8)
	busyUntil := w.now.Add(detect + 4*time.Second)
	w.inject(fault{
		path: func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, sick) },
		doubt: func(at place) probe.Doubt {
			if at == (place{sick, mesh.Host}) && w.now.Before(busyUntil) {
				return probe.DoubtLag
			}
			return 0
		},
	})
	if found := w.run(30 * time.Second); len(found) != 1 {
		t.Error(sentences("", found))
	}
	w.onlyEver(causes.NodeUnreachable)
}

// While the network loses a node's UDP packets, its FORWARD policy drops the repeated SYNs to its NodePort.
func TestRules_ConcludeAFilterOnlyFromDropsOfTheProbes(t *testing.T) {
	for _, isFilter := range []bool{false, true} {
		w := settledWorld(t, 5)
		cut := fault{path: nodeOutward}
		if isFilter {
			cut.evidence = countsUnsent(place{sick, mesh.Host})
		} else {
			w.background = countsUnsent(place{sick, mesh.Host})
		}
		w.inject(cut)
		w.run(20 * time.Second)
		w.findsOnly(func(f *Finding) bool { return (f.Cause == causes.HostFirewallDrop) == isFilter })
	}
}

// Full-size probes may show which flows are dead before the small ones do.
func TestRules_BlameNoMTUWhileSmallPacketsAreLost(t *testing.T) {
	w := settledWorld(t, 5)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return effect{lossy: 0.3, forth: true, bigFlows: 3}, touches(from, to, sick)
	}})
	w.run(20 * time.Second)
	w.saidOnly(causes.PartialLoss, causes.CauseUnknown)
}

func TestRules_GiveAProvenFilterOfUDPItsCheck(t *testing.T) {
	w := settledWorld(t, 5)
	w.inject(fault{evidence: countsUnsent(place{sick, mesh.Host}), path: func(from, to place) (effect, bool) {
		e := dies(from.node == sick, to.node == sick)
		if to.network == mesh.Host { // the rest takes the tunnel
			e.fails = [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
		}
		return e, touches(from, to, sick)
	}})
	w.run(20 * time.Second)
	w.findsOnly(func(f *Finding) bool { return f.Cause == causes.UDPFiltered && strings.Contains(f.Check, "'out udp") })
}

// netcheck test tells by these causes that only its own ports are closed.
func TestRules_KeepTheCauseOfAProvenFilterOnAllNodes(t *testing.T) {
	for want, tt := range map[causes.Cause]struct {
		fails       [probe.Kinds]bool
		isOnlyHosts bool
	}{
		causes.AgentPortBlocked: {[probe.Kinds]bool{probe.UDP: true, probe.MTU: true, probe.TCP: true}, true},
		causes.UDPFiltered:      {[probe.Kinds]bool{probe.UDP: true, probe.MTU: true, probe.ICMP: true}, false},
	} {
		w := settledWorld(t, 3)
		w.inject(fault{
			path: func(from, to place) (effect, bool) {
				isFiltered := from.node != to.node && (to.network == mesh.Host || !tt.isOnlyHosts)
				return effect{fails: tt.fails, forth: true}, isFiltered
			},
			evidence: func(at place, s *evidence.Snapshot) {
				if at.network == mesh.Host {
					vanish(s, 400)
				}
			},
		})
		w.run(30 * time.Second)
		w.findsOnly(func(f *Finding) bool { return f.Cause == want && strings.Contains(f.Detail, "Counters") })
	}
}

func TestRules_TellDropsOfATunnelsOwnPacketsFromForwarding(t *testing.T) {
	for byTunnel, want := range map[uint64]causes.Cause{0: causes.ForwardDropped, 600: causes.HostFirewallDrop} {
		w, host := settledWorld(t, 5), place{sick, mesh.Host}
		w.inject(fault{evidence: countsUnsent(host), path: func(from, to place) (effect, bool) {
			return effect{fails: onlyBig, forth: true}, from.node == sick && kindIs(from, to, pp)
		}}, fault{evidence: func(at place, s *evidence.Snapshot) {
			if at == host {
				s.Link("flannel.1").TX.Dropped = byTunnel
			}
		}})
		w.run(20 * time.Second)
		w.findsOnly(func(f *Finding) bool { return f.Cause == want })
	}
}

// A node may read its tables after a bridge has gone down and before the first probe is lost.
func TestARouteThatWentWithItsBridgeIsNotBlamed(t *testing.T) {
	list := shownFaults()
	down := list[slices.IndexFunc(list, func(s shown) bool { return s.name == "nm-cni0-down" })]
	w := startWithEvidence(t, 5)
	f := fault{evidence: func(at place, s *evidence.Snapshot) { down.evidence(w, sick, 0, at, s) }}
	w.inject(f)
	w.run(5 * time.Second)
	w.tells = func(at place) bool { return at.node != sick }
	w.step(time.Second)
	f.path = func(from, to place) (effect, bool) { return down.path(sick, 0, from, to) }
	f.silent = func(at place) bool { return down.silent(sick, at) }
	w.inject(f)
	w.run(20 * time.Second)
	if len(w.seen) == 0 {
		t.Error("no finding")
	}
	for _, f := range w.seen {
		if f.Cause == causes.RouteMissing {
			t.Error(f.Summary)
		}
	}
}
