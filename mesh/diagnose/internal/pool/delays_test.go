package pool

import (
	"reflect"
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
