package nodestate

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/probe/evidence"
)

// Decision is the policy rule and the route that a namespace applies to a packet. Route is nil if the rule itself
// discards the packet, and both are nil if no rule leads to a route.
type Decision struct {
	Rule  *evidence.Rule
	Route *evidence.Route
}

// Decide evaluates policy rules against the routes of a snapshot, as the kernel does for a packet without a mark. The
// rules need not be the snapshot's own, so that callers can test what one of them changes. The result is false if the
// snapshot does not determine it.
func Decide(s *evidence.Snapshot, rules []evidence.Rule, packet evidence.Question) (Decision, bool) {
	if !Covers(s, packet.Destination) {
		return Decision{}, false
	}
	rules = slices.SortedStableFunc(slices.Values(rules), func(a, b evidence.Rule) int {
		return cmp.Compare(a.Priority, b.Priority)
	})
	for i := range rules {
		r := &rules[i]
		switch {
		case !Selects(r, packet), r.Action == evidence.RuleNop, r.Partly && !isUsed(s, r, packet.Destination):
		case r.Action != evidence.RuleLookup:
			return Decision{Rule: r}, r.Action != evidence.RuleGoto
		default:
			if route := RouteIn(s, r.Table, packet.Destination); route != nil {
				return Decision{r, route}, true
			}
		}
	}
	return Decision{}, true
}

// Covers reports whether a snapshot has all rules and routes for an address. Agents keep only those of some peers.
func Covers(s *evidence.Snapshot, addr netip.Addr) bool {
	return s.HasRead("rules") && s.HasRead("routes") && s.HasAgentAddresses() && s.HasRead("links") &&
		slices.ContainsFunc(s.Rules, func(r evidence.Rule) bool { return r.IPv6 == addr.Is6() }) &&
		(s.Lookup(addr, netip.Addr{}) != nil || s.Holder(addr) != nil)
}

// Selects reports whether the known selectors of a rule match a packet without a mark.
func Selects(r *evidence.Rule, packet evidence.Question) bool {
	covers := func(p netip.Prefix, addr netip.Addr) bool { return !p.IsValid() || p.Contains(addr) }
	matches := covers(r.From, packet.Source) && covers(r.To, packet.Destination) && r.Mark == 0 && r.OIF == "" &&
		(r.IIF == "" || r.IIF == cmp.Or(packet.Incoming, "lo"))
	return r.IPv6 == packet.Destination.Is6() && matches != r.Not
}

// isUsed reports whether the kernel's own look-up ends in the table of a rule whose selectors are known only in part.
func isUsed(s *evidence.Snapshot, r *evidence.Rule, to netip.Addr) bool {
	l := s.Lookup(to, netip.Addr{})
	return l != nil && r.Action == evidence.RuleLookup && l.Table == r.Table
}

// RouteIn returns the route of one table to an address, or nil. Snapshots omit the local routes of own addresses.
func RouteIn(s *evidence.Snapshot, table uint32, to netip.Addr) *evidence.Route {
	if table == evidence.LocalTable && s.Holder(to) != nil {
		return &evidence.Route{Dst: netip.PrefixFrom(to, to.BitLen()), Table: table, Type: evidence.RouteLocal}
	}
	if r := s.RouteTo(to, table); r != nil && r.Type != evidence.RouteThrow {
		return r
	}
	return nil
}

// Discards reports whether the packet goes nowhere.
func (d Decision) Discards() bool { return d.Route == nil || d.Route.Type >= evidence.RouteBlackhole }

// LeadsLike reports whether two decisions send the packet to the same place.
func (d Decision) LeadsLike(other Decision) bool {
	if d.Discards() || other.Discards() {
		return d.Discards() == other.Discards()
	}
	return d.Route.Type == other.Route.Type && d.Route.Via == other.Route.Via && d.Route.Dev == other.Route.Dev
}

// String returns the route as ip route shows it.
func (d Decision) String() string {
	if d.Route == nil {
		return "no route"
	}
	return d.Route.String()
}
