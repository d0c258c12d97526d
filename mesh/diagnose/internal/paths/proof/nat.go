package proof

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
)

var natRules = []Rule{{
	Cause: causes.AddressTranslated, Symptoms: atDead | atConnections | atQuality, At: advice.AnyHop,
	Eval:   when(func(in *Input) bool { return in.Cells.Touched(locate.Out) != 0 }, sourceTranslated),
	Title:  "NAT gives packets from {holder} a wrong source address",
	Detail: "Peers receive probes of {address} from {got}, which the node does not have. {observed}",
	Remedy: remedy.DeleteSourceNAT,
}}

// sourceTranslated looks for peers that have begun to receive the lost probes of a node from one foreign address.
func sourceTranslated(in *Input) *Result {
	if !in.IsNode() || !in.isFresh(in.Node) || !in.Host(in.Node).HasRead("addresses") {
		return nil
	}
	const maxReceivers = 16
	peers := in.Peers
	if len(peers) == 0 {
		peers = in.Healthy
	}
	for _, kind := range []mesh.PathKind{pp, hh} {
		network, _ := kind.Ends()
		own, receivers := in.Addr(in.Node, network), map[netip.Addr]int{}
		for _, peer := range locate.Spread(peers, maxReceivers) {
			from, to, _ := in.Stats.Ends(in.Node, peer, kind)
			source := in.Stats.View.OtherSource(from, to, in.Stats.Family)
			if !source.IsValid() || in.Holder(in.Node, source) != nil || in.isAgentAddress(source) {
				continue
			}
			if receivers[source]++; receivers[source] == 2 {
				fact := in.NewFact(peer, "source of the probes of "+own.String(), source.String(), own.String())
				fact.IsExternal = true
				v := in.shown(in.Node, fact)
				if network == mesh.Pod {
					v.Args.Holder = "pods of " + in.Name(in.Node)
				}
				v.Args.Address, v.Args.Got = own.String(), source.String()
				return v
			}
		}
	}
	return nil
}

// isAgentAddress reports whether any agent has an address. A sender may have held it as well, in a conflict.
func (in *Input) isAgentAddress(addr netip.Addr) bool {
	return slices.ContainsFunc(in.Stats.All(), func(n int) bool { return in.Addr(n, mesh.Pod) == addr }) ||
		in.nodeAt(addr) != none
}
