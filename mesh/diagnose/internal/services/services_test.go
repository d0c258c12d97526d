package services

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	probes "netchecker/probe/service"
)

// In a big mesh agents begin handshakes one after the other: what the first ones find is no picture yet.
func TestAFailedHandshakeIsSaidOnceAllAgentsHaveTried(t *testing.T) {
	for _, nodes := range []int{5, 100, 101, 1000, 5000} {
		v := &endpoint{target: targetOf(&probe.Service{Kind: probe.ServiceTLS}), reports: make([]report, nodes)}
		v.reports[0] = report{Service: &probe.Service{Code: probe.CodeHung}, status: failed}
		wait := v.confirmation(nodes)
		if all := probes.HandshakeIntervalFor(nodes); nodes > 100 && wait < all || wait > 3*all {
			t.Errorf("%d nodes: said after %v, all have tried after %v", nodes, wait, all)
		}
	}
}

func TestInterval_BoundsThatOfTheAgents(t *testing.T) {
	for kind, ofAgents := range map[string]func(int) time.Duration{
		probe.ServiceTCP: probes.IntervalFor, probe.ServiceTLS: probes.HandshakeIntervalFor,
	} {
		for nodes := 1; nodes <= 5000; nodes++ {
			e := &Evaluator{Round: &rules.Round{Standings: &standing.Round{NodeCount: nodes}}}
			if got, want := e.interval(targetOf(&probe.Service{Kind: kind})), ofAgents(nodes); got < want {
				t.Fatalf("%s at %d nodes: got %v, want at least %v", kind, nodes, got, want)
			}
		}
	}
}

// Arguments are known only when a rule matches, so they are looked for in the source.
func TestTemplates_NameArgumentsThatExist(t *testing.T) {
	var source []byte
	files := []string{"rules.go", "ipvs.go", "message.go", "hostfilter.go", "source.go", "untranslated.go", "cni.go"}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, text...)
	}
	for _, r := range slices.Concat(tables...) {
		r.Template(locate.ScopeNode).Map(func(part string) string {
			for _, name := range message.Arguments(part) {
				if !bytes.Contains(source, []byte(`"`+name+`":`)) {
					t.Errorf("no argument {%s} in %q", name, part)
				}
			}
			return part
		})
	}
}

func TestRules_StateTheirWait(t *testing.T) {
	for _, r := range slices.Concat(tables...) {
		if len(r.Longer) == 0 {
			t.Errorf("%s %q waits for no probe", r.Cause, r.Title)
		}
	}
}
