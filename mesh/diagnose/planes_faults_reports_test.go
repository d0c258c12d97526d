package diagnose

import (
	"net/netip"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// reportScenes are what operators reported to the projects that are named: faults whose first explanation was wrong.
func reportScenes() []planeScenes {
	lossy := func(from, to place) (effect, bool) {
		return effect{lossy: 0.2, forth: true, back: true}, touches(from, to, sick)
	}
	return []planeScenes{
		{plane{name: "Calico with BGP, Tailscale on one node", reads: calicoBGP.with(atSick(tailscaleRules))},
			[]planeFault{
				{name: "tailscale 14706: it uses an exit node", path: podsAstray, change: atSick(exitNode),
					untrue: []string{"tunnel device does not exist"}},
				{name: "ufw drops what its pods send to it", path: podToOwnNode,
					untrue: []string{"diverts packets"}},
			}},
		{plane{name: "Calico with BGP, Tailscale on the others", reads: calicoBGP.with(atPeers(tailscaleRules))},
			[]planeFault{
				{name: "the node's routes are withdrawn", path: podsBoth, change: withdrawn,
					untrue: []string{"policy rule is missing"}},
			}},
		{plane{name: "a firewall keeps the Internet out", reads: flannelVXLAN.with(atSick(scanned))}, []planeFault{
			{name: "flannel 871: the provider blocks port 8472", path: overlayIn,
				untrue: []string{"firewall of node3."}},
			{name: "the private network lets nothing new in", path: newFlowsDropped},
		}},
		{plane{name: "flannel, a busy node", reads: flannelVXLAN}, []planeFault{
			{name: "kubernetes 56903: a policer loses packets, DNS queries race", path: lossy,
				change: atSick(func(n *node) {
					grow(n.Snapshot, evidence.ConntrackInsertFailed, 40)
				}), untrue: []string{"no free ports"}},
			{name: "kops 4533: its neighbour table overflows", path: lossy, change: atSick(func(n *node) {
				grow(n.Snapshot, evidence.NeighborTableFulls, 50)
				n.Sysctls["net.ipv4.neigh.default.gc_thresh3"], n.NeighborTable.IPv4 = 1024, 700
			}), untrue: []string{"cable", "700 of 1024"}},
		}},
		{plane{name: "IPVS, a Service has a node's address", reads: flannelVXLAN.with(ipvsLink)}, []planeFault{
			{name: "k3s 2804: all nodes hold it", path: answeredByOthers,
				silent: func(at place) bool { return at.node == sick },
				change: atPeers(func(n *node) {
					l := n.Link("kube-ipvs0")
					l.Addrs = append(l.Addrs, netip.PrefixFrom(n.host(sick), 32))
				}), untrue: []string{"pod address", "pod CIDRs"}},
		}},
		{plane{name: "kube-router with tunnels", reads: kubeRouterTunnels}, []planeFault{
			{name: "kube-router 1437: the cloud drops protocol 4", path: everyOverlay,
				untrue: []string{"does not exist"}},
		}},
		{plane{name: "Cilium, a node has a new card", nodes: 8, reads: ciliumVXLAN}, []planeFault{
			{name: "cilium 14322: older peers keep its old link address", path: cutFromOlder,
				change: atPeers(func(n *node) {
					for i := range n.Neighbors {
						if nb := &n.Neighbors[i]; n.self != newest && nb.IP == n.host(sick) {
							nb.MAC, nb.State = macOf(0x77, sick), evidence.NeighborPermanent
						}
					}
				}), untrue: []string{"Duplicate IP", "other owner"}},
		}},
	}
}

// tailscaleRules are what Tailscale sets up on a node.
func tailscaleRules(n *node) {
	n.link("tailscale0", "tun", 1280, netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64, 0, byte(n.self + 1)}), 32))
	n.rule(evidence.Rule{Priority: 5210, Mark: 0x80000, Mask: 0xff0000, Table: evidence.MainTable})
	n.rule(evidence.Rule{Priority: 5270, Table: 52})
}

// exitNode leads everything but the local network to another machine.
func exitNode(n *node) {
	n.route(defaultIPv4, netip.Addr{}, "tailscale0").Table = 52
	r := n.route(nodeNet(), netip.Addr{}, "")
	r.Table, r.Type = 52, evidence.RouteThrow
}

// podsAstray are all packets for pods that the node sends.
func podsAstray(from, to place) (effect, bool) {
	e, isHit := podDetached(from, to)
	return e, isHit || from == place{sick, mesh.Host} && to.network == mesh.Pod
}

// scanned is a node on the Internet: its firewall always drops something.
func scanned(n *node) { vanish(n.Snapshot, 30) }

func ipvsLink(n *node) {
	n.link("kube-ipvs0", "dummy", 1500, netip.MustParsePrefix("10.96.0.10/32")).Up = false
}

// answeredByOthers is a node to whose address everybody answers himself.
func answeredByOthers(from, to place) (effect, bool) {
	e, isHit := nodeCutOff(from, to)
	if to == (place{sick, mesh.Host}) {
		e.fails, e.code = notPing, probe.CodeWrongPeer
	}
	return e, isHit
}

// kubeRouterTunnels has a tunnel for each peer, named after it.
var kubeRouterTunnels = planeOf(1480, 24, func(n *node) {
	n.kubeRouter(1480)
	n.peers(func(m int) {
		name := "tun-" + n.w.names[m]
		n.link(name, "ipip", 1480)
		n.route(podNet(m), netip.Addr{}, name).Proto = byKubeRouter
	})
})

// kubeRouter has all nodes in one subnet, and so no tunnels.
var kubeRouter = planeOf(1500, 24, func(n *node) {
	n.kubeRouter(1500)
	n.peers(func(m int) { n.route(podNet(m), n.host(m), uplink).Proto = byKubeRouter })
})

// byKubeRouter marks its routes.
const byKubeRouter = 17

// kubeRouter gives a node what kube-router has with and without tunnels.
func (n *node) kubeRouter(mtu int) {
	n.bridge(mtu)
	n.rename("cni0", "kube-bridge")
	n.Link("veth1").Master = "kube-bridge"
	n.listen("tcp", 179, 20244)
}

// newest is a node that has joined since.
const newest = 7

func cutFromOlder(from, to place) (effect, bool) {
	return dies(to.node == sick, from.node == sick), touches(from, to, sick) && from.node != newest && to.node != newest
}
