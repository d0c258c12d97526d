//go:build lab

package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/support/stall"
)

// pairNodes is the size of the lab for two faults at once: enough nodes stay well.
const pairNodes = 7

// placedFault is a fault at its nodes.
type placedFault struct {
	*verdict
	nodes []int
}

func (f placedFault) String() string { return fmt.Sprint(f.fault, " at ", f.nodes[:f.args]) }

// TestTwoFaultsAtOnce injects NETCHECKER_PAIRS pairs of faults at different nodes, two seconds apart, with seeds from
// NETCHECKER_SEED on. Both must be named, and nothing else said.
func TestTwoFaultsAtOnce(t *testing.T) {
	t.Parallel()
	const labs = 3
	first, pairs := numberFrom(t, "NETCHECKER_SEED", 1), numberFrom(t, "NETCHECKER_PAIRS", 0)
	if pairs == 0 {
		t.Skip("NETCHECKER_PAIRS=20 tries that many")
	}
	for n := range min(labs, pairs) {
		t.Run(fmt.Sprint("lab", n), func(t *testing.T) {
			t.Parallel()
			c := startBusy(t, lab.Config{Nodes: pairNodes})
			for seed := first + n; seed < first+pairs; seed += labs {
				t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
					stall.RetryOnce(t, func(t *testing.T) []string { return judgeSeed(t, c, seed) })
				})
			}
		})
	}
}

// judgeSeed judges the first pair of a seed that can be injected: some faults remove what another would break.
func judgeSeed(t *testing.T, c *cluster.Cluster, seed uint64) (failures []string) {
	rng := rand.New(rand.NewPCG(seed, 0))
	for range 10 {
		pair := drawPair(rng, c.Lab)
		failures, err := judgePair(t, c, pair, 2*time.Second, afterwards)
		if err == nil {
			return failures
		}
		t.Logf("%v cannot be injected together: %v", pair, err)
	}
	return []string{"ten pairs of faults in a row cannot be injected together"}
}

// drawPair chooses two different faults that have a place: one in the middle of the network hides what lies behind it.
// So does one at the server's node and, for a fault of DNS, one at the node of the only DNS pod.
func drawPair(rng *rand.Rand, l *lab.Lab) [2]placedFault {
	for {
		a, b := &verdicts[rng.IntN(len(verdicts))], &verdicts[rng.IntN(len(verdicts))]
		if a == b || a.args == 0 || b.args == 0 || a.kind == "" || b.kind == "" {
			continue
		}
		needsDNS := a.kind == "dns_failing" || b.kind == "dns_failing"
		var nodes []int
		for _, i := range rng.Perm(l.Nodes()) {
			if n := i + 1; n != l.ServerPod().Node && !(needsDNS && n == l.DNSPod().Node) {
				nodes = append(nodes, n)
			}
		}
		return [2]placedFault{{a, nodes[:a.args]}, {b, nodes[a.args:][:b.args]}}
	}
}

// TestAMildFaultHidesNoOutage has the server on node1 and the DNS pod on node2.
func TestAMildFaultHidesNoOutage(t *testing.T) {
	t.Parallel()
	const gap, steady = 15 * time.Second, 30 * time.Second
	known := append(slices.Clone(verdicts), verdict{"loss-node", 1, "partial_loss", "", "k", false, 3})
	at := func(fault string, node int) placedFault {
		i := slices.IndexFunc(known, func(v verdict) bool { return v.fault == fault })
		return placedFault{&known[i], []int{node}}
	}
	for _, pair := range [][2]placedFault{
		{at("latency", 2), at("coredns-hung", 2)},
		{at("mtu-fabric-low", 2), at("coredns-hung", 2)},
		{at("loss-node", 2), at("coredns-hung", 2)},
		{at("coredns-hung", 2), at("latency", 2)},
		{at("loss-node", 3), at("dns-acl-udp", 3)},
		{at("kubeproxy-rules-gone", 3), at("mtu-fabric-low", 3)},
	} {
		t.Run(pair[0].fault+" then "+pair[1].fault, func(t *testing.T) {
			t.Parallel()
			c := startBusy(t, lab.Config{Nodes: 5})
			stall.RetryOnce(t, func(t *testing.T) []string {
				failures, err := judgePair(t, c, pair, gap, steady)
				if err != nil {
					t.Fatal(err)
				}
				return failures
			})
		})
	}
}

