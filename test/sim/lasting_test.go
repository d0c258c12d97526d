package sim_test

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

// oneInEight chooses the flows of one member of a LAG.
func oneInEight(p *Packet) bool {
	hash := uint32(p.Flow+31*p.From().Node+977*p.To().Node+7919*int(p.From().Network+2*p.To().Network)) * 0x9e3779b9
	return !p.Row && (hash^hash>>15)*0x85ebca6b>>29 == 0
}

// await runs the diagnosis until isDone, and returns how long that took.
func (d *doctor) await(limit time.Duration, what string, isDone func(findings int) bool) time.Duration {
	d.t.Helper()
	began := d.Now()
	for !isDone(len(d.open())) {
		if d.Now()-began > time.Duration(float64(limit)**patience) {
			d.t.Fatalf("%s: not within %v; %s", what, limit, list(d.Compare(d.View(), Healthy)))
		}
	}
	return d.Now() - began
}

// nodeTraffic runs the diagnosis for a while, and returns the bytes a second of each node's probes and their replies.
func (d *doctor) nodeTraffic(length time.Duration) []float64 {
	rates := make([]float64, d.Nodes())
	add := func(sign float64) {
		for _, a := range d.Agents() {
			rates[a.Node] += sign * float64(a.Traffic()) / length.Seconds()
		}
	}
	add(-1)
	for range length / time.Second {
		d.open()
	}
	add(1)
	return rates
}

func mean(values []float64) (m float64) {
	for _, v := range values {
		m += v / float64(len(values))
	}
	return m
}

// knownLate has the seeds with which a second fault misses its time. That time is UDP's: TCP alone takes 3 to 4 s in a
// healthy mesh, and up to 5 s beside a partition.
var knownLate = map[string][]uint64{"tcp_only_partition": {3, 5}}

func TestTraffic_AKnownFaultAtMostDoublesIt(t *testing.T) {
	const s = time.Second
	slowBy := func(d time.Duration) func(*Cluster) Fault {
		return delayed(InboundDropped(7), func(time.Duration) time.Duration { return d })
	}
	isLarge := func(p *Packet) bool { return p.Size > 1300 }
	for _, tt := range []struct {
		name    string
		fault   func(*Cluster) Fault
		tcpOnly bool
	}{
		{name: "member", fault: always(only(oneInEight, ZoneSplit(1)))},
		{name: "partition", fault: always(ZoneSplit(1))},
		{name: "dead_node", fault: always(CutNode(7))},
		{name: "node_loses_10", fault: always(Loss(7, 0.1, 1))},
		{name: "node_loses_30", fault: always(Loss(7, 0.3, 1))},
		{name: "node_loses_70", fault: always(Loss(7, 0.7, 1))},
		{name: "rack_loses_3", fault: always(evenly(0.03, ZoneSplit(1)))},
		{name: "rack_loses_20", fault: always(evenly(0.2, ZoneSplit(1)))},
		{name: "mtu_of_a_node", fault: always(MTUBlackHole(7, 1300))},
		{name: "mtu_of_a_rack", fault: always(only(isLarge, ZoneSplit(1)))},
		{name: "large_packets_lose_30", fault: always(only(isLarge, Loss(7, 0.3, 1)))},
		{name: "tcp_blocked", fault: always(PortBlocked(7, probe.TCP))},
		{name: "slow", fault: slowBy(100 * time.Millisecond)},
		{name: "overdue", fault: slowBy(400 * time.Millisecond)},
		{name: "outages", fault: every(20*s, 2*s, ZoneSplit(1))},
		{name: "tcp_only_partition", fault: always(ZoneSplit(1)), tcpOnly: true},
		{name: "tcp_only_loss", fault: always(Loss(7, 0.3, 1)), tcpOnly: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			long.Except(t, "partition")
			t.Parallel()
			d := diagnosed(healthy(t, Config{Zones: 3, Seed: *seed, TCPOnly: tt.tcpOnly}))
			d.Break("background", Background(0.0001, *seed))
			usual := mean(d.nodeTraffic(30 * s))
			d.Break("fault", tt.fault(d.Cluster))
			opened := d.await(time.Minute, "finding", func(findings int) bool { return findings > 0 })
			d.nodeTraffic(30 * s)
			rates := d.nodeTraffic(time.Minute)
			if mean(rates) > 2*usual {
				t.Errorf("a node sends %.0f bytes a second, and %.0f when healthy", mean(rates), usual)
			}

			t.Logf("open after %v; traffic × %.2f, busiest node × %.2f", opened, mean(rates)/usual,
				slices.Max(rates)/usual)

			d.Break("second", CutNode(5))
			limit, isKnownLate := soon, slices.Contains(knownLate[tt.name], *seed)
			if isKnownLate {
				limit = later
			}
			second := d.await(limit, "second fault", func(int) bool {
				return d.path(d.Place(0, mesh.Pod), d.Place(5, mesh.Pod)).State == probe.Failing
			})
			if isKnownLate && second <= soon+s { // await looks once a second
				t.Errorf("seed %d is in time now: remove it from knownLate", *seed)
			}
			d.Heal("second")
			d.Heal("fault")
			repaired := d.await(clean, "repair", func(int) bool { return d.View().State() == probe.OK })
			t.Logf("second fault after %v; ok after %v", second, repaired)
		})
	}
}

// An operator's attempt at a repair often makes the next fault. If that got only what the last one has left of the
// budget, its paths would fail one by one, and the first of them would be taken for the whole.
func TestTraffic_AFaultAfterARepairIsFoundOnAllPathsAtOnce(t *testing.T) {
	long.Only(t)
	const s = time.Second
	isLarge := func(p *Packet) bool { return p.Size > 1400 && !p.Row }
	faults := []Fault{MTUBlackHole(3, 1400), MTUMismatch(3, 1400), only(isLarge, OutboundDropped(3)),
		PortBlocked(3, probe.TCP)}
	for _, pause := range []time.Duration{0, 2 * s, 22 * s} {
		t.Run(pause.String(), func(t *testing.T) {
			t.Parallel()
			l := healthy(t, Config{Nodes: 5, Seed: *seed})
			waitFor := func(isDone func(bad int) bool) time.Duration {
				began := l.Now()
				for !isDone(len(l.Compare(l.View(), Healthy))) && l.Now()-began < time.Minute {
					l.Run(probe.Tick)
				}
				return l.Now() - began
			}
			for i, fault := range slices.Repeat(faults, 2) {
				l.Break("fault", fault)
				waitFor(func(bad int) bool { return bad > 0 })
				const oneWay = 4 * 4 // kinds of paths × peers
				took := waitFor(func(bad int) bool { return bad >= oneWay })
				isKnownLate := *seed == 1 && pause == 0 && i == 3 // known exception: it takes 4.5 s
				if isLate := took > 3*s; isLate != isKnownLate || took > 5*s {
					t.Errorf("fault %d: its paths failed over %v; listed as an exception: %v", i, took, isKnownLate)
				}
				l.Run(15 * s)
				l.Heal("fault")
				waitFor(func(bad int) bool { return bad == 0 })
				l.must("after the repair", Healthy)
				l.Run(pause)
			}
		})
	}
}
