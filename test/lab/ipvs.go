package lab

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/vishvananda/netlink"
)

// ipvsDevice stays down. Its addresses make those of the Services local, so that their packets reach IPVS.
const ipvsDevice = "kube-ipvs0"

// ipvsSysctls are those that kube-proxy sets since Linux 5.9.
var ipvsSysctls = map[string]string{
	"ipv4/vs/conntrack":                 "1",
	"ipv4/vs/expire_nodest_conn":        "1",
	"ipv4/vs/expire_quiescent_template": "1",
}

// VirtualServer is a port of a Service in IPVS.
type VirtualServer struct {
	// Protocol is tcp or udp.
	Protocol             string
	Address, Destination netip.AddrPort
}

// String returns the arguments that select it in ipvsadm.
func (v VirtualServer) String() string { return fmt.Sprintf("--%s-service %v", v.Protocol, v.Address) }

// VirtualServers returns those of the cluster addresses.
func (l *Lab) VirtualServers() []VirtualServer {
	return append(l.dnsServers(), virtualServer("tcp", ServerVIP, l.ServerPod(), ServerPort))
}

func (l *Lab) dnsServers() []VirtualServer {
	return []VirtualServer{virtualServer("udp", DNSVIP, l.DNSPod(), 53), virtualServer("tcp", DNSVIP, l.DNSPod(), 53)}
}

func virtualServer(protocol, vip string, pod Endpoint, port uint16) VirtualServer {
	address := netip.AddrPortFrom(netip.MustParseAddr(vip), port)
	return VirtualServer{protocol, address, netip.AddrPortFrom(pod.Addr, port)}
}

// StaleDestination returns a destination beside the right one, whose address no pod has.
func (v VirtualServer) StaleDestination() netip.AddrPort {
	return netip.AddrPortFrom(v.Destination.Addr().Next(), v.Destination.Port())
}

// loadIPVS does on node i what kube-proxy does in its mode ipvs, except for the iptables rules.
func (l *Lab) loadIPVS(i int) error {
	s, err := l.space(NodeName(i))
	if err != nil {
		return err
	}
	if _, err := s.ensureLink(&netlink.Dummy{LinkAttrs: linkAttrs(ipvsDevice, NodeMTU)}); err != nil {
		return err
	}
	nodePort := VirtualServer{
		"tcp", netip.AddrPortFrom(nodeAddr(i), ServerNodePort), netip.AddrPortFrom(l.ServerPod().Addr, ServerPort),
	}
	var servers strings.Builder
	for _, v := range append(l.VirtualServers(), nodePort) {
		fmt.Fprintf(&servers, "-A %[1]v -s rr\n-a %[1]v -r %[2]v -m -w 1\n", v, v.Destination)
	}
	_, err = l.runInput(NodeName(i), "-C\n"+servers.String(), "ipvsadm", "--restore")
	return errors.Join(err, s.sysctls(ipvsSysctls), s.addAddrs(ipvsDevice, DNSVIP+"/32", ServerVIP+"/32"),
		l.loadSets(i, l.ipvsSets(i)))
}

func (l *Lab) ipvsSets(i int) []string {
	sets := []string{
		"create KUBE-CLUSTER-IP hash:ip,port",
		"create KUBE-IPVS-IPS hash:ip",
		"create KUBE-LOOP-BACK hash:ip,port,ip",
		"create KUBE-NODE-PORT-TCP bitmap:port range 0-65535",
		fmt.Sprint("add KUBE-NODE-PORT-TCP ", ServerNodePort),
	}
	for _, v := range l.VirtualServers() {
		vip, pod, port := v.Address.Addr(), v.Destination.Addr(), fmt.Sprint(v.Protocol, ":", v.Address.Port())
		sets = append(sets, fmt.Sprintf("add KUBE-CLUSTER-IP %v,%s", vip, port), fmt.Sprint("add KUBE-IPVS-IPS ", vip))
		if pod == l.plane.podAddr(i, serverHost) || pod == l.plane.podAddr(i, dnsHost) {
			sets = append(sets, fmt.Sprintf("add KUBE-LOOP-BACK %v,%s,%v", pod, port, pod))
		}
	}
	return sets
}

