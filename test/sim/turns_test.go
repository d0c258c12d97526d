package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

// A path of a large mesh has its turn but every few seconds, and meanwhile most of what an agent says is as old as
// that. Few agents with a small budget are as slow as thousands with the usual one: with 31 probes a second the turns
// of 24 nodes take what those of 300 take, with 10 what those of 900 do. From 100 probes a second on agents also warn
// each other, which 130 nodes with that many show: a turn takes 4 seconds there.
func TestFaultsAreCalledTheSameWhereTurnsAreLong(t *testing.T) {
	sweep.Only(t)
	for _, r := range []struct {
		name  string
		fault Fault
		says  []string // and nothing else, in any order
	}{
		{"a node is cut off", CutNode(1), []string{"node_down [node01]"}},
		{"the pod network of a node is down", PodNetworkDown(4), []string{"overlay_broken [node04]"}},
		{"one way between two nodes is cut", OneWayCut(4, 5),
			[]string{"pair_broken [node04 node05]", "one_way [node04 node05]"}},
		{"udp to a node is dropped", PortBlocked(4, probe.UDP),
			[]string{"port_blocked [node04]", "protocol_blocked [node04]"}},
		{"tcp to a node is dropped", PortBlocked(4, probe.TCP), []string{"protocol_blocked [node04]"}},
	} {
		for _, size := range []struct {
			nodes, rate int
			lasts       time.Duration
		}{{24, 31, time.Minute}, {24, 10, time.Minute}, {130, 100, 20 * time.Second}} {
			t.Run(fmt.Sprintf("%s, %d nodes, %d a second", r.name, size.nodes, size.rate), func(t *testing.T) {
				t.Parallel()
				c, err := New(Config{Nodes: size.nodes, Seed: 31, Rate: size.rate})
				if err != nil {
					t.Fatal(err)
				}
				c.Run(size.lasts)
				tracker, said, began := diagnose.NewTracker(), map[string]time.Duration{}, c.Now()
				live := func(length time.Duration) (open int) {
					for end := c.Now() + length; c.Now() < end; {
						c.Run(time.Second)
						v := c.View()
						found := tracker.Round(diagnose.Input{View: v, Now: v.Generated})
						c.Recheck(tracker.Rechecks())
						open = 0
						for i := range found {
							f := &found[i]
							what := fmt.Sprint(f.Kind, " ", f.Location.Nodes)
							if _, known := said[what]; !known {
								said[what] = c.Now() - began
								if !slices.Contains(r.says, what) {
									t.Errorf("after %v: %s: %s", c.Now(), what, f.Summary)
								}
							}
							if f.ClosedAt == nil {
								open++
							}
						}
					}
					return open
				}
				live(5 * time.Second)
				c.Break("fault", r.fault)
				began = c.Now()
				if live(size.lasts) != 1 {
					t.Error("not found, or more than once")
				}
				c.Heal("fault")
				if open := live(size.lasts + time.Minute); open > 0 {
					t.Errorf("%d findings are still open", open)
				}
				if wrong := c.Compare(c.View(), Healthy); len(wrong) > 0 {
					t.Error(list(wrong))
				}
				t.Log(said)
			})
		}
	}
}

// What only connections or only small probes lose must not be told by an answer from before the trouble.
func TestTheOtherProbesAreAskedOnceOneFails(t *testing.T) {
	t.Parallel()
	c, err := New(Config{Nodes: 24, Seed: 32, Rate: 10})
	if err != nil {
		t.Fatal(err)
	}
	c.Run(time.Minute)
	c.Break("fault", CutNode(1))
	for range 300 {
		c.Run(100 * time.Millisecond)
		v := c.View()
		for i := range v.Len() {
			for path := range v.BadFrom(i) {
				from, to, f := v.Ends(path)
				p, ok := v.PathBetween(from, to, f)
				if !ok || p.State != probe.Failing || p.Probes[probe.TCP].State != probe.OK {
					continue
				}
				if a := v.Agent(from); a.Network == mesh.Host {
					t.Fatalf("after %v connections from %s to %s are said to pass", c.Now(), a.Node, v.Agent(to).Node)
				}
			}
		}
	}
}

// A node that comes back before it could be named must not look lossy for a minute, because each of its many paths is
// asked but now and then.
func TestAShortOutageLeavesNoLossBehind(t *testing.T) {
	t.Parallel()
	c, err := New(Config{Nodes: 24, Seed: 31, Rate: 31})
	if err != nil {
		t.Fatal(err)
	}
	c.Run(time.Minute)
	tracker := diagnose.NewTracker()
	live := func(length time.Duration) {
		for end := c.Now() + length; c.Now() < end; {
			c.Run(time.Second)
			v := c.View()
			for _, f := range tracker.Round(diagnose.Input{View: v, Now: v.Generated}) {
				if f.Kind != causes.NodeDown && f.Kind != causes.NodeUnreachable {
					t.Fatalf("after %v: %s: %s", c.Now(), f.Kind, f.Summary)
				}
			}
		}
	}
	live(5 * time.Second)
	c.Break("fault", CutNode(1))
	live(15 * time.Second)
	c.Heal("fault")
	live(25 * time.Second)
	if wrong := c.Compare(c.View(), Healthy); len(wrong) > 0 {
		t.Error(list(wrong))
	}
}
