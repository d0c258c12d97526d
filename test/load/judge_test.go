//go:build load

package main

import (
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

func TestJudge_AcceptsOnlyFindingsOfTheFault(t *testing.T) {
	of := func(scope locate.Scope, cause causes.Cause, nodes ...string) diagnose.Finding {
		return diagnose.Finding{ID: "1", Cause: cause, Location: diagnose.Location{Scope: scope, Nodes: nodes}}
	}
	split := func(larger ...string) diagnose.Finding {
		f := of(locate.ScopeGroups, causes.CauseUnknown, "c", "d")
		f.Location.Groups = [][]string{larger, f.Location.Nodes}
		return f
	}
	ab, unknown := map[string]bool{"a": true, "b": true}, causes.CauseUnknown
	for _, c := range []struct {
		name             string
		apart            map[string]bool
		isSilent         bool
		found            diagnose.Finding
		isWrong, isNamed bool
	}{
		{"all cut-off nodes", ab, true, of(locate.ScopeNode, unknown, "a", "b"), false, true},
		{"some of them", ab, true, of(locate.ScopeNode, unknown, "a"), false, false},
		{"also another node", ab, true, of(locate.ScopeNode, unknown, "a", "b", "c"), true, false},
		{"no node", ab, true, of(locate.ScopeCluster, unknown), true, false},
		{"a cause without evidence", ab, true, of(locate.ScopeNode, causes.RoutesWithdrawn, "a", "b"), true, false},
		{"a partition", ab, false, of(locate.ScopeGroups, unknown, "a", "b"), false, true},
		{"its other side", ab, false, of(locate.ScopeGroups, unknown, "c", "d"), false, false},
		{"both sides", ab, false, split("a", "b"), false, true},
		{"a node on the wrong side", ab, false, split("a", "b", "e"), true, false},
		{"a side that is none", ab, false, of(locate.ScopeGroups, unknown, "a", "c"), true, false},
		{"a partition as nodes", ab, false, of(locate.ScopeNode, unknown, "a", "b"), true, false},
		{"no fault", nil, false, of(locate.ScopeNode, unknown, "a"), true, false},
	} {
		j := newJudge()
		j.expect(c.apart, fault{isSilent: c.isSilent})
		j.look(time.Now(), []diagnose.Finding{c.found})
		isWrong, isNamed := len(j.takeWrong()) == 1, j.findings() != nil
		if isWrong != c.isWrong || isNamed != c.isNamed {
			t.Errorf("%s: wrong %t, named %t; want %t, %t", c.name, isWrong, isNamed, c.isWrong, c.isNamed)
		}
		if j.look(time.Now(), []diagnose.Finding{c.found}); len(j.takeWrong()) > 0 {
			t.Errorf("%s: counted twice", c.name)
		}
	}
}

func TestJudge_ChecksNodeDirectionAndShareOfALoss(t *testing.T) {
	for _, c := range []struct {
		node             string
		direction        causes.Direction
		share            float64
		isWrong, isNamed bool
	}{
		{"a", causes.Inbound, 0.012, false, true},
		{"a", "", 0.01, false, false},
		{"b", causes.Inbound, 0.01, true, false},
		{"a", causes.Outbound, 0.01, true, false},
		{"a", causes.Inbound, 0.004, true, false},
		{"a", causes.Inbound, 0.021, true, false},
	} {
		m := causes.Measure{Effect: causes.Lost, Traffic: causes.AllPackets, Direction: c.direction, Share: c.share}
		j := newJudge()
		j.expect(map[string]bool{"a": true}, lightLoss)
		j.look(time.Now(), []diagnose.Finding{{ID: "1", Kind: causes.PartialLoss, Claims: []causes.Claim{{Measure: &m}},
			Location: diagnose.Location{Scope: locate.ScopeNode, Nodes: []string{c.node}}}})
		isWrong, isNamed := len(j.takeWrong()) == 1, j.findings() != nil
		if isWrong != c.isWrong || isNamed != c.isNamed {
			t.Errorf("%+v: wrong %t, named %t", c, isWrong, isNamed)
		}
	}
}
