package proof

import (
	"net/netip"
	"slices"
	"strconv"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

var firewallAdvisers = advisers{
	causes.ForwardDropped:     adviseFilter,
	causes.HostFirewallReject: adviseFilter,
	causes.HostFirewallDrop:   adviseFilter,
	causes.AgentPortBlocked:   adviseFilter,
	causes.TCPFiltered:        adviseFilter,
	causes.UDPFiltered:        adviseFilter,
	causes.ICMPFiltered:       adviseFilter,
	causes.VXLANPortBlocked:   adviseFilter,
	causes.VXLANBlocked:       adviseFilter,
	causes.PolicyOrFilter:     adviseFilter,
	causes.ICMPEchoIgnored: func(d *diagnosis) []remedy.Advice {
		return []remedy.Advice{{Values: remedy.OfSysctl(d.Args.What, 1, 0)}}
	},
	causes.AddressTranslated: func(d *diagnosis) []remedy.Advice {
		source, _ := netip.ParseAddr(d.Args.Got)
		return []remedy.Advice{{Values: remedy.Values{"source": remedy.Addr(source)}}}
	},
	causes.FragNeededFiltered: func(d *diagnosis) []remedy.Advice {
		return []remedy.Advice{{Values: remedy.Values{"mtu": parsedMTU(d.Args.Want), "oldMtu": parsedMTU(d.Args.Got)}}}
	},
}

func parsedMTU(text string) remedy.Value {
	mtu, err := strconv.Atoi(text)
	if err != nil {
		return remedy.Value{}
	}
	return remedy.Number(mtu)
}

// adviseFilter opens the firewall of a node that is proven to drop the packets.
func adviseFilter(d *diagnosis) []remedy.Advice {
	n, outer := d.filteringNode(), d.Result.transport
	switch {
	case n != none:
		return d.openFirewall(n)
	case d.rule != nil && d.rule.Remedy != nil:
		return nil
	case d.Result.Proof >= causes.Answered && d.layer() == walk.Network:
		return []remedy.Advice{{Remedy: remedy.OpenNetwork}}
	case outer.Protocol != 0:
		return []remedy.Advice{{Values: remedy.OfFamily(outer.IsIPv6)}}
	}
	return nil
}

func (d *diagnosis) openFirewall(n int) (list []remedy.Advice) {
	if d.Result.Cause == causes.PolicyOrFilter { // the drop may be intended
		list = append(list, remedy.Advice{})
	}
	if d.Result.Cause == causes.ForwardDropped && d.LosesClusterIPs(n) {
		list = append(list, remedy.Advice{Remedy: remedy.RewriteRules})
	}
	o := d.opening(n)
	addrs := d.filteredAddresses(n, o.IsIPv6)
	o.Nodes = d.NodeCIDRs(addrs)
	if peer := d.onlyPeer(n, addrs); peer.IsValid() { // an inspection then lifts no other ban in the subnet
		o.Nodes = []netip.Prefix{netip.PrefixFrom(peer, peer.BitLen())}
		if d.Cells.Touches(hh) || d.layer() == walk.Input {
			o.Peer = peer
		}
	}
	o.Pods = d.PodCIDRs()
	if d.layer() == walk.Input && d.losesLoopback(n) {
		o.Rules = append(o.Rules, remedy.Accept{Hook: remedy.Input, IsLoopback: true})
	}
	list = slices.Concat(list, o.Advice(), o.FollowUp())
	isRefused := d.Input.Facts.IsBarred(locate.Out, mesh.Host) || d.Input.Facts.IsBarred(locate.In, mesh.Host)
	if isRefused && d.droppingChains(n, o) == nil {
		list = append(list, remedy.Advice{Remedy: &remedy.Remedy{Steps: []remedy.Step{remedy.CheckIPsecBlock}}})
	}
	return list
}

// onlyPeer returns the address of the node that another one blocks, if it blocks no third one; else the zero Addr.
func (d *diagnosis) onlyPeer(n int, addrs []netip.Addr) netip.Addr {
	if d.Scope != locate.ScopePair || len(addrs) <= 2 || n != d.A && n != d.B {
		return netip.Addr{}
	}
	return addrs[d.A+d.B-n]
}

// losesLoopback reports whether the host agent of a node does not receive its own packets.
func (d *diagnosis) losesLoopback(n int) bool {
	i, isKnown := d.Stats.View.Find(d.agent(n, mesh.Host))
	if !isKnown {
		return false
	}
	row, _ := d.Stats.View.RowOf(i)
	return row != nil && row.Doubt&probe.DoubtLoopback != 0
}

// filteringNode returns the node whose host's packet filter is proven to drop the packets, or none.
func (d *diagnosis) filteringNode() int {
	hasOtherRemedy := d.rule != nil && d.rule.Remedy != nil
	if d.Result.Proof < causes.Answered || hasOtherRemedy || d.layer() == walk.Network {
		return none
	}
	switch d.Result.Cause {
	case causes.PolicyOrFilter:
		if !d.isDrop || d.layer() == walk.Inbound { // the latter is also what eBPF does
			return none
		}
	case causes.ForwardDropped, causes.HostFirewallReject, causes.HostFirewallDrop, causes.AgentPortBlocked,
		causes.TCPFiltered, causes.UDPFiltered, causes.ICMPFiltered, causes.VXLANPortBlocked, causes.VXLANBlocked:
	default:
		return none
	}
	if d.OnlyTested != "" {
		return d.NumberOf(d.OnlyTested)
	}
	return d.Culprit
}

// opening returns the narrowest rules that accept what a node drops. Those for the proven hook come first.
func (d *diagnosis) opening(n int) remedy.Opening {
	o := remedy.Opening{IsIPv6: d.Stats.Family == mesh.IPv6}
	hooks := d.filterHooks()
	if t := d.Result.transport; t.Protocol != 0 {
		o.Rules = []remedy.Accept{acceptTunnel(hooks[0], t)}
		if t.IsIPv6 == o.IsIPv6 && d.Cells.At(ph, locate.Out) == locate.Broken { // these paths take no tunnel
			o.Rules = append(o.Rules, forPods(remedy.Accept{Hook: remedy.Forward})...)
		}
		o.IsIPv6 = t.IsIPv6
		return o
	}
	cluster := remedy.OfNodes
	if d.Cells.Touches(pp) || d.Cells.Touches(ph) || d.Cells.Touches(hp) || d.IsInside() {
		cluster |= remedy.OfPods
	}
	for _, hook := range hooks {
		for _, a := range d.lostTraffic(hook) {
			a.Hook = hook
			if hook == remedy.Forward {
				o.Rules = append(o.Rules, forPods(a)...)
			} else {
				o.Rules = append(o.Rules, withPeers(a, cluster))
			}
		}
		if t := d.Input.transport(n, d.carrier(n)); d.mayDropTunnel(hook) && t.Protocol != 0 && t.IsIPv6 == o.IsIPv6 {
			o.Rules = append(o.Rules, acceptTunnel(hook, t))
		}
	}
	return o
}

// openingOfPeer returns the rules by which another node accepts the suspect's probes and its tunnel.
func (d *diagnosis) openingOfPeer(peer int) remedy.Opening {
	o := remedy.Opening{IsIPv6: d.Stats.Family == mesh.IPv6}
	addr := d.Addr(d.Node, mesh.Host)
	o.Nodes = []netip.Prefix{netip.PrefixFrom(addr, addr.BitLen())}
	for _, protocol := range []uint8{remedy.TCP, remedy.UDP} {
		a := remedy.Accept{Hook: remedy.Input, Protocol: protocol, Ports: []uint16{d.ProbePort(), d.GossipPort()}}
		o.Rules = append(o.Rules, withPeers(a, remedy.OfNodes))
	}
	if t := d.Input.transport(peer, d.carrier(peer)); t.Protocol != 0 && t.IsIPv6 == o.IsIPv6 {
		o.Rules = append(o.Rules, acceptTunnel(remedy.Input, t))
	}
	return o
}

// filterHooks returns the hook of the proven drop, and then the others that failing paths take. An experiment tests
// only one kind of path.
func (d *diagnosis) filterHooks() []remedy.Hook {
	own := remedy.Input
	if d.layer() == walk.Output || d.layer() != walk.Input && d.IsNode() && d.Lost == locate.OutOnly {
		own = remedy.Output
	}
	isForwarded := d.layer() == walk.Forward || d.layer() != walk.Input && d.layer() != walk.Output &&
		!d.Cells.Touches(hh)
	switch {
	case isForwarded && d.Result.IsWall && !d.Cells.Touches(hh): // the hosts' established flows still pass
		return []remedy.Hook{remedy.Forward, remedy.Input}
	case isForwarded && d.Cells.Touches(hh):
		return []remedy.Hook{remedy.Forward, own}
	case isForwarded:
		return []remedy.Hook{remedy.Forward}
	case d.Cells.Touches(pp):
		return []remedy.Hook{own, remedy.Forward}
	}
	return []remedy.Hook{own}
}

// hasClosedPorts reports whether the node admits replies and no new connections, as a firewall with a list of ports
// does.
func (d *diagnosis) hasClosedPorts(hook remedy.Hook) bool {
	return hook == remedy.Input && d.Result.Kind == causes.PortBlocked && d.Result.Cause != causes.AgentPortBlocked
}

// mayDropTunnel reports whether a filter of the node's own packets may also hit those of its tunnel.
func (d *diagnosis) mayDropTunnel(hook remedy.Hook) bool {
	cause := d.Result.Cause
	isNarrower := cause == causes.AgentPortBlocked || cause == causes.TCPFiltered || d.Class == locate.ICMPOnly
	return hook == remedy.Input && !isNarrower
}

// lostTraffic returns the protocols and ports to accept at a hook. Inbound it names the ports, since a rule for a whole
// protocol would also open those that other rules close.
func (d *diagnosis) lostTraffic(hook remedy.Hook) []remedy.Accept {
	ports := []uint16{d.ProbePort(), d.GossipPort()}
	tcp, udp := remedy.Accept{Protocol: remedy.TCP, Ports: ports}, remedy.Accept{Protocol: remedy.UDP, Ports: ports}
	ping, replies := remedy.Accept{Protocol: remedy.Ping}, remedy.Accept{IsReply: true}
	inbound, whole := []remedy.Accept{tcp, udp, ping, replies}, remedy.Accept{}
	answersPing, _ := d.Input.Facts.AnswersPing(locate.In)
	switch cause := d.Result.Cause; {
	case cause == causes.AgentPortBlocked, d.hasClosedPorts(hook) && answersPing:
		return []remedy.Accept{tcp, udp}
	case d.hasClosedPorts(hook):
		return []remedy.Accept{tcp, udp, ping}
	case d.Class == locate.ICMPOnly:
		return []remedy.Accept{ping}
	case cause == causes.TCPFiltered:
		inbound, whole.Protocol = []remedy.Accept{tcp, replies}, remedy.TCP
	case cause == causes.UDPFiltered:
		inbound, whole.Protocol = []remedy.Accept{udp, replies}, remedy.UDP
	case d.Stats.Family == mesh.IPv6: // neighbour discovery needs more than pings
		inbound = []remedy.Accept{tcp, udp, {Protocol: remedy.ICMPv6}, replies}
	}
	if hook == remedy.Input {
		return inbound
	}
	return []remedy.Accept{whole}
}

// acceptTunnel admits only nodes, since most tunnels have no authentication.
func acceptTunnel(hook remedy.Hook, t evidence.Transport) remedy.Accept {
	a := remedy.Accept{Hook: hook, Protocol: t.Protocol}
	if t.Protocol == evidence.ProtocolUDP {
		a.Ports = []uint16{t.Port}
	}
	return withPeers(a, remedy.OfNodes)
}

// forPods limits a rule to what pods send, and what nodes send to pods.
func forPods(a remedy.Accept) []remedy.Accept {
	fromPods, toPods := a, a
	fromPods.From, toPods.From, toPods.To = remedy.OfPods, remedy.OfNodes, remedy.OfPods
	return []remedy.Accept{fromPods, toPods}
}

func withPeers(a remedy.Accept, peers remedy.Addresses) remedy.Accept {
	if a.Hook == remedy.Output {
		a.To = peers
	} else {
		a.From = peers
	}
	return a
}

// filteredAddresses returns the address that each node has in the dropped packets. A tunnel may use another family or
// another network than the agents.
func (d *diagnosis) filteredAddresses(example int, isIPv6 bool) []netip.Addr {
	ofAgent := func(n int) netip.Addr {
		i, isKnown := d.Stats.View.Find(d.agent(n, mesh.Host))
		switch {
		case !isKnown:
			return netip.Addr{}
		case isIPv6:
			return d.Stats.View.Agent(i).IPv6
		}
		return d.Stats.View.Agent(i).IPv4
	}
	ofTunnel := func(n int) netip.Addr {
		if l := d.Host(n).Link(d.Result.transport.Dev); l != nil && l.VXLAN != nil && l.VXLAN.Local.Is6() == isIPv6 {
			return l.VXLAN.Local
		}
		return netip.Addr{}
	}
	address := ofAgent
	if local := ofTunnel(example); local.IsGlobalUnicast() && local != ofAgent(example) {
		address = ofTunnel
	}
	addrs := make([]netip.Addr, len(d.Stats.Nodes))
	for n := range addrs {
		addrs[n] = address(n)
	}
	return addrs
}
