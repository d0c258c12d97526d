package firewall

import (
	"net/netip"
	"slices"
	"strings"
)

// This file finds the rules to remove. Accepting the probes ahead of a rule that names a node would leave all else
// from that node blocked.

// removal is a rule that names the traffic's own addresses or nothing but the traffic, or that drops by size or at
// random.
type removal struct {
	placedRule
	hit    hit
	isIPv6 bool
	// naming is the term that does, and members are those of its addresses that belong to the traffic.
	naming  term
	members []span
	// selection says how else the rule picks its packets; "" if it names the traffic.
	selection string
}

// maxRemovals bounds the rules that one report removes, and maxMembers the addresses of one set.
const maxRemovals, maxMembers = 8, 16

// isOfSet reports whether only members are removed, from a set or from the rule's own list.
func (r *removal) isOfSet() bool {
	return r.members != nil && (r.naming.Set != "" || len(r.members) < len(r.naming.spans))
}

// removalOf returns the rule to remove on the way to a drop. It returns nil if the traffic needs an exception instead.
func (n *Node) removalOf(h hit, t Traffic) *removal {
	isOfProgram := func(r placedRule) bool { return ProgramOf(r.chain.Table, r.chain.Name) != "" }
	if slices.ContainsFunc(h.path, isOfProgram) || !h.base.isChangeable() && h.owner() != Firewalld {
		return nil
	}
	for _, step := range slices.Backward(h.path) {
		if !step.Verdict.Drops() && !n.dropsAll(step.chain.sibling(step.Target)) {
			break
		}
		r := &removal{placedRule: step, hit: h, isIPv6: t.IsIPv6, naming: term{Condition: &Condition{}}}
		isRemovable := r.findPeers(t) || r.findTraffic(t) || r.findSelection()
		if isRemovable && plainName.MatchString(step.chain.Name) && n.canRemove(r) {
			return r
		}
	}
	return nil
}

// findPeers looks for addresses inside the traffic's networks. Those of the node itself select no peer.
func (r *removal) findPeers(t Traffic) bool {
	for _, naming := range r.peerTerms() {
		var members []span
		for _, s := range naming.spans {
			if r.isPeer(s, naming.key, t) && len(members) < maxMembers {
				members = append(members, s)
			}
		}
		isRange := slices.ContainsFunc(members, func(s span) bool { return !s.isSingle() })
		isDoubtful := r.hit.extent == undecided || r.followsExceptions(naming)
		if members != nil && !naming.excludes() && !(isRange && isDoubtful) {
			r.naming, r.members = naming, members
			return true
		}
	}
	return false
}

// peerTerms returns the terms on the addresses of other nodes and of pods.
func (r *removal) peerTerms() []term {
	hook := r.hit.flow.Hook
	return slices.DeleteFunc(r.terms(r.isIPv6), func(t term) bool {
		return (t.key != keySource || hook == Output) && (t.key != keyDestination || hook == Input)
	})
}

func (r *removal) isPeer(s span, key termKey, t Traffic) bool {
	f := r.hit.flow
	networks := f.From
	if key == keyDestination {
		networks = f.To
	}
	if len(networks) == 0 {
		networks = t.networks()
	}
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool {
		// A rule against forwarding to a whole network also keeps strangers out of it.
		shieldsNetwork := f.Hook == Forward && key == keyDestination && s.String() == p.String()
		return s.isWithin(p) && !shieldsNetwork
	})
}

// findTraffic looks for ports that are all the traffic's, or for a protocol without ports.
func (r *removal) findTraffic(t Traffic) bool {
	terms, f := r.terms(r.isIPv6), r.hit.flow
	if r.hit.extent == undecided || len(r.peerTerms()) > 0 || slices.ContainsFunc(terms, term.excludes) || !f.isNew() {
		return false
	}
	naming := find(terms, keyProtocol)
	isOnlyOurs := len(naming.values) == 1
	if f.Protocol == 0 || f.Protocol == TCP || f.Protocol == UDP {
		naming = find(terms, keyPort)
		ours := t.portsAt(f.Hook)
		isOnlyOurs = naming.key != 0 && !slices.ContainsFunc(naming.values, func(port string) bool {
			return !slices.Contains(ours, port)
		})
	}
	if !isOnlyOurs || naming.Set != "" || r.followsExceptions(naming) || r.followsAllowedSenders() {
		return false
	}
	r.naming = naming
	return true
}

