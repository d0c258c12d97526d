package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
)

func TestFindingText_ShowsWhatIsKnownOfThePacket(t *testing.T) {
	hop := func(name string, state walk.State, packet walk.Packet) walk.Hop {
		return walk.Hop{Name: name, Node: "n", State: state, Packet: packet}
	}
	for name, c := range map[string]struct {
		hops []walk.Hop
		want string
	}{
		"a bracket": {[]walk.Hop{
			hop(walk.OuterRoute, walk.OK, walk.Seen), hop(walk.Fabric, walk.OK, walk.Lost),
			hop(walk.Arrival, walk.OK, walk.Lost), hop(walk.Delivery, walk.OK, walk.NotReached),
		}, "seen outer route n suspect fabric n suspect arrival n not reached delivery n"},
		"one hop": {[]walk.Hop{hop(walk.Fabric, walk.OK, walk.Unknown), hop(walk.Arrival, walk.Opaque, walk.Lost)},
			"unknown fabric n LOST HERE arrival n"},
		"an older server": {[]walk.Hop{hop(walk.Fabric, walk.OK, ""), hop(walk.Arrival, walk.Broken, "")},
			"unknown fabric n LOST HERE arrival n"},
	} {
		f := diagnose.Finding{
			Severity: causes.Critical, Title: "n is broken", Detail: "Nothing arrives.", Remediation: "Repair it.",
			Walk: c.hops, Walked: diagnose.Selector{Path: "pod-to-pod", Source: "m", Destination: "n"},
		}
		got := strings.Join(strings.Fields(findingText(&f, time.Time{})), " ")
		if !strings.HasPrefix(got, "critical: n is broken Nothing arrives. ") ||
			!strings.HasSuffix(got, "m -> n pod-to-pod: "+c.want+" remediation: Repair it.") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestFindingText_GradesWhatReleasedServersSend(t *testing.T) {
	for body, want := range map[string]string{
		`"cause":"ip_forward_off","claims":[{"grade":"concluded"},{"grade":"possible"}]`: "ip_forward_off, proven,",
		`"cause":"ip_forward_off","claims":[{"grade":"observed"},{"grade":"possible"}]`:  "ip_forward_off, probable,",
		`"cause":"ip_forward_off"`:                   "ip_forward_off, probable,",
		`"cause":"","claims":[{"grade":"possible"}]`: "not known, located,",
	} {
		var f diagnose.Finding
		if err := json.Unmarshal([]byte(`{"confidence":0.95,`+body+"}"), &f); err != nil {
			t.Fatal(err)
		}
		if got := findingText(&f, epoch); !strings.Contains(got, want) || strings.Contains(got, "%") {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}
