package help

import (
	"html"
	"os"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/test/support/golden"
)

// TestMarkdown_IsTheReference writes the reference when run with -update, as make docs does.
func TestMarkdown_IsTheReference(t *testing.T) {
	const file = "../../../../docs/reference/causes.md"
	want, err := Markdown()
	if err == nil && *golden.Update {
		err = os.WriteFile(file, []byte(want), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is stale or missing: run make docs", file)
	}
	for _, r := range remedy.All() {
		for _, step := range stepsOf(r) {
			if !strings.Contains(want, stepLine(step)) {
				t.Errorf("the remedy of %v %v lacks %q", r.Kinds, r.Causes, step.Text)
			}
		}
	}
}

func TestHTML_HasEachNameWithItsCommands(t *testing.T) {
	page, err := HTML()
	if err != nil {
		t.Fatal(err)
	}
	check := func(name string, remedies []*remedy.Remedy) {
		parts := strings.Split(string(page), `<section id="`+name+`"`)
		if len(parts) != 2 {
			t.Fatalf("%s has %d sections", name, len(parts)-1)
		}
		section, _, _ := strings.Cut(parts[1], "</section>")
		for _, r := range remedies {
			for _, step := range r.Reference() {
				if !strings.Contains(html.UnescapeString(section), step.Command+"\n") {
					t.Errorf("%s lacks %s", name, step.Command)
				}
			}
		}
	}
	for _, kind := range causes.Kinds() {
		check(string(kind), remedy.OfKind(kind))
	}
	for _, cause := range causes.Causes() {
		if isReserved := cause == causes.FilterRule || cause == causes.KeyMismatch; !isReserved {
			check(string(cause), remedy.OfCause(cause))
		}
	}
	if !strings.Contains(string(page), "<code>&lt;VALUE&gt;</code>") {
		t.Error("a placeholder is not escaped")
	}
}
