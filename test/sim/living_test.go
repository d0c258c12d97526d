package sim_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

var (
	livingNodes = flag.Int("living-nodes", 15, "size of the cluster in TestLiving")
	livingFor   = flag.Duration("living-for", 12*time.Minute, "length of TestLiving_AHealthyClusterIsQuiet")
	livingSeed  = flag.Uint64("living-seed", 71, "seed of TestLiving")
)

// eventEvery is how often one of 100 nodes that live four hours is replaced. Smaller clusters keep that rate, and
// reboots and migrations come as often.
const eventEvery = 4 * time.Hour / 100

// steadyNodes are never touched, so that they can have faults.
const steadyNodes = 6

// platform replaces, reboots and migrates nodes at random.
type platform struct {
	*Cluster
	random *rand.Rand
	// idle are the nodes that nothing is happening to, and deleted those whose names are free.
	idle, deleted []int
	events        map[string]int
}

// inACloud returns a still cluster with background loss, whose zones are 0.8 to 2 ms apart.
func inACloud(t *testing.T) (*onCall, *platform) {
	o := living(t, Config{Nodes: *livingNodes, Seed: *livingSeed})
	o.Break("background", Background(0.0001, *livingSeed))
	o.Break("distance", func(p *Packet) Verdict {
		apart := max(p.Source.Zone-p.Destination.Zone, p.Destination.Zone-p.Source.Zone)
		return Verdict{Delay: time.Duration(apart/2) * 600 * time.Microsecond}
	})
	return o, newPlatform(o.Cluster)
}

func newPlatform(c *Cluster) *platform {
	p := &platform{Cluster: c, random: rand.New(rand.NewPCG(*livingSeed, 3)), events: map[string]int{}}
	for node := steadyNodes; node < c.Nodes(); node++ {
		p.idle = append(p.idle, node)
	}
	return p
}

func (p *platform) start() {
	for _, event := range []func(){p.replace, p.reboot, p.migrate} {
		p.repeat(event)
	}
}

func (p *platform) repeat(event func()) {
	p.After(time.Duration(p.random.ExpFloat64()*float64(eventEvery)), func() {
		if len(p.idle) > 0 {
			event()
		}
		p.repeat(event)
	})
}

func (p *platform) seconds(least, most float64) time.Duration {
	return time.Duration((least + (most-least)*p.random.Float64()) * float64(time.Second))
}

func (p *platform) coin() bool { return p.random.IntN(2) == 0 }

// take picks an idle node for an event.
func (p *platform) take(event string) int {
	p.events[event]++
	at := p.random.IntN(len(p.idle))
	node := p.idle[at]
	p.idle = slices.Delete(p.idle, at, at+1)
	return node
}

func (p *platform) release(node int) { p.After(time.Minute, func() { p.idle = append(p.idle, node) }) }

func (p *platform) startup() Startup {
	return Startup{PodNetworkAfter: p.seconds(2, 40), IsReadyEarly: p.coin(), TakesAddresses: p.coin()}
}

func (p *platform) replace() {
	node := p.take("replaced")
	p.Taint(node, true)
	p.After(10*time.Second, func() { p.Terminate(node, p.coin()) })
	p.After(p.seconds(55, 85), func() {
		p.DeleteNode(node)
		p.deleted = append(p.deleted, node)
	})
	p.After(p.seconds(0, 90), p.join)
}

func (p *platform) join() {
	var node int
	if len(p.deleted) > 0 && p.coin() {
		node, p.deleted = p.deleted[0], p.deleted[1:]
	} else {
		node = p.NewNode()
	}
	p.Join(node, p.startup())
	p.release(node)
}

func (p *platform) reboot() {
	node, back := p.take("rebooted"), p.seconds(50, 200)
	p.Cordon(node, true)
	p.After(10*time.Second, func() { p.PowerOff(node, p.coin()) })
	p.After(back, func() {
		p.Boot(node, p.startup())
		p.release(node)
	})
	p.After(back+p.seconds(5, 50), func() { p.Cordon(node, false) })
}

func (p *platform) migrate() {
	node := p.take("migrated")
	p.Migrate(node, p.seconds(0.1, 2))
	p.release(node)
}

func TestLiving_AHealthyClusterIsQuiet(t *testing.T) {
	long.Only(t)
	t.Parallel()
	o, p := inACloud(t)
	p.start()
	o.pass(*livingFor / 2)
	for range min(*livingNodes/5, len(p.idle)) {
		p.replace()
	}
	o.pass(*livingFor / 2)
	share := float64(o.notOK()) / float64(*livingFor)
	t.Logf("%v: %d warnings and alerts; not ok for %v (%.2f %%), unknown in %d and ok in %d samples",
		p.events, len(o.reported), o.notOK(), 100*share, o.samples[probe.Unknown], o.samples[probe.OK])
	if share >= 0.01 {
		t.Error("want the verdict ok in 99 % of the time")
	}
}

// Each fault begins just as one node is switched off for good and another for a reboot.
func TestLiving_FaultsAreNamedAsInAStillCluster(t *testing.T) {
	sweep.Only(t)
	faults := []struct {
		name  string
		fault func(node int) Fault
		nodes int
	}{
		{"node", CutNode, 1},
		{"pair", func(node int) Fault { return OneWayCut(node, node+1) }, 2},
		{"gray", func(node int) Fault { return lossTo(node, 0.02) }, 1},
	}
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			measure := func(isLiving bool) (total time.Duration) {
				o, p := inACloud(t)
				if isLiving {
					p.start()
				}
				for node := 0; node < steadyNodes; node += 2 {
					if o.pass(30 * time.Second); isLiving && len(p.idle) >= 2 {
						p.replace()
						p.reboot()
					}
					o.pass(10 * time.Second)
					o.Break("fault", f.fault(node))
					total += o.wantNamed(5*time.Minute, []int{node, node + 1}[:f.nodes]...)
					o.Heal("fault")
					o.wantRepaired(5 * time.Minute)
				}
				return total
			}
			still, alive := measure(false), measure(true)
			t.Logf("three faults took %v in a still cluster, and %v in a living one", still, alive)
			if alive > still*5/4 {
				t.Error("want at most 1.25 times as long")
			}
		})
	}
}

func TestLiving_ANodeThatIsBrokenFromItsStartIsNamed(t *testing.T) {
	long.Only(t)
	t.Parallel()
	o, p := inACloud(t)
	p.replace()
	p.reboot()
	brokenFromItsStart(CutNode, 1)(o)
	brokenFromItsStart(PodNetworkDown, 1)(o)
}
