package sim_test

import (
	"fmt"
	"math/rand/v2"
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
