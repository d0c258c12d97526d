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

// damaged are faults that random damage in a lab has shown, which nobody had thought of.
func damaged() []shown {
	return []shown{
		{name: "a queue that drops", least: 4, kind: causes.PartialLoss, cause: causes.QueueDrops,
			path: func(k, _ int, from, to place) (effect, bool) {
				return effect{lossy: 0.3, forth: from.node == k, back: to.node == k}, touches(from, to, k)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Link("eth0").Qdisc = "fq_codel"
				s.Link("eth0").TX.Dropped += 3000
			})},
		{name: "the address of another node", least: 4, kind: causes.AddressConflict,
			cause: causes.DuplicateNodeIP, pair: true,
			path: func(k, o int, from, to place) (effect, bool) {
				return dies(from.node == k, from.node == o), between(from, to, k, o)
			},
			evidence: onHost(func(_ *world, _, o int, s *evidence.Snapshot) {
				s.Links = append(s.Links, evidence.Link{
					Name: "docker0", Kind: "bridge", Up: true, Addrs: []netip.Prefix{netip.PrefixFrom(hostAddr(o), 32)},
				})
			})},
		{name: "a tunnel without its address", least: 3, kind: causes.OverlayBroken,
			cause: causes.OverlayAddressMissing,
			path: func(k, _ int, from, to place) (effect, bool) {
				return dies(from.node == k, from.node != k), touches(from, to, k) && kindIs(from, to, pp, hp)
			}, evidence: onHost(func(_ *world, _, _ int, s *evidence.Snapshot) {
				s.Link("flannel.1").Addrs = nil
				dropRoutes(s, func(r evidence.Route) bool { return r.Dev == "flannel.1" })
			})},
	}
}

// A busy interface drops a few packets of very many, which explains no loss that anybody notices.
func TestAQueueThatDropsOtherPacketsIsNotBlamed(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.background = onSick(func(s *evidence.Snapshot) {
		s.Link("eth0").Qdisc = "fq_codel"
		s.Link("eth0").TX = evidence.Traffic{Packets: 1_000_000, Dropped: 50}
	})
	w.inject(fault{
		path: func(from, to place) (effect, bool) { return effect{lossy: 0.3, forth: true}, touches(from, to, sick) }})
	found := w.run(20 * time.Second)
	if len(found) != 1 || found[0].Kind != causes.PartialLoss || found[0].Cause != "" {
		t.Errorf("found %+v", found)
	}
}

// What an agent sends to itself does not come back where UDP is dropped. That is a fault of its network, which others
// see as well, and no busy agent.
func TestAnAgentWithoutLoopbackIsNoBusyOne(t *testing.T) {
	w := startWithEvidence(t, 5)
	sickPod := place{2, mesh.Pod}
	w.inject(fault{
		doubt: func(at place) probe.Doubt {
			if at == sickPod {
				return probe.DoubtLoopback
			}
			return 0
		},
		path: func(from, to place) (effect, bool) {
			return effect{fails: [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}, forth: true},
				to == sickPod && from != to
		}})
	found := w.run(20 * time.Second)
	if len(found) != 1 || !slices.Equal(found[0].Location.Nodes, []string{w.names[2]}) ||
		!strings.Contains(found[0].Summary, "UDP") {
		t.Errorf("found %+v", found)
	}
}

// Only what pods send to the other node itself is lost: to say that the pod network is broken would be wrong.
func TestAPairThatLosesOneKindOfPath(t *testing.T) {
	for kind, says := range map[mesh.PathKind]string{
		ph: "Packets from node2 to node4 (pod-to-host) are lost",
		hp: "Packets from node2 to node4 (host-to-pod) are lost",
	} {
		w := startWithEvidence(t, 6)
		w.inject(fault{path: func(from, to place) (effect, bool) {
			return dies(true, false), from.node == 1 && to.node == 3 && kindIs(from, to, kind)
		}})
		if found := w.run(20 * time.Second); len(found) != 1 || !strings.HasPrefix(found[0].Summary, says) {
			t.Errorf("want %q, found %+v", says, found)
		}
	}
}
