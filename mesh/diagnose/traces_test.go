package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// spineDropsFlows is a router between all racks of two nodes that drops one flow in four. Agents have traced some.
func spineDropsFlows() shown {
	router := func(kind, i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(kind), byte(i)}) }
	return shown{
		name: "a router drops some flows", least: 4, kind: causes.FlowBlackhole,
		cause: causes.RouterLosesFlows, wide: true,
		path: func(_, _ int, from, to place) (effect, bool) {
			return effect{flows: 0x1111, forth: true}, from.node != to.node
		},
		evidence: func(w *world, _, _ int, at place, s *evidence.Snapshot) {
			for m := 0; m < min(w.n, 8) && at.network == mesh.Host; m++ {
				if m == at.node {
					continue
				}
				leaf, far := router(7, at.node/2), router(7, 100+m/2)
				s.Traces = append(s.Traces,
					probe.Trace{To: hostAddr(m), Flow: 4, IsDead: true, Hops: []netip.Addr{leaf, router(9, 1)}},
					probe.Trace{To: hostAddr(m), Flow: 5, Hops: []netip.Addr{leaf, router(9, 1), far}},
					probe.Trace{To: hostAddr(m), Flow: 6, Hops: []netip.Addr{leaf, router(9, 2), far}})
			}
		},
	}
}

// spineIsSmall is a router between all racks of which one port in four carries less than the nodes send, or that
// carries less altogether.
func spineIsSmall(isAll bool) shown {
	f := spineDropsFlows()
	f.name, f.kind, f.cause = "a port of a router carries less", causes.MTUBlackhole, causes.RouterMTULow
	f.path = func(_, _ int, from, to place) (effect, bool) {
		return effect{bigFlows: 0x1111}, from.node != to.node
	}
	if isAll {
		f.name = "a router carries less"
		f.path = func(_, _ int, from, to place) (effect, bool) {
			return effect{fails: onlyBig, size: 1400, forth: true}, from.node != to.node
		}
	}
	told := f.evidence
	f.evidence = func(w *world, k, o int, at place, s *evidence.Snapshot) {
		told(w, k, o, at, s)
		for i := range s.Traces {
			s.Traces[i].IsBig = s.Traces[i].IsDead || !isAll
		}
	}
	return f
}

// spineRefuses is a router that says of large packets that they do not fit through its next link.
func spineRefuses() shown {
	f := spineIsSmall(true)
	f.name, f.kind = "a router refuses large packets", causes.MTUMismatch
	f.path = func(_, _ int, from, to place) (effect, bool) {
		return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1400, forth: true}, from.node != to.node
	}
	return f
}

// A link from the router of the first rack to one of two others loses one packet in twenty. Other racks see losses on
// the way back, whatever way their packets take there.
func TestALossyLinkBetweenRoutersIsNamed(t *testing.T) {
	router := func(kind, i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(kind), byte(i)}) }
	for name, c := range map[string]struct {
		cause  causes.Cause
		silent bool
	}{"all are heard": {causes.RouterLinkLossy, false}, "some routers are not heard": {causes.CauseUnknown, true}} {
		t.Run(name, func(t *testing.T) {
			w := startWithEvidence(t, 6)
			w.inject(fault{
				path: func(from, to place) (effect, bool) {
					return effect{lossy: 0.05}, from.node < 2 != (to.node < 2)
				},
				evidence: func(at place, s *evidence.Snapshot) {
					for m := range w.n {
						if at.network != mesh.Host || m/2 == at.node/2 {
							continue
						}
						for flow := range uint8(6) {
							hops := []netip.Addr{router(7, at.node/2), router(9, int(flow%2)), router(7, m/2)}
							if c.silent && flow%2 == 0 {
								hops[1] = netip.Addr{}
							}
							isLossy := at.node < 2 && flow%2 == 1 || at.node >= 2 && flow < 3
							s.Traces = append(s.Traces,
								probe.Trace{To: hostAddr(m), Flow: flow, IsLossy: isLossy, Hops: hops})
						}
					}
				},
			})
			found := w.run(30 * time.Second)
			if len(found) != 1 || found[0].Kind != causes.PartialLoss || found[0].Cause != c.cause {
				t.Fatalf("%+v", found)
			}
			says := "The link between routers 10.0.7.0 and 10.0.9.1"
			if !c.silent && !strings.Contains(found[0].Summary, says) {
				t.Errorf("%s, want %s", found[0].Summary, says)
			}
		})
	}
}

// Without traces, that the physical network carries less is all there is to say.
func TestARouterThatCarriesLessIsNamedOnceItIsTraced(t *testing.T) {
	w := startWithEvidence(t, 6)
	f := spineIsSmall(true)
	w.inject(f.fault(w, 0, 1))
	found := w.run(30 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.RouterMTULow ||
		!strings.Contains(found[0].Summary, "small packets of") {
		t.Errorf("%+v", found)
	}
}

// Where a router does not say that packets expire, the finding says why it names none.
func TestSilentRoutersAreSaidToBeSilent(t *testing.T) {
	w := startWithEvidence(t, 6)
	f := spineDropsFlows()
	told := f.evidence
	f.evidence = func(w *world, k, o int, at place, s *evidence.Snapshot) {
		told(w, k, o, at, s)
		for i := range s.Traces {
			if s.Traces[i].IsDead {
				s.Traces[i].Hops = s.Traces[i].Hops[:1]
			} else {
				s.Traces[i].Hops[1] = netip.Addr{}
			}
		}
	}
	w.inject(f.fault(w, 0, 1))
	found := w.run(30 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.CauseUnknown ||
		!strings.Contains(found[0].Summary, "return no ICMP time exceeded") {
		t.Errorf("%+v", found)
	}
}

// Agents are asked for traces only while some flows are dead, and only of hosts.
func TestTracesAreAskedForDeadFlowsOnly(t *testing.T) {
	asked := func(w *world) (n int) {
		for key, list := range w.tracker.Questions() {
			for _, q := range list {
				if !q.IsTrace {
					continue
				}
				if n++; key.Network != mesh.Host || q.Check() != nil {
					t.Errorf("%v is asked %+v", key, q)
				}
			}
		}
		return n
	}
	w := startWithEvidence(t, 5)
	if n := asked(w); n != 0 {
		t.Errorf("%d traces are asked for in a healthy mesh", n)
	}
	f := spineDropsFlows()
	w.inject(f.fault(w, 0, 1))
	w.run(10 * time.Second)
	if n := asked(w); n != 20 {
		t.Errorf("%d traces are asked for, want one of each of 20 pairs", n)
	}
}

// Nobody is believed who says that flows are dead of which all arrives.
func TestDeadFlowsThatArriveAreNotTraced(t *testing.T) {
	w := startWithEvidence(t, 6)
	f := spineDropsFlows()
	f.path = func(_, _ int, from, to place) (effect, bool) { return effect{flows: 0x1111}, from.node != to.node }
	w.inject(f.fault(w, 0, 1))
	for _, found := range w.run(20 * time.Second) {
		if found.Cause == causes.RouterLosesFlows {
			t.Errorf("said: %s", found.Summary)
		}
	}
}
