package sim_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

var (
	grayNodes = flag.Int("gray-nodes", 12, "size of the cluster in TestGrayFaults")
	graySeed  = flag.Uint64("gray-seed", 60, "seed of TestGrayFaults")
)

// statement returns what a finding says, and its numbers.
func statement(c *Cluster, f *diagnose.Finding) (string, causes.Measure) {
	var zone []string
	for node := 1; node < c.Nodes(); node += 3 {
		zone = append(zone, c.Place(node, mesh.Host).Key().Node)
	}
	place := causes.Enumerate(f.Location.Nodes)
	if slices.Equal(f.Location.Nodes, zone) {
		place = "rack1"
	}
	for _, claim := range f.Claims {
		if m := claim.Measure; m != nil {
			return fmt.Sprintf("%s %s %s %s", f.Kind, place, m.Traffic, m.Direction), *m
		}
	}
	return fmt.Sprintf("%s %s", f.Kind, place), causes.Measure{}
}

func isWithinFactorTwo(got, want causes.Measure) bool {
	fits := func(got, want float64) bool { return want == 0 || got <= 2*want && want <= 2*got }
	return fits(got.Share, want.Share) && fits(got.Seconds, want.Seconds) && fits(got.PeriodSeconds, want.PeriodSeconds)
}

// overBackground returns a cluster that has been quiet for a minute while it lost a share of all packets.
func overBackground(t *testing.T, c Config, share float64) *doctor {
	c.Nodes, c.Zones, c.Seed = cmp.Or(c.Nodes, *grayNodes), cmp.Or(c.Zones, 3), *graySeed
	d := diagnosed(healthy(t, c))
	d.Break("background", Background(share, c.Seed))
	d.live(time.Minute - d.Now())
	return d
}

// open lets a second pass, and returns the open findings.
func (d *doctor) open() []diagnose.Finding {
	d.Run(time.Second)
	d.Recheck(d.tracker.Rechecks())
	v := d.View()
	found := d.tracker.Round(diagnose.Input{View: v, Now: v.Generated, ToleratedZones: d.toleratedZones})
	return slices.DeleteFunc(found, func(f diagnose.Finding) bool { return f.ClosedAt != nil })
}

func TestGrayFaults_HaveOneSteadyFindingEach(t *testing.T) {
	for _, g := range slices.Concat(grayLosses(), otherGrayFaults()) {
		t.Run(g.name, func(t *testing.T) {
			long.Except(t, "node_3", "outages")
			t.Parallel()
			g.play(overBackground(t, Config{}, 0.0001))
		})
	}
}

func TestGrayFaults_AtOnePerMille(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	g := grayFault{"", 10 * time.Minute, always(lossTo(7, 0.001)), lossAt("node07", causes.Inbound, 0.001)}
	g.play(overBackground(t, Config{Nodes: max(*grayNodes, 36)}, 0.0001))
}

func TestGrayFaults_InOtherClusters(t *testing.T) {
	const within = 2 * time.Minute
	atNode := func(name string, f Fault) grayFault {
		return grayFault{name, within, always(f), lossAt("node02", causes.Inbound, 0.03)}
	}
	for _, tt := range []struct {
		Config
		grayFault
	}{
		{Config{Zones: 1},
			grayFault{"no_zones", within, always(evenly(0.01, uplinkOfRack1)), lossAt("rack1", causes.Both, 0.01)}},
		{Config{Nodes: 2},
			grayFault{"two_nodes", within, always(lossTo(1, 0.05)),
				lossAt("node00 and node01", causes.Outbound, 0.05)}},
		{Config{TCPOnly: true}, grayFault{"tcp_only", 2 * within, always(evenly(0.02, CutNode(2))),
			statements{"partial_loss node02 connections both": {Share: 0.04}}}},
		{Config{Nodes: 6}, grayFault{"stalls_among_six", within, delayed(InboundDropped(2), stall),
			statements{"high_latency node02 packets ": {Share: 0.075, Seconds: 0.075}}}},
		{Config{Nodes: 3}, atNode("three_nodes", lossTo(2, 0.03))},
		{Config{Dual: true}, atNode("dual_stack", lossTo(2, 0.03))},
		{Config{Dual: true}, atNode("one_family", evenly(0.03, FamilyCut(2, mesh.IPv6)))},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long.Except(t, "two_nodes", "three_nodes", "stalls_among_six")
			t.Parallel()
			tt.play(overBackground(t, tt.Config, 0.0001))
		})
	}
}

