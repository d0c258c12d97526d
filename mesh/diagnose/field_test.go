package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// one runs a fault in a world of six nodes and returns the finding about it, of which there must be one.
func one(t *testing.T, f fault, prepare func(w *world)) Finding {
	t.Helper()
	w := newWorld(t, 6, nil)
	w.evidence = true
	if prepare != nil {
		prepare(w)
	}
	w.start()
	w.inject(f)
	found := w.settle(20 * time.Second)
	if len(found) != 1 {
		t.Fatalf("%d findings, want one: %+v", len(found), found)
	}
	return found[0]
}

func TestASmallerZoneToWhichRoutesSaySoIsNoFault(t *testing.T) {
	w := startWithEvidence(t, 6)
	small := func(n int) bool { return n >= 4 }
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyBig, code: probe.CodeTooBig, size: 1500}, from.network == mesh.Host &&
			to.network == mesh.Host && from.node != to.node && (small(from.node) || small(to.node))
	}, evidence: func(at place, s *evidence.Snapshot) {
		if at.network != mesh.Host {
			return
		}
		if !small(at.node) {
			s.Link("eth0").MTU = 9001
			for n := range w.n {
				if small(n) {
					s.Routes = append(s.Routes, evidence.Route{
						Dst: netip.PrefixFrom(hostAddr(n), 32), Dev: "eth0", Table: evidence.MainTable,
						Type: evidence.RouteUnicast, MTU: 1500,
					})
				}
			}
		}
	}})
	for _, f := range w.run(20 * time.Second) {
		t.Errorf("said: %s", f.Summary)
	}
}

func TestPortsForTranslationRunOut(t *testing.T) {
	f := one(t, fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyTCP, flows: 0x0f0f, lossy: 0.5, forth: true}, from == place{sick, mesh.Pod} &&
			to.node != sick && to.network == mesh.Host
	}, evidence: func(at place, s *evidence.Snapshot) {
		if hostOf(at, sick) {
			grow(s, evidence.ConntrackInsertFailed, 40)
		}
	}}, nil)
	if f.Cause != causes.NATPortsExhausted {
		t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
	}
}

func cutAndSilent(from, to place) (effect, bool) { return dies(true, true), touches(from, to, sick) }

func silentSick(at place) bool { return at.node == sick }

func TestANodeWhoseAddressIsLostAtOnceIsNotDown(t *testing.T) {
	neighbours := func(state evidence.NeighborState) func(at place, s *evidence.Snapshot) {
		return func(at place, s *evidence.Snapshot) {
			for i := range s.Neighbors {
				if at.network == mesh.Host && s.Neighbors[i].IP == hostAddr(sick) {
					s.Neighbors[i].State = state
				}
			}
		}
	}
	f := one(t, fault{path: cutAndSilent, silent: silentSick, evidence: neighbours(evidence.NeighborFailed)}, nil)
	if f.Kind != causes.NodeUnreachable || f.Cause != causes.NeighborUnresolved {
		t.Errorf("ARP filtered: %s/%s: %s", f.Kind, f.Cause, f.Summary)
	}
	if f := one(t, fault{path: cutAndSilent, silent: silentSick, evidence: neighbours(evidence.NeighborDelay)},
		nil); f.Kind != causes.NodeDown {
		t.Errorf("down: %s/%s: %s", f.Kind, f.Cause, f.Summary)
	}
}

func TestASilentNodeThatAnswersARPLives(t *testing.T) {
	w := startWithEvidence(t, 6)
	w.inject(fault{path: cutAndSilent, silent: silentSick})
	if found := w.run(10 * time.Second); len(found) != 1 || found[0].Kind != causes.NodeDown {
		t.Fatalf("at first: %+v", found)
	}
	found := w.run(90 * time.Second)
	if len(found) != 1 || found[0].Kind != causes.NodeUnreachable || !strings.Contains(found[0].Summary, "ARP") {
		t.Errorf("after a minute and a half: %+v", found)
	}
}

func TestWhatDoesNotListenOnANodeIsSaid(t *testing.T) {
	f := one(t, fault{path: forwarding, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && at.node != sick {
			s.Listeners = append(s.Listeners, evidence.Listener{Proto: "tcp", Port: 179})
		}
	}}, nil)
	if !strings.Contains(f.Summary, "the BGP daemon does not listen") {
		t.Errorf("%s", f.Summary)
	}
}

func TestDNSQueriesThatAreLostNowAndThen(t *testing.T) {
	f := one(t, fault{service: func(at place, s *probe.Service) {
		if at.node == sick && s.Kind == probe.ServiceDNSUDP {
			s.State, s.Code, s.Loss = probe.Degraded, probe.CodeLoss, probe.LossOf(1, 2)
		}
	}}, func(w *world) { w.services = true })
	if f.Kind != causes.DNSFailing || f.Cause != causes.DNSQueriesLost || !strings.Contains(f.Summary, "About 50 %") {
		t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
	}
}

// The rules of a node lead half of all connections to a Service to an endpoint that is gone.
func TestSomeConnectionsToAServiceAddressFail(t *testing.T) {
	f := one(t, fault{service: func(at place, s *probe.Service) {
		if at.node == sick && s.Name == "server-vip" {
			s.State, s.Code, s.Loss = probe.Degraded, probe.CodeLoss, probe.LossOf(1, 2)
		}
	}}, func(w *world) { w.services = true })
	if f.Kind != causes.ServiceBroken || f.Cause != causes.EndpointGone ||
		!strings.Contains(f.Summary, "About 50 % of the requests from node3") {
		t.Errorf("%s/%s: %s", f.Kind, f.Cause, f.Summary)
	}
}

