// Package stall repeats a trial that failed while the machine stalled. netchecker detects timeouts, so the findings
// of such a trial may describe the stall instead of the injected fault.
package stall

import (
	"strings"
	"testing"
	"time"
)

const (
	// threshold is how long this process must go without a processor for that to count as a stall.
	threshold = 500 * time.Millisecond
	tick      = 100 * time.Millisecond
)

// Trial is one attempt. It returns its failures instead of reporting them, and calls t.Fatal only if it cannot go on.
type Trial func(t *testing.T) (failures []string)

// RetryOnce runs a trial as a subtest and reports its failures. If it fails and the machine stalled meanwhile, it runs
// once more, and that result stands even after another stall.
func RetryOnce(t *testing.T, trial Trial) {
	t.Helper()
	retryOnce(t, trial, watch, func(t *testing.T, failure string) { t.Error(failure) })
}

// watcher starts to measure. The function that it returns gives the longest pause until then.
type watcher func(t *testing.T) (longest func() time.Duration)

func retryOnce(t *testing.T, trial Trial, watch watcher, report func(*testing.T, string)) {
	attempt := func(name string, mayRepeat bool) (repeat bool) {
		t.Run(name, func(t *testing.T) {
			longest := watch(t)
			failures := trial(t)
			if pause := longest(); pause > threshold && len(failures) > 0 {
				t.Logf("VERDICT the machine stalled for %.1f s", pause.Seconds())
				repeat = mayRepeat
			}
			if repeat {
				t.Logf("the trial is repeated after: %s", strings.Join(failures, "\n"))
				return
			}
			for _, failure := range failures {
				report(t, failure)
			}
		})
		return repeat
	}
	if attempt("trial", true) {
		attempt("repeat", false)
	}
}

func watch(t *testing.T) func() time.Duration {
	ctx, last := t.Context(), time.Now()
	stop, result := make(chan struct{}), make(chan time.Duration, 1)
	go func() {
		var longest time.Duration
		for stopped := false; !stopped; {
			select {
			case <-ctx.Done():
				stopped = true
			case <-stop:
				stopped = true
			case <-time.After(tick):
			}
			now := time.Now()
			longest, last = max(longest, now.Sub(last)), now
		}
		result <- longest
	}()
	return func() time.Duration {
		close(stop)
		return <-result
	}
}
