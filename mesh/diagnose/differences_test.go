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

// withControls adds the controls of links.
func withControls(p dataPlane) dataPlane {
	return func(w *world, at place) *evidence.Snapshot {
		s := p(w, at)
		s.Sysctls["net.ipv4.ip_default_ttl"] = 64
		for _, l := range s.Links {
			s.Controls = append(s.Controls, evidence.Control{Dev: l.Name})
			s.Sysctls[linkSysctl(l.Name, "arp_ignore")], s.Sysctls[linkSysctl(l.Name, "rp_filter")] = 0, 0
			s.Sysctls[linkSysctl(l.Name, "proxy_arp")] = int64(strings.Count(l.Name, "cali"))
		}
		return s
	}
}

func linkSysctl(dev, name string) string {
	return "net.ipv4.conf." + strings.ReplaceAll(dev, ".", "/") + "." + name
}

func withoutRule(priority uint32) func(*node) {
	return atSick(func(n *node) {
		n.Rules = slices.DeleteFunc(n.Rules, func(r evidence.Rule) bool { return r.Priority == priority })
	})
}

func filtering(dev string, drops uint64) func(*node) {
	return atSick(func(n *node) { n.Control(dev).Ingress, n.Control(dev).Dropped = "u32", drops })
}

// inward loses what is sent to the sick node, as far as it is no reply.
func inward(from, to place) (effect, bool) {
	return dies(true, false), to.node == sick && from.node != sick
}

type differenceCase struct {
	planeFault
	reads dataPlane
	cause causes.Cause
	says  []string
	// needsBaseline is set if other nodes are no reference.
	needsBaseline bool
}

func differenceCases() []differenceCase {
	flannel, calico := withControls(flannelVXLAN), withControls(calicoBGP)
	podPort := func(n *node) string { return n.RouteTo(n.pod(n.self), evidence.MainTable).Dev }
	toClone := netip.PrefixFrom(podAddr(clone), 32)
	return []differenceCase{
		{planeFault{name: "rule for main", path: nodeCutOff, change: withoutRule(32766)},
			flannel, causes.PolicyRuleMissing, []string{"32766: from all lookup 254"}, false},
		{planeFault{name: "rule for local", path: nodeCutOff, change: withoutRule(0)},
			flannel, causes.PolicyRuleMissing, []string{"0: from all lookup 255"}, false},
		{planeFault{name: "rule in the pod", path: pairOut, inPod: atSick(func(n *node) {
			n.Rules = append(n.Rules, evidence.Rule{Priority: 100, To: toClone, Action: evidence.RuleBlackhole})
		})}, flannel, causes.PolicyRuleHijack, []string{"node3's agent pod discards", "100: from all to"}, false},
		{planeFault{name: "route to the own pod", path: podDetached, change: atSick(func(n *node) {
			n.redirect(netip.PrefixFrom(n.pod(n.self), 32), hostAddr(199), uplink)
		})}, calico, causes.RouteWrong, []string{"via 192.0.2.200 dev eth0", "before the fault"}, true},
		{planeFault{name: "tc filter that drops", path: overlayIn, change: filtering("flannel.1", 300)},
			flannel, causes.TCFilter, []string{"flannel.1 of node3 drops", "count the lost probes"}, false},
		{planeFault{name: "tc filter that counts nothing", path: overlayIn, change: filtering("flannel.1", 0)},
			flannel, causes.TCFilter, []string{"probably"}, true},
		{planeFault{name: "XDP", path: nodeCutOff, change: atSick(func(n *node) { n.Control(uplink).XDP = true })},
			flannel, causes.TCFilter, []string{"probably", "XDP program of eth0"}, true},
		{planeFault{name: "NOARP", path: podDetached, change: atSick(func(n *node) { n.Control("cni0").NoARP = true })},
			flannel, causes.NeighborUnresolved, []string{"ip link set dev cni0 arp on"}, false},
		{planeFault{name: "proxy_arp", path: podDetached, change: atSick(func(n *node) {
			n.Sysctls[linkSysctl(podPort(n), "proxy_arp")] = 0
		})}, calico, causes.NeighborUnresolved, []string{"proxy_arp is 0 (1 on other nodes)"}, false},
		{planeFault{name: "TTL in the pod", path: podsOut, inPod: atSick(func(n *node) {
			n.Sysctls["net.ipv4.ip_default_ttl"] = 1
		})}, flannel, causes.SysctlWrong, []string{"ip_default_ttl is 1 (64 on other nodes)"}, false},
		{planeFault{name: "MTU in the pod", inPod: atSick(func(n *node) { n.Link(uplink).MTU = 1200 }),
			path: func(from, to place) (effect, bool) {
				return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1200}, forwardingHit(sick, from, to)
			}}, flannel, causes.PodMTULow, []string{"node3's agent pod", "1200 (1450 on other nodes)"}, false},
		{planeFault{name: "address of the tunnel", change: atSick(func(n *node) { n.Link("flannel.1").Addrs = nil }),
			path: func(from, to place) (effect, bool) {
				return dies(false, true), from == place{sick, mesh.Host} && to.node != sick && to.network == mesh.Pod
			}}, flannel, causes.OverlayAddressMissing, []string{"flannel.1 has lost its address"}, false},
		{planeFault{name: "address of the pod", path: podDetached, inPod: atSick(func(n *node) {
			n.Link(uplink).Addrs = nil
		})}, flannel, causes.PodAddressMissing, []string{"node3's agent pod has lost"}, false},
		{planeFault{name: "filter in the pod", path: podDetached, inPod: atSick(func(n *node) {
			vanish(n.Snapshot, 200)
		})}, flannel, causes.PolicyOrFilter, []string{"pod on node3 drops inbound packets"}, false},
		{planeFault{name: "SNAT to a foreign address", path: func(from, to place) (effect, bool) {
			e := dies(true, false)
			e.source = hostAddr(199)
			return e, from == place{sick, mesh.Pod} && to.node != sick
		}}, flannel, causes.AddressTranslated, []string{"pods of node3", "from 192.0.2.200"}, false},
		{planeFault{name: "two NICs and strict rp_filter", path: inward, untrue: []string{"irewall"},
			change: atSick(func(n *node) {
				n.link("eth1", "", 1500, netip.PrefixFrom(hostAddr(102), nodeNet().Bits()))
				n.redirect(nodeNet(), netip.Addr{}, "eth1")
				n.Sysctls[linkSysctl(uplink, "rp_filter")] = 1
				grow(n.Snapshot, evidence.IPReversePathFilter, 200)
				vanish(n.Snapshot, 200)
			})}, flannel, causes.RPFilterDrop,
			[]string{"eth0.rp_filter is 1", "arrive on eth0", "dev eth1"}, false},
	}
}

