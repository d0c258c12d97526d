package diagnose

import (
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
)

func startWithServices(t *testing.T, asked ...[]probe.Service) *world {
	w := newWorld(t, 5, nil)
	w.services, w.asked = true, slices.Concat(asked...)
	return w.start()
}

// add puts a fault in force beside the others.
func (w *world) add(f fault) {
	f.began = w.now
	w.faults = append(w.faults, f)
}

// wantOpen fails unless a finding with a title is open in every round of a time.
func (w *world) wantOpen(d time.Duration, title string) {
	w.t.Helper()
	for range d / time.Second {
		found := w.run(time.Second)
		if !slices.ContainsFunc(found, func(f Finding) bool { return f.Title == title && f.ClosedAt == nil }) {
			w.t.Fatalf("at %v: want %q, found %q", w.now.Sub(epoch), title, sentences("", found))
		}
	}
}

func TestInhibition_AnOperatorsTargetHidesNoCheck(t *testing.T) {
	for _, name := range []string{"ingress", "ingress-vip", "server-vip-old"} {
		w := startWithServices(t, twoPods, tcpAt(name, "10.96.5.5:80"))
		w.inject(who(everybody).fails(name, probe.CodeTimeout, ""))
		w.canaryRound(11, func(node int, check string) bool { return node == 3 && check == probe.CheckCanaryService })
		w.wantOpen(time.Second, "Service rules are stale on node3")
	}
	for _, name := range []string{"corp", "dns-google", "corp-vip"} {
		w := startWithServices(t, twoPods, dnsAt(name, "10.96.5.53:53"))
		w.inject(who(everybody).fails(name, probe.CodeTimeout, ""))
		who(thirdNode).failsCheck(probe.CheckLookup, probe.CodeTimeout, "no answer")(&lossyWorld{world: w})
		w.run(30 * time.Second)
		w.wantOpen(time.Second, "Lookups by resolv.conf go wrong in pods on node3")
	}
}

func TestInhibition_ADNSOutageExplainsLookups(t *testing.T) {
	w := startWithServices(t, twoPods)
	w.inject(who(everybody).fails("dns", probe.CodeRefused, ""))
	who(everybody).failsCheck(probe.CheckLookup, probe.CodeLookup, "refused")(&lossyWorld{world: w})
	w.run(time.Minute)
	w.wantCause(causes.DNSServerDown)
}

func TestInhibition_AFaultExplainsOnlyItsPathsAndPackets(t *testing.T) {
	atNode := func(node int, e effect) fault {
		return fault{path: func(from, to place) (effect, bool) { return e, touches(from, to, node) }}
	}
	all, client, timeout := who(everybody), who(thirdNode), probe.CodeTimeout
	for _, c := range []scene{
		{name: "the node of one DNS pod is cut off, and both are dead", says: "to 10.244.4.53:53 time out",
			faults: []fault{overlayCut(dnsNode), all.fails("dns", timeout, "")}},
		{name: "the API server is not behind the overlay", says: "Requests to apiserver fail from node3",
			faults: []fault{overlayCut(clientNode), client.fails("dns server", timeout, "")}},
		{name: "a filter of TCP spares UDP", says: "Requests to DNS fail from node3",
			faults: []fault{atNode(clientNode, effect{fails: onlyTCP}), client.fails("dns server", timeout, "")}},
		{name: "a filter of TCP explains TCP",
			faults: []fault{atNode(clientNode, effect{fails: onlyTCP}), client.fails("tcp server", timeout, "")}},
		{name: "an MTU black hole stalls TLS",
			faults: []fault{atNode(clientNode, effect{fails: onlyBig}), client.fails("tls", probe.CodeHung, "")}},
		{name: "seconds of delay cause timeouts",
			faults: []fault{atNode(clientNode, effect{slow: 2 * time.Second}), client.fails("server", timeout, "")}},
	} {
		c.asked = crossedTargets
		c.run(t)
	}
}

func TestTracker_KeepsAFindingWhoseProbesAreHidden(t *testing.T) {
	const title = "Requests to apiserver fail from all nodes"
	for name, hide := range map[string]fault{
		"a warning could cause it": {path: func(place, place) (effect, bool) { return effect{fails: onlyTCP}, true }},
		"no agent reports":         {silent: everybody},
		"agents lack CPU": {doubt: func(at place) probe.Doubt {
			if pods(at) {
				return probe.DoubtLag
			}
			return 0
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := startWithServices(t, crossedTargets)
			w.inject(who(everybody).fails("apiserver", probe.CodeTimeout, ""))
			w.run(10 * time.Second)
			w.add(hide)
			w.wantOpen(time.Minute, title)
			w.faults = w.faults[:1]
			w.wantOpen(time.Minute, title)
			w.heal()
			wantSummaries(t, "repaired", w.run(10*time.Second))
		})
	}
}

func TestHeldConnections_ABreakWhileNoAgentReportedIsNoFinding(t *testing.T) {
	for after, want := range map[time.Duration]int{0: 0, 20 * time.Second: 0, 40 * time.Second: 1} {
		w := newWorld(t, 5, nil).start()
		w.inject(fault{silent: everybody})
		wantSummaries(t, "blind", w.run(30*time.Second), "No agent reports")
		w.heal()
		w.run(after)
		who(thirdNode).failsCheck(probe.CheckHeldNext, probe.CodeReset, "reset")(&lossyWorld{world: w})
		if w.run(25 * time.Second); len(w.seen)-1 != want {
			t.Errorf("a break %v after the silence: %q", after, w.titles())
		}
	}
}

// While the agents of the server's node are away, the fault of a node among three looks like that of a pair.
func TestInhibition_OutlastsTheRestartOfTheAgentsBesideAService(t *testing.T) {
	for _, isRepaired := range []bool{false, true} {
		w := newWorld(t, 3, nil)
		w.services = true
		w.start()
		requests := brokenService("server", 2, probe.CodeTimeout, "") // always recent, like those of a new agent
		w.inject(requests, overlayCut(2))
		w.oneAfter(20)
		w.leave(place{0, mesh.Pod})
		w.leave(place{0, mesh.Host})
		w.run(20 * time.Second)
		if w.onlyEver(causes.OverlayBroken); isRepaired {
			w.faults = []fault{requests}
		}
		w.come(place{0, mesh.Pod}, 1)
		w.come(place{0, mesh.Host}, 1)
		if f := w.oneAfter(40); (f.Kind == causes.ServerUnreachable) != isRepaired {
			t.Errorf("paths repaired %t: %s", isRepaired, f.Title)
		}
	}
}
