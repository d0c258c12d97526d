package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

// excuse makes some nodes the only absent ones.
func (w *world) excuse(phase mesh.Phase, nodes ...int) {
	absent := map[string]mesh.Absence{}
	for _, n := range nodes {
		absent[w.names[n]] = mesh.Absence{Phase: phase, Since: w.now}
	}
	w.matrix.SetAbsences(mesh.Absences{Nodes: absent}, w.now)
}

func (w *world) endAbsences() { w.matrix.SetAbsences(mesh.Absences{}, w.now) }

// poweredOff is the fault of nodes that neither answer nor report.
func poweredOff(nodes ...int) fault {
	isOff := func(at place) bool { return slices.Contains(nodes, at.node) }
	return fault{silent: isOff, path: func(from, to place) (effect, bool) {
		return dies(true, true), isOff(from) || isOff(to)
	}}
}

// timesOut makes the services at some addresses fail from now on.
func (w *world) timesOut(addresses ...string) fault {
	began := w.now
	return fault{service: func(_ place, s *probe.Service) {
		if slices.Contains(addresses, s.Address) {
			fails(s, probe.CodeTimeout, "no answer in time")
			s.Age = w.now.Sub(began)
		}
	}}
}

func TestAbsence_CausesNoFindingAtNeighbours(t *testing.T) {
	for phase := mesh.PhaseJoining; phase <= mesh.PhaseGone; phase++ {
		w := newWorld(t, 5, nil)
		w.services, w.nodePort, w.facts = true, testNodePort, map[string]NodeFacts{"node3": {}}
		w.start().run(time.Minute)
		w.excuse(phase, 2)
		began, port := w.now, w.timesOut(nodePortAt(2, false))
		w.inject(poweredOff(2), port)
		w.unstarted = []mesh.UnstartedPod{{Key: mesh.Key{Node: "node3"}, Name: "agent", Since: epoch}}
		w.checks = func(at place) []probe.Service {
			if at != (place{1, mesh.Pod}) {
				return nil
			}
			return []probe.Service{{Name: probe.CheckHeldNext, Address: podAddr(2).String() + ":8095",
				State: probe.Failing, Code: probe.CodeReset, Detail: "reset", Age: w.now.Sub(began)}}
		}
		w.run(30 * time.Second)
		w.faults, w.unstarted = []fault{port}, nil
		w.run(time.Second)
		w.endAbsences()
		w.run(25 * time.Second)
		w.onlyEver()
		if found := w.run(time.Minute); len(found) != 2 {
			t.Errorf("long after the phase %v: %d findings, want the NodePort and the connection", phase, len(found))
		}
	}
}

func TestAbsence_ExplainsAnEndpointButNotItsService(t *testing.T) {
	const vip, onNode2, onNode4 = "10.96.0.10:53", "10.244.2.53:53", "10.244.4.53:53"
	for name, c := range map[string]struct {
		hasTwo   bool
		failing  []string
		findings int
	}{
		"its endpoint":       {true, []string{onNode2}, 0},
		"the other endpoint": {true, []string{onNode4}, 1},
		"the Service too":    {true, []string{onNode2, vip}, 1},
		"the only endpoint":  {false, []string{onNode2, vip}, 1},
	} {
		w := newWorld(t, 6, nil)
		w.services, w.dnsTwice = true, c.hasTwo
		w.start().excuse(mesh.PhaseMaintenance, 1)
		w.inject(poweredOff(1), w.timesOut(c.failing...))
		if found := w.run(30 * time.Second); len(found) != c.findings {
			t.Errorf("%s: found %q, want %d findings", name, sentences("", found), c.findings)
		}
	}
}

func TestAbsence_ExplainsTheShareOfARebootedAPIServer(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services, w.asked = true, tcpAt("apiserver-vip", "10.96.0.1:443")
	for n := range 3 {
		w.asked = append(w.asked, tcpAt(fmt.Sprint("apiserver-endpoint-", n), hostAddr(n).String()+":6443")...)
	}
	w.start().excuse(mesh.PhaseMaintenance, 1)
	w.inject(poweredOff(1), w.timesOut(w.asked[2].Address), fault{service: func(_ place, s *probe.Service) {
		if s.Name == "apiserver-vip" {
			s.State, s.Code, s.Loss = probe.Degraded, probe.CodeLoss, probe.LossOf(1, 3)
		}
	}})
	w.run(time.Minute)
	w.onlyEver()
}

func TestAbsence_VoidsTheCanaryOfItsNode(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.canaryRound(10, nil)
	w.excuse(mesh.PhaseMaintenance, 0)
	w.canaryRound(11, func(int, string) bool { return true })
	w.onlyEver()
}

func TestAbsence_KeepsTheVerdictOfACanaryForTheSameMachine(t *testing.T) {
	const stale = "Service rules are stale on node3."
	w := newWorld(t, 5, nil).start()
	w.facts = map[string]NodeFacts{"node3": {Machine: "old"}}
	w.canaryRound(10, func(node int, check string) bool { return node == 3 && check == probe.CheckCanaryService })
	w.excuse(mesh.PhaseMaintenance, 2)
	wantSummaries(t, "absent", w.run(10*time.Second), stale)
	w.endAbsences()
	wantSummaries(t, "back", w.run(10*time.Second), stale)
	w.facts["node3"] = NodeFacts{Machine: "new"}
	wantSummaries(t, "replaced", w.run(10*time.Second))
}