func TestDifferences_NameTheCause(t *testing.T) {
	t.Parallel()
	for _, c := range differenceCases() {
		for name, quiet := range map[string]time.Duration{"baseline": 32 * time.Second, "peers": 0} {
			if quiet == 0 && c.needsBaseline {
				continue
			}
			t.Run(c.name+"/"+name, func(t *testing.T) {
				w := plane{nodes: 5, reads: c.reads}.start(t)
				w.run(quiet)
				c.into(w)
				found := w.settle(12 * time.Second)
				if len(found) != 1 || found[0].Cause != c.cause || found[0].Location.Culprit != w.names[sick] {
					t.Fatalf("want %s at node3, found %v", c.cause, sentences("", found))
				}
				for _, words := range c.says {
					if !strings.Contains(found[0].Summary, words) {
						t.Errorf("%q is not in: %s", words, found[0].Summary)
					}
				}
				for _, words := range c.untrue {
					if strings.Contains(found[0].Summary, words) {
						t.Errorf("%q is in: %s", words, found[0].Summary)
					}
				}
			})
		}
	}
}

func TestDifferences_IgnoreWhatExplainsNothing(t *testing.T) {
	t.Parallel()
	flannel := withControls(flannelVXLAN)
	everywhere := func(n *node) { n.Control("flannel.1").Ingress = "bpf" }
	for name, c := range map[string]struct {
		reads  dataPlane
		change func(*node)
	}{
		"a filter from before the fault": {flannel.with(filtering("flannel.1", 300)), nil},
		"a filter that all nodes got":    {flannel, everywhere},
		"a filter off the path": {flannel.with(func(n *node) {
			n.link("docker0", "bridge", 1500)
			n.Controls = append(n.Controls, evidence.Control{Dev: "docker0"})
		}), filtering("docker0", 300)},
		"a filter that only one agent reads, without experiments": {flannelVXLAN, atSick(func(n *node) {
			n.Controls = []evidence.Control{{Dev: "flannel.1", Ingress: "bpf", Dropped: 300}}
		})},
		"a filter beside a firewall that counts drops": {flannel, atSick(func(n *node) {
			n.Control("flannel.1").Ingress = "bpf"
			vanish(n.Snapshot, 2300)
		})},
		"a new rule for an empty table": {flannel, atSick(func(n *node) {
			n.rule(evidence.Rule{Priority: 9, Table: 9})
		})},
		"rules that were read in part": {flannel, atSick(func(n *node) {
			n.Rules = slices.DeleteFunc(n.Rules, func(r evidence.Rule) bool { return r.Priority == 0 })
			n.Missing = []evidence.Missing{{Part: "rules", Why: "out of time"}}
		})},
	} {
		t.Run(name, func(t *testing.T) {
			w := plane{nodes: 5, reads: c.reads}.start(t)
			w.lacksExperiments = strings.Contains(name, "without experiments")
			w.run(32 * time.Second)
			(&planeFault{path: overlayIn, change: c.change}).into(w)
			if found := w.run(12 * time.Second); len(found) == 0 {
				t.Error("no finding")
			}
			for _, f := range w.seen {
				if f.Cause == causes.TCFilter || strings.HasPrefix(string(f.Cause), "policy_rule") {
					t.Error(f.Summary)
				}
			}
		})
	}
}

