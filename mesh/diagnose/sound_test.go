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

// unsound is a fault whose true cause the evidence does not show, or shows elsewhere than where a hasty
// look puts it. What is said must be right or less.
type unsound struct {
	name     string
	path     func(from, to place) (effect, bool)
	evidence func(w *world, at place, s *evidence.Snapshot)
	routes   bool // plain routes in place of a tunnel
	blind    bool // no evidence at all
	// never are causes that must not be named, words those that must not be used, cause one that must be.
	never []causes.Cause
	words []string
	cause causes.Cause
	kind  causes.Kind
}

const sick = 2 // the node that suffers

func toward(k int) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		return dies(to.node == k, from.node == k), touches(from, to, k) && kindIs(from, to, pp, hp)
	}
}

func everyOverlay(from, to place) (effect, bool) {
	return dies(true, true), from.node != to.node && kindIs(from, to, pp, hp)
}

func forwarding(from, to place) (effect, bool) {
	return dies(true, true), forwardingHit(sick, from, to)
}

func hostOf(at place, k int) bool { return at == place{k, mesh.Host} }

func unsounds() []unsound {
	forwardWords := []string{"FORWARD", "kube-proxy"}
	return []unsound{
		{name: "loss of a forwarding fault in one direction is no FORWARD chain",
			never: []causes.Cause{causes.ForwardDropped}, words: forwardWords,
			path: func(from, to place) (effect, bool) {
				return dies(to.node == sick, from.node == sick), forwardingHit(sick, from, to)
			}},
		{name: "peers lack the route where nodes are the next hops", routes: true,
			never: []causes.Cause{causes.ForwardDropped}, words: forwardWords, cause: causes.RoutesWithdrawn,
			path: forwarding, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Host && at.node != sick {
					dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
				}
			}},
		{name: "the routes are gone on both sides", routes: true, never: []causes.Cause{causes.ForwardDropped},
			words: append(forwardWords, "tunnel"), cause: causes.RoutesWithdrawn,
			path: forwarding, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Host {
					dropRoutes(s, func(r evidence.Route) bool {
						return r.Via.IsValid() && r.Dst.Bits() > 0 && (at.node == sick || r.Dst == podNet(sick))
					})
				}
			}},
		{name: "nobody told of the pods", never: []causes.Cause{causes.ForwardDropped}, words: forwardWords,
			path: forwarding,
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Pod {
					s.Lookups = nil
				}
			}},
		{name: "eBPF forwards", never: []causes.Cause{causes.ForwardDropped}, words: forwardWords, path: forwarding,
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Host {
					s.Links = append(s.Links, evidence.Link{Name: "cilium_host", Kind: "veth", Up: true, LowerUp: true})
				}
			}},
		{name: "a tunnel without ports or entries", never: []causes.Cause{causes.VXLANPortBlocked},
			words: []string{"UDP port 0", "8472"}, path: toward(sick),
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if l := s.Link("flannel.1"); l != nil {
					l.Kind, l.VXLAN = "wireguard", nil
					s.FDB = nil
					dropNeighbors(s, func(n evidence.Neighbor) bool { return n.Dev == "flannel.1" })
				}
			}},
		{name: "overlay dead everywhere, no evidence", blind: true, never: []causes.Cause{causes.VXLANBlocked},
			words: []string{"8472", "nothing on the nodes differs"}, path: everyOverlay},
		{name: "overlay dead everywhere, every tunnel end is an address that all nodes have",
			never: []causes.Cause{causes.VXLANBlocked}, cause: causes.VTEPAddressWrong,
			words: []string{"8472", "nothing on the nodes differs"}, path: everyOverlay,
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				nat := netip.MustParsePrefix("10.0.2.15/24")
				if at.network == mesh.Host {
					s.Links = append(s.Links,
						evidence.Link{Name: "enp0s3", Up: true, LowerUp: true, Addrs: []netip.Prefix{nat}})
					for i := range s.FDB {
						s.FDB[i].Dst = nat.Addr()
					}
				}
			}},
		{name: "the peers' entry for the node is docker0's address, which every node has",
			cause: causes.VTEPAddressWrong, never: []causes.Cause{causes.VXLANPortBlocked}, path: toward(sick),
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				docker := netip.MustParsePrefix("172.17.0.1/16")
				if at.network != mesh.Host {
					return
				}
				s.Links = append(s.Links,
					evidence.Link{Name: "docker0", Kind: "bridge", Up: true, Addrs: []netip.Prefix{docker}})
				for i := range s.FDB {
					if s.FDB[i].Dst == hostAddr(sick) {
						s.FDB[i].Dst = docker.Addr()
					}
				}
			}},
		{name: "connection tracking 96 % full without a drop", never: []causes.Cause{causes.ConntrackFull},
			words: []string{"connection tracking"}, path: toward(sick),
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if hostOf(at, sick) {
					s.Sysctls["net.netfilter.nf_conntrack_count"] = 251658
				}
			}},
		{name: "forwarding is off on an interface that is not on the way", never: []causes.Cause{causes.IPForwardOff},
			path: forwarding,
			evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if hostOf(at, sick) {
					s.Links = append(s.Links, evidence.Link{Name: "eth9", Up: true, LowerUp: true})
					s.Sysctls["net.ipv4.conf.eth9.forwarding"] = 0
				}
			}},
		{name: "a shaped queue of another pod", never: []causes.Cause{causes.QueueShaped},
			path: func(from, to place) (effect, bool) {
				return effect{lossy: 0.2, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if hostOf(at, sick) {
					s.Links = append(s.Links,
						evidence.Link{
							Name: "bwp1234", Kind: "veth", Master: "cni0", Up: true, LowerUp: true, Qdisc: "tbf",
						})
				}
			}},
		{name: "a policy rule that others have for another table", never: []causes.Cause{causes.PolicyRuleHijack},
			words: []string{"Delete"},
			path: func(from, to place) (effect, bool) {
				return dies(false, true), from == place{sick, mesh.Pod} && to == place{sick, mesh.Host}
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Host {
					s.Rules = append(s.Rules,
						evidence.Rule{Priority: 1024, Table: uint32(2 + at.node), Action: evidence.RuleLookup})
				}
			}},
		{name: "the route to a node's own pods leads into the tunnel", words: []string{"bridge or veth"},
			cause: causes.RouteWrong, path: func(from, to place) (effect, bool) {
				return dies(true, true), forwardingHit(sick, from, to) || from.node == sick && to.node == sick
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if hostOf(at, sick) {
					s.Routes = append([]evidence.Route{{Dst: podNet(sick), Via: vtepIP(92), Dev: "flannel.1",
						Table: evidence.MainTable, Type: evidence.RouteUnicast}}, s.Routes...)
				}
			}},
		{name: "links of pods that have names of their own, as on every node",
			never: []causes.Cause{causes.BridgeMissing}, words: []string{"bridge cali"},
			path: func(from, to place) (effect, bool) {
				return dies(true, true), forwardingHit(sick, from, to) || from.node == sick && to.node == sick
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network != mesh.Host {
					return
				}
				name := "cali1"
				if at.node == sick {
					name = "cali2"
				}
				*s.Link("cni0") = evidence.Link{Name: name, Kind: "veth", Up: true, LowerUp: true, MTU: 1450}
				for i := range s.Routes {
					if s.Routes[i].Dev == "cni0" {
						s.Routes[i].Dev = name
					}
				}
			}},
		{name: "an MTU of routes that the CNI sets everywhere", never: []causes.Cause{causes.RouteMTULow},
			words: []string{"Remove the MTU"}, path: func(from, to place) (effect, bool) {
				return effect{fails: onlyBig, size: 1400}, touches(from, to, sick)
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				for i := range s.Routes {
					if s.Routes[i].Dev == "flannel.1" {
						s.Routes[i].MTU = 1400
					}
				}
			}},
		{name: "the peers throw the node's packets away for their checksum", kind: causes.OverlayBroken,
			cause: causes.TunnelChecksum, never: []causes.Cause{causes.VXLANPortBlocked},
			path: func(from, to place) (effect, bool) {
				return dies(from.node == sick, to.node == sick), touches(from, to, sick) && kindIs(from, to, pp, hp)
			}, evidence: func(_ *world, at place, s *evidence.Snapshot) {
				if at.network == mesh.Host && at.node != sick {
					grow(s, evidence.UDPInCsumErrors, 100)
				}
			}},
	}
}

