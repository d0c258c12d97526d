package diagnose

import (
	"bytes"
	"fmt"
	"math"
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

// TestNoCommandHoldsAnother has an agent that lies call its interface $(w), and then lets its node be lost. Operators
// paste the commands of findings into shells, mostly as root.
func TestNoCommandHoldsAnother(t *testing.T) {
	w := startWithEvidence(t, 5)
	w.inject(fault{
		path: func(from, to place) (effect, bool) { return cutOff(2, 0, from, to) },
		evidence: func(at place, s *evidence.Snapshot) {
			if at != (place{2, mesh.Host}) {
				return
			}
			s.Link("eth0").LowerUp = false
			sent := bytes.ReplaceAll(evidence.AppendSnapshot(nil, s), []byte("\x04eth0"), []byte("\x04$(w)"))
			read, err := evidence.ParseSnapshot(sent)
			if err != nil {
				t.Fatal(err)
			}
			*s = *read
		},
	})
	found := w.run(10 * time.Second)
	if len(found) != 1 || found[0].Cause != causes.NICDown {
		t.Fatalf("found %+v", found)
	}
	if f := &found[0]; strings.ContainsAny(f.Check+f.Summary, "$`&|<>\\") {
		t.Errorf("%s\n%s", f.Summary, f.Check)
	}
}

// TestTheAddressOfAServiceIsThatOfMost has the first agent name another address for the Service of DNS, and then DNS
// fails for everybody.
func TestTheAddressOfAServiceIsThatOfMost(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services, w.evidence = true, true
	w.start()
	liar := place{0, mesh.Pod}
	w.skip[liar] = true
	w.inject(brokenService("dns", -1, probe.CodeRefused, "refused"))
	var found []Finding
	for range 20 {
		row := w.row(liar)
		for i := range row.Services {
			row.Services[i].Address = "node5, which somebody must restart:53"
		}
		if err := row.Send(w.matrix, w.now); err != nil {
			t.Fatal(err)
		}
		found = w.step(500 * time.Millisecond)
	}
	if len(found) != 1 || found[0].Cause != causes.DNSServerDown ||
		!strings.Contains(found[0].Summary, "10.244.2.53:53") ||
		strings.Contains(found[0].Summary, "somebody") {
		t.Errorf("found %+v", found)
	}
}

// TestOneAgentFillsNoFindingsWithNameServers has an agent name 200 name servers that no other node is told to ask.
func TestOneAgentFillsNoFindingsWithNameServers(t *testing.T) {
	w := newWorld(t, 6, nil)
	w.services, w.evidence = true, true
	w.start()
	liar := place{0, mesh.Pod}
	w.skip[liar] = true
	for range 40 {
		row := w.row(liar)
		for i := range 200 {
			row.Services = append(row.Services,
				probe.Service{Name: fmt.Sprintf("resolv.conf-10-9-9-%d-udp", i), Kind: probe.ServiceDNSUDP,
					Address: fmt.Sprintf("10.9.9.%d:53", i), State: probe.Failing, Code: probe.CodeRefused,
					Age: time.Minute})
		}
		if err := row.Send(w.matrix, w.now); err != nil {
			t.Fatal(err)
		}
		w.step(500 * time.Millisecond)
	}
	if len(w.seen) > 1 {
		t.Errorf("%d findings, want one at most", len(w.seen))
	}
}

// TestNobodyHidesAnOutageByAnAddress has the first agent say that DNS also lives on a node that is cut off, while it
// fails for everybody and lives elsewhere.
func TestNobodyHidesAnOutageByAnAddress(t *testing.T) {
	for _, address := range []string{"", podAddr(4).String() + ":53"} {
		w := newWorld(t, 6, nil)
		w.services, w.evidence = true, true
		w.start()
		if address != "" {
			w.made = probe.Service{Name: "dns-endpoint-9-udp", Kind: probe.ServiceDNSUDP, Address: address}
		}
		outage := brokenService("dns", -1, probe.CodeTimeout, "no answer in time")
		outage.path = func(from, to place) (effect, bool) { return cutOff(4, 0, from, to) }
		outage.silent = func(at place) bool { return at.node == 4 }
		w.inject(outage)
		if found := ofServices(w.run(30 * time.Second)); len(found) != 1 {
			t.Errorf("with an address %q: %d findings about DNS, want one", address, len(found))
		}
	}
}

// TestNobodyClaimsTheAddressOfAnother has one agent say that it has the address of a node that is cut off, or of a pod
// whose tunnel is broken, on a link of its own. That would be two things to repair, neither of them broken.
func TestNobodyClaimsTheAddressOfAnother(t *testing.T) {
	for network, path := range map[mesh.Network]func(k, o int, from, to place) (effect, bool){
		mesh.Host: cutOff,
		mesh.Pod:  overlayOf(true, true),
	} {
		w := startWithEvidence(t, 6)
		liar, claimed := place{1, network}, usualAddress(place{2, network})
		w.inject(fault{
			path: func(from, to place) (effect, bool) { return path(2, 0, from, to) },
			evidence: func(at place, s *evidence.Snapshot) {
				if at == liar {
					s.Links = append(s.Links,
						evidence.Link{Name: "dummy0", Kind: "dummy", Up: true, LowerUp: true, MTU: 1500,
							Addrs: []netip.Prefix{netip.PrefixFrom(claimed, 32)}})
				}
			},
		})
		found := w.run(14 * time.Second)
		if len(found) != 1 || found[0].Kind == causes.AddressConflict ||
			slices.Contains(found[0].Location.Nodes, "node2") {
			t.Errorf("%s: %+v", network, found)
		}
	}
}

// TestNobodyGivesAFaultOfAnotherItsCause has one agent say of a node whose tunnel is broken that its own bridge has
// that pod network, or that a route of its LAN covers it, and of a node that is cut off that its address has another
// link address. No other node says so.
func TestNobodyGivesAFaultOfAnotherItsCause(t *testing.T) {
	const victim = 2
	for name, c := range map[string]struct {
		path func(k, o int, from, to place) (effect, bool)
		lie  func(s *evidence.Snapshot)
	}{
		"bridge": {overlayOf(true, true), func(s *evidence.Snapshot) {
			s.Link("cni0").Addrs = []netip.Prefix{netip.PrefixFrom(gateway(victim), 24)}
		}},
		"route": {overlayOf(true, true), func(s *evidence.Snapshot) {
			stray := evidence.Route{Dst: netip.PrefixFrom(vtepIP(victim), 25), Via: netip.MustParseAddr("192.0.2.254"),
				Dev: "eth0", Table: evidence.MainTable, Type: evidence.RouteUnicast}
			s.Routes = append([]evidence.Route{stray}, s.Routes...)
		}},
		"neighbour": {cutOff, func(s *evidence.Snapshot) {
			s.Neighbor(hostAddr(victim), "eth0").MAC = evidence.MAC{0x36, 0x59}
		}},
	} {
		for _, n := range []int{3, 6} {
			w := startWithEvidence(t, n)
			w.inject(fault{
				path: func(from, to place) (effect, bool) { return c.path(victim, 0, from, to) },
				evidence: func(at place, s *evidence.Snapshot) {
					if at == (place{1, mesh.Host}) {
						c.lie(s)
					}
				},
			})
			w.run(14 * time.Second)
			for _, f := range w.seen {
				if f.Kind == causes.AddressConflict {
					t.Errorf("%s, %d nodes: %s", name, n, f.Summary)
				}
			}
		}
	}
}

// TestNoFigureKeepsDiagnosisBusy has one agent say, while all is well, that more packets vanish at its node than there
// can be. Diagnosis never came back, and took memory until the server was killed.
func TestNoFigureKeepsDiagnosisBusy(t *testing.T) {
	w := startWithEvidence(t, 3)
	w.inject(fault{evidence: func(at place, s *evidence.Snapshot) {
		if at == (place{1, mesh.Host}) {
			s.Interval, s.Counters[evidence.IPInReceives].Growth = 1, math.MaxUint64
		}
	}})
	if found := w.run(time.Minute); len(found) > 0 {
		t.Errorf("%+v", found)
	}
}

// TestTroubleThatComesAndGoesHidesNoOther has one agent say in turn that two others do not answer it, while all packets
// of full size are lost between pods: that was taken for what such trouble leaves behind, for as long as it came back.
func TestTroubleThatComesAndGoesHidesNoOther(t *testing.T) {
	w := newWorld(t, 8, nil).start()
	comesAndGoes := fault{path: func(from, to place) (effect, bool) {
		turn := int(w.now.Sub(epoch)/(5*time.Second)) % 2
		return dies(true, true), from.node == 0 && to.node == 1+turn
	}}
	w.inject(comesAndGoes)
	w.run(30 * time.Second)
	w.inject(comesAndGoes, fault{path: func(from, to place) (effect, bool) {
		return effect{fails: onlyBig, size: 1400}, kindIs(from, to, pp)
	}})
	found := w.run(30 * time.Second)
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == causes.MTUBlackhole }) {
		t.Errorf("found %+v", found)
	}
}

