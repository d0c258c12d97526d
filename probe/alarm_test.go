package probe_test

import (
	"testing"
	"time"

	"netchecker/probe"
)

func TestAlarm_sleeps_no_less_than_asked(t *testing.T) {
	closed := probe.NewAlarm()
	closed.Close()
	for name, a := range map[string]*probe.Alarm{
		"kernel": probe.NewAlarm(), "runtime": new(probe.Alarm), "closed": closed,
	} {
		for _, d := range []time.Duration{20 * time.Millisecond, 0, -time.Second, 5 * time.Millisecond} {
			start := time.Now()
			a.Sleep(d)
			if slept := time.Since(start); slept < d {
				t.Errorf("%s: slept %v, want %v", name, slept, d)
			}
		}
		a.Close()
	}
}
