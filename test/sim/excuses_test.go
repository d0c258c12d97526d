package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
)

var withoutCNI = Startup{PodNetworkAfter: 24 * time.Hour}

// wantOneAlert lets time pass, in which the first open finding must stay the only one and keep its labels.
func (o *onCall) wantOneAlert(d time.Duration) {
	o.t.Helper()
	alert := func() string { return fmt.Sprint(o.found[0].ID, o.found[0].AlertLabels()) }
	first := alert()
	for range d / time.Second {
		if o.pass(time.Second); len(o.found) != 1 || alert() != first || o.found[0].Severity != causes.Critical {
			o.t.Fatalf("after %v, want only %s: %+v", o.Now(), first, o.found)
		}
	}
}

func TestExcuses_ABootedNodeGetsMinutesForItsNetwork(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4})
	reboots(true, time.Minute, withoutCNI)(o)
	o.MarkNetworkUnavailable(1)
	o.pass(3 * time.Minute)
	o.wantNamed(time.Minute, 1)
	o.RestartServer()
	o.wantOneAlert(15 * time.Minute)
	reboot := func() { o.Boot(1, lateCNI) }
	o.PowerOff(1, false)
	o.After(time.Minute, reboot)
	o.wantOneAlert(time.Minute)
	o.wantRepaired(time.Minute)
}

func TestExcuses_ReplacementsShareOneLimitAndOneAlert(t *testing.T) {
	for _, life := range []time.Duration{5 * time.Minute, 15 * time.Minute} {
		t.Run(life.String(), func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 3})
			for generation := range 3 {
				node, joins := o.NewNode(), time.Duration(generation)*(life+time.Minute)
				o.broken = append(o.broken, o.name(node))
				o.After(joins, func() { o.Join(node, withoutCNI) })
				o.After(joins+life, func() {
					o.Taint(node, true)
					o.Terminate(node, false)
				})
				o.After(joins+life+30*time.Second, func() { o.DeleteNode(node) })
			}
			o.pass(345 * time.Second)
			o.RestartServer()
			if o.pass(260 * time.Second); len(o.found) == 0 {
				t.Fatal("no finding ten minutes after the first node")
			}
			o.wantOneAlert(3*life - 5*time.Minute)
			node := o.NewNode()
			o.broken = append(o.broken, o.name(node))
			o.Join(node, lateCNI)
			o.wantOneAlert(30 * time.Second)
			o.wantRepaired(time.Minute)
		})
	}
}

func TestExcuses_AWorkingNodeBetweenReplacementsRenewsNothing(t *testing.T) {
	const life, gap = 2 * time.Minute, 80 * time.Second
	for name, healthyJoins := range map[string]time.Duration{
		"before the first removal": life - 5*time.Second,
		"after the first removal":  life + 10*time.Second,
		"beside the second node":   life + gap,
		"during the alert":         2*life + gap + 10*time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 3})
			for generation := range 3 {
				node, joins := o.NewNode(), time.Duration(generation)*(life+gap)
				o.broken = append(o.broken, o.name(node))
				o.After(joins, func() { o.Join(node, withoutCNI) })
				o.After(joins+5*time.Second, func() { o.MarkNetworkUnavailable(node) })
				o.After(joins+life, func() {
					o.Taint(node, true)
					o.Terminate(node, false)
				})
				o.After(joins+life+20*time.Second, func() { o.DeleteNode(node) })
			}
			healthy := o.NewNode()
			o.After(healthyJoins, func() { o.Join(healthy, lateCNI) })
			o.pass(life + time.Minute)
			o.RestartServer()
			o.pass(90 * time.Second)
			if len(o.found) == 0 {
				t.Fatal("no finding 270 s after the first node")
			}
			o.wantOneAlert(5 * time.Minute)
		})
	}
}

func TestExcuses_AWorkingSuccessorGivesLaterNodesTheirFullTime(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 3})
	failed, successor, slow := o.NewNode(), o.NewNode(), o.NewNode()
	o.Join(failed, withoutCNI)
	o.MarkNetworkUnavailable(failed)
	o.pass(3 * time.Minute)
	o.Terminate(failed, false)
	o.DeleteNode(failed)
	o.Join(successor, lateCNI)
	o.pass(130 * time.Second)
	o.Join(slow, Startup{PodNetworkAfter: 3 * time.Minute})
	o.MarkNetworkUnavailable(slow)
	o.pass(170 * time.Second)
	o.wantVerdict(probe.OK)
}

func TestExcuses_MostOfAZoneInMaintenanceIsNotOK(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 9})
	zone := []int{1, 4, 7}
	for _, node := range zone {
		o.Cordon(node, true)
		o.After(3*time.Second, func() { o.PowerOff(node, true) })
	}
	o.pass(40 * time.Second)
	o.wantVerdict(probe.Unknown)
	o.pass(4 * time.Minute)
	o.wantNamed(time.Minute, zone...)
	o.wantOneAlert(time.Minute)
	o.Boot(1, lateCNI)
	o.wantRepaired(time.Minute)
	o.wantVerdict(probe.OK)
}

func TestExcuses_OnlyAnAnnouncedStopHasNoLimit(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 5, Limits: shortLimits})
	for node := range 3 {
		o.Taint(node, true)
		o.After(3*time.Second, func() { o.PowerOff(node, false) })
		o.After(time.Minute, func() { o.MarkPoweredOff(node, true) })
		o.After(70*time.Second, func() { o.Taint(node, false) })
	}
	o.pass(2 * shortLimit)
	o.RestartServer()
	o.pass(time.Minute)
	o.wantPhase(1, mesh.PhaseStopped)
	o.wantVerdict(probe.OK)
	o.Boot(1, lateCNI)
	o.MarkPoweredOff(1, false)
	o.pass(time.Minute)
	o.wantPhase(1, mesh.PhaseServing)
	o.PowerOff(1, false)
	o.wantNamed(promptly, 1)
	o.MarkPoweredOff(1, true)
	o.wantOneAlert(2 * time.Minute)
}

func TestExcuses_RestartsDoNotProlongAWakeUp(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4})
	o.StopServer(0, func() {
		for node := range 4 {
			o.PowerOff(node, false)
		}
		o.Run(time.Minute)
		o.Skip(10 * time.Hour)
	})
	for node := range 3 {
		o.Boot(node, lateCNI)
	}
	for range 3 {
		o.pass(75 * time.Second)
		o.RestartServer()
	}
	o.wantNamed(30*time.Second, 3)
	if o.samples[probe.OK] > 0 || !slices.Equal(o.found[0].Location.Nodes, []string{o.name(3)}) {
		t.Errorf("verdicts %v, found %+v", o.samples, o.found)
	}
}

func TestExcuses_NeitherARebootNorARemovalRenewsTheTime(t *testing.T) {
	for name, next := range map[string]int{"the same node": 1, "the next node": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4})
			o.drain(true)
			o.pass(time.Minute)
			o.Boot(1, withoutCNI)
			o.Cordon(next, true)
			o.pass(3 * time.Minute)
			if next != 1 {
				o.Terminate(1, false)
				o.DeleteNode(1)
			}
			o.PowerOff(next, true)
			o.pass(time.Minute)
			o.Boot(next, withoutCNI)
			o.wantNamed(time.Minute+promptly, next)
		})
	}
}

func TestExcuses_AStoppedMachineNeedsItsCordon(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4})
	o.drain(true)
	o.MarkPoweredOff(1, true)
	o.pass(time.Minute)
	o.wantPhase(1, mesh.PhaseStopped)
	o.Cordon(1, false)
	o.wantNamed(2*promptly, 1)
}
