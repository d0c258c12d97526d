package sim_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/echo"
	"netchecker/probe/echo/echotest"
)

// excerpt holds the agents of a few nodes of a large mesh, with real engines. The others only answer.
type excerpt struct {
	clock   *echotest.Clock
	engines [][mesh.Networks]*probe.Engine // by node
	// partner is the node from which each one is cut off; nil while all is well.
	partner []int
	paths   []probe.PathStatus
}

func agentAddr(node int, network mesh.Network) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(network), byte(node >> 8), byte(node)})
}

func agentAt(addr netip.Addr) (node int, network mesh.Network) {
	b := addr.As4()
	return int(b[2])<<8 | int(b[3]), mesh.Network(b[1])
}

// newExcerpt starts the agents of the first few nodes. A cut drops the packets of one network, or of all.
func newExcerpt(b *testing.B, nodes, few int, isDropped func(from, to mesh.Network) bool) *excerpt {
	s := &excerpt{clock: echotest.NewClock(), engines: make([][mesh.Networks]*probe.Engine, few)}
	net := echotest.New(s.clock.Now)
	net.Rule(func(p echotest.Packet) echotest.Verdict {
		a, from := agentAt(p.From.Addr())
		z, to := agentAt(p.To.Addr())
		return echotest.Verdict{Drop: a < len(s.partner) && s.partner[a] == z && isDropped(from, to)}
	})
	var targets []probe.Target
	var responder *echo.Responder
	for i := range nodes * mesh.Networks {
		if i%200 == 0 { // each keeps to the limits of one agent
			responder = echo.NewResponder(echo.Config{Any: true, Clock: s.clock.Now})
		}
		key := mesh.Key{Node: fmt.Sprint("node", i/2), Network: mesh.Network(i % 2)}
		at := netip.AddrPortFrom(agentAddr(i/2, key.Network), 8095)
		net.Attach(at, responder)
		targets = append(targets, probe.Target{ID: key.ID(), Addr: at, Bytes: 1450})
	}
	for i, self := range targets[:few*mesh.Networks] {
		e, err := probe.NewEngine(probe.Config{Self: self.ID, Boot: 1, IPv4: true, Clock: s.clock.Now,
			Transport: net.Port(self.Addr.Addr())})
		if err != nil {
			b.Fatal(err)
		}
		e.SetTargets(slices.Delete(slices.Clone(targets), i, i+1))
		s.engines[i/2][i%2] = e
	}
	return s
}

// run lets time pass, and returns after how long each node first had a failing path to its partner, 0 for never.
func (s *excerpt) run(length time.Duration) []time.Duration {
	found := make([]time.Duration, len(s.engines))
	for passed := probe.Tick; passed <= length; passed += probe.Tick {
		s.clock.Advance(probe.Tick)
		for n := range s.engines {
			for _, e := range s.engines[n] {
				if e.Step(); s.partner != nil && found[n] == 0 && signalled(e.Changed()) && s.hasLost(e, s.partner[n]) {
					found[n] = passed
				}
			}
		}
	}
	return found
}

func signalled(news <-chan struct{}) bool {
	select {
	case <-news:
		return true
	default:
		return false
	}
}

func (s *excerpt) hasLost(e *probe.Engine, node int) bool {
	s.paths = e.Snapshot(s.paths[:0])
	return slices.ContainsFunc(s.paths, func(p probe.PathStatus) bool {
		to, _ := agentAt(p.Target.Addr.Addr())
		return to == node && p.Probes[probe.UDP].State == probe.Failing
	})
}

// BenchmarkPairAmong5000 prints how long it takes, in virtual time, until one of two nodes that lose each other has a
// failing path. Nobody else sees such a fault, so nobody warns of it.
func BenchmarkPairAmong5000(b *testing.B) {
	const few, turn = 16, 45 * time.Second
	for name, isDropped := range map[string]func(from, to mesh.Network) bool{
		"all paths":  func(_, _ mesh.Network) bool { return true },
		"pod-to-pod": func(from, to mesh.Network) bool { return from == mesh.Pod && to == mesh.Pod },
	} {
		b.Run(name, func(b *testing.B) {
			s := newExcerpt(b, 5000, few, isDropped)
			s.run(2 * turn)
			var took []time.Duration
			for other := 1; other < few; other++ { // every pair once
				s.partner = make([]int, few)
				for n := range s.partner {
					s.partner[n] = n ^ other
				}
				found := s.run(turn)
				for n, partner := range s.partner {
					if found[n] == 0 {
						b.Fatalf("node %d has not lost node %d within %v", n, partner, turn)
					}
					if n < partner {
						took = append(took, min(found[n], found[partner]))
					}
				}
			}
			slices.Sort(took)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(took[len(took)/2].Seconds(), "p50-s")
			b.ReportMetric(took[len(took)*95/100].Seconds(), "p95-s")
			b.ReportMetric(took[len(took)-1].Seconds(), "max-s")
		})
	}
}
