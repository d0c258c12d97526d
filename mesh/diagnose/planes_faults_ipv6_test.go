package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// ipv6Scenes are what breaks IPv6 alone, beside IPv4 that works.
func ipv6Scenes() []planeScenes {
	own := ipv6Addr(place{sick, mesh.Host})
	// withoutIPv6 is what the kernel does where IPv6 ends on a link: its addresses go, and the routes by it.
	withoutIPv6 := func(n *node, dev string) {
		var kept []netip.Prefix
		for _, a := range n.Link(dev).Addrs {
			if a.Addr().Is4() {
				kept = append(kept, a)
			}
		}
		n.Link(dev).Addrs = kept
		dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst.Addr().Is6() && r.Dev == dev })
	}
	gateways := dualStack.with(func(n *node) {
		n.Link("cni0").Addrs = append(n.Link("cni0").Addrs, netip.PrefixFrom(ipv6Addr(place{n.self, 7}), 64))
	})
	return []planeScenes{
		{plane{name: "IPv6 beside IPv4", reads: gateways, setup: onlyIPv6Fails}, []planeFault{
			{name: "a sysctl switches IPv6 off on a node", path: nodeCutOff, change: atSick(func(n *node) {
				n.Sysctls["net.ipv6.conf.eth0.disable_ipv6"] = 1
				withoutIPv6(n, uplink)
			}), untrue: []string{"router advertisements", "has lost its address"}},
			{name: "the MTU of the pods' bridge is too small for IPv6", path: podDetached,
				change: atSick(func(n *node) {
					n.Link("cni0").MTU = 1279
					withoutIPv6(n, "cni0")
				}), untrue: []string{"has lost its address", "Add it again"}},
			{name: "another machine has the node's address", path: nodeInward, change: atSick(func(n *node) {
				withoutIPv6(n, uplink)
				n.Duplicates = []evidence.Duplicate{{Addr: own, Dev: uplink}}
			}), untrue: []string{"firewall", "has lost its address"}},
			{name: "the node's address is gone", path: nodeInward,
				change: atSick(func(n *node) { withoutIPv6(n, uplink) }),
				untrue: []string{"firewall"}},
			{name: "the node's firewall drops ICMPv6", path: nodeOutward, change: atSick(func(n *node) {
				for i := range n.Neighbors {
					if nb := &n.Neighbors[i]; nb.IP.Is6() && nb.Dev == uplink {
						nb.State, nb.MAC = evidence.NeighborFailed, evidence.MAC{}
					}
				}
			}), untrue: []string{"its address"}},
			{name: "the node ignores router advertisements", path: nodeCutOff, change: func(n *node) {
				n.Sysctls["net.ipv6.conf.eth0.accept_ra"] = 2
				if n.self == sick {
					n.Sysctls["net.ipv6.conf.eth0.accept_ra"] = 1
					dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst.Addr().Is6() && r.Dev == uplink })
				}
			}},
			{name: "the neighbour table of IPv6 overflows", path: nodeCutOff, change: atSick(func(n *node) {
				n.Sysctls["net.ipv6.neigh.default.gc_thresh3"] = 1024
				grow(n.Snapshot, evidence.Neighbor6TableFulls, 300)
			}), untrue: []string{"ipv4"}},
			{name: "a filter in front, while that of IPv4 overflows", path: nodeCutOff, change: atSick(func(n *node) {
				n.Sysctls["net.ipv4.neigh.default.gc_thresh3"], n.Sysctls["net.ipv6.neigh.default.gc_thresh3"] = 1024,
					1024
				grow(n.Snapshot, evidence.NeighborTableFulls, 300)
			}), untrue: []string{"neighbour table"}},
		}},
		{plane{name: "a tunnel for each family", reads: tunnels6, setup: onlyIPv6Fails}, []planeFault{
			{name: "that of IPv6 is down on a node", path: overlayBoth, change: atSick(func(n *node) {
				n.Link("flannel-v6.1").Up = false
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == "flannel-v6.1" })
			}), untrue: []string{"flannel.1"}},
			{name: "a firewall knows the port of IPv4's alone", path: overlayIn, untrue: []string{"flannel.1"}},
			{name: "the same, while packets of IPv4 vanish for another reason", path: overlayIn,
				change: atSick(func(n *node) {
					grow(n.Snapshot, evidence.IPInReceives, 900)
				}), untrue: []string{"received but not delivered"}},
			{name: "a node sends to an old address", path: overlayIn, change: atPeers(func(n *node) {
				for i := range n.FDB {
					if e := &n.FDB[i]; e.Dst == own {
						e.Dst = netip.MustParseAddr("2001:db8::99")
					}
				}
			}), untrue: []string{"filtered"}},
		}},
	}
}