// portsAt returns the ports that are tried at a hook.
func (t Traffic) portsAt(hook Hook) (ports []string) {
	for _, f := range t.only(func(f Flow) bool { return f.Hook == hook && f.isNew() }).Flows {
		for _, kind := range f.sampleKinds() {
			if kind.Protocol == TCP || kind.Protocol == UDP {
				ports = append(ports, kind.portList(""))
			}
		}
	}
	return ports
}

// followsExceptions reports whether an earlier rule admits a part of what a term selects. The rule then ends a list of
// what is allowed.
func (r *removal) followsExceptions(naming term) bool {
	return slices.ContainsFunc(r.chain.Rules, func(earlier Rule) bool {
		admits := earlier.Verdict == Accept || earlier.Verdict == Return
		return earlier.Number < r.Number && admits && slices.ContainsFunc(earlier.terms(r.isIPv6), naming.overlaps)
	})
}

// followsAllowedSenders reports whether an earlier rule admits the rule's traffic from some addresses or interfaces.
// Without the rule, all others would be admitted too.
func (r *removal) followsAllowedSenders() bool {
	own := r.terms(r.isIPv6)
	selectsSenders := func(t term) bool {
		return t.key == keySource || t.key == keyIn && !slices.Equal(t.values, []string{"lo"})
	}
	selectsOtherTraffic := func(t term) bool {
		mine := find(own, t.key)
		return (t.key == keyProtocol || t.key == keyPort) && mine.key != 0 && !t.excludes() && !t.overlaps(mine)
	}
	return slices.ContainsFunc(r.chain.Rules, func(earlier Rule) bool {
		if earlier.Number >= r.Number || earlier.Verdict != Accept && earlier.Verdict != Return {
			return false
		}
		terms := earlier.terms(r.isIPv6)
		return slices.ContainsFunc(terms, selectsSenders) && !slices.ContainsFunc(terms, selectsOtherTraffic)
	})
}

func (n *Node) chain(name chainName) *Chain {
	for _, c := range n.Chains {
		if c.sibling(c.Name) == name {
			return c
		}
	}
	return &Chain{}
}

// dropsAll reports whether a chain has no other purpose than to drop, as one that logs first.
func (n *Node) dropsAll(name chainName) bool {
	if place := firewalldPlaceOf(name.name); place.isBlockingZone() {
		return true
	}
	rules := n.chain(name).Rules
	end := slices.IndexFunc(rules, func(r Rule) bool { return r.Verdict.Drops() && len(r.Conditions) == 0 })
	return end >= 0 && !slices.ContainsFunc(rules[:end], func(r Rule) bool {
		return r.Verdict != "" && !r.Verdict.Drops()
	})
}

// canRemove reports whether some command can do it.
func (n *Node) canRemove(r *removal) bool { return len(n.removalFix(r).apply.commands) > 0 }

// remove changes the chains as the commands would, so that the rules behind this one can be found.
func (n *Node) remove(r *removal) {
	if !r.isOfSet() || r.IsOfMap {
		r.Verdict, r.isRemoved = "", !r.IsOfMap
		return
	}
	isMember := func(value Range) bool { return slices.Contains(r.members, r.naming.span(value, r.isIPv6)) }
	n.fillSet(r.chain, r.naming.Condition, slices.DeleteFunc(slices.Clone(r.naming.Ranges), isMember))
}

// fillSet gives a condition of a chain other values, and with it all that use the same set.
func (n *Node) fillSet(chain *Chain, set *Condition, values []Range) {
	set.Ranges = values
	for _, c := range n.Chains {
		sharesSets := set.Set != "" && (set.isOfIPSet() || c.sibling("") == chain.sibling(""))
		for i := 0; sharesSets && i < len(c.Rules); i++ {
			for j := range c.Rules[i].Conditions {
				if other := &c.Rules[i].Conditions[j]; other.Set == set.Set {
					other.Ranges = values
				}
			}
		}
	}
}

