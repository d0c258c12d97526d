package pool

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/support/long"
	"netchecker/test/support/sweep"
)

var (
	seeds     = flag.Int("seeds", 1, "runs of each generated fault")
	nodeHours = flag.Float64("node-hours", 50, "length of each generated background")
)

// scene is a fault of a generated cluster.
type scene struct {
	name         string
	zones, least int
	// within is the longest median time to name it, in seconds, below 100 nodes and from there on.
	within [2]float64
	make   func(size int) ([]stream, []Fault)
}

func lost(p Place, direction causes.Direction, share float64) Fault {
	return Fault{Place: p, Paths: allPaths, Measure: causes.Measure{
		Effect: causes.Lost, Traffic: causes.AllPackets, Direction: direction, Share: share,
	}}
}

// atNodes returns a loss towards the first nodes, each with its share.
func atNodes(shares ...float64) func(int) ([]stream, []Fault) {
	return func(size int) (streams []stream, want []Fault) {
		for n, share := range shares {
			streams = append(streams, stream{from: nodeRange{0, size}, to: nodeRange{n, n + 1}, share: share})
			want = append(want, lost(between([]int{n}, nil, size), causes.Inbound, share))
		}
		return streams, want
	}
}

// changed returns a loss at one node with a change.
func changed(share float64, change func(*stream, *Fault)) func(int) ([]stream, []Fault) {
	return func(size int) ([]stream, []Fault) {
		streams, want := atNodes(share)(size)
		change(&streams[0], &want[0])
		return streams, want
	}
}

// across returns a loss between two ranges.
func across(d causes.Direction, share float64, sides func(int) (a, b nodeRange)) func(int) ([]stream, []Fault) {
	return func(size int) ([]stream, []Fault) {
		a, b := sides(size)
		streams := []stream{{from: a, to: b, share: share}}
		if d == causes.Both {
			streams = append(streams, stream{from: b, to: a, share: share})
		}
		return streams, []Fault{lost(between(a.list(), b.list(), size), d, share)}
	}
}

func splitAt(n, size int) (a, b nodeRange) { return nodeRange{0, n}, nodeRange{n, size} }
func third(size int) (a, b nodeRange)      { return splitAt((size+2)/3, size) }
func rack(size int) (a, b nodeRange)       { return splitAt(min(size/3, 40), size) }
func half(size int) (a, b nodeRange)       { return splitAt(size/2, size) }
func twoThirds(size int) (a, b nodeRange)  { return splitAt((size+2)/3, (2*size+2)/3) }

func scenes() []scene {
	large := []probe.Kind{probe.MTU}
	return []scene{
		{"node 1", 3, 12, [2]float64{45, 45}, atNodes(0.01)},
		{"node 0.3", 3, 12, [2]float64{180, 90}, atNodes(0.003)},
		{"node 0.1", 3, 100, [2]float64{0, 600}, atNodes(0.001)},
		{"node 5", 1, 2, [2]float64{90, 30}, atNodes(0.05)},
		{"two unlike nodes", 3, 12, [2]float64{45, 45}, atNodes(0.1, 0.02)},
		{"two like nodes", 3, 12, [2]float64{90, 45}, atNodes(0.01, 0.01)},
		{"zone 1", 3, 12, [2]float64{45, 45}, across(causes.Both, 0.01, third)},
		{"zone 0.3", 3, 12, [2]float64{180, 90}, across(causes.Outbound, 0.003, third)},
		{"zone 0.1", 3, 100, [2]float64{0, 600}, across(causes.Both, 0.001, third)},
		{"two zones", 3, 12, [2]float64{45, 45}, across(causes.Both, 0.01, twoThirds)},
		{"rack 1", 1, 12, [2]float64{45, 45}, across(causes.Both, 0.01, rack)},
		{"rack 0.3", 1, 12, [2]float64{180, 90}, across(causes.Outbound, 0.003, rack)},
		{"two racks", 1, 12, [2]float64{90, 90}, across(causes.Both, 0.02, twoThirds)},
		{"halves", 1, 12, [2]float64{90, 90}, across(causes.Both, 0.01, half)},
		{"overlay", 3, 12, [2]float64{90, 45}, changed(0.01, func(s *stream, f *Fault) {
			s.paths, f.Paths = overlay, overlay
		})},
		{"large", 3, 12, [2]float64{180, 180}, changed(0.05, func(s *stream, f *Fault) {
			s.kinds, f.Traffic, f.Paths = large, causes.LargePackets, ^fromNodes
		})},
		{"late", 3, 12, [2]float64{60, 60}, changed(0.075, func(s *stream, f *Fault) {
			s.kinds, s.fate, s.burst = []probe.Kind{probe.UDP}, probe.FateLate, 13
			f.Effect, f.Direction = causes.Late, ""
		})},
		{"everywhere", 3, 3, [2]float64{90, 45}, func(size int) ([]stream, []Fault) {
			return []stream{{from: nodeRange{0, size}, to: nodeRange{0, size}, share: 0.01}},
				[]Fault{lost(Place{}, "", 0.01)}
		}},
	}
}

func TestGeneratedFaults_AreNamedAndClosed(t *testing.T) {
	t.Parallel()
	for _, s := range scenes() {
		for _, size := range []int{2, 3, 12, 100, 5000} {
			if size < s.least || size > 100 && !sweep.Enabled {
				continue
			}
			t.Run(fmt.Sprintf("%s/%d", s.name, size), func(t *testing.T) {
				var named, closed []float64
				for seed := range uint64(*seeds) {
					after, gone, wrong := s.play(size, seed)
					if len(wrong) > 0 && knownWrong[run{s.name, size, seed}] == "" {
						t.Errorf("seed %d: %s", seed, strings.Join(wrong, "\n"))
					}
					named, closed = append(named, after), append(closed, gone)
				}
				t.Logf("named after %.0f s, closed after %.0f s", median(named), median(closed))
				if within := s.within[min(size/100, 1)]; median(named) > within {
					t.Errorf("want it named within %.0f s", within)
				}
			})
		}
	}
}

