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

func TestChecks_WorkWithTheReleasedSwitches(t *testing.T) {
	c := ChecksWithout([]mesh.CheckGroup{mesh.Lookups, mesh.ProxyHealth})
	c.Names = ""
	if want := (Checks{LocalPods: true, HeldConnections: true, UpstreamDNS: true}); c != want {
		t.Errorf("a released agent reads %+v, want %+v", c, want)
	}
	c.Canary.UID = "1"
	got := slices.DeleteFunc(probe.CheckNames(), func(name string) bool { return !c.Wants(name) })
	want := []string{
		"canary-pod", "canary-service", "local-pods", "held-dns", "held-tcp-next", "held-tcp-previous", "upstream-dns",
	}
	if !slices.Equal(got, want) {
		t.Errorf("a released server gets %v, want %v", got, want)
	}
}
