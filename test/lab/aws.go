package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// awsVPC is the network of Amazon's plugin: pods have addresses of the nodes' own network, which a
// second interface of the node owns, and no packet is wrapped. The fabric knows who owns what: it
// answers every question for an address, and drops what comes from an interface that does not own
// its source.
type awsVPC struct{}

const (
	vpcNetwork = "192.0.0.0/16"
	eniName    = "eth1"
)

func (awsVPC) podMTU() int                       { return NodeMTU }
func (awsVPC) podAddr(node, host int) netip.Addr { return addr4(192, 0, 100+node, host) }
func (awsVPC) podNetwork() string                { return vpcNetwork }
func (awsVPC) lastHost() int                     { return 254 }
func (awsVPC) nodeBits() int                     { return 16 }
func (awsVPC) cable(node, host int) string       { return hashedName("eni", node, host) }
func (awsVPC) start(context.Context, *Lab) error { return nil }

func eniAddr(i int) netip.Addr      { return addr4(192, 0, 3, i) }
func eniMAC(i int) net.HardwareAddr { return net.HardwareAddr{2, 0, 0, 0, 1, byte(i)} }

// eniPort is the fabric's end of the cable to a node's second interface.
func eniPort(i int) string { return fmt.Sprintf("q%d", i) }

// vpcCheck is the source check. What passes between switches has been checked.
const vpcCheck = `table bridge vpc {
 set owned { type ether_addr . ipv4_addr; }
 chain prerouting {
  type filter hook prerouting priority -300; policy accept;
  iifname { "up*", "down*" } accept
  ether type ip ether saddr . ip saddr != @owned counter drop
 }
}
`

// fabric makes the switches a VPC.
func (awsVPC) fabric(l *Lab, s *space) error {
	_, err := l.runInput("fabric", vpcCheck, "nft", "-f", "-")
	return errors.Join(err, s.sysctls(map[string]string{
		"ipv4/conf/all/send_redirects":                 "0",
		"ipv4/conf/" + rackName(1) + "/send_redirects": "0",
	}))
}

// own gives an address to an interface of node i: all switches answer for it and know the way.
func (awsVPC) own(l *Lab, i int, addr netip.Addr, mac net.HardwareAddr, port string) error {
	home := zone(i, l.cfg.Nodes, l.cfg.Zones)
	lines := []string{fmt.Sprintf("nft add element bridge vpc owned '{ %v . %v }'", mac, addr)}
	for z := 1; z <= l.cfg.Zones; z++ {
		via := port
		switch {
		case z == home:
		case z == 1:
			via = fmt.Sprintf("up%d", home)
		default:
			via = fmt.Sprintf("down%d", z)
		}
		lines = append(lines,
			fmt.Sprintf("ip neigh replace %v lladdr %v dev %s nud permanent", addr, mac, rackName(z)),
			fmt.Sprintf("bridge fdb replace %v dev %s master static", mac, via))
	}
	return l.shell("fabric", strings.Join(lines, "\n"))
}

// setUp gives node i its second interface, whose own table leads to the router.
func (p awsVPC) setUp(l *Lab, s *space, i int) error {
	if _, err := s.nl.LinkByName(eniName); err != nil {
		if err := p.plugENI(l, s, i); err != nil {
			return err
		}
	}
	if err := p.routeENI(l, i); err != nil {
		return err
	}
	return l.eachCable(s, i, func(e Endpoint) error { return s.routePod(e.cable, e.Addr, bootProtocol) })
}

func (awsVPC) routeENI(l *Lab, i int) error {
	return l.shell(NodeName(i), fill(`ip addr replace ADDR/16 dev eth1 noprefixroute
ip route replace table 2 GATEWAY dev eth1 scope link
ip route replace table 2 default via GATEWAY dev eth1`, "ADDR", eniAddr(i).String(), "GATEWAY", Gateway))
}

func (p awsVPC) plugENI(l *Lab, s *space, i int) error {
	if err := l.plugSecondNIC(s, i); err != nil {
		return err
	}
	// A port that answers for others is flooded with nothing.
	for _, port := range []string{portName(i), eniPort(i)} {
		if err := l.shell("fabric", "ip link set "+port+" type bridge_slave proxy_arp on"); err != nil {
			return err
		}
	}
	return errors.Join(
		p.own(l, i, nodeAddr(i), nodeMAC(i), portName(i)),
		p.own(l, i, eniAddr(i), eniMAC(i), eniPort(i)),
		l.shell(NodeName(i), "ip rule add priority 1024 fwmark 0x80/0x80 lookup main"),
	)
}

