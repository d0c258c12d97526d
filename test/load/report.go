package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// The events that have targets.
const (
	cutNamed             = "cut-off nodes named"
	partitionNamed       = "partition named"
	closed               = "closed after the repair"
	lossNamed            = "lossy node named"
	lossClosed           = "closed after the loss"
	completeAfterRestart = "matrix complete after the restart"
)

// result is what was measured in one phase.
type result struct {
	phase
	tally
	length time.Duration
	// cores and peak are the first server's CPU time per second and its largest resident memory; the others are those
	// of this process.
	cores, ownCores float64
	peak, ownPeak   uint64
	events          []event
	// steps has a line of figures for each part of a long phase.
	steps []string
	// wrong has the headlines of false findings, failures what else a server did wrong.
	wrong, failures []string
}

// event is something that a phase has waited for.
type event struct {
	name  string
	after time.Duration
}

const gibibyte = 1 << 30

func (r *result) print(w io.Writer) {
	fmt.Fprintf(w, "\n%s: %s (%.0f s)\n", r.name, r.about, r.length.Seconds())
	fmt.Fprintf(w, "server %.3f cores, at most %d MiB; generator %.2f cores, %d MiB, lag p99 %d ms\n",
		r.cores, r.peak>>20, r.ownCores, r.ownPeak>>20, percentile(r.lag, 0.99).Milliseconds())
	for _, step := range r.steps {
		fmt.Fprintln(w, step)
	}
	for _, e := range r.events {
		fmt.Fprintf(w, "%s: %.1f s\n", e.name, e.after.Seconds())
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "request\ta second\tp50 ms\tp99 ms\tdeferred\t  errors")
	for _, kind := range slices.Sorted(maps.Keys(r.byKind)) {
		a := r.byKind[kind]
		fmt.Fprintf(t, "%s\t%.1f\t%.1f\t%.1f\t%d\t  %s\n", kind, float64(len(a.took))/r.length.Seconds(),
			1000*percentile(a.took, 0.5).Seconds(), 1000*percentile(a.took, 0.99).Seconds(), a.deferred,
			counted(a.failed))
	}
	t.Flush()
	for _, headline := range r.wrong[:min(len(r.wrong), 10)] {
		fmt.Fprintln(w, "FALSE FINDING:", headline)
	}
	for _, failure := range r.failures {
		fmt.Fprintln(w, "FAILED:", failure)
	}
}

// target is a figure of a whole run, and the most that it may be up to 5,000 nodes and above.
type target struct {
	name, unit   string
	usual, large float64
	// of returns the figure of the results; false if they do not have it.
	of func([]result) (float64, bool)
}

func targets() []target {
	cores := func(r *result) (float64, bool) { return r.cores, true }
	steadyCores := func(r *result) (float64, bool) { return r.cores, r.name == "steady" }
	memory := func(r *result) (float64, bool) { return float64(r.peak) / gibibyte, true }
	lag := func(r *result) (float64, bool) { return percentile(r.lag, 0.99).Seconds(), true }
	return []target{
		{"CPU, steady", "cores", 0.5, 1, largest(steadyCores)},
		{"CPU in any phase", "cores", 0.8, 1.3, largest(cores)},
		{"peak memory", "GiB", 1.2, 4, largest(memory)},
		{cutNamed, "s", 6, 8, timeOf(cutNamed)},
		{partitionNamed, "s", 8, 10, timeOf(partitionNamed)},
		{closed, "s", 20, 40, timeOf(closed)},
		{lossNamed, "s", 45, 45, timeOf(lossNamed)},
		{lossClosed, "s", 90, 90, timeOf(lossClosed)},
		{completeAfterRestart, "s", 30, 60, timeOf(completeAfterRestart)},
		{"matrix query, p99", "s", 0.25, 0.5, latency("matrix", 0.99)},
		{"scrape, median", "s", 0.3, 1, latency("scrape", 0.5)},
		{"lag of the generator, p99", "s", 1, 1, largest(lag)},
	}
}

func largest(figure func(*result) (float64, bool)) func([]result) (float64, bool) {
	return func(results []result) (most float64, isKnown bool) {
		for i := range results {
			if value, ok := figure(&results[i]); ok {
				most, isKnown = max(most, value), true
			}
		}
		return most, isKnown
	}
}

func timeOf(name string) func([]result) (float64, bool) {
	return largest(func(r *result) (float64, bool) {
		at := slices.IndexFunc(r.events, func(e event) bool { return e.name == name })
		if at < 0 {
			return 0, false
		}
		return r.events[at].after.Seconds(), true
	})
}

// latency is a percentile of a kind of request over all phases. One that failed counts as a timeout.
func latency(kind string, share float64) func([]result) (float64, bool) {
	return func(results []result) (float64, bool) {
		var took []time.Duration
		for i := range results {
			if a := results[i].byKind[kind]; a != nil {
				took = slices.Concat(took, a.took, slices.Repeat([]time.Duration{readerTimeout}, a.failures()))
			}
		}
		return percentile(took, share).Seconds(), len(took) > 0
	}
}

// summarize prints the figures of a run beside their targets. It returns an error that names each missed one.
func summarize(w io.Writer, cfg *config, all []result) error {
	usual := slices.DeleteFunc(slices.Clone(all), func(r result) bool { return r.isExtreme })
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "\n%d nodes\tmeasured\ttarget\t\n", cfg.nodes)
	var missed []string
	line := func(name, measured, limit string, isMet bool) {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", name, measured, limit, map[bool]string{true: "met", false: "MISSED"}[isMet])
		if !isMet {
			missed = append(missed, fmt.Sprintf("%s: %s, want at most %s", name, measured, limit))
		}
	}
	for _, goal := range targets() {
		limit := goal.usual
		if cfg.nodes > 5000 {
			limit = goal.large
		}
		if value, ok := goal.of(usual); ok {
			line(goal.name, fmt.Sprintf("%.3g %s", value, goal.unit), fmt.Sprint(limit, " ", goal.unit), value <= limit)
		}
	}
	if cfg.ignoreSpeed {
		missed = nil
	}
	wrong, unanswered, failures := 0, 0, 0
	for i := range all {
		wrong, failures = wrong+len(all[i].wrong), failures+len(all[i].failures)
	}
	for i := range usual {
		unanswered += usual[i].unanswered()
	}
	line("false findings", fmt.Sprint(wrong), "0", wrong == 0)
	line("messages unanswered", fmt.Sprint(unanswered), "0", unanswered == 0)
	line("other failures", fmt.Sprint(failures), "0", failures == 0)
	t.Flush()
	if len(missed) > 0 {
		return fmt.Errorf("missed targets: %s", strings.Join(missed, "; "))
	}
	return nil
}
