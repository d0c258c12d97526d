package sim_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/matrix"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

// startedWith returns a cluster that has had a fault from its first probe on.
func startedWith(t *testing.T, cfg Config, f Fault) *doctor {
	cfg.Seed = *graySeed
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c.Break("background", Background(0.0001, cfg.Seed))
	c.Break("from the start", f)
	c.Run(20 * time.Second)
	return diagnosed(&lab{Cluster: c, t: t})
}

// staysOK lets time pass, and returns the last finding that was open. Each must be routine, and the verdict ok.
func (d *doctor) staysOK(length time.Duration) (last diagnose.Finding) {
	d.t.Helper()
	for end := d.Now() + length; d.Now() < end; {
		found := d.open()
		if v := verdict.Of(d.View(), found); v.State != probe.OK {
			d.t.Fatalf("after %v: %v: %s", d.Now(), v.State, v.Summary)
		}
		for _, last = range found {
			if !last.IsRoutine() {
				d.t.Fatalf("after %v: %s", d.Now(), last.Summary)
			}
		}
	}
	return last
}

// awaitWarning returns the first warning, which must be about one node.
func (d *doctor) awaitWarning(within time.Duration, kind causes.Kind, node string) diagnose.Finding {
	d.t.Helper()
	for end := d.Now() + within; d.Now() < end; {
		if found := d.open(); len(found) > 0 && found[0].Severity == causes.Warning {
			if found[0].Kind != kind || !slices.Equal(found[0].Location.Nodes, []string{node}) {
				d.t.Fatalf("after %v: %s", d.Now(), found[0].Summary)
			}
			return found[0]
		}
	}
	d.t.Fatalf("no warning within %v", within)
	return diagnose.Finding{}
}

// queueAt delays the packets to a node by some milliseconds.
func queueAt(node, least, most int) Fault {
	random, to := rand.New(rand.NewPCG(*graySeed, 7)), InboundDropped(node)
	return func(p *Packet) (v Verdict) {
		if to(p).Drop {
			v.Delay = time.Duration(least+random.IntN(most-least+1)) * time.Millisecond
		}
		return v
	}
}

// withFullLinks runs a test for delays that only pooled counts show, and for those that degrade some or all paths.
func withFullLinks(t *testing.T, test func(t *testing.T, d *doctor, load Fault)) {
	for name, load := range map[string]Fault{
		"jitter": queueAt(2, 0, 30), "short_queue": queueAt(2, 10, 14), "varying_queue": queueAt(2, 15, 80),
		"long_queue": queueAt(2, 80, 120),
	} {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "long_queue")
			t.Parallel()
			test(t, overBackground(t, Config{Nodes: *grayNodes / 2, Zones: 1}, 0.0001), load)
		})
	}
}

func TestLatency_OfAMinuteIsInfoUntilItKeepsReturning(t *testing.T) {
	withFullLinks(t, func(t *testing.T, d *doctor, load Fault) {
		for range 2 {
			d.Break("load", load)
			if f := d.staysOK(time.Minute); !slices.Contains(f.Location.Nodes, "node02") {
				t.Fatalf("the load is not shown: %q", f.Summary)
			}
			d.Heal("load")
			d.staysOK(2 * time.Minute)
		}
		d.Break("load", load)
		d.awaitWarning(time.Minute, causes.HighLatency, "node02")
	})
}

func TestLatency_ThatLastsBecomesAWarning(t *testing.T) {
	withFullLinks(t, func(t *testing.T, d *doctor, load Fault) {
		d.Break("load", load)
		info := d.staysOK(matrix.RoutineLoad - 10*time.Second)
		// A small delay wakes no agent, so the server may learn of it a rest later.
		if f := d.awaitWarning(30*time.Second+mesh.LongestRested, causes.HighLatency, "node02"); f.ID != info.ID {
			t.Errorf("%q is another finding than %q", f.Summary, info.Summary)
		}
	})
}