// tunnels6 is flannel with a tunnel for each family, both at one UDP port.
var tunnels6 dataPlane = func(w *world, at place) *evidence.Snapshot {
	const dev = "flannel-v6.1"
	n := &node{Snapshot: flannelVXLAN(w, at), w: w, self: at.node}
	own := ipv6Addr(at)
	if at.network == mesh.Pod {
		n.Links[0].Addrs = append(n.Links[0].Addrs, netip.PrefixFrom(own, 128))
		n.route(defaultRoute(own), netip.MustParseAddr("fe80::1"), uplink)
		return n.Snapshot
	}
	end := func(m int) netip.Addr { return ipv6Addr(place{m, 9}) }
	n.Links[0].Addrs = append(n.Links[0].Addrs, netip.PrefixFrom(own, 64))
	n.route(netip.PrefixFrom(ipv6Addr(place{at.node, mesh.Pod}), 128), netip.Addr{}, "cni0")
	l := n.link(dev, "vxlan", 1430, netip.PrefixFrom(end(at.node), 128))
	l.MAC, l.VXLAN = macOf(0xe6, at.node), &evidence.VXLAN{ID: 1, Port: 8472, Local: own}
	n.peers(func(m int) {
		host := ipv6Addr(place{m, mesh.Host})
		n.route(netip.PrefixFrom(ipv6Addr(place{m, mesh.Pod}), 128), end(m), dev).Onlink = true
		n.route(netip.PrefixFrom(end(m), 128), end(m), dev).Onlink = true // both are in its pod network
		n.route(netip.PrefixFrom(host, 128), netip.Addr{}, uplink)
		n.neighbor(host, macOf(2, m), uplink)
		n.neighbor(end(m), macOf(0xe6, m), dev)
		n.FDB = append(n.FDB, evidence.FDB{MAC: macOf(0xe6, m), Dst: host, Dev: dev, Permanent: true})
	})
	return n.Snapshot
}

// nodeInward and nodeOutward lose what others send to the node itself, and what it sends.
func nodeInward(from, to place) (effect, bool) {
	return dies(true, false), from.node != sick && to == place{sick, mesh.Host}
}

func nodeOutward(from, to place) (effect, bool) {
	return dies(from.node == sick, to.node == sick), touches(from, to, sick)
}

// ofIPv4 are words that say nothing of IPv6.
var ofIPv4 = []string{"ip route", "ip rule", "ip neigh", "iptables -", "ARP", "DHCP ", "net.ipv4", "Ip.", "Icmp."}

// checkFamily fails the test if a finding about IPv6 alone is told in words of IPv4.
func (w *world) checkFamily(t *testing.T, said string) {
	t.Helper()
	if !w.v6only && usualAddress(place{}).Is4() == w.address(place{}).Is4() {
		return
	}
	for _, word := range ofIPv4 {
		if strings.Contains(said, word) {
			t.Errorf("%q is of IPv4:\n%s", word, said)
		}
	}
}

// Each family of one node may have a fault of its own, and neither is the other's.
func TestFaultsOfEachFamilyAreToldApart(t *testing.T) {
	t.Parallel()
	w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
	v4, v6 := mesh.IPv4, mesh.IPv6
	atHost := func(change func(n *node)) func(at place, s *evidence.Snapshot) {
		return func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host {
				change(&node{Snapshot: s, w: w, self: at.node})
			}
		}
	}
	w.run(40 * time.Second)
	w.inject(
		fault{
			path: podsBoth, spares: &v6,
			evidence: atHost(atSick(func(n *node) { n.Sysctls["net.ipv4.ip_forward"] = 0 })),
		},
		fault{path: podsBoth, spares: &v4, evidence: atHost(atPeers(func(n *node) {
			dropRoutes(n.Snapshot, func(r evidence.Route) bool {
				return r.Dst.Addr() == ipv6Addr(place{sick, mesh.Pod})
			})
		}))})
	said := strings.Join(sentences("", w.run(40*time.Second)), "\n")
	for _, want := range []string{
		"net.ipv4.ip_forward=0", "(IPv4 only)", "Routes to pods of node3 are missing", "(IPv6 only)",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is missing:\n%s", want, said)
		}
	}
}

// What a setting of IPv6 shows explains nothing of IPv4.
func TestACauseOfOneFamilyIsNotThatOfTheOther(t *testing.T) {
	w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
	w.run(20 * time.Second)
	w.inject(fault{path: podsBoth, evidence: func(at place, s *evidence.Snapshot) {
		if at == (place{sick, mesh.Host}) {
			s.Sysctls["net.ipv6.conf.all.forwarding"] = 0
		}
	}})
	said := sentences("", w.run(20*time.Second))
	text := strings.Join(said, "\n")
	if !strings.Contains(text, "forwarding=0") || !strings.Contains(text, "(IPv6 only)") ||
		!strings.Contains(text, "(IPv4 only)") {
		t.Errorf("want a finding of each family:\n%s", text)
	}
}

