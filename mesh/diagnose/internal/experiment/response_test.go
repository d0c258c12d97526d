package experiment

import (
	"math/rand/v2"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

var (
	source      = mesh.Key{Node: "node1", Network: mesh.Host}
	destination = mesh.Key{Node: "node3", Network: mesh.Host}
)

const counter = evidence.UDPInCsumErrors

// scene is an experiment in which a counter of the destination grows.
type scene struct {
	// lost is the share of lost probes; perLost, perSent and perControl are how much the counter grows for these.
	lost, perLost, perSent, perControl float64
	// background is the mean growth in a slot. It comes in bunches of bunch.
	background, bunch float64
	counter           evidence.Counter
	missed            evidence.SlotSet
}

func (s scene) result(random *rand.Rand, trials int) *Result {
	r := &Result{Path: Path{From: source, To: destination}}
	for range trials {
		r.trials = append(r.trials, s.trial(random))
	}
	return r
}

func (s scene) trial(random *rand.Rand) *trial {
	t, sender, series := &trial{}, &evidence.Recording{}, &evidence.Series{}
	for i, slot := range random.Perm(evidence.Slots) {
		b, grown := probe.Burst{Sent: 20, Marked: 10}, 0.0
		switch i / evidence.BurstSlots {
		case 0:
			for range b.Sent {
				if random.Float64() < s.lost {
					b.Lost++
				}
			}
			t.failing, grown = t.failing|1<<slot, s.perLost*float64(b.Lost)+s.perSent*float64(b.Sent)
		case 1:
			t.control, grown = t.control|1<<slot, s.perControl*float64(b.Sent)
		default:
			b = probe.Burst{}
		}
		bunch := max(s.bunch, 1)
		for at := random.ExpFloat64(); at < s.background/bunch; at += random.ExpFloat64() {
			grown += bunch
		}
		sender.Bursts[slot], series[slot] = b, uint32(grown)
	}
	t.sender, t.controller = sender, sender
	t.recordings = map[mesh.Key]*evidence.Recording{
		destination: {Missed: s.missed, Counters: map[evidence.Counter]*evidence.Series{s.counter: series}},
	}
	return t
}

func TestResponse_NeverProvesWhatOtherPacketsDo(t *testing.T) {
	for name, s := range map[string]scene{
		"a scan":                             {lost: 1, background: 15},
		"a few strays":                       {lost: 1, background: 0.1},
		"bunches as large as a burst":        {lost: 1, background: 6, bunch: 20},
		"strays beside little loss":          {lost: 0.02, background: 0.3},
		"a scan beside partial loss":         {lost: 0.1, background: 15},
		"a counter of all probes":            {lost: 1, perSent: 1, perControl: 1},
		"the same with partial loss":         {lost: 0.1, perSent: 1},
		"the destination missed most slots":  {lost: 1, perLost: 1, missed: evidence.AllSlots >> 4},
		"the kernel does not have a counter": {lost: 1, perLost: 1, counter: evidence.UDPNoPorts},
	} {
		random := rand.New(rand.NewPCG(1, 2))
		if s.counter == 0 {
			s.counter = counter
		}
		for range 2000 {
			if r := s.result(random, maxTrials).Counter(destination, counter); r.Responds() {
				t.Fatalf("%s: %+v", name, r)
			}
		}
	}
}

func TestResponse_FindsTheLostProbesAmongOthers(t *testing.T) {
	for name, c := range map[string]struct {
		scene
		trials int
	}{
		"idle":                        {scene{lost: 1}, 1},
		"100 drops a second":          {scene{lost: 1, background: 15}, 1},
		"500 drops a second":          {scene{lost: 1, background: 75}, maxTrials},
		"a fifth lost, 8 a second":    {scene{lost: 0.2, background: 1.2}, maxTrials},
		"a few slots were not usable": {scene{lost: 1, background: 2, missed: 0b111}, 1},
	} {
		random, found, cleared := rand.New(rand.NewPCG(3, 4)), 0, 0
		for range 100 {
			c.counter, c.perLost = counter, 1
			if c.result(random, c.trials).Counter(destination, counter).Responds() {
				found++
			}
			if c.result(random, c.trials).Counter(destination, counter).Ignores() {
				cleared++
			}
		}
		if found < 80 || cleared > 0 {
			t.Errorf("%s: of 100 results, %d prove the drops and %d rule them out", name, found, cleared)
		}
	}
}

func TestArrivals(t *testing.T) {
	for name, c := range map[string]struct {
		scene
		want   Arrivals
		isKept bool
	}{
		"lost in the network":       {scene{lost: 1, perControl: 0.5}, Never, true},
		"dropped on arrival":        {scene{lost: 1, perSent: 0.5, perControl: 0.5}, Once, true},
		"dropped behind the tunnel": {scene{lost: 1, perSent: 1, perControl: 0.5}, Twice, true},
		"the mark is cleared":       {scene{lost: 1}, Never, false},
		"others use the mark":       {scene{lost: 1, perControl: 0.5, background: 300}, Unknown, false},
		"only some are lost":        {scene{lost: 0.3, perControl: 0.5}, Unknown, true},
	} {
		c.counter = evidence.IPInECT1
		r := c.result(rand.New(rand.NewPCG(5, 6)), 1)
		if got, isKept := r.Arrivals(destination), r.AreMarksKept(); got != c.want || isKept != c.isKept {
			t.Errorf("%s: %d arrivals, marks kept: %t; want %d and %t", name, got, isKept, c.want, c.isKept)
		}
	}
	r := scene{lost: 1, counter: counter}.result(rand.New(rand.NewPCG(5, 6)), 1)
	if got := r.Arrivals(destination); got != Unknown || r.AreMarksKept() {
		t.Errorf("%d arrivals on a kernel without the counter", got)
	}
}
