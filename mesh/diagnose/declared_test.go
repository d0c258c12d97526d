package diagnose

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

// firstDay is a fault that is in force before the agents start, so that no baseline exists.
type firstDay struct {
	planeFault
	reads dataPlane
	// want is the cause of the only finding, and isProven whether that is concluded.
	want     causes.Cause
	isProven bool
	// externalIP is that of the sick node.
	externalIP netip.Addr
}

func firstDays() []firstDay {
	return slices.Concat(firstDaysOfRoutes(), firstDaysOfBGP(), firstDaysOfNAT())
}

func withoutPodRoutes(n *node) {
	dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Via.IsValid() && r.Dst.Bits() > 0 })
}

func firstDaysOfRoutes() []firstDay {
	router := netip.MustParseAddr("192.0.2.254")
	cloudSetup := func(n *node) {
		own := netip.PrefixFrom(n.host(n.self), 32)
		n.rule(evidence.Rule{Priority: 30400, From: own, Table: 30400, Action: evidence.RuleLookup})
		n.route(defaultIPv4, router, uplink).Table = 30400
		n.Counters[evidence.IPReversePathFilter].Growth = 400
	}
	inside := func(from, to place) (effect, bool) { return dies(true, true), from.node == to.node }
	viaRouter := func(n *node) {
		n.peers(func(m int) { n.route(netip.PrefixFrom(n.pod(m), 32), router, uplink) })
	}
	return []firstDay{
		{planeFault{name: "a rule takes the way back", path: inside, change: cloudSetup,
			says: []string{"ip rule del", "30400"}, untrue: []string{"rp_filter"}},
			calicoVXLAN, causes.PolicyRuleHijack, true, netip.Addr{}},
		{planeFault{name: "no route leads into the tunnel", path: everyOverlay, change: withoutPodRoutes,
			says: []string{"vxlan.calico", "node names"}, untrue: []string{"Only routes"}},
			calicoVXLAN, causes.OverlayRoutesMissing, true, netip.Addr{}},
		{planeFault{name: "host-gw has no routes", path: everyOverlay, change: withoutPodRoutes,
			says: []string{"cloud route table"}}, hostGW, causes.RoutesWithdrawn, false, netip.Addr{}},
		{planeFault{name: "a route hides the CNI's", path: everyOverlay, change: viaRouter,
			says: []string{"via 192.0.2.254"}}, hostGW, causes.RouteWrong, false, netip.Addr{}},
		{planeFault{name: "the routes are right", path: everyOverlay},
			hostGW, causes.CauseUnknown, false, netip.Addr{}},
	}
}

func firstDaysOfBGP() []firstDay {
	wrong := netip.MustParseAddr("172.20.0.3")
	misdetected := func(isToldByPeers bool) func(*node) {
		return func(n *node) {
			withdraw(n, block(sick))
			n.sessions(func(m int) bool { return n.self != sick && m != sick })
			if n.self == sick {
				n.link("eth1", "", 1500, netip.PrefixFrom(wrong, 24))
			}
			switch {
			case isToldByPeers && n.self != sick:
				n.BGPAttempts = []evidence.BGPAttempt{{Source: n.host(n.self), Peer: wrong}}
			case !isToldByPeers && n.self == sick:
				n.BGPAttempts = []evidence.BGPAttempt{{Source: wrong, Peer: n.host(0)}}
			}
		}
	}
	filtered := func(n *node) {
		withdraw(n, block(sick))
		n.sessions(func(m int) bool { return n.self != sick && m != sick })
		n.BGPAttempts = []evidence.BGPAttempt{{Source: n.host(n.self), Peer: n.host(sick)}}
	}
	says := []string{"172.20.0.3 of eth1", "IP_AUTODETECTION_METHOD"}
	return []firstDay{
		{planeFault{name: "BGP has another source", path: podsWithdrawn, change: misdetected(false), says: says},
			calicoBGP, causes.BGPAddressWrong, true, netip.Addr{}},
		{planeFault{name: "BGP has another neighbour", path: podsWithdrawn, change: misdetected(true), says: says},
			calicoBGP, causes.BGPAddressWrong, true, netip.Addr{}},
		{planeFault{name: "BGP has the right addresses", path: podsWithdrawn, change: filtered},
			calicoBGP, causes.BGPSessionDown, true, netip.Addr{}},
	}
}

func firstDaysOfNAT() []firstDay {
	public := netip.MustParseAddr("198.51.100.3")
	behindNAT := func(from, to place) (effect, bool) {
		if from.node == sick && to.node != sick && to.network == mesh.Host {
			return effect{source: public, isAlwaysTranslated: true}, true
		}
		return dies(to.node == sick, from.node == sick), touches(from, to, sick)
	}
	fromPods := func(from, to place) (effect, bool) {
		e := dies(false, true)
		e.source, e.isAlwaysTranslated = netip.MustParseAddr("192.0.2.200"), true
		return e, from.node != to.node && from.network == mesh.Pod
	}
	return []firstDay{
		{planeFault{name: "a node is behind NAT", path: behindNAT, says: []string{"198.51.100.3, its ExternalIP"}},
			flannelVXLAN, causes.AddressTranslated, true, public},
		{planeFault{name: "it has no ExternalIP", path: behindNAT, untrue: []string{"its ExternalIP"}},
			flannelVXLAN, causes.AddressTranslated, false, netip.Addr{}},
		{planeFault{name: "all pods have a foreign source", path: fromPods, says: []string{"from 192.0.2.200"}},
			flannelVXLAN, causes.AddressTranslated, true, netip.Addr{}},
	}
}

func TestDeclared_NamesFaultsWithoutABaseline(t *testing.T) {
	t.Parallel()
	for _, f := range firstDays() {
		t.Run(f.name, func(t *testing.T) {
			w := newWorld(t, 4, nil)
			w.evidence, w.reads = true, f.reads
			if f.externalIP.IsValid() {
				w.facts = map[string]NodeFacts{w.names[sick]: {ExternalIPs: []netip.Addr{f.externalIP}}}
			}
			f.into(w)
			found := w.start().run(30 * time.Second)
			said := strings.Join(sentences("", found), "\n")
			isConcluded := func(c causes.Claim) bool { return c.Grade == causes.Concluded }
			if len(found) != 1 || found[0].Cause != f.want ||
				slices.ContainsFunc(found[0].Claims, isConcluded) != f.isProven {
				t.Fatalf("want only %q, proven %v:\n%s", f.want, f.isProven, said)
			}
			for _, word := range f.says {
				if !strings.Contains(said, word) {
					t.Errorf("%q is missing:\n%s", word, said)
				}
			}
			for _, word := range f.untrue {
				ever := strings.Join(sentences("", slices.Collect(maps.Values(w.seen))), "\n")
				if strings.Contains(ever, word) {
					t.Errorf("%q is false here:\n%s", word, ever)
				}
			}
		})
	}
}
