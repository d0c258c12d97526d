package sim_test

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

// accepting is a cluster whose server has a list of accepted findings.
type accepting struct {
	*doctor
	// accepted are those of the last round.
	accepted []diagnose.Finding
}

func newAccepting(t *testing.T, c Config, entries ...accept.Entry) *accepting {
	t.Parallel()
	c.Seed = *graySeed
	d := diagnosed(healthy(t, c))
	d.tracker.Accept(entries)
	return &accepting{doctor: d}
}

func entryFor(kind causes.Kind, nodes ...string) accept.Entry {
	return accept.Entry{Kinds: []causes.Kind{kind}, Nodes: accept.Nodes{Names: nodes}, Reason: "intended"}
}

// separated drops the probes between the nodes of a range and all others, and lets reports pass.
func separated(first, last int) Fault {
	isIn := func(p Place) bool { return first <= p.Node && p.Node <= last }
	return func(p *Packet) Verdict { return Verdict{Drop: !p.Row && isIn(p.Source) != isIn(p.Destination)} }
}

// round lets a second pass, and returns the findings that are not accepted.
func (a *accepting) round() (others []diagnose.Finding) {
	a.accepted = nil
	for _, f := range a.open() {
		if f.Accepted != nil {
			a.accepted = append(a.accepted, f)
		} else {
			others = append(others, f)
		}
	}
	a.Accept(a.tracker.Acceptance())
	return others
}

// staysGreen wants no other finding for a time, the state ok in its second half, and so many accepted ones at its end.
func (a *accepting) staysGreen(length time.Duration, accepted int) {
	a.t.Helper()
	for began := a.Now(); a.Now()-began < length; {
		if others := a.round(); len(others) > 0 {
			a.t.Fatalf("after %v, not accepted: %s", a.Now()-began, others[0].Summary)
		}
		if state := a.View().State(); state != probe.OK && a.Now()-began > length/2 {
			a.t.Fatalf("after %v, the state is %v", a.Now()-began, state)
		}
	}
	if len(a.accepted) != accepted {
		a.t.Fatalf("accepted: %+v, want %d", a.accepted, accepted)
	}
}

// names waits until a statement is the only finding that is not accepted, and returns its numbers.
func (a *accepting) names(want string, within time.Duration) causes.Measure {
	a.t.Helper()
	var said []string
	for began := a.Now(); a.Now()-began < within; {
		others := a.round()
		if len(others) == 0 && len(said) > 0 {
			a.t.Errorf("after %v: %q has closed during the fault", a.Now()-began, said)
		}
		for _, f := range others {
			text, measure := statement(a.Cluster, &f)
			if text == want && len(others) == 1 {
				a.t.Logf("after %v: %s. %s", a.Now()-began, f.Title, f.Detail)
				return measure
			}
			if !slices.Contains(said, text) {
				said = append(said, text)
			}
		}
	}
	a.t.Fatalf("within %v: %q, want only %q", within, said, want)
	return causes.Measure{}
}

func TestAccepted_APartitionHidesNoOtherFault(t *testing.T) {
	const soon, gray = 15 * time.Second, 3 * time.Minute
	for _, tt := range []struct {
		want   string
		fault  Fault
		within time.Duration
		share  float64
	}{
		{"overlay_broken node02", PodNetworkDown(2), soon, 0},
		{"overlay_broken node09", PodNetworkDown(9), soon, 0},
		{"node_down node03", CutNode(3), soon, 0},
		{"node_down node10", CutNode(10), soon, 0},
		{"one_way node08 and node09", OneWayCut(8, 9), soon, 0},
		{"mtu_blackhole node09", MTUBlackHole(9, 1400), 2 * soon, 0},
		{"partition node05, node06 and node07", separated(5, 7), soon, 0},
		{"partition node10 and node11", separated(10, 11), soon, 0},
		{"partial_loss node02 packets inbound", lossTo(2, 0.02), gray, 0.02},
		{"partial_loss node09 packets inbound", lossTo(9, 0.03), gray, 0.03},
		{"partial_loss node08 and node09 packets outbound", evenly(0.04, OneWayCut(8, 9)), gray, 0.04},
	} {
		t.Run(tt.want, func(t *testing.T) {
			long.Except(t, "overlay_broken_node02", "node_down_node10")
			a := newAccepting(t, Config{Nodes: 12}, entryFor(causes.Partition, "node0[89]", "node1?"))
			a.Break("background", Background(0.0001, *graySeed))
			a.Break("pools", separated(8, 11))
			a.staysGreen(time.Minute, 1)
			id := a.accepted[0].ID
			a.Break("other", tt.fault)
			if got := a.names(tt.want, tt.within); !isWithinFactorTwo(got, causes.Measure{Share: tt.share}) {
				t.Errorf("the share is %v, want %v", got.Share, tt.share)
			}
			if len(a.accepted) != 1 || a.accepted[0].ID != id {
				t.Errorf("the partition's finding has changed: %+v", a.accepted)
			}
		})
	}
}

