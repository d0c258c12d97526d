package judge

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/sim"
)

// The last node is healthy. One DNS pod runs there, and one behind a filter.
func TestJudge_AFilterOnNearlyAllNodesIsOneFinding(t *testing.T) {
	for name, faultAt := range map[string]func(node int) sim.Fault{
		"UDP": func(node int) sim.Fault { return sim.PortBlocked(node, probe.UDP) },
		"TCP": func(node int) sim.Fault { return sim.PortBlocked(node, probe.TCP) },
		"MTU": func(node int) sim.Fault { return sim.MTUBlackHole(node, 1400) },
	} {
		for _, nodes := range []int{4, 5, 8} {
			direct(t, fmt.Sprint(name, " at ", nodes, " nodes"), sim.Config{Nodes: nodes}, func(s *script) {
				f := s.addFault(damage{packets: atNode(faultAt)})
				f.peer = nodes - 1
				s.dnsNodes[1] = f.peer
				f.moveTo(s.inService...)
				s.runFor(time.Minute)
				var want []string
				for node := range nodes - 1 {
					want = append(want, fmt.Sprintf("node%02d", node))
				}
				if len(s.findings) != 1 || !slices.Equal(s.findings[0].Location.Nodes, want) {
					s.t.Errorf("want one finding of %v, got %q", want, titlesOf(s.findings))
				}
			})
		}
	}
}

func TestJudge_ACutBetweenFilteringNodesBlamesNoOther(t *testing.T) {
	for name, faultAt := range map[string]func(node int) sim.Fault{
		"TCP": func(node int) sim.Fault { return sim.PortBlocked(node, probe.TCP) },
		"MTU": func(node int) sim.Fault { return sim.MTUBlackHole(node, 1400) },
	} {
		for _, nodes := range []int{4, 8} {
			direct(t, fmt.Sprint(name, " at ", nodes, " nodes"), sim.Config{Nodes: nodes}, func(s *script) {
				s.addFault(damage{packets: atNode(faultAt)}, nodesExcept(nodes, 0)...)
				s.runFor(40 * time.Second)
				s.Break("cut", lossBetween(1, []int{1}, []int{2}))
				s.wantAlertFor(time.Minute)
				for _, f := range s.findings {
					if slices.Contains(f.Location.Nodes, "node00") {
						s.t.Errorf("the healthy node is blamed: %s", f.Title)
					}
				}
			})
		}
	}
}

func TestJudge_ABlockedPortStaysBesideAnotherNodesDNS(t *testing.T) {
	direct(t, "over UDP", sim.Config{Nodes: 6}, func(s *script) {
		s.Break("port", sim.PortBlocked(3, probe.UDP))
		s.runFor(time.Minute)
		s.addFault(deadDNS, 5)
		s.runFor(time.Minute)
		isOfPort := func(f diagnose.Finding) bool { return f.Cause == causes.AgentPortBlocked }
		if !slices.ContainsFunc(s.findings, isOfPort) {
			s.t.Errorf("want the agents' port to be named, got %q", titlesOf(s.findings))
		}
	})
}

// The last rows of resting agents call their paths healthy for seconds after their nodes have died.
func TestJudge_TheLastNodeGetsNoFilterForItsDeadPeers(t *testing.T) {
	for offset := time.Duration(0); offset < 5*time.Second; offset += time.Second {
		direct(t, fmt.Sprint("after ", offset), sim.Config{Nodes: 3}, func(s *script) {
			s.runFor(offset)
			s.PowerOff(1, false)
			s.PowerOff(2, false)
			isFilter := func(f diagnose.Finding) bool { return f.Kind == causes.PortBlocked }
			for range 20 {
				s.runFor(time.Second)
				if slices.ContainsFunc(s.findings, isFilter) {
					s.t.Fatalf("found %q", titlesOf(s.findings))
				}
			}
			s.wantAlertFor(10 * time.Second)
		})
	}
}

func titlesOf(findings []diagnose.Finding) (titles []string) {
	for _, f := range findings {
		titles = append(titles, f.Title)
	}
	return titles
}
