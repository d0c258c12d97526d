package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// oddity is something about the sick node that was there long before it fails, and has nothing to do with that.
type oddity struct {
	name   string
	change func(n *node)
	path   func(from, to place) (effect, bool)
	untrue []string
}

// lossInto is what a cable or a policer in front of the sick node does.
func lossInto(from, to place) (effect, bool) {
	return effect{lossy: 0.2, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
}

// counting has a counter of the sick node grow.
func counting(c evidence.Counter, n uint64) func(n *node) {
	return atSick(func(s *node) { grow(s.Snapshot, c, n) })
}

func oddities() []oddity {
	return slices.Concat(oddCounters(), oddSettings(), oddLinks())
}

func oddLinks() []oddity {
	return []oddity{
		{"docker for-linux 109: a deleted pod's link is left on the bridge", atSick(func(n *node) {
			l := n.link("veth433b", "veth", 1450)
			l.Master, l.LowerUp = "cni0", false
		}), podDetached, []string{"veth433b", "agent's pod is down"}},
		{"netdata 2285: a card counts errors", atSick(func(n *node) { n.Link(uplink).RX.Errors = 30 }), lossInto,
			[]string{"counts errors"}},
		{"backups fill the queue",
			atSick(func(n *node) { n.Link(uplink).TX = evidence.Traffic{Packets: 1000, Dropped: 30} }),
			lossInto, []string{"the queue of"}},
		{"its network carries 1400 bytes", atSick(func(n *node) {
			n.Link(uplink).MTU, n.Link("flannel.1").MTU, n.Link("cni0").MTU = 1400, 1350, 1350
		}), outsideFaults["large packets"], []string{"1500 on other nodes", "too low"}},
		{"ansible 64774: a clone in another segment has its link address", func(n *node) {
			if n.self == sick || n.self == clone {
				n.Link(uplink).MAC = macOf(0x42, 1)
			}
			for i := range n.Neighbors {
				if nb := &n.Neighbors[i]; nb.IP == hostAddr(sick) || nb.IP == hostAddr(clone) {
					nb.MAC = macOf(0x42, 1)
				}
			}
		}, nodeCutOff, []string{"same link address"}},
		{"a bond's second port has no cable", func(n *node) {
			vlanOnBond(n)
			n.Link("eno2").LowerUp = n.self != sick
		}, outsideFaults["some flows"], []string{"eno2"}},
	}
}

func oddCounters() []oddity {
	strays := func(n *node) {
		n.Sysctls["net.ipv4.conf.eth0.rp_filter"] = 1
		counting(evidence.IPReversePathFilter, 20)(n)
	}
	return []oddity{
		{"a processor's queue overflows", counting(evidence.SoftnetDropped, 30), lossInto,
			[]string{"backlog queue"}},
		{"somebody's stream has wrong checksums", counting(evidence.UDPInCsumErrors, 30), overlayIn,
			[]string{"wrong checksum", "InCsumErrors ("}},
		{"its connection table is nearly full", atSick(func(n *node) {
			n.Sysctls["net.netfilter.nf_conntrack_count"] = 200_000
			grow(n.Snapshot, evidence.ConntrackDrop, 12)
		}), nodeCutOff, []string{"connection tracking"}},
		{"kops 4533: its neighbour table overflows", atSick(func(n *node) {
			n.Sysctls["net.ipv4.neigh.default.gc_thresh3"] = 1024
			grow(n.Snapshot, evidence.NeighborTableFulls, 5)
		}), nodeCutOff, []string{"neighbour table"}},
		{"kubernetes 56903: DNS queries race", counting(evidence.ConntrackInsertFailed, 30),
			func(from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: true}, from == place{sick, mesh.Pod} && to.node != sick &&
					to.network == mesh.Host
			}, []string{"no free ports"}},
		{"systemd 21550: strays are refused", strays, podToOwnNode, []string{"reverse path filter"}},
	}
}

func oddSettings() []oddity {
	return []oddity{
		{"kube-proxy never listened for its health", atSick(func(n *node) {
			n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool { return l.Port == 10256 })
		}), overlayIn, []string{"look there first"}},
		{"deckhouse 12243: cloud-init wrote a rule for the node's address", atSick(func(n *node) {
			n.rule(evidence.Rule{Priority: 101, From: netip.PrefixFrom(hostAddr(sick), 32), Table: 101})
			n.route(defaultIPv4, router, uplink).Table = 101
			n.route(podNet(sick), netip.Addr{}, "cni0").Table = 101
		}), podToOwnNode, []string{"the policy rule"}},
	}
}

