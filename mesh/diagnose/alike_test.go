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

// What looks like a fault of the catalogue and is another one, or something outside of what nodes can see, must not be
// called by its name: people follow the advice.
func TestWhatOnlyLooksAlikeIsNotCalledSo(t *testing.T) {
	t.Parallel()
	onSick := func(change func(s *evidence.Snapshot)) func(at place, s *evidence.Snapshot) {
		return func(at place, s *evidence.Snapshot) {
			if at == (place{sick, mesh.Host}) {
				change(s)
			}
		}
	}
	overlay := func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, sick) && kindIs(from, to, pp, hp)
	}
	for _, c := range []struct {
		name    string
		fault   fault
		prepare func(w *world)
		not     causes.Cause
	}{
		{"the tunnel to the one node of another subnet",
			fault{path: overlay, evidence: func(at place, s *evidence.Snapshot) {
				if at.network == mesh.Host && at.node != sick {
					dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
					s.Links = append(s.Links,
						evidence.Link{Name: "vxlan.calico", Kind: "vxlan", Up: true, LowerUp: true, MTU: 1450,
							VXLAN: &evidence.VXLAN{ID: 4096, Port: 4789}})
					s.Routes = append(s.Routes,
						evidence.Route{Dst: podNet(sick), Via: vtepIP(sick), Dev: "vxlan.calico",
							Table: evidence.MainTable, Type: evidence.RouteUnicast, Onlink: true})
				}
			}}, func(w *world) { w.hostRoutes = true }, causes.PodCIDROverlapsLAN},
		{"pings pass by the tunnel, and nothing else does", fault{path: func(from, to place) (effect, bool) {
			return effect{fails: notPing, code: probe.CodeTimeout, forth: true}, from.node != to.node &&
				kindIs(from, to, pp, hp)
		}}, nil, causes.VXLANBlocked},
		{"the network checks sources, and the node forwards what it hides",
			fault{path: func(from, to place) (effect, bool) {
				return dies(true, true), from.node != to.node &&
					(touches(from, to, sick) && kindIs(from, to, pp) || to == place{sick, mesh.Pod})
			}}, func(w *world) { w.hostRoutes = true }, causes.ForwardDropped},
		{"kube-proxy's IPVS holds all Service addresses",
			fault{service: brokenService("dns-vip", sick, probe.CodeTimeout, "").service,
				evidence: onSick(func(s *evidence.Snapshot) {
					s.Links = append(s.Links, evidence.Link{
						Name: "kube-ipvs0", Kind: "dummy",
						Addrs: []netip.Prefix{netip.MustParsePrefix("10.96.0.10/32")},
					})
				})}, func(w *world) { w.services = true }, causes.DNSCacheDown},
		{"kube-router holds all Service addresses",
			fault{service: brokenService("dns-vip", sick, probe.CodeTimeout, "").service,
				evidence: onSick(func(s *evidence.Snapshot) {
					s.Links = append(s.Links, evidence.Link{
						Name: "kube-dummy-if", Kind: "dummy",
						Addrs: []netip.Prefix{netip.MustParsePrefix("10.96.0.10/32")},
					})
				})}, func(w *world) { w.services = true }, causes.DNSCacheDown},
		{"the other interface of the node answers ARP", fault{path: func(from, to place) (effect, bool) {
			return dies(true, false), to == place{sick, mesh.Host} && from.node != sick ||
				touches(from, to, sick) && kindIs(from, to, pp, hp)
		}, evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{sick, mesh.Host}) {
				s.Links = append(s.Links, evidence.Link{Name: "eth1", Up: true, LowerUp: true, MAC: macOf(0x77, sick)})
			}
			for i := range s.Neighbors {
				if at.network == mesh.Host && s.Neighbors[i].IP == hostAddr(sick) {
					s.Neighbors[i].MAC = macOf(0x77, sick)
				}
			}
		}}, nil, causes.DuplicateNodeIP},
		{"a rule for marked packets", fault{path: func(from, to place) (effect, bool) {
			return dies(false, true), from == place{sick, mesh.Pod} && to == place{sick, mesh.Host}
		}, evidence: onSick(func(s *evidence.Snapshot) {
			s.Rules = append(s.Rules, evidence.Rule{
				Priority: 5210, Mark: 0x80000, Mask: 0xff0000, Table: evidence.MainTable, Action: evidence.RuleLookup,
			})
		})}, nil, causes.PolicyRuleHijack},
		{"a dead node alone in its subnet",
			fault{path: cutAndSilent, silent: silentSick, evidence: func(at place, s *evidence.Snapshot) {
				// others have a route of their own, this one is behind the gateway
				if at.network == mesh.Host && at.node != sick {
					s.Links[0].Addrs = []netip.Prefix{netip.PrefixFrom(hostAddr(at.node), 32)}
					dropRoutes(s, func(r evidence.Route) bool { return r.Dst == nodeNet() })
					for n := range 6 {
						if n != sick {
							s.Routes = append([]evidence.Route{{Dst: netip.PrefixFrom(hostAddr(n), 32), Dev: "eth0",
								Table: evidence.MainTable,
								Type:  evidence.RouteUnicast}}, s.Routes...)
						}
					}
				}
			}}, nil, causes.RoutesWithdrawn},
	} {
		t.Run(c.name, func(t *testing.T) {
			if f := one(t, c.fault, c.prepare); f.Cause == c.not {
				t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
			} else {
				t.Logf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
			}
		})
	}
}

// TestASecurityGroupIsNotTheHostFirewallInWords: a security group in front of a node lets flows of before live on.
// Without a rule or a counter on the node, its own firewall must not be blamed in words either, see
// TestWhatOnlyLooksAlikeIsNotCalledSo.
func TestASecurityGroupIsNotTheHostFirewallInWords(t *testing.T) {
	f := one(t, fault{path: func(from, to place) (effect, bool) {
		old := effect{fails: onlyTCP, lossy: 0.2, forth: true}
		switch {
		case kindIs(from, to, hh):
			return old, touches(from, to, sick) && to.node == sick
		case kindIs(from, to, ph) && to.node == sick:
			return old, from.node != sick
		}
		return effect{fails: everything, forth: true}, touches(from, to, sick) && kindIs(from, to, pp, hp)
	}}, nil)
	t.Logf("%s/%q %.2f: %s", f.Kind, f.Cause, f.Confidence, f.Summary)
	if f.Cause == causes.CauseUnknown && strings.Contains(f.Summary, "The host firewall of") {
		t.Error("the cause is unknown, and the sentence names it")
	}
}

func TestLargePacketsLostInsideANode_AreNoFaultOfTheUnderlay(t *testing.T) {
	for _, w := range []*world{newWorld(t, 5, nil).start(), startWithEvidence(t, 5)} {
		w.inject(fault{path: func(_, to place) (effect, bool) {
			return effect{fails: onlyBig, size: 1000}, to == place{2, mesh.Host}
		}})
		w.run(30 * time.Second)
		w.wantCause(causes.CauseUnknown)
	}
}

// A node that has lost one of two interfaces sends from the other, while a peer still sends to the first one's MAC.
func TestHostsThatReachEachOtherOneWay_ShowNoFilterOfTheUnderlay(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), between(from, to, 1, 2) && (from.node == 2 || to.network == mesh.Pod)
	}})
	w.run(30 * time.Second)
	w.wantCause(causes.CauseUnknown)
}
