package sim_test

import (
	"testing"
	"time"

	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/long"
)

func TestMarks_ShowWhereLightLossIs(t *testing.T) {
	long.Only(t)
	isRack := func(end mesh.Key) bool { return end.Node == "node01" || end.Node == "node04" || end.Node == "node07" }
	isIntoRack := func(p *Packet) bool { return p.To().Node%3 == 1 }
	isToPod := func(p *Packet) bool { return p.To().Network == mesh.Pod }
	for _, tt := range []struct {
		name     string
		config   Config
		fault    Fault
		isMarked func(p *mesh.Path) bool
	}{
		{"to_node", Config{Nodes: 6}, lossTo(2, 0.03),
			func(p *mesh.Path) bool { return p.Destination.Node == "node02" }},
		{"from_node", Config{Nodes: 6}, evenly(0.03, OutboundDropped(2)),
			func(p *mesh.Path) bool { return p.Source.Node == "node02" }},
		{"to_pod", Config{Nodes: 6}, only(isToPod, lossTo(2, 0.03)),
			func(p *mesh.Path) bool { return p.Destination == mesh.Key{Node: "node02", Network: mesh.Pod} }},
		{"one_family", Config{Nodes: 6, Dual: true}, evenly(0.03, FamilyCut(2, mesh.IPv6)),
			func(p *mesh.Path) bool { return p.Destination.Node == "node02" && p.Family == mesh.IPv6 }},
		{"pair", Config{Nodes: 6}, evenly(0.05, OneWayCut(4, 2)),
			func(p *mesh.Path) bool { return p.Source.Node == "node04" && p.Destination.Node == "node02" }},
		{"rack", Config{Nodes: 9}, evenly(0.02, uplinkOfRack1),
			func(p *mesh.Path) bool { return isRack(p.Source) != isRack(p.Destination) }},
		{"into_rack", Config{Nodes: 9}, only(isIntoRack, evenly(0.02, uplinkOfRack1)),
			func(p *mesh.Path) bool { return !isRack(p.Source) && isRack(p.Destination) }},
		{"outage_marks_no_ok_path", Config{Nodes: 6}, PodNetworkDown(2), func(*mesh.Path) bool { return false }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			d := overBackground(t, tt.config, 0.0001)
			d.Break("fault", tt.fault)
			var found []diagnose.Finding
			for d.Now() < 3*time.Minute {
				found = d.open()
			}
			view := d.View()
			if v := verdict.Of(view, found); len(found) != 1 || v.Reason != verdict.ByFinding {
				t.Fatalf("%d findings, verdict %+v", len(found), v)
			}
			marks, marked := verdict.MarksOf(view, found), 0
			for p := range view.Paths(mesh.Filter{}) {
				want := p.State != probe.OK || p.Source.Node != p.Destination.Node && tt.isMarked(&p)
				if got := len(marks.Faults(&p)) > 0; got != want {
					t.Fatalf("%v -> %v is %v, marked: %v\n%s\n%+v", p.Source, p.Destination, p.State, got,
						found[0].Summary, marks)
				}
				if want {
					marked++
				}
			}
			if found[0].Explains != marked {
				t.Errorf("the finding explains %d paths, and marks %d", found[0].Explains, marked)
			}
		})
	}
}