// What is odd about a node and was so while all was well has not broken it now, whatever it is.
func TestNoOddityThatWasThereBeforeIsBlamed(t *testing.T) {
	sweep.Only(t)
	run := func(name string, p dataPlane, list []oddity) {
		for _, o := range list {
			t.Run(name+"/"+o.name, func(t *testing.T) {
				f := planeFault{path: o.path, untrue: o.untrue}
				f.run(t, plane{reads: p.with(o.change)})
			})
		}
	}
	run("flannel", flannelVXLAN, oddities())
	run("Cilium", ciliumVXLAN, oddCounters())
}

// A node that has all of them at once is hit by whatever may happen outside.
func TestNoneOfManyOdditiesIsBlamed(t *testing.T) {
	sweep.Only(t)
	reads, untrue := flannelVXLAN, []string{}
	for _, o := range oddities() {
		reads, untrue = reads.with(o.change), append(untrue, o.untrue...)
	}
	for name, path := range outsideFaults {
		t.Run(name, func(t *testing.T) {
			f := planeFault{path: path, untrue: untrue}
			f.run(t, plane{reads: reads})
		})
	}
}

// The same is named where it came with the trouble, or has grown a lot since.
func TestWhatCameWithTheTroubleIsNamed(t *testing.T) {
	for name, c := range map[string]struct{ before, since uint64 }{"new": {0, 30}, "much more": {30, 600}} {
		t.Run(name, func(t *testing.T) {
			f := planeFault{path: lossInto, change: counting(evidence.SoftnetDropped, c.since)}
			found := f.run(t, plane{reads: flannelVXLAN.with(counting(evidence.SoftnetDropped, c.before))})
			if len(found) != 1 || found[0].Cause != "backlog_full" {
				t.Errorf("found %+v", found)
			}
		})
	}
}

// storageTunnels end at the nodes' addresses in a storage network.
var storageTunnels = flannelVXLAN.with(func(n *node) {
	n.secondLink("eth1", "")
	n.Link("flannel.1").VXLAN.Local = storageAddr(n.self)
	n.peers(func(m int) {
		n.neighbor(storageAddr(m), macOf(5, m), "eth1")
		for i := range n.FDB {
			if n.FDB[i].Dst == hostAddr(m) {
				n.FDB[i].Dst = storageAddr(m)
			}
		}
	})
})

// That host agents reach each other says nothing of another network, by which tunnels go.
func TestTheNodesOwnNetworkIsNotThatOfTheTunnels(t *testing.T) {
	t.Parallel()
	cut := planeFault{
		path:   overlayBoth,
		untrue: []string{"UDP port"},
	}
	cut.run(t, plane{reads: storageTunnels})
	cut.change = atSick(func(n *node) { n.Link("eth1").LowerUp = false })
	found := cut.run(t, plane{reads: storageTunnels})
	if len(found) != 1 || !slices.ContainsFunc(found[0].Walk, func(h walk.Hop) bool { return h.Device == "eth1" }) {
		t.Errorf("nobody says that eth1 has no carrier: %+v", found)
	}
}

// calico 2522: a routing daemon forgets the tunnel, and what leaves the node beside it gets nowhere. The next hop is
// right.
func TestAWayThatChangedWithTheTroubleIsNotFine(t *testing.T) {
	f := planeFault{path: overlayOut, change: atSick(func(n *node) {
		n.peers(func(m int) { n.redirect(block(m), hostAddr(m), uplink) })
	})}
	if found := f.run(t, plane{reads: calicoIPIP}); len(found) != 1 || found[0].Cause != "route_wrong" {
		t.Errorf("found %+v", found)
	}
}

// What a program leaves outlives it, so that it may be the reason of a later fault; not of one whose cause is known.
func TestAProgramThatIsGoneIsNotLookedAtFirst(t *testing.T) {
	w := plane{reads: flannelVXLAN}.start(t)
	isProxy := func(l evidence.Listener) bool { return l.Port == 10256 }
	gone := fault{
		evidence: onSick(func(s *evidence.Snapshot) { s.Listeners = slices.DeleteFunc(s.Listeners, isProxy) }),
	}
	w.inject(gone)
	w.run(time.Minute)
	w.inject(fault{path: overlayIn, evidence: gone.evidence})
	found := w.run(30 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.VXLANPortBlocked || strings.Contains(found[0].Summary, "first") {
		t.Errorf("%+v", found)
	}
}
