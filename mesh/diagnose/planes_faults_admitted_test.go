package diagnose

import (
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// admittedScenes are filters between nodes that admit some kinds of packets. The packets of pods travel in others, so
// that nothing of what pods send arrives.
func admittedScenes() []planeScenes {
	onlyUDP := [probe.Kinds]bool{probe.UDP: true, probe.MTU: true}
	but := func(e effect) func(from, to place) (effect, bool) {
		return func(from, to place) (effect, bool) {
			if kindIs(from, to, pp, hp) {
				return dies(true, true), from.node != to.node
			}
			return e, from.node != to.node
		}
	}
	onlyTCP, onlyPings := but(effect{fails: onlyUDP, forth: true, back: true}), but(effect{fails: notPing, forth: true})
	at := func(hits func(from, to place) bool,
		path func(from, to place) (effect, bool)) func(from, to place) (effect, bool) {
		return func(from, to place) (effect, bool) {
			e, isHit := path(from, to)
			return e, isHit && hits(from, to)
		}
	}
	ofNode := func(from, to place) bool { return touches(from, to, sick) }
	ofPair := func(from, to place) bool { return between(from, to, sick, 4) }
	ofHalf := func(from, to place) bool { return from.node/3 != to.node/3 }
	untrue := []string{"do not reach each other", "and other nodes are lost", "cable", "the switch"}
	return []planeScenes{{plane{name: "flannel, filtered but for", reads: flannelVXLAN}, []planeFault{
		{name: "TCP, everywhere", path: onlyTCP, untrue: untrue},
		{name: "TCP, at a node", path: at(ofNode, onlyTCP), untrue: untrue},
		{name: "TCP, between two nodes", path: at(ofPair, onlyTCP), untrue: untrue},
		{name: "TCP, between zones", path: at(ofHalf, onlyTCP), untrue: untrue},
		{name: "pings, since a card spoils checksums", path: func(from, to place) (effect, bool) {
			e := effect{fails: notPing, forth: from.node == sick, back: to.node == sick}
			return e, from.node != to.node && ofNode(from, to)
		}, change: atPeers(func(n *node) { grow(n.Snapshot, evidence.UDPInCsumErrors, 80) }),
			untrue: []string{"security group", "and other nodes are lost"}},
		{name: "what a card does not spoil on its way in", path: overlayIn,
			change: atSick(func(n *node) { grow(n.Snapshot, evidence.UDPInCsumErrors, 80) }),
			untrue: []string{"UDP port"}},
		{name: "pings, everywhere", path: onlyPings, untrue: untrue},
		{name: "pings, at a node", path: at(ofNode, onlyPings), untrue: untrue},
		{name: "pings, between two nodes", path: at(ofPair, onlyPings), untrue: untrue},
		{name: "pings, between zones", path: at(ofHalf, onlyPings), untrue: untrue},
	}}}
}
