//go:build lab

package e2e

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/fakekube"
)

// alertLimit is how long an outage may last without an alert.
const alertLimit = 5 * time.Minute

// A reboot daemon takes a node every minute, and does not notice that their CNI crashes.
func TestOutage_NodesThatReturnWithoutANetworkAlert(t *testing.T) {
	t.Parallel()
	o := startOutageLab(t, 8, nil)
	var broken []string
	var returns []time.Time
	for node := 4; node <= 8; node++ {
		m := o.machines[node]
		o.kube.SetCordoned(m.Name, true)
		o.watchFor(drainTime)
		m.powerOff(t)
		o.watchFor(20 * time.Second)

		o.kube.MarkRebooted(m.Name)
		o.kube.MarkNetworkUnavailable(m.Name)
		o.kube.LoseSandbox(m.podName(mesh.Pod))
		m.bootWithoutCNI(t)
		o.kube.MarkReady(m.Name)
		o.kube.SetCordoned(m.Name, false)
		o.logf("%s is back without a pod network", m.Name)
		broken = append(broken, m.Name)
		returns = append(returns, time.Now())
		o.watchFor(35 * time.Second)
	}
	first := o.watchUntil("a critical alert", returns[0], alertLimit, snapshot.hasCriticalAlert)
	o.watchFor(time.Until(first.at.Add(30 * time.Second)))
	o.wantAlways("a verdict other than ok", first.at, snapshot.isNotOK)
	o.wantAlways("a critical alert", first.at, snapshot.hasCriticalAlert)
	o.wantAlways("no healthy node named", o.began, blamesOnly(broken))
}

// A health check replaces each new node after a minute, so that none reaches the join limit by itself.
func TestOutage_APoolThatNeverBecomesReadyAlertsOnce(t *testing.T) {
	t.Parallel()
	const joinLimit = 90 * time.Second
	pool := map[string]string{"karpenter.sh/nodepool": "new"}
	o := startOutageLab(t, 9, []string{"-node-join-limit=" + joinLimit.String()}, 5, 6, 7, 8, 9)
	oldNodes := o.joined()
	began := time.Now()
	var broken []string
	for node := 5; node <= 8; node++ {
		m := o.machines[node]
		m.Labels = pool
		o.kube.RegisterNode(m.Machine)
		m.createPods()
		m.bootWithoutCNI(t)
		broken = append(broken, m.Name)
		o.watchFor(40 * time.Second)

		o.kube.TaintForDeletion(m.Name)
		o.watchFor(drainTime)
		m.powerOff(t)
		o.watchFor(10 * time.Second)
		o.kube.DeleteNode(m.Name)
		m.deletePods()
		o.watchFor(5 * time.Second)
	}
	first := o.watchUntil("an alert", began, joinLimit+time.Minute, snapshot.hasAlert)
	if after := first.at.Sub(began); after < joinLimit {
		t.Errorf("an alert after %v, want none within the join limit", after)
	}
	o.wantAlways("an alert", first.at, snapshot.hasAlert)
	o.wantAlways("a verdict other than ok", first.at, snapshot.isNotOK)
	o.wantAlways("no healthy node named", o.began, blamesOnly(broken))

	working := o.machines[9]
	working.Labels = pool
	working.join(t, promptCNI)
	o.watchUntilHealthy(oldNodes + 1)
	o.wantOnlyAlert(first.firing[0])
}

func TestOutage_APowerLossOfMostNodesNamesThese(t *testing.T) {
	t.Parallel()
	o := startOutageLab(t, 8, nil)
	began := time.Now()
	var dead []string
	for node := 4; node <= 8; node++ {
		o.machines[node].powerOff(t)
		dead = append(dead, o.machines[node].Name)
	}
	o.watchFor(fakekube.MonitorGrace)
	for _, node := range dead {
		o.kube.MarkUnreachable(node)
	}
	first := o.watchUntil("a critical alert", began, patience, snapshot.hasCriticalAlert)
	settled := time.Now()
	o.watchFor(30 * time.Second)
	o.wantAlways("a verdict other than ok", first.at, snapshot.isNotOK)
	o.wantAlways("no survivor named", began, blamesOnly(dead))
	o.wantAlways("one critical alert about all dead nodes", settled, func(s snapshot) bool {
		return len(s.firing) == 1 && s.hasCriticalAlert() && slices.Equal(s.alertedNodes(), dead)
	})
}

func TestOutage_AClusterThatWakesUpIsQuiet(t *testing.T) {
	t.Parallel()
	o := startOutageLab(t, 8, nil)
	o.c.KillServer()
	for _, m := range o.machines {
		m.powerOff(t)
		o.kube.MarkUnreachableSince(m.Name, time.Now().Add(-10*time.Hour))
	}
	o.kube.ClearCheckpoint() // its date would show that a server ran a moment ago

	o.machines[1].reboot(t)
	must(t, o.c.StartServer())
	began := time.Now()
	o.logf("the server starts")
	o.startPrometheus()
	for node := 2; node <= 8; node++ {
		boots := began.Add(time.Duration(node-1) * 12 * time.Second)
		o.watchFor(time.Until(boots))
		o.machines[node].reboot(t)
	}
	o.watchUntilHealthy(8)
	o.watchFor(30 * time.Second)
	o.wantAlways("no finding and no alert", began, snapshot.isQuiet)
}

func TestOutage_DNSThatComesAndGoesAlertsOnce(t *testing.T) {
	t.Parallel()
	o := startOutageLab(t, 8, nil)
	began := time.Now()
	for time.Since(began) < alertLimit+20*time.Second {
		heal := blockDNS(t, o.c.Lab)
		o.watchFor(5 * time.Second)
		heal()
		o.watchFor(15 * time.Second)
	}
	o.wantAlways("a verdict other than ok", began.Add(time.Minute), snapshot.isNotOK)
	first := o.watchUntil("an alert", began, alertLimit, snapshot.hasAlert)
	o.wantAlways("an alert", first.at, snapshot.hasAlert)
	o.wantOnlyAlert(first.firing[0])
}
