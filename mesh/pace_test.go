package mesh

import (
	"testing"
	"time"
)

func TestRowsOfABigMeshComeLessOftenAlsoInAStorm(t *testing.T) {
	const ms = time.Millisecond
	for _, r := range []struct {
		nodes           int
		interval, delay time.Duration
	}{
		{1, time.Second, 200 * ms},
		{50, 2500 * ms, 500 * ms},
		{100, 5 * time.Second, 500 * ms},
		{300, 15 * time.Second, 500 * ms},
		{1000, 15 * time.Second, time.Second},
		{5000, 15 * time.Second, 5 * time.Second},
	} {
		if interval, delay := RowInterval(r.nodes), RowDelay(r.nodes); interval != r.interval || delay != r.delay {
			t.Errorf("%d nodes: rows every %v, changes wait %v; want %v and %v",
				r.nodes, interval, delay, r.interval, r.delay)
		}
	}
}
