package agent

import (
	"math/rand/v2"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
)

// perRank is how many peers of one rank are drawn. A message tries six, and those that failed lately come last.
const perRank = 32

// Relays returns peers to relay through, best first. Among equals chance decides, so that not all agents ask the same
// one. paths are the engine's, homes the nodes of the servers. Peers in kept, which have relayed before, are always
// listed while they are targets.
//
// A pod's own node comes first: it is still reached when the node forwards nothing, and until the probes have found
// that out, every other peer looks as good (a row that tried three of them came 5 s late). Next are the agents on a
// server's node, the only ones that reach it when the overlay is broken everywhere, then those on the host network.
// Where no other node answers, a node's own pod may still be heard: its packets can take another route. Strangers come
// after all others that answer: whoever has the gossip key can make up so many that no row would arrive.
// Before those that do not answer come the link-local addresses.
func (p *Plan) Relays(
	paths []probe.PathStatus, homes []string, kept []netip.AddrPort, local LinkLocals, random *rand.Rand,
) (out []netip.AddrPort) {
	var drawn [ranks]sample
	var always [ranks][]netip.AddrPort
	for i := range paths {
		column, addr := p.ColumnOf(paths[i].Target), paths[i].Target.Addr
		if column < 0 {
			continue
		}
		rank := relayRank(p.self.Node, homes, p.Table.Dest(column).Key, &paths[i])
		if slices.Contains(kept, addr) {
			always[rank] = append(always[rank], addr)
		} else {
			drawn[rank].offer(addr, random)
		}
	}
	for peer, addr := range local {
		always[linkLocalRank] = append(always[linkLocalRank], netip.AddrPortFrom(addr, peer.ProbePort))
	}
	for rank := range ranks {
		list := append(drawn[rank].peers, always[rank]...)
		random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		out = append(out, list...)
	}
	return out
}

// sample draws perRank peers, each with the same chance (Vitter, "Random sampling with a reservoir", algorithm R).
type sample struct {
	peers   []netip.AddrPort
	offered int
}

func (s *sample) offer(peer netip.AddrPort, random *rand.Rand) {
	s.offered++
	if len(s.peers) < perRank {
		s.peers = append(s.peers, peer)
	} else if i := random.IntN(s.offered); i < perRank {
		s.peers[i] = peer
	}
}

// ranks is the number of places among relays. relayRank gives all but linkLocalRank.
const ranks, linkLocalRank = 9, 6

// relayRank is the place of a peer among those that may relay for an agent on node while servers run
// on homes: 0 is asked first.
func relayRank(node string, homes []string, peer mesh.Key, path *probe.PathStatus) int {
	answers := path.Probes[probe.TCP].State == probe.OK && path.Probes[probe.UDP].State == probe.OK
	switch {
	case !answers && peer.Network == mesh.Host:
		return 7
	case !answers:
		return 8
	case path.Target.Stranger:
		return 5
	case peer.Network == mesh.Host && peer.Node == node:
		return 0
	case peer.Node != node && slices.Contains(homes, peer.Node):
		return 1
	case peer.Network == mesh.Host:
		return 2
	case peer.Node != node:
		return 3
	}
	return 4
}
