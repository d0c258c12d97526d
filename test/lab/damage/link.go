package damage

import (
	"fmt"
	"strings"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// link sets a device down, changes its MAC address or takes it off its bridge.
func (g *generator) link() Damage {
	dev := g.anyDevice()
	switch g.IntN(4) {
	case 0:
		if dev.role == tunnel && !g.hasVXLAN() { // it has no MAC address, or does not use it
			return Damage{}
		}
		d := g.onDevice(dev, "ip link set %s address %s%02x", dev.name, strayMACs, g.node).causedBy("neighbor_wrong")
		if dev.role == tunnel { // the kernel also flushes the device's permanent neighbours
			d.RemoteHops = []string{oracle.Encapsulation}
			return d.causedBy("vtep_mac_wrong", "overlay_peers_missing", "neighbor_entry_missing")
		}
		if dev.role == nic { // every peer has a stale entry now, and a cloud's fabric checks the source
			d.Hops = append(d.Hops, oracle.Fabric)
			for n := 1; n <= g.lab.Nodes(); n++ {
				d = d.harming(n)
			}
		}
		return d.silencingARP()
	case 1:
		if dev.role != veth || g.lab.PodGateway() != "cni0" {
			return Damage{}
		}
		return g.onDevice(dev, pick(g, "ip link set %s nomaster", "bridge link set dev %s state 0"), dev.name).
			causedBy("pod_link_down").silencingARP()
	}
	// A device that goes down loses its routes.
	d := g.onDevice(dev, "ip link set %s down", dev.name).unrouting().misdirecting().leadingTo("route_missing")
	switch dev.role {
	case nic:
		return d.causedBy("nic_down").leadingTo("routes_withdrawn", "bgp_session_down")
	case tunnel:
		return d.causedBy("overlay_device_down").leadingTo("overlay_routes_missing")
	case bridge:
		if g.hasOVS() { // only the node's own port is down, and the switch still joins the pods
			return d.causedBy("overlay_device_down")
		}
		return d.causedBy("bridge_down")
	}
	return d.causedBy("pod_link_down")
}

// mtu changes the MTU of one device, or of the switch port.
func (g *generator) mtu() Damage {
	size := pick(g, 1200, 1300, 1400, 9000)
	if g.IntN(6) == 0 {
		// A bridge takes the smallest MTU of its ports unless its own was set, and would then limit all that it routes.
		const pin = `b=$(ip -o link show p%d | sed 's/.* master \([^ ]*\).*/\1/'); ` +
			"ip link set $b mtu 1501; ip link set $b mtu 1500; "
		return g.in("fabric", []string{oracle.Fabric}, pin+"ip link set p%d mtu %d", g.node, g.node, min(size, 1400)).
			causedBy("underlay_mtu_low").bySize()
	}
	dev := g.anyDevice()
	d := g.onDevice(dev, "ip link set %s mtu %d", dev.name, size).bySize()
	d.Hops = append(d.Hops, oracle.Routing)
	if size < 1280 && g.lab.Config().IPv6 { // the kernel removes IPv6 from the device
		d = d.causedBy("ipv6_off").unrouting().misdirecting().leadingTo("route_missing")
	}
	switch isHigh := size > lab.NodeMTU; {
	case isHigh && (dev.role == tunnel || dev.role == nic && g.lab.Config().Bond != ""): // above the parent's MTU
		return Damage{}
	case isHigh && dev.role == nic:
		d.Hops = append(d.Hops, oracle.Fabric)
		return d.causedBy("nic_mtu_high")
	case isHigh:
		return d.causedBy("pod_mtu_high")
	case dev.role == tunnel:
		return d.causedBy("overlay_mtu_low")
	case dev.role == nic:
		return d.causedBy("nic_mtu_low")
	}
	return d.causedBy("pod_mtu_low")
}

// address removes an address, takes one of a peer, or adds a subnet that covers addresses in use.
func (g *generator) address() Damage {
	switch g.IntN(5) {
	case 0:
		d := g.onNode(nil, "ip addr add %v dev %s", g.nodeAddr(g.peer), pick(g, "lo", g.lab.NIC()))
		return d.causedBy("duplicate_node_ip").harming(g.peer).unrouting().misdirecting()
	case 1:
		d := g.onNode(nil, "ip addr add %v dev lo", g.podAddr(g.peer))
		return d.causedBy("duplicate_pod_ip", "route_wrong").harming(g.peer).unrouting().misdirecting()
	case 2:
		if g.isIPv6 {
			return Damage{}
		}
		addBridge := func(address string) Damage {
			return g.onNode(nil, "ip link add docker1 type bridge").
				then(g.host(), "ip addr add "+address+" dev docker1").then(g.host(), "ip link set docker1 up")
		}
		if g.IntN(2) == 0 {
			return addBridge("192.0.2.126/25").causedBy("bridge_overlaps_node_network", "route_wrong").unrouting()
		}
		return addBridge(g.podAddr(g.peer).Next().String()+"/28").
			causedBy("route_wrong", "pod_cidr_overlaps_lan", "duplicate_pod_cidr").unrouting()
	}
	// The routes that depend on the address go with it.
	dev := pick(g, g.devices(nic, tunnel, bridge, podNIC)...)
	d := g.onDevice(dev, "%s addr flush dev %s scope global", g.family("ip -4", "ip -6"), dev.name).
		unrouting().misdirecting().leadingTo("route_missing")
	switch dev.role {
	case nic:
		return d.causedBy("node_address_moved").leadingTo("routes_withdrawn", "bgp_session_down")
	case tunnel:
		return d.causedBy("overlay_address_missing").leadingTo("overlay_routes_missing", "overlay_peers_missing")
	case bridge:
		return d.causedBy("bridge_address_missing")
	}
	return d.causedBy("pod_address_missing")
}

// neighbour writes a wrong neighbour entry, or damages the tunnel's entries for a peer.
func (g *generator) neighbour() Damage {
	const wrong = "ip neigh replace %s dev %s lladdr " + strayMAC + " nud permanent"
	switch g.IntN(5) {
	case 0:
		return g.onNode([]string{oracle.OuterRoute, oracle.Fabric}, wrong, g.nodeAddr(g.peer), g.lab.NIC()).
			causedBy("neighbor_wrong")
	case 1:
		dev := after(g.routeTo(g.node, g.podAddr(g.node)), "dev")
		return g.onNode([]string{oracle.Delivery, oracle.DestinationPod}, wrong, g.podAddr(g.node), dev).
			causedBy("neighbor_wrong")
	case 2:
		gateway := after(pick(g, g.lines(g.pod(), g.ip()+" route show default")...), "via")
		return g.in(g.pod(), append(podHops(), oracle.IntoNode), wrong, gateway, "eth0").causedBy("neighbor_wrong")
	}
	return g.tunnelEntry()
}

// tunnelEntry deletes or falsifies the neighbour or FDB entry for the peer's end of the tunnel.
func (g *generator) tunnelEntry() Damage {
	dev := pick(g, g.devices(tunnel)...).name
	if dev == "" || !g.hasVXLAN() {
		return Damage{}
	}
	mac, end := fmt.Sprintf("ee:ee:00:00:00:%02x", g.peer), fmt.Sprintf("10.244.%d.0", g.peer)
	hops := []string{oracle.Encapsulation}
	switch g.IntN(4) {
	case 0:
		return g.onNode(hops, "ip neigh del %s dev %s", end, dev).
			causedBy("neighbor_entry_missing", "overlay_peers_missing")
	case 1:
		return g.onNode(hops, "bridge fdb del %s dev %s self", mac, dev).
			causedBy("fdb_entry_missing", "overlay_peers_missing")
	case 2:
		return g.onNode(hops, "ip neigh replace %s dev %s lladdr %s nud permanent", end, dev, strayMAC).
			causedBy("neighbor_wrong", "vtep_mac_wrong").leadingTo("fdb_entry_missing")
	}
	return g.onNode(hops, "bridge fdb replace %s dev %s dst 192.0.2.200 self permanent", mac, dev).
		causedBy("vtep_address_wrong").misdirecting()
}

// arp stops the answers to ARP or NDP on a device, or switches proxy ARP.
func (g *generator) arp() Damage {
	dev := pick(g, g.devices(nic, bridge, veth)...)
	var d Damage
	switch conf := "/proc/sys/net/ipv4/conf/" + dev.name; g.IntN(4) {
	case 0:
		d = g.onDevice(dev, "echo $((1 - $(cat %[1]s/proxy_arp))) >%[1]s/proxy_arp", conf)
	case 1:
		d = g.onDevice(dev, "echo 8 >%s/arp_ignore", conf)
	case 2:
		d = g.onDevice(dev, "ip link set %s arp off", dev.name)
	default:
		rule := "iifname " + dev.name + g.family("", " icmpv6 type { 135, 136 }") + " drop"
		d = g.onDevice(dev, "%s", nftTable(g.family("arp", "ip6"), "filter hook input priority 0", rule)).
			causedBy("filter_rule", "host_firewall_drops", "policy_or_filter")
		if g.isIPv6 {
			d = d.causedBy("icmp_filtered")
		}
	}
	return g.flushNeighbours(d.causedBy("neighbor_unresolved").silencingARP())
}

// sysctl changes a setting of the node that does not belong to ARP or the reverse path filter.
func (g *generator) sysctl() Damage {
	set := func(hops []string, setting string) Damage {
		name, value, _ := strings.Cut(setting, "=")
		return g.onNode(hops, "echo '%s' >/proc/sys/net/%s", value, name)
	}
	switch g.IntN(7) {
	case 0, 1: // without forwarding there is no proxy ARP either
		return set(lookupHops(), g.family("ipv4/ip_forward=0", "ipv6/conf/all/forwarding=0")).
			causedBy("ip_forward_off").silencingARP()
	case 2:
		if g.isIPv6 {
			return set(nil, "ipv6/conf/"+pick(g, "eth0", "cni0", "all")+"/disable_ipv6=1").
				causedBy("ipv6_off").unrouting().misdirecting().leadingTo("route_missing")
		}
		return set(lookupHops(), "ipv4/conf/"+pick(g, g.devices(nic, tunnel, bridge)...).name+"/forwarding=0").
			causedBy("ip_forward_off").silencingARP()
	case 3:
		return set([]string{oracle.Arrival}, g.family("ipv4/icmp_echo_ignore_all=1", "ipv6/icmp/echo_ignore_all=1")).
			causedBy("icmp_echo_ignored")
	case 4:
		return set([]string{oracle.Routing}, "ipv4/ip_local_port_range=40000 40003").causedBy("local_ports_used_up")
	case 5:
		return set([]string{oracle.Delivery}, "bridge/bridge-nf-call-iptables=0").causedBy("bridge_skips_rules")
	}
	d := set([]string{oracle.Routing}, g.family("ipv4/ip_default_ttl=1", "ipv6/conf/eth0/hop_limit=1"))
	d.RemoteHops = []string{oracle.Arrival, oracle.Delivery} // where the packet expires
	return d.causedBy("sysctl_wrong")
}