func TestLocalRoute_OnlyUnicastIsWrong(t *testing.T) {
	const anycast = 4
	for kind, isNamed := range map[evidence.RouteType]bool{
		evidence.RouteUnicast: true, evidence.RouteLocal: false, evidence.RouteBroadcast: false, anycast: false,
	} {
		w := plane{nodes: 4, reads: flannelVXLAN}.start(t)
		(&planeFault{path: overlayIn, change: atSick(func(n *node) {
			n.Lookups = append(n.Lookups, evidence.Lookup{Dst: vtepIP(sick), Dev: "cni0", Type: kind})
		})}).into(w)
		found := w.run(10 * time.Second)
		if len(found) != 1 || strings.Contains(found[0].Title, "is not local") != isNamed {
			t.Errorf("%v: %v", kind, sentences("", found))
		}
	}
}

func TestNeighborDiscovery_FilteredWhileIPv4Passes(t *testing.T) {
	w := newWorld(t, 4, nil)
	w.evidence, w.dual, w.v6only = true, true, true
	w.reads = flannelVXLAN.with(func(n *node) {
		n.route(netip.PrefixFrom(ipv6Addr(place{n.self, mesh.Pod}), 128), netip.Addr{}, "cni0")
	})
	w.start()
	(&planeFault{path: podDetached, change: atSick(func(n *node) {
		n.Neighbors = append(n.Neighbors,
			evidence.Neighbor{IP: ipv6Addr(place{sick, mesh.Pod}), Dev: "cni0", State: evidence.NeighborFailed})
	})}).into(w)
	found := w.run(12 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.NeighborUnresolved ||
		!strings.Contains(found[0].Summary, "ICMPv6") ||
		!strings.Contains(found[0].Summary, "IPv4 passes") || strings.Contains(found[0].Summary, "elete the pod") {
		t.Error(sentences("", found))
	}
}

// tunnelMTU gives the tunnel of every node an MTU.
func tunnelMTU(mtu int) func(*node) { return func(n *node) { n.Link("flannel.1").MTU = mtu } }

func TestPathMTUDiscovery_IsNoAlarm(t *testing.T) {
	w := plane{nodes: 4, reads: flannelVXLAN.with(tunnelMTU(1430))}.start(t)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		isTunnelled := from.node != to.node && to.network == mesh.Pod
		return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1430}, isTunnelled
	}})
	before := w.run(10 * time.Second)

	w.inject(fault{path: func(from, to place) (effect, bool) { // the agents have agreed, but for one
		isLate := from == place{sick, mesh.Host} && to.node != sick && to.network == mesh.Pod
		return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1430}, isLate
	}})
	for at, a := range w.agents {
		a.PathMTU[mesh.IPv4] = 1430
		w.agents[at] = a
		w.registry.Alive(a, w.now)
	}
	w.roster()
	after := w.run(30 * time.Second)
	if len(w.seen) != 1 || len(before) != 1 || len(after) != 1 {
		t.Fatalf("want one finding throughout: %v, then %v", sentences("", before), sentences("", after))
	}
	for _, f := range []Finding{before[0], after[0]} {
		if f.Severity != causes.Info || f.Cause != causes.PodMTUHigh || !strings.Contains(f.Summary, "1430") {
			t.Error(sentences("", []Finding{f}))
		}
	}
}

func TestMTUFault_AsksHostAgentsToRead(t *testing.T) {
	w := plane{nodes: 4, reads: flannelVXLAN}.start(t)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		isHit := from == place{sick, mesh.Pod} && to == place{0, mesh.Pod}
		return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1300}, isHit
	}})
	w.run(3 * time.Second)
	if len(w.tracker.Questions()[mesh.Key{Node: w.names[sick], Network: mesh.Host}]) == 0 {
		t.Errorf("questions: %v", w.tracker.Questions())
	}
}