func (c *Condition) isOfIPSet() bool { return c.Match == "set" }

// position returns the number that a rule has after the removals so far.
func (c *Chain) position(r *Rule) int {
	number := r.Number
	for i := range c.Rules {
		if c.Rules[i].isRemoved && c.Rules[i].Number < r.Number {
			number--
		}
	}
	return number
}

// clone returns a node whose rules can be removed.
func (n *Node) clone() *Node {
	copied := *n
	copied.Chains = nil
	for _, c := range n.Chains {
		own := *c
		own.Rules = slices.Clone(c.Rules)
		for i := range own.Rules {
			own.Rules[i].Conditions = slices.Clone(own.Rules[i].Conditions)
		}
		copied.Chains = append(copied.Chains, &own)
	}
	return &copied
}

// writeRemovals reports the rules to remove, and returns the drops that remain without them.
func (n *Node) writeRemovals(b *strings.Builder, t Traffic, blames []*blame) []*blame {
	blamed, printed := rulesOf(blames), map[string]bool{}
	// Without a rule, its packets reach others whose counters have not seen them.
	remains := func(h hit) bool {
		return blamed[h.rule] || h.extent == all || h.isWhole && n.removalOf(h, t) != nil
	}
	for count := 0; ; count++ {
		r, of := n.firstRemoval(t, blames)
		switch {
		case r == nil:
			return blames
		case count == maxRemovals:
			b.WriteString("Further rules are left out. Inspect the node again after these commands.\n\n")
			return nil
		}
		f := n.removalFix(r)
		if key := strings.Join(f.undo.commands, "\n"); !printed[key] || f.removesOneRule {
			printed[key] = true
			of.write(b)
			r.write(b)
			writeFixes(b, []fix{f})
			b.WriteString("\n")
		}
		n.remove(r)
		blames = n.blamesOf(t, remains)
	}
}

func rulesOf(blames []*blame) map[*Rule]bool {
	rules := map[*Rule]bool{}
	for _, b := range blames {
		for _, h := range b.hits {
			rules[h.rule] = true
		}
	}
	return rules
}

// firstRemoval also returns the flows that the same rule drops.
func (n *Node) firstRemoval(t Traffic, blames []*blame) (*removal, *blame) {
	for _, b := range blames {
		for _, h := range b.hits {
			r := n.removalOf(h, t)
			if r == nil {
				continue
			}
			var same []*blame
			for _, other := range b.hits {
				if other.rule == h.rule {
					same = addHit(same, other, t.IsIPv6)
				}
			}
			return r, same[0]
		}
	}
	return nil, nil
}

// write says what the rule names.
func (r *removal) write(b *strings.Builder) {
	if r.Rule != r.hit.rule {
		b.WriteString("Rule: " + r.placedRule.String() + "\n")
	}
	names := enumerate(r.memberNames())
	switch {
	case r.selection != "":
		b.WriteString("The rule selects packets " + r.selection + ", whatever their address and port.\n")
	case r.members == nil:
		b.WriteString("The rule names just this traffic.\n")
	case r.naming.Set != "":
		b.WriteString(printable(names+choose(len(r.members) > 1, " are", " is")+" in the set "+r.naming.Set) + ".\n")
	default:
		b.WriteString("The rule names " + names + ".\n")
	}
	isListed := func(s span) bool {
		return slices.ContainsFunc(slices.Concat(r.hit.flow.From, r.hit.flow.To), func(p netip.Prefix) bool {
			return p.Addr() == s.first && (p.IsSingleIP() || p.String() == s.String())
		})
	}
	if slices.ContainsFunc(r.members, func(s span) bool { return !isListed(s) }) {
		b.WriteString("Leave out the commands for any address that is not of a node or a pod.\n")
	}
}

func (r *removal) memberNames() (names []string) {
	for _, s := range r.members {
		names = append(names, s.String())
	}
	slices.Sort(names)
	return names
}