func TestNothingIsSaidThatTheEvidenceDoesNotShow(t *testing.T) {
	t.Parallel()
	for _, u := range unsounds() {
		t.Run(u.name, func(t *testing.T) {
			w := newWorld(t, 6, nil)
			w.evidence, w.hostRoutes = !u.blind, u.routes
			w.start()
			f := fault{path: u.path}
			if u.evidence != nil {
				f.evidence = func(at place, s *evidence.Snapshot) { u.evidence(w, at, s) }
			}
			w.inject(f)
			found := w.run(14 * time.Second)
			if len(found) != 1 {
				t.Errorf("%d findings, want one", len(found))
			}
			for _, f := range w.seen {
				if slices.Contains(u.never, f.Cause) {
					t.Errorf("cause %s: %s", f.Cause, f.Summary)
				}
				for _, word := range u.words {
					if strings.Contains(f.Summary+f.Check, word) {
						t.Errorf("%q in: %s [%s]", word, f.Summary, f.Check)
					}
				}
			}
			for _, f := range found {
				if u.cause != "" && f.Cause != u.cause || u.kind != "" && f.Kind != u.kind {
					t.Errorf("%s/%s, want %s/%s: %s %+v", f.Kind, f.Cause, u.kind, u.cause, f.Summary, f.Walk)
				}
				t.Logf("%s/%s %.2f: %s [%s]", f.Kind, f.Cause, f.Confidence, f.Summary, f.Check)
			}
		})
	}
}