func TestAccepted_InASampledMesh(t *testing.T) {
	sweep.Only(t)
	a := newAccepting(t, Config{Nodes: 70}, entryFor(causes.Partition, "node[456]?"))
	a.Break("pools", separated(40, 69))
	a.staysGreen(40*time.Second, 1)
	a.Break("other", PodNetworkDown(50))
	a.names("overlay_broken node50", 15*time.Second)
}

func TestAccepted_SeveralPoolsGrowAndReunite(t *testing.T) {
	long.Only(t)
	a := newAccepting(t, Config{Nodes: 8, Dual: true},
		entryFor(causes.Partition, "node0[345]"), entryFor(causes.Partition, "node0[6-9]"))
	a.Break("first", separated(3, 5))
	a.Break("second", separated(6, 9))
	a.staysGreen(30*time.Second, 2)
	if err := a.Grow(1); err != nil {
		t.Fatal(err)
	}
	a.staysGreen(time.Minute, 2)
	a.Heal("first")
	a.Heal("second")
	a.staysGreen(2*time.Minute, 0)
	if got := a.View().Acceptance(); got.Paths != nil || got.Entries[1].State != mesh.EntryUnmatched {
		t.Errorf("after the repair: %+v", got)
	}
}

func TestAccepted_ASilentMajority(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 11}, entryFor(causes.Partition, "node0[4-9]", "node10"))
	a.Break("pools", separated(4, 10))
	a.Break("reports", Unreported(func(p Place) bool { return p.Node >= 4 }))
	a.staysGreen(time.Minute, 1)
	a.Break("other", PodNetworkDown(2))
	a.names("overlay_broken node02", 15*time.Second)
}

func TestAccepted_NotTheSilenceOfThePeers(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 6}, entryFor(causes.Partition, "node00"))
	a.Break("pools", separated(0, 0))
	a.Break("reports", Unreported(func(p Place) bool { return p.Node > 0 }))
	for range 30 {
		a.round()
	}
	if state := a.View().State(); state != probe.Unknown {
		t.Errorf("the state is %v while only the separated node reports", state)
	}
}

func TestAccepted_NothingBeyondTheEntry(t *testing.T) {
	long.Only(t)
	ofPods := entryFor(causes.Partition, "node05")
	ofPods.Network = "pod"
	for name, tt := range map[string]struct {
		entry        accept.Entry
		known, grown Fault
		want         string
	}{
		"another_node": {entryFor(causes.Partition, "node05"), CutNode(5), CutNode(4), "node_down node04"},
		"the_hosts":    {ofPods, PodNetworkDown(5), separated(5, 5), "node_unreachable node05"},
		"a_second_one": {entryFor(causes.NodeDown, "node05"), CutNode(5), PodNetworkDown(4), "overlay_broken node04"},
		"another_kind": {entryFor(causes.OverlayBroken, "node05"), PodNetworkDown(5), CutNode(5), "node_down node05"},
		"all_sizes": {entryFor(causes.MTUBlackhole, "node05"), MTUBlackHole(5, 1400), OneWayCut(4, 5),
			"one_way node04 and node05"},
		"all_packets": {entryFor(causes.PartialLoss, "node05"), lossTo(5, 0.2), CutNode(5), "node_down node05"},
		"another_pair": {entryFor(causes.OneWay, "node04", "node05"), OneWayCut(4, 5), OneWayCut(2, 3),
			"one_way node02 and node03"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAccepting(t, Config{Nodes: 6}, tt.entry)
			a.Break("known", tt.known)
			a.staysGreen(3*time.Minute, 1)
			a.Break("grown", tt.grown)
			a.names(tt.want, 20*time.Second)
			if state := a.View().State(); state != probe.Failing {
				t.Errorf("the state is %v", state)
			}
		})
	}
}

func TestAccepted_NoLesserFaultBetweenUnitedPools(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 6}, entryFor(causes.Partition, "node0[45]"))
	a.staysGreen(10*time.Second, 0)
	a.Break("node", CutNode(5))
	a.names("node_down node05", 15*time.Second)
}

func TestAccepted_CostsLessThanHealthyPathsUntilItExpires(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 8})
	entry := entryFor(causes.Partition, "node0[567]")
	entry.Until = a.View().Generated.Add(3*time.Minute + 2*time.Second)
	a.tracker.Accept([]accept.Entry{entry})
	traffic := func(accepted int) uint64 {
		agent := a.Agent(a.Place(6, mesh.Pod))
		before := agent.Traffic()
		a.staysGreen(time.Minute, accepted)
		return agent.Traffic() - before
	}
	united := traffic(0)
	a.Break("pools", separated(5, 7))
	traffic(1)
	apart := traffic(1)
	if t.Logf("%d bytes a minute, %d before", apart, united); apart > united {
		t.Error("the accepted partition adds traffic")
	}
	a.names("partition node05, node06 and node07", 15*time.Second)
	if v := a.View(); v.State() != probe.Failing || v.Acceptance().Entries[0].State != mesh.EntryExpired {
		t.Errorf("the state is %v with %+v", v.State(), v.Acceptance().Entries)
	}
}