// run is one seed of a scene at one size.
type run struct {
	scene string
	size  int
	seed  uint64
}

// knownWrong has the runs with a false statement, and the reason.
var knownWrong = map[run]string{
	{"late", 12, 6}: "the first half minute has few stalls by chance",
}

func TestGeneratedFaults_KnownWrongAreStillWrong(t *testing.T) {
	all := scenes()
	for r, why := range knownWrong {
		i := slices.IndexFunc(all, func(s scene) bool { return s.name == r.scene })
		if i < 0 {
			t.Fatalf("%+v: no such scene", r)
		}
		if _, _, wrong := all[i].play(r.size, r.seed); len(wrong) == 0 {
			t.Errorf("%+v is right now: remove its exception (%s)", r, why)
		}
	}
}

// play returns when the fault was named and closed, and the first errors: false statements, and a fault that closes
// early or returns.
func (s scene) play(size int, seed uint64) (named, closed float64, wrong []string) {
	const before, held, longest = 60, 60, 1500
	g := newGenerator(size, min(s.zones, max(size/4, 1)), seed)
	streams, want := s.make(g.size)
	normal, said := g.background(0.0001), map[string]bool{}
	fail := func(text, detail string) {
		if !said[text] && len(said) < 3 {
			said[text] = true
			wrong = append(wrong, fmt.Sprintf("after %.0f s: %s %s", g.now-before, text, detail))
		}
	}
	for g.now < before {
		g.step(normal)
	}
	for began := g.now; g.now-began < cmp.Or(named, longest)+held; {
		right := 0
		for _, f := range g.step(slices.Concat(normal, streams)) {
			i := slices.IndexFunc(want, func(w Fault) bool { return summary(w) == summary(f) })
			if i < 0 || f.Share > 2*want[i].Share || 2*f.Share < want[i].Share {
				fail(summary(f), fmt.Sprint(f.Share, " of ", f.Of))
			}
			right += min(i+1, 1)
		}
		if right == len(want) {
			named = cmp.Or(named, g.now-began)
		} else if named > 0 {
			fail("it is no longer named", "")
		}
	}
	for repaired := g.now; g.now-repaired < cmp.Or(closed, longest)+held; {
		if found := g.step(normal); len(found) == 0 {
			closed = cmp.Or(closed, g.now-repaired)
		} else if closed > 0 || g.now-repaired > window {
			fail("after the repair: "+summary(found[0]), "")
		}
	}
	return cmp.Or(named, longest), closed, wrong
}

func TestGroup_IncludesANodeOnceItIsObserved(t *testing.T) {
	t.Parallel()
	const size, begins, pause = 12, 60, 12
	for _, tt := range []struct {
		zones, node int
		after       float64
	}{{3, 1, 0}, {3, 1, 5}, {3, 1, 15}, {3, 1, 40}, {3, 9, 0}, {3, 9, 40}, {1, 1, 0}, {1, 1, 40}, {1, 9, 0}} {
		for seed := range uint64(3 * *seeds) {
			t.Run(fmt.Sprintf("%+v/%d", tt, seed), func(t *testing.T) {
				if seed > 0 {
					long.Only(t)
				}
				g := newGenerator(size, tt.zones, seed)
				streams, want := across(causes.Both, 0.08, third)(size)
				for g.now < begins {
					g.step(nil)
				}
				var found []Fault
				for g.now < begins+90 {
					g.unobserved = nil
					if paused := g.now - begins - tt.after; paused >= 0 && paused < pause {
						g.unobserved = []int{tt.node}
					}
					found = g.step(streams)
					for _, f := range found {
						// Without a label, only its own losses show that a node belongs to the rack.
						isUnknown := tt.zones == 1 && tt.after == 0 && g.now < begins+pause+noticed
						others := slices.DeleteFunc(slices.Clone(want[0].Nodes),
							func(n int) bool { return n == tt.node })
						if !f.equal(want[0].Place) && !(isUnknown && f.equal(Place{Nodes: others})) {
							t.Fatalf("after %.0f s: %s", g.now-begins, summary(f))
						}
					}
				}
				if len(found) != 1 {
					t.Errorf("%d faults are named, want one", len(found))
				}
			})
		}
	}
}

func TestGeneratedBackground_IsNoFault(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		nodes, zones     int
		share, tolerated float64
	}{
		{2, 1, 0.0005, 0}, {3, 3, 0.0005, 0}, {12, 3, 0.0005, 0}, {12, 1, 0.0002, 0}, {100, 3, 0.0005, 0},
		{100, 20, 0.0002, 0}, {5000, 3, 0.0005, 0}, {5000, 125, 0.0001, 0}, {12, 3, 0.02, 0.02}, {100, 3, 0.01, 0.01},
	} {
		t.Run(fmt.Sprint(tt.nodes, tt.zones, tt.share), func(t *testing.T) {
			g, hours := newGenerator(tt.nodes, tt.zones, 1), *nodeHours
			if tt.tolerated > 0 {
				g.tolerated, hours = tt.tolerated, hours/50
			}
			for streams, was := g.background(tt.share), 0; g.now*float64(tt.nodes) < hours*3600; {
				found := g.step(streams)
				if len(found) > was {
					t.Errorf("after %.0f s: %s, %d of %d", g.now, summary(found[0]), found[0].Count, found[0].Of)
				}
				was = len(found)
			}
		})
	}
}
