package judge

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/service"
	"netchecker/test/sim"
)

// requests runs a service.Watch for each agent. Their goroutines run only while the simulation's sleeps.
type requests struct {
	watches map[*sim.Agent]watch
	// dnsNodes run the two DNS pods, and isOffline has the nodes whose pod network is not up.
	dnsNodes  [2]int
	isOffline map[int]bool
}

type watch struct {
	*service.Watch
	stop context.CancelFunc
}

func (s *script) startRequests() {
	const tick = 250 * time.Millisecond
	s.requests = requests{watches: map[*sim.Agent]watch{}, isOffline: map[int]bool{}}
	s.dnsNodes = [2]int{pick(s, s.inService[1:]), s.inService[0]}
	s.every(tick, func() {
		for a, w := range s.watches {
			if !slices.Contains(s.Agents(), a) {
				w.stop()
				delete(s.watches, a)
			}
			select {
			case <-w.Changed():
				a.ReportSoon()
			case <-w.ChecksChanged():
				a.ReportSoon()
			default:
			}
		}
		time.Sleep(tick)
		synctest.Wait()
	})
}

// evictDNS moves a DNS pod off a node: by a drain, or when Kubernetes notices that the node has stopped.
func (s *script) evictDNS(node int) {
	if s.dnsNodes[0] != node {
		return
	}
	s.After(pick(s, []time.Duration{2 * time.Second, 24 * time.Second}), func() {
		s.dnsNodes[0] = s.dnsNodes[1]
		for _, w := range s.watches {
			w.SetTargets(s.targets())
		}
		synctest.Wait()
	})
}

func (s *script) targets() []service.Target {
	return []service.Target{
		{Name: "dns-vip-udp", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"},
		{Name: "dns-endpoint-udp", Kind: probe.ServiceDNSUDP, Address: fmt.Sprintf("10.244.%d.52:53", s.dnsNodes[0])},
		{Name: "dns-endpoint-2-udp", Kind: probe.ServiceDNSUDP, Address: fmt.Sprintf("10.244.%d.53:53", s.dnsNodes[1])},
		{Name: "apiserver-vip", Kind: probe.ServiceTCP, Address: "10.96.0.1:443"},
	}
}

func (s *script) resultsOf(a *sim.Agent) (services, checks []probe.Service) {
	if _, isWatched := s.watches[a]; !isWatched {
		s.startWatch(a)
	}
	return s.watches[a].Snapshot(), s.watches[a].CheckResults()
}

func (s *script) startWatch(a *sim.Agent) {
	prober := func(ctx context.Context, t service.Target) service.Result {
		result := s.request(a.Place, t.Name)
		if result.State == probe.Failing {
			select {
			case <-time.After(service.DatagramLimit):
			case <-ctx.Done():
			}
		}
		return result
	}
	w := service.New(service.Config{Prober: prober, Offset: s.draw(uint64(2*a.Node) + uint64(a.Network))})
	w.SetTargets(s.targets())
	check := [...]string{mesh.Pod: probe.CheckLookup, mesh.Host: probe.CheckProxyHealth}[a.Network]
	look := func(context.Context) (service.Result, time.Duration) {
		return s.request(a.Place, check), 5 * time.Second
	}
	w.SetChecks([]service.Check{service.Local(check, probe.ServiceDNSUDP, look)})
	ctx, stop := context.WithCancel(s.t.Context())
	s.watches[a] = watch{w, stop}
	go func() { _ = w.Run(ctx) }()
	synctest.Wait()
}

// draw returns a number from 0 to 1 that does not depend on the order in which goroutines run.
func (s *script) draw(salt uint64) float64 {
	return rand.New(rand.NewPCG(s.seed<<16+salt, uint64(time.Now().UnixNano()))).Float64()
}

func (s *script) request(from sim.Place, name string) service.Result {
	if s.isLost(from, name) {
		return service.Result{State: probe.Failing, Code: probe.CodeTimeout, Detail: "no answer in time"}
	}
	if k := s.known; k != nil && k.delayed != "" && strings.HasPrefix(name, k.delayed) {
		return service.Result{State: probe.Degraded, Code: probe.CodeSlow, RTT: 1200 * time.Millisecond, Detail: "slow"}
	}
	return service.Result{State: probe.OK, RTT: time.Millisecond}
}

func (s *script) isLost(from sim.Place, name string) bool {
	if slices.ContainsFunc(s.faults, func(f *fault) bool { return !f.isPaused && f.failsRequest(from.Node, name) }) {
		return true
	}
	if !strings.HasPrefix(name, "dns-") {
		return s.isOffline[from.Node] && from.Network == mesh.Pod
	}
	node := s.dnsNodes[0]
	if name == "dns-endpoint-2-udp" || name == "dns-vip-udp" && s.draw(uint64(from.Node)) < 0.5 {
		node = s.dnsNodes[1]
	}
	if k := s.known; k != nil && (k.nodes[0] == node) != (k.nodes[0] == from.Node) && s.draw(1<<15) < k.loss {
		return true
	}
	query := sim.Packet{Source: from, Destination: s.Place(node, mesh.Pod), Kind: probe.UDP}
	return s.isOffline[from.Node] || s.isOffline[node] ||
		slices.ContainsFunc(s.faults, func(f *fault) bool { return !f.isPaused && f.dropsExchange(query) })
}
