package sim_test

import (
	"slices"
	"testing"
	"time"

	. "netchecker/test/sim"
)

func TestLatency_StaysAcceptedWhenAgentsRestart(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 4, Zones: 1})
	a.staysGreen(time.Minute, 0)
	a.Break("slow", slowerBy(20*time.Millisecond, CutNode(2))(a.Cluster))
	a.acceptAsPrinted()
	for _, agent := range slices.Clone(a.Agents()) {
		a.Replace(agent)
	}
	a.staysGreen(90*time.Second, 1)
	a.Break("worse", slowerBy(150*time.Millisecond, CutNode(2))(a.Cluster))
	if v, isFault := a.settles(false, 5*time.Second); !isFault {
		t.Errorf("with a far longer delay: %+v", v)
	}
}

func TestLatency_CanBeAcceptedAfterAgentsRestart(t *testing.T) {
	a := newAccepting(t, Config{Nodes: 6, Zones: 3})
	a.staysGreen(time.Minute, 0)
	a.Break("slow", slowerBy(20*time.Millisecond, ZoneSplit(1))(a.Cluster))
	for _, agent := range slices.Clone(a.Agents()) {
		a.Replace(agent)
	}
	a.acceptAsPrinted()
	a.staysGreen(30*time.Second, 1)
	a.Heal("slow")
	a.staysGreen(time.Minute, 0)
}
