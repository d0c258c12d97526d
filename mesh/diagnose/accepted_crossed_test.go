package diagnose

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/test/sweep"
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
	for i, f := range slices.Concat(pathFaultsAt(clientNode, true), requestFaults(), provenFaults()) {
		known := knownFault{placedFault: f}
		known.play(t, 0, func(w *lossyWorld) { known.hasChance = w.reportSteadyResults() })
		known.play(t, 0, known.printEntries)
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
	return open, w.matrix.View(w.now).State()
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

func (k *knownFault) cross(w *lossyWorld, other placedFault) {
	// The verdict stays unknown if the fault silences an agent that its finding is not about.
	open, isAccepted := w.settles(3, func(open []Finding, s probe.State) bool { return s <= probe.OK && len(open) > 0 })
	if !isAccepted {
		w.t.Fatalf("not accepted: %v", w.tracker.Acceptance().Entries)
	}
	before, view := w.outages(), w.matrix.View(w.now)
	k.inject(w, other)
	w.judge()
	added := w.outages()
	maps.DeleteFunc(added, func(o outage, _ bool) bool { return before[o] || follows(o, before) })
	hidden := ""
	if len(added) > 0 {
		if last, isSeen := w.settles(12, isNotOK); !isSeen {
			for _, f := range last {
				w.t.Logf("open: %s (%s), %+v", f.Title, f.Cause, f.Extent)
			}
			w.t.Logf("entries: %+v", k.entries)
			hidden = w.describe(added, view, open)
		}
	}
	for what, seeds := range knownHidden {
		if slices.Contains(seeds, w.seed) {
			if what != hidden {
				w.t.Errorf("the seed is listed as %q, and now hides %q", what, hidden)
			}
			return
		}
	}
	if hidden != "" {
		w.t.Errorf("the verdict is ok with %s", hidden)
	}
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

// describe sorts hidden outages by what the accepted findings had covered before them.
func (w *lossyWorld) describe(outages map[outage]bool, before *mesh.View, accepted []Finding) string {
	text := ofBadPaths
	for o := range outages {
		i, _ := before.Find(w.agents[o.agent].Key)
		j, _ := before.Find(w.agents[o.to].Key)
		isNamed := func(f Finding) bool { return slices.Contains(f.Location.Nodes, w.names[o.agent.node]) }
		switch path, _ := before.PathBetween(i, j, mesh.IPv4); {
		case o.isPath && path.State != probe.OK:
		case !o.isPath && slices.ContainsFunc(accepted, isNamed):
			text = onOwnNodes
		default:
			return ofHealthy
		}
	}
	return text
}

const (
	ofBadPaths = "a further probe failing on paths that were bad"
	onOwnNodes = "requests failing on the nodes of the accepted fault"
	ofHealthy  = "an outage of healthy paths or of other nodes"
)

// knownHidden has the seeds in which the verdict stays ok.
var knownHidden = map[string][]uint64{
	// The first fault could cause the symptom of the second, which hits too few paths to change its extent.
	ofBadPaths: {
		1559, 1561, 1570, 1678, 1689, 1792, 1911, 3944, 3945, 3959, 3963, 3965, 4024, 4025, 4039, 4040, 4197, 4301,
		4420, 4500, 4539, 4658, 4738, 4911, 5149, 5254, 5372, 5373, 5387, 5391, 5393, 5452, 5453, 5467, 5468,
		4204, 4918, 5156, // the low MTU has a finding of its own, which is info because senders discover it
	},
	onOwnNodes: {
		1432, 1436, 1441, 1442, // they take paths that the accepted firewall has broken
		5311,                   // the accepted dead flows can be that of the DNS socket
		7923, 8277, 9229, 9232, // these are further signs of the accepted fault of the node's Service rules
	},
	ofHealthy: {
		1255,       // the NodePort of a node is not checked while its host agent is down
		6362, 6385, // an endpoint that failed over UDP and was slow over TCP stops answering
		9550, 9626, // the accepted conflict may break the paths of either owner
	},
}
