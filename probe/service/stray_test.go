package service

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/probe"
)

var timeoutResult = Result{State: probe.Failing, Code: probe.CodeTimeout}

func TestRecord_DegradesOnlyBeyondChance(t *testing.T) {
	for tolerated, want := range map[float64]int{0: 4, 0.01: 8} {
		r, lost := record{tolerated: tolerated}, 0
		for range window {
			r.add(Result{State: probe.OK}, time.Now())
		}
		for ; r.state == probe.OK && lost < window; lost++ {
			r.add(timeoutResult, time.Now())
			r.add(Result{State: probe.OK}, time.Now())
		}
		if lost != want || r.code != probe.CodeLoss {
			t.Errorf("tolerating %v: %v after %d losses, want a loss after %d", tolerated, r.code, lost, want)
		}
	}
}

func TestConfirming_ReportsNoStrayTimeouts(t *testing.T) {
	for timeouts, want := range map[int]probe.State{3: probe.OK, 4: probe.Failing} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			tries, worst := 0, probe.Unknown
			try := func(context.Context) Result {
				if tries++; tries <= timeouts {
					return timeoutResult
				}
				return Result{State: probe.OK}
			}
			check := Check{interval: 10 * time.Second, step: confirming(10*time.Second, try)}
			runCheck(ctx, check, func(r Result) { worst = max(worst, r.State) })
			if worst != want {
				t.Errorf("%d timeouts in a row: %v, want %v", timeouts, worst, want)
			}
		})
	}
}
