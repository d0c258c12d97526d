package nodestate

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Uplink is the link by which a node itself exchanges packets with others, nil where that is not known: the one that
// has its address or, where no packet leaves by that, the one by which the node sends to most others. Nodes that
// announce an address of their own to several switches have it on lo.
func (c *Comparison) Uplink(n int) *evidence.Link {
	s := c.Host(n)
	l := s.Holder(c.Addr(n, mesh.Host))
	if !walk.IsInner(l) {
		return l
	}
	return s.Link(locate.Commonest(c.devicesTo(n, mesh.Host)))
}

// isUplink reports whether a node itself exchanges packets with others by a link.
func (c *Comparison) isUplink(n int, l *evidence.Link) bool {
	holder := c.Host(n).Holder(c.Addr(n, mesh.Host))
	return l == holder || walk.IsInner(holder) && c.devicesTo(n, mesh.Host)[l.Name] > 0
}

// devicesTo counts the devices by which a node sends to agents of a network on healthy nodes.
func (c *Comparison) devicesTo(n int, network mesh.Network) map[string]int {
	counts := map[string]int{}
	for _, m := range c.Healthy[:min(len(c.Healthy), MaxWitnesses)] {
		if r, ok := RouteTo(c.Host(n), c.Addr(m, network)); m != n && ok && r.Err == probe.CodeNone {
			counts[r.Dev]++
		}
	}
	return counts
}

// MaxWitnesses is how many healthy nodes a suspect's packets are followed from and to.
const MaxWitnesses = 4

// UsualUplink is the interface by which most healthy nodes exchange packets.
func (c *Comparison) UsualUplink() string {
	name, _, _ := Usual(c, func(m int, _ *evidence.Snapshot) (string, bool) {
		if l := c.Uplink(m); l != nil {
			return l.Name, true
		}
		return "", false
	})
	return name
}

// HasCable reports whether a link has a carrier if a cable below it has: a card, what is made of cards, and the veth of
// a node that is a container.
func HasCable(l *evidence.Link) bool {
	return slices.Contains([]string{"", "bond", "team", "vlan", "veth"}, l.Kind)
}

// Route is where a namespace sends what goes to an address.
type Route struct {
	Dev string
	Via netip.Addr
	Err probe.Code
	// Dst is the route that decides, as far as it is known.
	Dst netip.Prefix
}

// RouteTo is false when the snapshot says nothing of the address: where it has asked the kernel for some
// routes, those that it has not asked for are not known.
func RouteTo(s *evidence.Snapshot, to netip.Addr) (Route, bool) {
	if s == nil || !to.IsValid() {
		return Route{}, false
	}
	r := s.RouteTo(to, evidence.MainTable)
	if l := s.Lookup(to, netip.Addr{}); l != nil {
		out := Route{Dev: l.Dev, Via: l.Via, Err: l.Err}
		if r != nil && r.Dev == l.Dev && s.IsBest(r) {
			out.Dst = r.Dst
		}
		return out, true
	}
	switch {
	case len(s.Lookups) > 0 || !s.HasRead("routes"):
		return Route{}, false
	case r == nil:
		return Route{Err: probe.CodeNetUnreachable}, len(s.Routes) > 0
	}
	return Route{Dev: r.Dev, Via: r.Via, Dst: r.Dst}, true
}

// IsSpecific reports whether a route of its own leads there, not the default one.
func (r Route) IsSpecific() bool {
	return r.Err == probe.CodeNone && r.Dst.IsValid() && r.Dst.Bits() > 0
}

// String returns the route as ip route shows it.
func (r Route) String() string {
	if r.Err != probe.CodeNone {
		return "no route (" + r.Err.String() + ")"
	}
	text := "dev " + r.Dev
	if r.Via.IsValid() {
		text = "via " + r.Via.String() + " " + text
	}
	if r.Dst.IsValid() {
		text = r.Dst.String() + " " + text
	}
	return text
}

// TunnelName is the device by which most healthy nodes send to pods of other nodes, "" when that is the
// physical one or not known.
func (c *Comparison) TunnelName() string { return Majority(c, c.tunnelAt) }

// tunnelAt is the device by which a healthy node sends to them, "" for the physical one, and whether that is known.
func (c *Comparison) tunnelAt(n int, s *evidence.Snapshot) (string, bool) {
	if l := c.unusedTunnel(n); l != nil {
		return l.Name, true
	}
	dev := c.PodDevice(n)
	if dev == "" { // the only other nodes are suspects themselves: any tunnel will do
		if i := slices.IndexFunc(s.Links, func(l evidence.Link) bool { return l.VXLAN != nil }); i >= 0 {
			return s.Links[i].Name, true
		}
		return "", false
	}
	l := s.Link(dev)
	if l == nil || l.Kind == "" || l.Kind == "bridge" || c.isUplink(n, l) {
		return "", true // a bond, a VLAN or a veth may be the physical interface, too
	}
	return l.Name, true
}

