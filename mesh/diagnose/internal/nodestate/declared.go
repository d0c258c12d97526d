package nodestate

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// This file holds routes against the addresses of nodes and pods, which say where a packet belongs even if no node is
// healthy.

// IsExternalIP reports whether Kubernetes declares an address as the public one of a node.
func (c *Comparison) IsExternalIP(n int, addr netip.Addr) bool {
	return c.externalIPsOf != nil && slices.Contains(c.externalIPsOf(c.Name(n)), addr)
}

// TunnelTo returns the tunnel that a CNI has set up on node n for the pods of node m, or nil. It has an entry for that
// node, or a CNI's name and an address. Routes play no part.
func (c *Comparison) TunnelTo(n, m int) (found *evidence.Link) {
	s, isIPv6 := c.Host(n), c.Stats.Family == mesh.IPv6
	if s == nil || dataplane.HasForwarder(s) {
		return nil
	}
	for i := range s.Links {
		l := &s.Links[i]
		annotation, _ := dataplane.TunnelAddress(l.Name)
		hasAddress := l.Address(isIPv6).IsValid()
		if !l.IsTunnel() || !annotation.IsKnown() || l.IsNumbered() && !hasAddress {
			continue
		}
		isPeer := func(e evidence.FDB) bool { return e.Dev == l.Name && e.Dst == c.Addr(m, mesh.Host) }
		if slices.ContainsFunc(s.FDB, isPeer) {
			return l
		}
		if hasAddress && l.Up {
			found = l
		}
	}
	return found
}

// unusedTunnel returns the CNI's tunnel of a node that has no route of its own to the pods of others, or nil.
func (c *Comparison) unusedTunnel(n int) (tunnel *evidence.Link) {
	for _, m := range c.Healthy[:min(len(c.Healthy), MaxWitnesses)] {
		r, isKnown := RouteTo(c.Host(n), c.Addr(m, mesh.Pod))
		switch {
		case m == n || !isKnown:
		case r.IsSpecific() || c.Host(n).Link(r.Dev).IsTunnel():
			return nil
		default:
			tunnel = c.TunnelTo(n, m)
		}
	}
	return tunnel
}

// Reach says how surely a route brings a packet to the owner of its destination address.
type Reach uint8

// The reaches.
const (
	// Elsewhere is a route to anything else. A router may still deliver the packet.
	Elsewhere Reach = iota
	// OnLink is a route into the node's subnet, which has the address.
	OnLink
	// ToOwner is a route to the pod's link, to an address of the pod's node, or into a tunnel.
	ToOwner
)

// ReachOf judges a route of node n, which may be nil, for an address of node m or of its pod.
func (c *Comparison) ReachOf(r *evidence.Route, n, m int, to netip.Addr) Reach {
	if r == nil || r.Type != evidence.RouteUnicast {
		return Elsewhere
	}
	s := c.Host(n)
	link, isPod := s.Link(r.Dev), to != c.Addr(m, mesh.Host)
	isUplink := link != nil && link.Covering(c.Addr(n, mesh.Host)).IsValid()
	switch {
	case link == nil:
	case n == m:
		if leadsToPod(r, link, to) && !isUplink {
			return ToOwner
		}
	case link.IsTunnel(), isPod && r.Via.IsValid() && c.isAddressOf(m, r.Via) && s.Holder(r.Via) == nil:
		return ToOwner
	case isUplink && !r.Via.IsValid() && link.Covering(to).IsValid():
		return OnLink
	}
	return Elsewhere
}

func leadsToPod(r *evidence.Route, link *evidence.Link, pod netip.Addr) bool {
	isItsLink := r.Dst.IsSingleIP() && link.Kind != "bridge" || link.Covering(pod).IsValid()
	return !r.Via.IsValid() && walk.IsPodLink(link) && isItsLink
}

func (c *Comparison) isAddressOf(n int, addr netip.Addr) bool {
	return addr == c.Addr(n, mesh.Host) || c.Links(n, mesh.Host).Holder(addr) != nil
}

// DeclaredRoute returns the most specific route in the main table of node n that leads to the owner of an address of
// node m, whether or not another route or a rule hides it; nil if there is none.
func (c *Comparison) DeclaredRoute(n, m int, to netip.Addr) (best *evidence.Route, reach Reach) {
	s := c.Host(n)
	for i := range s.Routes {
		r := &s.Routes[i]
		if r.Table != evidence.MainTable || r.Dst.Bits() == 0 || !r.Dst.Contains(to) || r.Dead {
			continue
		}
		if s.Link(r.Dev).IsTunnel() && (to == c.Addr(m, mesh.Host) || s.Link(r.Dev) != c.TunnelTo(n, m)) {
			continue // a VPN's, or one that covers the nodes by mistake
		}
		if own := c.ReachOf(r, n, m, to); own > reach {
			best, reach = r, own
		}
	}
	return best, reach
}
