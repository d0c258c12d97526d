package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

var onlyNewFlowsFail = effect{fails: onlyTCP, lossy: 0.2, forth: true}

// statefulFirewall cuts off the pods of the sick node. toHost says what happens to a peer's path to the node itself.
func statefulFirewall(toHost func(from place) effect) fault {
	return fault{
		path: func(from, to place) (effect, bool) {
			if to.network == mesh.Host {
				return toHost(from), to.node == sick
			}
			return effect{fails: everything, forth: true}, touches(from, to, sick)
		},
		evidence: onSick(func(s *evidence.Snapshot) { vanish(s, 400) }),
	}
}

// On a busy node, other packets use up the kernel's ICMP errors, and the probes only time out.
func TestFirewall_RejectsIfBothEndsCountErrors(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name           string
		sent, received uint32 // a second
		want           causes.Cause
	}{
		{"no errors", 0, 0, causes.HostFirewallDrop},
		{"errors for its own pods", 5, 0, causes.HostFirewallDrop},
		{"errors from elsewhere", 0, 5, causes.HostFirewallDrop},
		{"errors for each peer", 4, 1, causes.HostFirewallReject},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := startWithEvidence(t, 5)
			w.records = func(r *evidence.Recording, _ *trial, at place) {
				counter, rate := evidence.ICMPInDestUnreachs, tt.received
				if at.node == sick {
					counter, rate = evidence.ICMPOutDestUnreachs, tt.sent
				}
				r.Counters[counter] = &evidence.Series{4: rate, 11: rate}
			}
			w.inject(statefulFirewall(func(place) effect { return onlyNewFlowsFail }))
			if found := w.run(30 * time.Second); len(found) != 1 || found[0].Cause != tt.want {
				t.Errorf("found %+v, want %s", found, tt.want)
			}
		})
	}
}

func TestFirewall_NeitherDropsNorRejectsAfterOneError(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 5)
	w.records = func(r *evidence.Recording, _ *trial, at place) {
		if at.node == sick {
			r.Counters[evidence.ICMPOutDestUnreachs] = &evidence.Series{4: 4, 11: 4}
		} else {
			r.Counters[evidence.ICMPInDestUnreachs] = &evidence.Series{4: 1}
		}
	}
	w.inject(statefulFirewall(func(place) effect { return onlyNewFlowsFail }))
	found := w.run(30 * time.Second)
	if len(found) != 1 || found[0].Kind != causes.PortBlocked || found[0].Cause != "" {
		t.Errorf("found %+v, want a blocked port without a cause", found)
	}
}

func TestFirewall_StillRejectsWhileNoProbeGetsAnError(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 7)
	toHost := onlyNewFlowsFail
	w.inject(statefulFirewall(func(place) effect { return toHost }))
	for _, toHost.code = range []probe.Code{probe.CodeHostUnreachable, probe.CodeTimeout} {
		if found := w.run(20 * time.Second); len(found) != 1 || found[0].Cause != causes.HostFirewallReject {
			t.Fatalf("with %v: found %+v", toHost.code, found)
		}
	}
}

func TestFirewall_ExplainsAPeerWhoseOldFlowsHaveEnded(t *testing.T) {
	t.Parallel()
	const peer = sick + 1
	w := startWithEvidence(t, 7)
	w.inject(statefulFirewall(func(from place) effect {
		if from == (place{peer, mesh.Host}) {
			return effect{fails: notPing, forth: true}
		}
		return onlyNewFlowsFail
	}))
	if found := w.run(time.Minute); len(found) != 1 || found[0].Kind != causes.PortBlocked {
		t.Errorf("found %+v, want only the node's firewall", found)
	}
}

func TestFirewall_StillRejectsOnceOldFlowsHaveEnded(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 7)
	haveEnded := false
	w.inject(statefulFirewall(func(from place) effect {
		e := onlyNewFlowsFail
		if haveEnded && from == (place{0, mesh.Host}) {
			e = effect{fails: notPing, forth: true}
		}
		e.code = probe.CodeHostUnreachable
		return e
	}))
	for _, haveEnded = range []bool{false, true} {
		if found := w.run(time.Minute); len(found) != 1 || found[0].Cause != causes.HostFirewallReject {
			t.Fatalf("flows have ended: %v; found %+v", haveEnded, found)
		}
	}
}

