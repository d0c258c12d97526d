package sim_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

var incidentSeeds = flag.Int("incident-seeds", 360, "how many seeds TestIncident_OutlastsAnyRestart runs")

// incident follows the one finding that a fault may have, from its opening to its closing.
type incident struct {
	*lab
	// first is the finding as it opened, and last as it is now.
	first, last          *diagnose.Finding
	isRepaired, isClosed bool
}

func watchIncident(t *testing.T, cfg Config) *incident {
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	in := &incident{lab: &lab{c, t}}
	in.pass(40 * time.Second)
	return in
}

func (in *incident) pass(d time.Duration) {
	in.t.Helper()
	for end := in.Now() + d; in.Now() < end; {
		in.Run(time.Second)
		if complaint := in.judge(in.Diagnose()); complaint != "" {
			in.t.Fatalf("%v: %s", in.Now(), complaint)
		}
	}
}

// judge returns what is wrong with the findings of a round, or "".
func (in *incident) judge(found []diagnose.Finding) string {
	switch {
	case len(found) > 1:
		return fmt.Sprintf("two findings: %q and %q", found[0].Title, found[1].Title)
	case len(found) == 0 && in.first != nil && !in.isRepaired:
		return "closed without a repair: " + in.last.Title
	case len(found) == 0:
		in.isClosed = in.first != nil
		return ""
	}
	f := &found[0]
	if in.last == nil || in.last.Title != f.Title {
		in.t.Logf("%v: %s: %s", in.Now(), f.Severity, f.Title)
	}
	if in.first == nil {
		in.first, in.last = f, f
	}
	was := in.last.Alert
	in.last = f
	switch {
	case in.isClosed, f.ID != in.first.ID, f.Key != in.first.Key, !f.Since.Equal(in.first.Since):
		return "opened again: " + f.Title
	case f.Alert != was && f.Alert.Severity.Rank() <= was.Severity.Rank():
		return fmt.Sprintf("the alert %v has become %v", was, f.Alert)
	case was.Severity != causes.Info && !in.isRepaired && verdict.Of(in.View(), found).State == probe.OK:
		return "the verdict is ok"
	}
	return ""
}

func (in *incident) await(what string, within time.Duration, isDone func() bool) {
	in.t.Helper()
	for began := in.Now(); !isDone(); in.pass(time.Second) {
		if in.Now()-began > within {
			in.t.Fatalf("%v: not %s within %v", in.Now(), what, within)
		}
	}
}

func (in *incident) isObserved() bool { return in.last != nil && in.last.LastObserved.IsZero() }

func (in *incident) repair() {
	in.t.Logf("%v: repaired", in.Now())
	in.Heal("fault")
	in.isRepaired = true
}

func (in *incident) wantClosed() {
	in.t.Helper()
	in.await("closed", time.Minute, func() bool { return in.isClosed })
	in.pass(20 * time.Second)
}

// lastingFault has one finding in a cluster of at least so many nodes.
type lastingFault struct {
	name  string
	nodes int
	fault Fault
}

func lastingFaults() []lastingFault {
	slow := func(f Fault) Fault {
		return func(p *Packet) (v Verdict) {
			if f(p).Drop {
				v.Delay = 40 * time.Millisecond
			}
			return v
		}
	}
	return []lastingFault{
		{"tunnel", 3, PodNetworkDown(1)},
		{"light_loss", 3, lossTo(1, 0.03)},
		{"cut_node", 3, CutNode(1)},
		{"pair", 4, OneWayCut(1, 2)},
		{"split", 6, ZoneSplit(1)},
		{"mtu", 3, MTUBlackHole(1, 1400)},
		{"tcp", 3, PortBlocked(1, probe.TCP)},
		{"udp", 3, PortRejected(1, probe.UDP)},
		{"heavy_loss", 4, lossTo(1, 0.3)},
		{"lossy_rack", 6, evenly(0.02, ZoneSplit(1))},
		{"slow_node", 4, slow(InboundDropped(1))},
		{"slow_rack", 6, slow(ZoneSplit(1))},
	}
}