func TestAbsence_DiscountsSandboxFailures(t *testing.T) {
	w := newWorld(t, 3, nil).start()
	w.excuse(mesh.PhaseJoining, 1)
	w.sandboxes = []mesh.SandboxFailure{{Node: "node2", Pod: "a/one", Reason: "range is full", Count: 9,
		First: w.now.Add(-5 * time.Minute), Last: w.now}}
	w.run(10 * time.Second)
	w.endAbsences()
	w.run(2 * time.Minute)
	w.onlyEver()
	w.sandboxes[0].Last = w.now
	wantSummaries(t, "still failing", w.run(10*time.Second), "New pods get no address on node2.")
}

func TestAbsence_IsNoRepair(t *testing.T) {
	for name, end := range map[string]func(*world){
		"repaired": func(w *world) { w.heal(); w.endAbsences() },
		"deleted":  func(w *world) { w.excuse(mesh.PhaseGone, 2) },
	} {
		w := newWorld(t, 6, nil).start()
		w.inject(overlayCut(2))
		w.run(15 * time.Second)
		w.excuse(mesh.PhaseMaintenance, 2)
		w.leave(place{2, mesh.Pod})
		w.leave(place{2, mesh.Host})
		wantSummaries(t, "absent", w.run(30*time.Second), "The pod network between node3")
		w.come(place{2, mesh.Pod}, 1)
		w.come(place{2, mesh.Host}, 1)
		end(w)
		wantSummaries(t, name, w.run(20*time.Second))
	}
}

func TestAbsence_OfMostNodesLetsOtherFindingsOpenAndClose(t *testing.T) {
	w, absent := newWorld(t, 14, nil).start(), []int{4, 5, 6, 7, 8, 9, 10, 11, 12, 13}
	w.excuse(mesh.PhaseLeaving, absent...)
	w.inject(poweredOff(absent...), fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), from.node/2 != to.node/2
	}})
	found := w.run(15 * time.Second)
	if len(found) != 1 || fmt.Sprint(found[0].Location.Groups) != "[[node1 node2] [node3 node4]]" {
		t.Fatalf("found %+v, want a split of the four serving nodes", found)
	}
	w.inject(poweredOff(absent...), overlayCut(2))
	wantSummaries(t, "one node", w.run(30*time.Second), "The pod network between node3")
	w.inject(poweredOff(absent...))
	wantSummaries(t, "repaired", w.run(20*time.Second))
}

func TestAbsence_OfAllNodesStillNeedsRows(t *testing.T) {
	w := newWorld(t, 3, nil)
	w.excuse(mesh.PhaseJoining, 0, 1, 2)
	wantSummaries(t, "rows arrive", w.start().run(20*time.Second))
	w.inject(poweredOff(0, 1, 2))
	wantSummaries(t, "rows stop", w.run(20*time.Second), "No agent reports")
	w.heal()
	wantSummaries(t, "rows return", w.run(20*time.Second))
}

func TestAbsence_IsNoControlForNotes(t *testing.T) {
	w := newWorld(t, 5, nil).start()
	w.workloads = []mesh.Workload{{Kind: "DaemonSet", Namespace: "kube-system", Name: "cni", Role: mesh.ConnectsPods,
		ByNode: map[string]mesh.WorkloadPod{
			"node1": {Ready: true}, "node2": {Ready: true}, "node3": {Name: "cni-3"}, "node4": {Ready: true},
			"node5": {Name: "cni-5"},
		}}}
	w.excuse(mesh.PhaseJoining, 4)
	w.inject(overlayCut(2))
	if found := w.run(20 * time.Second); len(found) != 1 || !strings.Contains(found[0].Check, "cni-3") {
		t.Errorf("found %q, want a note about cni-3", sentences("", found))
	}
}

func TestAbsence_ChangesNoNodeCondition(t *testing.T) {
	w := newWorld(t, 4, nil).start()
	w.excuse(mesh.PhaseMaintenance, 2)
	w.inject(poweredOff(2))
	found := w.run(10 * time.Second)
	plan := PlanConditions(ConditionInput{View: w.matrix.View(w.now), Findings: found, Watched: time.Hour,
		Nodes: map[string]mesh.NodeCondition{"node1": {}, "node3": {}}})
	if len(plan.Nodes) != 1 || plan.Nodes["node1"].Status != mesh.ConditionTrue {
		t.Errorf("planned %v, want only node1 as True", plan.Nodes)
	}
}

func TestAbsence_IsNoSideOfAnAcceptedPartition(t *testing.T) {
	w := newWorld(t, 6, nil).start()
	w.tracker.Accept([]accept.Entry{{Kinds: []causes.Kind{causes.Partition}, Nodes: nodesNamed(w.names[:2])}})
	w.excuse(mesh.PhaseLeaving, 5)
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), (from.node < 2) != (to.node < 2)
	}})
	const want = "A partition separates node1 and node2 from 3 nodes"
	wantSummaries(t, "a peer leaves", w.run(15*time.Second), want)
	w.excuse(mesh.PhaseMaintenance, 0, 1)
	wantSummaries(t, "one side is absent", w.run(15*time.Second), want)
}
