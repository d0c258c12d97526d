package checks

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe"
)

var (
	// The wait gives gossip time to tell that the peer has restarted.
	connectionsBreak = rule{
		Kind: causes.ConnectionsBroken, Eval: always(causes.Unproven), For: 8 * time.Second,
		Title:  "Established connections of pods break {where}",
		Detail: "A connection between agents that was in use has failed ({detail}).",
		Remedy: remedy.FindLostState,
		Possible: []message.Possible{
			{Text: "lost conntrack or NAT entries"}, {Text: "a stateful firewall that has lost its state"},
		},
	}
	// The wait outlasts the time by which agents notice the same break earlier or later between themselves.
	serviceConnectionsBreak = rule{
		Kind: causes.ConnectionsBroken, Eval: always(causes.Unproven), For: 15 * time.Second,
		Title:  "Established connections through Services break on {nodes}",
		Detail: "A connection from the agent's pod to the Service of the netchecker server has failed ({detail}).",
		Remedy: remedy.FindLostState,
		Possible: []message.Possible{
			{Text: "lost conntrack or NAT entries"}, {Text: "a proxy or stateful firewall on the way to the server"},
		},
	}
	dnsSocketSticks = rule{
		Kind: causes.ConnectionsBroken, Eval: always(causes.Unproven), For: 10 * time.Second,
		Title: "DNS sockets that stay open get no answers on {nodes}",
		Detail: "New sockets get answers. Proxies and resolvers that keep one socket, such as nginx, cannot resolve " +
			"names.",
		Remedy: remedy.DeleteDNSEntries,
		Possible: []message.Possible{
			{Text: "a conntrack entry that still leads to a removed DNS pod", Cause: causes.EndpointGone},
		},
	}
)

// brokenFlow is a connection from the agent of a result to that of a peer.
type brokenFlow struct {
	result
	peer string
}

// heldConnections returns one suspect for all broken connections. Agents keep them in a ring, so that a node's fault
// breaks those with both its neighbours.
func heldConnections(in *Input, _ *History) []*suspect {
	flows, agents := in.brokenFlows()
	if len(flows) == 0 {
		return nil
	}
	first := &flows[0]
	s := &suspect{rule: connectionsBreak, check: accept.CheckHeldTCP, since: first.began(), nodes: blamedNodes(flows)}
	for i := range flows[:min(len(flows), maxFacts)] {
		s.facts = append(s.facts, flows[i].fact("connection to the pod on "+flows[i].peer, "it lasts"))
		s.results = append(s.results, flows[i].id())
	}
	where := "at " + causes.EnumerateNodes(s.nodes)
	if s.isPair = slices.Equal(s.nodes, finding.SortedSet([]string{first.node, first.peer})); s.isPair {
		where = "between " + causes.EnumerateNodes(s.nodes)
	} else if isMost(len(s.nodes), agents) {
		s.nodes, where = nil, "on most nodes"
	}
	s.args = map[string]string{"where": where, "detail": first.Detail}
	return []*suspect{s}
}

// brokenFlows also returns how many agents keep connections.
func (in *Input) brokenFlows() (flows []brokenFlow, agents int) {
	peers := sync.OnceValue(in.steadyPods)
	peerOf := func(r *result) string {
		at, _ := netip.ParseAddrPort(r.Address)
		return peers()[at.Addr()]
	}
	for _, name := range []string{probe.CheckHeldNext, probe.CheckHeldPrevious} {
		bad, all := in.failures(name, func(r *result) *inhibit.Request { return held(toOwnPod(r, peerOf(r))) })
		agents = max(agents, all)
		for _, r := range bad {
			if peer := peerOf(&r); peer != "" {
				flows = append(flows, brokenFlow{r, peer})
			}
		}
	}
	return flows, agents
}

// steadyPods returns the nodes of the pod agents that report and are neither new nor leaving, by address.
func (in *Input) steadyPods() map[netip.Addr]string {
	nodes := map[netip.Addr]string{}
	for i := range in.View.Len() {
		m := in.View.Agent(i)
		if m.Network == mesh.Pod && in.Standings.Allows(i, standing.Peer) {
			nodes[m.Primary()] = m.Node
		}
	}
	return nodes
}

// blamedNodes returns the nodes whose flows with two peers are broken, and both ends of the other flows.
func blamedNodes(flows []brokenFlow) []string {
	peers := map[string][]string{}
	for _, f := range flows {
		peers[f.node], peers[f.peer] = append(peers[f.node], f.peer), append(peers[f.peer], f.node)
	}
	hasTwo := func(node string) bool { return len(finding.SortedSet(peers[node])) > 1 }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(peers)), func(node string) bool {
		return !hasTwo(node) && hasTwo(peers[node][0])
	})
}

// heldService leaves out a connection if those between agents break at one of its ends too.
func heldService(in *Input, _ *History) []*suspect {
	route := in.Services.RouteToServer()
	bad, all := in.failures(probe.CheckHeldService, func(r *result) *inhibit.Request {
		q := request(r, probe.TCP, route)
		q.Through = in.Services.Untranslated(r.row)
		return held(q)
	})
	if len(bad) == 0 {
		return nil
	}
	flows, _ := in.brokenFlows()
	blamed := blamedNodes(flows)
	bad = slices.DeleteFunc(bad, func(r result) bool { return slices.Contains(blamed, r.node) })
	isBlamed := func(server mesh.Key) bool {
		return slices.Contains(blamed, server.Node) || server.Node == "" && len(blamed) > 0
	}
	if len(bad) == 0 || slices.ContainsFunc(route.To, isBlamed) {
		return nil
	}
	return []*suspect{suspectOf(serviceConnectionsBreak, bad, all, func(r *result) causes.Fact {
		return r.fact("connection to the Service "+r.Address, "it lasts")
	})}
}

func heldDNS(in *Input, _ *History) []*suspect {
	bad, all := in.failures(probe.CheckHeldDNS, func(r *result) *inhibit.Request { return held(in.query(r)) })
	if len(bad) == 0 {
		return nil
	}
	s := suspectOf(dnsSocketSticks, bad, all, func(r *result) causes.Fact {
		return r.fact("queries to "+r.Address+" from one socket", "answers")
	})
	server, _ := netip.ParseAddrPort(bad[0].Address)
	s.values = s.values.With(remedy.Values{"addressIP": remedy.Addr(server.Addr())})
	return []*suspect{s}
}
