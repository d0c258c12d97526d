//go:build load

package main

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestSummarize_FailsForEachMissedTarget(t *testing.T) {
	late := result{events: []event{{cutNamed, 7 * time.Second}}}
	lost := tally{byKind: map[string]*answers{"update": {failed: map[string]int{"reset": 2}}}}
	for _, c := range []struct {
		name   string
		cfg    config
		result result
		want   string // a part of the error; "" for none
	}{
		{"all met", config{}, result{cores: 0.4}, ""},
		{"late", config{}, late, cutNamed + ": 7 s, want at most 6 s"},
		{"in time for its size", config{nodes: 10000}, late, ""},
		{"late on a slow machine", config{ignoreSpeed: true}, late, ""},
		{"memory", config{}, result{peak: 2 * gibibyte}, "peak memory"},
		{"unanswered", config{ignoreSpeed: true}, result{tally: lost}, "messages unanswered: 2"},
		{"unanswered in an overload", config{}, result{tally: lost, phase: phase{isExtreme: true}}, ""},
		{"false finding", config{ignoreSpeed: true}, result{wrong: []string{"a is down"}}, "false findings: 1"},
		{"failure", config{ignoreSpeed: true}, result{failures: []string{"exited"}}, "other failures: 1"},
	} {
		err := summarize(io.Discard, &c.cfg, []result{c.result})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want %q", c.name, err, c.want)
		}
	}
}
