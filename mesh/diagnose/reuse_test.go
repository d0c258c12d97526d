package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

func TestLinkSpeed_BelongsToOneMachineAndBoot(t *testing.T) {
	for next, want := range map[[2]string]int{{"m1", "b1"}: 1, {"", ""}: 1, {"m1", "b2"}: 0, {"m2", "b2"}: 0} {
		w, speed := newWorld(t, 2, nil), uint32(10_000)
		w.facts = map[string]NodeFacts{"node1": {Machine: "m1", BootID: "b1"}}
		w.evidence, w.spoil = true, func(at place, s *evidence.Snapshot) {
			if at.node == 0 {
				s.Speeds = []evidence.Speed{{Dev: "eth0", Mbits: speed}}
			}
		}
		w.start().run(6 * time.Second)
		speed, w.facts["node1"] = 1000, NodeFacts{Machine: next[0], BootID: next[1]}
		if found := w.run(15 * time.Second); len(found) != want {
			t.Errorf("as %q: %d findings, want %d", next, len(found), want)
		}
		w.excuse(mesh.PhaseJoining, 0)
		speed, w.facts["node1"] = 100, NodeFacts{Machine: next[0], BootID: "b3"}
		w.run(15 * time.Second)
		w.endAbsences()
		if found := w.run(15 * time.Second); len(found) != want || len(w.seen) != want {
			t.Errorf("as %q after a reboot: %d findings of %d, want %d", next, len(found), len(w.seen), want)
		}
	}
}

func TestEvidence_OfAnEarlierRunIsDropped(t *testing.T) {
	w := startWithEvidence(t, 2)
	w.addAgent(place{0, mesh.Pod}, 1)
	w.roster()
	if packed, _ := w.matrix.View(w.now).EvidenceOf(0); packed != nil {
		t.Error("the new agent has the evidence of its predecessor")
	}
}

func TestEvidence_FromAnAbsenceProvesNoCause(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.excuse(mesh.PhaseJoining, 2)
	w.spoil = func(at place, s *evidence.Snapshot) {
		if at.node == 2 {
			s.Link("flannel.1").Up = false
		}
	}
	w.inject(overlayCut(2))
	w.run(10 * time.Second)
	w.tells = func(at place) bool { return at.node != 2 }
	w.endAbsences()
	if found := w.run(15 * time.Second); len(found) != 1 || strings.Contains(found[0].Title, "flannel.1") {
		t.Fatalf("with old evidence: %q", sentences("", found))
	}
	if len(w.tracker.Questions()[mesh.Key{Node: "node3", Network: mesh.Host}]) == 0 {
		t.Error("node3 is not asked for a new snapshot")
	}
	w.tells = nil
	if found := w.run(10 * time.Second); len(found) != 1 || !strings.Contains(found[0].Title, "flannel.1") {
		t.Errorf("with new evidence: %q", sentences("", found))
	}
}

// The baseline clears a setting with which the node has worked, but not that of its successor.
func TestBaseline_IsNotInheritedWithAName(t *testing.T) {
	for machine, want := range map[string]bool{"old": false, "new": true} {
		w := startWithEvidence(t, 5)
		w.facts = map[string]NodeFacts{"node3": {Machine: "old"}}
		w.spoil = func(at place, s *evidence.Snapshot) {
			if at.node == 2 {
				s.Link("flannel.1").Up = false
			}
		}
		w.run(40 * time.Second)
		w.facts["node3"] = NodeFacts{Machine: machine}
		w.inject(overlayCut(2))
		if found := w.run(15 * time.Second); len(found) != 1 || strings.Contains(found[0].Title, "flannel.1") != want {
			t.Errorf("%s machine: %q", machine, sentences("", found))
		}
	}
}

// succeed starts node6 with the addresses of node3.
func (w *world) succeed() {
	w.come(place{5, mesh.Host}, 0)
	w.come(place{5, mesh.Pod}, 0)
	w.faults = append(w.faults, fault{path: func(from, to place) (effect, bool) {
		return ownAnswer, to.node == 2 && from.node != 2
	}})
}

func startBeforeReuse(t *testing.T) *world {
	w := newWorld(t, 6, nil)
	w.evidence, w.reads, w.lacks = true, flannelVXLAN, func(at place) bool { return at.node == 5 }
	w.address = func(at place) netip.Addr {
		if at.node == 5 {
			at.node = 2
		}
		return usualAddress(at)
	}
	return w.start()
}

func TestReusedAddress_OfADeadNodeIsNoConflict(t *testing.T) {
	w := startBeforeReuse(t)
	w.inject(poweredOff(2))
	w.run(15 * time.Second)
	w.faults[0].path = nil
	w.succeed()
	wantSummaries(t, "reused", w.run(70*time.Second), "node3 is down")
	w.onlyEver(causes.NodeDown)
}

func TestReusedAddress_OfAnAbsentNodeIsNoConflict(t *testing.T) {
	w := startBeforeReuse(t)
	w.excuse(mesh.PhaseLeaving, 2)
	w.inject(poweredOff(2), overlayCut(5))
	w.succeed()
	if found := w.run(25 * time.Second); len(found) != 1 || found[0].Kind == causes.AddressConflict {
		t.Errorf("found %q, want the overlay of node6", sentences("", found))
	}
}

func TestReusedAddress_OfALiveNodeIsAConflict(t *testing.T) {
	w := startBeforeReuse(t)
	w.succeed()
	if found := w.run(20 * time.Second); len(found) != 1 || found[0].Kind != causes.AddressConflict {
		t.Errorf("found %q", sentences("", found))
	}
}

func TestReusedPodNetwork_OfADeadNodeIsNoConflict(t *testing.T) {
	w := startBeforeReuse(t)
	w.podAddresses(func(n int) netip.Addr {
		if n == 5 {
			return podAddr(2).Next()
		}
		return podAddr(n)
	})
	w.reads = flannelVXLAN.with(func(n *node) {
		if n.self == 5 {
			n.Link("cni0").Addrs = []netip.Prefix{netip.PrefixFrom(podAddr(2).Prev(), 24)}
		}
	})
	w.inject(poweredOff(2), overlayCut(5))
	w.run(15 * time.Second)
	w.come(place{5, mesh.Host}, 0)
	w.come(place{5, mesh.Pod}, 0)
	found := w.run(25 * time.Second)
	if len(found) != 2 || slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == causes.AddressConflict }) {
		t.Errorf("found %q, want node3 and the overlay of node6", sentences("", found))
	}
}
