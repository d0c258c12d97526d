package evidence

import (
	"fmt"
	"net/netip"
)

// Encapsulation describes a kind of link that puts a packet into another one.
type Encapsulation struct {
	// Name is how findings call it.
	Name string
	// Protocol is the IP protocol of the outer packets; 0 if the kind does not determine it.
	Protocol uint8
	// Overhead is the least number of bytes that it adds to a packet; 0 if that is unknown.
	Overhead int
	// HiddenEnds, unless it is empty, says why no readable table has the other ends of such a tunnel.
	HiddenEnds string
	// EndIsNextHop is set if the next hop of a route is the other end.
	EndIsNextHop bool
	// TakesMetadata is set if eBPF or Open vSwitch may hand it packets for which it is in no route.
	TakesMetadata bool
	// LosesMark is set if the outer packets lack the ECN codepoint of the inner ones.
	LosesMark bool
	// family is the IP version of the outer packets; 0 if it may be either.
	family int
}

// ProtocolUDP is the number of UDP in an IP header.
const ProtocolUDP = 17

// encapsulations are indexed by Link.Kind.
var encapsulations = map[string]Encapsulation{
	"vxlan":   {Name: "vxlan", Protocol: ProtocolUDP, Overhead: 50, TakesMetadata: true},
	"geneve":  {Name: "Geneve", Protocol: ProtocolUDP, Overhead: 50, TakesMetadata: true},
	"bareudp": {Name: "bareudp", Protocol: ProtocolUDP, Overhead: 28},
	"ipip":    {Name: "IPIP", Protocol: 4, Overhead: 20, EndIsNextHop: true, family: 4},
	"sit":     {Name: "6in4", Protocol: 41, Overhead: 20, EndIsNextHop: true, family: 4},
	"gre":     {Name: "GRE", Protocol: 47, Overhead: 24, EndIsNextHop: true, family: 4},
	"ip6gre":  {Name: "GRE", Protocol: 47, Overhead: 44, family: 6},
	"ip6tnl":  {Name: "ip6tnl", Overhead: 40, family: 6},
	"tun":     {Name: "tun", HiddenEnds: "the program behind it decides", LosesMark: true},
	"wireguard": {
		Name: "WireGuard", Protocol: ProtocolUDP, Overhead: 60,
		HiddenEnds: "WireGuard's peers need a privilege to read",
	},
}

// Encapsulation returns the zero value for a link that is nil or no tunnel.
func (l *Link) Encapsulation() Encapsulation {
	if l == nil {
		return Encapsulation{}
	}
	return encapsulations[l.Kind]
}

// IsTunnel reports whether a link, which may be nil, puts a packet into another one.
func (l *Link) IsTunnel() bool { return l.Encapsulation().Name != "" }

// Address returns the link's first address of a family that is not link-local, or the zero Addr.
func (l *Link) Address(isIPv6 bool) netip.Addr {
	if l != nil {
		for _, p := range l.Addrs {
			if p.Addr().Is6() == isIPv6 && !p.Addr().IsLinkLocalUnicast() {
				return p.Addr()
			}
		}
	}
	return netip.Addr{}
}

// TunnelPort is the UDP port to which a Geneve device sends, or an IP tunnel that is wrapped in UDP (FOU).
type TunnelPort struct {
	Dev  string
	Port uint16
}

// Transport is what firewalls see of a tunnel. Its Protocol is 0 if that is unknown.
type Transport struct {
	Encapsulation
	Dev string
	// Port is the UDP destination port; 0 for another protocol, and if it cannot be read.
	Port   uint16
	IsIPv6 bool
}

// Transport describes the outer packets of one of the snapshot's links, which may be nil. Unless the link shows
// otherwise, they are taken to have the family of the inner ones.
func (s *Snapshot) Transport(l *Link, isInnerIPv6 bool) Transport {
	if !l.IsTunnel() {
		return Transport{}
	}
	t := Transport{Encapsulation: l.Encapsulation(), Dev: l.Name}
	t.IsIPv6 = t.family == 6 || t.family == 0 && isInnerIPv6
	if l.VXLAN != nil {
		t.Port = l.VXLAN.Port
		if l.VXLAN.Local.IsValid() {
			t.IsIPv6 = l.VXLAN.Local.Is6()
		}
	}
	for _, p := range s.orEmpty().TunnelPorts {
		if p.Dev == l.Name {
			t.Protocol, t.Port = ProtocolUDP, p.Port
		}
	}
	return t
}

// String returns a text such as "IP protocol 4 (IPIP)" or "UDP port 6081 (Geneve)".
func (t Transport) String() string {
	switch {
	case t.Port != 0:
		return fmt.Sprintf("UDP port %d (%s)", t.Port, t.Name)
	case t.Protocol == ProtocolUDP:
		return fmt.Sprintf("UDP traffic of %s (%s)", t.Dev, t.Name)
	}
	return fmt.Sprintf("IP protocol %d (%s)", t.Protocol, t.Name)
}
