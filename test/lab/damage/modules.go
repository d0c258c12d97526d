package damage

import (
	"strings"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// moduleClasses damage what only the labs of a guest have. Together they get a third of such a lab's damages.
func (g *generator) moduleClasses() (list []class) {
	cfg := g.lab.Config()
	switch cfg.Plane {
	case lab.CalicoIPIP:
		list = append(list, class{name: "IPIP", draw: (*generator).ipip})
	case lab.FlannelWireGuard:
		list = append(list, class{name: "WireGuard", draw: (*generator).wireGuard})
	case lab.AntreaGeneve:
		list = append(list, class{name: "Open vSwitch", draw: (*generator).openVSwitch})
	}
	if cfg.Proxy == lab.IPVS {
		list = append(list, class{name: "IPVS", draw: (*generator).ipvs})
	}
	if cfg.Bond != "" {
		list = append(list, class{name: "bond", draw: (*generator).bond})
	}
	return list
}

// ipip removes the peer from the nodes that may send IPIP, or takes its tunnel's address.
func (g *generator) ipip() Damage {
	if g.IntN(2) == 0 {
		return g.tunnelAddress()
	}
	return g.firewall(match{hitsTunnel: true, isTunnel: true}, "input", false,
		"ipset del cali40all-hosts-net "+g.nodeAddr(g.peer).String())
}

// tunnelAddress gives the node's tunnel the address of the peer's. Replies then go to the peer.
func (g *generator) tunnelAddress() Damage {
	d := g.onNode(nil, "ip addr add 10.244.%[2]d.0/32 dev %[1]s; ip addr del 10.244.%[3]d.0/32 dev %[1]s",
		g.lab.Tunnel().Device, g.peer, g.node)
	d.RemoteHops = oracle.AllHops()
	return d.causedBy("duplicate_pod_ip", "duplicate_pod_cidr").harming(g.peer)
}

// wireGuard removes the peer or its allowed addresses, changes the node's key, or takes the peer's tunnel address.
func (g *generator) wireGuard() Damage {
	hops, set := []string{oracle.Encapsulation, oracle.Arrival}, "wg set "+g.lab.Tunnel().Device
	switch g.IntN(4) {
	case 0:
		return g.tunnelAddress()
	case 1:
		d := g.onNode(nil, "wg genkey | %s private-key /proc/self/fd/0", set)
		d.RemoteHops = hops // no handshake succeeds, so the peers cannot send either
		return d.causedBy("wireguard_handshake_fails")
	}
	return g.onNode(hops, "%s peer %s %s", set, lab.WireGuardPeer(g.peer), pick(g, "remove", "allowed-ips ''")).
		causedBy("overlay_peers_missing").leadingTo("wireguard_handshake_fails")
}

// openVSwitch deletes all flows or those for the pod or the peer, or adds one that drops.
func (g *generator) openVSwitch() Damage {
	hops := []string{oracle.IntoNode, oracle.Routing, oracle.Encapsulation, oracle.Arrival, oracle.Delivery}
	target := g.lab.OpenFlowTarget(g.node)
	switch g.IntN(4) {
	case 0:
		return g.onNode(hops, "ovs-ofctl del-flows %s", target).silencingARP()
	case 1:
		return g.onNode(hops, "ovs-ofctl del-flows %s ip,nw_dst=%v", target, g.podAddr(g.node))
	case 2:
		return g.onNode(hops, "ovs-ofctl del-flows %s ip,nw_dst=%v/24", target, g.podAddr(g.peer)).
			causedBy("overlay_peers_missing")
	}
	return g.onNode(hops, "ovs-ofctl add-flow %s priority=65000,ip,%s=%v,actions=drop",
		target, pick(g, "nw_src", "nw_dst"), g.podAddr(g.node)).causedBy("policy_or_filter")
}

// ipvs damages a virtual server, or what IPVS needs around it.
func (g *generator) ipvs() Damage {
	hops, v := []string{oracle.IntoNode, oracle.Routing}, pick(g, g.lab.VirtualServers()...)
	switch g.IntN(5) {
	case 0:
		return g.onNode(hops, "ipvsadm -D %v", v).causedBy("service_rules_missing")
	case 1:
		return g.onNode(hops, pick(g, "ipvsadm -d %v -r %v", "ipvsadm -e %v -r %v -m -w 0"), v, v.Destination).
			causedBy("no_endpoints", "service_rules_stale")
	case 2:
		return g.onNode(hops, "ipvsadm -a %v -r %v -m", v, v.StaleDestination()).
			causedBy("endpoint_gone", "service_rules_stale")
	case 3:
		return g.onNode(hops, "ip addr del %v/32 dev kube-ipvs0", v.Address.Addr()).causedBy("service_rules_missing")
	}
	return g.onNode(hops, "echo 0 >/proc/sys/net/ipv4/vs/conntrack").
		causedBy("sysctl_wrong").leadingTo("masquerade_missing")
}

// bond makes the switch drop a member's frames, lowers a member's MTU, or takes the carrier from both members.
func (g *generator) bond() Damage {
	hops, member := []string{oracle.OuterRoute, oracle.Fabric, oracle.Arrival}, 1+g.IntN(lab.BondMembers)
	switch g.IntN(4) {
	case 0:
		return g.onNode(hops, "ip link set eno%d mtu 1400", member).causedBy("nic_mtu_low").bySize()
	case 1:
		return g.in("fabric", hops, "ip link set %s down; ip link set %s down",
			lab.MemberPort(g.node, 1), lab.MemberPort(g.node, 2)).causedBy("nic_down").silencingARP()
	}
	hooks := strings.Fields(pick(g, "ingress", "egress", "ingress egress"))
	return g.in("fabric", hops, "%s", lab.DropFrames(lab.MemberPort(g.node, member), hooks...)).
		causedBy("bond_member_faulty").leadingTo("underlay_filtered").silencingARP()
}
