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

// sleep turns the first four machines and the server off for a time.
func (o *onCall) sleep(d time.Duration) {
	o.StopServer(0, func() {
		for node := range 4 {
			o.PowerOff(node, false)
		}
		o.Run(time.Minute)
		o.Skip(d)
	})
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
	o.sleep(10 * time.Hour)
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

func TestExcuses_ARebootLoopDoesNotGetTheWholeMaintenance(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4})
	o.drain(true)
	o.pass(time.Minute)
	for boot := range time.Duration(4) {
		o.After(boot*3*time.Minute, func() { o.Boot(1, withoutCNI) })
		o.After(boot*3*time.Minute+30*time.Second, func() { o.PowerOff(1, false) })
	}
	o.pass(4 * time.Minute) // the second boot may be part of an update
	o.RestartServer()
	o.wantNamed(3*time.Minute, 1)
}

func TestExcuses_ARestartDuringAWakeUpIsNotOK(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4})
	o.sleep(10 * time.Hour)
	for node := range 3 {
		o.Boot(node, lateCNI)
	}
	o.After(200*time.Second, func() { o.Boot(3, withoutCNI) })
	o.pass(230 * time.Second)
	o.RestartServer()
	o.wantNamed(4*time.Minute, 3)
	if o.samples[probe.OK] > 0 {
		t.Errorf("verdicts %v", o.samples)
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
