package stall

import (
	"os/exec"
	"slices"
	"testing"
	"time"
)

func TestRetryOnce_RepeatsOnlyAFailureDuringAStall(t *testing.T) {
	for _, c := range []struct {
		name  string
		pause time.Duration
		// attempts has the failures of each attempt that must run.
		attempts [][]string
		want     []string
	}{
		{"fails without a stall", tick, [][]string{{"a", "b"}}, []string{"a", "b"}},
		{"passes despite a stall", time.Second, [][]string{nil}, nil},
		{"passes when repeated", time.Second, [][]string{{"a"}, nil}, nil},
		{"fails in two stalls", time.Second, [][]string{{"a"}, {"b"}}, []string{"b"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			ran := 0
			trial := func(t *testing.T) []string {
				if ran++; ran > len(c.attempts) {
					t.Fatal("one attempt too many")
				}
				return c.attempts[ran-1]
			}
			fixed := func(*testing.T) func() time.Duration { return func() time.Duration { return c.pause } }
			retryOnce(t, trial, fixed, func(_ *testing.T, failure string) { got = append(got, failure) })
			if ran != len(c.attempts) || !slices.Equal(got, c.want) {
				t.Errorf("%d attempts reported %q, want %d and %q", ran, got, len(c.attempts), c.want)
			}
		})
	}
}

func TestWatch_MeasuresAStoppedProcess(t *testing.T) {
	longest := watch(t)
	freeze := exec.Command("sh", "-c", "kill -STOP $PPID; sleep 1; kill -CONT $PPID")
	if out, err := freeze.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if pause := longest(); pause <= threshold {
		t.Errorf("a second without a processor measures %v", pause)
	}
}