// pairTrial follows the findings about two faults.
type pairTrial struct {
	t      *testing.T
	c      *cluster.Cluster
	pair   [2]placedFault
	scores [2]score
	// began is zero once the faults are repaired.
	began time.Time
	// hasClosed is set for a fault that had a finding, and then none while it lasted.
	hasClosed [2]bool
	said      map[string]bool
}

// judgePair injects two faults a gap apart, waits until both are named and then for a steady time, and repairs them.
// It returns an error if the second cannot be injected beside the first.
func judgePair(t *testing.T, c *cluster.Cluster, pair [2]placedFault, gap, steady time.Duration) ([]string, error) {
	healFirst := breakIt(t, c, pair[0].verdict, pair[0].nodes)
	p := &pairTrial{t: t, c: c, pair: pair, began: time.Now(), said: map[string]bool{}}
	never := func() bool { return false }
	p.watch(gap, never)
	healSecond, err := inject(t, c, pair[1].verdict, pair[1].nodes)
	if err == nil {
		p.watch(patience, func() bool { return p.scores[0].caused && p.scores[1].caused })
		p.watch(steady, never)
		healSecond()
	}
	healFirst()
	p.began = time.Time{}
	var failures []string
	if p.watch(patience, func() bool { return quietNow(t, c) }); !quietNow(t, c) {
		failures = append(failures, "wrong: a finding stays open after the repair")
	}
	awaitAllOK(t, c)
	for i, f := range pair {
		for _, failure := range p.scores[i].failures() {
			failures = append(failures, fmt.Sprintf("wrong: %v: %s", f, failure))
		}
		if p.hasClosed[i] {
			failures = append(failures, fmt.Sprintf("wrong: %v: its finding closed while it lasted", f))
		}
	}
	t.Logf("VERDICT %v and %v: located after %.0f s and %.0f s, %d failures", pair[0], pair[1],
		p.scores[0].took.Seconds(), (p.scores[1].took - gap).Seconds(), len(failures))
	return failures, err
}

func (p *pairTrial) watch(limit time.Duration, isDone func() bool) {
	for end := time.Now().Add(limit); time.Now().Before(end) && !isDone(); pause(p.t.Context()) {
		if open := findings(p.t, p.c); open != nil { // else the server has not answered
			p.take(open)
		}
	}
}

func (p *pairTrial) take(open []finding) {
	var after time.Duration
	if !p.began.IsZero() {
		after = time.Since(p.began)
	}
	var isOpen [2]bool
	both := placedFault{alike(p.pair[0].verdict, p.pair[1].verdict), []int{p.pair[0].nodes[0], p.pair[1].nodes[0]}}
	for _, f := range open {
		if !p.said[f.Summary] {
			p.said[f.Summary] = true
			p.t.Logf("  says after %.1f s: %s", after.Seconds(), f.Summary)
		}
		isTrue := false
		for i, fault := range p.pair {
			if both.verdict != nil && both.fits(&f, both.nodes) {
				fault = both
			}
			if fault.fits(&f, fault.nodes) {
				p.scores[i].take(fault.verdict, &f, fault.nodes, after)
				isOpen[i], isTrue = true, true
			}
		}
		if !isTrue {
			p.scores[0].take(p.pair[0].verdict, &f, p.pair[0].nodes, after)
		}
	}
	for i := range isOpen {
		p.hasClosed[i] = p.hasClosed[i] || after > 0 && p.scores[i].located && !isOpen[i]
	}
}

// alike is what two faults of one node each are called when they are called the same: one finding may then
// name both nodes. It is nil for other faults.
func alike(a, b *verdict) *verdict {
	if a.kind != b.kind || a.cause != b.cause || a.where != "k" || b.where != "k" {
		return nil
	}
	one := *a
	one.where = "k,b"
	return &one
}

// awaitQuiet waits until nothing is found any more and all paths are ok, and calls meanwhile for each look
// until then.
func awaitQuiet(t *testing.T, c *cluster.Cluster, meanwhile func()) {
	t.Helper()
	for began := time.Now(); !quietNow(t, c) && time.Since(began) < patience; pause(t.Context()) {
		meanwhile()
	}
	awaitAllOK(t, c)
}

// fits reports whether a finding is what the fault must be called, at its place.
func (v *verdict) fits(f *finding, nodes []int) bool { return f.Kind == v.kind && v.at(f, nodes) }
