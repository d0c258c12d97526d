package e2e

import (
	"fmt"
	"strings"

	"netchecker/test/lab"
)

// match draws which packets a filter is about.
func (w *wrecker) match() string {
	ip := "ip"
	if w.isIPv6 {
		ip = "ip6"
	}
	peer, pod := w.addr(w.c.Lab.Node(w.peer)), w.addr(w.c.Lab.Pod(w.peer))
	match := pick(w, "meta l4proto udp", "meta l4proto tcp", "meta l4proto { icmp, ipv6-icmp }", "udp dport 8472",
		"udp dport 8095",
		"tcp dport 8095", "udp sport 8095", "tcp sport 8095", ip+" saddr "+peer, ip+" daddr "+peer, ip+" saddr "+pod,
		ip+" daddr "+pod,
		"ip daddr "+lab.PodNetwork, "tcp flags & (syn | ack) == syn", "tcp flags & (syn | ack) == (syn | ack)",
		"meta length > 1000",
		"meta length > 1400", "ip protocol != 1", "ip frag-off & 0x1fff != 0", "udp sport 32768-45000", "ip ttl < 64",
		"ip daddr "+lab.ServerVIP, "udp dport 53", "ct state invalid", "ct state new")
	if w.IntN(3) == 0 {
		match += fmt.Sprintf(" numgen random mod 100 < %d", pick(w, 3, 10, 30, 60))
	}
	return match
}

// tableOf makes a table for nft with one chain of one rule.
func tableOf(chain, rule string) (do, undo string) {
	return "nft 'table inet damage { chain c { type " + chain + "; " + rule + "; }; }'", "nft delete table inet damage"
}

func (w *wrecker) filter() (do, undo string) {
	hook := pick(w, "prerouting", "input", "forward", "output", "postrouting")
	verdict := "drop"
	if hook != "prerouting" && hook != "postrouting" {
		verdict = pick(w, "drop", "drop", "reject")
	}
	return tableOf(fmt.Sprintf("filter hook %s priority %d", hook, pick(w, -310, -10, 10)),
		w.match()+" counter "+verdict)
}

// track keeps packets from being tracked, or tracks them apart.
func (w *wrecker) track() (do, undo string) {
	return tableOf("filter hook "+pick(w, "prerouting", "output")+" priority -300",
		w.match()+" counter "+pick(w, "notrack", "ct zone set 7"))
}

// translate gives packets another source or destination.
func (w *wrecker) translate() (do, undo string) {
	if w.IntN(2) == 0 {
		return tableOf("nat hook postrouting priority 90", w.match()+" counter masquerade")
	}
	to := "ip to " + w.c.Lab.Node(w.peer).Addr.String()
	return tableOf("nat hook "+pick(w, "prerouting", "output")+" priority -110",
		"meta nfproto ipv4 "+w.match()+" counter dnat "+to)
}

// ban drops all packets of a sender for a while once it has sent many, as fail2ban and rate limits do.
func (w *wrecker) ban() (do, undo string) {
	saddr, kind := "ip saddr", "ipv4_addr"
	if w.isIPv6 {
		saddr, kind = "ip6 saddr", "ipv6_addr"
	}
	return fmt.Sprintf("nft 'table inet damage { set s { type %s; flags dynamic,timeout; timeout %s; }; "+
			"chain c { type filter hook %s priority -10; %s @s counter drop; meta l4proto %s limit rate over %s add "+
			"@s { %s }; }; }'",
			kind, pick(w, "5s", "60s"), pick(w, "input", "forward"), saddr, pick(w, "udp", "tcp", "icmp"),
			pick(w, "2/second", "20/second"), saddr),
		"nft delete table inet damage"
}

// port drops something on the switch, on its way to the node or from it.
func (w *wrecker) port() (do, undo string) {
	w.at = "fabric"
	return fmt.Sprintf("nft 'table bridge damage { chain c { type filter hook forward priority 0; "+
		"%s p%d %s counter drop; }; }'",
		pick(w, "iifname", "oifname"), w.node, w.match()), "nft delete table bridge damage"
}

// policy is an IPsec policy that is left over, or a filter for ARP.
func (w *wrecker) policy() (do, undo string) {
	if w.IntN(3) == 0 {
		return "nft 'table arp damage { chain c { type filter hook " + pick(w, "input", "output") +
				" priority 0; counter drop; }; }'",
			"nft delete table arp damage"
	}
	policy := pick(w, "dst ", "src ") + pick(w, w.addr(w.c.Lab.Node(w.peer)), w.addr(w.c.Lab.Pod(w.peer))) + " dir " +
		pick(w, "out", "in", "fwd")
	return "ip xfrm policy add " + policy + " action block", "ip xfrm policy del " + policy
}

func (w *wrecker) shape() (do, undo string) {
	name := pick(w, w.links()...)
	if w.IntN(2) == 0 {
		return "tc qdisc replace dev " + name + " root tbf rate " + pick(w, "50kbit", "300kbit", "2mbit") +
				" burst 3kb latency " + pick(w, "20ms", "400ms"),
			"tc qdisc del dev " + name + " root"
	}
	set := "bridge link set dev " + name + " "
	return set + pick(w, "isolated on", "learning off flood off", "state 0", "hairpin off"),
		set + "isolated off; " + set + "learning on flood on; " + set + "state 3; " + set + "hairpin on"
}

// ingress drops packets as they come in or go out, before or behind all other hooks, or hands them to another link.
func (w *wrecker) ingress() (do, undo string) {
	links := w.links()
	match := w.match()
	if strings.HasPrefix(match, "ct ") { // connections are not known there
		match = "meta protocol arp"
	}
	return fmt.Sprintf("nft 'table netdev damage { chain c { type filter hook %s device %s priority 0; "+
			"%s counter %s; }; }'",
			pick(w, "ingress", "egress"), pick(w, links...), match,
			pick(w, "drop", "drop", "fwd to "+pick(w, links...))),
		"nft delete table netdev damage"
}
