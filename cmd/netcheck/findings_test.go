package main

import (
	"encoding/json"
	"regexp"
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
		}, "on n seen outer route suspect fabric suspect arrival not reached delivery"},
		"one hop": {[]walk.Hop{hop(walk.Fabric, walk.OK, walk.Unknown), hop(walk.Arrival, walk.Opaque, walk.Lost)},
			"unknown fabric on n LOST HERE arrival"},
		"an older server": {[]walk.Hop{hop(walk.Fabric, walk.OK, ""), hop(walk.Arrival, walk.Broken, "")},
			"unknown fabric on n LOST HERE arrival"},
	} {
		f := diagnose.Finding{
			Severity: causes.Critical, Title: "n is broken", Detail: "Nothing arrives.", Remediation: "Repair it.",
			Walk: c.hops, Walked: diagnose.Selector{Path: "pod-to-pod", Source: "m", Destination: "n"},
		}
		got := strings.Join(strings.Fields(findingText(&f, time.Time{}, fixesOnly)), " ")
		if !strings.HasPrefix(got, "critical: n is broken (located, for 0s) Nothing arrives. remediation: Repair") ||
			!strings.HasSuffix(got, "pod-to-pod packet: "+c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestFindingText_GradesWhatReleasedServersSend(t *testing.T) {
	for body, want := range map[string]string{
		`"cause":"ip_forward_off","claims":[{"grade":"concluded"},{"grade":"possible"}]`: "(proven,",
		`"cause":"ip_forward_off","claims":[{"grade":"observed"},{"grade":"possible"}]`:  "(probable,",
		`"cause":"ip_forward_off"`:                   "(probable,",
		`"cause":"","claims":[{"grade":"possible"}]`: "(located,",
	} {
		var f diagnose.Finding
		if err := json.Unmarshal([]byte(`{"confidence":0.95,`+body+"}"), &f); err != nil {
			t.Fatal(err)
		}
		if got := findingText(&f, epoch, fixesOnly); !strings.Contains(got, want) || strings.Contains(got, "%") {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestFindingText_PutsTheStepsBeforeTheEvidence(t *testing.T) {
	const node = "ip-10-0-102-138.eu-central-1.compute.internal"
	command := "ip route replace" + strings.Repeat(" 'a  b'", 200)
	f := diagnose.Finding{
		Severity: causes.Critical, Title: "A route is missing", Detail: "Pods are cut off.", Since: epoch,
		Remediation: "Rendered from the steps.",
		Remedy: []causes.Step{{Action: causes.Fix, Place: causes.OnAllNodes,
			Instruction: causes.Instruction{Text: "Restore it.\u202e", Command: command, Ready: true}}},
		Evidence: []causes.Fact{{Node: node, Fact: "a"}, {Node: "other", Fact: "b"}, {Node: node, Fact: "c"}},
	}
	want := "critical: A route is missing (located, for 4s)\n    Pods are cut off.\n" +
		"    Fix on all nodes: Restore it.?\n        " + command + "\n\n"
	got := findingText(&f, epoch.Add(4*time.Second), fixesOnly)
	if !strings.HasPrefix(got, want) || strings.Count(got, node) != 1 || strings.Contains(got, f.Remediation) {
		t.Errorf("got\n%s", got)
	}
	f.ClosedAt = new(epoch.Add(time.Second))
	got = findingText(&f, epoch, fixesOnly)
	if strings.Contains(got, command) || !strings.Contains(got, "ended after 1s") {
		t.Errorf("closed:\n%s", got)
	}
}

func TestFindingText_PrintsTheChosenFirewall(t *testing.T) {
	var f diagnose.Finding
	for _, name := range []string{"flush", "ufw", "nftables"} {
		f.Remedy = append(f.Remedy, causes.Step{If: name, Instruction: causes.Instruction{Command: "fix-" + name},
			Keep: causes.Instruction{Command: "keep-" + name}})
	}
	commands := regexp.MustCompile(`(fix|keep|-)-\w+`)
	for _, c := range []struct {
		firewall string
		closed   *time.Time
		want     string
	}{
		{fixesOnly, nil, "fix-flush keep-flush fix-ufw fix-nftables --since --firewall"},
		{allFirewalls, nil, "fix-flush keep-flush fix-ufw keep-ufw fix-nftables keep-nftables"},
		{"ufw", new(epoch), "fix-flush keep-flush fix-ufw keep-ufw"},
	} {
		f.ClosedAt = c.closed
		if got := findingText(&f, epoch, c.firewall); strings.Join(commands.FindAllString(got, -1), " ") != c.want {
			t.Errorf("%q: want %s in\n%s", c.firewall, c.want, got)
		}
	}
}

func TestFindingText_GivesALongNameOnceOutsideCommands(t *testing.T) {
	for _, node := range []string{"ip-10-0-1-5.eu-west-1.compute.internal", "gke-prod-default-pool-1a2b3c4d-x9kz"} {
		f := diagnose.Finding{
			Title: node + " is slow", Detail: "At " + node, Location: diagnose.Location{Nodes: []string{node}},
			Remedy: []causes.Step{{Place: causes.OnNodes, Nodes: []string{node},
				Instruction: causes.Instruction{Command: "ping " + node}}},
			Evidence: []causes.Fact{{Node: node, Fact: "a"}},
		}
		got := findingText(&f, epoch, fixesOnly)
		if strings.Count(got, node) != 2 || !strings.Contains(got, "ping "+node) {
			t.Errorf("got\n%s", got)
		}
	}
}