// The node's pod cannot report, so the only receipts are those of the requests that leave the node.
func TestFirewall_DoesNotSayThatInboundRequestsArrive(t *testing.T) {
	t.Parallel()
	w := startWithEvidence(t, 7)
	w.inject(fault{
		path: func(from, to place) (effect, bool) {
			if to.network == mesh.Host {
				return effect{fails: onlyTCP, forth: true}, to.node == sick
			}
			return effect{fails: everything, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
		},
		silent: func(at place) bool { return at == place{sick, mesh.Pod} },
	})
	want := "Packets are lost on their way to " + w.names[sick]
	if found := w.run(30 * time.Second); len(found) != 1 || !strings.Contains(found[0].Summary, want) {
		t.Errorf("found %+v, want %q", found, want)
	}
}

// A rule in FORWARD rejects TCP. The agent answers its own node, and its own connections fail too.
func TestFirewall_RejectedForwardingIsOneFindingAndNoFaultOfTheAgent(t *testing.T) {
	t.Parallel()
	for name, counts := range map[string]func(place, *evidence.Snapshot){
		"with an ICMP error": countsUnsent(place{sick, mesh.Host}),
		"with a reset":       nil,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			w.evidence, w.services, w.asked = true, true, withAPIServer
			w.start()
			pod := place{sick, mesh.Pod}
			w.inject(who(podsOfThird).fails("tcp server registry", probe.CodeRefused, "refused"), fault{
				evidence: counts,
				path: func(from, to place) (effect, bool) {
					isForwarded := from.node != to.node && (from == pod || to == pod)
					return effect{fails: onlyTCP, code: probe.CodeRefused}, isForwarded
				},
			})
			found := w.run(40 * time.Second)
			said := strings.Join(sentences("", found), "\n")
			if len(found) != 1 || found[0].Cause != causes.TCPFiltered || found[0].Severity != causes.Critical {
				t.Fatalf("found %s", said)
			}
			for _, f := range w.seen {
				if f.ID != found[0].ID || strings.Contains(f.Summary, "host firewall") {
					t.Errorf("earlier: %s", f.Summary)
				}
			}
			want := []string{"a filter for forwarded packets on node3", "a NetworkPolicy"}
			if counts != nil {
				want = nil
			}
			if !slices.Equal(found[0].Alternatives, want) || (found[0].Grade() == Proven) != (counts != nil) {
				t.Errorf("want the likely causes %q: %s", want, said)
			}
		})
	}
}

// The alert goes out before the experiment has ended, and new labels would page again.
func TestFirewall_TheAlertOfAPairNamesTheNodeWithTheRule(t *testing.T) {
	t.Parallel()
	const sender, receiver = sick - 1, sick
	for name, tt := range map[string]struct {
		culprit int
		code    probe.Code
		counts  func(place, *evidence.Snapshot)
		grades  int
	}{
		"INPUT":  {receiver, probe.CodeTimeout, onSick(func(s *evidence.Snapshot) { vanish(s, 400) }), 2},
		"OUTPUT": {sender, probe.CodeNotPermitted, countsUnsent(place{sender, mesh.Host}), 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := settledWorld(t, 5)
			w.inject(fault{evidence: tt.counts, path: func(from, to place) (effect, bool) {
				e := dies(from.node == sender, from.node == receiver)
				if from == (place{sender, mesh.Host}) {
					e.code = tt.code
				}
				return e, between(from, to, sender, receiver)
			}})
			var grades []Grade
			var alerts []Labels
			for range 60 {
				for _, f := range w.step(500 * time.Millisecond) {
					grades, alerts = append(grades, f.Grade()), append(alerts, f.Alert)
				}
			}
			grades, alerts = slices.Compact(grades), slices.Compact(alerts)
			isProven := len(grades) == tt.grades && grades[tt.grades-1] == Proven
			if !isProven || len(alerts) != 1 || alerts[0].Node != w.names[tt.culprit] {
				t.Errorf("got the grades %v and the alerts %+v", grades, alerts)
			}
		})
	}
}

// The other nodes have a list of allowed addresses that lacks this node's.
func TestFirewall_InspectsAPeerForTheAddressThatItDrops(t *testing.T) {
	t.Parallel()
	w := settledWorld(t, 5)
	w.inject(fault{
		path: nodeOutward,
		evidence: func(at place, s *evidence.Snapshot) {
			if at.network == mesh.Host && at.node != sick {
				vanish(s, 400)
			}
		},
	})
	check := onlyUnproven(t, w.run(30*time.Second)).Remedy[0].Command
	const traffic = "-inspect 'in tcp/8095,tcp/8096,udp/8095,udp/8096,udp/8472 from 192.0.2.3/32'"
	if !strings.HasSuffix(check, traffic) || strings.Contains(check, "node/node3") {
		t.Errorf("got %s", check)
	}
}
