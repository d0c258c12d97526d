package main

import (
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Without warnings, the engines would come across the nodes within a turn, 17 s here, and the load test would blame the
// server for that time. The clock is the engines' own.
func TestScoutsWarnAllEnginesOfACut(t *testing.T) {
	members, err := newMembers()
	if err != nil {
		t.Fatal(err)
	}
	defer members.close()
	c, nodes := newCrowd("", members, &config{}, &figures{}), groupNodes(2000)
	var last *squad
	for network := range mesh.Network(mesh.Networks) {
		for _, group := range nodes {
			if last, err = c.newSquad(network, group); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.squads = []*squad{last}
	if err := c.startScouts(); err != nil {
		t.Fatal(err)
	}
	pass := func(d time.Duration) {
		for range d / probe.Tick {
			c.tick()
		}
	}
	pass(20 * time.Second)
	c.cutOff(nodes[0])
	pass(6 * time.Second)
	failing := 0
	for _, path := range last.engine.Snapshot(nil) {
		if path.Probes[probe.UDP].State == probe.Failing {
			failing++
		}
	}
	if want := mesh.Networks * len(nodes[0]); failing != want {
		t.Errorf("%d paths fail, want %d", failing, want)
	}
}
