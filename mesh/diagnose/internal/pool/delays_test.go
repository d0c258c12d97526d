package pool

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// restoredAmong returns a pool with a stored delay, whose nodes are named by letters and are in some zones.
func restoredAmong(d Delay, zones ...string) *Pool {
	p, numbers := &Pool{start: time.Unix(1000, 0)}, map[string]int{}
	for i, zone := range zones {
		p.nodes.add(&node{name: string(rune('a' + i)), lateAfter: probe.LateAfter}, zone, numbers)
	}
	p.RestoreDelays([]Delay{d, d}, p.start)
	return p
}

func allTake(rtt time.Duration) *Input {
	return &Input{RoundTrip: func(int, int, mesh.PathKind) time.Duration { return rtt }}
}

func TestDelays_EndOnlyByRepairOrANewZone(t *testing.T) {
	const ms = time.Millisecond
	stored := Delay{
		Nodes: []string{"a"}, Since: time.Unix(10, 0),
		Samples: []Sample{{Nodes: [2]string{"a", "b"}, Zones: [2]string{"x", "x"}, Normal: ms}},
	}
	for _, tt := range []struct {
		name, zone string
		rtt        time.Duration
		faults     int
		kept       []Delay
	}{
		{"slow", "x", 40 * ms, 1, []Delay{stored}},
		{"not measured", "x", 0, 0, []Delay{stored}},
		{"repaired", "x", 2 * ms, 0, nil},
		{"moved", "y", 40 * ms, 0, nil},
	} {
		p := restoredAmong(stored, tt.zone, "x", "x")
		faults := p.followDelays(allTake(tt.rtt))
		if len(faults) != tt.faults || !reflect.DeepEqual(p.Delays(), tt.kept) {
			t.Errorf("%s: faults %+v, stored %+v", tt.name, faults, p.Delays())
		}
	}
}

func TestDelays_ThatAreDamagedStateNothingAndExpire(t *testing.T) {
	valid := []Sample{{Nodes: [2]string{"a", "b"}, Normal: time.Millisecond}}
	for name, stored := range map[string]Delay{
		"empty":         {},
		"no round trip": {Samples: []Sample{{Nodes: [2]string{"a", "b"}, Normal: -1}}},
		"unknown node":  {Nodes: []string{"z"}, Samples: valid},
		"its own peer":  {Nodes: []string{"a"}, Peers: []string{"a"}, Samples: valid},
		"no peers":      {Nodes: []string{"c", "b", "a", "a"}, Samples: valid},
	} {
		p, in := restoredAmong(stored, "", "", ""), allTake(time.Second)
		faults := p.followDelays(in)
		p.searched += unmeasuredDelay.Seconds() + 1
		if faults = append(faults, p.followDelays(in)...); len(faults)+len(p.Delays()) > 0 {
			t.Errorf("%s: faults %+v, stored %+v", name, faults, p.Delays())
		}
	}
}

// After half a day, the agents take what remains of a delay for normal.
func TestDelays_OutlastAPartialRepair(t *testing.T) {
	const fast, slow = time.Millisecond, 40 * time.Millisecond
	for name, tt := range map[string]struct {
		nodes []int
		left  Paths
	}{"of the hosts": {[]int{0}, betweenPods}, "of most nodes": {[]int{0, 1, 2}, allPaths}} {
		p := restoredAmong(Delay{}, make([]string, 8)...)
		var faults []Fault
		searchAt := func(seconds float64, nodes []int, paths Paths) *Input {
			in := &Input{RoundTrip: func(from, to int, kind mesh.PathKind) time.Duration {
				if paths.From(kind) && slices.Contains(nodes, from) != slices.Contains(nodes, to) {
					return slow
				}
				return fast
			}}
			p.searched = seconds
			p.nodes.learn(in, 0, seconds)
			p.findDelay(in)
			faults = p.followDelays(in)
			return in
		}
		searchAt(1, nil, 0)
		p.NoteSlow(searchAt(600, tt.nodes, allPaths), Place{Nodes: tt.nodes}, p.timeOf(600))
		searchAt(50000, tt.nodes, allPaths)
		searchAt(50001, []int{0}, tt.left)
		searchAt(50002, []int{0}, tt.left)
		if len(faults) != 1 || faults[0].Paths != tt.left || !slices.Equal(faults[0].Nodes, []int{0}) {
			t.Errorf("%s: faults %+v, want one at the first node", name, faults)
		}
	}
}

func TestDelays_OfReplacedNodesEndIfTheNewOnesAreFast(t *testing.T) {
	stored := Delay{Samples: []Sample{{Nodes: [2]string{"x", "y"}, Normal: time.Millisecond}}}
	for rtt, want := range map[time.Duration]int{time.Millisecond: 0, 40 * time.Millisecond: 1} {
		p, in := restoredAmong(stored, "", "", ""), allTake(rtt)
		p.nodes.learn(in, 0, 0)
		p.followDelays(in)
		if p.followDelays(in); len(p.Delays()) != want {
			t.Errorf("at %v: stored %+v, want %d", rtt, p.Delays(), want)
		}
	}
}
