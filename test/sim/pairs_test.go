package sim_test

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

// gaps counts the times between two probes, by their length.
type gaps map[time.Duration]int

// covered returns the seconds during which the next probe was at most wait away.
func (g gaps) covered(wait time.Duration) (seconds float64) {
	for length, count := range g {
		seconds += min(length, wait).Seconds() * float64(count)
	}
	return seconds
}

// wait returns a quantile of the time from a random moment to the next probe.
func (g gaps) wait(quantile float64) (wait time.Duration) {
	for wanted := quantile * g.covered(time.Hour); g.covered(wait) < wanted; {
		wait += max(time.Millisecond, wait/500)
	}
	return wait.Round(time.Millisecond)
}

// probeClass stands for the probes that have the same interval.
type probeClass struct {
	kind probe.Kind
	zone probe.Zone
}

// pairWatch records the gaps between the probes of each pair of nodes.
type pairWatch struct {
	*platform
	// since is since when each node has been in service. It lacks the others.
	since map[int]time.Duration
	last  map[pairKind]time.Duration
	gaps  map[probeClass]gaps
	// intervals has a sample of the interval between zones for each second.
	intervals [probe.Kinds][]time.Duration
}

type pairKind struct {
	low, high int
	kind      probe.Kind
}

func (w *pairWatch) see(p *Packet) Verdict {
	from, to := p.Source, p.Destination
	isFirstPacket := !p.Reply && !p.Row && p.Open == (p.Kind == probe.TCP)
	if !isFirstPacket || from.Node == to.Node || w.since[from.Node] == 0 || w.since[to.Node] == 0 {
		return Verdict{}
	}
	class := probeClass{p.Kind, probe.ZoneSame}
	if from.Zone != to.Zone {
		class.zone = probe.ZoneOther
	}
	if w.gaps[class] == nil {
		w.gaps[class] = gaps{}
	}
	pair := pairKind{min(from.Node, to.Node), max(from.Node, to.Node), p.Kind}
	if last := w.last[pair]; last >= max(w.since[from.Node], w.since[to.Node]) {
		w.gaps[class][w.Now()-last]++
	}
	w.last[pair] = w.Now()
	return Verdict{}
}

// interval returns the median of the regular interval.
func (w *pairWatch) interval(class probeClass) time.Duration {
	samples := slices.Sorted(slices.Values(w.intervals[class.kind]))
	if class.zone == probe.ZoneSame {
		return samples[len(samples)/2] / 2
	}
	return samples[len(samples)/2]
}

// pass lets time pass, with clocks that NTP keeps right.
func (w *pairWatch) pass(d time.Duration) {
	for range d / time.Second {
		setClocks(w.Cluster)
		w.Run(time.Second)
		for kind, interval := range w.Agent(w.Place(0, mesh.Host)).Periods() {
			w.intervals[kind] = append(w.intervals[kind], interval)
		}
		for node := range w.Nodes() {
			if node >= steadyNodes && !slices.Contains(w.idle, node) {
				delete(w.since, node)
			} else if w.since[node] == 0 {
				w.since[node] = w.Now()
			}
		}
	}
}

func setClocks(c *Cluster) {
	for _, a := range c.Agents() {
		a.SetClock()
	}
}

// Eight probes at equal distances give a p95 of 0.119 of the interval, and eight at random times 0.31.
func TestPairs_WaitLittleForTheirFirstProbe(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	const nodes = 100
	c, err := New(Config{Nodes: nodes, Zones: 3, Kubernetes: true, Seed: *livingSeed})
	if err != nil {
		t.Fatal(err)
	}
	w := &pairWatch{platform: newPlatform(c), since: map[int]time.Duration{},
		last: map[pairKind]time.Duration{}, gaps: map[probeClass]gaps{}}
	w.start()
	w.pass(30 * time.Second)
	c.Break("watch", w.see)
	w.pass(*livingFor / 2)
	for range nodes / 5 {
		w.replace()
	}
	w.pass(*livingFor / 2)
	t.Log(w.events)
	for _, kind := range probe.AllKinds() {
		for _, zone := range []probe.Zone{probe.ZoneSame, probe.ZoneOther} {
			class := probeClass{kind, zone}
			interval, p50, p95 := w.interval(class), w.gaps[class].wait(0.5), w.gaps[class].wait(0.95)
			t.Logf("%v, %v zone: interval %v, median wait %v (%.3f), p95 %v (%.3f)", kind, zone, interval,
				p50, p50.Seconds()/interval.Seconds(), p95, p95.Seconds()/interval.Seconds())
			if p95 == 0 || p95 > interval*15/100 {
				t.Errorf("%v, %v zone: want a p95 of at most 0.15 of the interval", kind, zone)
			}
		}
	}
}

func TestPairs_AreNamedSoonAfterTheirFirstLoss(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	for name, isLost := range map[string]func(*Packet) bool{
		"all packets":   func(*Packet) bool { return true },
		"large packets": func(p *Packet) bool { return p.Size > 1300 },
		"tcp":           func(p *Packet) bool { return p.Kind == probe.TCP },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 100, Seed: *livingSeed})
			setClocks(o.Cluster)
			for _, pair := range [][]int{{1, 2}, {3, 6}, {7, 11}} {
				var firstLoss time.Duration
				o.Break("fault", func(p *Packet) Verdict {
					from, to := p.Source.Node, p.Destination.Node
					isDropped := min(from, to) == pair[0] && max(from, to) == pair[1] && !p.Row && isLost(p)
					if isDropped && firstLoss == 0 {
						firstLoss = o.Now()
					}
					return Verdict{Drop: isDropped}
				})
				o.wantNamed(time.Minute, pair...)
				took := o.Now() - firstLoss
				if t.Logf("%s: named %v after the first loss", name, took); took > 20*time.Second {
					t.Error("want at most 20 s")
				}
				o.Heal("fault")
				o.wantRepaired(5 * time.Minute)
			}
		})
	}
}
