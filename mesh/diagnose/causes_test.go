package diagnose

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// shown is a fault whose cause the evidence shows. Its functions get the number k of the broken node, and o, that of
// another one.
type shown struct {
	name string
	// least is the smallest number of nodes that show the cause.
	least    int
	kind     causes.Kind
	cause    causes.Cause
	path     func(k, o int, from, to place) (effect, bool)
	silent   func(k int, at place) bool
	evidence func(w *world, k, o int, at place, s *evidence.Snapshot)
	// pair says that the place is the pair k, o; both that the location names o besides k; wide that
	// it is the whole cluster.
	pair, both, wide bool
}

func overlayOf(forth, back bool) func(k, _ int, from, to place) (effect, bool) {
	return func(k, _ int, from, to place) (effect, bool) {
		e := dies(forth, back)
		if from.node == k { // forth and back are meant towards k
			e = dies(back, forth)
		}
		return e, touches(from, to, k) && kindIs(from, to, pp, hp)
	}
}

func overlayPair(k, o int, from, to place) (effect, bool) {
	return dies(from.node == k, from.node == o), between(from, to, k, o) && kindIs(from, to, pp, hp)
}

func forwardingOf(k, _ int, from, to place) (effect, bool) {
	return dies(true, true), forwardingHit(k, from, to)
}

func detached(k, _ int, from, to place) (effect, bool) {
	return dies(true, true), forwardingHit(k, from, to) || from.node == k && to.node == k
}

func cutOff(k, _ int, from, to place) (effect, bool) { return dies(true, true), touches(from, to, k) }

// onHost makes evidence of what the host agent of node k reads.
func onHost(
	change func(w *world, k, o int, s *evidence.Snapshot),
) func(w *world, k, o int, at place, s *evidence.Snapshot) {
	return func(w *world, k, o int, at place, s *evidence.Snapshot) {
		if at == (place{k, mesh.Host}) {
			change(w, k, o, s)
		}
	}
}

// onPeers makes evidence of what all other host agents read.
func onPeers(
	change func(w *world, k, o int, at place, s *evidence.Snapshot),
) func(w *world, k, o int, at place, s *evidence.Snapshot) {
	return func(w *world, k, o int, at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && at.node != k {
			change(w, k, o, at, s)
		}
	}
}

func podSilent(k int, at place) bool { return at == place{k, mesh.Pod} }

func tunnelDown(_ *world, _, _ int, s *evidence.Snapshot) {
	s.Link("flannel.1").Up = false
	s.Listeners = nil
	dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "flannel.1" })
	dropNeighbors(s, func(n evidence.Neighbor) bool { return n.Dev == "flannel.1" })
}

// takesPodNetwork gives node o the pod network of node k, and others send there what is for that.
func takesPodNetwork(k, o int, at place, s *evidence.Snapshot) {
	if at.network != mesh.Host {
		return
	}
	if at.node == o {
		s.Link("cni0").Addrs = []netip.Prefix{netip.PrefixFrom(gateway(k), 24)}
		s.Link("flannel.1").Addrs = []netip.Prefix{netip.PrefixFrom(vtepIP(k), 32)}
	}
	for i := range s.Neighbors {
		if s.Neighbors[i].IP == vtepIP(k) && at.node != o {
			s.Neighbors[i].MAC = macOf(0xee, o)
		}
	}
}

