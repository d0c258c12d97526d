package judge

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
	"netchecker/test/sim"
)

// These tests ask for more than the oracle, which excuses a node while it is absent and has no lossy pairs.

func TestJudge_AnAcceptedFaultHidesNoHeavierLoss(t *testing.T) {
	slow := func(p *sim.Packet) (v sim.Verdict) {
		if sim.InboundDropped(4)(p).Drop {
			v.Delay = 30 * time.Millisecond
		}
		return v
	}
	for name, tt := range map[string]struct{ accepted, further sim.Fault }{
		"a lossy pair of a slow node":  {slow, lossBetween(0.15, []int{3}, []int{4})},
		"a lossy rack of a slow node":  {slow, lossBetween(0.03, []int{0, 1, 2, 3}, []int{4, 5})},
		"a lossy pair of a lossy node": {sim.Loss(4, 0.03, 1), lossBetween(0.15, []int{3}, []int{4})},
	} {
		direct(t, name, sim.Config{Nodes: 6}, func(s *script) {
			s.runFor(100 * time.Second)
			s.Break("accepted", tt.accepted)
			s.runFor(160 * time.Second)
			s.runFor(s.acceptAfter(0))
			if len(s.entries) == 0 || s.runFor(10*time.Second) < 10*time.Second {
				s.t.Fatalf("the first fault is not accepted by %+v", s.entries)
			}
			s.Break("further", tt.further)
			s.runFor(time.Minute)
			s.wantAlertFor(2 * time.Minute)
		})
	}
}

// The further loss is too narrow to raise the share of the accepted one beyond its entry's limit.
func TestJudge_AnAcceptedLossHidesNoLossOfOneDirection(t *testing.T) {
	isOfPods := func(p *sim.Packet) bool { return p.Source.Network == mesh.Pod && p.Destination.Network == mesh.Pod }
	isRequest := func(p *sim.Packet) bool { return !p.Reply }
	isAny := func(*sim.Packet) bool { return true }
	for _, nodes := range []int{6, 12} {
		rack := lossBetween(0.03, []int{4, 5}, nodesExcept(nodes, 4, 5))
		for name, tt := range map[string]struct{ accepted, further sim.Fault }{
			"pods at a node":     {sim.Loss(4, 0.03, 1), lossFrom(0.3, 3, 4, isOfPods)},
			"requests at a node": {sim.Loss(4, 0.03, 1), lossFrom(0.25, 3, 4, isRequest)},
			"a very lossy node":  {sim.Loss(4, 0.15, 1), lossFrom(0.5, 3, 4, isAny)},
			"requests at a rack": {rack, lossFrom(0.25, 3, 4, isRequest)},
		} {
			direct(t, fmt.Sprint(name, " of ", nodes), sim.Config{Nodes: nodes}, func(s *script) {
				s.breakAndAccept(tt.accepted, 2*time.Minute)
				s.Break("further", tt.further)
				s.t.Logf("it alerts after %v", s.runFor(3*time.Minute))
				s.wantAlertFor(3 * time.Minute)
				s.Break("further", func(*sim.Packet) sim.Verdict { return sim.Verdict{} })
				s.t.Logf("it ends after %v", 3*time.Minute-s.runFor(3*time.Minute))
				s.wantQuietFor(time.Minute)
			})
		}
	}
}

func TestJudge_HeavierPairsDoNotHideEachOther(t *testing.T) {
	direct(t, "three pairs", sim.Config{Nodes: 12}, func(s *script) {
		s.breakAndAccept(sim.Loss(4, 0.03, 1), time.Minute)
		for _, from := range []int{3, 2, 1} {
			s.Break(fmt.Sprint("from ", from), lossFrom(0.15, from, 4, func(p *sim.Packet) bool { return !p.Reply }))
		}
		s.t.Logf("it alerts after %v", s.runFor(8*time.Minute))
		s.wantAlertFor(3 * time.Minute)
	})
}

