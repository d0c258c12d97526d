package sim_test

import (
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
)

// agrees is stays, and also compares the share of the finding with the counts in its detail. One that is not observed
// at present claims no share.
func (g *grayIncident) agrees(d time.Duration) (last causes.Measure) {
	g.t.Helper()
	counts := regexp.MustCompile(`Of about (\d+) small packets, (\d+) were`)
	for end := g.Now() + d; g.Now() < end; {
		g.stays(time.Second)
		_, last = statement(g.Cluster, &g.last)
		if m := counts.FindStringSubmatch(g.last.Detail); m != nil && g.last.LastObserved.IsZero() {
			of, _ := strconv.ParseFloat(m[1], 64)
			count, _ := strconv.ParseFloat(m[2], 64)
			if ratio := count / of / last.Share; ratio > 1.5 || ratio < 1/1.5 {
				g.t.Fatalf("after %v: %s. %s", g.Now(), g.last.Title, g.last.Detail)
			}
		}
	}
	return last
}

func TestFigures_FollowAFallingLoss(t *testing.T) {
	t.Parallel()
	share := 0.2
	g := openGray(t, Config{Nodes: 8}, always(sometimes(func(*Packet) float64 { return share }, InboundDropped(2))))
	g.agrees(30 * time.Second)
	share = 0.01
	if m := g.agrees(90 * time.Second); !isWithinFactorTwo(m, causes.Measure{Share: share}) {
		t.Error(g.last.Title)
	}
}

func TestFigures_FollowLatencyUpAndDown(t *testing.T) {
	t.Parallel()
	share, random := 0.2, rand.New(rand.NewPCG(*graySeed, 9))
	g := openGray(t, Config{Nodes: 5, Zones: 1}, delayed(InboundDropped(2), func(time.Duration) time.Duration {
		if random.Float64() < share {
			return time.Duration((8 + 40*share) * float64(time.Millisecond))
		}
		return 0
	}))
	for _, share = range []float64{0.7, 0.08} {
		if m := g.agrees(2 * time.Minute); !isWithinFactorTwo(m, causes.Measure{Share: share}) {
			t.Errorf("%s, want a share of %v", g.last.Title, share)
		}
	}
}

// On a busy machine, stray losses follow the repair, and must not confirm the share that the dead flows had.
func TestFigures_OfRepairedFlowsAreNoRandomLoss(t *testing.T) {
	t.Parallel()
	isDead := func(p *Packet) bool {
		hash := uint32(p.Flow+31*p.From().Node+977*p.To().Node+7919*int(p.From().Network+2*p.To().Network)) * 0x9e3779b9
		return !p.Row && p.Kind != probe.ICMP && (hash^hash>>15)*0x85ebca6b>>30 == 0
	}
	g := openGray(t, Config{Nodes: 5, Zones: 1}, always(only(isDead, betweenNodes)))
	if g.first.Kind != causes.FlowBlackhole {
		t.Fatal(g.first.Title)
	}
	g.Heal("gray")
	g.Break("strays", evenly(0.005, betweenNodes))
	g.After(20*time.Second, func() { g.Heal("strays") })
	for range 90 {
		g.Run(time.Second)
		for _, f := range g.Diagnose() {
			if _, m := statement(g.Cluster, &f); f.Kind != causes.FlowBlackhole && m.Share > 0.02 {
				t.Fatalf("after %v: %s", g.Now(), f.Title)
			}
		}
	}
	g.closes(0)
}