func shownFaults() []shown {
	big := func(from, to place, k int, set ...mesh.PathKind) bool {
		return touches(from, to, k) && kindIs(from, to, set...)
	}
	return append(damaged(), []shown{
		{name: "fw-agent-port", least: 3, kind: causes.PortBlocked, cause: causes.AgentPortBlocked,
			path: func(k, _ int, _, to place) (effect, bool) {
				return effect{fails: onlyTCP, forth: true}, hostOf(to, k)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { vanish(s, 400) })},
		{name: "dup-podcidr", least: 4, kind: causes.AddressConflict, cause: causes.DuplicatePodCIDR, both: true,
			path:     overlayOf(true, false),
			evidence: func(_ *world, k, o int, at place, s *evidence.Snapshot) { takesPodNetwork(k, o, at, s) }},
		{name: "dup-podcidr-sameip", least: 5, kind: causes.AddressConflict, cause: causes.DuplicatePodIP, both: true,
			path: overlayOf(true, false),
			evidence: func(_ *world, k, o int, at place, s *evidence.Snapshot) {
				if takesPodNetwork(k, o, at, s); at == (place{o, mesh.Pod}) {
					s.Link("eth0").Addrs = []netip.Prefix{netip.PrefixFrom(podAddr(k), 24)}
				}
			}},
		{name: "podcidr-overlaps-lan", least: 3, kind: causes.AddressConflict, cause: causes.PodCIDROverlapsLAN,
			path: overlayOf(true, false),
			evidence: onPeers(func(_ *world, k, _ int, _ place, s *evidence.Snapshot) {
				s.Routes = append(
					[]evidence.Route{{Dst: netip.PrefixFrom(vtepIP(k), 25), Via: netip.MustParseAddr("192.0.2.254"),
						Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast}}, s.Routes...)
			})},
		{name: "docker0-overlaps-nodenet", least: 3, kind: causes.AddressConflict,
			cause: causes.BridgeOverlapsNodeNetwork, path: cutOff,
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Links = append(s.Links, evidence.Link{
					Name: "docker0", Kind: "bridge", Up: true,
					Addrs: []netip.Prefix{netip.MustParsePrefix("192.0.3.254/17")},
				})
				s.Routes = append([]evidence.Route{{Dst: netip.MustParsePrefix("192.0.0.0/17"), Dev: "docker0",
					Table: evidence.MainTable, Type: evidence.RouteUnicast}}, s.Routes...)
			})},
		{name: "dup-ip", least: 4, kind: causes.AddressConflict, cause: causes.DuplicateNodeIP,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{fails: notPing, code: probe.CodeRefused, forth: true}, touches(from, to, k)
			}, evidence: onPeers(func(_ *world, k, _ int, _ place, s *evidence.Snapshot) {
				for i := range s.Neighbors {
					if s.Neighbors[i].IP == hostAddr(k) {
						s.Neighbors[i].MAC = evidence.MAC{0x36, 0x59}
					}
				}
			})},
		{name: "iptables-flush", least: 3, kind: causes.ForwardingBroken, cause: causes.ForwardDropped,
			path: forwardingOf, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				grow(s, evidence.IPInReceives, 230)
				grow(s, evidence.IPForwarded, 230)
			})},
		{name: "ip-forward-0", least: 2, kind: causes.ForwardingBroken, cause: causes.IPForwardOff, path: forwardingOf,
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Sysctls["net.ipv4.ip_forward"] = 0
				grow(s, evidence.IPInAddrErrors, 154)
			})},
		{name: "nm-cni0-down", least: 3, kind: causes.PodAttachmentBroken, cause: causes.BridgeDown, path: detached,
			silent: podSilent,
			evidence: onHost(func(_ *world, k, _ int, s *evidence.Snapshot) {
				s.Link("cni0").Up = false
				dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "cni0" })
			})},
		{name: "nm-cni0-noaddr", least: 3, kind: causes.PodAttachmentBroken, cause: causes.BridgeAddressMissing,
			path: detached, silent: podSilent,
			evidence: onHost(func(_ *world, k, _ int, s *evidence.Snapshot) {
				s.Link("cni0").Addrs = nil
				dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "cni0" })
			})},
		{name: "cni0 gone", least: 3, kind: causes.PodAttachmentBroken, cause: causes.BridgeMissing, path: detached,
			silent: podSilent,
			evidence: onHost(func(_ *world, k, _ int, s *evidence.Snapshot) {
				s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "cni0" })
				dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "cni0" })
			})},
		{name: "nm-flannel-down", least: 3, kind: causes.OverlayBroken, cause: causes.OverlayDeviceDown,
			path: overlayOf(true, true), evidence: onHost(tunnelDown)},
		{name: "nm-flannel-bounced", least: 3, kind: causes.OverlayBroken, cause: causes.OverlayRoutesMissing,
			path: overlayOf(false, true),
			evidence: onHost(func(w *world, k, o int, s *evidence.Snapshot) {
				tunnelDown(w, k, o, s)
				s.Link("flannel.1").Up = true
			})},
		{name: "neighbours gone", least: 3, kind: causes.OverlayBroken, cause: causes.OverlayPeersMissing,
			path: overlayOf(false, true),
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				dropNeighbors(s, func(n evidence.Neighbor) bool { return n.Dev == "flannel.1" })
			})},
		{name: "vxlan-gone", least: 3, kind: causes.OverlayBroken, cause: causes.OverlayDeviceMissing,
			path: overlayOf(true, true),
			evidence: onHost(func(w *world, k, o int, s *evidence.Snapshot) {
				tunnelDown(w, k, o, s)
				s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "flannel.1" })
			})},
		{name: "vxlan-port-mismatch", least: 3, kind: causes.OverlayBroken, cause: causes.VXLANPortMismatch,
			path:     overlayOf(true, true),
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("flannel.1").VXLAN.Port = 4789 })},
		{name: "another VNI", least: 3, kind: causes.OverlayBroken, cause: causes.VXLANIDMismatch,
			path:     overlayOf(true, true),
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("flannel.1").VXLAN.ID = 7 })},
		{name: "vtep-wrong-ip", least: 3, kind: causes.OverlayBroken, cause: causes.VTEPAddressWrong,
			path: overlayOf(true, false),
			evidence: onPeers(func(_ *world, k, _ int, _ place, s *evidence.Snapshot) {
				for i := range s.FDB {
					if s.FDB[i].Dst == hostAddr(k) {
						s.FDB[i].Dst = netip.MustParseAddr("192.0.2.200")
					}
				}
			})},
		{name: "vtep with a new mac", least: 3, kind: causes.OverlayBroken, cause: causes.VTEPMACWrong,
			path: overlayOf(true, false),
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Link("flannel.1").MAC = evidence.MAC{9, 9}
			})},
		{name: "fw-8472-in", least: 3, kind: causes.OverlayBroken, cause: causes.VXLANPortBlocked,
			path:     overlayOf(true, false),
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { vanish(s, 230) })},
		{name: "fw-8472-in, only by elimination", least: 4, kind: causes.OverlayBroken, cause: causes.VXLANPortBlocked,
			path: overlayOf(true, false), evidence: func(*world, int, int, place, *evidence.Snapshot) {}},
		{name: "the tunnel's port is closed to and from a node", least: 4, kind: causes.OverlayBroken,
			cause: causes.VXLANPortBlocked, path: overlayOf(true, true),
			evidence: func(*world, int, int, place, *evidence.Snapshot) {}},
		{name: "a key of IPsec differs", least: 3, kind: causes.PairBroken, cause: causes.IPsecDrops, pair: true,
			path: overlayPair,
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				grow(s, evidence.XfrmInStateProtoError, 60)
			})},
		{name: "no key of IPsec fits", least: 3, kind: causes.OverlayBroken, cause: causes.IPsecDrops, wide: true,
			path: func(_, _ int, from, to place) (effect, bool) {
				return everyOverlay(from, to)
			}, evidence: func(_ *world, _, _ int, _ place, s *evidence.Snapshot) {
				grow(s, evidence.XfrmInStateProtoError, 90)
			}},
		{name: "a node lacks the keys of IPsec", least: 3, kind: causes.NodeUnreachable,
			cause: causes.IPsecDrops, path: cutOff,
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { grow(s, evidence.XfrmInNoStates, 300) })},
		{name: "conntrack-full", least: 3, kind: causes.NodeUnreachable, cause: causes.ConntrackFull,
			path: func(k, _ int, from, to place) (effect, bool) {
				e := dies(true, true)
				if from.node == k {
					e.code = probe.CodeNotPermitted
				}
				return e, from.node == k || to.node == k
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Sysctls["net.netfilter.nf_conntrack_count"] = 262144
				grow(s, evidence.ConntrackDrop, 317)
			})},
		{name: "nm-cloud-setup", least: 2, kind: causes.NodeRoutingBroken, cause: causes.PolicyRuleHijack,
			path: func(k, _ int, from, to place) (effect, bool) {
				return dies(false, true), from == place{k, mesh.Pod} && to == place{k, mesh.Host}
			}, evidence: onHost(func(_ *world, k, _ int, s *evidence.Snapshot) {
				s.Rules = append(s.Rules, evidence.Rule{
					Priority: 30400, From: netip.PrefixFrom(hostAddr(k), 32), Table: 30400, Action: evidence.RuleLookup,
				})
				s.Routes = append(s.Routes,
					evidence.Route{
						Dst: defaultIPv4, Via: router, Dev: "eth0", Table: 30400, Type: evidence.RouteUnicast,
					})
			})},
		{name: "nic down, told by another way", least: 3, kind: causes.NodeUnreachable,
			cause: causes.NICDown, path: cutOff,
			evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("eth0").LowerUp = false })},
		{name: "fdb-missing", least: 4, kind: causes.PairBroken, cause: causes.FDBEntryMissing, pair: true,
			path: overlayPair,
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				s.FDB = slices.DeleteFunc(s.FDB, func(e evidence.FDB) bool { return e.Dst == hostAddr(o) })
			})},
		{name: "neighbour entry missing", least: 4, kind: causes.PairBroken, cause: causes.NeighborEntryMissing,
			pair: true, path: overlayPair,
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				dropNeighbors(s, func(n evidence.Neighbor) bool { return n.IP == vtepIP(o) })
			})},
		{name: "another machine's link address", least: 4, kind: causes.OneWay, cause: causes.NeighborWrong, pair: true,
			path: func(k, o int, from, to place) (effect, bool) {
				return dies(from.node == k, from.node == o), between(from, to, k, o)
			},
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				dropNeighbors(s, func(n evidence.Neighbor) bool { return n.IP == hostAddr(o) })
				s.Neighbors = append(s.Neighbors, evidence.Neighbor{
					IP: hostAddr(o), MAC: macOf(0x66, o), Dev: "eth0", State: evidence.NeighborPermanent,
				})
			})},
		{name: "route-missing", least: 3, kind: causes.PairBroken, cause: causes.RouteMissing, pair: true,
			path: overlayPair,
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(o) })
			})},
		{name: "blackhole route", least: 3, kind: causes.PairBroken, cause: causes.RouteBlackholed, pair: true,
			path: overlayPair,
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				s.Routes = append(s.Routes, evidence.Route{
					Dst: netip.PrefixFrom(podAddr(o), 32), Table: evidence.MainTable, Type: evidence.RouteBlackhole,
				})
			})},
		{name: "a docker network over another node's pods", least: 4, kind: causes.PairBroken, cause: causes.RouteWrong,
			pair: true, path: overlayPair,
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				net := netip.PrefixFrom(gateway(o), 25)
				s.Links = append(s.Links,
					evidence.Link{Name: "br-1", Kind: "bridge", Up: true, Addrs: []netip.Prefix{net}})
				s.Routes = append([]evidence.Route{{Dst: net.Masked(), Dev: "br-1", Table: evidence.MainTable,
					Type: evidence.RouteUnicast}}, s.Routes...)
			})},
		{name: "rp-filter-asym", least: 4, kind: causes.PairBroken, cause: causes.RPFilterDrop, pair: true,
			path: func(k, o int, from, to place) (effect, bool) {
				return dies(from.node == o, from.node == k), between(from, to, k, o) &&
					(kindIs(from, to, pp) || kindIs(from, to, hp) && from.node == o)
			}, evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				grow(s, evidence.IPReversePathFilter, 28)
				dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(o) })
				s.Routes = append(s.Routes, evidence.Route{
					Dst: podNet(o), Via: hostAddr(o), Dev: "eth0", Table: evidence.MainTable,
					Type: evidence.RouteUnicast,
				})
			})},
		{name: "mtu-flannel-low", least: 3, kind: causes.MTUMismatch, cause: causes.OverlayMTULow,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1400}, big(from, to, k, pp, hp) &&
					from.node == k
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Link("flannel.1").MTU = 1400
				grow(s, evidence.IPFragFails, 100)
			})},
		{name: "mtu-pmtud-blackhole", least: 3, kind: causes.MTUBlackhole, cause: causes.FragNeededFiltered,
			path: func(k, _ int, from, to place) (effect, bool) {
				e := effect{fails: bigAndTCP, size: 1400}
				if from.network == mesh.Host {
					e.code = probe.CodeTooBig
				}
				return e, big(from, to, k, pp, hp) && from.node == k
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Link("flannel.1").MTU = 1400
				grow(s, evidence.IPFragFails, 344)
				grow(s, evidence.IPOutDiscards, 344)
			})},
		{name: "mtu-eth0-low", least: 3, kind: causes.MTUMismatch, cause: causes.NICMTULow,
			path: func(k, _ int, from, to place) (effect, bool) {
				e := effect{fails: onlyBig, size: 1400}
				if from.node == k {
					e.code = probe.CodeTooBig
				}
				return e, touches(from, to, k)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("eth0").MTU = 1400 })},
		{name: "mtu-fabric-low", least: 3, kind: causes.MTUBlackhole, cause: causes.UnderlayMTULow,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{fails: bigAndTCP, size: 1450}, big(from, to, k, hh, pp, hp)
			}, evidence: func(*world, int, int, place, *evidence.Snapshot) {}},
		{name: "mtu-pods-1500", least: 3, kind: causes.MTUMismatch, cause: causes.PodMTUHigh, wide: true,
			path: func(_, _ int, from, to place) (effect, bool) {
				return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1450}, from.node != to.node &&
					kindIs(from, to, pp, hp)
			}, evidence: func(_ *world, _, _ int, at place, s *evidence.Snapshot) {
				if at.network == mesh.Pod {
					s.Link("eth0").MTU = 1500
				} else {
					s.Link("cni0").MTU = 1500
				}
			}},
		{name: "icmp_echo_ignore_all", least: 3, kind: causes.ProtocolBlocked, cause: causes.ICMPEchoIgnored,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{fails: onlyPing, forth: true}, to == place{k, mesh.Host}
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Sysctls["net.ipv4.icmp_echo_ignore_all"] = 1
			})},
		{name: "icmp-blocked", least: 3, kind: causes.ProtocolBlocked, cause: causes.ICMPFiltered,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{fails: onlyPing, forth: true}, to == place{k, mesh.Host}
			}, evidence: func(*world, int, int, place, *evidence.Snapshot) {}},
		{name: "netem on a node", least: 4, kind: causes.HighLatency, cause: causes.QueueShaped,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{slow: 200 * time.Millisecond}, touches(from, to, k)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("eth0").Qdisc = "netem" })},
		{name: "a bad cable", least: 4, kind: causes.PartialLoss, cause: causes.NICErrors,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: true, back: true}, touches(from, to, k)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) { s.Link("eth0").RX.Errors = 5000 })},
		spineDropsFlows(), spineIsSmall(false), spineRefuses(),
	}...)
}

