package diagnose

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	"netchecker/probe/service"
)

// lossyWorld is a world whose agents run the real schedule of service probes, in the time of a synctest bubble.
type lossyWorld struct {
	*world
	mu sync.Mutex
	// isLost decides the fate of one request; nil while all are answered.
	isLost func(at place, name string) bool
	// answer gives the result of a request that is not lost, which takes its RTT; nil for a good one at once.
	answer func(at place, t service.Target) service.Result
	seed   uint64
	// streams keep a world repeatable, in whatever order its goroutines run.
	streams map[string]*rand.Rand
}

// random returns the next number from 0 to 1 for a purpose of an agent.
func (w *lossyWorld) random(at place, purpose string) float64 {
	key := fmt.Sprint(at, purpose)
	if w.streams[key] == nil {
		w.streams[key] = rand.New(rand.NewPCG(w.seed, uint64(crc32.ChecksumIEEE([]byte(key)))))
	}
	return w.streams[key].Float64()
}

// inLossyWorld plays a scenario in several worlds of five nodes, which returns whether all went as it should.
func inLossyWorld(t *testing.T, name string, play func(w *lossyWorld) bool) {
	for seed := range uint64(7) {
		playLossy(t, seed, func(w *world) { w.asked = onePod }, func(w *lossyWorld) {
			if !play(w) {
				t.Errorf("%s, seed %d: the findings were %q", name, seed, w.titles())
			}
		})
	}
}

// playLossy plays a scenario in the world of one seed.
func playLossy(t *testing.T, seed uint64, prepare func(*world), play func(*lossyWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &lossyWorld{world: newWorld(t, 5, nil), seed: seed, streams: map[string]*rand.Rand{}}
		w.services = true
		prepare(w.world)
		w.start()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		watches := map[place]*service.Watch{}
		for at := range w.agents {
			watch := w.watch(at)
			watches[at] = watch
			running.Go(func() { _ = watch.Run(ctx) })
		}
		var all []probe.Service
		w.inject(fault{service: func(at place, s *probe.Service) {
			if s.Name == w.asked[0].Name {
				all = watches[at].Snapshot()
			}
			*s = all[slices.IndexFunc(all, func(o probe.Service) bool { return o.Name == s.Name })]
		}})
		time.Sleep(time.Minute) // fills the windows
		w.wait(3 * time.Second)
		play(w)
	})
}

func timedOut(t service.Target) service.Result {
	limit := service.HandshakeLimit
	if t.Kind == probe.ServiceDNSUDP {
		limit = service.DatagramLimit
	}
	return service.Result{State: probe.Failing, Code: probe.CodeTimeout, Detail: "no answer in time", RTT: limit}
}

