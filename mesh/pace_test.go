package mesh

import (
	"testing"
	"time"
)

func TestRowsOfABigMeshComeLessOftenAlsoInAStorm(t *testing.T) {
	const ms = time.Millisecond
	for _, r := range []struct {
		nodes                   int
		interval, first, second time.Duration // second is the wait of a change right after a row
	}{
		{1, time.Second, 200 * ms, 200 * ms},
		{50, 2500 * ms, 200 * ms, 500 * ms},
		{100, 5 * time.Second, 200 * ms, 500 * ms},
		{300, 15 * time.Second, 200 * ms, 500 * ms},
		{1000, 15 * time.Second, 200 * ms, time.Second},
		{5000, 15 * time.Second, 200 * ms, 5 * time.Second},
	} {
		interval := RowInterval(r.nodes)
		first, second := RowDelay(time.Hour, 0, r.nodes), RowDelay(0, 0, r.nodes)
		if interval != r.interval || first != r.first || second != r.second {
			t.Errorf("%d nodes: rows every %v, changes wait %v and %v; want %v, %v and %v",
				r.nodes, interval, first, second, r.interval, r.first, r.second)
		}
	}
}

// A server that needs 4 s for a row gets no other for 8 s, and never fewer than one in each interval.
func TestChangesWaitForASlowServer(t *testing.T) {
	for _, r := range []struct {
		sinceLast, took time.Duration
		nodes           int
		want            time.Duration
	}{
		{100 * time.Millisecond, 10 * time.Millisecond, 100, 400 * time.Millisecond},
		{4 * time.Second, 4 * time.Second, 1000, 8 * time.Second},
		{4 * time.Second, 4 * time.Second, 100, time.Second},
		{4 * time.Second, 4 * time.Second, 5, RowDebounce},
	} {
		if got := RowDelay(r.sinceLast, r.took, r.nodes); got != r.want {
			t.Errorf("%v after a row that took %v in a mesh of %d nodes: %v, want %v",
				r.sinceLast, r.took, r.nodes, got, r.want)
		}
	}
}
