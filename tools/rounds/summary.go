package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// The figures of a run. A time is that of the first opening, the first critical finding or the last closing, and 0 if
// there is none.
const (
	incidents = iota
	pages
	toOpen
	toCritical
	toClose
	figureCount
)

var figureNames = [figureCount]string{"incidents", "pages", "s to open", "s to critical", "s to close"}

type figures [figureCount]float64

// figures counts a page whenever an alert begins to fire, however briefly.
func (r run) figures() (f figures) {
	ids, firing := map[string]bool{}, map[string]bool{}
	for _, round := range r {
		was := firing
		firing = map[string]bool{}
		for _, a := range round.Alerts {
			if a.IsClosed {
				f[toClose] = round.Seconds
				continue
			}
			if len(ids) == 0 {
				f[toOpen] = round.Seconds
			}
			if a.IsCritical && f[toCritical] == 0 {
				f[toCritical] = round.Seconds
			}
			if !was[a.Labels] {
				f[pages]++
			}
			ids[a.ID], firing[a.Labels] = true, true
		}
	}
	f[incidents] = float64(len(ids))
	return f
}

// sum adds up the runs of a test. A later server of one cluster is a run of its own, and counts its incidents again.
func sum(runs map[int]run) (total figures) {
	for _, r := range runs {
		for i, value := range r.figures() {
			total[i] += value
		}
	}
	return total
}

// isWorse allows each run of a test to differ by one round. A time of 0 has no better or worse.
func isWorse(figure int, before, after float64, runs int) bool {
	if figure < toOpen {
		return after > before
	}
	return before > 0 && after > before+float64(runs)
}

// summarize prints the figures of the tests that both transcripts have and in which these differ, and reports whether
// none is worse.
func summarize(w io.Writer, before, after transcript) bool {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "test\t%s\n", strings.Join(figureNames[:], "\t"))
	var oldTotal, newTotal figures
	compared, worse := 0, 0
	for _, test := range slices.Sorted(maps.Keys(before)) {
		if len(after[test]) != len(before[test]) {
			continue
		}
		old, present := sum(before[test]), sum(after[test])
		cells, hasWorse := row(old, present, len(before[test]))
		if old != present {
			fmt.Fprintf(table, "%s\t%s\n", test, cells)
		}
		for i := range old {
			oldTotal[i] += old[i]
			newTotal[i] += present[i]
		}
		if compared++; hasWorse {
			worse++
		}
	}
	cells, _ := row(oldTotal, newTotal, compared)
	fmt.Fprintf(table, "all\t%s\n", cells)
	table.Flush()
	fmt.Fprintf(w, "%d of %d tests have a worse figure (!); %d more are gone or have other runs\n",
		worse, compared, len(before)-compared)
	return worse == 0 && compared > 0
}

func row(old, present figures, runs int) (text string, hasWorse bool) {
	var cells []string
	for i := range old {
		cell := fmt.Sprintf("%.0f", old[i])
		if old[i] != present[i] {
			cell += fmt.Sprintf(" → %.0f", present[i])
		}
		if isWorse(i, old[i], present[i], runs) {
			cell, hasWorse = cell+" !", true
		}
		cells = append(cells, cell)
	}
	return strings.Join(cells, "\t"), hasWorse
}
