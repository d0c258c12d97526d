package services

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

var seeds = flag.Uint64("seeds", 3, "how many clusters each case of generated counts has")

type lossFunc = func(*generatedAgent, string) float64

func anyAgent(*generatedAgent) bool  { return true }
func inPods(a *generatedAgent) bool  { return a.Source.Network == mesh.Pod }
func onNode7(a *generatedAgent) bool { return a.node == 7 }
func inRack0(a *generatedAgent) bool { return a.node%3 == 0 }

// loses is a fault of some agents' requests to the targets whose names match a pattern.
func loses(share float64, pattern string, is func(*generatedAgent) bool) lossFunc {
	isHit := map[string]bool{}
	for _, s := range generatedTargets {
		isHit[s.Name] = regexp.MustCompile(pattern).MatchString(s.Name)
	}
	return func(a *generatedAgent, name string) float64 {
		if is(a) && isHit[name] {
			return share
		}
		return 0
	}
}

func both(f, g lossFunc) lossFunc {
	return func(a *generatedAgent, name string) float64 { return f(a, name) + g(a, name) }
}

func atFirstDNSPod(share float64) lossFunc {
	return both(loses(share, "endpoint-1", anyAgent), loses(share/2, "dns-vip-udp", anyAgent))
}

// expectOne waits for a candidate, which must stay the only one for a minute, and returns how long that took.
func (c *cluster) expectOne(share float64, title string) time.Duration {
	c.t.Helper()
	found, took := c.await(1)
	key := found[0].Key
	for range time.Minute / c.step {
		if found = c.round(); len(found) != 1 || found[0].Key != key {
			c.t.Fatalf("%v became %q", key, titles(found))
		}
	}
	text := found[0].Render()
	if got := text.Observed[0].Measure.Share; got < share/2 || got > 2*share || !strings.HasSuffix(text.Title, title) {
		c.t.Errorf("found %q with %v, want %q with %v", text.Title, got, title, share)
	}
	return took
}

func TestCounts_NamePlaceAndShare(t *testing.T) {
	const ofPods = "DNS fail from pods on all nodes"
	podQueries := loses(0.02, "udp", inPods)
	for _, want := range []struct {
		nodes   int
		share   float64
		lose    lossFunc
		title   string
		seconds float64
	}{
		{12, 0.02, podQueries, ofPods, 300},
		{100, 0.02, podQueries, ofPods, 60},
		{5000, 0.02, podQueries, ofPods, 60},
		{12, 0.02, loses(0.02, "vip-udp", inPods), ofPods, 300},
		{100, 0.02, loses(0.02, "vip-udp", inPods), ofPods, 60},
		{2, 0.1, loses(0.1, "udp", anyAgent), "DNS fail from all nodes", 90},
		{12, 0.05, loses(0.05, "apiserver-vip", anyAgent), "apiserver fail from all nodes", 60},
		{100, 0.01, loses(0.01, "shop", anyAgent), "shop fail from all nodes", 180},
		{12, 0.05, atFirstDNSPod(0.05), "DNS fail at its endpoint 10.0.1.53", 60},
		{12, 0.1, loses(0.1, "udp", onNode7), "DNS queries are lost on node7", 120},
		{5000, 0.5, loses(0.5, "udp", onNode7), "DNS queries are lost on node7", 120},
		{12, 0.05, loses(0.05, "shop", inRack0), "shop fail from zone rack0", 180},
		{100, 0.05, loses(0.05, "shop", inRack0), "shop fail from zone rack0", 60},
		{100, 0.3, loses(0.3, "udp", func(a *generatedAgent) bool { return a.node < 10 }), "lost on 10 nodes", 30},
	} {
		if want.nodes > 100 && !sweep.Enabled {
			continue
		}
		t.Run(fmt.Sprint(want.nodes, " nodes ", want.share, " ", want.title), func(t *testing.T) {
			if want.nodes > 12 {
				long.Only(t)
			}
			t.Parallel()
			var named, closed []time.Duration
			for seed := range *seeds {
				c := newCluster(t, want.nodes, seed)
				c.lose = want.lose
				named = append(named, c.expectOne(want.share, want.title))
				c.lose = nil
				_, took := c.await(0)
				closed = append(closed, took)
				c.expectNone(time.Minute)
			}
			t.Logf("named after %v, closed after %v", locate.Median(named), locate.Median(closed))
			if locate.Median(named).Seconds() > want.seconds {
				t.Errorf("named after %v, want a median of at most %v s", named, want.seconds)
			}
		})
	}
}

// inClusters plays a scenario at some sizes, with each seed.
func inClusters(t *testing.T, name string, sizes []int, play func(*cluster)) {
	for _, nodes := range sizes {
		for seed := range *seeds {
			t.Run(fmt.Sprint(name, " ", nodes, " nodes seed ", seed), func(t *testing.T) {
				if nodes > 12 {
					long.Only(t)
				}
				t.Parallel()
				play(newCluster(t, nodes, seed))
			})
		}
	}
}

