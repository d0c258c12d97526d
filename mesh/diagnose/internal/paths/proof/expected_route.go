package proof

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe/evidence"
)

// expectedRoute returns the route that a lost packet should take: that of the baseline, the counterpart of one that
// works between other nodes, or a hidden one to the owner of its address. It returns nil if that is not certain.
func (l *lookup) expectedRoute() *evidence.Route {
	if was, isKnown := l.before(); isKnown && !was.Discards() && !isMultipath(l.was, was.Route) {
		return was.Route
	}
	for _, model := range l.models() {
		if route := l.routeLike(model); route != nil {
			return route
		}
	}
	return l.hiddenRoute()
}

func isMultipath(s *evidence.Snapshot, route *evidence.Route) bool {
	return locate.Count(s.Routes, func(r evidence.Route) bool { return hasSameKey(r, *route) }) > 1
}

// hasSameKey reports whether one route replaces the other.
func hasSameKey(a, b evidence.Route) bool {
	return a.Table == b.Table && a.Dst == b.Dst && a.Metric == b.Metric
}

// models returns the working paths that resemble the one from the look-up's node to the packet's destination.
func (l *lookup) models() (list []direction) {
	few := locate.Spread(l.Healthy, nodestate.MaxWitnesses)
	own, kind := direction{l.node, l.to}, hp
	if l.networkOf(l.to, l.packet.Destination) == mesh.Host {
		kind = hh
	}
	if own.from == own.to {
		kind = hp
	}
	for _, from := range append([]int{own.from}, few...) {
		for _, to := range append([]int{own.to}, few...) {
			d := direction{from, to}
			class, isKnown := l.classOf(d, kind)
			isAlike := (from == to) == (own.from == own.to) && l.isFar(d) == l.isFar(own)
			if d != own && isAlike && isKnown && class == locate.Fine {
				list = append(list, d)
			}
		}
	}
	// A node's other paths may work by a wider route, so other nodes' paths to the same destination come first.
	rank := func(d direction) int { return slices.Index([]bool{d.to == own.to, d.from != own.from, true}, true) }
	slices.SortStableFunc(list, func(a, b direction) int { return rank(a) - rank(b) })
	return list
}

func (l *lookup) networkOf(n int, addr netip.Addr) mesh.Network {
	if addr == l.Addr(n, mesh.Host) {
		return mesh.Host
	}
	return mesh.Pod
}

// routeLike returns the route of a working path with the addresses and devices of the look-up's nodes, or nil.
func (l *lookup) routeLike(model direction) *evidence.Route {
	s, _ := l.Snapshot(model.from, l.network)
	if s == nil {
		return nil
	}
	to, packet := l.packet.Destination, l.packet
	packet.Destination = l.Addr(model.to, l.networkOf(l.to, to))
	if l.from == l.node {
		packet.Source = l.Addr(model.from, l.networkOf(l.from, packet.Source))
	}
	decision, isKnown := nodestate.Decide(s, s.Rules, packet)
	if !isKnown || decision.Discards() || isMultipath(s, decision.Route) {
		return nil
	}
	original, route := decision.Route, *decision.Route
	route.Via, route.Src = l.addrLike(model, route.Via), l.addrLike(model, route.Src)
	route.Dst = netip.PrefixFrom(to, route.Dst.Bits()).Masked()
	if l.network == mesh.Host {
		route.Dev = l.deviceLike(model.from, route.Dev)
	}
	isOfOther := func(m int) bool { return m != l.to && route.Dst.Contains(l.Addr(m, mesh.Pod)) }
	switch {
	case route.Via.IsValid() != original.Via.IsValid(), route.Src.IsValid() && l.s.Holder(route.Src) == nil:
	case route.Dst != original.Dst && slices.ContainsFunc(l.Stats.All(), isOfOther): // a borrowed address
	default:
		return &route
	}
	return nil
}

// deviceLike names the device of the look-up's node that has the role of one of node m.
func (l *lookup) deviceLike(m int, name string) string {
	if name == l.podPort(m) {
		return l.podPort(l.node)
	}
	if l.isCard(m, l.Host(m).Link(name)) {
		return l.uplinkNames(l.node)[0]
	}
	return name
}

// addrLike returns the address that has the role which another has on a working path; the zero Addr if there is none.
func (l *lookup) addrLike(model direction, addr netip.Addr) netip.Addr {
	if !addr.IsValid() {
		return addr
	}
	for _, nodes := range [][2]int{{model.from, l.node}, {model.to, l.to}} {
		m, n := nodes[0], nodes[1]
		if addr == l.Addr(m, mesh.Host) || addr == l.Addr(m, mesh.Pod) {
			return l.Addr(n, l.networkOf(m, addr))
		}
		if link := l.Holder(m, addr); link != nil {
			if l.Holder(n, addr) != nil {
				return addr
			}
			return l.Links(n, mesh.Host).Named(link.Name).Address(addr.Is6())
		}
	}
	isOnLink := func(link evidence.Link) bool { return link.Covering(addr).IsValid() }
	isUsed := slices.ContainsFunc(l.s.Routes, func(r evidence.Route) bool { return r.Via == addr })
	if isUsed || addr.IsLinkLocalUnicast() && addr.Is4() || slices.ContainsFunc(l.s.Links, isOnLink) { // a router
		return addr
	}
	return netip.Addr{}
}

// lostDefaultRoute returns the default route that a node lacks and had, or that a node in its subnet has; or nil.
func (in *Input) lostDefaultRoute(n int) *evidence.Route {
	own := in.Addr(n, mesh.Host)
	defaultOf := func(s *evidence.Snapshot) *evidence.Route {
		return s.RouteTo(netip.PrefixFrom(own, 0).Masked().Addr(), evidence.MainTable)
	}
	if !in.Host(n).HasRead("routes") || defaultOf(in.Host(n)) != nil {
		return nil
	}
	if was := in.HostBaseline(n); was != nil {
		return defaultOf(was)
	}
	for _, m := range in.Healthy {
		r := *cmp.Or(defaultOf(in.Host(m)), &evidence.Route{})
		if r.Via.IsValid() && in.Host(m).Link(r.Dev).Covering(own).IsValid() {
			r.Dev, r.Src = in.uplinkNames(n)[0], netip.Addr{}
			return &r
		}
	}
	return nil
}
