package damage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// unrouting marks damage to lookups, which the kernel also makes to validate sources and to answer ARP.
func (d Damage) unrouting() Damage {
	d.Hops = slices.Concat(d.Hops, lookupHops())
	return d.silencingARP().leadingTo("rp_filter_drop")
}

// policyRule deletes a rule, or adds one that refuses packets or diverts them to another table.
func (g *generator) policyRule() Damage {
	rule := g.ip() + " rule"
	if g.IntN(3) == 0 {
		rules := g.lines(lab.NodeName(cmp.Or(g.model, g.node)), rule+" | grep -v 'lookup default'")
		priority, _, _ := strings.Cut(pick(g, rules...), ":")
		// Some kernels skip the rules until one has been added.
		d := g.onNode(nil, "%[1]s add pref 5 lookup 99; %[1]s del pref 5; %[1]s del pref %[2]s", rule, priority)
		if priority != "0" && priority != "32766" { // packets take another table
			d = d.misdirecting()
		}
		return d.causedBy("policy_rule_missing").unrouting()
	}
	add := fmt.Sprintf("%s add pref %d %s", rule, pick(g, 1, 100, 30400), g.selector())
	switch g.IntN(3) {
	case 0:
		return g.onNode(nil, "%s route add default via %s dev %s table 78", g.ip(), g.unusedAddr(), g.lab.NIC()).
			then(g.host(), add+" lookup 78").
			causedBy("policy_rule_hijack").leadingTo("route_wrong").unrouting().misdirecting()
	case 1:
		return g.onNode(nil, "%s route add blackhole default table 78", g.ip()).then(g.host(), add+" lookup 78").
			causedBy("policy_rule_hijack", "route_blackholed").unrouting()
	}
	return g.onNode(nil, "%s %s", add, pick(g, "blackhole", "unreachable", "prohibit")).
		causedBy("policy_rule_hijack").unrouting()
}

// selector draws the packets to which a policy rule applies.
func (g *generator) selector() string {
	if g.IntN(4) == 0 {
		return "iif " + pick(g, g.devices(nic, tunnel, bridge, veth)...).name
	}
	return pick(g, "from ", "to ") +
		pick(g, g.nodeAddr(g.peer), g.podAddr(g.peer), g.podAddr(g.node), g.nodeAddr(g.node)).String()
}

// route damages the node's route to a peer, to a peer's pod or to its own pod, or another route that it needs.
func (g *generator) route() Damage {
	switch g.IntN(8) {
	case 0:
		return g.onNode(nil, "%s route del local %v table local", g.ip(), g.nodeAddr(g.node)).
			causedBy("route_missing").unrouting()
	case 1:
		return g.onNode(nil, "%s route del default", g.ip()).causedBy("route_missing").unrouting()
	case 2:
		if g.lab.Config().Plane != lab.AWSVPC {
			return Damage{}
		}
		return g.onNode(nil, "ip route flush table 2").causedBy("route_missing").unrouting().misdirecting()
	}
	to := pick(g, g.nodeAddr(g.peer), g.podAddr(g.peer), g.podAddr(g.peer), g.podAddr(g.node))
	route := g.routeTo(g.node, to)
	d, change := g.routeChange(to.String())
	return d.then(g.host(), change(route))
}

// remoteRoute damages the routes of several or all other nodes to the node's pods.
func (g *generator) remoteRoute() Damage {
	d, change := g.routeChange(g.podAddr(g.node).String())
	d.Nodes, d.Victims = nil, names(g.node)
	isAll := g.IntN(3) > 0
	for n := 1; n <= g.lab.Nodes(); n++ {
		if n != g.node && (isAll || n != g.peer) {
			d.Nodes = append(d.Nodes, lab.NodeName(n))
			d = d.then(lab.NodeName(n), change(g.routeTo(n, g.podAddr(g.node))))
		}
	}
	return d
}

