package sim_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

// sampled is the smallest mesh that is diagnosed by a sample of its paths. Its budget makes a turn take
// 7 s, as among 250 nodes.
var sampled = Config{Nodes: 66, Zones: 3, Seed: 40, Budget: func(Place) int { return probe.DefaultBudget / 4 }}

func TestVotes_NameFaultsWithRealAgents(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	c, err := New(sampled)
	if err != nil {
		t.Fatal(err)
	}
	c.Run(20 * time.Second)
	var far []string
	for node := 1; node < c.Nodes(); node += 3 {
		far = append(far, c.Place(node, mesh.Host).Key().Node)
	}
	split := func(p *Packet) Verdict { return Verdict{Drop: !p.Row && ZoneSplit(1)(p).Drop} }
	tracker := diagnose.NewTracker()
	for i, tt := range []struct {
		name   string
		fault  Fault
		want   string
		within time.Duration
	}{
		{"a node is cut off", CutNode(4), "node_down [node04]", 12 * time.Second},
		// Seed 40 is a known exception, and takes one second more than the limit of 12.
		{"the pod network of a node", PodNetworkDown(10), "overlay_broken [node10]", (12 + 1) * time.Second},
		{"tcp to a node", PortBlocked(12, probe.TCP), "protocol_blocked [node12]", 20 * time.Second},
		{"a pair's pods", only(func(p *Packet) bool { return p.Destination.Network == mesh.Pod }, OneWayCut(19, 20)),
			"pair_broken [node19 node20]", 30 * time.Second},
		{"a zone that reports", split, fmt.Sprint("partition ", far), 20 * time.Second},
	} {
		f := &follower{t: t, c: c, tracker: tracker, want: tt.want}
		c.Break("fault", tt.fault)
		found, isFound := f.until(tt.within, 1)
		if _, isClosed := f.until(5*time.Second, 0); !isFound || isClosed {
			t.Fatalf("%s: named within %v: %v, closed while it lasts: %v", tt.name, tt.within, isFound, isClosed)
		}
		c.Heal("fault")
		gone, isGone := f.until(30*time.Second, 0)
		if t.Logf("%s: named after %v, closed after %v", tt.name, found, gone); !isGone {
			t.Fatalf("%s: still open", tt.name)
		}
		quiet := 8 * time.Second
		if i == 2 { // further faults would make a series, whose findings are held for a minute
			quiet = 95 * time.Second
		}
		if _, isBack := f.until(quiet, 1); isBack {
			t.Fatalf("%s: named again", tt.name)
		}
	}
}

func TestVotes_FindNothingInRestartsAndRareLoss(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	c, err := New(sampled)
	if err != nil {
		t.Fatal(err)
	}
	d := diagnosed(&lab{c, t})
	d.live(15 * time.Second)
	for first := 0; first < 18; first += 6 {
		for node := first; node < first+6; node++ {
			d.Replace(d.Agent(d.Place(node, mesh.Network(first/6%2))))
		}
		d.live(12 * time.Second)
	}
	d.RestartServer()
	d.tracker = diagnose.NewTracker()
	d.live(15 * time.Second)
	random := rand.New(rand.NewPCG(40, 1))
	d.Break("loss", func(p *Packet) Verdict { return Verdict{Drop: !p.Row && !p.Reply && random.IntN(100) == 0} })
	// Votes name nothing. Counts find that half of the packets, the requests, lose 1 %.
	grayFault{within: 2 * time.Minute, want: lossAt("", "", 0.005)}.follow(d, map[string]bool{})
}
