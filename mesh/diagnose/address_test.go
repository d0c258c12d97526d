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

var (
	crioNet = netip.MustParsePrefix("10.85.0.0/16")
	// crio is what CRI-O does without a CNI: the pods of each node are in the same network, on a bridge of their own.
	crio = planeOf(1500, crioNet.Bits(), func(n *node) {
		n.link("cni0", "bridge", 1500, netip.PrefixFrom(crioNet.Addr().Next(), crioNet.Bits()))
		n.route(crioNet, netip.Addr{}, "cni0")
		n.peers(func(m int) {
			if n.pod(m) != n.pod(n.self) {
				n.neighbor(n.pod(m), evidence.MAC{}, "cni0")
				n.Neighbors[len(n.Neighbors)-1].State = evidence.NeighborFailed
			}
		})
		n.neighbor(n.pod(n.self), macOf(0xaa, n.self), "cni0")
	})
	ownAnswer = effect{fails: notPing, code: probe.CodeWrongPeer}
)

// crioPods gives the agents' pods the addresses that CRI-O does.
func crioPods(of func(i int) byte) func(w *world) {
	return func(w *world) {
		w.reads = crio
		w.podAddresses(func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 85, 0, of(i)}) })
	}
}

// known gives nodes other addresses by which they are known.
func known(as func(i int) netip.Addr) func(w *world) {
	return func(w *world) {
		w.reads = flannelVXLAN
		w.address = func(at place) netip.Addr {
			if at.network == mesh.Host {
				return as(at.node)
			}
			return usualAddress(at)
		}
	}
}

// lanAddr is an address in a home's network.
func lanAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 168, 1, byte(11 + i)}) }

// calicoAtHome has Calico's default pool, in which the network of the nodes is as well.
func calicoAtHome(w *world) {
	w.reads = calicoIPIP.with(func(n *node) {
		own := netip.PrefixFrom(n.host(n.self), 24)
		n.Link(uplink).Addrs[0] = own
		dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == nodeNet() })
		n.route(own.Masked(), netip.Addr{}, uplink)
		n.peers(func(m int) { n.redirect(block(m), n.host(m), "tunl0") })
		if n.self != sick {
			n.route(netip.MustParsePrefix("192.168.1.0/26"), n.host(sick), "tunl0")
		}
	})
	w.address = func(at place) netip.Addr {
		switch {
		case at.network == mesh.Host:
			return lanAddr(at.node)
		case at.node == sick:
			return netip.MustParseAddr("192.168.1.40")
		}
		return usualAddress(at)
	}
}

func TestAddressesThatSeveralNodesHave(t *testing.T) {
	formerName := fault{silent: silentSick, path: func(from, to place) (effect, bool) {
		if to == (place{sick, mesh.Host}) {
			return ownAnswer, from.node != sick
		}
		return cutAndSilent(from, to)
	}}
	for name, c := range map[string]struct {
		fault
		prepare      func(w *world)
		cause        causes.Cause
		says, untrue string
	}{
		"kubeadm on VirtualBox: all are known by the address of the NAT card": {
			fault: fault{path: func(from, to place) (effect, bool) {
				if kindIs(from, to, hh, ph) {
					return ownAnswer, from.node != to.node
				}
				return dies(true, true), from.node != to.node
			}},
			prepare: known(func(int) netip.Addr { return netip.MustParseAddr("10.0.2.15") }),
			cause:   causes.DuplicateNodeIP, says: "registered with the address 10.0.2.15", untrue: "pod address",
		},
		"a machine was renamed, and its former Node is still there": {
			fault: formerName,
			prepare: known(func(i int) netip.Addr {
				if i == clone {
					return hostAddr(sick)
				}
				return hostAddr(i)
			}),
			cause: causes.DuplicateNodeIP, says: "Delete the old Node", untrue: "Remove it there",
		},
		"a node went down, and another one has leased its address since": {
			fault: fault{
				silent: formerName.silent, path: formerName.path, evidence: func(at place, s *evidence.Snapshot) {
					if hostOf(at, clone) {
						s.Link(uplink).Addrs = []netip.Prefix{netip.PrefixFrom(hostAddr(sick), 17)}
					}
				},
			},
			prepare: known(hostAddr), cause: causes.DuplicateNodeIP, says: "answers for node3",
			untrue: "Remove it there",
		},
		"a node of Calico has the block that the nodes' own addresses are in": {
			fault:   fault{path: func(from, to place) (effect, bool) { return dies(true, true), from.node != to.node }},
			prepare: calicoAtHome, cause: causes.PodCIDROverlapsLAN, says: "take the route \"192.168.1.0/26",
			untrue: "switch",
		},
		"cri-o without a CNI": {
			fault:   fault{path: onOther(dies(true, true), pp, hp)},
			prepare: crioPods(func(i int) byte { return byte(2 + i) }),
			cause:   causes.DuplicatePodCIDR, says: "same pod network 10.85.0.0/16", untrue: "port security",
		},
		"the same, and all pods have one address": {
			fault:   fault{path: onOther(ownAnswer, pp, hp)},
			prepare: crioPods(func(int) byte { return 2 }),
			cause:   causes.DuplicatePodCIDR, says: "same pod network 10.85.0.0/16", untrue: "address of :",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := one(t, c.fault, c.prepare)
			said := strings.Join(sentences("", []Finding{f}), "")
			if f.Cause != c.cause || !strings.Contains(said, c.says) || strings.Contains(said, c.untrue) {
				t.Errorf("%s", said)
			}
		})
	}
}

func TestAddressConflict_OfAPeerIsNotThatOfABrokenNode(t *testing.T) {
	w := newWorld(t, 8, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		if from.node == sick && to == (place{clone, mesh.Pod}) {
			return effect{fails: everything, code: probe.CodeWrongPeer}, true
		}
		return dies(true, true), touches(from, to, sick) && kindIs(from, to, pp, hp)
	}})
	w.expect(w.run(20*time.Second), truth{kind: causes.OverlayBroken, nodes: []int{sick}})
	w.onlyEver(causes.OverlayBroken)
}