// The pairs of the repaired node lost most within the accepted fault, but had a finding of their own.
func TestJudge_ARepairBesideAnAcceptedLossBlamesNoHealthyNode(t *testing.T) {
	for _, seed := range []uint64{7, 9, 12} {
		direct(t, fmt.Sprint("seed ", seed), sim.Config{Nodes: 6}, func(s *script) {
			s.breakAndAccept(lossBetween(0.03, []int{4, 5}, nodesExcept(6, 4, 5)), time.Minute)
			s.Break("further", lossFrom(0.25, 3, 4, func(p *sim.Packet) bool { return !p.Reply }))
			s.runFor(200 * time.Second)
			s.Break("further", sim.Loss(3, 0.1, seed))
			s.runFor(200 * time.Second)
			s.Break("further", func(*sim.Packet) sim.Verdict { return sim.Verdict{} })
			for range 200 {
				s.runFor(time.Second)
				for _, f := range s.findings {
					if f.Counts() && slices.Contains(f.Location.Nodes, "node00") {
						s.t.Fatalf("%q names %v", f.Title, f.Location.Nodes)
					}
				}
			}
		})
	}
}

func TestJudge_AFindingWaitsForANodeThatShutsDownWithoutACordon(t *testing.T) {
	for _, d := range []damage{deadTunnel, deadDNS} {
		direct(t, d.name, sim.Config{Nodes: 6}, func(s *script) {
			f := s.addFault(d, 2, 3, 4)
			s.runFor(50 * time.Second)
			s.powerOff(4)
			s.After(200*time.Second, func() { s.Boot(4, sim.Startup{}) })
			s.runFor(20 * time.Second)
			f.moveTo(4)
			s.wantAlertFor(5 * time.Minute)
		})
	}
}

func TestJudge_AFindingWaitsForNoStoppedNode(t *testing.T) {
	for _, d := range []damage{deadTunnel, deadDNS} {
		direct(t, d.name, sim.Config{Nodes: 6}, func(s *script) {
			f := s.addFault(d, 2, 3, 4)
			s.runFor(50 * time.Second)
			s.stop(4)
			s.runFor(20 * time.Second)
			f.moveTo()
			s.runFor(time.Minute)
			s.wantQuietFor(time.Minute)
		})
	}
}

func TestJudge_AFindingWaitsForItsAbsentNode(t *testing.T) {
	const absent = 4
	for _, d := range []damage{deadTunnel, deadDNS} {
		for name, tt := range map[string]struct {
			nodes     []int
			meanwhile func(*script, *fault)
		}{
			"the others are repaired": {[]int{2, 3, absent}, func(_ *script, f *fault) { f.moveTo(absent) }},
			"the other is removed":    {[]int{absent, 5}, func(s *script, _ *fault) { s.remove(5) }},
			"another has it for a minute": {[]int{absent}, func(s *script, f *fault) {
				f.moveTo(absent, 5)
				s.After(time.Minute, func() { f.moveTo(absent) })
			}},
		} {
			direct(t, fmt.Sprint(d.name, " and ", name), sim.Config{Nodes: 8}, func(s *script) {
				f := s.addFault(d, tt.nodes...)
				s.runFor(50 * time.Second)
				s.rebootFor(absent, 260*time.Second)
				s.After(20*time.Second, func() { tt.meanwhile(s, f) })
				s.wantAlertFor(6 * time.Minute)
			})
		}
	}
}

// Fewer than one in twenty of the paths of its nodes fail.
func TestJudge_ASmallSplitOfASampledMeshStaysOpen(t *testing.T) {
	direct(t, "with long turns", sim.Config{Nodes: 70, Rate: 20}, func(s *script) {
		s.Break("split", lossBetween(1, []int{2, 3, 4}, []int{5, 6, 7}))
		s.runFor(50 * time.Second)
		s.rebootFor(5, 200*time.Second)
		s.rebootFor(6, 200*time.Second)
		s.wantAlertFor(100 * time.Second)
	})
}

// direct lets a function run a healthy cluster itself. DNS is on node 0.
func direct(t *testing.T, name string, c sim.Config, run func(*script)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := &script{t: t, seed: 1, random: rand.New(rand.NewPCG(1, 87))}
			s.start(c)
			slices.Sort(s.inService)
			s.steadyNode, s.dnsNodes = 0, [2]int{}
			s.runFor(45 * time.Second)
			run(s)
		})
	})
}