func (w *lossyWorld) watch(at place) *service.Watch {
	prober := func(ctx context.Context, t service.Target) service.Result {
		w.mu.Lock()
		result := service.Result{State: probe.OK}
		if w.answer != nil {
			result = w.answer(at, t)
		}
		if w.isLost != nil && w.isLost(at, t.Name) {
			result = timedOut(t)
		}
		w.mu.Unlock()
		select {
		case <-time.After(result.RTT):
		case <-ctx.Done():
		}
		result.RTT = max(result.RTT, time.Millisecond)
		return result
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	watch := service.New(service.Config{Prober: prober, Offset: w.random(at, "offset")})
	var targets []service.Target
	for _, s := range w.serviceList(at) {
		targets = append(targets, service.Target{Name: s.Name, Kind: s.Kind, Address: s.Address})
	}
	watch.SetTargets(targets)
	return watch
}

func (w *lossyWorld) lose(isLost func(at place, name string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isLost = isLost
}

// loseShare loses a share of all agents' requests to the targets whose names contain a part.
func (w *lossyWorld) loseShare(part string, share float64) {
	w.lose(func(at place, name string) bool { return strings.Contains(name, part) && w.random(at, name) < share })
}

// wait holds a round each second. It returns the last findings, and when the first one opened; 0 for never.
func (w *lossyWorld) wait(d time.Duration) (found []Finding, first time.Duration) {
	for passed := time.Second; passed <= d; passed += time.Second {
		time.Sleep(time.Second)
		synctest.Wait() // for the probes that end at this moment
		if found = w.step(time.Second); first == 0 && len(found) > 0 {
			first = passed
		}
	}
	return found, first
}

func TestServices_LossAddsUpAcrossAgents(t *testing.T) {
	for part, c := range map[string]struct {
		share float64
		title string
	}{"server-vip": {1.0 / 3, `^(25|33|50) % of requests`}, "dns-vip": {2.0 / 3, `^(50|67|75) % of requests`}} {
		var delays []time.Duration
		inLossyWorld(t, part, func(w *lossyWorld) bool {
			w.loseShare(part, c.share)
			found, first := w.wait(40 * time.Second)
			delays = append(delays, first)
			w.lose(nil)
			left, _ := w.wait(25 * time.Second)
			return len(found) == 1 && len(w.seen) == 1 && len(left) == 0 &&
				found[0].Location.Scope == locate.ScopeCluster && found[0].Severity == causes.Critical &&
				regexp.MustCompile(c.title).MatchString(found[0].Title)
		})
		if median := locate.Median(delays); median > 15*time.Second {
			t.Errorf("%s: found after %v, want 15 s at most", part, delays)
		}
	}
}

func TestServices_LightLossIsOneSteadyFinding(t *testing.T) {
	t.Parallel()
	inLossyWorld(t, "4 % of the pods' queries", func(w *lossyWorld) bool {
		w.lose(func(at place, name string) bool {
			return pods(at) && strings.HasSuffix(name, "udp") && w.random(at, name) < 0.04
		})
		found, _ := w.wait(5 * time.Minute)
		w.lose(nil)
		if left, _ := w.wait(3 * time.Minute); len(found) != 1 || len(w.seen) != 1 || len(left) > 0 {
			return false
		}
		at, m := found[0].Location, found[0].Claims[0].Measure
		return at.Scope == locate.ScopeCluster && at.Network == "pod" && m.Traffic == causes.Queries &&
			m.Share >= 0.02 && m.Share <= 0.08
	})
}

// With these seeds, one agent loses enough queries for a bad state before the counts show the loss of all.
func TestServices_LossOfAllPodsIsNotBlamedOnAnUnluckyNode(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{5, 32, 39, 42, 79, 88} {
		playLossy(t, seed, func(w *world) { w.asked = onePod }, func(w *lossyWorld) {
			w.lose(func(at place, name string) bool {
				return pods(at) && strings.HasSuffix(name, "udp") && w.random(at, name) < 0.1
			})
			found, _ := w.wait(2 * time.Minute)
			if len(found) != 1 || len(w.seen) != 1 || found[0].Location.Scope != locate.ScopeCluster {
				t.Errorf("seed %d: the findings were %q", seed, w.titles())
			}
		})
	}
}

func TestServices_AnOutageLeavesNoLoss(t *testing.T) {
	inLossyWorld(t, "30 s without DNS", func(w *lossyWorld) bool {
		w.loseShare("dns", 1)
		w.wait(30 * time.Second)
		w.loseShare("", 0.001)
		w.wait(10 * time.Second)
		_, first := w.wait(time.Minute)
		return len(w.seen) == 1 && first == 0
	})
}

// A reload of a firewall and a restart of the proxy each take a node's Service rules away for a moment.
func TestServices_TwoShortOutagesOfANodeCloseInAMinute(t *testing.T) {
	t.Parallel()
	for _, lengths := range [][2]time.Duration{{0, 7}, {2, 8}, {3, 10}, {3, 14}, {4, 7}} {
		inLossyWorld(t, fmt.Sprintf("%d seconds", lengths), func(w *lossyWorld) bool {
			for _, length := range lengths {
				w.lose(func(at place, name string) bool { return thirdNode(at) && strings.Contains(name, "dns-vip") })
				w.wait(length * time.Second)
				w.lose(nil)
				w.wait(8 * time.Second)
			}
			left, _ := w.wait(time.Minute) // one agent needs 40 s to rule out a counted loss
			return len(left) == 0
		})
	}
}

func TestServices_HeavyLossIsNamedWithoutCounts(t *testing.T) {
	inLossyWorld(t, "no counts", func(w *lossyWorld) bool {
		uncounted := func(_ place, s *probe.Service) { s.Counts = probe.ServiceCounts{} }
		w.faults = append(w.faults, fault{service: uncounted})
		w.loseShare("dns-vip", 0.5)
		found, _ := w.wait(time.Minute)
		return len(found) == 1 && len(w.seen) == 1 && found[0].Location.Scope == locate.ScopeCluster
	})
}

func (w *world) titles() (list []string) {
	for _, f := range w.seen {
		list = append(list, f.Title)
	}
	return list
}

func TestServices_HalfOfANodesQueriesLost(t *testing.T) {
	var delays []time.Duration
	inLossyWorld(t, "every second query", func(w *lossyWorld) bool {
		isOdd := map[place]bool{} // one counter in FORWARD, and one in OUTPUT
		w.lose(func(at place, name string) bool {
			if !thirdNode(at) || !strings.HasSuffix(name, "udp") {
				return false
			}
			isOdd[at] = !isOdd[at]
			return isOdd[at]
		})
		found, first := w.wait(30 * time.Second)
		delays = append(delays, first)
		return len(found) == 1 && len(w.seen) == 1 && found[0].Cause == causes.DNSQueriesLost &&
			found[0].Location.Culprit == "node3"
	})
	if median := locate.Median(delays); median > 10*time.Second {
		t.Errorf("found after %v, want 10 s at most", delays)
	}
}

func TestServices_HarmlessLossIsNoFinding(t *testing.T) {
	for name, play := range map[string]func(w *lossyWorld){
		"one request in 200 is lost": func(w *lossyWorld) {
			w.loseShare("", 0.005)
			w.wait(time.Minute)
		},
		"pods are replaced one after the other": func(w *lossyWorld) {
			for range 3 {
				w.loseShare("dns-vip", 0.5)
				w.wait(3 * time.Second)
				w.lose(nil)
				w.wait(20 * time.Second)
			}
		},
		"a starved node loses half": func(w *lossyWorld) {
			w.faults = append(w.faults, fault{doubt: func(at place) probe.Doubt {
				if thirdNode(at) && pods(at) {
					return probe.DoubtLag
				}
				return 0
			}})
			w.lose(func(at place, name string) bool { return thirdNode(at) && w.random(at, name) < 0.5 })
			w.wait(30 * time.Second)
			w.lose(nil)
			w.wait(5 * time.Second)
			w.faults = w.faults[:1]
			w.wait(20 * time.Second)
		},
	} {
		inLossyWorld(t, name, func(w *lossyWorld) bool {
			play(w)
			return len(w.seen) == 0
		})
	}
}
