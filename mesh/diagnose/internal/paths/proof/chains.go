package proof

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe/evidence"
	"netchecker/probe/evidence/firewall"
)

// This file finds the chain behind a proven drop, where the agent may read the packet filter.

// ownedChain is a chain with the firewall that owns it.
type ownedChain struct {
	Firewall            firewall.Owner
	Family, Table, Name string
	// ByPolicy is set if no rule drops the packets.
	ByPolicy bool
}

// droppingChain is a chain with a rule or policy that fits the lost packets.
type droppingChain struct {
	ownedChain
	// reading is the rule or policy, with its table and chain.
	reading string
	// suspicion ranks the chains: the evidence has no rules that accept, so several may fit.
	suspicion int
}

// The suspicions.
const (
	followsAccepts = iota // a policy that the CNI's rules precede
	fitsPackets
	isUnusual // not in the baseline, or not on healthy nodes
)

// maxChains bounds the chains that a finding names for one hook.
const maxChains = 3

var (
	// asideOfUFW matches the chains in which ufw drops other traffic than the cluster's.
	asideOfUFW    = regexp.MustCompile(`^ufw6?-(skip|not-local|user-limit)`)
	iptablesChain = regexp.MustCompile(`^ip6? (raw|mangle|filter|security)$`)
	// hookInName matches the names that firewalld, ufw and Docker give to the chains of each hook.
	hookInName = map[remedy.Hook]*regexp.Regexp{
		remedy.Input:   regexp.MustCompile(`(?i)input|(^|_)IN_`),
		remedy.Forward: regexp.MustCompile(`(?i)forward|FWD|DOCKER`),
		remedy.Output:  regexp.MustCompile(`(?i)output|(^|_)OUT_`),
	}
)

// nameChains adds the chains behind a proven drop to the result.
func (d *diagnosis) nameChains() {
	n := d.filteringNode()
	if s := d.Host(n); s == nil || s.Firewall == nil {
		return
	}
	var names []string
	for _, c := range d.droppingChains(n, d.opening(n)) {
		what := "a rule in"
		if c.ByPolicy {
			what = "the policy of"
		}
		names = append(names,
			fmt.Sprintf("%s chain %s of table %s %s (%s)", what, c.Name, c.Family, c.Table, c.Firewall))
		if !slices.ContainsFunc(d.Result.Facts, func(f causes.Fact) bool { return f.Value == c.reading }) {
			d.Result.Facts = append(d.Result.Facts, d.NewFact(n, "firewall", c.reading, "a rule that accepts first"))
		}
	}
	if names != nil {
		names = slices.Compact(names)
		d.Chains = fmt.Sprintf("The packets %s %s.", message.Plural(len(names), "match", "may match"),
			causes.Enumerate(names))
	}
}

// droppingChains returns the likeliest chains for each hook of an opening; none if the first hook has none.
func (d *diagnosis) droppingChains(n int, o remedy.Opening) (list []droppingChain) {
	if s := d.Host(n); s == nil || s.Firewall == nil {
		return nil
	}
	for i, a := range o.Rules {
		if i > 0 && a.Hook == o.Rules[i-1].Hook {
			continue
		}
		found := likeliestChains(append(d.chainsByRule(n, o, a.Hook), d.chainsByPolicy(n, o, a.Hook)...))
		if i == 0 && found == nil {
			return nil
		}
		list = append(list, found...)
	}
	return list
}

// likeliestChains keeps the chains of the highest suspicion, each once. One stands for all of firewalld, or of ufw.
func likeliestChains(all []droppingChain) (kept []droppingChain) {
	slices.SortStableFunc(all, func(a, b droppingChain) int { return b.suspicion - a.suspicion })
	for _, c := range all {
		isRepeated := slices.ContainsFunc(kept, func(k droppingChain) bool {
			isManaged := c.Firewall == firewall.Firewalld || c.Firewall == firewall.UFW
			return k.Firewall == c.Firewall &&
				(isManaged || k.Family == c.Family && k.Table == c.Table && k.Name == c.Name)
		})
		if c.suspicion == all[0].suspicion && c.suspicion > followsAccepts && !isRepeated && len(kept) < maxChains {
			kept = append(kept, c)
		}
	}
	return kept
}

func (d *diagnosis) chainsByRule(n int, o remedy.Opening, hook remedy.Hook) (list []droppingChain) {
	f := d.Host(n).Firewall
	for _, r := range f.Drops {
		fits := func(a remedy.Accept) bool { return a.Hook == hook && d.mayDrop(&r, a) }
		if !evidence.FiltersOf(r.Family, o.IsIPv6) || !MayAccept(f, &r, hook) ||
			!slices.ContainsFunc(o.Rules, fits) {
			continue
		}
		c := droppingChain{ownedChain: chainOf(f, r.Family, r.Table, r.Chain, false), reading: r.String()}
		c.suspicion = d.suspicion(n, func(other *evidence.Firewall) bool {
			return slices.ContainsFunc(other.Drops, func(then evidence.DropRule) bool {
				then.Packets, then.Growth = r.Packets, r.Growth
				return then == r
			})
		})
		// firewalld has rules with conditions that the evidence lacks, such as its reverse path filter.
		if !r.Partly || r.Growth > 0 || c.suspicion == isUnusual && c.Firewall != firewall.Firewalld {
			list = append(list, c)
		}
	}
	// A base chain drops what the chains that it calls have left, so these come first.
	slices.Reverse(list)
	return list
}

