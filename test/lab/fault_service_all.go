package lab

import (
	"fmt"
	"net/netip"
)

// APIServerVIP is the ClusterIP of the Service kubernetes, after AddAPIService.
const APIServerVIP = "10.96.0.1:443"

// APIServerAddr is the endpoint of that Service. The caller listens there, in the namespace of node1.
func APIServerAddr() netip.AddrPort { return netip.AddrPortFrom(nodeAddr(1), 6443) }

// AddAPIService adds the Service kubernetes to the iptables rules of all nodes.
func (l *Lab) AddAPIService() error {
	vip := netip.MustParseAddrPort(APIServerVIP)
	script := fmt.Sprintf(`iptables -w -t nat -N KUBE-SVC-API
iptables -w -t nat -A KUBE-SVC-API ! -s %s -j KUBE-MARK-MASQ
iptables -w -t nat -A KUBE-SVC-API -p tcp -j DNAT --to-destination %v
iptables -w -t nat -I KUBE-SERVICES 2 -d %v -p tcp --dport %d -j KUBE-SVC-API`,
		l.plane.podNetwork(), APIServerAddr(), vip.Addr(), vip.Port())
	for i := 1; i <= l.cfg.Nodes; i++ {
		if err := l.shell(NodeName(i), script); err != nil {
			return err
		}
	}
	return nil
}

// clusterServiceFaults are on all nodes, as in a cluster that has never worked.
var clusterServiceFaults = []Fault{
	{"kubeproxy-never-ran", "", "no node has kube-proxy's rules", func(b *breaker, _ []int) {
		b.withoutRules("KUBE")
	}},
	{"input-admits-nodes", "", "each node admits only other nodes and the agents' ports, as ufw is often set up",
		func(b *breaker, _ []int) {
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.table(NodeName(i), "ip", filterChain("input", []string{
					"ct state established,related accept", "iif lo accept", "ip protocol icmp accept",
					"ip saddr " + NodeNetwork + " accept", "meta l4proto { tcp, udp } th dport 8095-8096 accept",
					"drop",
				}))
			}
		}},
	{"hosts-share-source", "", "all default routes have the source 10.0.2.15, and nothing masquerades the nodes",
		func(b *breaker, _ []int) {
			b.withoutRules("! -s " + b.lab.plane.podNetwork() + " .*MASQ")
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.node(i, `ip link add nat0 type veth peer name nat0-peer
ip addr add 10.0.2.15/24 dev nat0; ip link set nat0 up; ip link set nat0-peer up
ip route prepend default via 10.0.2.2 dev nat0`, "ip link del nat0")
			}
		}},
}

// withoutRules removes the lines of iptables-save that match a pattern, on all nodes.
func (b *breaker) withoutRules(pattern string) {
	for i := 1; i <= b.lab.cfg.Nodes; i++ {
		b.keepRules(i)
		b.node(i, "iptables-save | grep -v -e '"+pattern+"' | iptables-restore -w", "")
	}
}