// Known exception: with -seeds 26 or more, the rollout at 3 nodes fails for seed 25. These rollouts keep the addresses
// of the endpoints, unlike real ones.
func TestCounts_IgnoreHarmlessLoss(t *testing.T) {
	for name, play := range map[string]func(*cluster){
		"a rollout of DNS": func(c *cluster) {
			for range 6 {
				c.lose = loses(0.5, "dns-vip", anyAgent)
				c.expectNone(3 * time.Second)
				c.lose = nil
				c.expectNone(time.Duration(8+c.rng.IntN(20)) * time.Second)
			}
		},
		"the tolerated loss": func(c *cluster) { c.background, c.tolerated = 0.02, 0.02 },
		"lost updates and restarts": func(c *cluster) {
			c.deliver = func(a *generatedAgent, _ *mesh.Row) bool {
				if c.rng.IntN(30) == 0 {
					a.Source.Boot++
					a.Services = slices.Clone(generatedTargets)
				}
				return c.rng.IntN(3) > 0
			}
		},
		"a new server after a fault": func(c *cluster) {
			c.lose = loses(0.3, "udp", anyAgent)
			c.await(1)
			c.lose, c.history = nil, History{}
		},
		"absurd counts": func(c *cluster) {
			c.deliver = func(a *generatedAgent, head *mesh.Row) bool {
				if n := uint32(a.Sequence) * 1000; a.node == 0 {
					head.Services[0].Counts = probe.ServiceCounts{Sent: n, Lost: n, Sporadic: n}
					head.Services[2].Counts.Sporadic = uint32(a.Sequence)
				}
				return true
			}
		},
	} {
		inClusters(t, name, []int{2, 3, 12, 100}, func(c *cluster) {
			c.background = 0.0005
			play(c)
			c.expectNone(2 * time.Minute)
		})
	}
}

func TestCounts_NameMoreThanTheToleratedLoss(t *testing.T) {
	inClusters(t, "", []int{12}, func(c *cluster) {
		c.background, c.tolerated, c.lose = 0.01, 0.01, loses(0.1, "shop", anyAgent)
		c.expectOne(0.12, "shop fail from all nodes")
	})
}

func TestCounts_LeaveALossyNodeToThePaths(t *testing.T) {
	for node, lossy := range map[string]lossFunc{"node7": loses(0.1, "", onNode7), "node1": atFirstDNSPod(0.01)} {
		fault := &finding.Candidate{Class: locate.Lossy, Nodes: []string{node}, Suspect: &finding.Suspect{}}
		fault.Location.Scope = locate.ScopeNode
		for k := range fault.Impact.Loss {
			fault.Impact.Loss[k] = lossy(&generatedAgent{node: 7}, "dns-endpoint-1-udp")
		}
		begin := func(c *cluster) {
			c.lose = lossy
			c.expectNone(time.Duration(0.45 / fault.Impact.Loss[probe.UDP] * float64(time.Second)))
			c.paths = []*finding.Candidate{fault}
			c.expectNone(3 * time.Minute)
		}
		inClusters(t, node+" is repaired", []int{12, 100}, func(c *cluster) {
			begin(c)
			c.lose, c.paths = nil, nil
			c.expectNone(2 * time.Minute)
		})
		inClusters(t, node+" and DNS", []int{12, 100}, func(c *cluster) {
			begin(c)
			c.lose = both(lossy, loses(0.02, "udp", inPods))
			c.expectOne(0.02, "DNS fail from pods on all nodes")
		})
	}
}

func TestCounts_LeaveALossyRackToThePaths(t *testing.T) {
	inClusters(t, "", []int{12}, func(c *cluster) {
		var rack, others []string
		for _, a := range c.agents {
			if inRack0(a) {
				rack = append(rack, a.Source.Node)
			} else {
				others = append(others, a.Source.Node)
			}
		}
		groups := [][]string{finding.SortedSet(others), finding.SortedSet(rack)}
		c.lose = loses(0.02, "", inRack0)
		c.expectNone(45 * time.Second)
		c.paths = []*finding.Candidate{{
			Class: locate.Lossy, Nodes: groups[1], Suspect: &finding.Suspect{},
			Location: finding.Location{Scope: locate.ScopeGroups, Groups: groups},
			Impact:   finding.Impact{Loss: [probe.Kinds]float64{probe.UDP: 0.02, probe.TCP: 0.02}},
		}}
		c.expectNone(10 * time.Minute)
		c.lose = both(c.lose, loses(0.03, "shop", anyAgent))
		c.expectOne(0.03, "shop fail from all nodes")
	})
}

func TestCounts_NameANodeBesideALossEverywhere(t *testing.T) {
	inClusters(t, "", []int{12, 100}, func(c *cluster) {
		c.lose = both(loses(0.03, "udp", anyAgent), loses(0.4, "udp", onNode7))
		c.await(2)
		c.lose = loses(0.4, "udp", onNode7)
		c.expectOne(0.4, "on node7")
	})
}

func TestCounts_LeaveOutTheLossesOfAnAbsentEndpoint(t *testing.T) {
	c := newCluster(t, 20, 1)
	c.matrix.SetAbsences(mesh.Absences{Nodes: map[string]mesh.Absence{"node1": {Phase: mesh.PhaseMaintenance}}}, c.now)
	c.lose = atFirstDNSPod(1)
	c.expectNone(time.Minute)
	c.lose = nil
	c.matrix.SetAbsences(mesh.Absences{}, c.now)
	c.expectNone(3 * time.Minute)
}

func TestCounts_TolerateLossInOneZone(t *testing.T) {
	inRack0 := func(a *generatedAgent) bool { return a.Source.Zone == "rack0" }
	for _, tt := range []struct {
		fault lossFunc
		share float64
		place string
	}{{loses(0.1, "shop", onNode7), 0.1, "node7"}, {loses(0.4, "shop", inRack0), 0.5, "rack0"}} {
		inClusters(t, tt.place, []int{12}, func(c *cluster) {
			usual := loses(0.1, "", inRack0)
			c.toleratedZones, c.lose = map[string]float64{"rack0": 0.05}, usual
			c.expectNone(5 * time.Minute)
			c.lose = func(a *generatedAgent, name string) float64 { return usual(a, name) + tt.fault(a, name) }
			c.expectOne(tt.share, tt.place)
		})
	}
}
