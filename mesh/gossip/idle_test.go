package gossip

import (
	"sync/atomic"
	"testing"
	"time"
)

// No idle round ends by itself here, so only news and pings keep the mesh going.
func TestIdleRounds_DelayNeitherNewsNorPings(t *testing.T) {
	bubble(t, func(t *testing.T, net *memnet) {
		var held [4]atomic.Int32
		members := make([]*Gossip, len(held))
		for i := range members {
			cfg := net.config(testAgent(i), seedOf(testAgent(0)))
			cfg.Keys = [][]byte{doorKey}
			cfg.After = func(d time.Duration) <-chan time.Time {
				if d != idleRound {
					return time.After(d)
				}
				held[i].Add(1)
				return nil
			}
			members[i] = start(t, cfg)
		}
		within(t, 30*time.Second, "the mesh whole", func() bool { return whole(members, len(members)) })
		time.Sleep(time.Minute)
		before := held[0].Load()
		time.Sleep(10 * time.Minute)
		if after := held[0].Load(); before == 0 || after != before {
			t.Errorf("%d rounds were held at first, and %d ten quiet minutes later", before, after)
		}
		if !whole(members, len(members)) {
			t.Error("the mesh is not whole after ten quiet minutes")
		}
		began := time.Now()
		if err := members[3].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took >= farewellSent+farewellSpread {
			t.Errorf("leaving took %v of virtual time, so a message was not sent", took)
		}
		if got := life(members[1], testAgent(3)); got != "agent-3 left" {
			t.Errorf("%s, want agent-3 left", got)
		}
	})
}