func TestNothingIsAskedWhileNothingIsWrong(t *testing.T) {
	w := startWithEvidence(t, 6)
	if w.run(5 * time.Second); len(w.tracker.Questions()) != 0 {
		t.Fatalf("healthy, yet asked: %v", w.tracker.Questions())
	}
	w.inject(fault{path: toward(sick)})
	w.run(5 * time.Second)
	asked := w.tracker.Questions()
	own := mesh.Key{Node: w.names[sick], Network: mesh.Host}
	into := slices.ContainsFunc(asked[own], func(q evidence.Question) bool {
		return q.Destination == podAddr(sick) && q.Source.IsValid() && q.Incoming == "flannel.1"
	})
	if !into {
		t.Errorf("the suspect is not asked of what arrives: %v", asked)
	}
	for key, list := range asked {
		if len(list) > evidence.MaxQuestions || key.Network != mesh.Host {
			t.Errorf("%v is asked %d questions", key, len(list))
		}
	}
	w.heal()
	if w.run(10 * time.Second); len(w.tracker.Questions()) != 0 {
		t.Errorf("healed, yet asked: %v", w.tracker.Questions())
	}
}

// However often a fault has come and gone, nobody reads of it beside a clean matrix for long.
func TestAFindingThatCameAndWentEndsSoonAfterItsPathsAreWell(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	for range 6 {
		w.inject(fault{path: toward(sick)})
		w.run(12 * time.Second)
		w.heal()
		w.run(13 * time.Second)
	}
	w.inject(fault{path: toward(sick)})
	if found := w.run(12 * time.Second); len(found) == 0 {
		t.Fatal("not found")
	}
	w.heal()
	healed := w.now
	for len(w.step(500*time.Millisecond)) > 0 {
		if w.now.Sub(healed) > 17*time.Second { // the paths' own windows count as well
			t.Fatal("still open beside a clean matrix")
		}
	}
	t.Logf("closed after %v", w.now.Sub(healed))
}

// Counters of IPv4 say nothing of what IPv6 loses.
func TestNoCounterOfIPv4ProvesAFaultOfIPv6(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.evidence, w.dual, w.v6only = true, true, true
	w.start()
	lost := toward(sick)
	w.inject(fault{path: lost, evidence: func(at place, s *evidence.Snapshot) {
		if hostOf(at, sick) {
			s.Sysctls["net.ipv4.conf.all.rp_filter"] = 1
			s.Sysctls["net.ipv4.conf.eth0.rp_filter"] = 1
			grow(s, evidence.IPReversePathFilter, 300)
		}
	}})
	w.run(14 * time.Second)
	for _, f := range w.seen {
		if f.Cause != causes.CauseUnknown {
			t.Errorf("said: %s/%s %s", f.Kind, f.Cause, f.Summary)
		}
	}
	if len(w.seen) == 0 {
		t.Error("not found")
	}
}

// What a node cannot ask since its routes are withdrawn is no fault of its own.
func TestServicesThatWithdrawnRoutesCutOffAreTheirConsequence(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.evidence, w.hostRoutes, w.services = true, true, true
	w.start()
	w.inject(fault{path: forwarding, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && at.node != sick {
			dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
		}
	}, service: func(at place, s *probe.Service) {
		if at == (place{sick, mesh.Pod}) {
			s.State, s.Code = probe.Failing, probe.CodeTimeout
		}
	}})
	w.expect(w.run(16*time.Second),
		truth{kind: causes.RoutingBroken, cause: causes.RoutesWithdrawn, nodes: []int{sick}})
}

// Where no node has a tunnel nothing is said of tunnels.
func TestWithoutATunnelADeadPodNetworkIsBrokenRouting(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.evidence, w.hostRoutes = true, true
	w.start()
	w.inject(fault{path: everyOverlay, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host {
			dropRoutes(s, func(r evidence.Route) bool { return r.Via.IsValid() && r.Dst.Bits() > 0 })
		}
	}})
	found := w.run(14 * time.Second)
	w.expect(found, truth{kind: causes.RoutingBroken, cause: causes.RoutesWithdrawn})
	for _, f := range found {
		if strings.Contains(f.Summary, "tunnel") || !strings.Contains(f.Summary, "default route") {
			t.Error(f.Summary)
		}
	}
}
