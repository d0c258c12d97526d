package wire

import (
	"slices"
	"testing"

	"netchecker/mesh"
	"netchecker/probe"
)

func TestChecksWithout_TurnsOffOneGroup(t *testing.T) {
	for _, group := range mesh.CheckGroups() {
		c := ChecksWithout([]mesh.CheckGroup{group})
		for _, spec := range probe.CheckSpecs() {
			if want := spec.Name != "" && spec.Group != string(group); c.Wants(spec.Name) != want {
				t.Errorf("without %s, %q is wanted: %v", group, spec.Name, !want)
			}
		}
	}
	if c := ChecksWithout(mesh.CheckGroups()); slices.ContainsFunc(probe.CheckNames(), c.Wants) {
		t.Errorf("without any group: %+v", c)
	}
}
