package diagnose

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/support/sweep"
)

// knownFault is a fault with the entries that an operator has printed for it.
type knownFault struct {
	placedFault
	entries []accept.Entry
	// hasChance is set if it makes requests fail by chance. Its agents then run the real schedule of service probes.
	hasChance bool
}

// TestAccepted_NoOutageLeavesTheVerdictOK accepts a fault of each kind by its printed entries, and adds every other
// fault at the same node and elsewhere.
func TestAccepted_NoOutageLeavesTheVerdictOK(t *testing.T) {
	t.Parallel()
	const sample = 211 // a prime above the number of other faults
	others := slices.Concat(pathFaultsAt(clientNode, true), requestFaults(), pathFaultsAt(dnsNode, false))
	missing := slices.DeleteFunc(causes.Kinds(), func(k causes.Kind) bool { return slices.Contains(uncrossedKinds, k) })
	faults := slices.Concat(pathFaultsAt(clientNode, true), requestFaults(), provenFaults(), []placedFault{lateDNS})
	for i, f := range faults {
		known := knownFault{placedFault: f}
		known.play(t, 0, func(w *lossyWorld) { known.hasChance = w.reportSteadyResults() })
		known.play(t, 0, known.printEntries)
		if sweep.Enabled || i%8 == 0 || furtherOutages[f.name] != "" {
			t.Run("alone "+known.name, func(t *testing.T) {
				t.Parallel()
				known.play(t, 0, known.staysAccepted)
			})
		}
		for _, e := range known.entries {
			missing = slices.DeleteFunc(missing, func(k causes.Kind) bool { return k == e.Kinds[0] })
		}
		for j, other := range others {
			if seed := uint64(i*len(others) + j); sweep.Enabled || seed%sample == 0 {
				t.Run(fmt.Sprintf("seed %d %s and %s", seed, known.name, other.name), func(t *testing.T) {
					t.Parallel()
					known.play(t, seed, func(w *lossyWorld) { known.cross(w, other) })
				})
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("no fault has the kinds %v", missing)
	}
}

// play starts a server with the entries, and puts the fault in force.
func (k *knownFault) play(t *testing.T, seed uint64, then func(*lossyWorld)) {
	prepare := func(w *world) {
		w.services, w.asked, w.nodePort = true, crossedTargets, testNodePort
		w.tracker.Accept(k.entries)
		if k.prepare != nil {
			k.prepare(w)
		}
	}
	run := func(w *lossyWorld) {
		k.inject(w, k.placedFault)
		then(w)
	}
	if k.hasChance {
		playLossy(t, seed, prepare, run)
		return
	}
	synctest.Test(t, func(t *testing.T) {
		w := &lossyWorld{world: newWorld(t, 5, nil), seed: seed, streams: map[string]*rand.Rand{}}
		prepare(w.world)
		w.inject(fault{})
		w.start()
		run(w)
	})
}

func (k *knownFault) inject(w *lossyWorld, f placedFault) {
	f.begin(w)
	if !k.hasChance {
		w.reportSteadyResults()
	}
}

// judge holds a round. It returns the open findings, and the state of the verdict.
func (w *lossyWorld) judge() ([]Finding, probe.State) {
	time.Sleep(2 * time.Second)
	synctest.Wait()
	open := slices.DeleteFunc(w.step(2*time.Second), func(f Finding) bool { return f.ClosedAt != nil })
	w.matrix.SetAcceptance(w.tracker.Acceptance())
	if slices.ContainsFunc(open, func(f Finding) bool { return f.Counts() }) {
		return open, probe.Failing
	}
	state := w.matrix.View(w.now).State()
	if left := w.tracker.Acceptance().Leftover; left.Summary != "" {
		state = probe.Worst(state, left.State)
	}
	return open, state
}

// settles reports whether a condition comes to hold for so many rounds in a row, and returns the last findings.
func (w *lossyWorld) settles(rounds int, holds func([]Finding, probe.State) bool) (open []Finding, _ bool) {
	inARow, state := 0, probe.Unknown
	for range 120 {
		open, state = w.judge()
		if !holds(open, state) {
			inARow = 0
		} else if inARow++; inARow == rounds {
			return open, true
		}
	}
	return open, false
}

func isOK(_ []Finding, s probe.State) bool    { return s == probe.OK }
func isNotOK(_ []Finding, s probe.State) bool { return s != probe.OK }

// printEntries accepts the fault and, one after the other, the outages that it causes for other nodes.
func (k *knownFault) printEntries(w *lossyWorld) {
	isNew := func(f Finding) bool { return f.Accepted == nil }
	for range 4 {
		open, _ := w.settles(12, func(open []Finding, _ probe.State) bool { return len(open) > 0 })
		if len(open) > 0 && !slices.ContainsFunc(open, isNew) {
			return
		}
		for _, f := range open {
			if isNew(f) {
				k.entries = append(k.entries, f.Entries(w.n)...)
			}
		}
		w.tracker.Accept(k.entries)
	}
	w.t.Errorf("%s is not accepted by %+v", k.name, k.entries)
}

// furtherOutages has what is left over of the fixtures that break more than their finding is about.
var furtherOutages = map[string]string{
	// No query over UDP is answered in time, and an entry for slow answers accepts no lost request.
	"DNS is slow": "Requests to dns fail on 5 nodes.",
	// The pod agent still reaches its node, whose agent would relay its reports.
	"forwarding of a node, pod agent unheard [2]": "Results of agents are missing on node3.",
}

// staysAccepted wants the account to leave nothing of the fault over, apart from a further outage.
func (k *knownFault) staysAccepted(w *lossyWorld) {
	if want := furtherOutages[k.name]; want != "" {
		k.alertsFor(w, want)
		return
	}
	for round := range 120 {
		open, _ := w.judge()
		left := w.tracker.Acceptance().Leftover
		isUnexplained := func(f Finding) bool { return f.Counts() && f.Kind == causes.Unexplained }
		if round > 60 && (left.State >= probe.Degraded || slices.ContainsFunc(open, isUnexplained)) {
			w.t.Fatalf("round %d: %s\nentries: %+v", round, left.Summary, k.entries)
		}
	}
}

// alertsFor wants the fault's own finding to be accepted, and one for a leftover to alert beside it.
func (k *knownFault) alertsFor(w *lossyWorld, leftover string) {
	open, hasSettled := w.settles(30, func(open []Finding, _ probe.State) bool {
		return slices.ContainsFunc(open, func(f Finding) bool { return f.Accepted != nil }) &&
			slices.ContainsFunc(open, func(f Finding) bool { return f.Counts() && f.Kind == causes.Unexplained }) &&
			strings.HasPrefix(w.tracker.Acceptance().Leftover.Summary, leftover)
	})
	if !hasSettled {
		w.t.Errorf("found %q, want an alert for %q\nentries: %+v", sentences("", open), leftover, k.entries)
	}
}

func (k *knownFault) cross(w *lossyWorld, other placedFault) {
	// The verdict stays unknown if the fault silences an agent that its finding is not about.
	open, isAccepted := w.settles(3, func(open []Finding, s probe.State) bool { return s <= probe.OK && len(open) > 0 })
	if !isAccepted {
		w.t.Fatalf("not accepted: %v", w.tracker.Acceptance().Entries)
	}
	before := w.outages()
	k.inject(w, other)
	w.judge()
	added := w.outages()
	maps.DeleteFunc(added, func(o outage, _ bool) bool { return before[o] || follows(o, before) })
	if len(added) == 0 {
		return
	}
	if _, isSeen := w.settles(12, isNotOK); isSeen {
		return
	}
	for o := range added {
		if !slices.ContainsFunc(open, func(f Finding) bool { return w.isCovered(o, &f, before) }) {
			w.t.Fatalf("the verdict is ok with %+v\nentries: %+v", o, k.entries)
		}
	}
}

// isCovered reports whether an outage is what an accepted finding is about, although the fixture of its fault has
// spared it. The verdict may then be ok.
func (w *lossyWorld) isCovered(o outage, accepted *Finding, before map[outage]bool) bool {
	if !o.isPath {
		o.to = place{w.nodeOf(o.agent, o.what), mesh.Pod}
	}
	failed := func(what string, to place) bool {
		return before[outage{agent: o.agent, what: what, to: to, isPath: true}]
	}
	isNamed := func(at place) bool { return slices.Contains(accepted.Location.Nodes, w.names[at.node]) }
	switch accepted.Kind {
	case causes.MTUBlackhole, causes.MTUMismatch: // a connection stalls where its large packets were lost already
		return o.what == "tcp" && failed("mtu", o.to) &&
			w.status(o.agent, o.to, time.Minute)[probe.TCP].Code == probe.CodeHung
	case causes.PortBlocked, causes.PodIngressBlocked: // old flows end, and requests fail, where no new flow passed
		return failed("tcp", o.to) && (o.isPath || isNamed(o.agent))
	case causes.AddressConflict: // the traffic goes now to one owner, and now to the other
		return isNamed(o.agent) || o.to.node != noNode && isNamed(o.to)
	}
	switch accepted.Cause {
	case causes.ServiceRulesStale: // these are the two signs of that cause
		return isNamed(o.agent) && (o.what == probe.CheckProxyHealth || o.what == probe.CheckCanaryService)
	case causes.DNSServerSlow: // the endpoint's queries over UDP timed out already, and TCP only waits longer
		return before[outage{agent: o.agent, what: strings.TrimSuffix(o.what, "tcp") + "udp"}]
	}
	return false
}

// follows reports whether a request needs something that has failed before, so that it would have failed with it.
func follows(o outage, before map[outage]bool) bool {
	isCut := func(from place, node int) bool {
		return before[outage{agent: from, what: "tcp", to: place{node, mesh.Pod}, isPath: true}]
	}
	// The agent beside the canary decides nothing alone.
	missesCanary := isCut(o.agent, serverNode) || isCut(place{dnsNode, mesh.Pod}, serverNode)
	switch o.what {
	case "reports":
		return isCut(o.agent, serverNode) && before[outage{agent: o.agent, what: "apiserver-endpoint"}]
	case probe.CheckCanaryPod, probe.CheckCanaryPolicy:
		return missesCanary
	case probe.CheckCanaryService, probe.CheckProxyHealth:
		return missesCanary || before[outage{agent: o.agent, what: "server-vip"}]
	case "registry":
		return before[outage{agent: o.agent, what: "apiserver-endpoint"}]
	case probe.CheckHeldNext:
		return isCut(o.agent, o.agent.node+1)
	case probe.CheckLookup, probe.CheckUpstream, probe.CheckHeldDNS:
		return before[outage{agent: o.agent, what: "dns-vip-udp"}]
	case probe.NodePortOwn, probe.NodePortNext, probe.NodePortPrevious: // its node forwards to the server
		return before[outage{agent: place{clientNode, mesh.Host}, what: "server-vip"}] ||
			isCut(place{dnsNode, mesh.Host}, clientNode)
	}
	return false
}
