package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// packets draws a walk with a letter for each hop: seen, lost, not reached or unknown.
func packets(hops []walk.Hop) (letters string) {
	for _, h := range hops {
		letters += string(h.Packet[:1])
	}
	return letters
}

// conclusion returns the node and hops of a finding's concluded cause, or "".
func conclusion(f *Finding) string {
	for _, c := range f.Claims {
		if c.Grade == causes.Concluded {
			return strings.Join(append([]string{c.Node}, c.Hops...), " ")
		}
	}
	return ""
}

func TestWalk_NeverClearsAllHopsOfALostPacket(t *testing.T) {
	sweep.Only(t)
	for _, f := range shownFaults() {
		t.Run(f.name, func(t *testing.T) {
			w := startWithEvidence(t, 5)
			w.inject(f.truth(w, 2, 4).fault)
			found := w.run(14 * time.Second)
			if len(found) != 1 {
				t.Fatalf("got %d findings, want 1", len(found))
			}
			if got := packets(found[0].Walk); got != "" && !strings.ContainsAny(got, "lu") {
				t.Errorf("the packet is lost nowhere: %s, %s", got, found[0].Summary)
			}
		})
	}
}

// tunnelIdles makes a tunnel send and receive nothing.
func tunnelIdles(s *evidence.Snapshot) { s.Link("flannel.1").TX.Packets = 200 }

// directRouting gives the first three nodes plain routes to each other's pods, and the rest likewise.
func directRouting(at place, s *evidence.Snapshot) {
	for m := range 5 {
		for i := range s.Routes {
			if r := &s.Routes[i]; r.Dst == podNet(m) && m != at.node && m < 3 == (at.node < 3) {
				r.Via, r.Dev, r.Onlink = hostAddr(m), "eth0", false
			}
		}
	}
}