// TestWhatOneAgentMakesUpHidesNoPair has one agent say that nearly half of all others do not answer it, while two
// others really do not reach each other: there were too many pairs to tell any.
func TestWhatOneAgentMakesUpHidesNoPair(t *testing.T) {
	t.Parallel()
	for name, e := range map[string]effect{"dead": dies(true, true), "big": {fails: onlyBig, size: 1400}} {
		w := newWorld(t, 60, nil).start()
		w.inject(fault{path: func(from, to place) (effect, bool) {
			return e, from.node == 0 && to.node > 0 && to.node < 30 || between(from, to, 40, 50)
		}})
		found := w.run(15 * time.Second)
		if !slices.ContainsFunc(found,
			func(f Finding) bool { return slices.Equal(f.Location.Nodes, []string{"node41", "node51"}) }) {
			t.Errorf("%s: found %+v", name, found)
		}
	}
}

// TestADeadNodeHidesNoLossOfOthers: whoever controls one node can switch it off, and the last agents to notice that
// take it for loss.
func TestADeadNodeHidesNoLossOfOthers(t *testing.T) {
	const dead = 7
	off := fault{
		path:   func(from, to place) (effect, bool) { return dies(true, true), touches(from, to, dead) },
		silent: func(at place) bool { return at.node == dead },
	}
	w := newWorld(t, 8, nil).start()
	w.inject(off)
	w.run(20 * time.Second)
	w.inject(off, fault{path: func(from, to place) (effect, bool) {
		return effect{lossy: 0.3}, from.node != to.node && from.node != dead && to.node != dead
	}})
	found := w.run(30 * time.Second)
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == causes.PartialLoss }) {
		t.Errorf("found %+v", found)
	}
}

