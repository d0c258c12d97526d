package lab

import (
	"fmt"
	"net/netip"
)

// fieldFaults are what public reports tell of networks that flannel built.
var fieldFaults = []Fault{
	{"vxlan-bad-csum", "node", "the outer checksum of what the node wraps is wrong, as a broken offload makes it",
		func(b *breaker, a []int) {
			b.fabricFilter(fmt.Sprintf("iifname %s udp dport %d udp checksum set 0xdead", portName(a[0]), VXLANPort))
		}},
	{"flannel-nat-everywhere", "",
		"all nodes have 10.0.2.15 on a first interface, and flannel took that for their address",
		func(b *breaker, _ []int) {
			same := netip.MustParseAddr("10.0.2.15")
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.node(i, "ip link add nat0 type bridge; ip addr add 10.0.2.15/24 dev nat0; ip link set nat0 up",
					"ip link del nat0")
				for j := 1; j <= b.lab.cfg.Nodes; j++ {
					if j != i {
						b.misdirect(flannelTunnel, i, j, same)
					}
				}
			}
		}},
	{"leftover-vxlan", "", "harmless: every node still has vxlan.calico of a network plugin before",
		func(b *breaker, _ []int) {
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.node(i, "ip link add vxlan.calico type vxlan id 4096 dstport 4789 nolearning local $IP; "+
					"ip link set vxlan.calico up", "ip link del vxlan.calico")
			}
		}},
	{"rule-main-lost", "node", "the policy rule that looks routes up in the main table is gone",
		func(b *breaker, a []int) {
			b.node(a[0], "ip rule del priority 32766", "ip rule add priority 32766 lookup main")
			// Some kernels (seen: 7.3) skip the rules until one has been added.
			b.node(a[0], "ip rule add priority 5 lookup 99 && ip rule del priority 5", "")
		}},
	{"own-route-clash", "node", "a route of the tunnel stands before the one to the node's own pods",
		func(b *breaker, a []int) {
			route := "10.244.$K.0/24 via 10.244.93.0 dev flannel.1 onlink"
			b.node(a[0], "ip route prepend "+route, "ip route del "+route)
		}},
	{"multi-nic-rpf", "node",
		"a second interface took over the route to the other nodes, and the reverse path filter is strict",
		func(b *breaker, a []int) {
			b.repairAfter(a[0])
			b.strictRPFilter(a[0])
			b.secondNIC(a[0])
			b.node(a[0], `for d in eth0 eth1; do
 echo 1 >/proc/sys/net/ipv4/conf/$d/arp_ignore
 echo 2 >/proc/sys/net/ipv4/conf/$d/arp_announce
done
echo 1 >/proc/sys/net/ipv4/conf/eth1/rp_filter
ip route del 192.0.2.0/24 dev eth0; ip route replace 192.0.2.0/24 dev eth1 scope link src $IP`,
				`ip route del 192.0.2.0/24 dev eth1
ip route replace 192.0.2.0/24 dev eth0 proto kernel scope link src $IP
echo 0 >/proc/sys/net/ipv4/conf/eth0/arp_ignore; echo 0 >/proc/sys/net/ipv4/conf/eth0/arp_announce`)
		}},
	{"jumbo-node", "node", "the node and its pods have jumbo frames, the network has none", func(b *breaker, a []int) {
		b.forgetMTUs()
		pod := b.lab.Pod(a[0])
		b.node(a[0], "ip link set eth0 mtu 9000", "ip link set eth0 mtu 1500")
		for _, link := range []string{"flannel.1", "cni0", pod.cable} {
			b.node(a[0], "ip link set "+link+" mtu 8950", "ip link set "+link+" mtu 1450")
		}
		b.sh(pod.Namespace, "ip link set eth0 mtu 8950", "ip link set eth0 mtu 1450")
	}},
	{"hostport-stale", "node [port]", "a translation for a pod that is gone takes a UDP port of the node (7070)",
		func(b *breaker, a []int) {
			b.rule(a[0], fmt.Sprintf("PREROUTING -t nat -d %v -p udp --dport %d -j DNAT --to-destination 10.244.%d.99",
				nodeAddr(a[0]), append(a, 7070)[1], a[0]))
		}},
	{"nat-ports-exhausted", "node", "two ports are all that the node has for its pods' connections outward",
		func(b *breaker, a []int) {
			for _, protocol := range []string{"tcp", "udp"} {
				b.rule(a[0], fmt.Sprintf("POSTROUTING -t nat -s %v ! -d %s -p %s -j MASQUERADE --to-ports 40000-40001",
					podCIDR(a[0]), PodNetwork, protocol))
			}
			b.step(b.forgetFlows(a[0]), nil) // else the flows that exist keep their ports
		}},
	{"dns-half-lost", "node", "every second DNS query over UDP is dropped", func(b *breaker, a []int) {
		for _, chain := range []string{"FORWARD", "OUTPUT"} {
			b.rule(a[0], chain+" -p udp --dport 53 -m statistic --mode nth --every 2 --packet 0 -j DROP")
		}
	}},
	{"arp-filtered", "node", "the switch hands the node no ARP", func(b *breaker, a []int) {
		b.fabricFilter(fmt.Sprintf("ether type arp oifname %s drop", portName(a[0])))
		for i := 1; i <= b.lab.cfg.Nodes; i++ {
			b.node(i, "ip neigh flush dev $NIC", "ip neigh flush dev $NIC")
		}
	}},
	{"nic-queue-dead", "node",
		"one of four receive queues of the node's interface is dead: a quarter of the flows to it is lost",
		func(b *breaker, a []int) {
			b.fabricFilter(fmt.Sprintf("oifname %s %s drop", portName(a[0]), quarterOfFlows))
		}},
	{"loss-node", "node", "10 % loss on the node's cable, both ways", func(b *breaker, a []int) {
		b.fabricFilter(fmt.Sprintf("iifname %s numgen random mod 100 < 10 drop", portName(a[0])),
			fmt.Sprintf("oifname %s numgen random mod 100 < 10 drop", portName(a[0])))
	}},
	{"bgp-session-down", "node", "the node lost its routes to all others' pods, and they theirs to its",
		func(b *breaker, a []int) {
			for j := 1; j <= b.lab.cfg.Nodes; j++ {
				if j == a[0] {
					continue
				}
				b.step(nil, func() error { return b.lab.repairPeer(j, a[0]) })
				b.step(nil, func() error { return b.lab.repairPeer(a[0], j) })
				b.node(j, fmt.Sprintf("ip route del %v", podCIDR(a[0])), "")
				b.node(a[0], fmt.Sprintf("ip route del %v", podCIDR(j)), "")
			}
		}},
}
