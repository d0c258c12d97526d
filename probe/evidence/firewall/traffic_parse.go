package firewall

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// These bound the work of an inspection, which traces every pair of networks for each flow.
const maxFlows, maxNetworks, maxPorts = 32, 16, 15

var (
	aroundComma = regexp.MustCompile(`\s*,\s*`)
	clauseForm  = regexp.MustCompile(`^(\S+)(?: (\S+))??(?: from (\S+))?(?: to (\S+))?$`)
)

// ParseTraffic reads clauses that are joined by "and". Each has the form
//
//	in|out|forward [KIND,...] [from NETWORK,...] [to NETWORK,...]
//
// A kind is tcp, udp, tcp/PORT, udp/PORT, ping, icmpv6, ip/NUMBER, replies, loopback or all. A network is an address,
// a CIDR or "unknown". A leading "ipv6" gives the family if no address does.
func ParseTraffic(text string) (t Traffic, err error) {
	text = aroundComma.ReplaceAllString(strings.Join(strings.Fields(strings.ToLower(text)), " "), ",")
	text, t.IsIPv6 = strings.CutPrefix(text, wordIPv6+" ")
	for clause := range strings.SplitSeq(text, " and ") {
		flows, err := parseClause(clause)
		if err != nil {
			return Traffic{}, err
		}
		if t.Flows = append(t.Flows, flows...); len(t.Flows) > maxFlows {
			return Traffic{}, fmt.Errorf("more than %d kinds of traffic", maxFlows)
		}
	}
	networks := t.networks()
	t.IsIPv6 = t.IsIPv6 || len(networks) > 0 && networks[0].Addr().Is6()
	switch {
	case len(networks) > maxNetworks:
		return Traffic{}, fmt.Errorf("more than %d networks", maxNetworks)
	case slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Addr().Is6() != t.IsIPv6 }):
		return Traffic{}, errors.New("IPv4 and IPv6 are mixed: inspect each by itself")
	}
	return t, nil
}

func parseClause(clause string) (flows []Flow, err error) {
	parts := clauseForm.FindStringSubmatch(clause)
	var way Flow
	if parts != nil {
		way.Hook = keyOf(hookWords, parts[1])
	}
	if way.Hook == "" {
		return nil, fmt.Errorf("%q: want in, out or forward, as in \"in udp/8472 from 192.0.2.0/24\"", clause)
	}
	if way.From, err = parseNetworks(parts[3]); err != nil {
		return nil, err
	}
	if way.To, err = parseNetworks(parts[4]); err != nil {
		return nil, err
	}
	for kind := range strings.SplitSeq(parts[2], ",") {
		f, err := way.withKind(kind)
		if err != nil {
			return nil, err
		}
		if last := len(flows) - 1; last >= 0 && flows[last].hasRoomFor(f) {
			flows[last].Ports = append(flows[last].Ports, f.Ports...)
		} else {
			flows = append(flows, f)
		}
	}
	return flows, nil
}

// hasRoomFor reports whether one rule of iptables can take the ports of both flows.
func (f Flow) hasRoomFor(next Flow) bool {
	return f.Protocol == next.Protocol && len(f.Ports) > 0 && len(next.Ports) > 0 && len(f.Ports) < maxPorts
}

func (f Flow) withKind(kind string) (Flow, error) {
	name, digits, hasNumber := strings.Cut(kind, "/")
	number, err := strconv.ParseUint(digits, 10, 16)
	isNumber := err == nil && number > 0
	f.Protocol, f.IsReply, f.IsLoopback = keyOf(protocolWords, name), kind == wordReplies, kind == wordLoopback
	switch {
	case kind == "", kind == wordAll, f.IsReply, f.IsLoopback, f.Protocol != 0 && !hasNumber:
	case isNumber && (f.Protocol == TCP || f.Protocol == UDP):
		f.Ports = []uint16{uint16(number)}
	case isNumber && name == "ip" && number < 256:
		f.Protocol = uint8(number)
	default:
		return f, fmt.Errorf("%q: want tcp/PORT, udp/PORT, ping, icmpv6, ip/NUMBER, replies or loopback", kind)
	}
	return f, nil
}

func parseNetworks(list string) (networks []netip.Prefix, err error) {
	if list == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		p, err := netip.ParsePrefix(item)
		if addr, addrErr := netip.ParseAddr(item); addrErr == nil {
			p, err = addr.Prefix(addr.BitLen())
		}
		if err != nil && item != wordUnknown {
			return nil, fmt.Errorf("%q: want an address or a CIDR", item)
		}
		if !slices.Contains(networks, p.Masked()) {
			networks = append(networks, p.Masked())
		}
		if len(networks) > maxNetworks {
			return nil, fmt.Errorf("more than %d networks", maxNetworks)
		}
	}
	return networks, nil
}

// keyOf returns the zero key if no word matches.
func keyOf[K comparable](words map[K]string, word string) (key K) {
	for k, w := range words {
		if w == word {
			return k
		}
	}
	return key
}
