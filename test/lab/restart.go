package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
)

var builtinChains = []string{"PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"}

// RestartProxy stands in for a restart of the service proxy on a node: it writes its own rules again.
func (l *Lab) RestartProxy(node int) error {
	if err := l.loadServices(node); err != nil {
		return err
	}
	return l.syncRules(node, l.proxyRules(l.servicePlaces()), l.proxyRules(l.servicePlaces6()))
}

// RestartCNI stands in for a restart of the CNI's agent on a node. It writes what that agent owns, and leaves the
// NIC, the pods and the routes and rules of others as they are.
func (l *Lab) RestartCNI(node int) error {
	s, err := l.space(NodeName(node))
	if err != nil {
		return err
	}
	switch l.cfg.Plane {
	case FlannelVXLAN:
		err = errors.Join(s.dropChangedVXLAN(flannelTunnel, node), l.buildOverlay(node))
	case FlannelHostGW:
		err = l.buildOverlay(node)
	case CalicoVXLAN:
		err = errors.Join(s.dropChangedVXLAN(calicoTunnel, node), l.plane.setUp(l, s, node))
	case CalicoBGP:
		err = errors.Join(l.plane.setUp(l, s, node), l.plane.(*calicoBGP).restartBird(l, node))
	case AWSVPC:
		err = errors.Join(s.up(eniName), awsVPC{}.routeENI(l, node))
	default:
		err = l.plane.setUp(l, s, node)
	}
	return errors.Join(err, l.syncRules(node, l.plane.rules(node), flannelRules6))
}

// dropChangedVXLAN deletes a tunnel whose port, ID or MAC address is not what the other nodes use. flanneld would
// publish a new MAC address instead, to the same effect.
func (s *space) dropChangedVXLAN(t tunnel, node int) error {
	link, _ := s.nl.LinkByName(t.name)
	dev, exists := link.(*netlink.Vxlan)
	if !exists || dev.Port == t.port && dev.VxlanId == t.id && slices.Equal(dev.HardwareAddr, vtepMAC(node)) {
		return nil
	}
	return s.nl.LinkDel(dev)
}

// RecreatePod deletes the pod of a node and starts its successor. The CNI's bridge plugin also sets its bridge up.
func (l *Lab) RecreatePod(node int) error {
	s, err := l.space(NodeName(node))
	if err != nil {
		return err
	}
	if err := l.RemovePod(l.Pod(node)); err != nil {
		return err
	}
	if l.PodGateway() == bridgeName {
		if err := errors.Join(flannel{l.plane.podMTU()}.setUpBridge(l, s, node), s.up(bridgeName)); err != nil {
			return err
		}
	}
	_, err = l.ReplacePod(node)
	return err
}

// RestartDNS restarts the DNS server if it runs on the node.
func (l *Lab) RestartDNS(node int) error {
	if l.DNSPod().Node != node {
		return nil
	}
	l.dns.Stop()
	return l.dns.Start()
}

// RestartDNSCache restarts the DNS cache of a node, which adds its address again.
func (l *Lab) RestartDNSCache(node int) error {
	if !l.cfg.NodeLocalDNS {
		return errors.New("the lab has no DNS caches")
	}
	cache := l.caches[node-1]
	cache.Stop()
	return errors.Join(l.shell(NodeName(node), "ip addr replace "+LocalDNS+"/32 dev "+localLink), cache.Start())
}

// syncRules rewrites the chains of one owner, and appends its missing rules to the built-in chains. The policies and
// the rules of others stay.
func (l *Lab) syncRules(node int, ipv4, ipv6 rules) error {
	var script string
	if !l.cfg.IPv6Only {
		script = syncScript("iptables", ipv4)
	}
	if l.cfg.IPv6 {
		script += syncScript("ip6tables", ipv6)
	}
	return l.shell(NodeName(node), script)
}

func syncScript(program string, owner rules) string {
	var own, builtin strings.Builder
	var table string
	for line := range strings.SplitSeq(restore(owner), "\n") {
		if name, ok := strings.CutPrefix(line, "*"); ok {
			table = name
		}
		rule, isRule := strings.CutPrefix(line, "-A ")
		chain, _, _ := strings.Cut(strings.TrimPrefix(rule, ":"), " ")
		switch {
		case !slices.Contains(builtinChains, chain):
			fmt.Fprintln(&own, line)
		case isRule:
			fmt.Fprintf(&builtin, "%[1]s -w -t %[2]s -C %[3]s 2>/dev/null || %[1]s -w -t %[2]s -A %[3]s\n",
				program, table, rule)
		}
	}
	return fmt.Sprintf("%s-restore -w --noflush <<'end'\n%send\n%s", program, &own, &builtin)
}
