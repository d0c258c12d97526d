package agent

import (
	"fmt"
	"testing"
	"time"

	"netchecker/mesh"
)

func TestWhenTheNextRowIsDue(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		nodes     int
		took, due time.Duration
		changes   []time.Duration
	}{
		"nothing changes":                 {nodes: 100, due: 5000 * ms},
		"a change waits for others":       {nodes: 100, changes: []time.Duration{1000 * ms}, due: 1200 * ms},
		"further changes put nothing off": {nodes: 100, changes: []time.Duration{1000 * ms, 1100 * ms}, due: 1200 * ms},
		"a large mesh keeps calm":         {nodes: 5000, changes: []time.Duration{100 * ms}, due: 5100 * ms},
		"a slow server gets time": {nodes: 100, took: 1000 * ms, changes: []time.Duration{1000 * ms},
			due: 3000 * ms},
		"a dead server is not hammered": {nodes: 5, took: RowTimeout, due: RowTimeout + mesh.RowDebounce},
	} {
		start := time.Unix(1000, 0)
		pace := NewPace(start, 0)
		pace.Sent(start, start.Add(c.took), c.nodes)
		for _, at := range c.changes {
			pace.Changed(start.Add(at), c.nodes)
		}
		if got := pace.Due().Sub(start); got != c.due {
			t.Errorf("%s: due after %v, want %v", name, got, c.due)
		}
	}
}

func TestAgentsThatSawTheSameFaultDoNotStayInStep(t *testing.T) {
	const nodes, seconds = 5000, 120
	start := time.Unix(1000, 0)
	var rows [seconds]int
	for n := range nodes {
		pace := NewPace(start, mesh.Key{Node: fmt.Sprintf("node%d", n)}.ID())
		for hasSeen := false; pace.Due().Before(start.Add(seconds * time.Second)); {
			if fault := start.Add(time.Minute); !hasSeen && pace.Due().After(fault) {
				pace.Changed(fault, nodes)
				hasSeen = true
			}
			now := pace.Due()
			rows[now.Sub(start)/time.Second]++
			if pace.Sent(now, now, nodes); pace.Due().Sub(now) > mesh.RowInterval(nodes) {
				t.Fatalf("node %d waits %v for its next row", n, pace.Due().Sub(now))
			}
		}
	}
	usual := nodes / int(mesh.RowInterval(nodes).Seconds())
	for second, n := range rows {
		if isNews := second == 0 || second >= 60 && second < 66; !isNews && n > 3*usual {
			t.Errorf("%d rows in second %d, the mean is %d", n, second, usual)
		}
	}
}

// All agents of 5,000 nodes see a fault in the same instant, and have news of it for a minute.
func TestAFaultThatAllSeeDoesNotFloodTheServer(t *testing.T) {
	const nodes, seconds = 5000, 60
	start := time.Unix(1000, 0)
	fault := start.Add(time.Minute)
	var rows [seconds]int
	for n := range mesh.Networks * nodes {
		pace := NewPace(start, mesh.Key{Node: fmt.Sprintf("node%d", n)}.ID())
		for pace.Due().Before(fault) {
			pace.Sent(pace.Due(), pace.Due(), nodes)
		}
		pace.Changed(fault, nodes)
		if wait := pace.Due().Sub(fault); wait > mesh.RowDelay(0, 0, nodes) {
			t.Fatalf("agent %d tells after %v: its node would count as gone", n, wait)
		}
		for now := pace.Due(); now.Before(fault.Add(seconds * time.Second)); now = pace.Due() {
			rows[now.Sub(fault)/time.Second]++
			pace.Sent(now, now, nodes)
			pace.Changed(now, nodes)
		}
	}
	sum := 0
	for second, n := range rows {
		if sum += n; n > 3000 {
			t.Errorf("%d rows in second %d", n, second)
		}
	}
	if mean := sum / seconds; mean > 1200 {
		t.Errorf("%d rows a second", mean)
	}
}