// ipvsRules are kube-proxy's in its mode ipvs. They masquerade, and reject the other ports of a cluster address.
func ipvsRules(podNetwork string) rules {
	return rules{filter: `
:KUBE-FORWARD -
:KUBE-IPVS-FILTER -
-A INPUT -j KUBE-IPVS-FILTER
-A FORWARD -j KUBE-FORWARD
-A KUBE-FORWARD -m mark --mark 0x4000/0x4000 -j ACCEPT
-A KUBE-FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A KUBE-IPVS-FILTER -m set --match-set KUBE-CLUSTER-IP dst,dst -j RETURN
-A KUBE-IPVS-FILTER -m conntrack --ctstate NEW -m set --match-set KUBE-IPVS-IPS dst -j REJECT
`, nat: fill(`
:KUBE-MARK-MASQ -
:KUBE-NODE-PORT -
:KUBE-POSTROUTING -
:KUBE-SERVICES -
-A PREROUTING -j KUBE-SERVICES
-A OUTPUT -j KUBE-SERVICES
-A POSTROUTING -j KUBE-POSTROUTING
-A KUBE-MARK-MASQ -j MARK --set-xmark 0x4000/0x4000
-A KUBE-NODE-PORT -p tcp -m set --match-set KUBE-NODE-PORT-TCP dst -j KUBE-MARK-MASQ
-A KUBE-POSTROUTING -m set --match-set KUBE-LOOP-BACK dst,dst,src -j MASQUERADE
-A KUBE-POSTROUTING -m mark ! --mark 0x4000/0x4000 -j RETURN
-A KUBE-POSTROUTING -j MARK --set-xmark 0x4000/0x0
-A KUBE-POSTROUTING -j MASQUERADE --random-fully
-A KUBE-SERVICES ! -s PODNET -m set --match-set KUBE-CLUSTER-IP dst,dst -j KUBE-MARK-MASQ
-A KUBE-SERVICES -m addrtype --dst-type LOCAL -j KUBE-NODE-PORT
-A KUBE-SERVICES -m set --match-set KUBE-CLUSTER-IP dst,dst -j ACCEPT
`, "PODNET", podNetwork)}
}

var ipvsFaults = []Fault{
	{"ipvs-no-destination", "node", "the node's virtual servers for DNS are empty", func(b *breaker, a []int) {
		for _, v := range b.lab.dnsServers() {
			entry := fmt.Sprintf("%v -r %v", v, v.Destination)
			b.node(a[0], "ipvsadm -d "+entry, "ipvsadm -a "+entry+" -m -w 1")
		}
	}},
	{"ipvs-stale-destination", "node", "one of the node's two destinations for DNS is a pod that was removed",
		func(b *breaker, a []int) { b.addStaleDestinations(a[0], b.lab.dnsServers(), 1) }},
	{"ipvs-no-address", "node", "kube-ipvs0 lacks the address of DNS", func(b *breaker, a []int) {
		const address = DNSVIP + "/32 dev " + ipvsDevice
		b.node(a[0], "ip addr del "+address, "ip addr add "+address)
	}},
	{"ipvs-no-conntrack", "node", "IPVS keeps no conntrack entries", func(b *breaker, a []int) {
		const file = "/proc/sys/net/ipv4/vs/conntrack"
		b.node(a[0], "echo 0 >"+file, "echo 1 >"+file)
	}},
	{"ipvs-weight-0", "", "harmless: after a rollout, all nodes still list the old pods with weight 0",
		func(b *breaker, _ []int) {
			for i := 1; i <= b.lab.cfg.Nodes; i++ {
				b.addStaleDestinations(i, b.lab.VirtualServers(), 0)
			}
		}},
}

func (b *breaker) addStaleDestinations(k int, servers []VirtualServer, weight int) {
	for _, v := range servers {
		entry := fmt.Sprintf("%v -r %v", v, v.StaleDestination())
		b.node(k, fmt.Sprintf("ipvsadm -a %s -m -w %d", entry, weight), "ipvsadm -d "+entry)
	}
}