// runFor returns for how much of the time no alert has fired.
func (s *script) runFor(d time.Duration) (quiet time.Duration) {
	for end := s.Now() + d; s.Now() < end; {
		pause := s.Diagnosis().Pause()
		s.Run(pause)
		s.findings = s.Diagnose()
		if !slices.ContainsFunc(s.findings, func(f diagnose.Finding) bool { return f.Counts() }) {
			quiet += pause
		}
	}
	return quiet
}

func (s *script) isOK() bool { return verdict.Of(s.View(), s.findings).State == probe.OK }

func (s *script) wantAlertFor(d time.Duration) {
	s.t.Helper()
	if quiet := s.runFor(d); quiet > 0 {
		s.t.Errorf("no alert for %v of %v", quiet, d)
	}
}

// breakAndAccept adds a fault, accepts its finding, and checks for some time that no alert is left.
func (s *script) breakAndAccept(f sim.Fault, quiet time.Duration) {
	s.t.Helper()
	s.Break("accepted", f)
	s.runFor(100 * time.Second)
	s.runFor(s.acceptAfter(0))
	if len(s.entries) == 0 || s.runFor(quiet) < quiet {
		s.t.Fatalf("%q is not accepted by %+v", titlesOf(s.findings), s.entries)
	}
}

func (s *script) wantQuietFor(d time.Duration) {
	s.t.Helper()
	if quiet := s.runFor(d); quiet < d {
		s.t.Errorf("an alert for %v of %v; at the end %q", d-quiet, d, titlesOf(s.findings))
	}
}

func (s *script) rebootFor(node int, off time.Duration) {
	s.Cordon(node, true)
	s.After(5*time.Second, func() { s.powerOff(node) })
	s.After(off, func() { s.boot(node, s.Boot) })
	s.After(off+20*time.Second, func() { s.Cordon(node, false) })
}

// lossBetween drops a share of the probes between two groups of nodes.
func lossBetween(share float64, one, other []int) sim.Fault {
	random := rand.New(rand.NewPCG(5, 5))
	leads := func(from, to int) bool { return slices.Contains(one, from) && slices.Contains(other, to) }
	return func(p *sim.Packet) sim.Verdict {
		a, b := p.Source.Node, p.Destination.Node
		return sim.Verdict{Drop: !p.Row && (leads(a, b) || leads(b, a)) && random.Float64() < share}
	}
}

// lossFrom drops a share of some packets from one node to another.
func lossFrom(share float64, from, to int, isHit func(*sim.Packet) bool) sim.Fault {
	random := rand.New(rand.NewPCG(5, 5))
	return func(p *sim.Packet) sim.Verdict {
		isOnTheWay := !p.Row && p.From().Node == from && p.To().Node == to
		return sim.Verdict{Drop: isOnTheWay && isHit(p) && random.Float64() < share}
	}
}

func nodesExcept(nodes int, except ...int) (list []int) {
	for node := range nodes {
		if !slices.Contains(except, node) {
			list = append(list, node)
		}
	}
	return list
}

func TestJudge_AShortFaultLeavesTheVerdictOKOnceItIs(t *testing.T) {
	for _, kind := range []probe.Kind{probe.UDP, probe.TCP} {
		for _, length := range []time.Duration{12 * time.Second, 18 * time.Second, 24 * time.Second} {
			direct(t, fmt.Sprint(kind, " for ", length), sim.Config{Nodes: 4}, func(s *script) {
				s.Break("filter", sim.PortBlocked(1, kind))
				s.runFor(length)
				s.Heal("filter")
				wasOK := false
				for second := range 90 {
					s.runFor(time.Second)
					if wasOK && !s.isOK() {
						s.t.Fatalf("not ok again %d s after the repair", second+1)
					}
					wasOK = s.isOK()
				}
				if !wasOK {
					s.t.Error("never ok after the repair")
				}
			})
		}
	}
}
