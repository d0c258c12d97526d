package proof

import (
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe/evidence"
)

// protoBoot is the protocol that ip(8) gives a route by default.
const protoBoot = 3

var routeTypeWords = map[evidence.RouteType]remedy.Value{
	evidence.RouteUnicast:     remedy.Words(""),
	evidence.RouteLocal:       remedy.Words("local"),
	evidence.RouteBlackhole:   remedy.Words("blackhole"),
	evidence.RouteUnreachable: remedy.Words("unreachable"),
	evidence.RouteProhibit:    remedy.Words("prohibit"),
	evidence.RouteThrow:       remedy.Words("throw"),
}

// routeValue returns a route as `{ip} route replace` and `{ip} route del` take it. It keeps the protocol, by which a
// daemon recognizes its own routes.
func routeValue(r evidence.Route) remedy.Value {
	destination, via := remedy.Prefix(r.Dst), remedy.Addr(r.Via)
	if r.Dst.Bits() == 0 {
		destination = remedy.Words("default")
	}
	if r.Via.Is6() && r.Dst.Addr().Is4() {
		via = remedy.Words("inet6 %s", via)
	}
	return remedy.Join(" ", routeTypeWords[r.Type], destination,
		optional(r.Via.IsValid(), remedy.Words("via %s", via)),
		optional(r.Dev != "", remedy.Words("dev %s", remedy.Device(r.Dev))),
		optional(r.Onlink, remedy.Words("onlink")),
		optional(r.Src.IsValid(), remedy.Words("src %s", remedy.Addr(r.Src))),
		optional(r.Table != 0 && r.Table != evidence.MainTable, remedy.Words("table %s", remedy.Number(r.Table))),
		optional(r.Metric != 0, remedy.Words("metric %s", remedy.Number(r.Metric))),
		optional(r.Proto != 0 && r.Proto != protoBoot, remedy.Words("proto %s", remedy.Number(r.Proto))),
		optional(r.MTU != 0, remedy.Words("mtu %s", remedy.Number(r.MTU))),
	)
}

// optional returns a part of a command, or an empty one.
func optional(isPresent bool, part remedy.Value) remedy.Value {
	if !isPresent {
		return remedy.Words("")
	}
	return part
}

// ruleValue returns a policy rule as `{ip} rule add` and `{ip} rule del` take it. It is unknown if some selectors are.
func ruleValue(r evidence.Rule) remedy.Value {
	if r.Partly {
		return remedy.Value{}
	}
	actions := map[evidence.RuleAction]remedy.Value{
		evidence.RuleLookup:      remedy.Words("lookup %s", remedy.Number(r.Table)),
		evidence.RuleBlackhole:   remedy.Words("blackhole"),
		evidence.RuleUnreachable: remedy.Words("unreachable"),
		evidence.RuleProhibit:    remedy.Words("prohibit"),
	}
	return remedy.Join(" ", remedy.Words("pref %s", remedy.Number(r.Priority)),
		optional(r.Not, remedy.Words("not")),
		optional(r.From.Bits() > 0, remedy.Words("from %s", remedy.Prefix(r.From))),
		optional(r.To.Bits() > 0, remedy.Words("to %s", remedy.Prefix(r.To))),
		optional(r.Mark|r.Mask != 0, remedy.Words("fwmark %s/%s", remedy.Number(r.Mark), remedy.Number(r.Mask))),
		optional(r.IIF != "", remedy.Words("iif %s", remedy.Device(r.IIF))),
		optional(r.OIF != "", remedy.Words("oif %s", remedy.Device(r.OIF))),
		actions[r.Action],
	)
}
