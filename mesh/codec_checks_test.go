package mesh

import (
	"slices"
	"testing"

	"netchecker/probe"
)

func TestParseChecks_TakesReasonsFromFieldsOrReleasedText(t *testing.T) {
	typed := probe.Service{Name: probe.CheckLocalPods, State: probe.Failing, Detail: "any text",
		Reason: probe.ReasonRuleGone, HasWorked: true}
	released := probe.Service{Name: typed.Name, State: typed.State, Detail: "missing rule: it is gone, unlike before"}
	for _, sent := range []probe.Service{typed, released} {
		sections, err := splitSections(appendChecks(nil, []probe.Service{{Name: "of-a-later-release"}, sent}))
		if err != nil {
			t.Fatal(err)
		}
		want := typed
		want.Detail = sent.Detail
		got, err := parseChecks(sections[sectionChecks], sections[sectionCheckReasons])
		if err != nil || !slices.Equal(got, []probe.Service{want}) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		if _, err := parseChecks(sections[sectionChecks], []byte{1}); err == nil {
			t.Error("one reason for two results is accepted")
		}
	}
}
