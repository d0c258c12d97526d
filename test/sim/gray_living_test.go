package sim_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

func (d *doctor) joinOne() {
	if err := d.Grow(1); err != nil {
		d.t.Fatal(err)
	}
}

func (d *doctor) leaveWithGoodbye(node int) {
	d.Leave(d.Agent(d.Place(node, mesh.Pod)))
	d.Leave(d.Agent(d.Place(node, mesh.Host)))
}

func TestGrayFaults_ARackStaysOneFindingWhileNodesChange(t *testing.T) {
	rack := []string{"node01", "node04", "node07", "node10", "node13"}
	leave := func(d *doctor) { d.leaveWithGoodbye(10) }
	for _, tt := range []struct {
		name             string
		nodes, zones, at int
		change           func(*doctor)
		members          int
	}{
		{"another_joins", 12, 3, 40, (*doctor).joinOne, 4},
		{"another_joins_at_once", 12, 3, 2, (*doctor).joinOne, 4},
		{"another_joins_no_zones", 12, 1, 40, (*doctor).joinOne, 4},
		{"another_joins_at_once_no_zones", 12, 1, 2, (*doctor).joinOne, 4},
		{"member_joins", 13, 3, 40, (*doctor).joinOne, 5},
		{"member_joins_no_zones", 13, 1, 40, (*doctor).joinOne, 5},
		{"member_joins_at_once_no_zones", 13, 1, 2, (*doctor).joinOne, 5},
		{"member_leaves", 12, 3, 20, leave, 3},
		{"member_leaves_at_once_no_zones", 12, 1, 2, leave, 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long.Except(t, "another_joins")
			t.Parallel()
			d, ids := overBackground(t, Config{Nodes: tt.nodes, Zones: tt.zones}, 0.0001), map[string]bool{}
			d.Break("gray", evenly(0.02, uplinkOfRack1))
			var named []string
			for second := range 190 {
				if second == tt.at {
					tt.change(d)
				}
				found := d.open()
				for _, f := range found {
					ids[f.ID], named = true, f.Location.Nodes
					_, m := statement(d.Cluster, &f)
					isHealthy := func(node string) bool { return !slices.Contains(rack, node) }
					// A finding states no share for the seconds in which it changes its nodes.
					isOff := m.Share > 0 && !isWithinFactorTwo(m, causes.Measure{Share: 0.02})
					if len(ids) > 1 || slices.ContainsFunc(named, isHealthy) || isOff {
						t.Fatalf("after %d s: %s at %v", second, f.Title, named)
					}
				}
				if len(found) == 0 && second > 25 {
					t.Fatalf("no finding after %d s", second)
				}
			}
			if !slices.Equal(named, rack[:tt.members]) {
				t.Errorf("at last the finding names %v", named)
			}
		})
	}
}

func TestGrayFaults_EndWhenTheLossyNodeLeaves(t *testing.T) {
	long.Only(t)
	t.Parallel()
	d, ids := overBackground(t, Config{}, 0.0001), map[string]bool{}
	d.Break("gray", lossTo(7, 0.02))
	grayFault{within: time.Minute, want: lossAt("node07", causes.Inbound, 0.02)}.follow(d, ids)
	d.leaveWithGoodbye(7)
	for second := range 130 { // for two minutes, the goodbye may be that of a restart
		for _, f := range d.open() {
			if !ids[f.ID] {
				t.Fatalf("after %d s: %s", second, f.Title)
			}
		}
	}
	d.Heal("gray")
	for network := range mesh.Network(mesh.Networks) { // a healthy machine takes the name
		if err := d.Start(d.Place(7, network), 0); err != nil {
			t.Fatal(err)
		}
	}
	d.live(time.Minute)
}

func TestGrayFaults_AreNotSeenInLiveMigrations(t *testing.T) {
	long.Only(t)
	t.Parallel()
	apart := func(p *Packet) (v Verdict) {
		if a, b := p.Source.Zone, p.Destination.Zone; a != b {
			v.Delay = time.Duration(a+b-1) * 800 * time.Microsecond
		}
		return v
	}
	d, random := startedWith(t, Config{Nodes: 9, Zones: 3}, apart), rand.New(rand.NewPCG(*graySeed, 6))
	for i, node := range random.Perm(d.Nodes())[:6] {
		d.live(2 * time.Minute)
		pause := 100*time.Millisecond + time.Duration(i)*380*time.Millisecond
		until, cut := d.Now()+pause, CutNode(node)
		d.Agent(d.Place(node, mesh.Pod)).Pause(pause)
		d.Agent(d.Place(node, mesh.Host)).Pause(pause)
		d.Break("migration", func(p *Packet) Verdict { return Verdict{Drop: d.Now() < until && cut(p).Drop} })
	}
	d.live(time.Minute)
}

func TestGrayFaults_ToleratedLossStaysQuietInBatches(t *testing.T) {
	long.Only(t)
	t.Parallel()
	zones := map[string]float64{"zone3": 0.01}
	d := startedWith(t, Config{Nodes: 8, Zones: 4, ToleratedZones: zones}, remoteZone(0.01))
	d.toleratedZones = zones
	d.live(time.Minute)
	for range 12 {
		d.joinOne()
	}
	d.live(2 * time.Minute)
	for node := range 12 {
		d.leaveWithGoodbye(node)
	}
	d.live(3 * time.Minute)
}
