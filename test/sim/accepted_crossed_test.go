package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

// judge lets a second pass, and returns the verdict.
func (a *accepting) judge() verdict.Verdict {
	others := a.round()
	return verdict.Of(a.View(), others)
}

// settles reports whether the verdict comes to be ok, or a fault, for a time without a break.
func (a *accepting) settles(isOK bool, steady time.Duration) (last verdict.Verdict, _ bool) {
	for began, since := a.Now(), a.Now(); a.Now()-began < 4*time.Minute; {
		last = a.judge()
		if isOK && last.State != probe.OK || !isOK && !last.IsFault() {
			since = a.Now()
		} else if a.Now()-since >= steady {
			return last, true
		}
	}
	return last, false
}

// acceptAsPrinted waits until findings have been open for a while, and sets the entries that netcheck prints for them.
func (a *accepting) acceptAsPrinted() (entries []accept.Entry) {
	a.t.Helper()
	var open []diagnose.Finding
	for began, rounds := a.Now(), 0; rounds < 45; {
		if open = a.round(); len(open) > 0 {
			rounds++
		} else if a.Now()-began > 10*time.Minute {
			a.t.Fatal("the fault has no finding")
		}
	}
	for _, f := range open {
		entries = append(entries, f.Entries(a.Nodes())...)
	}
	a.tracker.Accept(entries)
	if v, isOK := a.settles(true, 5*time.Second); !isOK || len(v.Notes) > 0 {
		a.t.Fatalf("%+v with %+v", v, entries)
	}
	return entries
}

type namedFault struct {
	name  string
	fault func(*Cluster) Fault
}

func ofProbe(k probe.Kind, f Fault) Fault {
	return only(func(p *Packet) bool { return p.Kind == k && !p.Row }, f)
}

// outagesAt returns the faults that lose all of some traffic at a node, which is not the first.
func outagesAt(node int) []namedFault {
	isFromPool := func(p *Packet) bool { return p.Source.Node == node || p.Source.Node == node-1 }
	return []namedFault{
		{"node", always(CutNode(node))},
		{"probes", always(separated(node, node))},
		{"overlay", always(PodNetworkDown(node))},
		{"pair", always(OneWayCut(node-1, node))},
		{"pool", always(separated(node-1, node))},
		{"from_pool", always(only(isFromPool, separated(node-1, node)))},
		{"dead_pool", always(CutNode(node-1), CutNode(node))},
		{"mtu", always(MTUBlackHole(node, 1400))},
		{"tcp_in", always(PortBlocked(node, probe.TCP))},
		{"tcp", always(ofProbe(probe.TCP, CutNode(node)))},
		{"udp_in", always(PortBlocked(node, probe.UDP))},
		{"tcp_everywhere", always(ofProbe(probe.TCP, betweenNodes))},
	}
}

// lesserFaultsAt returns those that let most traffic pass.
func lesserFaultsAt(node int) []namedFault {
	return []namedFault{
		{"ping_everywhere", always(ofProbe(probe.ICMP, betweenNodes))},
		{"light_loss", always(lossTo(node, 0.03))},
		{"heavy_loss", always(lossTo(node, 0.2))},
		{"lossy_pair", always(evenly(0.05, OneWayCut(node-1, node)))},
		{"delay", delayed(InboundDropped(node), func(time.Duration) time.Duration { return 80 * time.Millisecond })},
		{"corruption", altered(evenly(0.2, OutboundDropped(node)))},
		{"outages", every(20*time.Second, time.Second, CutNode(node))},
	}
}

// contains has the outages at the same node that lose nothing beyond an accepted one.
var contains = map[string][]string{
	"node":           {"probes", "overlay", "pair", "mtu", "tcp_in", "tcp", "udp_in"},
	"probes":         {"overlay", "pair", "mtu", "tcp_in", "tcp", "udp_in"},
	"pool":           {"from_pool"},
	"dead_pool":      {"node", "probes", "overlay", "pair", "pool", "from_pool", "mtu", "tcp_in", "tcp", "udp_in"},
	"tcp":            {"tcp_in"},
	"tcp_everywhere": {"tcp_in", "tcp"},
}

func TestAccepted_NoOutageOfPathsLeavesTheVerdictOK(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const home, elsewhere, sample = 5, 2, 53
	knownFaults := func() []namedFault { return slices.Concat(outagesAt(home), lesserFaultsAt(home)) }
	number := 0
	for i, known := range knownFaults() {
		for _, node := range []int{home, elsewhere} {
			for _, other := range outagesAt(node) {
				isContained := other.name == known.name || slices.Contains(contains[known.name], other.name)
				if isContained && (node == home || known.name == "tcp_everywhere") {
					continue
				}
				if number++; !sweep.Enabled && number%sample != 0 {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s_at_%d", known.name, other.name, node), func(t *testing.T) {
					newAccepting(t, Config{Nodes: 6}).wantsFault(knownFaults()[i].fault, other.fault)
				})
			}
		}
	}
}

// wantsFault accepts one fault, and wants the verdict to show another one.
func (a *accepting) wantsFault(known, other func(*Cluster) Fault) {
	a.live(20 * time.Second)
	a.Break("known", known(a.Cluster))
	entries := a.acceptAsPrinted()
	a.Break("other", other(a.Cluster))
	if v, isFault := a.settles(false, 40*time.Second); !isFault {
		a.t.Errorf("%+v with %+v", v, entries)
	}
}

