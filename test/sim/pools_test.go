package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
)

func onePool(int) string { return "workers" }

// removals are the ways in which a node is taken out.
var removals = map[string]func(o *onCall, node int){
	"tainted and switched off": func(o *onCall, node int) {
		o.Taint(node, true)
		o.Terminate(node, false)
	},
	"drained and switched off": func(o *onCall, node int) {
		o.Cordon(node, true)
		o.After(3*time.Second, func() { o.Terminate(node, false) })
	},
	"shut down": func(o *onCall, node int) {
		o.BeginShutdown(node)
		o.After(3*time.Second, func() { o.Terminate(node, true) })
	},
}

// joinBroken lets a node join after a delay that becomes Ready in spite of a fault.
func (o *onCall) joinBroken(delay time.Duration, fault func(int) Fault) (node int) {
	node = o.NewNode()
	o.broken = append(o.broken, o.name(node))
	o.After(delay, func() {
		o.Break(o.name(node), fault(node))
		o.Join(node, Startup{IsReadyEarly: true})
	})
	return node
}

func TestPools_BrokenGenerationsPageOnce(t *testing.T) {
	for name, test := range map[string]struct {
		life    time.Duration
		count   int
		pool    func(int) string
		removal string
		fault   func(int) Fault
	}{
		"5 minutes":            {5 * time.Minute, 1, onePool, "drained and switched off", PodNetworkDown},
		"5 minutes, no labels": {5 * time.Minute, 1, nil, "tainted and switched off", PodNetworkDown},
		"5 minutes, filtered":  {5 * time.Minute, 1, onePool, "tainted and switched off", CutNode},
		"15 minutes, 2 nodes":  {15 * time.Minute, 2, onePool, "tainted and switched off", PodNetworkDown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, PoolOf: test.pool})
			const generations = 3
			period := test.life + 2*time.Minute
			for generation := range time.Duration(generations) {
				for range test.count {
					joins := generation * period
					node := o.joinBroken(joins, test.fault)
					o.After(joins+test.life, func() { removals[test.removal](o, node) })
					o.After(joins+test.life+time.Minute, func() { o.DeleteNode(node) })
				}
			}
			o.wantFindingAfter(time.Minute)
			o.wantOneAlert(period - 90*time.Second)
			o.RestartServer() // between the first removal and its successor
			o.wantOneAlert(period - 3*time.Minute)
			o.RestartServer()
			o.wantOneAlert(period + 210*time.Second)
			o.Join(o.NewNode(), lateCNI)
			o.wantOneAlert(time.Minute)
			o.wantRepaired(time.Minute)
			o.wantVerdict(probe.OK)
		})
	}
}

func TestPools_AnnouncedStopOfABrokenNodePagesNobody(t *testing.T) {
	for name, remove := range removals {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, Limits: shortLimits})
			o.Break("fault", PodNetworkDown(1))
			o.wantNamed(promptly, 1)
			o.wantOneAlert(30 * time.Second)
			remove(o, 1)
			o.wantOneAlert(shortLimit - promptly)
			if o.found[0].Kind == causes.NodeDown {
				t.Errorf("within the limit: %s", o.found[0].Title)
			}
			o.pass(time.Minute)
			if !strings.Contains(fmt.Sprint(o.found), string(causes.NodeDown)) {
				t.Errorf("past the limit: %+v", o.found)
			}
		})
	}
}

func TestPools_RemovalWithoutASuccessorEndsAfterTheWait(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4, PoolOf: func(node int) string { return fmt.Sprint("pool", node/4) }})
	node := o.joinBroken(0, PodNetworkDown)
	o.wantFindingAfter(time.Minute)
	o.DeleteNode(node)
	o.Terminate(node, false)
	o.After(time.Minute, func() { o.Join(8, lateCNI) }) // of another pool
	o.wantOneAlert(5 * time.Minute)
	o.RestartServer()
	o.wantOneAlert(290 * time.Second)
	if f := o.found[0]; !strings.Contains(f.Title, "removal of "+o.name(node)) || f.LastObserved.IsZero() {
		t.Errorf("meanwhile: %s", f.Summary)
	}
	o.wantRepaired(20 * time.Second)
}

func TestPools_RemovalEndsWhatNoSuccessorWouldInherit(t *testing.T) {
	for name, test := range map[string]struct {
		pool  func(int) string
		cause func(*onCall)
	}{
		"a dead node": {onePool, func(o *onCall) { o.PowerOff(1, false) }},
		"no pools":    {nil, func(o *onCall) { o.Break("fault", PodNetworkDown(1)) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, PoolOf: test.pool})
			test.cause(o)
			o.wantNamed(promptly, 1)
			o.pass(30 * time.Second)
			o.DeleteNode(1)
			o.Terminate(1, false)
			o.wantRepaired(promptly)
		})
	}
}

func TestPools_SuccessorsInAnyOrderContinueTheIncident(t *testing.T) {
	const life = 6 * time.Minute // longer than the time in which any further node would join the incident
	remove := func(o *onCall, node int, after time.Duration) {
		o.After(after, func() { removals["tainted and switched off"](o, node) })
		o.After(after+time.Minute, func() { o.DeleteNode(node) })
	}
	for name, play := range map[string]func(*onCall){
		"under the same name": func(o *onCall) {
			node := o.joinBroken(0, PodNetworkDown)
			remove(o, node, life)
			o.After(life+2*time.Minute, func() { o.Join(node, Startup{IsReadyEarly: true}) })
		},
		"before the deletion": func(o *onCall) {
			remove(o, o.joinBroken(0, PodNetworkDown), life)
			o.joinBroken(life, PodNetworkDown)
		},
		"two nodes in turn": func(o *onCall) {
			remove(o, o.joinBroken(0, PodNetworkDown), life)
			remove(o, o.joinBroken(0, PodNetworkDown), life+3*time.Minute)
			o.joinBroken(life+2*time.Minute, PodNetworkDown)
			o.joinBroken(life+5*time.Minute, PodNetworkDown)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, PoolOf: onePool})
			play(o)
			o.wantFindingAfter(time.Minute)
			o.wantOneAlert(2 * life)
			if f := o.found[0]; !f.LastObserved.IsZero() {
				t.Errorf("the successor's fault is not observed: %s", f.Summary)
			}
		})
	}
}
