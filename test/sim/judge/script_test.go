package judge

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/accept"
	"netchecker/probe"
	"netchecker/test/sim"
	"netchecker/test/support/gc"
	"netchecker/test/support/sweep"
)

var (
	firstSeed   = flag.Uint64("first", 1, "the first seed")
	seeds       = flag.Uint64("seeds", 0, "how many seeds to play; by default 40, and 2000 with the tag sweep")
	hasOneFault = flag.Bool("one-fault", false, "play only the seeds with one fault")
	isTraced    = flag.Bool("changes", false, "log each change of the verdict and of the findings")
)

func TestMain(m *testing.M) {
	gc.Relax()
	m.Run()
}

func TestJudge_NoOutagePassesForOK(t *testing.T) {
	count := *seeds
	switch {
	case count > 0:
	case sweep.Enabled:
		count = 2000
	default:
		count = 40
	}
	var score pageScore
	t.Cleanup(func() { score.report(t) })
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		playSeed(t, seed, &score)
	}
}

// These need a rare coincidence: healthy joins or a reboot among broken replacements, failing lookups beside an
// accepted loss, a fault of TCP that moves, an occurrence while no server runs, and DNS that comes and goes beside an
// accepted fault of DNS.
func TestJudge_RareCombinations(t *testing.T) {
	for _, seed := range []uint64{618, 761, 1288, 1449, 1724, 1768} {
		playSeed(t, seed, &pageScore{})
	}
}

func playSeed(t *testing.T, seed uint64, score *pageScore) {
	t.Run(fmt.Sprint(seed), func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, seed)
			s.compose()
			if *hasOneFault && (s.breakages != 1 || s.judgedFrom > 0) {
				return
			}
			s.play()
			score.add(s)
		})
	})
}

// script is one seed's cluster, with all that happens to it.
type script struct {
	*sim.Cluster
	t      *testing.T
	seed   uint64
	random *rand.Rand
	// story has a phrase for each part of the script.
	story []string
	end   time.Duration
	// inService are the nodes outside any announced absence, and free those that no operation has taken.
	inService, free []int
	faults          []*fault
	// breakages counts the faults that are not accepted. hasSpread is set if one has reached further nodes.
	breakages int
	hasSpread bool
	// known is the fault that the operator accepts with entries; nil for none.
	known   *fault
	entries []accept.Entry
	// between runs once between two rounds.
	between  []func()
	findings []diagnose.Finding
	traced   string
	requests
	oracle
}

// sizeOf favours small clusters, since the cost grows with the square of the nodes.
func sizeOf(random *rand.Rand) int {
	switch draw := random.IntN(100); {
	case draw < 1:
		return 25 + random.IntN(36)
	case draw < 8:
		return 9 + random.IntN(16)
	}
	return 2 + random.IntN(7)
}

func newScript(t *testing.T, seed uint64) *script {
	s := &script{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 87))}
	s.longestGap = 2 * scrapeEvery
	nodes, hasNewPool := sizeOf(s.random), s.oneIn(2)
	poolOf := func(node int) string {
		if hasNewPool && node >= nodes {
			return "new"
		}
		return "main"
	}
	s.start(sim.Config{Nodes: nodes, Zones: 1 + s.random.IntN(3), PoolOf: poolOf})
	return s
}

func (s *script) start(c sim.Config) {
	c.Seed, c.Requests = s.seed, s.resultsOf
	c.Kubernetes, c.HasPodCIDRs, c.SkipsEncoding, c.Resyncs = true, true, true, true
	var err error
	if s.Cluster, err = sim.New(c); err != nil {
		s.t.Fatal(err)
	}
	s.inService = s.random.Perm(c.Nodes)
	s.free = slices.Clone(s.inService[1:]) // one node stays for DNS
	s.tell("%d nodes", c.Nodes)
	s.Break("background", sim.Background(0.0001, s.seed))
	s.Break("faults", s.carry)
	s.startRequests()
}

func (s *script) tell(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf(format, args...))
}

func (s *script) oneIn(n int) bool { return s.random.IntN(n) == 0 }

// hasVariants reports whether the seed may accept a slow service, and have irregular faults. The others keep their
// scripts, some of which are rare.
func (s *script) hasVariants() bool { return s.seed%3 == 2 }

func (s *script) seconds(least, most int) time.Duration {
	return time.Duration(least+s.random.IntN(most-least+1)) * time.Second
}

func pick[T any](s *script, list []T) T { return list[s.random.IntN(len(list))] }

// lastFor makes the script run for at least so much longer.
func (s *script) lastFor(d time.Duration) { s.end = max(s.end, s.Now()+d) }

// compose leaves about three in ten seeds without a fault.
func (s *script) compose() {
	start := 20 * time.Second
	if s.oneIn(16) {
		s.After(start, s.sleep)
		s.lastFor(2 * start)
		return
	}
	if s.Nodes() >= 4 && s.oneIn(4) {
		s.After(start, s.breakKnown)
		start = s.acceptAfter(start)
	}
	switch draw := s.random.IntN(20); {
	case draw < 9:
		s.breakages = 1
		s.After(start+s.seconds(0, 40), s.breakSomething)
	case draw < 11:
		s.breakages = 2
		s.After(start+s.seconds(0, 20), s.breakSomething)
		s.After(start+s.seconds(20, 90), s.breakSomething)
	case draw < 14:
		s.breakages = 1
		s.After(start, s.bringBrokenNodes)
	}
	for range s.random.IntN(4) {
		s.After(start+s.seconds(1, 150), s.operate)
	}
	s.lastFor(start + 3*time.Minute)
}

// acceptAfter accepts a fault that begins at a time by the entries that netcheck prints. It returns when that is done.
func (s *script) acceptAfter(start time.Duration) time.Duration {
	for _, wait := range []time.Duration{time.Minute, 100 * time.Second} { // it may cause outages for other nodes
		s.After(start+wait, func() {
			for _, f := range s.findings {
				if f.Counts() {
					s.entries = append(s.entries, f.Entries(s.Nodes())...)
				}
			}
			s.Diagnosis().Accept(s.entries)
		})
	}
	s.judgedFrom = start + 140*time.Second
	return s.judgedFrom
}

func (s *script) play() {
	for s.Now() < s.end {
		s.Run(s.Diagnosis().Pause())
		for len(s.between) > 0 {
			s.between[0]()
			s.between = s.between[1:]
		}
		s.findings = s.Diagnose()
		v := verdict.Of(s.View(), s.findings)
		var alerts []string
		for _, f := range s.findings {
			if f.Counts() {
				alerts = append(alerts, fmt.Sprint(f.Key, f.AlertLabels()))
			}
		}
		s.observe(v.State == probe.OK, alerts)
		s.trace(v)
	}
	s.t.Logf("seed %d: wrongly ok %.0f s, wrongly not ok %.0f s, pages %d %v: %s", s.seed, s.wronglyOK.Seconds(),
		s.wronglyNotOK.Seconds(), len(s.pages), s.pages, strings.Join(s.story, "; "))
}

func (s *script) trace(v verdict.Verdict) {
	if !*isTraced {
		return
	}
	parts := []string{fmt.Sprintf("%s: %.150s", v.State, v.Summary)}
	for _, f := range s.findings {
		parts = append(parts, fmt.Sprintf("[%.4s %s %s: %s]", f.ID, f.Label(), f.Kind, f.Title))
	}
	if text := strings.Join(parts, " "); text != s.traced {
		s.traced = text
		s.t.Logf("%v %s", s.Now(), text)
	}
}
