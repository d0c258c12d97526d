package service

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/probe"
)

func TestWatch_CountsRegularProbes(t *testing.T) {
	for name, c := range map[string]struct {
		outage time.Duration
		code   probe.Code
		want   probe.ServiceCounts
	}{
		"a stray loss": {
			time.Millisecond, probe.CodeTimeout,
			probe.ServiceCounts{Sent: 30, Lost: 1, Sporadic: 1, QuietMillis: 39000},
		},
		"a failed lookup": {time.Millisecond, probe.CodeLookup, probe.ServiceCounts{Sent: 30, Lost: 1}},
		"an outage":       {9 * time.Second, probe.CodeTimeout, probe.ServiceCounts{Sent: 30, Lost: 5}},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now().Add(21 * time.Second)
			w := New(Config{Offset: 0.5, Prober: func(context.Context, Target) Result {
				if since := time.Since(begin); since < 0 || since >= c.outage {
					return Result{State: probe.OK, RTT: time.Millisecond}
				}
				time.Sleep(HandshakeLimit)
				return Result{State: probe.Failing, Code: c.code, RTT: HandshakeLimit}
			}})
			w.SetTargets([]Target{{Name: "shop", Kind: probe.ServiceTCP, Address: "127.0.0.1:80"}})
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			if err := w.Run(ctx); err != nil {
				t.Fatal(err)
			}
			if got := w.Snapshot()[0].Counts; got != c.want {
				t.Errorf("%s: counted %+v, want %+v", name, got, c.want)
			}
		})
	}
}

func TestCounter_TakesNoOutageForALossAfterAStrayOne(t *testing.T) {
	var r record
	var c counter
	good, bad := Result{State: probe.OK}, Result{State: probe.Failing, Code: probe.CodeTimeout}
	results := slices.Concat(slices.Repeat([]Result{good}, window), slices.Repeat([]Result{bad}, 15),
		[]Result{good, bad}, slices.Repeat([]Result{good}, cleanAfter))
	for _, res := range results {
		r.add(res, time.Time{})
		c.add(res, time.Time{})
		c.decide(&r)
	}
	if c.totals.Lost != 16 || c.totals.Sporadic != 1 {
		t.Errorf("counted %+v, want 16 lost and 1 sporadic", c.totals)
	}
}

func TestWatch_ReportsTheDurationsOfRegularProbes(t *testing.T) {
	for name, c := range map[string]struct {
		wait   time.Duration
		result Result
		want   time.Duration
	}{
		"an answer":            {2 * time.Millisecond, answered(time.Millisecond), time.Millisecond},
		"a timeout":            {HandshakeLimit, Result{State: probe.Failing, Code: probe.CodeTimeout}, HandshakeLimit},
		"a slow wrong answer":  {time.Second, wrong(time.Second, servfail), time.Second},
		"a quick wrong answer": {time.Millisecond, wrong(time.Millisecond, servfail), 0},
		"a refusal":            {time.Millisecond, Result{State: probe.Failing, Code: probe.CodeRefused}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []time.Duration
			w := New(Config{Offset: 0.1, OnDuration: func(_ Target, took time.Duration) { got = append(got, took) },
				Prober: func(context.Context, Target) Result {
					time.Sleep(c.wait)
					return c.result
				}})
			w.SetTargets([]Target{{Name: "shop", Kind: probe.ServiceTCP, Address: "127.0.0.1:80"}})
			ctx, stop := context.WithTimeout(t.Context(), 3*DefaultInterval)
			defer stop()
			if err := w.Run(ctx); err != nil {
				t.Fatal(err)
			}
			var want []time.Duration
			if c.want > 0 {
				want = []time.Duration{c.want, c.want, c.want}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: %v, want %v", name, got, want)
			}
		})
	}
}
