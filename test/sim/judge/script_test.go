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
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "how many seeds to play; by default 40, and 1000 with the tag sweep")
	isTraced  = flag.Bool("changes", false, "log each change of the verdict and of the findings")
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
		count = 1000
	default:
		count = 40
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		playSeed(t, seed)
	}
}

// These need a rare coincidence: a stop among lossy peers (180), a first short outage on a node that has just become
// busy (205), and restarts beside a fault of cordoned nodes (209, 215) or beside slow answers (769). In the others, most
// nodes are absent (57, 481) or stop in one second (576, 914), a new server meets an accepted fault (581, 626), a slow
// node lacks CPU (362), or a service fails in step with a node (791).
func TestJudge_RareCombinations(t *testing.T) {
	for _, seed := range []uint64{57, 180, 205, 209, 215, 362, 481, 576, 581, 626, 769, 791, 914} {
		playSeed(t, seed)
	}
}

// A node stalls after a boot without a network (1464), and a finding moves from a pair to its node (1367). Two lossy or
// slow nodes of four have most of the paths (1431, 1655). An accepted fault meets new nodes without DNS (1604), takes
// one DNS pod from a node whose lookups fail (1347), or resembles the slow answers that its node gets (1845).
func TestJudge_SeedsBeyondTheSweep(t *testing.T) {
	for _, seed := range []uint64{1347, 1367, 1431, 1464, 1604, 1655, 1845} {
		playSeed(t, seed)
	}
}

func playSeed(t *testing.T, seed uint64) {
	t.Run(fmt.Sprint(seed), func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, seed)
			s.compose()
			s.play()
		})
	})
}

// script is one seed's cluster, with all that happens to it.
type script struct {
	*sim.Cluster
	t    *testing.T
	seed uint64
	// random draws the script, and losses the fate of packets.
	random, losses *rand.Rand
	// story has a phrase for each part of the script.
	story []string
	// The script runs until its end and its faults' outcomes, unless it is over.
	end    time.Duration
	isOver bool
	faults []*fault
	// known is the fault that the operator accepts with entries; nil for none.
	known   *fault
	entries []accept.Entry
	// between runs once between two rounds.
	between  []func()
	findings []diagnose.Finding
	traced   string
	operations
	requests
	oracle
}

// sizeOf favours small clusters, since the cost grows faster than the nodes.
func sizeOf(random *rand.Rand) int {
	switch draw := random.IntN(200); {
	case draw < 1:
		return 20 + random.IntN(21)
	case draw < 16:
		return 7 + random.IntN(6)
	}
	return 2 + random.IntN(5)
}

func newScript(t *testing.T, seed uint64) *script {
	s := &script{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 87))}
	nodes, hasNewPool := sizeOf(s.random), s.oneIn(2)
	poolOf := func(node int) string {
		if hasNewPool && node >= nodes {
			return "new"
		}
		return "main"
	}
	zones := 1 + s.random.IntN(3)
	s.start(sim.Config{Nodes: nodes, Zones: zones, PoolOf: poolOf})
	s.tell("%d nodes in %d zones, DNS on %v", nodes, zones, s.dnsNodes)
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
	s.steadyNode = s.inService[0]
	s.free = slices.Clone(s.inService[1:])
	s.isRestarting = map[int]bool{}
	s.losses = rand.New(rand.NewPCG(s.seed, 1))
	s.Break("background", sim.Background(0.0001, s.seed))
	s.Break("faults", s.carry)
	s.startRequests(c.NodePort)
}

func (s *script) tell(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf(format, args...))
}

func (s *script) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func (s *script) seconds(least, most int) time.Duration {
	return time.Duration(least+s.random.IntN(most-least+1)) * time.Second
}

func pick[T any](s *script, list []T) T { return list[s.random.IntN(len(list))] }

// baselineTime is how long the server must know the usual round trips. Between zones, it has nothing else to go by.
const baselineTime = 100 * time.Second

// lastFor makes the script run for at least so much longer.
func (s *script) lastFor(d time.Duration) { s.end = max(s.end, s.Now()+d) }

// compose leaves about one seed in five without a fault.
func (s *script) compose() {
	start := 20 * time.Second
	if s.oneIn(25) {
		s.After(start, s.sleep)
		s.lastFor(2 * start)
		return
	}
	if s.oneIn(4) {
		s.After(s.seconds(1, 20), s.makeBusy)
	}
	if s.oneIn(5) {
		s.After(s.seconds(1, 20), func() { s.cordon(s.someNodes()...) })
	}
	if s.Nodes() >= 4 && s.oneIn(5) {
		s.After(start, s.breakKnown)
		start = s.acceptAfter(start)
	}
	switch draw := s.random.IntN(20); {
	case draw < 11:
		s.planFault(start + s.seconds(0, 40))
	case draw < 15:
		s.planFault(start + s.seconds(0, 20))
		s.planFault(start + s.seconds(20, 90))
	case draw < 17:
		s.After(start, s.bringBrokenNodes)
		s.lastFor(start + 3*time.Minute)
	default:
		s.lastFor(start + 7*time.Minute) // what adds up may alert that late
	}
	for range s.random.IntN(4) {
		at := start + s.seconds(1, 150)
		s.After(at, s.operate)
		s.lastFor(at)
	}
}

func (s *script) planFault(at time.Duration) {
	d := pick(s, slices.Concat(totalDamages, grayDamages))
	if d.subject == latency {
		at = max(at, baselineTime)
	}
	s.After(at, func() { s.breakSomething(d) })
	s.lastFor(at + time.Second)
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
	for !s.isOver && (s.Now() < s.end || s.awaitsOutcome()) {
		s.Run(s.Diagnosis().Pause())
		for len(s.between) > 0 {
			s.between[0]()
			s.between = s.between[1:]
		}
		s.findings = s.Diagnose()
		v := verdict.Of(s.View(), s.findings)
		s.observe(v.State == probe.OK, v.Summary)
		s.trace(v)
		s.repairDue()
	}
	s.t.Logf("seed %d, %v: %s", s.seed, s.Now().Round(time.Second), strings.Join(s.story, "; "))
}

func (s *script) trace(v verdict.Verdict) {
	if !*isTraced {
		return
	}
	parts := []string{fmt.Sprintf("%s: %.150s", v.State, v.Summary)}
	for _, f := range s.findings {
		parts = append(parts, fmt.Sprintf("[%.4s %s %s %v: %s]", f.ID, f.Label(), f.Kind, f.Location.Nodes, f.Title))
	}
	if text := strings.Join(parts, " "); text != s.traced {
		s.traced = text
		s.t.Logf("%v %s", s.Now(), text)
	}
}
