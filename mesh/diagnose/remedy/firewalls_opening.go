package remedy

import (
	"net/netip"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence/firewall"
)

// Opening is the traffic that a node's firewall should accept, in one address family.
type Opening struct {
	Rules  []Accept
	IsIPv6 bool
	// Nodes and Pods are the networks of the cluster; nil if they are not known.
	Nodes, Pods []netip.Prefix
}

// Hook is the way that packets take through a node.
type Hook = firewall.Hook

// The hooks and the IP protocols that rules name.
const (
	Input, Forward, Output = firewall.Input, firewall.Forward, firewall.Output
	Ping, TCP, UDP, ICMPv6 = firewall.Ping, firewall.TCP, firewall.UDP, firewall.ICMPv6
)

// Addresses selects among the addresses of the cluster.
type Addresses uint8

// The addresses.
const (
	OfNodes Addresses = 1 << iota
	OfPods
)

// Accept is a firewall.Flow between addresses of the cluster. From or To must be set, unless IsLoopback is.
type Accept struct {
	Hook     Hook
	From, To Addresses
	Protocol uint8
	// Ports has 0 for an unknown one.
	Ports               []uint16
	IsReply, IsLoopback bool
}

var openFirewall = &Remedy{
	Causes: of(causes.HostFirewallDrop, causes.HostFirewallReject, causes.ForwardDropped, causes.AgentPortBlocked,
		causes.VXLANPortBlocked, causes.VXLANBlocked, causes.TCPFiltered, causes.UDPFiltered, causes.ICMPFiltered,
		causes.PolicyOrFilter),
	When:  "If a node is proven to drop the packets",
	Steps: []Step{allowTraffic, inspectTraffic, openOtherPorts, CheckIPsecBlock},
}

var (
	allowTraffic = Step{
		Action: causes.Fix, NeedsProof: true, opens: true,
		Text: "In the firewall, allow {trafficWords|the lost traffic}.",
	}
	inspectTraffic = Step{
		Action: causes.Identify, NeedsProof: true, Text: "Print the rule that drops it, and the commands.",
		inspects: "'{traffic}'",
	}
	// These keep a cure of the probes from hiding what else the firewall blocks.
	openOtherPorts  = advise(Node, "Also open the other ports that the cluster needs.")
	openOtherBlocks = advise(Node, "These are only the agents' networks: allow the whole pod CIDR.")

	// CheckIPsecBlock is for refused sends, since not every kernel counts those of IPsec.
	CheckIPsecBlock = checkAt(Node, "If sending still fails, list the IPsec policies that block.",
		"ip xfrm policy list action block",
		"A policy that matches the other node. It refuses packets as a firewall does.")
)

// Advice says what to allow, and how to get the commands for that.
func (o Opening) Advice() []Advice {
	t := o.traffic()
	if len(t.Flows) == 0 {
		return adviceOf(nil, allowTraffic, ShowFilter)
	}
	values := Values{"traffic": valueIf(true, t.String()), "trafficWords": valueIf(true, t.BriefWords())}
	return adviceOf(values, allowTraffic, inspectTraffic)
}

// FollowUp returns the steps that come after those of Advice.
func (o Opening) FollowUp() (list []Advice) {
	if slices.ContainsFunc(o.Rules, func(a Accept) bool { return len(a.Ports) > 1 }) {
		list = adviceOf(nil, openOtherPorts)
	}
	if len(o.Pods) > 1 && slices.ContainsFunc(o.Rules, func(a Accept) bool { return (a.From|a.To)&OfPods != 0 }) {
		list = append(list, adviceOf(nil, openOtherBlocks)...)
	}
	return list
}

func adviceOf(values Values, steps ...Step) []Advice {
	return []Advice{{Remedy: &Remedy{Causes: openFirewall.Causes, Steps: steps}, Values: values}}
}

// traffic leaves out a rule with only unknown ports, which would open all of them.
func (o Opening) traffic() firewall.Traffic {
	t := firewall.Traffic{IsIPv6: o.IsIPv6}
	for _, a := range o.Rules {
		ports := slices.DeleteFunc(slices.Clone(a.Ports), func(port uint16) bool { return port == 0 })
		if len(ports) > 0 || len(a.Ports) == 0 {
			t.Flows = append(t.Flows, firewall.Flow{
				Hook: a.Hook, From: o.networks(a.From), To: o.networks(a.To), Protocol: a.Protocol, Ports: ports,
				IsReply: a.IsReply, IsLoopback: a.IsLoopback,
			})
		}
	}
	return t
}

// These keep the commands few: more networks count as unknown. firewalld and ufw need a rule for each pair of a network
// of nodes and one of pods.
const maxNetworks, maxPairs = 8, 12

func (o Opening) networks(of Addresses) (list []netip.Prefix) {
	nodes, pods := o.usable(o.Nodes), o.usable(o.Pods)
	if len(nodes)*len(pods) > maxPairs {
		pods = o.usable(nil)
	}
	if of&OfNodes != 0 {
		list = nodes
	}
	for _, p := range pods {
		if of&OfPods != 0 && !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}

// usable returns one unknown network in place of too many, and of any that would admit all addresses.
func (o Opening) usable(networks []netip.Prefix) []netip.Prefix {
	isBad := func(p netip.Prefix) bool { return p.Bits() <= 0 || p.Addr().Is6() != o.IsIPv6 }
	if len(networks) == 0 || len(networks) > maxNetworks || slices.ContainsFunc(networks, isBad) {
		return []netip.Prefix{{}}
	}
	return slices.Clone(networks)
}