// isKnownException reports whether a test is known to fail with the default seed.
func isKnownException(t testing.TB) bool {
	return *graySeed == 60 && slices.Contains([]string{
		// The loss gets a second finding for a while, about the pod network.
		"TestAccepted_AGrayFaultStaysWithinItsEntry/everywhere_6",
		// The first share is 2.07 times the true one.
		"TestGrayFaults_HaveOneSteadyFindingEach/node_0.3",
		// The light loss of small packets is stated before the heavy one of large packets.
		"TestGrayFaults_HaveOneSteadyFindingEach/size",
	}, t.Name())
}

func TestAccepted_NoWorseFaultOfTheSameKind(t *testing.T) {
	t.Parallel()
	late := func(by time.Duration) func(*Cluster) Fault {
		return delayed(InboundDropped(5), func(time.Duration) time.Duration { return by })
	}
	for name, faults := range map[string][2]func(*Cluster) Fault{
		"pings_then_tcp":   {always(ofProbe(probe.ICMP, betweenNodes)), always(ofProbe(probe.TCP, betweenNodes))},
		"pair_then_node":   {always(evenly(0.05, OneWayCut(4, 5))), always(lossTo(5, 0.3))},
		"light_then_heavy": {always(lossTo(5, 0.03)), always(lossTo(5, 0.3))},
		"late_then_later":  {late(80 * time.Millisecond), late(400 * time.Millisecond)},
		"late_then_lossy":  {late(80 * time.Millisecond), always(lossTo(5, 0.3))},
		"mtu_then_flaps": {always(MTUBlackHole(5, 1400)),
			every(10*time.Second, 5*time.Second, PortBlocked(5, probe.TCP))},
		"mtu_then_tcp": {always(MTUBlackHole(5, 1400)), always(PortBlocked(5, probe.TCP))},
	} {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "pings_then_tcp")
			newAccepting(t, Config{Nodes: 6}).wantsFault(faults[0], faults[1])
		})
	}
}

func TestAccepted_NoLossInTheOtherFamily(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 5, Dual: true})
	a.wantsFault(always(evenly(0.2, FamilyCut(4, mesh.IPv6))), always(evenly(0.2, FamilyCut(4, mesh.IPv4))))
}

func TestAccepted_ARecurringFaultGetsNoEntry(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 5})
	entriesAfter := func(rounds int) []accept.Entry {
		for range rounds {
			a.round()
		}
		for range 25 { // the finding may be closed between two outages
			if found := a.round(); len(found) > 0 {
				return found[0].Entries(a.Nodes())
			}
		}
		t.Fatal("no finding")
		return nil
	}
	a.Break("flaps", every(25*time.Second, 10*time.Second, PodNetworkDown(4))(a.Cluster))
	if got := entriesAfter(80); got != nil {
		t.Errorf("while it recurs: %+v", got)
	}
	a.Break("for good", PodNetworkDown(4))
	if got := entriesAfter(80); got == nil {
		t.Error("no entry once it lasts")
	}
}

// The limits of a printed entry must leave room for the error of its measurements.
func TestAccepted_AGrayFaultStaysWithinItsEntry(t *testing.T) {
	sweep.Only(t)
	for _, g := range slices.Concat(grayLosses(), otherGrayFaults()) {
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			a := &accepting{doctor: overBackground(t, Config{}, 0.0001)}
			a.Break("gray", g.fault(a.Cluster))
			for range time.Minute / time.Second {
				a.round()
			}
			entries := a.acceptAsPrinted()
			var others []diagnose.Finding
			for end := a.Now() + 5*time.Minute; a.Now() < end && len(others) == 0; {
				others = a.round()
			}
			if isKnown := isKnownException(t); isKnown == (len(others) == 0) {
				t.Errorf("listed as an exception: %v; entries %+v", isKnown, entries)
				for _, f := range others {
					t.Logf("not accepted after %v: %s, %+v", a.Now(), f.Title, f.Extent)
				}
			}
		})
	}
}

func TestAccepted_NotADeadPoolThatHasPeers(t *testing.T) {
	entry := entryFor(causes.Partition, "node0[45]")
	entry.Peers.Names = []string{"node0[0-3]"}
	a := newAccepting(t, Config{Nodes: 6}, entry)
	a.Break("pools", separated(4, 5))
	a.staysGreen(30*time.Second, 1)
	a.Break("power", always(CutNode(4), CutNode(5))(a.Cluster))
	a.names("partition node04 and node05", 30*time.Second)
}

func TestAccepted_AChangeOfTheListKeepsOtherFindings(t *testing.T) {
	pools := entryFor(causes.Partition, "node0[45]")
	a := newAccepting(t, Config{Nodes: 6}, pools)
	a.Break("pools", separated(4, 5))
	a.staysGreen(30*time.Second, 1)
	id := a.accepted[0].ID
	a.tracker.Accept([]accept.Entry{entryFor(causes.NodeDown, "node01"), pools})
	a.staysGreen(time.Second, 1)
	if f := a.accepted[0]; f.ID != id || f.Accepted.Number != 2 {
		t.Errorf("after a new entry before it: %s, %+v", f.ID, f.Accepted)
	}
	a.tracker.Accept(nil)
	v := a.View()
	found := a.tracker.Round(diagnose.Input{View: v, Now: v.Generated})
	if len(found) != 1 || found[0].ID != id || !found[0].Counts() {
		t.Errorf("without its entry: %+v", found)
	}
	if got := a.judge(); got.State != probe.Failing {
		t.Errorf("without its entry: %+v", got)
	}
	a.names("partition node04 and node05", 15*time.Second)
}
