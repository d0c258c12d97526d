package oracle

import (
	"strings"
	"testing"
	"time"
)

// lossyPort is a cluster in which the switch loses 1 % of the packets to node3, with its right finding.
func lossyPort() (*Trial, Finding) {
	m := Measure{Effect: "lost", Traffic: "packets", Direction: "inbound", Share: 0.01}
	trial := blockedTunnel()
	truth := &Gray{Kind: "partial_loss", Measure: m}
	trial.Damage = []Damage{{Nodes: []string{"node3"}, Hops: []string{Fabric}, Gray: truth}}
	return trial, Finding{
		ID: "1", Kind: "partial_loss", Severity: "warning", Location: Location{Scope: "node", Nodes: []string{"node3"}},
		Claims: []Claim{{Grade: "observed", Measure: &m}, {Grade: "observed", Paths: []Selector{podPath}}},
	}
}

func TestTrial_JudgesTheMeasureOfGrayDamage(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Finding, *Measure)
		rule    string
		isNamed bool
	}{
		"the truth":       {func(*Finding, *Measure) {}, "", true},
		"twice the share": {func(_ *Finding, m *Measure) { m.Share = 0.02 }, "", true},
		"half the share":  {func(_ *Finding, m *Measure) { m.Share = 0.005 }, "", true},
		"too much":        {func(_ *Finding, m *Measure) { m.Share = 0.021 }, "measure", false},
		"too little":      {func(_ *Finding, m *Measure) { m.Share = 0.0049 }, "measure", false},
		"outbound":        {func(_ *Finding, m *Measure) { m.Direction = "outbound" }, "measure", false},
		"both ways":       {func(_ *Finding, m *Measure) { m.Direction = "both" }, "measure", false},
		"other traffic":   {func(_ *Finding, m *Measure) { m.Traffic = "connections" }, "measure", false},
		"another effect":  {func(_ *Finding, m *Measure) { m.Effect = "late" }, "measure", false},
		"no direction":    {func(_ *Finding, m *Measure) { m.Direction = "" }, "", false},
		"no share":        {func(_ *Finding, m *Measure) { m.Share = 0 }, "", false},
		"no measure":      {func(f *Finding, _ *Measure) { f.Claims = nil }, "", false},
		"another kind":    {func(f *Finding, _ *Measure) { f.Kind = "flow_blackhole" }, "kind", false},
		"one of its pairs": {func(f *Finding, _ *Measure) {
			f.Location = Location{Scope: "pair", Nodes: []string{"node3", "node4"}}
		}, "place", false},
	} {
		trial, f := lossyPort()
		c.change(&f, f.Claims[0].Measure)
		if v := judge(trial, "ok", f); strings.Join(rulesOf(v), " ") != c.rule || v.Named != c.isNamed {
			t.Errorf("%s: %+v, want rule %q and named %v", name, v, c.rule, c.isNamed)
		}
	}
}

func TestTrial_JudgesTheSmallPacketsOfALossOfLargeOnes(t *testing.T) {
	for share, rule := range map[float64]string{0: "measure", 0.004: "measure", 0.01: ""} {
		trial, f := lossyPort()
		truth := trial.Damage[0].Gray
		truth.Measure.Traffic, truth.SmallShare = "large_packets", share
		if v := judge(trial, "ok", f); strings.Join(rulesOf(v), " ") != rule || v.Named {
			t.Errorf("share %v: %+v, want rule %q and no name", share, v, rule)
		}
	}
}

func TestMeasure_ComparesLengthAndPeriod(t *testing.T) {
	truth := Measure{Seconds: 1.5, PeriodSeconds: 30}
	for want, stated := range map[string]Measure{
		"": {Seconds: 2, PeriodSeconds: 29, Share: 0.5}, "length": {Seconds: 4}, "period": {PeriodSeconds: 61},
	} {
		if got := truth.contradiction(stated); got != want {
			t.Errorf("%+v: %q is wrong, want %q", stated, got, want)
		}
	}
}

func TestTrial_WantsAFindingForEachGrayDamage(t *testing.T) {
	trial, f := lossyPort()
	trial.Damage = append(trial.Damage, Damage{Nodes: []string{"node4"}, Gray: trial.Damage[0].Gray})
	if v := judge(trial, "ok", f); !v.Broke || v.Located || len(v.Errors) > 0 {
		t.Errorf("%+v", v)
	}
}

func TestTrial_WantsOneSteadyFindingForGrayDamage(t *testing.T) {
	// A digit is the ID of the open finding, "-" stands for none and "R" for the repair.
	for course, want := range map[string]string{"-11R1--": "", "1-": "steady", "12": "steady", "1R-1": "steady"} {
		trial, f := lossyPort()
		for second, step := range course {
			switch f.ID = string(step); step {
			case 'R':
				trial.IsRepaired = true
			case '-':
				trial.Observe(time.Duration(second)*time.Second, nil, nil)
			default:
				trial.Observe(time.Duration(second)*time.Second, nil, []Finding{f})
			}
		}
		if got := rulesOf(trial.Verdict()); strings.Join(got, " ") != want {
			t.Errorf("%s: breaks %v, want %q", course, got, want)
		}
	}
}

func TestTrial_RejectsGrayKindsForOtherDamage(t *testing.T) {
	for _, kind := range []string{"data_corruption", "repeated_outages", "link_slow"} {
		f := rightFinding()
		f.Kind = kind
		if got := rulesOf(judge(blockedTunnel(), "failing", f)); strings.Join(got, " ") != "kind" {
			t.Errorf("%s: breaks %v", kind, got)
		}
	}
}

func TestTrial_AcceptsNoAlarmForBackgroundLoss(t *testing.T) {
	trial, f := lossyPort()
	trial.Damage = nil
	trial.Observe(0, []Result{{Selector: podPath, State: "ok", HasLoss: true}}, []Finding{f})
	if got := rulesOf(trial.Verdict()); strings.Join(got, " ") != "alarm" {
		t.Errorf("breaks %v", got)
	}
}
