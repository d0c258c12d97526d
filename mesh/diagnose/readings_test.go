package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

// What a reading had no room or no time for is not absent, and a cause that needs it to be absent is not named.
func TestWhatWasNotReadIsNotMissing(t *testing.T) {
	t.Parallel()
	both := func(from, to place) (effect, bool) {
		return dies(true, true), touches(from, to, sick) && kindIs(from, to, pp, hp)
	}
	for _, c := range []struct {
		part string
		cut  func(s *evidence.Snapshot)
	}{
		{"links", func(s *evidence.Snapshot) {
			s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "flannel.1" })
		}},
		{"neighbors", func(s *evidence.Snapshot) {
			dropNeighbors(s, func(n evidence.Neighbor) bool { return n.Dev == "flannel.1" })
		}},
		{"fdb", func(s *evidence.Snapshot) { s.FDB = nil }},
		{"listeners", func(s *evidence.Snapshot) { s.Listeners = []evidence.Listener{{Proto: "udp", Port: 53}} }},
	} {
		t.Run(c.part, func(t *testing.T) {
			absent := one(t, fault{path: both, evidence: onSick(c.cut)}, nil)
			if absent.Cause == causes.CauseUnknown {
				t.Error("nothing is named even if it is absent")
			}
			unread := one(t, fault{path: both, evidence: onSick(func(s *evidence.Snapshot) {
				c.cut(s)
				s.Missing = append(s.Missing, evidence.Missing{Part: c.part, Why: "more entries than a reading keeps"})
			})}, nil)
			if unread.Cause != causes.CauseUnknown {
				t.Errorf("%s: %s", unread.Cause, unread.Summary)
			}
		})
	}
}

func TestRulesForOtherPacketsHijackNothing(t *testing.T) {
	t.Parallel()
	inside := func(from, to place) (effect, bool) {
		return dies(false, true), from == place{sick, mesh.Pod} && to == place{sick, mesh.Host}
	}
	for name, rule := range map[string]evidence.Rule{
		"a VRF's":                        {Priority: 1000},
		"AWS's for a pod":                {Priority: 1536, Table: 2, From: netip.PrefixFrom(podAddr(sick), 32)},
		"for another network":            {Priority: 900, Table: 100, To: netip.MustParsePrefix("198.51.100.0/24")},
		"for what comes by another link": {Priority: 900, Table: 100, IIF: "eth1"},
		"for what is bound to a link":    {Priority: 900, Table: 100, OIF: "eth1"},
		"for all but this node": {Priority: 900, Table: 100, From: netip.PrefixFrom(hostAddr(sick), 24),
			Not: true},
		"for one port": {Priority: 900, Table: 100, Partly: true},
	} {
		t.Run(name, func(t *testing.T) {
			rule.Action = evidence.RuleLookup
			f := one(t,
				fault{path: inside, evidence: onSick(func(s *evidence.Snapshot) { s.Rules = append(s.Rules, rule) })},
				nil)
			if f.Cause == causes.PolicyRuleHijack {
				t.Error(f.Summary)
			}
		})
	}
}

// Such a rule has no table, as that of a VRF.
func TestARuleThatRefusesTheAnswerIsNamed(t *testing.T) {
	inside := func(from, to place) (effect, bool) {
		return dies(false, true), from == place{sick, mesh.Pod} && to == place{sick, mesh.Host}
	}
	rule := evidence.Rule{Priority: 900, To: podNet(sick), Action: evidence.RuleBlackhole}
	f := one(t, fault{path: inside, evidence: onSick(func(s *evidence.Snapshot) { s.Rules = append(s.Rules, rule) })},
		nil)
	if f.Cause != causes.PolicyRuleHijack {
		t.Errorf("%s: %s", f.Cause, f.Summary)
	}
}

func TestWhatIPVSTakesIsNoHint(t *testing.T) {
	for link, isTold := range map[string]bool{"dummy0": true, "kube-ipvs0": false, "kube-dummy-if": false} {
		f := one(t, fault{path: toward(sick), evidence: onSick(func(s *evidence.Snapshot) {
			vanish(s, 2300)
			s.Links = append(s.Links, evidence.Link{Name: link, Kind: "dummy"})
		})}, func(w *world) { w.lacksExperiments = true })
		vanished := func(f causes.Fact) bool { return strings.Contains(f.Fact, "received but not delivered") }
		if slices.ContainsFunc(f.Evidence, vanished) != isTold {
			t.Errorf("%s: what vanished is told: %t, want %t: %+v", link, !isTold, isTold, f.Evidence)
		}
	}
}