// restarts are what may happen to the processes during a fault.
var restarts = []struct {
	name string
	do   func(in *incident, random *rand.Rand)
}{
	{"server", func(in *incident, random *rand.Rand) { in.StopServer(upTo(random, time.Minute), nil) }},
	{"all agents", func(in *incident, _ *rand.Rand) {
		for _, a := range slices.Clone(in.Agents()) {
			in.Replace(a)
		}
	}},
	{"one agent", func(in *incident, random *rand.Rand) { in.Replace(in.Agents()[random.IntN(len(in.Agents()))]) }},
	{"upgrade", func(in *incident, random *rand.Rand) {
		for _, a := range slices.Clone(in.Agents()) {
			in.After(upTo(random, 40*time.Second), func() { in.Replace(a) })
		}
		down := upTo(random, 10*time.Second)
		in.pass(upTo(random, 20*time.Second))
		in.StopServer(down, nil)
		in.pass(40*time.Second - down)
	}},
	{"crash of an agent", func(in *incident, random *rand.Rand) {
		in.Crash(in.Agents()[random.IntN(len(in.Agents()))], time.Second)
	}},
}

func upTo(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d))).Truncate(10 * time.Millisecond)
}

// restartDuringFault restarts processes twice: at any moment from the start of a fault, and while it has its finding.
func restartDuringFault(t *testing.T, seed int) {
	faults := lastingFaults()
	fault := faults[seed%len(faults)]
	t.Run(fmt.Sprint(seed, "_", fault.name), func(t *testing.T) {
		t.Parallel()
		random := rand.New(rand.NewPCG(uint64(seed), 72))
		cfg := Config{Nodes: fault.nodes + random.IntN(4), Zones: 3, Seed: uint64(seed), Kubernetes: random.IntN(4) > 0}
		t.Logf("%d nodes, with Kubernetes: %v", cfg.Nodes, cfg.Kubernetes)
		in := watchIncident(t, cfg)
		in.Break("fault", fault.fault)
		for _, i := range []int{seed / len(faults) % len(restarts), random.IntN(len(restarts))} {
			in.pass(upTo(random, 30*time.Second))
			t.Logf("%v: restart: %s", in.Now(), restarts[i].name)
			restarts[i].do(in, random)
			in.pass(30 * time.Second)
			in.await("observed", 3*time.Minute, in.isObserved)
		}
		if random.IntN(2) == 0 {
			in.repair()
		} else {
			in.StopServer(upTo(random, time.Minute), in.repair)
			t.Logf("%v: the server is back", in.Now())
		}
		in.wantClosed()
	})
}

func TestIncident_OutlastsAnUpgrade(t *testing.T) {
	t.Parallel()
	const firstUpgrade = 36
	for seed := range 3 {
		restartDuringFault(t, firstUpgrade+seed)
	}
}

func TestIncident_OutlastsAnyRestart(t *testing.T) {
	sweep.Only(t)
	for seed := range *incidentSeeds {
		restartDuringFault(t, seed)
	}
}

func TestIncident_LastsUntilANodeHasBooted(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{2 * time.Second, 40 * time.Second} {
		in := watchIncident(t, Config{Nodes: 3, Kubernetes: true})
		in.PowerOff(1, false)
		in.pass(90 * time.Second)
		in.Boot(1, Startup{PodNetworkAfter: late})
		in.pass(late)
		in.repair()
		in.wantClosed()
	}
}

func TestIncident_FollowsALossThatBecomesTotal(t *testing.T) {
	t.Parallel()
	in := watchIncident(t, Config{Nodes: 5, Kubernetes: true})
	for _, share := range []float64{0.03, 0.3, 1} {
		in.Break("fault", evenly(share, CutNode(1)))
		in.pass(40 * time.Second)
	}
	if in.first.Alert.Severity != causes.Warning || in.last.Alert.Severity != causes.Critical {
		t.Errorf("the alert went from %v to %v", in.first.Alert, in.last.Alert)
	}
	in.repair()
	in.wantClosed()
}

func TestIncident_OutlastsAPartialRepair(t *testing.T) {
	t.Parallel()
	in := watchIncident(t, Config{Nodes: 6, Kubernetes: true})
	in.Break("fault", only(func(p *Packet) bool { return p.Destination.Network == mesh.Pod }, betweenNodes))
	in.pass(40 * time.Second)
	in.Break("fault", PodNetworkDown(1))
	in.await("narrowed", time.Minute, func() bool { return in.last.Location.Culprit == "node01" })
	in.repair()
	in.wantClosed()
}

func TestIncident_OfASplitDelaysNoOtherFault(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 9})
	o.Break("split", ZoneSplit(1))
	o.wantNamed(15*time.Second, 1, 4, 7)
	o.PowerOff(4, true)
	o.pass(time.Minute)
	o.Break("tunnel", PodNetworkDown(3))
	o.wantNamed(15*time.Second, 3)
}
