package diagnose

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

func resultFaults() map[string]resultFault {
	all, one := []int{0, 1, 2, 3}, []int{2}
	const slow = 2 * canaryPeriod
	ofCanary := func(check string, nodes []int, reason probe.Reason) resultFault {
		return resultFault{checkName: check, nodes: nodes, reason: reason, apply: withCanaries, slowest: slow}
	}
	onlyResolver := func(w *resultWorld) {
		w.asked = []probe.Service{{Name: coverage.SoleResolver, Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}}
	}
	return map[string]resultFault{
		"DNS":               {fault: brokenService("dns", -1, probe.CodeRefused, "refused")},
		"DNS on a node":     {fault: brokenService("udp", 2, probe.CodeTimeout, "")},
		"sole resolver":     {fault: brokenService("dns", -1, probe.CodeTimeout, ""), apply: onlyResolver},
		"Service rules":     {fault: brokenService("vip", 2, probe.CodeNetUnreachable, "")},
		"all Service rules": {fault: brokenService("vip", -1, probe.CodeTimeout, "")},
		"NodePorts":         {fault: who(everybody).closesNodePort(false, 0, 1, 2)},
		"upstream":          {checkName: probe.CheckUpstream, nodes: all},
		"lookup":            {checkName: probe.CheckLookup, nodes: one},
		"search domain":     {checkName: probe.CheckSearchDomains, nodes: all},
		"kube-proxy":        {checkName: probe.CheckProxyHealth, nodes: one},
		"held TCP":          {checkName: probe.CheckHeldNext, nodes: one, slowest: slow},
		"held DNS":          {checkName: probe.CheckHeldDNS, nodes: one, slowest: slow},
		"held Service":      {checkName: probe.CheckHeldService, nodes: one, slowest: slow},
		"local pods":        {checkName: probe.CheckLocalPods, nodes: all, reason: probe.ReasonUnrouted, slowest: slow},
		"stale rules":       ofCanary(probe.CheckCanaryService, one, 0),
		"most rules stale":  ofCanary(probe.CheckCanaryService, all[1:], 0),
		"unreached pod":     ofCanary(probe.CheckCanaryPod, all, 0),
		"canary's client":   ofCanary(probe.CheckCanaryPod, one, 0),
		"denied":            ofCanary(probe.CheckCanaryPolicy, all, 0),
		"masqueraded from":  ofCanary(probe.CheckCanaryPolicy, one, probe.ReasonMasqueraded),
		"masqueraded to":    ofCanary(probe.CheckCanaryPolicy, all, probe.ReasonMasqueraded),
		"stale records":     {apply: withStaleRecords, slowest: slow},
		"no addresses":      {apply: withoutAddresses, slowest: slow},
		"link speed":        {apply: withSlowLink},
	}
}

func (w *resultWorld) renewAll() {
	w.renewAgents(0, 1, 2, 3)
	w.renewTracker()
}

func TestResults_AFaultStaysOneFindingThroughRestarts(t *testing.T) {
	t.Parallel()
	events := map[string]func(w *resultWorld){
		"agents": func(w *resultWorld) { w.renewAgents(0, 1, 2, 3) },
		"rollout": func(w *resultWorld) {
			for node := range w.n {
				w.renewAgents(node)
			}
		},
		"server": func(w *resultWorld) { w.renewTracker() },
		"both":   (*resultWorld).renewAll,
		"repair meanwhile": func(w *resultWorld) {
			w.renewAll()
			w.setBroken(false)
		},
	}
	for name, f := range resultFaults() {
		for event, happen := range events {
			t.Run(name+"/"+event, func(t *testing.T) {
				w := newResultWorld(t, f)
				w.setBroken(true)
				w.await()
				if happen(w); w.isBroken {
					w.pass(40 * time.Second)
					w.await()
					w.setBroken(false)
				}
				w.await()
			})
		}
	}
}

func TestResults_AFaultThatBeginsDuringARestartIsFound(t *testing.T) {
	for _, name := range []string{
		"upstream", "lookup", "sole resolver", "NodePorts", "unreached pod", "denied", "link speed",
	} {
		t.Run(name, func(t *testing.T) {
			w := newResultWorld(t, resultFaults()[name])
			w.renewAll()
			w.setBroken(true)
			w.await()
		})
	}
}

func TestResults_ACheckThatNeverWorkedOnANodeStaysUndecided(t *testing.T) {
	w := newResultWorld(t, resultFault{})
	w.checkName, w.nodes = probe.CheckUpstream, []int{2, 3}
	w.setBroken(true)
	w.pass(10 * time.Second)
	w.renewAll()
	if w.pass(2 * time.Minute); len(w.seen) > 0 || w.knows[place{2, mesh.Pod}] {
		t.Errorf("found %q, and these agents do not back off: %v", w.titles(), w.knows)
	}
}

