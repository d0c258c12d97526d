package paths

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// text renders the message of the rule, or that of the pattern if the rule has none.
func (d *Diagnosis) text() message.Text {
	template := d.rule.Template(d.Scope)
	if template.Title == "" {
		if template = d.pattern.Template(d.Scope); d.Proof == causes.Shown { // a filter on the culprit
			template.Remediation, template.Check = findRule, cmp.Or(template.Check, checkFilter)
			template.Possible = slices.DeleteFunc(slices.Clone(template.Possible), func(p message.Possible) bool {
				return p != podPolicy && p != forwardFilter
			})
		}
	}
	template.Possible = d.possible(template.Possible)
	text := template.Map(d.inFamily).Render(d.isPlainHosts, func(name string) string { return arguments[name](d) })
	discovery := choose(d.isDiscovered(), "Path MTU discovery handles this, and large transfers succeed.", "")
	text.Detail = message.Join(text.Detail, discovery, d.absentWords())
	if by := d.policies.perhaps(); by != "" {
		text.Possible = append(text.Possible, message.Possible{Text: by, Cause: causes.NetworkPolicy, At: podPolicy.At,
			Check: d.policies.denials[0].Check()})
	}
	return text
}

// possible returns the first few causes of a list that are relevant.
func (d *Diagnosis) possible(all []message.Possible) (list []message.Possible) {
	const most = 4
	for _, p := range all {
		if is := relevant[p]; len(list) < most && (is == nil || is(d.Input)) {
			if slices.ContainsFunc(list, func(p message.Possible) bool { return strings.Contains(p.Text, "{there}") }) {
				p.Text = strings.ReplaceAll(p.Text, "{there}", "") // once is enough
			}
			p.At = d.withoutPods(p.At)
			list = append(list, p)
		}
	}
	return list
}

// variant weighs what the message states beyond kind, cause and place.
func (d *Diagnosis) variant() finding.Variant {
	const ownText, lostReplies = 4, 7 // and 1 for each absent program
	v := finding.Variant{Detail: len(d.absent)}
	if d.Cause == causes.CauseUnknown && d.rule != d.pattern {
		v.Detail += ownText
	}
	if d.Unanswered || d.Kind == causes.PodEgressBlocked && areRepliesLost(d.Input) {
		v.Detail += lostReplies
	}
	return v
}

