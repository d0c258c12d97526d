package sim_test

import (
	"testing"
	"time"

	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

func TestPaths_StayOKUnderLightLoss(t *testing.T) {
	length := 30 * time.Minute
	if !sweep.Enabled {
		length = 3 * time.Minute
	}
	for _, tt := range []struct {
		name  string
		cfg   Config
		fault Fault
	}{
		{"normal", Config{}, Background(0.0005, *seed)},
		{"two_nodes", Config{Nodes: 2}, Background(0.0005, *seed)},
		{"three_nodes", Config{Nodes: 3}, Background(0.0005, *seed)},
		{"tcp_only", Config{TCPOnly: true}, Background(0.0005, *seed)},
		{"tolerated", Config{ToleratedLoss: 0.02}, Background(0.015, *seed)},
		{"tolerated_tcp_only", Config{ToleratedLoss: 0.02, TCPOnly: true}, Background(0.015, *seed)},
		{"most_tolerated", Config{ToleratedLoss: probe.MaxToleratedLoss}, Background(0.04, *seed)},
		{"node_loses_3", Config{}, Loss(7, 0.03, *seed)},
		{"rack_loses_2_each_way", Config{Zones: 3}, evenly(0.02, ZoneSplit(1))},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long.Except(t, "normal", "two_nodes", "three_nodes")
			t.Parallel()
			l := healthy(t, tt.cfg)
			l.Break("loss", only(func(p *Packet) bool { return !p.Row }, tt.fault))
			for range length / time.Second {
				if l.Run(time.Second); l.View().State() != probe.OK {
					t.Fatalf("after %v: %s", l.Now(), list(l.Compare(l.View(), Healthy)))
				}
			}
		})
	}
}

// A loss of 3 % each way is 6 % of round trips, which is between light and heavy.
func TestPaths_AreRarelyDegradedBySixPercent(t *testing.T) {
	long.Only(t)
	t.Parallel()
	l, degraded, seconds := healthy(t, Config{}), 0, 600
	l.Break("loss", evenly(0.03, CutNode(7)))
	for range seconds {
		if l.Run(time.Second); l.View().State() >= probe.Degraded {
			degraded++
		}
	}
	if t.Logf("some path is degraded in %d of %d seconds", degraded, seconds); degraded > seconds/10 {
		t.Error("want a tenth at most")
	}
}

func TestPaths_AreDegradedByHeavyLoss(t *testing.T) {
	const bad = Degraded | Failing
	pair := between(onNode(1), onNode(2), bad)
	isFlow := func(p *Packet) bool { return p.Flow%probe.Flows == 5 }
	for _, tt := range []struct {
		name   string
		fault  Fault
		truth  Truth
		within time.Duration
	}{
		{"node_20", Loss(1, 0.2, *seed), touching(1, bad, bad), 30 * time.Second},
		{"pair_20", evenly(0.2, OneWayCut(1, 2)), pair, 20 * time.Second},
		{"pair_30", evenly(0.3, OneWayCut(1, 2)), pair, chance},
		{"one_flow_of_a_pair", only(isFlow, OneWayCut(1, 2)), pair, 20 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			l := healthy(t, Config{Seed: *seed})
			l.Break("fault", tt.fault)
			t.Logf("%s: all paths after %v", tt.name, l.until(tt.within, tt.truth, Healthy))
		})
	}
}

func TestPaths_StrayLossesDoNotChangeTheDirectionOfAnOutage(t *testing.T) {
	t.Parallel()
	l := healthy(t, Config{Nodes: 3, ToleratedLoss: 0.03})
	l.Break("stray", Loss(1, 0.03, *seed))
	l.Break("cut", OneWayCut(1, 2))
	l.Run(10 * time.Second)
	for range 120 {
		l.Run(time.Second)
		lostOnTheWay(t, l)
	}
}