func TestWalk_BracketsTheLoss(t *testing.T) {
	t.Parallel()
	type path = func(from, to place) (effect, bool)
	at := func(of func(k, o int, from, to place) (effect, bool)) path {
		return func(from, to place) (effect, bool) { return of(sick, 0, from, to) }
	}
	undelivered := func(s *evidence.Snapshot) { vanish(s, 230) }
	forwardDrops := func(s *evidence.Snapshot) {
		grow(s, evidence.IPInReceives, 230)
		grow(s, evidence.IPForwarded, 230)
	}
	fromNode2 := func(from, to place) (effect, bool) {
		return dies(from.node == 1, from.node == sick), between(from, to, 1, sick)
	}
	plainHosts := func(w *world) { w.lacks, w.reads = pods, planeOf(1500, 24, func(*node) {}) }
	routed := func(w *world) { w.hostRoutes = true }
	for _, c := range []struct {
		name  string
		setup func(*world)
		path  path
		// change is made on node3, and everywhere on all nodes.
		change     func(*evidence.Snapshot)
		everywhere func(place, *evidence.Snapshot)

		cause              causes.Cause
		concluded, packets string
		check              string
	}{
		{name: "the tunnel's port is closed", path: at(overlayOf(true, false)), change: undelivered,
			cause: causes.VXLANPortBlocked, concluded: "node3 arrival", packets: "sssssslnn",
			check: "-inspect 'in udp/8472 from"},
		{name: "the tunnel's port is closed in front of the node", path: at(overlayOf(true, false)),
			change: tunnelIdles,
			cause:  causes.VXLANPortBlocked, packets: "lllllllll",
			check: "and udp port 8472"},
		{name: "the tunnel's port is closed outbound", path: at(overlayOf(false, true)),
			change: func(s *evidence.Snapshot) {
				grow(s, evidence.IPOutRequests, 230)
				s.Link("flannel.1").TX.Dropped = 230
			}, cause: causes.VXLANPortBlocked, concluded: "node3 routing outer_route", packets: "sslllnnnn"},
		{name: "the tunnel's port is closed with direct routing", everywhere: directRouting,
			path: func(from, to place) (effect, bool) {
				e, isHit := overlayOf(true, false)(sick, 0, from, to)
				return e, isHit && max(from.node, to.node) > sick
			}, change: func(s *evidence.Snapshot) { undelivered(s); tunnelIdles(s) },
			cause: causes.VXLANPortBlocked, concluded: "node3 arrival", packets: "sssssslnn"},
		{name: "a VPN drops what pods send to the node", change: undelivered,
			path: func(from, to place) (effect, bool) {
				isLocal := from.node == sick && to.node == sick
				return dies(from.network == mesh.Pod, from.network == mesh.Host),
					isLocal || from == place{sick, mesh.Host} && to.network == mesh.Pod
			}, cause: causes.HostFirewallDrop, concluded: "node3 arrival", packets: "ssssssl",
			check: "-inspect 'in tcp/8095,"},
		{name: "FORWARD is flushed on a routed network", setup: routed, path: at(forwardingOf), change: forwardDrops,
			cause: causes.ForwardDropped, concluded: "node3 into_node routing arrival delivery", packets: "sllnnnnn",
			check: "-inspect 'forward from"},
		{name: "the same with an agent that does not count sent packets", setup: routed, path: at(forwardingOf),
			change: func(s *evidence.Snapshot) {
				forwardDrops(s)
				s.Counters[evidence.IPOutTransmits].Known = false
			}, packets: "llllllll"},
		{name: "a plain host drops one peer", setup: plainHosts, path: fromNode2, change: undelivered,
			cause: causes.HostFirewallDrop, concluded: "node3 arrival", packets: "sssl"},
		{name: "the network drops one direction", setup: plainHosts, path: fromNode2, packets: "llll",
			everywhere: withoutFilters, cause: causes.UnderlayFiltered},
		{name: "a tc program may drop one direction", setup: plainHosts, path: fromNode2, packets: "llll",
			everywhere: func(_ place, s *evidence.Snapshot) {
				s.Controls = []evidence.Control{{Dev: "eth0", Ingress: "bpf"}}
			}},
		{name: "a rule drops some packets", change: undelivered, path: func(from, to place) (effect, bool) {
			return effect{lossy: 0.3, forth: to.node == sick, back: from.node == sick}, touches(from, to, sick)
		}, cause: causes.HostFirewallDrop, concluded: "node3 arrival"},
		{name: "rp_filter is no firewall", setup: plainHosts, path: fromNode2, packets: "llll",
			change: func(s *evidence.Snapshot) { undelivered(s); grow(s, evidence.IPReversePathFilter, 230) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 5, nil)
			if w.evidence = true; c.setup != nil {
				c.setup(w)
			}
			w.start().inject(fault{path: c.path, evidence: func(at place, s *evidence.Snapshot) {
				if c.everywhere != nil {
					c.everywhere(at, s)
				}
				if c.change != nil && at == (place{sick, mesh.Host}) {
					c.change(s)
				}
			}})
			found := w.run(14 * time.Second)
			if len(found) != 1 {
				t.Fatalf("want one finding, got %s", sentences("", found))
			}
			f := &found[0]
			if f.Cause != c.cause || conclusion(f) != c.concluded || packets(f.Walk) != c.packets ||
				!strings.Contains(f.Check, c.check) {
				t.Errorf("got cause %q at %q, walk %q, check %q: %s", f.Cause, conclusion(f), packets(f.Walk), f.Check,
					f.Summary)
			}
			if slices.ContainsFunc(f.Walk, func(h walk.Hop) bool {
				return h.Node == "node3" && h.Packet == walk.Lost && h.State == walk.OK
			}) {
				t.Errorf("a hop of node3 is ok inside the bracket: %+v", f.Walk)
			}
		})
	}
}

// After a repair, the paths show loss and the counters show drops for a while.
func TestWalk_CountersOfARepairedFilterOpenNoFinding(t *testing.T) {
	w := startWithEvidence(t, 5)
	counts := onSick(func(s *evidence.Snapshot) { grow(s, evidence.IPOutRequests, 230) })
	intoPod := func(e effect) fault {
		return fault{evidence: counts, path: func(from, to place) (effect, bool) {
			return e, from.node != sick && to == place{sick, mesh.Pod}
		}}
	}
	w.inject(intoPod(dies(true, false)))
	w.run(14 * time.Second)
	w.become(intoPod(effect{lossy: 0.3, forth: true, isPast: true}))
	w.run(10 * time.Second)
	w.heal()
	w.run(10 * time.Second)
	w.onlyEver(causes.PodIngressBlocked)
}