// arguments are what templates may name in braces.
var arguments = map[string]func(*Diagnosis) string{
	// The values of the rule.
	"device":    func(d *Diagnosis) string { return d.Args.Device },
	"route":     func(d *Diagnosis) string { return d.Args.Route },
	"address":   func(d *Diagnosis) string { return d.Args.Address },
	"setting":   func(d *Diagnosis) string { return d.Args.Setting },
	"others":    func(d *Diagnosis) string { return d.Args.Others },
	"what":      func(d *Diagnosis) string { return d.Args.What },
	"got":       func(d *Diagnosis) string { return d.Args.Got },
	"want":      func(d *Diagnosis) string { return d.Args.Want },
	"reference": func(d *Diagnosis) string { return d.Args.Reference },
	"found":     func(d *Diagnosis) string { return d.Args.Found },
	"holder":    func(d *Diagnosis) string { return cmp.Or(d.Args.Holder, d.culpritName()) },

	// Nodes: the one to look at, the ends of a pair in the direction of loss, the two owners of an address, and the
	// one with the broken hop.
	"node":       (*Diagnosis).culpritName,
	"from":       func(d *Diagnosis) string { return d.Name(d.From) },
	"to":         func(d *Diagnosis) string { return d.Name(d.To) },
	"first":      func(d *Diagnosis) string { return d.Name(max(d.Node, d.A)) },
	"second":     func(d *Diagnosis) string { return d.Name(max(d.Peer, d.B)) },
	"hopNode":    (*Diagnosis).hopNode,
	"groups":     func(d *Diagnosis) string { return d.parts(d.Groups) },
	"otherNodes": func(d *Diagnosis) string { return choose(d.somePeers() != nil, "some nodes", "other nodes") },

	// Places, such as "to and from node3" and " on node3". A title takes scope, which lists no groups.
	"where": (*Diagnosis).where,
	"scope": (*Diagnosis).scope,
	"there": (*Diagnosis).there,

	// Sentences from claims: all of them, and the one about healthy paths, which may be empty.
	"observed": (*Diagnosis).observed,
	"healthy":  (*Diagnosis).healthySentence,

	// Other observations.
	"probably": func(d *Diagnosis) string { return choose(d.Proof < causes.Answered, "probably ", "") },
	"packets": func(d *Diagnosis) string {
		return choose(d.Class == locate.TCPOnly, "New connections", "Packets")
	},
	"network": func(d *Diagnosis) string {
		return choose(d.Network == "pod", "The pod network", "The network")
	},
	"connections":       func(d *Diagnosis) string { return message.Join("New", d.onlyKind(), "connections") },
	"stillReports":      (*Diagnosis).stillReports,
	"some":              func(d *Diagnosis) string { return classShares[d.Class] },
	"count":             func(d *Diagnosis) string { return fmt.Sprint(d.Weight) },
	"rtt":               func(d *Diagnosis) string { return roundDuration(locate.Median(d.Input.Facts.RTTs)) },
	"ofSomeFlows":       func(d *Diagnosis) string { return choose(d.Class == locate.Lossy, "of some flows ", "") },
	"tunnelKind":        func(d *Diagnosis) string { return d.linkKind(d.Args.Device) },
	"ip":                (*Diagnosis).ip,
	"loss":              (*Diagnosis).lossWords,
	"passingSize":       (*Diagnosis).passingSize,
	"passingProbes":     (*Diagnosis).passingProbes,
	"replyDirection":    (*Diagnosis).replyDirection,
	"signOfLife":        (*Diagnosis).signOfLife,
	"silentAgents":      (*Diagnosis).silentAgents,
	"silentGroups":      (*Diagnosis).silentGroups,
	"stranger":          (*Diagnosis).stranger,
	"onlyDefaultRoutes": (*Diagnosis).onlyDefaultRoutes,

	// What depends on the data plane.
	"policy":              (*Diagnosis).policyWords,
	"denial":              func(d *Diagnosis) string { return d.policies.denials[0].String() },
	"ruleWriters":         func(d *Diagnosis) string { return d.RuleWriters() },
	"forwardFilter":       (*Diagnosis).forwardFilter,
	"showAgents":          (*Diagnosis).showAgents,
	"showDenial":          func(d *Diagnosis) string { return d.policies.denials[0].Check() },
	"showForwardFilter":   (*Diagnosis).showForwardFilter,
	"showPolicies":        (*Diagnosis).showPolicies,
	"showTunnel":          (*Diagnosis).showTunnel,
	"showTunnelFilter":    (*Diagnosis).showTunnelFilter,
	"showAnnounced":       (*Diagnosis).showAnnounced,
	"showTunnelEnds":      (*Diagnosis).showTunnelEnds,
	"addressSource":       (*Diagnosis).addressSource,
	"tunnelAddressSource": func(d *Diagnosis) string { return dataplane.TunnelAddress(d.Args.Device) },
}

var classShares = map[locate.Class]string{locate.Lossy: "some ", locate.MTU: "large "}

