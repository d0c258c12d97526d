package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// compare prints the differences, and reports whether there is none. It leaves out some fields, and the tests that only
// the new transcript has.
func compare(w io.Writer, before, after transcript, ignored []string) bool {
	rounds, differing := 0, 0
	for _, test := range slices.Sorted(maps.Keys(before)) {
		for _, r := range before[test] {
			rounds += len(r)
		}
		if text := difference(inOrder(before[test]), inOrder(after[test]), ignored); text != "" {
			differing++
			fmt.Fprintf(w, "%s: %s\n", test, text)
		}
	}
	fmt.Fprintf(w, "%d of %d tests differ; %d rounds were recorded\n", differing, len(before), rounds)
	return differing == 0 && len(before) > 0
}

func inOrder(runs map[int]run) (list []run) {
	for _, tracker := range slices.Sorted(maps.Keys(runs)) {
		list = append(list, runs[tracker])
	}
	return list
}

// difference describes the first one between the runs of a test, or returns "". Their order does not count, since a
// test may take its cases from a map.
func difference(before, after []run, ignored []string) string {
	if len(before) != len(after) {
		return fmt.Sprintf("%d runs, and now %d", len(before), len(after))
	}
	var changed []run
	for _, old := range before {
		isEqual := func(r run) bool { return len(r) == len(old) && old.shares(r, ignored) == len(r) }
		at := slices.IndexFunc(after, isEqual)
		if at < 0 {
			changed = append(changed, old)
		} else {
			after = slices.Delete(after, at, at+1)
		}
	}
	if len(changed) == 0 {
		return ""
	}
	old := changed[0]
	nearest := slices.MaxFunc(after, func(a, b run) int { return old.shares(a, ignored) - old.shares(b, ignored) })
	at := old.shares(nearest, ignored)
	text := fmt.Sprintf("%d of %d runs differ", len(changed), len(before))
	if at < min(len(old), len(nearest)) && old[at].Number == nearest[at].Number {
		text += " in " + strings.Join(changedFields(old[at], nearest[at], ignored), ", ")
	}
	return text + "\n  - " + old.describe(at) + "\n  + " + nearest.describe(at)
}

// shares counts the equal rounds with which two runs begin.
func (r run) shares(other run, ignored []string) int {
	for i := range r {
		if i == len(other) || r[i].Number != other[i].Number || len(changedFields(r[i], other[i], ignored)) > 0 {
			return i
		}
	}
	return len(r)
}

func (r run) describe(i int) string {
	if i == len(r) {
		return "no further finding"
	}
	return fmt.Sprintf("round %d: %s", r[i].Number, strings.Join(r[i].Findings, "; "))
}

func changedFields(a, b round, ignored []string) (names []string) {
	for _, fields := range []map[string]uint32{a.Fields, b.Fields} {
		for name := range fields {
			if a.Fields[name] != b.Fields[name] && !slices.Contains(ignored, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
