package agent

import (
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
		"a large mesh keeps calm":         {nodes: 5000, changes: []time.Duration{100 * ms}, due: 3000 * ms},
		"a slow server gets time":         {nodes: 100, took: 1000 * ms, changes: []time.Duration{1000 * ms}, due: 3000 * ms},
		"a dead server is not hammered":   {nodes: 5, took: RowTimeout, due: RowTimeout + mesh.RowDebounce},
	} {
		start := time.Unix(1000, 0)
		pace := NewPace(start)
		pace.Sent(start, start.Add(c.took), c.nodes)
		for _, at := range c.changes {
			pace.Changed(start.Add(at), c.nodes)
		}
		if got := pace.Due().Sub(start); got != c.due {
			t.Errorf("%s: due after %v, want %v", name, got, c.due)
		}
	}
}