// A service that loses some of what everybody sends, and one that a single node has trouble with.
func TestWhatIsLostNowAndThenIsSaid(t *testing.T) {
	half := func(s *probe.Service) { s.State, s.Code, s.Loss = probe.Degraded, probe.CodeLoss, probe.LossOf(1, 2) }
	for says, hit := range map[string]func(at place, s *probe.Service) bool{
		"DNS fail from all nodes": func(_ place, s *probe.Service) bool { return isDNS(s) },
		"to server fail from node3": func(at place, s *probe.Service) bool {
			return at.node == sick && strings.HasPrefix(s.Name, "server")
		},
	} {
		w := newWorld(t, 6, nil)
		w.services, w.evidence = true, true
		w.start()
		w.inject(fault{service: func(at place, s *probe.Service) {
			if hit(at, s) {
				half(s)
			}
		}})
		if found := w.run(10 * time.Second); len(found) > 0 {
			t.Errorf("it may be a moment's trouble: %s", found[0].Summary)
		}
		found := w.run(50 * time.Second)
		if len(found) != 1 || found[0].Cause != causes.CauseUnknown || !strings.Contains(found[0].Summary, says) {
			t.Errorf("want %q: %+v", says, found)
		}
	}
}

// A rollout breaks the tunnel of many nodes.
func TestWhatManyNodesShareIsOneFinding(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 20)
	hit := func(n int) bool { return n%4 == 1 }
	w.inject(fault{path: func(from, to place) (effect, bool) {
		return dies(true, true), from.node != to.node && (hit(from.node) || hit(to.node)) && kindIs(from, to, pp, hp)
	}, evidence: func(at place, s *evidence.Snapshot) {
		if at.network == mesh.Host && hit(at.node) {
			tunnelDown(w, at.node, 0, s)
		}
	}})
	found := w.run(14 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.OverlayDeviceDown || len(found[0].Location.Nodes) != 5 ||
		!strings.Contains(found[0].Summary, "5 nodes have the same fault") {
		t.Errorf("%d findings: %+v", len(found), found)
	}
	w.heal()
	if found := w.run(12 * time.Second); len(found) > 0 {
		t.Errorf("still said: %s", found[0].Summary)
	}
}

func TestOneNodeWithLargerPacketsThanAllOthers(t *testing.T) {
	for large, want := range map[int]int{1: 1, 2: 0} {
		w := newWorld(t, 6, nil)
		w.start()
		for n := range large {
			a := w.agents[place{n, mesh.Host}]
			a.MTU = 9000
			w.agents[place{n, mesh.Host}] = a
			w.registry.Alive(a, w.now)
		}
		w.roster()
		if found := w.run(30 * time.Second); len(found) != want || want > 0 && found[0].Cause != causes.NICMTUHigh {
			t.Errorf("%d nodes with larger packets: %+v", large, found)
		}
	}
}

// While the CNI is exchanged nodes do the same thing in different ways. None of them is the cause of another fault.
func TestNodesOfAnotherCNIAreNotBlamedForIt(t *testing.T) {
	ownCable := func(_ *world, s *evidence.Snapshot) {
		*s.Link("cni0") = evidence.Link{Name: "cali1", Kind: "veth", Up: true, LowerUp: true, MTU: 1450}
		for i := range s.Routes {
			if s.Routes[i].Dev == "cni0" {
				s.Routes[i].Dev, s.Routes[i].Dst = "cali1", netip.PrefixFrom(podAddr(sick), 32)
			}
		}
	}
	plainRoutes := func(_ *world, s *evidence.Snapshot) {
		s.Links = slices.DeleteFunc(s.Links, func(l evidence.Link) bool { return l.Name == "flannel.1" })
	}
	may := []causes.Cause{causes.CauseUnknown, causes.ForwardDropped}
	for name, change := range map[string]func(*world, *evidence.Snapshot){
		"cables of pods": ownCable, "plain routes": plainRoutes,
	} {
		for _, path := range []func(from, to place) (effect, bool){forwarding, func(from, to place) (effect, bool) {
			return dies(true, true), forwardingHit(sick, from, to) || from.node == sick && to.node == sick
		}} {
			w := startWithEvidence(t, 6)
			w.inject(fault{path: path, evidence: func(at place, s *evidence.Snapshot) {
				if at.network != mesh.Host {
					return
				}
				if at.node == sick {
					change(w, s)
				}
				for i := range s.Routes { // both sides know how the other one is reached
					for n := range w.n {
						if name == "plain routes" && n != at.node && (n == sick || at.node == sick) &&
							s.Routes[i].Dst == podNet(n) {
							s.Routes[i].Dev, s.Routes[i].Via = "eth0", hostAddr(n)
						}
					}
				}
			}})
			for _, f := range w.run(14 * time.Second) {
				if !slices.Contains(may, f.Cause) {
					t.Errorf("%s: %s/%s: %s", name, f.Kind, f.Cause, f.Summary)
				}
			}
		}
	}
}