// What began in one family is not said to be of that one alone once the other suffers as well.
func TestAFindingSpreadsToTheOtherFamily(t *testing.T) {
	w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
	v6 := mesh.IPv6
	w.run(20 * time.Second)
	w.inject(fault{path: nodeCutOff, spares: &v6})
	if said := strings.Join(sentences("", w.run(10*time.Second)), "\n"); !strings.Contains(said, "(IPv4 only)") {
		t.Errorf("of IPv4: %s", said)
	}
	w.faults = []fault{{path: nodeCutOff}}
	if said := strings.Join(sentences("", w.run(10*time.Second)), "\n"); said == "" || strings.Contains(said, "only)") {
		t.Errorf("of both: %s", said)
	}
}

// A firewall ends the flows of one family sooner than those of the other: it is one firewall all the same.
func TestOneFirewallIsFoundOnceForBothFamilies(t *testing.T) {
	w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
	v4, v6 := mesh.IPv4, mesh.IPv6
	w.run(20 * time.Second)
	inward := func(fails [probe.Kinds]bool, from func(n int) bool) func(from, to place) (effect, bool) {
		return func(a, b place) (effect, bool) {
			e := effect{fails: fails, code: probe.CodeHostUnreachable, forth: true}
			return e, a.node != sick && b.node == sick && from(a.node)
		}
	}
	everybody := func(int) bool { return true }
	begun := fault{path: inward(notPing, func(n int) bool { return n == 0 }), spares: &v4}
	rejects := func(at place, s *evidence.Snapshot) {
		if at == (place{sick, mesh.Host}) {
			grow(s, evidence.ICMPOutDestUnreachs, 300)
			grow(s, evidence.ICMP6OutDestUnreachs, 300)
		}
	}
	w.inject(fault{path: inward(notPing, everybody), spares: &v6, evidence: rejects}, begun)
	w.run(10 * time.Second)
	w.faults[1] = fault{path: inward(onlyTCP, everybody), spares: &v4}
	found := w.run(20 * time.Second)
	if len(found) != 1 || len(w.seen) != 1 || strings.Contains(found[0].Summary, "only)") {
		t.Errorf("said at the end:\n%s\nat any time: %d findings",
			strings.Join(sentences("", found), "\n"), len(w.seen))
		for _, f := range w.seen {
			t.Log(f.Summary)
		}
	}
}

// What hits some packets and spares others may kill the paths of one family, and only hurt those of the other.
func TestAFullTableIsFoundOnceForBothFamilies(t *testing.T) {
	w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
	v4, v6 := mesh.IPv4, mesh.IPv6
	w.run(20 * time.Second)
	full := func(at place, s *evidence.Snapshot) {
		if at == (place{sick, mesh.Host}) {
			s.Sysctls["net.netfilter.nf_conntrack_count"] = s.Sysctls["net.netfilter.nf_conntrack_max"]
			grow(s, evidence.ConntrackDrop, 300)
		}
	}
	w.inject(fault{path: nodeCutOff, spares: &v6, evidence: full},
		fault{spares: &v4, path: func(from, to place) (effect, bool) {
			return effect{fails: onlyTCP, forth: true, back: true}, touches(from, to, sick)
		}})
	if w.run(20 * time.Second); len(w.seen) != 1 {
		for _, f := range w.seen {
			t.Errorf("said: %s/%s %s", f.Kind, f.Cause, f.Summary)
		}
	}
}

// Rules of ip6tables stop nothing of IPv4, and those of iptables nothing of IPv6.
func TestAFilterIsBlamedForItsOwnFamilyAlone(t *testing.T) {
	for _, family := range []mesh.Family{mesh.IPv4, mesh.IPv6} {
		w := plane{reads: dualStack, setup: func(w *world) { w.dual = true }}.start(t)
		own, other, spared := "ip", "ip6", mesh.IPv6
		if family == mesh.IPv6 {
			own, other, spared = "ip6", "ip", mesh.IPv4
		}
		w.inject(fault{path: podsBoth, spares: &spared, evidence: func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Pod {
				return
			}
			s.Firewall = &evidence.Firewall{Chains: []evidence.Chain{
				{Family: own, Table: "filter", Name: "FORWARD", Hook: "forward", Policy: "drop", Rules: 4, Jumps: 4},
				{Family: other, Table: "filter", Name: "FORWARD", Hook: "forward", Policy: "drop"},
			}}
			if at.node == sick {
				s.Firewall.Drops = []evidence.DropRule{
					{Family: other, Table: "filter", Chain: "FORWARD", Verdict: "drop", ICMPType: -1, Growth: 20}}
			}
		}})
		for _, f := range w.run(14 * time.Second) {
			if f.Cause != causes.CauseUnknown {
				t.Errorf("%v: %s", family, strings.Join(sentences("", []Finding{f}), ""))
			}
		}
	}
}
