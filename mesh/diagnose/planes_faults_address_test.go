package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// addressScenes are nodes that have other addresses than the others think.
func addressScenes() []planeScenes {
	filters := []string{"firewall", "security group", "Remove it there"}
	return []planeScenes{
		{plane{name: "flannel, a node's address moves", reads: flannelVXLAN}, []planeFault{
			{name: "k3s 2827: DHCP gives the node another address", path: unknownAddress, change: atSick(readdress),
				untrue: filters},
			{name: "kube-vip 741: it was known by a virtual address", path: func(from, to place) (effect, bool) {
				return effect{fails: notPing, code: probe.CodeWrongPeer}, to == place{sick, mesh.Host} &&
					from.node != sick
			}, change: func(n *node) {
				if n.self == sick {
					readdress(n)
				}
				if l := n.Link(uplink); n.self == 4 {
					l.Addrs = append(l.Addrs, netip.PrefixFrom(n.host(sick), 32))
				}
			}, untrue: filters},
		}},
		{plane{name: "flannel, link addresses", reads: flannelVXLAN}, []planeFault{
			{name: "MetalLB has another node answer for the node's address", path: func(from, to place) (effect, bool) {
				return dies(to.node == sick, from.node == sick), touches(from, to, sick)
			}, change: atPeers(func(n *node) {
				for i := range n.Neighbors {
					if n.Neighbors[i].IP == n.host(sick) && n.self != clone {
						n.Neighbors[i].MAC = macOf(2, clone)
					}
				}
			}), untrue: []string{"and other nodes are lost", "switch"}},
			{name: "flannel 1155: udev changes those of all tunnels", path: everyOverlay, change: func(n *node) {
				n.Link("flannel.1").MAC = macOf(0x99, n.self)
			}, untrue: []string{"UDP port", "filter"}},
			{name: "systemd 13712: the tunnels of two clones have one", path: func(from, to place) (effect, bool) {
				return dies(to.node == sick, from.node == sick), from.node != to.node && touches(from, to, sick) &&
					kindIs(from, to, pp, hp)
			}, change: func(n *node) {
				cloned(n, "flannel.1", vtepIP)
				n.FDB = slices.DeleteFunc(n.FDB, func(e evidence.FDB) bool { return e.Dst == n.host(sick) })
			}, untrue: []string{"annotation", "address is"}},
			{name: "the cards of two clones have one", path: func(from, to place) (effect, bool) {
				if between(from, to, sick, clone) {
					return dies(true, true), true
				}
				toOne, fromOne := to.node == sick || to.node == clone, from.node == sick || from.node == clone
				return effect{lossy: 0.5, forth: toOne, back: fromOne}, from.node != to.node && (toOne || fromOne)
			}, change: func(n *node) { cloned(n, uplink, n.host) }, untrue: []string{"cable", "ACL"}},
			{name: "the tunnels of two clones have one, and the port of all is closed", path: everyOverlay,
				change: func(n *node) { cloned(n, "flannel.1", vtepIP) }, untrue: []string{"same link address"}},
			{name: "cards in two networks have one, and a cable is cut", path: nodeCutOff, change: func(n *node) {
				cloned(n, uplink, n.host)
				n.Link(uplink).Addrs[0] = netip.PrefixFrom(n.host(n.self), 32)
			}, untrue: []string{"same link address"}},
		}},
		{plane{name: "flannel, public addresses that are translated", reads: flannelVXLAN.with(translated)},
			[]planeFault{
				{name: "flannel 1978: the tunnel's port is open on no node", path: everyOverlay,
					untrue: []string{"wrong interface"}},
				{name: "a policy admits only pings", path: onOther(effect{fails: notPing, forth: true}, pp, hp),
					untrue: []string{"translated public address"}},
				{name: "a policy denies all ingress", path: everyOverlay, change: func(n *node) {
					l := n.Link("flannel.1")
					l.RX.Packets, l.TX.Packets = 400, 400
				}, untrue: []string{"translated public address"}},
				{name: "the pods' bridges are gone", path: detachedEverywhere,
					untrue: []string{"translated public address"}},
			}},
		{plane{name: "flannel, one node has such an address", reads: flannelVXLAN.with(func(n *node) {
			for i := range n.FDB {
				if n.FDB[i].Dst == n.host(sick) {
					n.FDB[i].Dst = public(sick)
				}
			}
		})}, []planeFault{
			{name: "flannel 712: its port is closed", path: overlayIn,
				untrue: []string{"annotation", "wrong tunnel endpoint"}},
		}},
		{plane{name: "flannel with host-gw, four nodes", nodes: 4, reads: hostGW}, []planeFault{
			{name: "another node takes the address of a node's bridge", path: func(from, to place) (effect, bool) {
				return dies(true, true), to == place{sick, mesh.Pod}
			}, change: func(n *node) {
				network := podNet(sick)
				switch n.self {
				case sick:
					n.Link("cni0").Addrs = nil
					dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == network })
				case 0:
					n.Link("cni0").Addrs = append(n.Link("cni0").Addrs, netip.PrefixFrom(gateway(sick), 24))
					n.route(network, netip.Addr{}, "cni0")
				}
			}, untrue: []string{"second next hop", "olicy"}},
		}},
		{plane{name: "Calico with BGP, a node's address moves", reads: calicoBGP}, []planeFault{
			{name: "calico 8700: DHCP gives the node another address", path: unknownAddress, change: atSick(readdress),
				untrue: filters},
		}},
	}
}

// readdress gives the node another address in the same network.
func readdress(n *node) {
	l := n.Link(uplink)
	l.Addrs[0] = netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, 177}), l.Addrs[0].Bits())
}

// unknownAddress loses what others send to the node's old address, and all packets of its pods.
func unknownAddress(from, to place) (effect, bool) {
	if !touches(from, to, sick) || from.node == to.node || from == (place{sick, mesh.Host}) && to.network == mesh.Host {
		return effect{}, false
	}
	return dies(to.node == sick, from.node == sick), true
}

// clone is the node that was made of a copy of the sick one.
const clone = 4

// cloned gives a link of the clone, whose address is that of a node's number, the link address of the sick node's.
func cloned(n *node, name string, addr func(int) netip.Addr) {
	mac := macOf(0xcc, sick)
	if n.self == sick || n.self == clone {
		n.Link(name).MAC = mac
	}
	for i := range n.Neighbors {
		if nb := &n.Neighbors[i]; nb.IP == addr(sick) || nb.IP == addr(clone) {
			nb.MAC = mac
		}
	}
	for i := range n.FDB {
		if n.FDB[i].Dst == n.host(clone) && name != uplink {
			n.FDB[i].MAC = mac
		}
	}
}

// translated is a node whose peers are known by public addresses that none of them has.
func translated(n *node) {
	for i := range n.FDB {
		if n.FDB[i].Dst.IsValid() {
			n.FDB[i].Dst = public(int(n.FDB[i].Dst.As4()[3]) - 1)
		}
	}
}

func public(m int) netip.Addr { return netip.AddrFrom4([4]byte{203, 0, 113, byte(m + 1)}) }