func (f *shown) fault(w *world, k, o int) fault {
	out := fault{path: func(from, to place) (effect, bool) { return f.path(k, o, from, to) },
		evidence: func(at place, s *evidence.Snapshot) { f.evidence(w, k, o, at, s) }}
	if f.silent != nil {
		out.silent = func(at place) bool { return f.silent(k, at) }
	}
	return out
}

func (f *shown) truth(w *world, k, o int) truth {
	t := truth{name: f.name, kind: f.kind, cause: f.cause, nodes: []int{k}, fault: f.fault(w, k, o)}
	switch {
	case f.wide:
		t.nodes = nil
	case f.pair, f.both:
		t.nodes = []int{k, o}
	}
	return t
}

// Without a tunnel pods of other nodes are behind the nodes themselves.
func TestALANRouteIsFoundWhereThereIsNoTunnel(t *testing.T) {
	const k = 3
	w := newWorld(t, 6, nil)
	w.evidence, w.hostRoutes = true, true
	w.start()
	w.inject(fault{path: func(from, to place) (effect, bool) { return forwardingOf(k, 0, from, to) },
		evidence: func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host && at.node != k {
				s.Routes = append(s.Routes, evidence.Route{
					Dst: netip.PrefixFrom(vtepIP(k), 25), Via: netip.MustParseAddr("192.0.2.254"), Dev: "eth0",
					Table: evidence.MainTable, Type: evidence.RouteUnicast,
				})
			}
		}})
	w.expect(w.run(12*time.Second),
		truth{kind: causes.AddressConflict, cause: causes.PodCIDROverlapsLAN, nodes: []int{k}})
	w.onlyEver(causes.AddressConflict)
}

