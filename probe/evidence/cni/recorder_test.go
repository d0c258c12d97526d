package cni

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"netchecker/probe/evidence"
)

func dropLine(reason, value string) string {
	return `cilium_drop_count_total{direction="INGRESS",reason="` + reason + `"} ` + value + "\n"
}

// record takes all samples, one after the other.
func record(t *testing.T, r *Recorder) (*evidence.CNIDrops, error) {
	r.timeout = patient
	for slot := range evidence.Slots + 1 {
		r.Sample(t.Context(), slot)
		_ = r.scrapes.Wait() // Drops returns the error
	}
	return r.Drops()
}

// recordLines records a Cilium that has some lines among its metrics at each sample.
func recordLines(t *testing.T, lines func(sample int) string) (*evidence.CNIDrops, error) {
	var requests atomic.Int32
	n := newNode(t, "cilium_host", func(w http.ResponseWriter, _ *http.Request) {
		sample := int(requests.Add(1)) - 1
		fmt.Fprintf(w, "cilium_drop_bytes_total{direction=\"INGRESS\",reason=\"Policy denied\"} %d\n", 99*sample)
		fmt.Fprint(w, "# TYPE cilium_drop_count_total counter\n", dropLine("Unsupported L3 protocol", "1.2e+06"),
			lines(sample), "cilium_endpoint 4\n")
	})
	n.Observe(n.snapshot)
	return record(t, n.NewRecorder())
}

func TestRecorder_RecordsGrowthBySlot(t *testing.T) {
	got, err := recordLines(t, func(sample int) string {
		switch {
		case sample < 2:
			return ""
		case sample == 5:
			return dropLine("Policy denied", "broken")
		case sample < 10:
			return dropLine("Policy denied", "20")
		case sample < evidence.Slots: // after a reset
			return dropLine("Policy denied", "3")
		}
		return dropLine("Policy denied", "10")
	})
	want := &evidence.CNIDrops{Missed: 1<<4 | 1<<5 | 1<<9, Counters: []evidence.DropSeries{{
		DropReason: evidence.DropReason{Reason: "Policy denied", Direction: "ingress"},
		Growth:     evidence.Series{1: 20, 17: 7},
	}}}
	if !reflect.DeepEqual(got, want) || err == nil {
		t.Errorf("got %+v, %v; want %+v and the error of one sample", got, err, want)
	}
}

func TestRecorder_LeavesOutHostileSeries(t *testing.T) {
	got, err := recordLines(t, func(sample int) (lines string) {
		for _, reason := range []string{"<!channel>", "see example.com", `a\"b`, "\x1b[2J", strings.Repeat("x", 300)} {
			lines += dropLine(reason, fmt.Sprint(sample))
		}
		return lines + dropLine("Policy denied", []string{"0", "NaN", "+Inf", "-5", "1e30"}[sample%5])
	})
	if len(got.Counters) > 0 || got.Missed != 0 || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestRecorder_KeepsTheCountersThatGrowMost(t *testing.T) {
	got, err := recordLines(t, func(sample int) (lines string) {
		for i := range 100 {
			lines += dropLine(fmt.Sprint("Reason ", i), fmt.Sprint(i*sample))
		}
		return lines
	})
	if len(got.Counters) != evidence.MaxDropSeries || got.Counters[0].Reason != "Reason 99" || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestRecorder_GivesUpOnOtherPrograms(t *testing.T) {
	for name, handler := range otherPrograms(t) {
		var requests atomic.Int32
		got, err := record(t, newRecorder(serve(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			handler(w, r)
		})))
		isRejected := err != nil && !errors.Is(err, context.DeadlineExceeded)
		if !isRejected || got.Missed != evidence.AllSlots || requests.Load() != maxFailures {
			t.Errorf("%s: got %+v, %v after %d requests", name, got, err, requests.Load())
		}
	}
}

func TestRecorder_BoundsRequestsToAFrozenAgent(t *testing.T) {
	r := newRecorder(serve(t, hang))
	r.timeout = brief
	for slot := range evidence.Slots + 1 {
		r.Sample(t.Context(), slot)
	}
	got, err := r.Drops()
	if err == nil || got.Missed != evidence.AllSlots || r.failures.Load() > maxScrapes+maxFailures {
		t.Errorf("got %+v, %v after %d requests", got, err, r.failures.Load())
	}
}
