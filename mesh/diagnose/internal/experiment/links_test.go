package experiment

import (
	"math"
	"math/rand/v2"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// bondScene is an experiment from a node with the members eth0 and eth1.
type bondScene struct {
	// onSecond is the share of flows that eth1 sends, and dead the share of each member's flows that is lost.
	onSecond float64
	dead     [2]float64
	// background is the mean of a member's other packets in a slot.
	background float64
}

func (s bondScene) trial(random *rand.Rand) *trial {
	r := &evidence.Recording{Links: []evidence.LinkSeries{{Name: "eth0"}, {Name: "eth1"}}}
	t := &trial{sender: r, recordings: map[mesh.Key]*evidence.Recording{source: r}}
	for i, slot := range random.Perm(evidence.Slots) {
		load := 2 * s.background * random.Float64()
		for m := range r.Links {
			r.Links[m].Counters[evidence.LinkSent][slot] = uint32(max(0, load+random.NormFloat64()*math.Sqrt(load)))
		}
		if i >= evidence.BurstSlots {
			continue
		}
		member := 0
		if random.Float64() < s.onSecond {
			member = 1
		}
		t.failing |= 1 << slot
		r.Links[member].Counters[evidence.LinkSent][slot] += 20
		r.Bursts[slot] = probe.Burst{Sent: 20}
		if random.Float64() < s.dead[member] {
			r.Bursts[slot].Lost = 20
		}
	}
	return t
}

func TestSendsLossyFlows(t *testing.T) {
	for name, c := range map[string]struct {
		bondScene
		least, most int // of 1000
	}{
		"eth1 is dead":                    {bondScene{0.5, [2]float64{0, 1}, 0}, 990, 1000},
		"the same at 500 packets/s":       {bondScene{0.5, [2]float64{0, 1}, 37}, 850, 1000},
		"eth0 is dead":                    {bondScene{0.5, [2]float64{1, 0}, 37}, 0, 0},
		"a router loses flows":            {bondScene{0.5, [2]float64{0.5, 0.5}, 10}, 0, 2},
		"the same on a very busy node":    {bondScene{0.5, [2]float64{0.5, 0.5}, 5000}, 0, 0},
		"the same with eth0 on standby":   {bondScene{1, [2]float64{0, 0.85}, 10}, 0, 0},
		"all flows lose probes elsewhere": {bondScene{0.5, [2]float64{1, 1}, 10}, 0, 0},
	} {
		random, blamed := rand.New(rand.NewPCG(7, 8)), 0
		for range 1000 {
			r := &Result{Path: Path{Probe: probe.UDP}}
			for range maxTrials {
				r.trials = append(r.trials, c.trial(random))
			}
			if _, isBlamed := SendsLossyFlows([]*Result{r}, source, "eth1", []string{"eth0"}); isBlamed {
				blamed++
			}
		}
		if blamed < c.least || blamed > c.most {
			t.Errorf("%s: eth1 is blamed %d times, want %d to %d", name, blamed, c.least, c.most)
		}
	}
}