func TestAMissingRouteIsFoundWhereThereIsNoTunnel(t *testing.T) {
	const k, o = 1, 4
	w := newWorld(t, 6, nil)
	w.evidence, w.hostRoutes = true, true
	w.start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(from.node == k, from.node == o), between(from, to, k, o) && kindIs(from, to, pp, hp, ph)
	}, evidence: func(at place, s *evidence.Snapshot) {
		if at == (place{k, mesh.Host}) {
			dropRoutes(s, func(r evidence.Route) bool { return r.Dst == podNet(o) })
		}
	}})
	w.expect(w.run(12*time.Second), truth{kind: causes.PairBroken, cause: causes.RouteMissing, nodes: []int{k, o}})
	w.onlyEver(causes.PairBroken)
}

// The paths of a node's own address may fail before those of its pods, and then look like a firewall's work.
func TestBrokenRouteToNodes_IsNoBlockedPort(t *testing.T) {
	const k = 2
	toNodes := func(r evidence.Route) bool { return r.Dst.Contains(hostAddr(0)) }
	for cause, damage := range map[causes.Cause]func(*evidence.Snapshot){
		causes.RouteMissing: func(s *evidence.Snapshot) { dropRoutes(s, toNodes) },
		causes.RouteBlackholed: func(s *evidence.Snapshot) {
			for i, r := range s.Routes {
				if toNodes(r) {
					s.Routes[i] = evidence.Route{Dst: r.Dst, Table: r.Table, Type: evidence.RouteBlackhole}
				}
			}
		},
	} {
		t.Run(string(cause), func(t *testing.T) {
			w := newWorld(t, 6, nil)
			w.evidence, w.hostRoutes = true, true
			w.start()
			w.inject(fault{path: func(from, to place) (effect, bool) {
				return dies(from.node == k, to.node == k), touches(from, to, k) && kindIs(from, to, hh, ph)
			}, evidence: func(at place, s *evidence.Snapshot) {
				if at == (place{k, mesh.Host}) {
					damage(s)
				}
			}})
			w.expect(w.run(12*time.Second), truth{kind: causes.NodeUnreachable, cause: cause, nodes: []int{k}})
			w.onlyEver(causes.NodeUnreachable)
		})
	}
}

