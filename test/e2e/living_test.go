//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/fakekube"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

const (
	// maintenanceLimit leaves a node that is off for fakekube.MonitorGrace the time to return.
	maintenanceLimit = 90 * time.Second
	// drainTime passes between a cordon or taint and the node's end.
	drainTime = 5 * time.Second
)

// livingLab is a lab whose server follows Kubernetes.
type livingLab struct {
	*timeline
	kube     *fakekube.Server
	machines map[int]*machine
}

// scenario is what happens to one machine.
type scenario func(*testing.T, *machine)

// delayed keeps a scenario from being a batch with another one.
func delayed(play scenario) scenario {
	return func(t *testing.T, m *machine) {
		time.Sleep(2 * drainTime)
		play(t, m)
	}
}

// TestLivingNodes runs alone, since it allows not one bad reading. Nodes 1 to 3 have the server, DNS and the seeds of
// gossip. Each stage can also run by itself.
func TestLivingNodes(t *testing.T) {
	const lateNode, filteredNode, lastNode = 12, 11, 4
	args := []string{"-node-maintenance-limit=" + maintenanceLimit.String()}
	l := startLiving(t, lab.Config{Nodes: 12, Zones: 3}, args, lateNode, filteredNode, lastNode)
	w := newWitness(t, "false finding or bad path", l.look)
	defer w.close()
	l.awaitHealthy(t, l.joined())
	t.Run("single", func(t *testing.T) {
		l.play(t, w, map[int]scenario{
			lateNode: l.joinBeforeCNI,
			7:        l.replace(withGoodbye),
			8:        delayed(l.reboot(withGoodbye)),
			9:        l.reboot(withoutGoodbye),
			10:       delayed(l.replace(withoutGoodbye)),
		})
	})
	t.Run("batches", func(t *testing.T) {
		reset, vanish := l.reboot(withoutGoodbye), l.replace(withoutGoodbye)
		l.play(t, w, map[int]scenario{5: reset, 6: reset, 8: vanish, 9: vanish, 10: vanish})
	})
	t.Run("broken", func(t *testing.T) {
		l.play(t, w, map[int]scenario{9: l.stayAway, filteredNode: l.joinFiltered})
	})
	t.Run("lossy", func(t *testing.T) {
		defer w.nothing(t)
		l.joinBesideLossyRack(t, l.machines[lastNode])
	})
}

// startLiving starts a cluster on all machines but the spare ones.
func startLiving(t *testing.T, cfg lab.Config, serverArgs []string, spare ...int) *livingLab {
	network, logs := startLab(t, cfg)
	listener, err := network.Listen(network.ServerPod().Namespace, "tcp", "127.0.0.1:0")
	must(t, err)
	kube, err := fakekube.Start(listener, logs)
	must(t, err)
	t.Cleanup(kube.Close)
	for i := 1; i <= network.Nodes(); i++ {
		if !slices.Contains(spare, i) {
			kube.AddOldNode(registrationOf(network, i))
		}
	}
	c := launch(t, network, logs, cluster.Config{Secret: "a secret of the laboratory", WithoutAgents: true,
		ServerArgs: append([]string{"-kubeconfig=" + kube.Kubeconfig}, serverArgs...)})
	l := &livingLab{timeline: newTimeline(t, c), kube: kube, machines: map[int]*machine{}}
	for i := 1; i <= network.Nodes(); i++ {
		m := &machine{Machine: registrationOf(network, i), c: c, kube: kube, number: i}
		l.machines[i] = m
		if !slices.Contains(spare, i) {
			l.allow(m.Name, allowBadPaths) // all programs start at once
			m.createPods()
			m.startAgent(t, mesh.Host)
			m.startAgent(t, mesh.Pod)
		}
	}
	return l
}

func (l *livingLab) joined() (nodes int) {
	for _, m := range l.machines {
		if m.generation > 0 {
			nodes++
		}
	}
	return nodes
}

// play runs the scenarios of some nodes at once, and waits until the cluster is healthy.
func (l *livingLab) play(t *testing.T, w *witness, scenarios map[int]scenario) {
	defer w.nothing(t)
	var all sync.WaitGroup
	for node, play := range scenarios {
		m := l.machines[node]
		all.Go(func() { t.Run(m.Name, func(t *testing.T) { play(t, m) }) })
	}
	all.Wait()
	l.awaitHealthy(t, l.joined())
	time.Sleep(afterwards)
}

func (l *livingLab) joinBeforeCNI(t *testing.T, m *machine) {
	m.join(t, func() {
		l.awaitPhase(t, m.Name, "joining")
		l.holdPhase(t, m.Name, "joining", 40*time.Second)
		l.logf("%s gets its CNI", m.Name)
	})
	l.awaitPhase(t, m.Name, "serving")
}

