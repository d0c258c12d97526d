package proof

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// bgpRules are about daemons without any session. They precede the rules about the routes that these lack.
var bgpRules = []Rule{
	{
		Cause: causes.BGPAddressWrong, Symptoms: atPods | atNodeCut | atCluster, Eval: bgpAddressWrong,
		At:      walk.Routes,
		Title:   "BGP on {node} uses an address that is not the node's",
		Detail:  "The daemon has no session. It uses {got} of {device}, but the node's address is {want}.",
		Cluster: message.Text{Title: "BGP {probably}uses addresses that are not those of the nodes"},
	},
	{
		Cause: causes.BGPSessionDown, Kind: causes.RoutingBroken, Symptoms: atCluster, Eval: noSessions,
		At: walk.Routes, Title: "The BGP daemons of {holder} have no session",
		Detail: "Only the default route leads to the pods of other nodes.",
	},
}

// lacksSessions reports whether the BGP daemon of a node has no session.
func (in *Input) lacksSessions(n int) bool {
	return in.isFresh(n) && in.Host(n).BGP != nil && len(in.Host(n).BGP.Peers) == 0 && in.announcesPods(n)
}

// announcesPods reports whether BGP distributes the routes to pods, and not only other addresses as for MetalLB.
func (in *Input) announcesPods(n int) bool {
	s := in.Host(n)
	isOwnBlock := func(r evidence.Route) bool {
		return nodestate.IsOfDaemon(r) && r.Type == evidence.RouteBlackhole && r.Dst.Contains(in.Addr(n, mesh.Pod))
	}
	return s.Listens("tcp", evidence.BGPPort) && (slices.ContainsFunc(s.Routes, isOwnBlock) || in.AreRoutesAnnounced())
}

// lacksPodRoutes reports whether the lost packets for pods have no route of their own.
func (in *Input) lacksPodRoutes() bool {
	return onLostPackets(func(l *lookup) *Result {
		if !l.hasOnlyDefault() {
			return nil
		}
		return in.result()
	})(in) != nil
}

// onMostWithoutSessions is onMost for nodes without a BGP session, if only pod paths fail and their routes are missing.
func (in *Input) onMostWithoutSessions(eval func(n int) *Result) *Result {
	if in.Cells.Touches(hh) || !in.lacksPodRoutes() {
		return nil
	}
	return in.onMost(func(n int) *Result {
		if !in.lacksSessions(n) {
			return nil
		}
		return eval(n)
	})
}

func noSessions(in *Input) *Result {
	return in.onMostWithoutSessions(func(n int) *Result {
		return in.shown(n, in.NewFact(n, "BGP sessions", "0", "some"))
	})
}

// bgpAddressWrong looks for daemons that try in vain to connect by another address than that of their node. That is
// proof if the other end is known by its node's address. Otherwise all may be meant to use a second network.
func bgpAddressWrong(in *Input) *Result {
	return in.onMostWithoutSessions(func(n int) *Result {
		used, other := in.bgpAddress(n)
		if !used.IsValid() {
			return nil
		}
		own := in.Addr(n, mesh.Host)
		v := in.shown(n, in.NewFact(n, "address of its BGP connections", used.String(), own.String()))
		if in.nodeAt(other) == none {
			v.Proof = causes.Eliminated
		}
		if in.tunnel == "" {
			v.Kind = causes.RoutingBroken
		}
		return v.with(Args{Got: used.String(), Want: own.String(), Device: in.Holder(n, used).Name})
	})
}

// bgpAddress returns another address of a node than its own by which it or a peer tries to open a session, and the
// address of the other end. Both are zero if there is none.
func (in *Input) bgpAddress(n int) (used, other netip.Addr) {
	own := in.Addr(n, mesh.Host)
	isOther := func(a netip.Addr) bool { return a != own && a.Is6() == own.Is6() && in.Holder(n, a) != nil }
	attemptsOf := func(m int) []evidence.BGPAttempt {
		if !in.isFresh(m) {
			return nil
		}
		return in.Host(m).BGPAttempts
	}
	for _, a := range attemptsOf(n) {
		if isOther(a.Source) {
			return a.Source, a.Peer
		}
	}
	for _, m := range in.Healthy {
		for _, a := range attemptsOf(m) {
			if m != n && isOther(a.Peer) && in.Holder(m, a.Peer) == nil {
				return a.Peer, a.Source
			}
		}
	}
	return used, other
}
