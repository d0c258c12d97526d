package remedy

import (
	"net/netip"
	"slices"
)

// Hook is the way that packets take through a node.
type Hook string

// The hooks, as nftables names them.
const (
	Input   Hook = "input"
	Forward Hook = "forward"
	Output  Hook = "output"
)

// Passes lists the hooks of netfilter that such packets pass.
func (h Hook) Passes() []string {
	switch h {
	case Input:
		return []string{"prerouting", "input"}
	case Output:
		return []string{"output", "postrouting"}
	}
	return []string{"prerouting", "forward", "postrouting"}
}

// Addresses selects among the addresses of the cluster.
type Addresses uint8

// The addresses.
const (
	OfNodes Addresses = 1 << iota
	OfPods
)

// The IP protocols that rules name. Ping stands for the echo requests of either family.
const (
	Ping   = 1
	TCP    = 6
	UDP    = 17
	ICMPv6 = 58
)

// Accept is a rule that accepts packets. Fields other than Hook are no condition if zero; From or To must be set,
// unless IsLoopback is.
type Accept struct {
	Hook     Hook
	From, To Addresses
	Protocol uint8
	// Ports are destination ports of TCP or UDP; 0 stands for an unknown one.
	Ports []uint16
	// IsReply limits the rule to established connections, and IsLoopback to the node's packets to itself. firewalld
	// and ufw accept both anyway.
	IsReply, IsLoopback bool
}

func (a Accept) hasPorts() bool { return len(a.Ports) > 0 }

func (a Accept) protocol() Value {
	switch a.Protocol {
	case TCP:
		return Words("tcp")
	case UDP:
		return Words("udp")
	}
	return Number(a.Protocol)
}

func (a Accept) ports() []Value {
	return mapped(a.Ports, func(port uint16) Value { return choose(port == 0, Words("<PORT>"), Number(port)) })
}

// These keep a command short: more networks become a placeholder. firewalld and ufw need a rule for each pair of a
// network of nodes and one of pods.
const maxNetworks, maxPairs = 8, 12

func networksOr(placeholder Value, networks []netip.Prefix) []Value {
	list := mapped(networks, Prefix)
	if len(list) > maxNetworks || !Each(list...).IsKnown() {
		return []Value{placeholder}
	}
	return list
}

func (o Opening) networks(of Addresses) (list []Value) {
	if of&OfNodes != 0 {
		list = networksOr(Words("<NODE_CIDR>"), o.Nodes)
	}
	if of&OfPods != 0 && (list == nil || o.Pods == nil || !slices.Equal(o.Nodes, o.Pods)) {
		list = append(list, networksOr(Words("<POD_CIDR>"), o.Pods)...)
	}
	return list
}

func (o Opening) inIPTables(a Accept) Value {
	match := Words("")
	switch {
	case a.Protocol == Ping:
		match = choose(o.IsIPv6, Words("-p icmpv6 --icmpv6-type 128"), Words("-p icmp --icmp-type 8"))
	case a.IsLoopback:
		match = Words("-i lo")
	case a.IsReply:
		match = Words("-m conntrack --ctstate ESTABLISHED,RELATED")
	case len(a.Ports) > 1:
		match = Words("-p %s -m multiport --dports %s", a.protocol(), Join(",", a.ports()...))
	case a.hasPorts():
		match = Words("-p %s --dport %s", a.protocol(), a.ports()[0])
	case a.Protocol != 0:
		match = Words("-p %s", a.protocol())
	}
	return Join(" ",
		wordsIf(a.From != 0, "-s %s", Join(",", o.networks(a.From)...)),
		wordsIf(a.To != 0, "-d %s", Join(",", o.networks(a.To)...)), match, Words("-j ACCEPT"))
}

func (o Opening) nftFamily() Value { return choose(o.IsIPv6, Words("ip6"), Words("ip")) }

func (o Opening) inNFTables(a Accept) Value {
	set := func(items []Value) Value {
		return choose(len(items) == 1, Each(items...), Words("{ %s }", Join(", ", items...)))
	}
	match := Words("")
	switch {
	case a.Protocol == Ping:
		match = choose(o.IsIPv6, Words("icmpv6 type echo-request"), Words("icmp type echo-request"))
	case a.IsLoopback:
		match = Words("iif lo")
	case a.IsReply:
		match = Words("ct state established,related")
	case a.hasPorts():
		match = Words("%s dport %s", a.protocol(), set(a.ports()))
	case a.Protocol != 0:
		match = Words("meta l4proto %s", a.protocol())
	}
	return Join(" ",
		wordsIf(a.From != 0, "%s saddr %s", o.nftFamily(), set(o.networks(a.From))),
		wordsIf(a.To != 0, "%s daddr %s", o.nftFamily(), set(o.networks(a.To))),
		match, Words("accept comment %s", o.tag(NFTables)))
}

// inFirewalld returns rich rules, each of which takes one network and one port. Their priority puts them ahead of the
// rich rules that drop.
func (o Opening) inFirewalld(a Accept) []Value {
	rules := []Value{Words("rule priority=-1 family=%s", OfFamily(o.IsIPv6)["family"])}
	rules = combine(rules, "%s source address=%s", o.networks(a.From))
	rules = combine(rules, "%s destination address=%s", o.networks(a.To))
	match := Words("")
	switch {
	case a.Protocol == Ping:
		match = Words("icmp-type name=echo-request")
	case a.hasPorts():
		rules, match = combine(rules, "%s port port=%s", a.ports()), Words("protocol=%s", a.protocol())
	case a.Protocol != 0:
		match = Words("protocol value=%s", a.protocol())
	}
	return mapped(rules, func(rule Value) Value { return Join(" ", rule, match, Words("accept")) })
}

func (a Accept) fitsUFW() bool { return a.Protocol == 0 || a.Protocol == TCP || a.Protocol == UDP }

// inUFW returns the arguments of one call of ufw for each network.
func (o Opening) inUFW(verb Value, a Accept) []Value {
	rules := []Value{
		Join(" ", wordsIf(a.Hook == Forward, "route"), verb, Words("allow"), wordsIf(a.Hook == Output, "out")),
	}
	rules = combine(rules, "%s from %s", o.networks(a.From))
	rules = combine(rules, "%s to %s", o.networks(a.To))
	return mapped(rules, func(rule Value) Value {
		return Join(" ", rule, wordsIf(a.To == 0, "to any"), wordsIf(a.hasPorts(), "port %s", Join(",", a.ports()...)),
			wordsIf(a.Protocol != 0, "proto %s", a.protocol()))
	})
}

// combine extends each rule with each of the items, if there are any.
func combine(rules []Value, format literal, items []Value) (all []Value) {
	if len(items) == 0 {
		return rules
	}
	for _, rule := range rules {
		for _, item := range items {
			all = append(all, Words(format, rule, item))
		}
	}
	return all
}

func wordsIf(holds bool, format literal, values ...Value) Value {
	return choose(holds, Words(format, values...), Words(""))
}

func choose(holds bool, then, otherwise Value) Value {
	if holds {
		return then
	}
	return otherwise
}

func mapped[T any](list []T, value func(T) Value) (values []Value) {
	for _, item := range list {
		values = append(values, value(item))
	}
	return values
}