// play puts the fault in force until it has been named for a while, and repairs it.
func (g grayFault) play(d *doctor) {
	d.Break("gray", g.fault(d.Cluster))
	ids := map[string]bool{}
	named := g.follow(d, ids)
	d.Heal("gray")
	repaired := d.Now()
	for found := d.open(); len(found) > 0; found = d.open() {
		for _, f := range found {
			if after := d.Now() - repaired; !ids[f.ID] || after > max(2*g.within, 90*time.Second) {
				d.t.Fatalf("%v after the repair: %s", after, f.Title)
			}
		}
	}
	d.t.Logf("named after %v, closed after %v", named, d.Now()-repaired)
	d.live(45 * time.Second)
}

// follow returns when all findings were there. It fails for any other, and for one that closes.
func (g grayFault) follow(d *doctor, ids map[string]bool) (named time.Duration) {
	var wrong []string
	defer func() {
		if isKnown := isKnownException(d.t); isKnown && len(wrong) != 1 || !isKnown && len(wrong) > 0 {
			d.t.Errorf("listed as an exception: %v; false: %q", isKnown, wrong)
		}
	}()
	for began := d.Now(); d.Now()-began < cmp.Or(named, g.within)+45*time.Second; {
		found, right := d.open(), 0
		for _, f := range found {
			said, measure := statement(d.Cluster, &f)
			want, isWanted := g.want[said]
			if ids[f.ID] = true; isWanted && isWithinFactorTwo(measure, want) {
				right++
			} else if !g.isBegunBy(said, f.Title, measure) && !d.said[f.Title] {
				wrong = append(wrong, fmt.Sprintf("%s %+v", said, measure))
			}
			if !d.said[f.Title] {
				d.said[f.Title] = true
				d.t.Logf("after %v: %s. %s", d.Now()-began, f.Title, f.Detail)
			}
		}
		if len(found) != len(ids) {
			d.t.Fatalf("after %v, a finding has closed", d.Now()-began)
		}
		if right == len(g.want) {
			named = cmp.Or(named, d.Now()-began)
		}
	}
	if clear(d.said); named == 0 || named > g.within {
		d.t.Fatalf("not named within %v", g.within)
	}
	return named
}

// isBegunBy reports whether a statement is true and only lacks something, as that of degraded paths does at first.
func (g grayFault) isBegunBy(said, title string, m causes.Measure) bool {
	if _, err := fmt.Sscanf(title, "About %g %%", &m.Share); err == nil {
		m.Share /= 100
	}
	for statement, want := range g.want {
		m.Share, m.Seconds = cmp.Or(m.Share, want.Share), cmp.Or(m.Seconds, want.Seconds)
		if strings.HasPrefix(statement, said) {
			isWrongWay := strings.HasSuffix(statement, "inbound") && strings.Contains(title, "from node") ||
				strings.HasSuffix(statement, "outbound") && strings.Contains(title, "loss to ")
			return isWithinFactorTwo(m, want) && !isWrongWay
		}
	}
	return false
}

func TestGrayFaults_ANormalNetworkIsOK(t *testing.T) {
	long.Only(t)
	t.Parallel()
	d, notOK, seconds := overBackground(t, Config{}, 0.0005), 0, 1000
	for range seconds {
		if d.live(time.Second); d.View().State() != probe.OK {
			notOK++
		}
	}
	if notOK > 0 {
		t.Errorf("not ok in %d of %d seconds", notOK, seconds)
	}
}