func TestResults_ARestoredFindingClosesWithItsSubject(t *testing.T) {
	for name, remove := range map[string]func(w *resultWorld){
		"DNS":           func(w *resultWorld) { w.asked = tcpAt("shop", "198.51.100.7:443") },
		"NodePorts":     func(w *resultWorld) { w.nodePort = 0 },
		"upstream":      func(w *resultWorld) { w.checkName = "" },
		"DNS on a node": func(w *resultWorld) { w.facts["node3"] = NodeFacts{Gone: true} },
		"denied":        func(w *resultWorld) { w.apply, w.canary, w.disabled = nil, nil, mesh.CheckGroups() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newResultWorld(t, resultFaults()[name])
			w.setBroken(true)
			w.await()
			w.renewAll()
			remove(w)
			wantSummaries(t, "removed", w.runSlowly(time.Minute))
		})
	}
}

func TestResults_OtherAgentsStandInForThoseThatLeft(t *testing.T) {
	w := newResultWorld(t, resultFault{})
	w.checkName, w.nodes = probe.CheckUpstream, []int{0, 1, 2, 3}
	w.knows[place{0, mesh.Pod}], w.knows[place{1, mesh.Pod}] = true, true
	w.setBroken(true)
	w.await()
	w.facts["node1"], w.facts["node2"] = NodeFacts{Gone: true}, NodeFacts{Gone: true}
	w.pass(3 * time.Minute)
	w.setBroken(false)
	w.await()
}

func TestResults_ALightLossOutlastsTheCounts(t *testing.T) {
	t.Parallel()
	playLossy(t, 1, func(w *world) { w.asked = onePod }, func(w *lossyWorld) {
		w.loseShare("dns", 0.04)
		before, _ := w.wait(2 * time.Minute)
		w.renewTracker()
		for range 120 {
			found, _ := w.wait(time.Second)
			if len(before) != 1 || len(found) != 1 || found[0].ID != before[0].ID || found[0].ClosedAt != nil {
				t.Fatalf("the findings were %q", w.titles())
			}
		}
		for at := range w.agents {
			w.skip[at] = true
		}
		w.wait(6 * time.Second)
		clear(w.skip)
		for range 60 {
			found, _ := w.wait(time.Second)
			if !slices.ContainsFunc(found, func(f Finding) bool { return f.ID == before[0].ID && f.ClosedAt == nil }) {
				t.Fatal("closed after a time without reports")
			}
		}
		w.lose(nil)
		w.renewTracker()
		found, _ := w.wait(time.Minute)
		wantSummaries(t, "repaired", found)
	})
}

func TestResults_TheShareFollowsALossDown(t *testing.T) {
	t.Parallel()
	inLossyWorld(t, "from 25 % to 4 %", func(w *lossyWorld) bool {
		w.loseShare("dns", 0.25)
		w.wait(40 * time.Second)
		w.loseShare("dns", 0.04)
		found, _ := w.wait(90 * time.Second)
		if len(found) != 1 || len(w.seen) != 1 {
			return false
		}
		f, claim := found[0], found[0].Claims[0]
		return regexp.MustCompile(`^[2-8] %$`).MatchString(claim.Value) &&
			strings.HasPrefix(f.Title, claim.Value) && strings.HasPrefix(f.Detail, "About "+claim.Value)
	})
}

func TestBaseline_ANewServerBlamesNoOldSetting(t *testing.T) {
	t.Parallel()
	filter := oddity{name: "tc filter", change: filtering("flannel.1", 0), path: overlayIn}
	for _, o := range append(oddLinks(), filter) {
		t.Run(o.name, func(t *testing.T) {
			w := plane{reads: withControls(flannelVXLAN).with(o.change)}.start(t)
			w.runSlowly(40 * time.Second)
			w.inject(fault{path: o.path})
			before := w.runSlowly(30 * time.Second)
			w.renewTracker()
			if after := w.runSlowly(40 * time.Second); len(after) != 1 || after[0].Cause != before[0].Cause {
				t.Errorf("before: %q, after: %q", sentences("", before), sentences("", after))
			}
		})
	}
}

func TestBaseline_AProbableCauseNeedsThePastOrItsVerdict(t *testing.T) {
	w := plane{reads: withControls(flannelVXLAN)}.start(t)
	w.runSlowly(40 * time.Second)
	(&planeFault{path: overlayIn, change: filtering("flannel.1", 0)}).into(w)
	expect := func(when string, isBlamed bool) {
		t.Helper()
		if found := w.runSlowly(50 * time.Second); len(found) != 1 || (found[0].Cause == causes.TCFilter) != isBlamed {
			t.Fatalf("%s: %q", when, sentences("", found))
		}
	}
	expect("with a baseline", true)
	w.renewTracker()
	w.faults[0].unasked = func(from, to place) bool { return touches(from, to, sick) }
	expect("not observed again", true)
	w.faults[0].unasked = nil
	expect("observed again", true)
	w.tracker = NewTracker()
	expect("without a checkpoint", false)
}
