package agent

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"netchecker/api/wire"
	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/probe"
	"netchecker/probe/evidence/read"
	"netchecker/probe/service"
)

// proxyHealthPort is kube-proxy's default.
const proxyHealthPort = 10256

// followChecks runs the checks that the servers want. A mesh on loopback has no pods to imitate.
func (a *Agent) followChecks(servers []string, states map[string]*serverState) {
	self, plan := a.gossip.Self(), a.plan.Load()
	wanted, isKnown := wantedChecks(servers, states)
	if !isKnown || self.Primary().IsLoopback() || wanted == a.checksWanted && plan == a.checksPlan {
		return
	}
	a.checksWanted, a.checksPlan = wanted, plan
	if self.Network == mesh.Host {
		a.checks.Set(a.nodeChecks(wanted, self, plan))
		return
	}
	a.checks.Set(slices.Concat(canaryChecks(wanted.Canary, plan), a.dnsChecks(wanted, plan),
		heldChecks(wanted, self, plan)))
}

// wantedChecks returns the wishes of the first server, in the order of their addresses, that has any. Servers learn of
// a canary at different times, so that may be another's.
func wantedChecks(servers []string, states map[string]*serverState) (wanted wire.Checks, isKnown bool) {
	for _, at := range slices.Sorted(slices.Values(servers)) {
		switch own := states[at].checks; {
		case own == nil || states[at].isUnreached:
		case !isKnown:
			wanted, isKnown = *own, true
		case wanted.Canary.UID == "":
			wanted.Canary = own.Canary
		}
	}
	return wanted, isKnown
}

func canaryChecks(c wire.Canary, plan *core.Plan) []service.Check {
	if !c.IsValid() {
		return nil
	}
	return []service.Check{
		service.Canary(probe.CheckCanaryPod, c.Pod, c.UID, plan.Nodes),
		service.Canary(probe.CheckCanaryService, c.Service, c.UID, plan.Nodes),
	}
}

// dnsChecks need the resolv.conf of a pod.
func (a *Agent) dnsChecks(wanted wire.Checks, plan *core.Plan) (list []service.Check) {
	if len(a.resolvers) == 0 || a.searchDomain == "" {
		return nil
	}
	resolver := netip.AddrPortFrom(a.resolvers[0], 53)
	if wanted.Lookups {
		known := slices.DeleteFunc(wanted.APIAddresses[:], func(addr netip.Addr) bool { return !addr.IsValid() })
		list = append(list, service.NameLookup(known, plan.Nodes))
	}
	if wanted.UpstreamDNS && service.IsSampled(a.cfg.Node, plan.Nodes) {
		list = append(list, service.Upstream(resolver))
	}
	if wanted.HeldConnections {
		list = append(list, service.HeldDNS(resolver, service.LookupName+".svc."+a.searchDomain))
	}
	return list
}

func heldChecks(wanted wire.Checks, self mesh.Agent, plan *core.Plan) (list []service.Check) {
	names := []string{probe.CheckHeldNext, probe.CheckHeldPrevious}
	for i, peer := range []mesh.Agent{plan.Next, plan.Previous} {
		if addr := peer.Primary(); wanted.HeldConnections && addr.IsValid() && addr.Is4() == self.Primary().Is4() {
			list = append(list, service.HeldTCP(names[i], netip.AddrPortFrom(addr, peer.ProbePort), peer.Boot))
		}
	}
	return list
}

// nodeChecks are those of a host agent. A host without a pod agent may be no node of a cluster.
func (a *Agent) nodeChecks(wanted wire.Checks, self mesh.Agent, plan *core.Plan) (list []service.Check) {
	if _, hasPod := plan.Roster.Find(mesh.Key{Node: self.Node, Network: mesh.Pod}); !hasPod {
		return nil
	}
	if wanted.LocalPods {
		list = append(list, a.localPodsCheck())
	}
	if wanted.ProxyHealth {
		list = append(list, service.ProxyHealth(netip.AddrPortFrom(self.Primary(), proxyHealthPort)))
	}
	return list
}

func (a *Agent) localPodsCheck() service.Check {
	const interval, whileUnsettled = 20 * time.Second, 5 * time.Second
	var reader read.PodReader
	var pods core.LocalPods
	started := time.Now()
	return service.Local(probe.CheckLocalPods, probe.ServiceRoutes,
		func(context.Context) (service.Result, time.Duration) {
			plan := a.plan.Load()
			peer := podAddrs(plan, plan.Next.Node)
			if len(peer) == 0 && time.Since(started) < whileUnsettled { // the way out is looked up to a peer
				return service.Result{Code: probe.CodeOff, Detail: "no pod of another node is known yet"}, time.Second
			}
			reading, err := reader.Read(podAddrs(plan, a.cfg.Node), peer)
			if err != nil {
				return service.Result{Code: probe.CodeOff, Detail: "cannot read the node's tables: " + err.Error()},
					interval
			}
			verdict := pods.Judge(time.Now(), reading)
			result := service.Result{State: verdict.State, Detail: verdict.Detail}
			if result.State == probe.Unknown {
				result.Code = probe.CodeOff
			}
			if verdict.IsUnsettled {
				return result, whileUnsettled
			}
			return result, interval
		})
}

// podAddrs returns the addresses of a node's pod agent.
func podAddrs(plan *core.Plan, node string) []netip.Addr {
	m, _ := plan.Roster.Find(mesh.Key{Node: node, Network: mesh.Pod})
	return slices.DeleteFunc([]netip.Addr{m.IPv4, m.IPv6}, func(addr netip.Addr) bool { return !addr.IsValid() })
}
