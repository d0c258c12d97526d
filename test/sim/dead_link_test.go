package sim_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

// deadLink drops the flows between nodes that take one of so many parallel links.
func deadLink(seed uint64, links int) Fault {
	type flow struct {
		from, to Place
		port     int
		isReply  bool
	}
	random, isDead := rand.New(rand.NewPCG(seed, 0)), map[flow]bool{}
	return func(p *Packet) Verdict {
		f := flow{p.From(), p.To(), p.Flow, p.Reply}
		if _, isKnown := isDead[f]; !isKnown {
			isDead[f] = random.IntN(links) == 0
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
			d.Break("link", deadLink(seed, 4))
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

// A stateful filter drops all connections, and the flows that agents have renewed since it began.
func TestNewFlowsFiltered_IsNoSeriesOfOutages(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d, renewed := diagnosed(healthy(t, Config{Nodes: 3, Seed: seed})), deadLink(seed, 2)
			d.live(5 * time.Second)
			d.Break("policy", func(p *Packet) Verdict {
				isIntoPod := !p.Row && !p.Reply && p.To().Network == mesh.Pod && p.From().Node != p.To().Node
				return Verdict{Drop: isIntoPod && p.Kind != probe.ICMP && (p.Kind == probe.TCP || renewed(p).Drop)}
			})
			for second := range 180 {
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
		"connections": func(p *Packet) Verdict { return Verdict{Drop: !p.Row && p.Kind == probe.TCP} },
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