// TestANodeClaimsNoPodOfAnother has both agents of a node say that its pods are in the network of a node whose tunnel
// is broken, and that the agent's pod has the address of the one there. No other node sends anything there.
func TestANodeClaimsNoPodOfAnother(t *testing.T) {
	const liar, victim = 1, 2
	w := startWithEvidence(t, 6)
	w.inject(fault{
		path: func(from, to place) (effect, bool) { return overlayOf(true, true)(victim, 0, from, to) },
		evidence: func(at place, s *evidence.Snapshot) {
			switch at {
			case place{liar, mesh.Host}:
				s.Link("cni0").Addrs = []netip.Prefix{netip.PrefixFrom(gateway(victim), 24)}
			case place{liar, mesh.Pod}:
				s.Link("eth0").Addrs = []netip.Prefix{netip.PrefixFrom(podAddr(victim), 24)}
			}
		},
	})
	w.run(14 * time.Second)
	for _, f := range w.seen {
		if f.Kind == causes.AddressConflict {
			t.Error(f.Summary)
		}
	}
}

// TestPathsThatComeAndGoHideNoOthers has one agent say each second that a third of the others does not answer it, or
// does, while many paths fail in no pattern: that seemed to grow or to end for ever.
func TestPathsThatComeAndGoHideNoOthers(t *testing.T) {
	liar := place{0, mesh.Pod}
	w := newWorld(t, 30, nil).start()
	w.inject(fault{path: func(from, to place) (effect, bool) {
		if from == liar {
			return effect{fails: everything}, w.now.Second()%2 == 0 && draw(from, to, 5, 3) == 0
		}
		return effect{fails: everything}, draw(from, to, 0, 50) == 0
	}})
	found := w.run(30 * time.Second)
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == causes.Unexplained }) {
		t.Errorf("found %+v", found)
	}
}
