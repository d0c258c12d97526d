package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// named is a fault with a name.
type named struct {
	name string
	fault
	// untrue are words that are false where it is in force.
	untrue []string
}

// wideFaults hit many nodes, the sick one among them.
func wideFaults() []named {
	rack := func(from, to place) (effect, bool) { return dies(true, true), from.node/3 != to.node/3 }
	return []named{
		{name: "the agents' port is closed on all nodes",
			fault: fault{path: onOther(effect{fails: notPing, forth: true}, hh, ph)}},
		{name: "all tunnels are dead", fault: fault{path: everyOverlay}},
		{name: "a policy denies new connections to all pods", fault: fault{path: onOther(dies(true, false), pp, hp)}},
		{name: "pings are filtered", fault: fault{path: onOther(effect{fails: onlyPing, forth: true}, hh, ph, hp, pp)}},
		{name: "TCP is filtered", fault: fault{path: onOther(effect{fails: onlyTCP, forth: true}, hh, ph, hp, pp)}},
		{name: "pods' packets are too big",
			fault: fault{path: onOther(effect{fails: onlyBig, code: probe.CodeTooBig, size: 1400}, pp, hp)}},
		{name: "the core loses packets", fault: fault{path: onOther(effect{lossy: 0.2, forth: true}, hh, ph, hp, pp)}},
		{name: "a member of the core's bond is dead",
			fault: fault{path: onOther(effect{flows: 0x1111}, hh, ph, hp, pp)}},
		{name: "two racks are apart", fault: fault{path: rack}},
		{name: "pods of two racks are apart", fault: fault{path: func(from, to place) (effect, bool) {
			e, isHit := rack(from, to)
			return e, isHit && kindIs(from, to, pp, hp)
		}}, untrue: []string{"The network is split", "Only pings pass"}},
		{name: "no pods reach their own nodes", fault: fault{path: func(from, to place) (effect, bool) {
			return dies(true, true), from.node == to.node
		}}},
		{name: "all host agents are gone", fault: fault{path: refusedBy(mesh.Host, true), silent: hosts}},
	}
}

// narrowFaults hit the sick node, or it and its clone.
func narrowFaults() []named {
	podAgent := place{sick, mesh.Pod}
	return []named{
		{name: "a node is down", fault: fault{path: nodeCutOff, silent: silentSick},
			untrue: []string{"Traffic between the pods"}},
		{name: "a node is cut off", fault: fault{path: nodeCutOff}},
		{name: "a node's tunnel takes nothing in", fault: fault{path: overlayIn}},
		{name: "a node's tunnel is dead", fault: fault{path: overlayBoth}},
		{name: "a node does not forward", fault: fault{path: podsBoth, evidence: func(at place, s *evidence.Snapshot) {
			if hostOf(at, sick) {
				s.Sysctls["net.ipv4.ip_forward"] = 0
			}
		}}},
		{name: "a filter loses a node's pods", fault: fault{path: podsBoth}},
		{name: "a node's pods are cut off", fault: fault{path: podDetached}},
		{name: "a policy keeps others from a node's pods", fault: fault{path: podIngress}},
		{name: "a policy keeps a node's pods from others", fault: fault{path: podsOut}},
		{name: "nothing new gets into a node itself", fault: fault{path: func(from, to place) (effect, bool) {
			return dies(true, false), from.node != sick && to == place{sick, mesh.Host}
		}}},
		{name: "a pod agent is gone", fault: fault{path: func(_, to place) (effect, bool) {
			return effect{fails: notPing, code: probe.CodeRefused, forth: true}, to == podAgent
		}, silent: func(at place) bool { return at == podAgent }},
			untrue: []string{"cut off", "policy rules and routes"}},
		{name: "a pod agent hangs", fault: fault{path: func(_, to place) (effect, bool) {
			hung := [probe.Kinds]probe.Code{probe.TCP: probe.CodeHung}
			return effect{fails: notPing, codes: hung, forth: true}, to == podAgent
		}, silent: func(at place) bool { return at == podAgent }}, untrue: []string{"cut off"}},
		{name: "a host agent hangs", fault: fault{path: func(_, to place) (effect, bool) {
			hung := [probe.Kinds]probe.Code{probe.TCP: probe.CodeHung}
			return effect{fails: notPing, codes: hung, forth: true}, hostOf(to, sick)
		}, silent: func(at place) bool { return hostOf(at, sick) }},
			untrue: []string{"firewall of node3", "lost on their way", "to node3 are blocked", "other nodes are lost"}},
		{name: "a node's pods do not reach it", fault: fault{path: podToOwnNode}},
		{name: "a node loses packets", fault: fault{path: lossInto}},
		{name: "a node's port carries less", fault: fault{path: func(from, to place) (effect, bool) {
			return effect{fails: bigAndTCP, size: 1400}, touches(from, to, sick)
		}}, untrue: []string{"Packets between node3 and other nodes are lost"}},
		{name: "two nodes do not meet", fault: fault{path: unmet}},
		{name: "pods of two nodes do not meet", fault: fault{path: pairOut}},
	}
}

// TestAFaultWithinAWiderOne has a node fail while all nodes, or many, have another trouble. What is said of the one
// must not call well what the other has broken.
func TestAFaultWithinAWiderOne(t *testing.T) {
	sweep.Only(t)
	for _, wide := range wideFaults() {
		for _, narrow := range narrowFaults() {
			t.Run(wide.name+"/"+narrow.name, func(t *testing.T) {
				t.Parallel()
				w := plane{reads: flannelVXLAN}.start(t)
				w.since = epoch
				first, second := wide.fault, narrow.fault
				first.began, second.began = w.now, w.now.Add(12*time.Second)
				w.faults = []fault{first, second}
				found := w.run(45 * time.Second)
				for _, f := range found {
					said := strings.Join(sentences("", []Finding{f}), "\n")
					if claims := w.falseClaims(&f, found...); len(claims) > 0 {
						t.Errorf("%q is not so here:\n%s", claims, said)
					}
					for _, word := range slices.Concat(wide.untrue, narrow.untrue) {
						if strings.Contains(said, word) {
							t.Errorf("%q is false here:\n%s", word, said)
						}
					}
				}
			})
		}
	}
}
