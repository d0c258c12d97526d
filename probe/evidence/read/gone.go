package read

import (
	"slices"
	"time"

	"netchecker/probe/evidence"
)

const (
	// maxGone is how many policy rules that are gone are remembered, goneFor for how long.
	maxGone = 16
	goneFor = time.Hour
)

// ruleMemory knows the policy rules of earlier readings: nodes may differ in their rules, but one that was there before
// a fault and is not there now says what changed.
type ruleMemory struct {
	last []evidence.Rule
	gone []goneRule // youngest first
}

type goneRule struct {
	rule evidence.Rule
	at   time.Time // with the monotonic clock
}

// compare compares a reading with the one before, and adds to it what is gone. A reading that lacks some rules changes
// nothing.
func (m *ruleMemory) compare(s *evidence.Snapshot, now time.Time) {
	if s.HasRead("rules") && len(s.Rules) < evidence.MaxRules {
		for _, r := range m.last {
			if !slices.Contains(s.Rules, r) {
				m.gone = slices.Insert(m.gone, 0, goneRule{r, now})
			}
		}
		m.last = s.Rules
		m.gone = slices.DeleteFunc(m.gone, func(g goneRule) bool {
			return now.Sub(g.at) > goneFor || slices.Contains(s.Rules, g.rule)
		})
		m.gone = m.gone[:min(len(m.gone), maxGone)]
	}
	for _, g := range m.gone {
		s.GoneRules = append(s.GoneRules, evidence.GoneRule{Rule: g.rule, Ago: now.Sub(g.at)})
	}
}