// In a big mesh a node tells of its ways to some of its peers only, which are not those of a sample by chance.
func TestEvidenceOfSomePeersIsEnoughInABigMesh(t *testing.T) {
	sweep.Only(t)
	const n, k, o = 40, 27, 31
	for _, f := range shownFaults() {
		w := newWorld(t, n, nil)
		w.evidence, w.limit, w.hurt = true, 9, []int{k, o}
		w.start()
		truth := f.truth(w, k, o)
		w.inject(truth.fault)
		for _, wrong := range w.check(w.run(12*time.Second), truth) {
			t.Errorf("%s: %s", f.name, wrong)
		}
	}
}

// What a node read while its link was down is late when it comes: packets get out again by then.
func TestALinkThatWasDownIsNoCauseOfWhatIsLeft(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			return dies(true, false), touches(from, to, 2) && to.node == 2 && kindIs(from, to, hh, ph)
		},
		evidence: func(at place, s *evidence.Snapshot) {
			if at == (place{2, mesh.Host}) {
				s.Link("eth0").LowerUp = false
			}
		},
	})
	w.run(15 * time.Second)
	for _, f := range w.seen {
		if f.Cause == causes.NICDown {
			t.Errorf("said: %s", f.Summary)
		}
	}
}

func TestEvidenceNamesTheCause(t *testing.T) { evidenceNamesTheCause(t, false) }

