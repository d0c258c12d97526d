package sim_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	. "netchecker/test/sim"
	"netchecker/test/sweep"
)

// deadLink drops a fixed quarter of the flows between nodes, as one of four parallel links does.
func deadLink(seed uint64) Fault {
	type flow struct {
		from, to Place
		port     int
		isReply  bool
	}
	random, isDead := rand.New(rand.NewPCG(seed, 0)), map[flow]bool{}
	return func(p *Packet) Verdict {
		f := flow{p.From(), p.To(), p.Flow, p.Reply}
		if _, isKnown := isDead[f]; !isKnown {
			isDead[f] = random.IntN(4) == 0
		}
		return Verdict{Drop: !p.Row && f.from.Node != f.to.Node && isDead[f]}
	}
}

// Dead flows that follow each other interrupt a path, and in a small cluster a few paths are much of a node.
func TestDeadLink_IsNoSeriesOfOutages(t *testing.T) {
	sweep.Only(t)
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d := diagnosed(healthy(t, Config{Nodes: 4, Seed: seed}))
			d.live(time.Duration(1+seed%5) * time.Second)
			d.Break("link", deadLink(seed))
			for second := range uint64(40) {
				if second == 9+seed%16 {
					d.Heal("link")
				}
				for _, f := range d.open() {
					if f.Kind == causes.RepeatedOutages {
						t.Fatalf("after %d s: %s", second, f.Title)
					}
				}
			}
		})
	}
}

func TestOutages_AreFoundBesideASteadyLoss(t *testing.T) {
	for name, loss := range map[string]Fault{
		"same node": evenly(0.12, CutNode(2)), "other node": evenly(0.3, CutNode(0)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := diagnosed(healthy(t, Config{Nodes: 4, Seed: 1}))
			d.live(5 * time.Second)
			d.Break("both", always(every(20*time.Second, time.Second, CutNode(2))(d.Cluster), loss)(d.Cluster))
			for second := range 200 {
				for _, f := range d.open() {
					if f.Kind == causes.RepeatedOutages && slices.Equal(f.Location.Nodes, []string{"node02"}) {
						t.Logf("after %d s: %s", second, f.Title)
						return
					}
				}
			}
			t.Error("the outages have no finding")
		})
	}
}
