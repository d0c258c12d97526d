package lab

import (
	"fmt"
	"net/netip"
	"strings"
)

// rules are lines of the tables of iptables. Their order is that of the chains; a chain is declared
// where its owner's rules begin.
type rules struct{ filter, nat, mangle, raw string }

// fill replaces the words of a text that stand for what differs from lab to lab.
func fill(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }

// restore is what iptables-restore reads: the tables of several owners in one.
func restore(owners ...rules) string {
	var filter, nat, mangle, raw strings.Builder
	for _, o := range owners {
		filter.WriteString(o.filter)
		nat.WriteString(o.nat)
		mangle.WriteString(o.mangle)
		raw.WriteString(o.raw)
	}
	text := "*filter\n" + filter.String() + "COMMIT\n*nat\n" + nat.String() + "COMMIT\n"
	if mangle.Len() > 0 {
		text += "*mangle\n" + mangle.String() + "COMMIT\n"
	}
	if raw.Len() > 0 {
		text += "*raw\n" + raw.String() + "COMMIT\n"
	}
	return text
}

// nodeRules are the policies, of which FORWARD's is docker's, and kubelet's and docker's own chains.
func nodeRules() rules {
	return rules{filter: `
:INPUT ACCEPT [0:0]
:FORWARD DROP [0:0]
:OUTPUT ACCEPT [0:0]
:KUBE-FIREWALL -
-A INPUT -j KUBE-FIREWALL
-A OUTPUT -j KUBE-FIREWALL
-A KUBE-FIREWALL ! -s 127.0.0.0/8 -d 127.0.0.0/8 -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP
:DOCKER-USER -
-A FORWARD -j DOCKER-USER
-A DOCKER-USER -j RETURN
`, nat: `
:PREROUTING ACCEPT [0:0]
:INPUT ACCEPT [0:0]
:OUTPUT ACCEPT [0:0]
:POSTROUTING ACCEPT [0:0]
`}
}

// servicePlaces are the addresses that kube-proxy's rules of one family name.
type servicePlaces struct {
	serverVIP, dnsVIP string
	server, dns       netip.Addr // their pods
	podNetwork        string
}

func (l *Lab) servicePlaces() servicePlaces {
	return servicePlaces{ServerVIP, DNSVIP, l.ServerPod().Addr, l.DNSPod().Addr, l.plane.podNetwork()}
}

func (l *Lab) servicePlaces6() servicePlaces {
	return servicePlaces{ServerVIP6, DNSVIP6, l.ServerPod().Addr6, l.DNSPod().Addr6, podNetwork6}
}

