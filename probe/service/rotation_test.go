package service

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/internal/meter"
	"netchecker/probe"
)

// reserved is the part of the default traffic budget for service checks, in bytes per second.
const reserved = 0.069 * probe.DefaultBudget

// bytesOf are those of one probe of each kind, as in a cluster with IPv4.
var bytesOf = map[string]int{probe.ServiceDNSUDP: 240, probe.ServiceDNSTCP: 600, probe.ServiceTCP: 260,
	probe.ServiceHTTP: 650, probe.ServiceTLS: 3500}

// discovered returns the targets of a cluster with so many DNS pods and API servers.
func discovered(dnsPods, apiServers int) (list []Target) {
	add := func(name string, kinds ...string) {
		for _, kind := range kinds {
			address := fmt.Sprintf("10.0.0.%d:53", len(list))
			name := name
			switch kind {
			case probe.ServiceDNSUDP, probe.ServiceDNSTCP:
				name += strings.TrimPrefix(kind, "dns")
			case probe.ServiceTLS:
				name = strings.Replace(name, "-", "-tls-", 1)
			}
			list = append(list, Target{Name: name, Kind: kind, Address: address})
		}
	}
	add("dns-vip", probe.ServiceDNSUDP, probe.ServiceDNSTCP)
	add("server-vip", probe.ServiceHTTP)
	add("server-endpoint-0", probe.ServiceHTTP)
	add("apiserver-vip", probe.ServiceTCP, probe.ServiceTLS)
	for i := range dnsPods {
		add(fmt.Sprint("dns-endpoint-", i), probe.ServiceDNSUDP, probe.ServiceDNSTCP)
	}
	for i := range apiServers {
		add(fmt.Sprint("apiserver-endpoint-", i), probe.ServiceTCP, probe.ServiceTLS)
	}
	return list
}

// watchers are the agents of a mesh on virtual time. They hear each other's warnings after a moment.
type watchers struct {
	all   []*Watch
	bytes atomic.Int64
	// isDead says whether a target does not answer an agent.
	isDead atomic.Pointer[func(agent int, t Target) bool]
}

// runWatchers calls f while so many agents of a mesh of so many nodes run, and have learnt what their probes cost.
func runWatchers(t *testing.T, agents, nodes int, targets []Target, b Budget, f func(m *watchers)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		m := &watchers{}
		warn := func(about uint64) {
			running.Go(func() {
				time.Sleep(200 * time.Millisecond)
				for _, w := range m.all {
					w.Recheck(about)
				}
			})
		}
		for i := range agents {
			w := New(Config{Prober: m.prober(i), Warn: warn, Offset: float64(1+i*7%agents) / float64(agents+1)})
			w.SetIntervals(IntervalFor(nodes), HandshakeIntervalFor(nodes))
			b.Place = float64(i) / float64(agents)
			w.SetBudget(b)
			w.SetTargets(targets)
			m.all = append(m.all, w)
		}
		for _, w := range m.all {
			running.Go(func() { w.Run(ctx) })
		}
		time.Sleep(5 * HandshakeIntervalFor(nodes))
		f(m)
	})
}

func (m *watchers) prober(agent int) func(context.Context, Target) Result {
	return func(ctx context.Context, t Target) Result {
		if isDead := m.isDead.Load(); isDead != nil && (*isDead)(agent, t) {
			return silent(2500 * time.Millisecond)(ctx)
		}
		m.bytes.Add(int64(bytesOf[t.Kind]))
		meter.Add(ctx, netip.Addr{}, bytesOf[t.Kind])
		return answered(time.Millisecond)
	}
}

// rate returns the bytes a second of one agent.
func (m *watchers) rate() float64 {
	const span = 1024 * time.Second
	before := m.bytes.Load()
	time.Sleep(span)
	return float64(m.bytes.Load()-before) / span.Seconds() / float64(len(m.all))
}