// routeChange draws damage without steps, and the command that does it to the route that leads to an address.
func (g *generator) routeChange(to string) (Damage, func(route string) string) {
	d := Damage{Damage: oracle.Damage{Nodes: names(g.node)}}.unrouting()
	ip := g.ip() + " route "
	always := func(command string) func(string) string { return func(string) string { return ip + command } }
	switch g.IntN(6) {
	case 0, 1:
		d = d.causedBy("route_missing", "routes_withdrawn").misdirecting()
		if g.hasTunnel() && !g.isIPv6 {
			d = d.causedBy("overlay_routes_missing", "overlay_peers_missing")
		}
		return d, func(route string) string { return ip + "del " + route }
	case 2:
		return d.causedBy("route_blackholed"),
			always("replace " + pick(g, "blackhole ", "unreachable ", "prohibit ") + to + " metric 0")
	case 3:
		return d.causedBy("route_wrong", "pod_cidr_overlaps_lan").misdirecting(),
			always("replace " + to + " via " + g.unusedAddr() + " dev " + g.lab.NIC())
	case 4:
		return d.causedBy("route_wrong", "pod_cidr_overlaps_lan").misdirecting(),
			always("replace " + to + " via " + g.family(lab.Gateway, "2001:db8:2::254") + " dev " + g.lab.NIC())
	}
	lock := func(route string) string { return ip + "replace " + route + " mtu lock 1300" }
	return d.causedBy("route_mtu_low").bySize(), lock
}

// rpFilter makes the reverse path filter strict, mostly with a return route by another interface.
func (g *generator) rpFilter() Damage {
	if g.lab.Config().IPv6Only {
		return g.sysctl()
	}
	g.isIPv6 = false
	d := g.onNode([]string{oracle.IntoNode, oracle.Arrival},
		"for f in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 1 >$f; done").causedBy("rp_filter_drop").silencingARP()
	if g.IntN(4) == 0 {
		return d
	}
	// A second cable into the same switch: what the node sends by it arrives, so only the filter drops anything.
	to := pick(g, g.nodeAddr(g.peer).String(), lab.NodeNetwork)
	d.Hops = append(d.Hops, oracle.OuterRoute, oracle.Routing)
	return d.then("fabric", fmt.Sprintf("ip link add r%[1]d type veth peer name eth2 netns %[2]s; "+
		"ip link set r%[1]d master br1 up", g.node, g.lab.Node(g.node).Namespace)).
		then(g.host(), fmt.Sprintf("cd /proc/sys/net/ipv4/conf; echo 1 >eth2/rp_filter; echo 1 >all/arp_ignore; "+
			"echo 2 >all/arp_announce; ip link set eth2 up; ip addr add 192.0.2.%d/24 dev eth2 noprefixroute",
			150+g.node)).
		then(g.host(), fmt.Sprintf("ip route prepend %s dev eth2 src %v", to, g.nodeAddr(g.node))).
		leadingTo("route_wrong")
}

// insidePod damages routes, rules or the packet filter in the pod's own namespace.
func (g *generator) insidePod() Damage {
	to := pick(g, g.podAddr(g.peer), g.nodeAddr(g.peer))
	switch g.IntN(6) {
	case 0:
		return g.in(g.pod(), podHops(), "%s route del default", g.ip()).causedBy("route_missing")
	case 1:
		return g.in(g.pod(), podHops(), "%s route add blackhole %v", g.ip(), to).causedBy("route_blackholed")
	case 2:
		return g.in(g.pod(), podHops(), "%s rule add pref 100 to %v prohibit", g.ip(), to).
			causedBy("policy_rule_hijack")
	case 3:
		return g.in(g.pod(), podHops(), "%s route add %v dev lo", g.ip(), to).causedBy("route_wrong")
	}
	m := g.match()
	d := g.in(g.pod(), podHops(), "%s", nftTable("inet", "filter hook "+pick(g, "input", "output")+" priority 0",
		m.nft+" drop"))
	return m.filtering(d).causedBy("filter_rule")
}