const withGoodbye, withoutGoodbye = true, false

// switchOff ends a node that was just cordoned or tainted. It returns when Kubernetes has noticed.
func (l *livingLab) switchOff(t *testing.T, m *machine, saysGoodbye bool, phase string) {
	l.holdPhase(t, m.Name, "serving", drainTime)
	if saysGoodbye {
		m.stopAgents(t)
	} else {
		l.allow(m.Name, allowBadPaths) // they begin the absence
	}
	l.logf("%s is switched off, with a goodbye: %v", m.Name, saysGoodbye)
	m.powerOff(t)
	off := time.Now()
	l.awaitPhase(t, m.Name, phase)
	l.allow(m.Name, allowNothing)
	l.await(t, "the verdict is ok without "+m.Name, func(r reading) bool { return r.Verdict == "ok" })
	l.holdPhase(t, m.Name, phase, fakekube.MonitorGrace-time.Since(off))
	l.kube.MarkUnreachable(m.Name)
	l.holdPhase(t, m.Name, phase, afterwards)
}

// reboot does what kured does.
func (l *livingLab) reboot(saysGoodbye bool) scenario {
	return func(t *testing.T, m *machine) {
		l.kube.SetCordoned(m.Name, true)
		l.switchOff(t, m, saysGoodbye, "maintenance")
		l.bringBack(t, m)
	}
}

func (l *livingLab) bringBack(t *testing.T, m *machine) {
	l.logf("%s boots", m.Name)
	m.reboot(t)
	l.awaitPhase(t, m.Name, "serving")
	l.kube.SetCordoned(m.Name, false)
}

// replace scales a node down, and adds a new one with its name and addresses.
func (l *livingLab) replace(saysGoodbye bool) scenario {
	return func(t *testing.T, m *machine) {
		l.kube.TaintForDeletion(m.Name)
		l.switchOff(t, m, saysGoodbye, "leaving")
		l.kube.DeleteNode(m.Name)
		l.await(t, m.Name+" is gone", func(r reading) bool { // it is listed only while its agents are in the roster
			return r.phaseOf(m.Name) == "gone" || r.phaseOf(m.Name) == unlisted
		})
		time.Sleep(afterwards)
		m.deletePods()
		l.awaitPhase(t, m.Name, unlisted)
		m.join(t, promptCNI)
		l.awaitPhase(t, m.Name, "serving")
	}
}

// stayAway keeps a drained node off until it is reported.
func (l *livingLab) stayAway(t *testing.T, m *machine) {
	l.kube.SetCordoned(m.Name, true)
	beforeLimit := time.Now().Add(maintenanceLimit) // by drainTime
	l.switchOff(t, m, withoutGoodbye, "maintenance")
	l.holdPhase(t, m.Name, "maintenance", time.Until(beforeLimit))
	l.allow(m.Name, allowFindings)
	l.awaitPhase(t, m.Name, "serving")
	l.awaitCritical(t, m.Name)
	l.bringBack(t, m)
}

// joinFiltered adds a node that lacks the cluster's security group. The target for its finding is 60 s.
func (l *livingLab) joinFiltered(t *testing.T, m *machine) {
	for other := range l.machines {
		if other != m.number {
			heal, err := l.c.Lab.Inject(t.Context(), "sg-pair", m.number, other)
			must(t, err)
			t.Cleanup(func() { must(t, heal()) })
		}
	}
	l.allow(m.Name, allowFindings)
	m.join(t, promptCNI)
	l.awaitCritical(t, m.Name)
	time.Sleep(afterwards)
}

// joinBesideLossyRack adds a healthy node while another rack loses packets, which it does not repair.
func (l *livingLab) joinBesideLossyRack(t *testing.T, m *machine) {
	loss := lab.Gray{Sort: lab.PacketLoss, Rack: 2, Direction: lab.BothWays, Share: 0.02}
	var rack []string
	for _, node := range loss.Nodes(l.c.Lab) {
		rack = append(rack, lab.NodeName(node))
		l.allow(lab.NodeName(node), allowFindings)
	}
	_, err := loss.Inject(t.Context(), l.c.Lab)
	must(t, err)
	isNamed := func(r reading) bool { return len(r.findings) == 1 && slices.Equal(r.findings[0].Location.Nodes, rack) }
	l.await(t, fmt.Sprint("one finding has ", rack), isNamed)
	m.join(t, promptCNI)
	l.awaitPhase(t, m.Name, "serving")
	l.holdPhase(t, m.Name, "serving", 30*time.Second)
	if r := l.latest(); !isNamed(r) {
		t.Errorf("the findings are %+v, want one at %v", r.findings, rack)
	}
}