// podRules are what makes a pod's packets leave by the interface that owns its address.
func (p awsVPC) podRules(addr netip.Addr) (to, from string) {
	return fmt.Sprintf("priority 512 to %v lookup main", addr),
		fmt.Sprintf("priority 1536 from %v to %s lookup 2", addr, vpcNetwork)
}

func (p awsVPC) attach(l *Lab, n, pod *space, node, host int) error {
	addr := p.podAddr(node, host)
	to, from := p.podRules(addr)
	return errors.Join(
		n.answerFor(p.cable(node, host)),
		n.routePod(p.cable(node, host), addr, bootProtocol),
		pod.routeToGateway(addr),
		l.shell(pod.name, fmt.Sprintf("ip neigh replace %s lladdr %v dev eth0 nud permanent",
			linkLocalGateway, cableMAC)),
		l.shell(NodeName(node), "ip rule add "+to+"\nip rule add "+from),
		p.own(l, node, addr, eniMAC(node), eniPort(node)))
}

// detach takes back what attach made beside the cable.
func (p awsVPC) detach(l *Lab, e Endpoint) error {
	to, from := p.podRules(e.Addr)
	return errors.Join(
		l.shell(NodeName(e.Node), "ip rule del "+to+" || true\nip rule del "+from+" || true"), // they may be lost
		l.shell("fabric", fmt.Sprintf("nft delete element bridge vpc owned '{ %v . %v }' || true",
			eniMAC(e.Node), e.Addr)))
}

// rules are the plugin's: only what leaves the VPC gets the node's address. Nothing forbids forwarding.
// Connections to the node's own address are marked, so that a pod's replies to a NodePort leave by eth0.
func (awsVPC) rules(subnet int) rules {
	return rules{filter: `
:FORWARD ACCEPT [0:0]
`, mangle: `
-A PREROUTING -i eth0 -m addrtype --dst-type LOCAL --limit-iface-in -j CONNMARK --set-xmark 0x80/0x80
-A PREROUTING -i eni+ -j CONNMARK --restore-mark --nfmask 0x80 --ctmask 0x80
`, nat: fill(`
:AWS-SNAT-CHAIN-0 -
-A POSTROUTING -m comment --comment "AWS SNAT CHAIN" -j AWS-SNAT-CHAIN-0
-A AWS-SNAT-CHAIN-0 ! -d 192.0.0.0/16 -m addrtype ! --dst-type LOCAL -j SNAT --to-source NODE --random-fully
`, "NODE", nodeAddr(subnet).String())}
}

// Faults of pods' addresses in a VPC.
var awsFaults = []Fault{
	{"aws-rule-1536", "node", "the rule is lost that sends the pod's packets out by its own interface",
		func(b *breaker, a []int) {
			_, from := awsVPC{}.podRules(b.lab.Pod(a[0]).Addr)
			b.node(a[0], "ip rule del "+from, "ip rule add "+from)
		}},
	{"aws-table-empty", "node", "the pods' own interface lost its routes", func(b *breaker, a []int) {
		b.repairAfter(a[0])
		b.node(a[0], "ip route flush table 2", "")
	}},
	{"aws-srccheck", "node", "the fabric no longer takes the pod's address from the node", func(b *breaker, a []int) {
		element := fmt.Sprintf(" element bridge vpc owned '{ %v . %v }'", eniMAC(a[0]), b.lab.Pod(a[0]).Addr)
		b.sh("fabric", "nft delete"+element, "nft add"+element)
	}},
	{"aws-cable-mac", "node", "udev gives the node's end of the pod's link another link address",
		func(b *breaker, a []int) {
			set := "ip link set " + b.lab.Pod(a[0]).cable + " address "
			b.node(a[0], set+"02:00:00:00:00:77", set+cableMAC.String())
		}},
	{"aws-route32", "node", "the node's route to its pod is gone", func(b *breaker, a []int) {
		b.repairAfter(a[0])
		b.node(a[0], fmt.Sprintf("ip route del %v", b.lab.Pod(a[0]).Addr), "")
	}},
}
