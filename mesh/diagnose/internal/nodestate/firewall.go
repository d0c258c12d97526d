package nodestate

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/probe/evidence"
)

// IsFiltered reports whether tables of a family see the packets of the address family.
func (c *Comparison) IsFiltered(family string) bool {
	return evidence.FiltersOf(family, c.Stats.Family == mesh.IPv6)
}

// Drops are the rules that drop, in tables of any family, and that healthy nodes do not have.
func (c *Comparison) Drops(s *evidence.Snapshot) (list []evidence.DropRule) {
	if s == nil || s.Firewall == nil {
		return nil
	}
	for _, rule := range s.Firewall.Drops {
		if rule.Partly && rule.Growth == 0 || rule.State == "invalid" ||
			c.Most(func(s *evidence.Snapshot) bool { return hasRule(s.Firewall, &rule) }) {
			continue
		}
		list = append(list, rule)
	}
	return list
}

func hasRule(f *evidence.Firewall, rule *evidence.DropRule) bool {
	return f != nil && slices.ContainsFunc(f.Drops, func(o evidence.DropRule) bool {
		return o.Family == rule.Family && o.Chain == rule.Chain && o.Table == rule.Table && o.Proto == rule.Proto &&
			o.PortLow == rule.PortLow && o.State == rule.State && o.Dst == rule.Dst
	})
}

// maxFilterFacts is how many rules of the packet filter a finding shows.
const maxFilterFacts = 3

// DropsOf are rules of a node that drop, that healthy nodes do not have and that fit; none where its agent may
// not read them.
func (c *Comparison) DropsOf(n int, fits func(*evidence.DropRule) bool) (facts []causes.Fact) {
	for _, rule := range c.Drops(c.Host(n)) {
		if len(facts) < maxFilterFacts && fits(&rule) {
			facts = append(facts, c.NewFact(n, "firewall", rule.String(), "no such rule"))
		}
	}
	return facts
}

// ruleCounts returns how many rules a node has and how many most healthy ones have; 0 if its agent may not read them.
func (c *Comparison) ruleCounts(n int, count func(*evidence.Firewall) int) (have, want int) {
	own := c.Host(n)
	if own == nil || own.Firewall == nil {
		return 0, 0
	}
	want, _, _ = Usual(c, func(_ int, s *evidence.Snapshot) (int, bool) {
		return count(cmp.Or(s.Firewall, &evidence.Firewall{})), s.Firewall != nil
	})
	return count(own.Firewall), want
}

// MissingTranslation compares the chain that translates Service addresses with that of healthy nodes.
func (c *Comparison) MissingTranslation(n int) []causes.Fact {
	const table, chain = "nat", "KUBE-SERVICES"
	rules := func(f *evidence.Firewall) int { return cmp.Or(f.Chain("", table, chain), &evidence.Chain{}).Rules }
	if have, want := c.ruleCounts(n, rules); have < want {
		return []causes.Fact{c.NewFact(n, "rules of "+table+" "+chain, fmt.Sprint(have), fmt.Sprint(want))}
	}
	return nil
}

// MissingMasquerading returns the fact that a node, unlike healthy ones, does not masquerade its pods; or nil.
func (c *Comparison) MissingMasquerading(n int) *causes.Fact {
	if have, want := c.ruleCounts(n, masquerading); have == 0 && want > 0 {
		return new(c.NewFact(n, "masquerading rules for pods", "0", fmt.Sprint(want)))
	}
	return nil
}

// masquerading counts the rules that change the source of what leaves a node, but for those of kube-proxy, which
// concern Services alone.
func masquerading(f *evidence.Firewall) (rules int) {
	for i := range f.Chains {
		if c := &f.Chains[i]; c.Hook == "postrouting" || dataplane.IsMasqueradingChain(c.Name) {
			rules += c.NATs
		}
	}
	return rules
}

// BadChecksums says that a node throws away UDP packets, as those of tunnels are, for their checksum.
func (c *Comparison) BadChecksums(n int) []causes.Fact {
	if rate := c.Host(n).Rate(evidence.UDPInCsumErrors); rate > 0 {
		return []causes.Fact{c.RateFact(n, evidence.UDPInCsumErrors.String(), rate, "0")}
	}
	return nil
}

// SkippedRules says that a node has an address behind a bridge, whose packets do not pass its rules.
func (c *Comparison) SkippedRules(n int, addr netip.Addr) []causes.Fact {
	name, s := "net.bridge.bridge-nf-call-iptables", c.Host(n)
	if addr.Is6() {
		name = "net.bridge.bridge-nf-call-ip6tables"
	}
	if !s.HasRead("sysctls") {
		return nil
	}
	r := s.RouteTo(addr, evidence.MainTable)
	if r == nil || s.Link(r.Dev) == nil || s.Link(r.Dev).Kind != "bridge" {
		return nil
	}
	switch value, isKnown := s.Sysctls[name]; {
	case value == 1:
		return nil
	case !isKnown:
		return []causes.Fact{c.NewFact(n, name, "not there", "1")}
	}
	return []causes.Fact{c.NewFact(n, name, "0", "1")}
}