func choose[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

// culprit returns the node to look at, or none.
func (d *Diagnosis) culprit() int {
	for _, n := range []int{d.Culprit, d.Node, d.From} {
		if n >= 0 {
			return n
		}
	}
	return none
}

func (d *Diagnosis) culpritName() string { return d.Name(d.culprit()) }

// example returns the culprit or, where there is none, some affected node.
func (d *Diagnosis) example() int {
	if _, others := d.ends(); d.culprit() == none && len(others) > 0 {
		return others[0]
	}
	return d.culprit()
}

// hopNode is the node that has the broken hop, and how many others have it as well.
func (d *Diagnosis) hopNode() string {
	h := d.broken
	if h == nil {
		return d.culpritName()
	}
	if h.shared > 1 && (d.Scope == locate.ScopeCluster || h.side == peersSide) {
		return fmt.Sprintf("%s (and %d more)", h.Hop.Node, h.shared-1)
	}
	return h.Hop.Node
}

func (d *Diagnosis) there() string {
	if d.Culprit != none {
		return " on " + d.Name(d.Culprit)
	}
	return choose(d.Scope == locate.ScopePair, " on either node", "")
}

func (d *Diagnosis) scope() string {
	if kind := d.onlyKind(); kind != "" && d.Scope == locate.ScopePair {
		return d.where() + " (" + kind + ")"
	}
	return choose(d.Groups != nil, "between groups of nodes", d.where())
}

func (d *Diagnosis) stillReports() string {
	return choose(isNode(d.Input) && d.hasReportedSince(), " The node is running and reports.", "")
}

// where says which paths are affected.
func (d *Diagnosis) where() string {
	switch {
	case isNode(d.Input):
		return d.atNode()
	case d.Scope == locate.ScopePair && d.Both:
		return fmt.Sprintf("between %s and %s", d.Name(d.From), d.Name(d.To))
	case d.Scope == locate.ScopePair:
		return fmt.Sprintf("from %s to %s", d.Name(d.From), d.Name(d.To))
	case d.Groups != nil && d.Class != locate.Unreachable && isOneWay(d.Input):
		return d.oneWayWords()
	case d.Groups != nil:
		return "between " + d.parts(d.Groups)
	case d.Inside:
		return "inside most nodes"
	case d.Partial:
		return "between many nodes"
	case d.Network == "pod" && podsFail(d.Input):
		return choose(touches(&d.Cells, pp), "between pods", "from nodes to pods")
	}
	return choose(d.Network == "pod", "from pods to nodes", "between all nodes")
}

func (d *Diagnosis) atNode() string {
	inward, outward := d.Cells.Touched(locate.In) != 0, d.Cells.Touched(locate.Out) != 0
	if inward && outward && d.Class == locate.Lossy && isOneWay(d.Input) { // requests and replies are lost alike
		inward, outward = d.Lost == locate.InOnly, d.Lost == locate.OutOnly
	}
	name := choose(d.isEnd(d.Node), "", "pods of ") + d.Name(d.Node)
	if inward == outward {
		return choose(inward, "to and from ", "inside ") + name
	}
	return choose(inward, "to ", "from ") + name
}

// parts names parts of a split.
func (d *Diagnosis) parts(groups [][]int) string {
	var parts []string
	for _, g := range groups {
		parts = append(parts, "{"+d.Names(g)+"}")
	}
	return strings.Join(parts, " and ")
}

// oneWayWords names the direction in which a pair or two groups lose packets.
func (d *Diagnosis) oneWayWords() string {
	from, to := d.Name(d.A), d.Name(d.B)
	if d.Groups != nil {
		from, to = d.parts(d.Groups[:1]), d.parts(d.Groups[1:])
	}
	if d.Lost == locate.InOnly {
		from, to = to, from
	}
	return "from " + from + " to " + to
}

func (d *Diagnosis) replyDirection() string {
	if d.Scope == locate.ScopePair {
		return d.oneWayWords()
	}
	return choose(d.Lost == locate.InOnly, "to ", "from ") + d.Name(d.Node)
}

// stranger says at whose address another machine answers.
func (d *Diagnosis) stranger() string {
	switch {
	case isNode(d.Input):
		return "another machine answers for " + d.Name(d.Node)
	case d.Scope != locate.ScopePair:
		return "other machines answer for several agents"
	case d.Input.Facts.Misled[locate.Out]:
		return "another machine answers " + d.Name(d.A) + " for " + d.Name(d.B)
	}
	return "another machine answers " + d.Name(d.B) + " for " + d.Name(d.A)
}

// ip returns the address of an affected agent.
func (d *Diagnosis) ip() string {
	if n := d.example(); n != none {
		own, other := d.Addr(n, hostNet), d.Addr(n, podNet)
		if d.Network == "pod" && d.tunnel == "" && podsFail(d.Input) {
			own, other = other, own
		}
		if addr := cmp.Or(own, other); addr.IsValid() {
			return addr.String()
		}
	}
	return "ADDRESS"
}

func (d *Diagnosis) lossWords() string {
	isRare := d.Partial && d.Scope == locate.ScopeGroups // the paths that look bad are not those that lose most
	if share := locate.Median(d.Input.Facts.Loss); share > 0 && !isRare {
		return fmt.Sprintf("About %.0f %%", share*100)
	}
	return "Some"
}

// passingSize says how large packets may be. Where only some flows lose large ones, the search has no stable result.
func (d *Diagnosis) passingSize() string {
	if size := locate.Median(d.Input.Facts.Sizes); size > 0 && d.Class != locate.Lossy {
		return fmt.Sprintf(" (up to %d bytes pass)", size)
	}
	return ""
}

// passingProbes says which probes pass on the failing paths.
func (d *Diagnosis) passingProbes() string {
	var names []string
	for k, name := range [...]string{probe.UDP: "UDP packets", probe.TCP: "TCP connections", probe.ICMP: "pings"} {
		passes, _ := d.Input.Facts.Pass(probe.Kind(k))
		if name != "" && passes {
			names = append(names, name)
		}
	}
	return choose(names == nil, "", " On the same paths, "+causes.Enumerate(names)+" pass.")
}

// signOfLife says what shows that the kernel of a hung agent is running.
func (d *Diagnosis) signOfLife() string {
	pings, _ := d.Input.Facts.AnswersPing(locate.In)
	return choose(pings, "address answers ping", "port accepts connections")
}

func (d *Diagnosis) silentAgents() string {
	switch {
	case d.reports.silent[mesh.Pod] && d.reports.silent[mesh.Host] && d.Shape == locate.ShapeCut:
		return "pod and host"
	case d.reports.missing[mesh.Pod], d.Shape == locate.ShapeHostIn,
		d.Scope == locate.ScopeCluster && d.reports.silent[mesh.Host]:
		return "host"
	}
	return "pod"
}

func (d *Diagnosis) silentGroups() string {
	return choose(d.Silent, " The nodes outside the first group stopped reporting, and may have lost power together.",
		"")
}

func roundDuration(t time.Duration) string {
	return t.Round(choose(t >= 10*time.Millisecond, time.Millisecond, 10*time.Microsecond)).String()
}

// onlyDefaultRoutes says when nothing but default routes leads to the pods of other nodes.
func (d *Diagnosis) onlyDefaultRoutes() string {
	isSpecific := func(h walk.Hop) bool { return h.Name == walk.Routing && !h.ByDefault() }
	if len(d.walks) == 0 || d.Network == "host" || d.anyHop(isSpecific) {
		return ""
	}
	return " The nodes that were checked have only the default route to these pods."
}

// absentWords say which programs do not run on the suspect node.
func (d *Diagnosis) absentWords() string {
	var names []string
	for _, p := range d.absent {
		names = append(names, p.Name)
	}
	return choose(names == nil, "", fmt.Sprintf("Unlike on other nodes, %s %s not listen on %s.",
		causes.Enumerate(names), message.Plural(len(names), "does", "do"), d.Name(d.Node)))
}

// policyWords name the kind of policy that may deny the lost packets.
func (d *Diagnosis) policyWords() string {
	if by := d.policies.admitting; by != "" {
		return "a policy of the CNI or of the whole cluster (the NetworkPolicies in namespace " + by + " admit this)"
	}
	return "a NetworkPolicy"
}

func (d *Diagnosis) showPolicies() string {
	if d.policies.admitting != "" {
		return "kubectl api-resources | grep -i polic"
	}
	return "kubectl get networkpolicy -A"
}

func (d *Diagnosis) showAgents() string {
	if isNode(d.Input) {
		return "kubectl get pods -A -o wide --field-selector spec.nodeName=" + d.Name(d.Node)
	}
	return "kubectl get pods -A -o wide | grep netchecker-agent"
}

func (d *Diagnosis) forwarder() dataplane.Forwarder {
	return dataplane.ForwarderOf(d.Host(d.example()))
}

func (d *Diagnosis) forwardFilter() string {
	name := d.forwarder().Name
	return choose(name == "", "a filter for forwarded packets", "a drop in "+name)
}

// showForwardFilter returns the command that shows what filters forwarded packets: eBPF and Open vSwitch pass no chain.
func (d *Diagnosis) showForwardFilter() string {
	if f := d.forwarder(); f.Command != "" {
		return fmt.Sprintf("%s on %s: %s", f.Where, d.Name(d.example()), f.Command)
	}
	return d.inFamily(checkFilter)
}

// showTunnelFilter returns the command for the family of the tunnel's outer packets.
func (d *Diagnosis) showTunnelFilter() string {
	l := d.lossyTunnel(d.example())
	return choose(l != nil && l.VXLAN.Local.Is6(), inIPv6.Replace(checkFilter), checkFilter)
}

// linkKind returns the kind of a device on the affected nodes or else on healthy ones; "" if that is not known.
func (d *Diagnosis) linkKind(name string) string {
	for _, n := range append([]int{d.example()}, d.Healthy...) {
		if l := d.Host(n).Link(name); l != nil {
			return l.Kind
		}
	}
	return ""
}

// showTunnel returns the commands that show where a tunnel leads.
func (d *Diagnosis) showTunnel() string {
	switch d.linkKind(d.tunnel) {
	case "vxlan":
		return d.inFamily("ip -d link; bridge fdb show; ip neigh")
	case "wireguard":
		return "wg show " + d.tunnel
	}
	return d.inFamily("ip -d link; ip route")
}

// inIPv6 turns the commands and protocols that templates name into those of IPv6: the ones of IPv4 do not show it.
var inIPv6 = strings.NewReplacer(
	"ip route", "ip -6 route",
	"ip rule", "ip -6 rule",
	"ip neigh", "ip -6 neigh",
	"ip -s neigh", "ip -6 -s neigh",
	"iptables", "ip6tables",
	"grep icmp", "grep icmpv6",
	"show bgp ipv4", "show bgp ipv6",
	"gobgp global rib", "gobgp global rib -a ipv6",
	"net.ipv4.icmp_echo_ignore_all", "net.ipv6.icmp.echo_ignore_all",
	"arping -D -I {device} {address}", "ndisc6 {address} {device}",
	"port security, ARP inspection", "rules against ICMPv6, port security, ND inspection",
	"clear ARP", "clear the neighbour entries",
	"ARP", "NDP",
	"DHCP option 121", "router advertisements",
	"ICMP fragmentation-needed", "ICMPv6 packet-too-big",
	"ICMP type 3 code 4", "ICMPv6 type 2",
)

// inFamily puts a template, or a command, into the terms of the suspect's address family.
func (in *Input) inFamily(text string) string {
	return choose(in.Stats.Family == mesh.IPv6, inIPv6.Replace(text), text)
}

// showAnnounced returns the command that shows what the routing daemon of healthy nodes announces.
func (d *Diagnosis) showAnnounced() (command string) {
	for _, m := range d.Healthy {
		if command = d.Announced(d.Host(m)); command != "" {
			break
		}
	}
	return d.inFamily(command)
}

// showTunnelEnds is the command that shows the other ends of a tunnel.
func (d *Diagnosis) showTunnelEnds() string {
	if slices.Contains([]string{"ipip", "sit", "gre"}, d.linkKind(d.tunnel)) { // next hops are their ends
		return "ip route show dev " + d.Args.Device
	}
	return "bridge fdb show dev " + d.Args.Device
}

// addressSource says what usually gives a node its addresses and routes.
func (d *Diagnosis) addressSource() string {
	if d.Stats.Family == mesh.IPv4 {
		return "DHCP"
	}
	name := "net.ipv6.conf." + strings.ReplaceAll(d.UsualUplink(), ".", "/") + ".accept_ra"
	accepts := func(s *evidence.Snapshot) bool { // a node that forwards takes them by 2 alone
		value, isKnown := s.Sysctl(name)
		return !isKnown || value == 2 || value == 1 && s.Sysctls["net.ipv6.conf.all.forwarding"] == 0
	}
	if s := d.Host(d.Node); s != nil && !accepts(s) && d.Most(accepts) {
		return fmt.Sprintf("router advertisements, which it ignores: %s=%d", name, s.Sysctls[name])
	}
	return "router advertisements"
}
