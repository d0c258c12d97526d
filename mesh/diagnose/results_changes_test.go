package diagnose

import (
	"net/netip"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

func TestResults_ANewMachineInheritsNothingFromItsName(t *testing.T) {
	for name, f := range map[string]resultFault{
		"upstream":  {checkName: probe.CheckUpstream, nodes: []int{0, 1, 2, 3}},
		"NodePorts": resultFaults()["NodePorts"],
	} {
		for server, isNew := range map[string]bool{"same server": false, "new server": true} {
			t.Run(name+"/"+server, func(t *testing.T) {
				machine := "old"
				f.apply = func(w *resultWorld) {
					for _, node := range w.names {
						w.facts[node] = NodeFacts{Machine: machine}
					}
				}
				w := newResultWorld(t, f)
				if w.renewAgents(0, 1, 2, 3); isNew {
					w.renewTracker()
				}
				machine = "new"
				w.setBroken(true)
				wantSummaries(t, "closed on purpose", w.pass(time.Minute))
			})
		}
	}
}

func TestCanary_TheLastGoodAddressShowsANewServerNoRepair(t *testing.T) {
	isStale := func(node int, check string) bool { return node == 3 && check == probe.CheckCanaryService }
	known := mesh.CanaryRecord{DNSPod: mesh.DNSPod{Addr: netip.MustParseAddrPort("10.244.2.53:53")}}
	missing := mesh.CanaryRecord{DNSPod: known.DNSPod, MissingFor: time.Minute}
	for want, fail := range map[string]func(w *world){
		"Service rules are stale": func(w *world) { w.canaryRound(11, isStale, known) },
		"DNS records are stale":   func(w *world) { w.canaryRound(11, nil, missing) },
	} {
		t.Run(want, func(t *testing.T) {
			w := newWorld(t, 4, nil).start()
			w.canaryRound(10, nil, known)
			for range 2 {
				fail(w)
				w.renewTracker()
				wantSummaries(t, "the old address again", w.canaryRound(10, nil, known), want)
			}
			wantSummaries(t, "repaired", w.canaryRound(12, nil, known))
		})
	}
}

func TestLocalPods_ARebootRestoresTheRulesOfOneNode(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.facts = map[string]NodeFacts{}
	boot := func(id string, nodes []string) {
		for _, node := range nodes {
			w.facts[node] = NodeFacts{BootID: id}
		}
	}
	boot("first", w.names)
	w.start()
	w.checks = func(at place) []probe.Service {
		s := probe.Service{Name: probe.CheckLocalPods, State: probe.OK}
		if at.node < 3 && at.network == mesh.Host {
			s.State, s.Reason, s.HasWorked = probe.Failing, probe.ReasonRuleGone, true
			s.Detail = "rule 1536 is gone"
		}
		return []probe.Service{s}
	}
	const want = "A pod's policy rule is missing"
	wantSummaries(t, "broken", w.runSlowly(time.Minute), want)
	w.checks = func(place) []probe.Service { return []probe.Service{{Name: probe.CheckLocalPods, State: probe.OK}} }
	for node := range 3 {
		w.addAgent(place{node, mesh.Host}, 2)
	}
	w.roster()
	wantSummaries(t, "new agents", w.runSlowly(2*time.Minute), want)
	boot("second", w.names[:1])
	wantSummaries(t, "one has rebooted", w.runSlowly(2*time.Minute), want)
	boot("second", w.names[:3])
	wantSummaries(t, "all have rebooted", w.runSlowly(2*time.Minute))
}

func TestProxyHealth_ACanaryShowsThatItsSuccessorWorks(t *testing.T) {
	w := newResultWorld(t, resultFaults()["kube-proxy"])
	w.setBroken(true)
	w.await()
	removed := w.now
	w.checks = func(at place) []probe.Service {
		list := []probe.Service{{Name: probe.CheckProxyHealth, Code: probe.CodeOff, Age: w.now.Sub(removed)}}
		if w.canary != nil && at.network == mesh.Pod {
			list = append(list, w.canaryResults(at, false)...)
		}
		return list
	}
	w.pass(4 * time.Minute) // it may have crashed
	w.apply = withCanaries
	w.setBroken(false)
	w.await()
}

func TestBaseline_AShaperThatCountsDropsNeedsNone(t *testing.T) {
	for drops, isBlamed := range map[uint64]bool{0: false, 3: true} {
		w := plane{reads: withControls(flannelVXLAN)}.start(t)
		w.lacksExperiments = true // a tight shaper holds them up
		shape := func(n *node) { n.Link("flannel.1").Qdisc, n.Link("flannel.1").TX.Dropped = "tbf", drops }
		(&planeFault{path: podsOut, change: atSick(shape)}).into(w)
		if found := w.run(20 * time.Second); len(found) != 1 || (found[0].Cause == causes.QueueShaped) != isBlamed {
			t.Errorf("with %d drops: %q", drops, sentences("", found))
		}
	}
}