func TestEvidenceNamesTheCause_Sweep(t *testing.T) {
	sweep.Only(t)
	evidenceNamesTheCause(t, true)
}

func evidenceNamesTheCause(t *testing.T, inSweep bool) {
	for _, f := range shownFaults() {
		for _, n := range []int{2, 3, 4, 5, 8, 30} {
			if n < f.least {
				continue
			}
			for seed := range uint64(2) {
				if isSweep(n, seed) != inSweep {
					continue
				}
				t.Run(fmt.Sprintf("%s/%d/%d", f.name, n, seed), func(t *testing.T) {
					t.Parallel()
					rng := rand.New(rand.NewPCG(seed, uint64(n)))
					k := rng.IntN(n)
					o := (k + 1 + rng.IntN(n-1)) % n
					w := startWithEvidence(t, n)
					truth := f.truth(w, k, o)
					w.inject(truth.fault)
					found := w.settle(14 * time.Second)
					for _, wrong := range w.check(found, truth) {
						t.Error(wrong)
					}
					for _, finding := range found {
						if f.pair && finding.Location.Culprit != w.names[k] {
							t.Errorf("culprit %q, want %s", finding.Location.Culprit, w.names[k])
						}
					}
				})
			}
		}
	}
}

// A pod that lost its default route tells nothing any more. What it told before must not clear it, or the node's
// filters are blamed for what remains.
func TestAPodThatFellSilentIsNotCleared(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path:   func(from, to place) (effect, bool) { return forwardingOf(sick, 0, from, to) },
		silent: func(at place) bool { return podSilent(sick, at) },
	})
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].Kind != causes.ForwardingBroken || found[0].Cause != causes.CauseUnknown {
		t.Errorf("%+v", found)
	}
}
