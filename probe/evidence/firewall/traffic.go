package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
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
		return []string{"ingress", "prerouting", "input"}
	case Output:
		return []string{"output", "postrouting", "egress"}
	}
	return []string{"ingress", "prerouting", "forward", "postrouting", "egress"}
}

// The IP protocols that have a name. Ping stands for the echo requests of either family.
const (
	Ping   = 1
	TCP    = 6
	UDP    = 17
	ICMPv6 = 58
)

// Traffic is what a node should let pass, in one address family.
type Traffic struct {
	Flows  []Flow
	IsIPv6 bool
}

// Flow is one kind of packets. Fields other than Hook are no condition if zero.
type Flow struct {
	Hook Hook
	// From and To have the zero Prefix in place of networks that are not known.
	From, To []netip.Prefix
	Protocol uint8
	// Ports are destination ports of TCP or UDP.
	Ports []uint16
	// IsReply limits the flow to established connections, and IsLoopback to the node's packets to itself.
	IsReply, IsLoopback bool
}

// The words of the syntax that are no protocol.
const (
	wordIPv6     = "ipv6"
	wordUnknown  = "unknown"
	wordReplies  = "replies"
	wordLoopback = "loopback"
	wordAll      = "all"
)

var (
	hookWords     = map[Hook]string{Input: "in", Forward: "forward", Output: "out"}
	protocolWords = map[uint8]string{Ping: "ping", TCP: "tcp", UDP: "udp", ICMPv6: "icmpv6"}
)

// String returns the traffic as ParseTraffic takes it, such as "in udp/8472,ping from 192.0.2.0/24".
func (t Traffic) String() string {
	var clauses []string
	for _, flows := range t.groups() {
		var kinds []string
		for _, f := range flows {
			kinds = append(kinds, f.kinds()...)
		}
		clause := hookWords[flows[0].Hook]
		if list := strings.Join(kinds, ","); list != wordAll {
			clause += " " + list
		}
		clauses = append(clauses, clause+ends(flows[0], listNetworks))
	}
	text := strings.Join(clauses, " and ")
	if t.IsIPv6 && len(t.networks()) == 0 {
		return wordIPv6 + " " + text
	}
	return text
}

// groups joins the flows that take one way between the same networks.
func (t Traffic) groups() (groups [][]Flow) {
	for _, f := range t.Flows {
		at := slices.IndexFunc(groups, func(flows []Flow) bool { return f.takesWayOf(flows[0]) })
		if at < 0 {
			at = len(groups)
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], f)
	}
	return groups
}

func (f Flow) takesWayOf(other Flow) bool {
	return f.Hook == other.Hook && slices.Equal(f.From, other.From) && slices.Equal(f.To, other.To)
}

// networks returns the known networks that the flows name, each once.
func (t Traffic) networks() (list []netip.Prefix) {
	for _, f := range t.Flows {
		for _, p := range slices.Concat(f.From, f.To) {
			if p.IsValid() && !slices.Contains(list, p) {
				list = append(list, p)
			}
		}
	}
	return list
}

func (f Flow) kinds() (list []string) {
	name, hasName := protocolWords[f.Protocol]
	switch {
	case f.IsLoopback:
		return []string{wordLoopback}
	case f.IsReply:
		return []string{wordReplies}
	case f.Protocol == 0:
		return []string{wordAll}
	case !hasName:
		return []string{fmt.Sprintf("ip/%d", f.Protocol)}
	case len(f.Ports) == 0:
		return []string{name}
	}
	for _, port := range f.Ports {
		list = append(list, fmt.Sprintf("%s/%d", name, port))
	}
	return list
}

func ends(f Flow, word func([]netip.Prefix) string) (text string) {
	if len(f.From) > 0 {
		text += " from " + word(f.From)
	}
	if len(f.To) > 0 {
		text += " to " + word(f.To)
	}
	return text
}

func listNetworks(networks []netip.Prefix) string {
	return strings.Join(networkNames(networks, wordUnknown), ",")
}

func networkNames(networks []netip.Prefix, unknown string) (names []string) {
	for _, p := range networks {
		if p.IsValid() {
			names = append(names, p.String())
		} else {
			names = append(names, unknown)
		}
	}
	return names
}

// Words returns the traffic for a sentence, such as "UDP 8472 and pings from 192.0.2.0/24".
func (t Traffic) Words() string {
	var clauses []string
	for _, flows := range t.groups() {
		way := map[Hook]string{Forward: "forwarded ", Output: "outbound "}[flows[0].Hook]
		clauses = append(clauses, way+wordKinds(flows)+ends(flows[0], wordNetworks))
	}
	return strings.Join(clauses, "; ")
}

// BriefWords is Words for traffic between the networks of a cluster. It lists none if the same packets take many ways.
func (t Traffic) BriefWords() string {
	const mostWays = 2
	groups := t.groups()
	differs := func(flows []Flow) bool { return wordKinds(flows) != wordKinds(groups[0]) }
	if len(groups) <= mostWays || slices.ContainsFunc(groups, differs) {
		return t.Words()
	}
	return t.wordHooks() + " " + wordKinds(groups[0]) + " inside the cluster"
}

func (t Traffic) wordHooks() string {
	var words []string
	for _, f := range t.Flows {
		word := map[Hook]string{Input: "inbound", Forward: "forwarded", Output: "outbound"}[f.Hook]
		if !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return enumerate(words)
}

func wordKinds(flows []Flow) string {
	var kinds []string
	for _, f := range flows {
		kinds = append(kinds, f.words())
	}
	return enumerate(kinds)
}

func (f Flow) words() string {
	switch {
	case f.IsLoopback:
		return "loopback traffic"
	case f.IsReply:
		return "replies"
	case f.Protocol == 0:
		return "traffic"
	case f.Protocol == Ping:
		return "pings"
	case f.Protocol == ICMPv6:
		return "ICMPv6"
	case f.Protocol != TCP && f.Protocol != UDP:
		return fmt.Sprintf("IP protocol %d", f.Protocol)
	}
	return strings.TrimSpace(strings.ToUpper(protocolWords[f.Protocol]) + " " + f.portList(","))
}

func (f Flow) portList(separator string) string {
	var ports []string
	for _, port := range f.Ports {
		ports = append(ports, strconv.Itoa(int(port)))
	}
	return strings.Join(ports, separator)
}

func wordNetworks(networks []netip.Prefix) string {
	const most = 4
	if len(networks) > most || slices.Contains(networks, netip.Prefix{}) {
		return "the cluster's networks"
	}
	return listNetworks(networks)
}

func enumerate(items []string) string {
	if last := len(items) - 1; last > 0 {
		return strings.Join(items[:last], ", ") + " and " + items[last]
	}
	return strings.Join(items, "")
}
