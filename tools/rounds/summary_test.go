package main

import (
	"strings"
	"testing"
)

func TestSummarize_FailsOnlyOnAWorseFigure(t *testing.T) {
	warning, critical := alert{ID: "a", Labels: "warning"}, alert{ID: "a", Labels: "critical", IsCritical: true}
	closed := alert{ID: "a", IsClosed: true}
	at := func(seconds float64, alerts ...alert) round { return round{Seconds: seconds, Alerts: alerts} }
	before := run{at(0), at(5, warning), at(6, warning), at(9, critical), at(20, closed)}
	if got, want := before.figures(), (figures{1, 2, 5, 9, 20}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	for name, c := range map[string]struct {
		after run
		worse string
	}{
		"a round later": {run{at(0), at(6, warning), at(10, critical), at(21, closed)}, ""},
		"fewer pages":   {run{at(0), at(5, critical), at(20, closed)}, ""},
		"a late close":  {run{at(0), at(5, warning), at(9, critical), at(30, closed)}, "20 → 30 !"},
		"it returns":    {run{at(5, warning), at(7, closed), at(8, warning), at(9, critical)}, "2 → 3 !"},
	} {
		var out strings.Builder
		isGood := summarize(&out, transcript{"t": {1: before}}, transcript{"t": {1: c.after}})
		if isGood != (c.worse == "") || !strings.Contains(out.String(), c.worse) {
			t.Errorf("%s: %v\n%s", name, isGood, &out)
		}
	}
}
