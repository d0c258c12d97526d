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
