package sim_test

import (
	"testing"
	"time"

	"netchecker/probe"
	. "netchecker/test/sim"
)

// newcomer is a node that joins after a delay.
type newcomer struct {
	delay time.Duration
	// life is how long it stays; 0 for good.
	life time.Duration
	how  Startup
	// isUnavailable makes it Ready with the condition NetworkUnavailable.
	isUnavailable bool
}

// schedule creates the newcomers in order, which decides their zones, and returns their names.
func (o *onCall) schedule(newcomers ...newcomer) (names []string) {
	for _, n := range newcomers {
		node := o.NewNode()
		names = append(names, o.name(node))
		o.After(n.delay, func() { o.Join(node, n.how) })
		if n.isUnavailable {
			o.After(n.delay+5*time.Second, func() { o.MarkNetworkUnavailable(node) })
		}
		if n.life == 0 {
			continue
		}
		o.After(n.delay+n.life, func() {
			o.Taint(node, true)
			o.Terminate(node, false)
		})
		o.After(n.delay+n.life+20*time.Second, func() { o.DeleteNode(node) })
	}
	return names
}

func (o *onCall) wantFindingAfter(d time.Duration) {
	o.t.Helper()
	if o.pass(d); len(o.found) == 0 {
		o.t.Fatalf("no finding after %v", o.Now())
	}
}

func TestSuccessors_AWorkingNodeBetweenThemRenewsNothing(t *testing.T) {
	const life, gap = 2 * time.Minute, 80 * time.Second
	for name, healthyJoins := range map[string]time.Duration{
		"beside the first node":    30 * time.Second,
		"before the first removal": life - 5*time.Second,
		"after the first removal":  life + 10*time.Second,
		"beside the second node":   life + gap,
		"during the alert":         2*life + gap + 10*time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 3})
			for generation := range time.Duration(3) {
				o.broken = append(o.broken, o.schedule(newcomer{generation * (life + gap), life, withoutCNI, true})...)
			}
			o.schedule(newcomer{delay: healthyJoins, how: lateCNI})
			o.pass(life + time.Minute)
			o.RestartServer()
			o.wantFindingAfter(90 * time.Second)
			o.wantOneAlert(5 * time.Minute)
		})
	}
}

func TestSuccessors_ReclaimedNodesPageNobody(t *testing.T) {
	const second = time.Second
	slow := Startup{PodNetworkAfter: 130 * second}
	for name, test := range map[string]struct {
		zones     int
		newcomers []newcomer
	}{
		"one after the other": {1, []newcomer{
			{0, 25 * second, lateRoutes, false}, {60 * second, 0, lateRoutes, false},
			{130 * second, 25 * second, lateRoutes, false}, {180 * second, 0, lateRoutes, false},
		}},
		"a slow node after the replacement": {1, []newcomer{
			{0, 180 * second, withoutCNI, true}, {180 * second, 0, lateCNI, false}, {310 * second, 0, slow, true},
		}},
		"the replacement comes first": {1, []newcomer{
			{0, 150 * second, withoutCNI, true}, {60 * second, 0, lateCNI, false},
			{280 * second, 0, Startup{PodNetworkAfter: 200 * second}, true},
		}},
		"the replacement is in another zone": {2, []newcomer{
			{0, 70 * second, slow, true}, {120 * second, 0, lateCNI, false}, {300 * second, 0, slow, true},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, Zones: test.zones})
			o.schedule(test.newcomers...)
			o.pass(510 * second)
			o.wantVerdict(probe.OK)
		})
	}
}

func TestSuccessors_ABootAfterANightIsNone(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 4, Zones: 1})
	o.schedule(newcomer{0, 200 * time.Second, withoutCNI, true})
	o.pass(4 * time.Minute)
	o.sleep(20 * time.Minute)
	o.broken = []string{} // no finding may open, but the imitated rules know nothing of a wake-up
	for node := range 4 {
		o.Boot(node, Startup{PodNetworkAfter: 190 * time.Second})
	}
	o.pass(4 * time.Minute)
	if len(o.found) > 0 || o.samples[probe.Failing] > 0 {
		t.Errorf("verdicts %v, found %+v", o.samples, o.found)
	}
}

func TestSuccessors_AnotherZoneEndsNoAlert(t *testing.T) {
	t.Parallel()
	o := living(t, Config{Nodes: 2, Zones: 2})
	for generation := range time.Duration(3) {
		delay := generation * 200 * time.Second
		o.broken = append(o.broken, o.schedule(newcomer{delay, 150 * time.Second, withoutCNI, true})...)
		o.schedule(newcomer{delay: delay + 170*time.Second, how: lateCNI})
	}
	o.wantFindingAfter(270 * time.Second)
	o.wantOneAlert(8 * time.Minute)
}

func TestSuccessors_InheritFromANodeThatEndsUnannounced(t *testing.T) {
	for name, remove := range map[string]func(*onCall){
		"it is off before it is deleted": func(o *onCall) {
			o.Terminate(1, false)
			o.After(30*time.Second, func() { o.DeleteNode(1) })
		},
		"it is deleted while the server is down": func(o *onCall) {
			o.StopServer(15*time.Second, func() {
				o.Terminate(1, false)
				o.DeleteNode(1)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := living(t, Config{Nodes: 4, Zones: 1})
			o.drain(true)
			o.pass(time.Minute)
			o.Boot(1, withoutCNI)
			o.MarkNetworkUnavailable(1)
			o.pass(3 * time.Minute)
			o.broken = o.schedule(newcomer{delay: time.Minute, how: withoutCNI})
			remove(o)
			o.wantFindingAfter(110 * time.Second)
		})
	}
}
