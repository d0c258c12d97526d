package debounce

import (
	"testing"
	"time"
)

func TestDebounce_AddsUpWhatHoldsOftenEnough(t *testing.T) {
	for name, tt := range map[string]struct {
		leak       Leak
		on, period int
		reaches    bool
	}{
		"steady":                 {Fast, 1, 1, true},
		"5 s of 20":              {Slow, 5, 20, true},
		"one round of 5":         {Slow, 1, 5, true},
		"1 s of 30":              {Slow, 1, 30, false},
		"after a long pause":     {Slow, 15, 120, false},
		"half, for a change":     {Medium, 2, 4, true},
		"a fourth, for a change": {Medium, 2, 8, false},
		"half, for a recovery":   {Fast, 7, 14, false},
	} {
		var d Debounce
		var highest time.Duration
		for second := range 600 {
			highest = max(highest, d.Observe(second%tt.period < tt.on, time.Unix(int64(second), 0), tt.leak))
		}
		if reaches := highest >= 20*time.Second; reaches != tt.reaches {
			t.Errorf("%s: reaches %v", name, highest)
		}
	}
}

func TestDebounce_ResumeCountsNoUnobservedTime(t *testing.T) {
	var d Debounce
	d.Observe(true, time.Unix(0, 0), Slow)
	d.Observe(true, time.Unix(3, 0), Slow)
	d.Resume(time.Unix(200, 0))
	if got := d.Observe(true, time.Unix(201, 0), Slow); got != 4*time.Second {
		t.Errorf("level %v, want 4s", got)
	}
}