// kubeProxyRules are kube-proxy's in its mode iptables. The first rule of nat KUBE-SERVICES is that
// of netchecker-service.
func kubeProxyRules(at servicePlaces) rules {
	return rules{filter: `
:KUBE-FORWARD -
:KUBE-SERVICES -
-A FORWARD -m comment --comment "kubernetes forwarding rules" -j KUBE-FORWARD
-A FORWARD -m conntrack --ctstate NEW -m comment --comment "kubernetes service portals" -j KUBE-SERVICES
-A OUTPUT -m conntrack --ctstate NEW -m comment --comment "kubernetes service portals" -j KUBE-SERVICES
-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP
-A KUBE-FORWARD -m mark --mark 0x4000/0x4000 -j ACCEPT
-A KUBE-FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
`, nat: fill(`
:KUBE-MARK-MASQ -
:KUBE-NODEPORTS -
:KUBE-POSTROUTING -
:KUBE-SEP-DNS -
:KUBE-SEP-NETCHECKER -
:KUBE-SERVICES -
:KUBE-SVC-DNS -
:KUBE-SVC-NETCHECKER -
-A PREROUTING -m comment --comment "kubernetes service portals" -j KUBE-SERVICES
-A OUTPUT -m comment --comment "kubernetes service portals" -j KUBE-SERVICES
-A POSTROUTING -m comment --comment "kubernetes postrouting rules" -j KUBE-POSTROUTING
-A KUBE-MARK-MASQ -j MARK --set-xmark 0x4000/0x4000
-A KUBE-NODEPORTS -p tcp --dport 31081 -j KUBE-MARK-MASQ
-A KUBE-NODEPORTS -p tcp --dport 31081 -j KUBE-SVC-NETCHECKER
-A KUBE-POSTROUTING -m mark ! --mark 0x4000/0x4000 -j RETURN
-A KUBE-POSTROUTING -j MARK --set-xmark 0x4000/0x0
-A KUBE-POSTROUTING -j MASQUERADE --random-fully
-A KUBE-SEP-DNS -s DNSPOD -j KUBE-MARK-MASQ
-A KUBE-SEP-DNS -p udp -j DNAT --to-destination DNSPORT
-A KUBE-SEP-DNS -p tcp -j DNAT --to-destination DNSPORT
-A KUBE-SEP-NETCHECKER -s SERVERPOD -j KUBE-MARK-MASQ
-A KUBE-SEP-NETCHECKER -p tcp -j DNAT --to-destination SERVERPORT
-A KUBE-SERVICES -d SERVERVIP -p tcp --dport 8081 -j KUBE-SVC-NETCHECKER
-A KUBE-SERVICES -d DNSVIP -p udp --dport 53 -j KUBE-SVC-DNS
-A KUBE-SERVICES -d DNSVIP -p tcp --dport 53 -j KUBE-SVC-DNS
-A KUBE-SERVICES -m addrtype --dst-type LOCAL -j KUBE-NODEPORTS
-A KUBE-SVC-DNS ! -s PODNET -j KUBE-MARK-MASQ
-A KUBE-SVC-DNS -j KUBE-SEP-DNS
-A KUBE-SVC-NETCHECKER ! -s PODNET -j KUBE-MARK-MASQ
-A KUBE-SVC-NETCHECKER -j KUBE-SEP-NETCHECKER
`, "DNSPOD", at.dns.String(), "DNSPORT", netip.AddrPortFrom(at.dns, 53).String(), "DNSVIP", at.dnsVIP,
		"SERVERPOD", at.server.String(), "SERVERPORT", netip.AddrPortFrom(at.server, ServerPort).String(),
		"SERVERVIP", at.serverVIP, "PODNET", at.podNetwork)}
}

// nodeRules6 and flannelRules6 are those of ip6tables.
var (
	nodeRules6 = rules{filter: `
:INPUT ACCEPT [0:0]
:FORWARD DROP [0:0]
:OUTPUT ACCEPT [0:0]
`, nat: `
:PREROUTING ACCEPT [0:0]
:INPUT ACCEPT [0:0]
:OUTPUT ACCEPT [0:0]
:POSTROUTING ACCEPT [0:0]
`}
	flannelRules6 = rules{filter: `
:FLANNEL-FWD -
-A FORWARD -m comment --comment "flanneld forward" -j FLANNEL-FWD
-A FLANNEL-FWD -s fd00:10:244::/48 -j ACCEPT
-A FLANNEL-FWD -d fd00:10:244::/48 -j ACCEPT
`, nat: `
-A POSTROUTING -s fd00:10:244::/48 ! -d fd00:10:244::/48 ! -o cni0 -j MASQUERADE --random-fully
`}
)

// loadSets runs commands of ipset on node i. Sets and entries may exist already.
func (l *Lab) loadSets(i int, commands []string) error {
	_, err := l.runInput(NodeName(i), strings.Join(commands, "\n")+"\n", "ipset", "-exist", "restore")
	return err
}

func (l *Lab) proxyRules(at servicePlaces) rules {
	switch l.cfg.Proxy {
	case IPTables:
		return kubeProxyRules(at)
	case IPVS:
		return ipvsRules(at.podNetwork)
	}
	return rules{}
}

// loadFirewall writes the whole rule set of node i, replacing what is there. The node's own pod
// network is that of node subnet: the same node, unless two nodes were given one network.
func (l *Lab) loadFirewall(i, subnet int) error {
	if err := l.loadServices(i); err != nil {
		return err
	}
	load := func(command string, owners ...rules) error {
		if _, err := l.runInput(NodeName(i), restore(owners...), command, "-w"); err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
		return nil
	}
	if !l.cfg.IPv6Only {
		err := load("iptables-restore", nodeRules(), l.proxyRules(l.servicePlaces()), l.plane.rules(subnet))
		if err != nil || !l.cfg.IPv6 {
			return err
		}
	}
	return load("ip6tables-restore", nodeRules6, l.proxyRules(l.servicePlaces6()), flannelRules6)
}
