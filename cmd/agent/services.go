package agent

import (
	"net/netip"
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/service"
)

// watchServices probes the services that the servers name by now, as far as it is this agent's turn.
func (a *Agent) watchServices(servers []string, states map[string]*serverState) {
	targets, known := watched(a.cfg.Services, servers, states)
	if !known {
		return
	}
	nodes := a.plan.Load().Nodes
	targets = slices.DeleteFunc(targets, func(t service.Target) bool {
		return !t.IsAsked(a.cfg.Node, a.cfg.Network == mesh.Pod, nodes)
	})
	a.watch.SetTargets(append(targets, ofResolver(targets, a.resolvers)...))
}

// watched returns the services to probe: the agent's own, and after them those that the servers name and
// -services would accept. Each server speaks for itself: one that names none removes nothing that another named.
// known is false while no server has said anything.
func watched(
	own []service.Target, servers []string, states map[string]*serverState,
) (targets []service.Target, known bool) {
	targets = slices.Clone(own)
	for _, at := range slices.Sorted(slices.Values(servers)) { // of two with one name always the same counts
		list := states[at].services
		if list == nil {
			continue
		}
		known = true
		for _, t := range *list {
			told := service.Target{Name: t.Name, Kind: t.Kind, Address: t.Address, Query: t.Query, Told: true}
			if told.Check() == nil {
				targets = append(targets, told)
			}
		}
	}
	return targets, known
}

// ofResolver is the way to the name server that programs here ask first, where no target names it: a cache on every
// node, or a wrong address that only this node was given. It is asked for what the cluster's DNS is: while there is
// none, no name is known to ask for. One on loopback is another in each container.
func ofResolver(targets []service.Target, resolvers []netip.Addr) []service.Target {
	if len(resolvers) == 0 || resolvers[0].IsLoopback() || resolvers[0].Zone() != "" {
		return nil
	}
	addr, query := resolvers[0], ""
	for _, t := range targets {
		isDNS := t.Kind == probe.ServiceDNSUDP || t.Kind == probe.ServiceDNSTCP
		at, err := netip.ParseAddrPort(t.Address)
		if !isDNS || err != nil || probe.IsOutside(t.Name) {
			continue
		}
		if at.Addr() == addr {
			return nil
		}
		query = t.Query
	}
	if query == "" {
		return nil
	}
	name := "resolv.conf-" + strings.ReplaceAll(addr.String(), ":", "-") + "-udp"
	at := netip.AddrPortFrom(addr, 53).String()
	return []service.Target{{Name: name, Kind: probe.ServiceDNSUDP, Address: at, Query: query, Stranger: true}}
}
