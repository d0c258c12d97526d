package sim_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

// upset is something that happens to a cluster every ten seconds, and is no fault of its network.
type upset func(d *doctor, random *rand.Rand, step int)

func upsets() map[string]upset {
	return map[string]upset{
		"starved_node": func(d *doctor, random *rand.Rand, _ int) {
			for range 8 {
				pause := time.Duration(random.IntN(1500)) * time.Millisecond
				d.Agent(d.Place(7, mesh.Pod)).Pause(pause)
				d.Agent(d.Place(7, mesh.Host)).Pause(pause)
				d.live(2 * time.Second)
			}
		},
		"rollout": func(d *doctor, _ *rand.Rand, step int) {
			d.Replace(d.Agent(d.Place(step, mesh.Pod)))
			d.Replace(d.Agent(d.Place(step, mesh.Host)))
		},
		"scale_down": func(d *doctor, _ *rand.Rand, step int) {
			d.Leave(d.Agent(d.Place(step+2, mesh.Pod)))
			d.Leave(d.Agent(d.Place(step+2, mesh.Host)))
		},
		"scale_up": func(d *doctor, _ *rand.Rand, _ int) {
			if err := d.Grow(1); err != nil {
				d.t.Fatal(err)
			}
		},
		"lost_updates": func(d *doctor, random *rand.Rand, _ int) {
			d.Break("updates", Unreported(func(Place) bool { return random.IntN(5) == 0 }))
		},
		"server_restarts": func(d *doctor, _ *rand.Rand, _ int) {
			d.RestartServer()
			d.tracker = diagnose.NewTracker()
		},
	}
}

func TestGrayFaults_AreNotSeenInUpsets(t *testing.T) {
	for name, happen := range upsets() {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "rollout")
			t.Parallel()
			d, random := overBackground(t, Config{}, 0.0005), rand.New(rand.NewPCG(*graySeed, 4))
			for step := range 10 {
				happen(d, random, step)
				d.live(10 * time.Second)
			}
			d.live(time.Minute)
		})
	}
}

func TestGrayFaults_AreNotSeenInDistantZones(t *testing.T) {
	t.Parallel()
	c, err := New(Config{Nodes: 7, Zones: 4, Seed: *graySeed})
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(*graySeed, 5))
	c.Break("background", Background(0.0005, *graySeed))
	c.Break("distance", func(p *Packet) Verdict {
		apart := max(p.Source.Zone-p.Destination.Zone, p.Destination.Zone-p.Source.Zone)
		return Verdict{Delay: time.Duration(apart*(20+random.IntN(6))) * time.Millisecond}
	})
	diagnosed(&lab{c, t}).live(5 * time.Minute)
}

func TestGrayFaults_AreNotSeenAfterOtherFaults(t *testing.T) {
	for name, fault := range map[string]Fault{
		"node": CutNode(7), "zone": ZoneSplit(1), "overlay": PodNetworkDown(7), "mtu": MTUBlackHole(7, 1300),
		"member": DeadMember(1), "node_60": lossTo(7, 0.6), "pair_30": evenly(0.3, OneWayCut(2, 7)),
		"latency": SlowPath(2, 7, 300*time.Millisecond),
	} {
		t.Run(name, func(t *testing.T) {
			long.Except(t, "node")
			t.Parallel()
			d, ids := overBackground(t, Config{}, 0.0005), map[string]bool{}
			d.Break("fault", fault)
			for second := range 120 {
				if second == 15 {
					d.Heal("fault")
				}
				for _, f := range d.open() {
					if ids[f.ID] = true; len(ids) > 1 || second > 75 || f.Kind == causes.RepeatedOutages {
						t.Fatalf("after %d s: %s", second, f.Title)
					}
				}
			}
			if len(ids) == 0 {
				t.Error("the fault had no finding")
			}
		})
	}
}

func TestGrayFaults_OutliveARollout(t *testing.T) {
	long.Only(t)
	t.Parallel()
	d, ids := overBackground(t, Config{}, 0.0001), map[string]bool{}
	d.Break("gray", lossTo(7, 0.01))
	grayFault{within: time.Minute, want: lossAt("node07", causes.Inbound, 0.01)}.follow(d, ids)
	for second := range 120 {
		if second%10 == 0 {
			upsets()["rollout"](d, nil, second/10)
		}
		if found := d.open(); len(found) != 1 || !ids[found[0].ID] {
			t.Fatalf("after %d s: %+v", second, found)
		}
	}
}

func TestGrayFaults_BlameNoRepairedPairForTheNextFault(t *testing.T) {
	t.Parallel()
	d := overBackground(t, Config{Nodes: 5, Zones: 1}, 0.0001)
	d.Break("pair", evenly(0.3, OneWayCut(2, 3)))
	for second := 0; second < 20 || len(d.open()) > 0; second++ {
		if d.open(); second == 11 {
			d.Heal("pair")
		}
	}
	g := grayFault{"", time.Minute, always(evenly(0.2, betweenNodes)), lossAt("", "", 0.2)}
	g.play(d)
}
