package firewall

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// Query is what an inspection looks for: the rules that translate addresses, those that drop some traffic or, if it
// is zero, all that drop.
type Query struct {
	Traffic Traffic
	// IsNAT asks for translations. Source limits them to the rules that give packets this source address.
	IsNAT  bool
	Source netip.Addr
	// Named asks for the rules that name an address or a port, in the order of a packet's bytes.
	Named []byte
}

// ParseQuery reads "drops", "nat", "snat to ADDRESS", "rules for ADDRESS|PORT", or what ParseTraffic takes.
func ParseQuery(text string) (q Query, err error) {
	text = strings.Join(strings.Fields(strings.ToLower(strings.Trim(text, `'"`))), " ")
	address, isSNAT := strings.CutPrefix(text, "snat to ")
	q.IsNAT = isSNAT || text == "nat"
	switch named, isSearch := strings.CutPrefix(text, "rules for "); {
	case isSearch:
		q.Named, err = parseNamed(named)
	case isSNAT:
		if q.Source, err = netip.ParseAddr(address); err != nil || q.Source.Zone() != "" {
			return Query{}, fmt.Errorf("%q: want an address", address)
		}
	case text != "drops" && text != "nat":
		q.Traffic, err = ParseTraffic(text)
	}
	return q, err
}

// Inspect returns a report for a person, in which each command is indented on a line of its own.
func Inspect(n *Node, q Query) string {
	var b strings.Builder
	switch {
	case q.Source.IsValid():
		n.writeSourceNAT(&b, q.Source)
	case q.Named != nil:
		writeList(&b, "names it", n.rules(func(r placedRule) bool { return r.names(q.Named) }))
	case q.IsNAT:
		writeList(&b, "translates addresses", n.rules(isOtherNAT))
	case len(q.Traffic.Flows) == 0:
		n.clone().writeDrops(&b)
	default:
		n.clone().writeBlames(&b, q.Traffic)
	}
	for _, part := range n.Unread {
		fmt.Fprintf(&b, "Not read: %s.\n", printable(part))
	}
	return b.String()
}

// writeDrops lists all rules that drop, and how to remove those that name nothing but traffic of the cluster.
func (n *Node) writeDrops(b *strings.Builder) {
	if !n.writeDropping(b) {
		return
	}
	var removals strings.Builder
	for _, isIPv6 := range []bool{false, true} {
		t := n.clusterTraffic(isIPv6)
		isCertain := func(h hit) bool { return h.extent == all && hasDropped(placedRule{h.chain, h.rule}) }
		n.writeRemovals(&removals, t, n.blamesOf(t, isCertain))
	}
	if removals.Len() > 0 {
		b.WriteString("\nThese rules name just traffic of the cluster. Remove those that match the lost packets.\n")
		b.WriteString(removals.String())
		n.writeEnding(b)
	}
	b.WriteString("For the commands for other traffic, name it, as in -inspect 'in tcp/9100 from 192.0.2.7'.\n")
}

// writeDropping lists the rules that may have dropped packets, and reports whether there are any.
func (n *Node) writeDropping(b *strings.Builder) bool {
	rules := n.rules(hasDropped)
	writeList(b, choose(len(rules) == 0, "has dropped packets", "drops packets"), rules)
	unmatched := n.rules(func(r placedRule) bool { return r.Verdict.Drops() && r.hasZeroCounter() })
	if len(unmatched) > 0 {
		fmt.Fprintf(b, "Left out: %d that would drop packets, with a counter of 0.\n", len(unmatched))
	}
	return len(rules) > 0
}

func (n *Node) writeBlames(b *strings.Builder, t Traffic) {
	blames := n.blames(t.withReplies())
	if len(blames) == 0 {
		// A rule that would drop only some of the traffic is ruled out while its counter is 0.
		fmt.Fprintf(b, "Found no rule of nftables or iptables that has dropped %s.\n", t.Words())
		b.WriteString(t.assumptions())
		b.WriteString("Address translation, queues to programs, tc, eBPF and IPsec policies were not examined.\n")
		n.writeDropping(b)
		return
	}
	blames = n.writeRemovals(b, t.withReplies(), blames)
	blames = n.writeAdditions(b, t.withReplies(), blames)
	blames = n.withClusterPorts(n.admitLikeOthers(t, blames), blames)
	// A reload of firewalld for a policy would discard the rules of a fix before it.
	order := func(b *blame) int { return slices.Index([]Hook{Forward, Output, Input}, b.hook) }
	slices.SortStableFunc(blames, func(a, b *blame) int { return order(a) - order(b) })
	for _, blame := range blames {
		blame.write(b)
		blame.writeAlike(b)
		blame.writeClusterPorts(b)
		writeFixes(b, n.fixes(blame))
		b.WriteString("\n")
	}
	n.writeEnding(b)
}

