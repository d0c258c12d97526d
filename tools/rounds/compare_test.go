package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCompare_NamesTheFirstDifference(t *testing.T) {
	found := func(number int, cause, detail uint32) round {
		fields := map[string]uint32{"Cause": cause, "Detail": detail}
		return round{Number: number, Findings: []string{"x"}, Fields: fields}
	}
	quiet, broken := run{{Number: 1}}, run{{Number: 1}, found(5, 1, 1)}
	for name, tt := range map[string]struct {
		after map[int]run
		want  string
	}{
		"another order":    {map[int]run{1: broken, 2: quiet}, "0 of 1 tests differ"},
		"an ignored field": {map[int]run{1: quiet, 2: {{Number: 1}, found(5, 1, 2)}}, "0 of 1 tests differ"},
		"another cause":    {map[int]run{1: quiet, 2: {{Number: 1}, found(5, 2, 1)}}, "differ in Cause\n"},
		"a later finding":  {map[int]run{1: quiet, 2: {{Number: 1}, found(6, 1, 1)}}, "- round 5: x\n  + round 6: x"},
		"a lost finding":   {map[int]run{1: quiet, 2: quiet}, "+ no further finding"},
		"a new finding":    {map[int]run{1: broken, 2: broken}, "- no further finding"},
		"a lost test":      {nil, "2 runs, and now 0"},
	} {
		var out strings.Builder
		isEqual := compare(&out, transcript{"t": {1: quiet, 2: broken}}, transcript{"t": tt.after}, []string{"Detail"})
		if !strings.Contains(out.String(), tt.want) || isEqual != strings.HasPrefix(tt.want, "0 of") {
			t.Errorf("%s: %v, want %q in\n%s", name, isEqual, tt.want, &out)
		}
	}
}

func TestTranscript_JoinsSplitLines(t *testing.T) {
	got := transcript{}
	err := got.read(strings.NewReader(`{"Package":"p","Test":"T","Output":"=== RUN T\n"}
		{"Package":"p","Test":"T","Output":"ROUND {\"Tracker\":3,"}
		{"Package":"p","Test":"T","Output":"\"Number\":7}\n"}`))
	if r := got["p T"][3]; err != nil || len(r) != 1 || r[0].Number != 7 {
		t.Errorf("%v, %v", got, err)
	}
}

func TestAddRecorder_FitsTheTracker(t *testing.T) {
	dir := t.TempDir()
	source, err := os.ReadFile("../../mesh/diagnose/tracker.go")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "tracker.go"), source, 0o600)
	}
	if err == nil {
		err = addRecorder(dir)
	}
	if err != nil {
		t.Error(err)
	}
}
