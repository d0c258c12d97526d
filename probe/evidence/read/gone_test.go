package read

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/probe/evidence"
)

func TestRulesThatAreGoneAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local := evidence.Rule{Table: evidence.LocalTable, Action: evidence.RuleLookup}
		pod := evidence.Rule{
			Priority: 1536, From: netip.MustParsePrefix("192.0.2.9/32"), Table: 2, Action: evidence.RuleLookup,
		}
		rules, missing := []evidence.Rule{local, pod}, []evidence.Missing(nil)
		r := NewReader(false)
		r.read = func(context.Context, evidence.Interest) (*evidence.Snapshot, error) {
			return &evidence.Snapshot{At: time.Now(), Rules: rules, Missing: missing}, nil
		}
		read := func(wait time.Duration) []evidence.GoneRule {
			t.Helper()
			time.Sleep(wait)
			s, err := r.Read(t.Context(), evidence.Interest{})
			if err != nil {
				t.Fatal(err)
			}
			return s.GoneRules
		}
		if got := read(0); len(got) != 0 {
			t.Errorf("first reading: %+v", got)
		}
		rules, missing = nil, []evidence.Missing{{Part: "rules", Why: "out of time"}}
		if got := read(time.Second); len(got) != 0 {
			t.Errorf("a reading without rules says that these are gone: %+v", got)
		}
		rules, missing = []evidence.Rule{local}, nil
		read(time.Second)
		got := read(5 * time.Second)
		if len(got) != 1 || got[0] != (evidence.GoneRule{Rule: pod, Ago: 5 * time.Second}) {
			t.Errorf("%+v, want the rule of the pod, gone for 5 s", got)
		}
		if got := read(2 * time.Hour); len(got) != 0 {
			t.Errorf("after two hours: %+v", got)
		}
		rules = []evidence.Rule{local, pod}
		read(time.Second)
		rules = []evidence.Rule{local}
		read(time.Second)
		rules = []evidence.Rule{local, pod}
		if got := read(time.Second); len(got) != 0 {
			t.Errorf("a rule that is back is called gone: %+v", got)
		}
	})
}