func (n *Node) writeEnding(b *strings.Builder) {
	if !n.hasShell() {
		b.WriteString("Nothing was changed. This node has no shell: change the configuration of its pool or machine, " +
			"or replace it.\n")
		return
	}
	b.WriteString("Nothing was changed. The commands are for root on this node; a pool's new nodes need the fix too.\n")
}

// hasShell is false for Bottlerocket, whose sh runs only a few listed programs.
func (n *Node) hasShell() bool {
	s := site{files: n.Files}
	release := strings.Fields(s.read("/etc/os-release") + "\n" + s.read("/usr/lib/os-release"))
	return hasProgram(n.Files, "sh") && !slices.Contains(release, "ID=bottlerocket")
}

// maxBlamed is the number of rules that are printed for one firewall.
const maxBlamed = 5

func (blame *blame) write(b *strings.Builder) {
	least := all
	var rules []string
	for _, h := range blame.hits {
		least = min(least, h.extent)
		if text := (placedRule{h.chain, h.rule}).String(); !slices.Contains(rules, text) {
			rules = append(rules, text)
		}
	}
	verb := map[extent]string{all: "drops", some: "drops some of the", undecided: "may drop"}[least]
	fmt.Fprintf(b, "%s %s %s.\n", blame.owner, verb, cmp.Or(blame.Words(), "other traffic of the cluster"))
	for _, rule := range rules[:min(len(rules), maxBlamed)] {
		fmt.Fprintf(b, "Rule: %s\n", rule)
	}
	if len(rules) > maxBlamed {
		b.WriteString("Further rules are left out.\n")
	}
	if least == undecided {
		b.WriteString("That depends on a condition that cannot be decided here, such as a mark.\n")
	}
}

func writeFixes(b *strings.Builder, fixes []fix) {
	for _, f := range fixes {
		f.apply.write(b, "To fix it")
		f.keep.write(b, "To make the fix last")
		f.undo.write(b, "To undo it")
	}
}

func (s step) write(b *strings.Builder, label string) {
	if s.text == "" && len(s.commands) == 0 {
		return
	}
	for _, placeholder := range []string{unknownNetwork, unknownPriority} {
		if strings.Contains(strings.Join(s.commands, ""), placeholder) {
			s.text += " Fill in each " + placeholder + "."
		}
	}
	b.WriteString(strings.Join(strings.Fields(label+": "+s.text), " ") + "\n")
	for _, command := range s.commands {
		b.WriteString("    " + command + "\n")
	}
}

// placedRule is a rule or a policy with its chain.
type placedRule struct {
	chain *Chain
	*Rule
}

func (r placedRule) String() string {
	c := r.chain
	text := fmt.Sprintf("%s%s, rule %d: %s", choose(c.IsLegacy, "legacy ", ""), c.nftName(), r.Number, r.Text)
	if r.Number == 0 {
		text = fmt.Sprintf("%s%s, policy %s", choose(c.IsLegacy, "legacy ", ""), c.nftName(), r.Verdict)
	}
	if r.HasCounter {
		text += fmt.Sprintf(" (%d %s)", r.Packets, choose(r.Packets == 1, "packet", "packets"))
	}
	return printable(text)
}

func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, text)
}

func (n *Node) rules(isWanted func(placedRule) bool) (list []placedRule) {
	for _, c := range n.Chains {
		for i := range c.Rules {
			list = append(list, placedRule{c, &c.Rules[i]})
		}
		list = append(list, placedRule{c, &c.Policy})
	}
	return slices.DeleteFunc(list, func(r placedRule) bool { return !isWanted(r) })
}

// hasDropped leaves out the rules whose counter is 0, and those that every node has.
func hasDropped(r placedRule) bool {
	isUsual := r.isForInvalid() || strings.HasSuffix(r.chain.Name, "-SERVICES")
	return r.Verdict.Drops() && !r.hasZeroCounter() && !isUsual
}

func (r *Rule) isForInvalid() bool { return strings.Contains(r.Text, "--ctstate invalid -j") }

// isOtherNAT leaves out the rules that exist for each endpoint of a Service and each host port.
func isOtherNAT(r placedRule) bool {
	return r.Verdict.Translates() && !slices.ContainsFunc([]string{"KUBE-SEP-", "endpoint-", "CNI-DN-"},
		func(prefix string) bool { return strings.HasPrefix(r.chain.Name, prefix) })
}

func writeList(b *strings.Builder, effect string, rules []placedRule) {
	const most = 30
	if len(rules) == 0 {
		fmt.Fprintf(b, "Found no rule of nftables or iptables that %s.\n", effect)
		return
	}
	fmt.Fprintf(b, "What %s:\n", effect)
	slices.SortStableFunc(rules, func(a, b placedRule) int { return cmp.Compare(b.Packets, a.Packets) })
	for _, r := range rules[:min(len(rules), most)] {
		fmt.Fprintf(b, "Rule: %s\n", r)
	}
	if len(rules) > most {
		fmt.Fprintf(b, "Left out: %d more, with no higher counts.\n", len(rules)-most)
	}
}
