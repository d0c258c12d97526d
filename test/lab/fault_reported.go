package lab

import (
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// reportedFaults follow public bug reports in which the obvious explanation was the wrong one.
var reportedFaults = []Fault{
	{"gen-direct-routing", "", "harmless: plain routes inside each half of the nodes, the tunnel only between them",
		func(b *breaker, _ []int) { b.directRouting() }},
	{"direct-routing-8472-in", "node", "with plain routes inside each half, the node's firewall drops incoming vxlan",
		func(b *breaker, a []int) {
			b.directRouting()
			b.rule(a[0], fmt.Sprintf("INPUT -p udp --dport %d -j DROP", VXLANPort))
		}},
	{"acl-port-range", "node", "an ACL admits only known and ephemeral ports to the node; masquerading uses lower ones",
		func(b *breaker, a []int) {
			b.fabricFilter(fmt.Sprintf("oifname %s meta l4proto { tcp, udp } "+
				"th dport != { 8095, 8096, %d, 32768-65535 } drop", portName(a[0]), VXLANPort))
		}},
	{"legacy-nat-stale", "node", "rules left in iptables-legacy send DNS to a pod that is gone",
		func(b *breaker, a []int) {
			const rules = "for c in PREROUTING OUTPUT; do for p in udp tcp; do iptables-legacy -w -t nat %s $c -d " +
				DNSVIP + " -p $p --dport 53 -j DNAT --to-destination 10.244.2.99:53; done; done"
			b.node(a[0], fmt.Sprintf(rules, "-A"), fmt.Sprintf(rules, "-D"))
		}},
	{"endpoint-dead", "", "on all nodes, a third of the connections to the server's Service go to a silent address",
		func(b *breaker, _ []int) {
			dead := b.lab.plane.podAddr(1, b.lab.plane.lastHost())
			b.node(1, fmt.Sprintf("ip route add blackhole %v", dead), fmt.Sprintf("ip route del blackhole %v", dead))
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.rule(i, fmt.Sprintf("KUBE-SEP-NETCHECKER -t nat -p tcp -m statistic --mode random "+
					"--probability 0.333 -j DNAT --to-destination %v:%d", dead, ServerPort))
			}
		}},
	{"two-nics-strict-rpf", "node", "replies leave by a second interface and its address, and rp_filter is strict",
		func(b *breaker, a []int) {
			b.secondNIC(a[0])
			b.strictRPFilter(a[0])
			const arp = "cd /proc/sys/net/ipv4/conf/all; echo %d >arp_ignore; echo %d >arp_announce"
			b.node(a[0], fmt.Sprintf(arp, 1, 2), fmt.Sprintf(arp, 0, 0))
			b.node(a[0], "ip route del "+NodeNetwork+" dev eth0",
				"ip route prepend "+NodeNetwork+" dev eth0 proto kernel scope link src $IP")
		}},
	{"nic-tx-hang", "node", "the node's interface transmits nothing for 6 s of every 18 s",
		func(b *breaker, a []int) { b.hang(a[0], 6*time.Second, 18*time.Second) }},
	{"default-route-gone", "node", "the node has no default route, and so none to Service addresses",
		func(b *breaker, a []int) {
			b.repairAfter(a[0])
			b.node(a[0], "ip route del default", "")
		}},
	{"vpn-drops-pods", "node", "a VPN's rule drops what comes from the pods' range by other interfaces than its own",
		func(b *breaker, a []int) {
			b.rule(a[0], "INPUT -s "+b.lab.plane.podNetwork()+" ! -i tailscale0 -j DROP")
		}},
}