func TestLatency_ChangesTheStateOfPathsByLossOrByLasting(t *testing.T) {
	t.Parallel()
	l := healthy(t, Config{Nodes: 3})
	expect := func(after time.Duration, want probe.State) {
		t.Helper()
		l.Run(after)
		if v := l.View(); v.State() != probe.Degraded || v.StateDespiteLoad() != want {
			t.Errorf("%v, and %v despite load; want %v", v.State(), v.StateDespiteLoad(), want)
		}
	}
	l.Break("load", queueAt(2, 100, 100))
	expect(20*time.Second, probe.OK)
	l.Break("loss", evenly(0.25, OneWayCut(0, 1)))
	expect(30*time.Second, probe.Degraded)
	l.Heal("loss")
	expect(100*time.Second, probe.OK)
	expect(time.Minute, probe.Degraded)
}

func TestLatency_OfADistantNodeStaysInfo(t *testing.T) {
	t.Parallel()
	d := startedWith(t, Config{Nodes: 5}, queueAt(2, 20, 24))
	f := d.staysOK(matrix.RoutineLoad + time.Minute)
	t.Log(f.Title, f.Detail, f.Remediation)
	if !slices.Equal(f.Location.Nodes, []string{"node02"}) || !strings.Contains(f.Remediation, "kubernetes.io/zone") {
		t.Fatal("want the node, and advice to label it")
	}
	d.Break("fault", queueAt(2, 0, 60))
	d.awaitWarning(matrix.RoutineLoad+time.Minute, causes.HighLatency, "node02")
}

func TestLatency_OfANodeThatJoinsFarFromItsZoneIsAWarning(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 5, Zones: 1})
	node := o.NewNode()
	o.Break("fault", queueAt(node, 400, 404))
	o.Join(node, Startup{})
	o.broken = []string{o.name(node)}
	o.pass(matrix.RoutineLoad + time.Minute)
	if alerts := o.alerts(); len(alerts) != 1 || alerts[0].Kind != causes.HighLatency {
		t.Errorf("found %q", headings(o.found))
	}
}

// remoteZone loses a share of the packets to and from zone3, and delays them by 8 ms with 4 ms of jitter.
func remoteZone(share float64) Fault {
	random, crosses := rand.New(rand.NewPCG(*graySeed, 8)), ZoneSplit(3)
	return func(p *Packet) Verdict {
		if p.Row || !crosses(p).Drop {
			return Verdict{}
		}
		delay := max(8+4*random.NormFloat64(), 0) * float64(time.Millisecond)
		return Verdict{Drop: random.Float64() < share, Delay: time.Duration(delay)}
	}
}

func TestTolerance_AppliesToOneZone(t *testing.T) {
	for _, tt := range []struct {
		name         string
		usual, fault float64
		node         int
		quiet        time.Duration
	}{
		{"worse_there", 0.001, 0.02, 7, 10 * time.Minute},
		{"same_elsewhere", 0.01, 0.01, 5, time.Minute},
		{"states_of_paths", 0.05, 0.05, 5, 3 * time.Minute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long.Except(t, "same_elsewhere")
			t.Parallel()
			zones := map[string]float64{"zone3": tt.usual}
			d := startedWith(t, Config{Nodes: 12, Zones: 4, ToleratedZones: zones}, remoteZone(tt.usual))
			d.toleratedZones = zones
			if f := d.staysOK(tt.quiet); f.ID != "" {
				t.Error(f.Summary)
			}
			d.Break("fault", lossTo(tt.node, tt.fault))
			d.awaitWarning(2*time.Minute, causes.PartialLoss, d.Place(tt.node, mesh.Host).Key().Node)
		})
	}
}

func TestLatency_IsNotTakenForDistance(t *testing.T) {
	slowed := func(where Fault) Fault {
		return func(p *Packet) (v Verdict) {
			if !p.Row && where(p).Drop {
				v.Delay = 100 * time.Millisecond
			}
			return v
		}
	}
	for name, play := range map[string]func(*onCall) (node int){
		"after_a_reboot": func(o *onCall) int {
			o.drain(true)
			o.pass(70 * time.Second)
			o.Boot(1, Startup{})
			o.Break("fault", slowed(CutNode(1)))
			return 1
		},
		"of_a_new_node's_pods": func(o *onCall) int {
			node := o.NewNode()
			o.Break("fault", slowed(PodNetworkDown(node)))
			o.Join(node, Startup{})
			return node
		},
	} {
		t.Run(name, func(t *testing.T) {
			long.Only(t)
			t.Parallel()
			o := living(t, Config{Nodes: 5, Zones: 1})
			o.wantNamed(matrix.RoutineLoad+time.Minute, play(o))
		})
	}
}