// timeToFail breaks some probes, and returns how long it takes until the agents call these targets failing, as far as
// they need no TLS.
func (m *watchers) timeToFail(isDead func(agent int, t Target) bool) time.Duration {
	began := time.Now()
	m.isDead.Store(&isDead)
	defer m.isDead.Store(nil)
	for i, w := range m.all {
		for k, s := range w.Snapshot() {
			for s.Kind != probe.ServiceTLS && isDead(i, Target{Name: s.Name}) &&
				w.Snapshot()[k].State != probe.Failing {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
	return time.Since(began)
}

func TestRotation_KeepsTheBudgetAtAnySize(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		nodes, dnsPods, apiServers int
		spare, most                float64
	}{
		{3, 2, 1, 15_000, reserved}, {3, 20, 3, 15_000, 4000}, {28, 20, 3, 1000, reserved + 1000},
		{100, 2, 1, 0, reserved}, {100, 20, 3, 0, reserved}, {500, 20, 3, 0, reserved}, {5000, 20, 3, 0, reserved},
	} {
		budget := Budget{Reserved: reserved, Spare: tt.spare}
		runWatchers(t, 1, tt.nodes, discovered(tt.dnsPods, tt.apiServers), budget, func(m *watchers) {
			rate := m.rate()
			if t.Logf("%+v: %.0f bytes a second", tt, rate); rate > 1.01*tt.most || rate < tt.most/4 {
				t.Error("want at most the budget, and a quarter of it at least")
			}
		})
	}
}

func TestRotation_OwnTargetsUseWhatProbesLeave(t *testing.T) {
	own := []Target{{Name: "shop", Kind: probe.ServiceTLS, Address: "shop.example:443"}}
	full := float64(bytesOf[probe.ServiceTLS]) / DefaultInterval.Seconds()
	for spare, want := range map[float64]float64{10_000: full, 0: full / 2} {
		runWatchers(t, 1, 3, own, Budget{Reserved: reserved, Spare: spare}, func(m *watchers) {
			if got := m.rate(); got < 0.99*want || got > 1.01*want {
				t.Errorf("with %.0f to spare: %.0f bytes a second, want %.0f", spare, got, want)
			}
		})
	}
}

func TestRotation_FindsFaultsAsFastAsWithoutABudget(t *testing.T) {
	t.Parallel()
	for name, isDead := range map[string]func(int, Target) bool{
		"a dead DNS pod": func(_ int, t Target) bool { return strings.HasPrefix(t.Name, "dns-endpoint-1-") },
		"a dead API server": func(_ int, t Target) bool {
			return strings.HasPrefix(t.Name, "apiserver-") && strings.HasSuffix(t.Name, "-endpoint-0")
		},
		"one node's Service rules": func(i int, t Target) bool {
			return i/2 == 1 && strings.Contains(t.Name, "vip")
		},
	} {
		for _, size := range [][3]int{{3, 2, 1}, {3, 20, 3}} {
			var means [2]time.Duration
			for i, budget := range []Budget{{}, {Reserved: reserved, Spare: 15_000}} {
				runWatchers(t, 2*size[0], size[0], discovered(size[1], size[2]), budget, func(m *watchers) {
					const trials = 4
					for range trials {
						means[i] += m.timeToFail(isDead) / trials
						time.Sleep(21300 * time.Millisecond)
					}
				})
			}
			t.Logf("%s, %d nodes, %d DNS pods: failing after %v, without a budget %v", name, size[0], size[1], means[1],
				means[0])
			if means[1] > means[0]+time.Second/2 {
				t.Error("want at most half a second more")
			}
		}
	}
}

// From about 40 nodes on probes leave nothing to spare, but the first of 80 agents has its turn soon.
func TestRotation_AWarningBringsAllAgentsToADeadTarget(t *testing.T) {
	const agents = 16
	runWatchers(t, agents, 40, discovered(20, 3), Budget{Reserved: reserved}, func(m *watchers) {
		isDead := func(_ int, t Target) bool { return strings.HasPrefix(t.Name, "dns-endpoint-1-") }
		// Without a budget it takes up to an interval and the timeout.
		if took := m.timeToFail(isDead); took > DefaultInterval+3500*time.Millisecond {
			t.Errorf("all agents call it failing after %v", took)
		}
	})
}