// IsTunnelled reports whether most healthy nodes send to pods of others by tunnels, whatever their names.
func (c *Comparison) IsTunnelled() bool {
	is, _, _ := Usual(c, func(n int, s *evidence.Snapshot) (bool, bool) {
		name, ok := c.tunnelAt(n, s)
		return name != "", ok
	})
	return is
}

// AttachesAlike reports whether a node reaches its own pod by the same kind of link as most healthy nodes, or does not
// tell: one data plane has a bridge for all pods, another a link for each.
func (c *Comparison) AttachesAlike(n int) bool {
	kindAt := func(n int, s *evidence.Snapshot) (string, bool) {
		r, ok := RouteTo(s, c.Addr(n, mesh.Pod))
		if l := s.Link(r.Dev); ok && r.IsSpecific() && l != nil {
			return l.Kind, true
		}
		return "", false
	}
	own, isKnown := kindAt(n, c.Host(n))
	usually, have, _ := Usual(c, kindAt)
	return !isKnown || have == 0 || own == usually
}

// PodDevice is the device by which a node sends to pods of most healthy nodes, "" when it tells of none.
func (c *Comparison) PodDevice(n int) string { return locate.Commonest(c.devicesTo(n, mesh.Pod)) }

// routingDaemons are the protocols of the routes of Zebra, BIRD, GoBGP and FRR.
var routingDaemons = []uint8{11, 12, 17, 186}

// AreRoutesAnnounced reports whether routing daemons write the routes of healthy nodes to pods of others. A BGP daemon
// may be there for other addresses, as MetalLB's speakers are.
func (c *Comparison) AreRoutesAnnounced() bool {
	return c.Most(func(s *evidence.Snapshot) bool {
		return slices.ContainsFunc(c.Healthy, func(m int) bool {
			r := s.RouteTo(c.Addr(m, mesh.Pod), evidence.MainTable)
			return r != nil && r.Via.IsValid() && slices.Contains(routingDaemons, r.Proto)
		})
	})
}

// IsOfDaemon reports whether a routing daemon wrote a route.
func IsOfDaemon(r evidence.Route) bool { return slices.Contains(routingDaemons, r.Proto) }

// RouterOf returns the next hop of a node's default route in the address family, and its neighbour entry or nil.
func (c *Comparison) RouterOf(n int) (netip.Addr, *evidence.Neighbor) {
	anywhere := netip.IPv4Unspecified()
	if c.Stats.Family == mesh.IPv6 {
		anywhere = netip.IPv6Unspecified()
	}
	r := c.Host(n).RouteTo(anywhere, evidence.MainTable)
	if r == nil || !r.Via.IsValid() {
		return netip.Addr{}, nil
	}
	return r.Via, c.Host(n).Neighbor(r.Via, r.Dev)
}

// Uplinks are a node's uplink and what is below it: a VLAN's bond, a bridge's ports, the cards that are joined in them.
func (c *Comparison) Uplinks(n int) []*evidence.Link {
	if l := c.Uplink(n); l != nil {
		return Below(l, c.Host(n).Links)
	}
	return nil
}

// Below returns a link and those of a node's links that are below it.
func Below(top *evidence.Link, links evidence.Links) []*evidence.Link {
	list := []*evidence.Link{top}
	for i := 0; i < len(list); i++ {
		for j := range links {
			l := &links[j]
			isPort := (l.Kind != "veth" || list[i].IsBond()) && HasCable(l) && walk.IsPortOf(l, list[i])
			if (isPort || l.Name == list[i].Lower) && !slices.Contains(list, l) {
				list = append(list, l)
			}
		}
	}
	return list
}

// Encrypts reports whether a suspect pair, or the cluster, has a WireGuard device that most nodes have. It may carry
// all packets between nodes, although no route says so.
func (c *Comparison) Encrypts(s *locate.Suspect) bool {
	ends := []int{s.A, s.B}
	if s.Scope == locate.ScopeCluster && len(c.Healthy) > 0 {
		ends = c.Healthy[:1]
	}
	return slices.ContainsFunc(c.Links(ends[0], mesh.Host), func(link evidence.Link) bool {
		isOn := func(s *evidence.Snapshot) bool {
			l := s.Link(link.Name)
			return l != nil && l.Kind == "wireguard" && l.Up
		}
		isOff := func(n int) bool { return !isOn(c.Host(n)) }
		return !slices.ContainsFunc(ends, isOff) && c.Most(isOn)
	})
}
