package paths

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
)

func checkTemplate(t *testing.T, of, template string) {
	t.Helper()
	for _, name := range message.Arguments(template) {
		if arguments[name] == nil {
			t.Errorf("%s: no argument {%s} in %q", of, name, template)
		}
	}
}

func TestTemplatesNameArgumentsThatExist(t *testing.T) {
	for _, r := range slices.Concat(append(tables, patterns)...) {
		for _, scope := range []locate.Scope{locate.ScopeNode, locate.ScopePair, locate.ScopeCluster} {
			r.Template(scope).Map(func(part string) string {
				checkTemplate(t, string(r.Cause), part)
				return part
			})
		}
	}
}

func TestRulesAreWhole(t *testing.T) {
	walkRules := 0
	for _, r := range slices.Concat(append(tables, patterns)...) {
		if r.Eval == nil {
			t.Fatalf("%s %q: no Eval", r.Cause, r.Title)
		}
		if r.Symptoms == 0 {
			t.Errorf("%s %q: it applies to no symptom", r.Cause, r.Title)
		}
		if strings.Contains(runtime.FuncForPC(reflect.ValueOf(r.Eval).Pointer()).Name(), "brokenAt.by") {
			if walkRules++; r.Title == "" {
				t.Errorf("%s: a broken hop without a text", r.Cause)
			}
		}
	}
	if walkRules == 0 {
		t.Error("found no rule about a broken hop")
	}
}