func (d *diagnosis) chainsByPolicy(n int, o remedy.Opening, hook remedy.Hook) (list []droppingChain) {
	f := d.Host(n).Firewall
	for _, base := range f.Chains {
		if base.Policy != "drop" || !evidence.FiltersOf(base.Family, o.IsIPv6) ||
			!slices.Contains(hook.Passes(), base.Hook) {
			continue
		}
		c := droppingChain{
			ownedChain: chainOf(f, base.Family, base.Table, base.Name, true),
			reading:    fmt.Sprintf("%s %s %s: policy drop", base.Family, base.Table, base.Name),
			suspicion:  d.suspicion(n, func(other *evidence.Firewall) bool { return dropsAlike(other, base) }),
		}
		if base.Hook == "forward" && c.suspicion != isUnusual && hasAcceptsOfCNI(f, base) {
			c.suspicion = followsAccepts
		}
		list = append(list, c)
	}
	return list
}

// dropsAlike reports whether a filter has a chain with the same policy, and no more rules that could accept.
func dropsAlike(f *evidence.Firewall, c evidence.Chain) bool {
	other := f.Chain(c.Family, c.Table, c.Name)
	return other != nil && other.Policy == c.Policy && other.Accepts+other.Jumps <= c.Accepts+c.Jumps
}

func hasAcceptsOfCNI(f *evidence.Firewall, base evidence.Chain) bool {
	return base.Jumps > 0 && slices.ContainsFunc(f.Chains, func(c evidence.Chain) bool {
		isOfCNI := c.Name == "FLANNEL-FWD" || c.Name == "cali-FORWARD" || c.Name == "CILIUM_FORWARD"
		return isOfCNI && c.Family == base.Family && c.Table == base.Table && c.Rules > 0
	})
}

// suspicion compares a node's filter with its baseline, or else with those of healthy nodes.
func (d *diagnosis) suspicion(n int, hasIt func(*evidence.Firewall) bool) int {
	lacks := func(s *evidence.Snapshot) bool { return s != nil && s.Firewall != nil && !hasIt(s.Firewall) }
	if lacks(d.HostBaseline(n)) || d.Most(lacks) {
		return isUnusual
	}
	return fitsPackets
}

// isOnHook reports whether the packets of a hook may reach a rule.
func isOnHook(f *evidence.Firewall, r *evidence.DropRule, hook remedy.Hook) bool {
	if c := f.Chain(r.Family, r.Table, r.Chain); c != nil && c.Hook != "" {
		return slices.Contains(hook.Passes(), c.Hook)
	}
	for other, name := range hookInName {
		if other != hook && name.MatchString(r.Chain) {
			return false
		}
	}
	// A rule for outbound packets, which names no source, would admit strangers in a chain for inbound ones.
	return hook != remedy.Output || hookInName[hook].MatchString(r.Chain)
}

// mayDrop reports whether what is known of a rule fits lost packets that another rule would accept.
func (d *diagnosis) mayDrop(r *evidence.DropRule, a remedy.Accept) bool {
	fits := d.mayMatchProbes(r)
	if a.Protocol != 0 && a.Protocol != remedy.Ping {
		name := map[uint8]string{remedy.TCP: "tcp", remedy.UDP: "udp"}[a.Protocol]
		inRange := func(port uint16) bool { return r.PortHigh == 0 || r.PortLow <= port && port <= r.PortHigh }
		fits = (r.Proto == "" || r.Proto == name || r.Proto == fmt.Sprint(a.Protocol)) &&
			(slices.ContainsFunc(a.Ports, inRange) || a.Ports == nil && inRange(d.ProbePort()))
	}
	return fits && r.State != "invalid" && d.selectsAgent(r.Src, r.SrcNot) && d.selectsAgent(r.Dst, r.DstNot)
}

// selectsAgent reports whether a rule's condition on an address holds for some agent.
func (d *diagnosis) selectsAgent(p netip.Prefix, isNegated bool) bool {
	return !p.IsValid() || isNegated || slices.ContainsFunc(d.Stats.All(), func(n int) bool {
		return p.Contains(d.Addr(n, mesh.Host)) || p.Contains(d.Addr(n, mesh.Pod))
	})
}

// MayAccept reports whether the packets of a hook may reach a rule, and a remedy may accept them in spite of it.
func MayAccept(f *evidence.Firewall, r *evidence.DropRule, hook remedy.Hook) bool {
	return isOnHook(f, r, hook) && firewall.ProgramOf(r.Table, r.Chain) == "" && !asideOfUFW.MatchString(r.Chain)
}

// chainOf finds the firewall that owns a chain.
func chainOf(f *evidence.Firewall, family, table, name string, byPolicy bool) ownedChain {
	c := ownedChain{Firewall: firewall.NFTables, Family: family, Name: name, ByPolicy: byPolicy}
	has := func(chain string) bool { return f.Chain(family, table, chain) != nil }
	isNative := slices.ContainsFunc(f.Chains, func(base evidence.Chain) bool {
		return base.Family == family && base.Table == table && base.Hook != "" &&
			base.Name != strings.ToUpper(base.Hook)
	})
	var isLegacy bool
	c.Table, isLegacy = strings.CutPrefix(table, evidence.LegacyPrefix)
	switch {
	case table == "firewalld" && has("filter_INPUT"), has("INPUT_ZONES") && !byPolicy:
		c.Firewall = firewall.Firewalld
	case strings.HasPrefix(name, "ufw"), byPolicy && (has("ufw-user-input") || has("ufw6-user-input")):
		c.Firewall = firewall.UFW
	case isLegacy:
		c.Firewall = firewall.IPTablesLegacy
	case iptablesChain.MatchString(family+" "+table) && (!isNative || name == strings.ToUpper(name)):
		c.Firewall = firewall.IPTablesNFT
	}
	return c
}