// reportedIPv6Faults are such faults of dual-stack clusters.
var reportedIPv6Faults = []Fault{
	{"v6-tunnel-mtu", "", "harmless: IPv6 has a tunnel of its own, whose MTU is 20 bytes below that of the pods",
		func(b *breaker, _ []int) { b.tunnel6(nodeAddr6) }},
	{"v6-tunnel-end-gone", "node", "the node's IPv6 tunnel was made on a second address, which is gone",
		func(b *breaker, a []int) {
			b.tunnel6(func(i int) netip.Addr {
				if i == a[0] {
					return nodeAddr6(100 + i)
				}
				return nodeAddr6(i)
			})
		}},
	{"v6-ndp-dropped", "node", "a policy drops neighbour discovery from the node's pod", func(b *breaker, a []int) {
		pod := b.lab.Pod(a[0])
		for _, icmpType := range []int{135, 136} {
			b.rule6(a[0], fmt.Sprintf("INPUT -i cni0 -s %v -p ipv6-icmp --icmpv6-type %d -j DROP", pod.Addr6, icmpType))
		}
		b.node(a[0], "ip -6 neigh flush dev cni0", "ip -6 neigh flush dev cni0")
		b.sh(pod.Namespace, "ip -6 neigh flush dev eth0", "ip -6 neigh flush dev eth0")
	}},
	{"v6-fabric-drop", "", "the switches forward no IPv6",
		func(b *breaker, _ []int) { b.fabricFilter("ether type ip6 drop") }},
}

// directRouting replaces the tunnel by plain routes inside each half of the nodes, as flannel's DirectRouting does
// inside a subnet.
func (b *breaker) directRouting() {
	n := b.lab.cfg.Nodes
	for i := 1; i <= n; i++ {
		for j := 1; j <= n; j++ {
			if i != j && zone(i, n, 2) == zone(j, n, 2) {
				b.step(nil, func() error { return b.lab.repairPeer(i, j) })
				b.node(i, fmt.Sprintf("ip route replace %v via %v dev $NIC", podCIDR(j), nodeAddr(j)), "")
			}
		}
	}
}

// hang drops all frames from node k at the start of every period.
func (b *breaker) hang(k int, length, period time.Duration) {
	table := fmt.Sprint("bridge fault", faultCount.Add(1))
	b.nft("fabric", "table "+table+` {
 set hung { type ifname; flags timeout; }
 chain prerouting { type filter hook prerouting priority 0; iifname @hung drop; }
}`, table)
	command := fmt.Sprintf("nft add element %s hung '{ %s timeout %v }'", table, portName(k), length)
	begin := func() error { return b.lab.shell("fabric", command) }
	b.step(begin, nil)
	healed := make(chan struct{})
	b.step(func() error {
		return b.lab.spawn(func() {
			for {
				select {
				case <-time.After(period):
					_ = begin() // it fails only if the fault was healed meanwhile
				case <-healed:
					return
				case <-b.lab.stop:
					return
				}
			}
		})
	}, func() error { close(healed); return nil })
}

// tunnel6 moves the pods' IPv6 traffic into flannel-v6.1, whose end on each node has the given address.
func (b *breaker) tunnel6(end func(node int) netip.Addr) {
	b.forgetMTUs()
	for i := 1; i <= b.lab.cfg.Nodes; i++ {
		b.step(nil, func() error { return b.lab.buildOverlay(i) })
		var script strings.Builder
		fmt.Fprintf(&script, `ip link add flannel-v6.1 address ee:ee:00:00:06:%02x mtu 1430 \
 type vxlan id 1 dstport %d local %v dev eth0 nolearning
ip addr add %v/128 dev flannel-v6.1 nodad; ip link set flannel-v6.1 up`, i, VXLANPort, end(i), podCIDR6(i).Addr())
		for j := 1; j <= b.lab.cfg.Nodes; j++ {
			if j != i {
				fmt.Fprintf(&script, `
ip neigh add %[1]v lladdr ee:ee:00:00:06:%02[2]x dev flannel-v6.1 nud permanent
bridge fdb add ee:ee:00:00:06:%02[2]x dev flannel-v6.1 dst %[3]v self permanent
ip -6 route flush exact %[4]v
ip route add %[4]v via %[1]v dev flannel-v6.1 onlink`, podCIDR6(j).Addr(), j, end(j), podCIDR6(j))
			}
		}
		b.node(i, script.String(), "ip link del flannel-v6.1")
	}
}
