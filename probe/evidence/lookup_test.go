package evidence

import (
	"net/netip"
	"testing"
)

func TestLinkLocal_AndTheMACThatItWasMadeOf(t *testing.T) {
	calico := MAC{0xee, 0xee, 0xee, 0xee, 0xee, 0xee}
	if got := calico.LinkLocal().String(); got != "fe80::ecee:eeff:feee:eeee" {
		t.Errorf("link-local address of %v: %s", calico, got)
	}
	for addr, want := range map[string]MAC{
		"fe80::ecee:eeff:feee:eeee/64":     calico,
		"fe80::1c2d:3e4f:5a6b:7c8d/64":     {}, // a stable-privacy address
		"2001:db8::ecee:eeff:feee:eeee/64": {},
		"192.0.2.1/24":                     {},
	} {
		l := Link{Addrs: []netip.Prefix{netip.MustParsePrefix(addr)}}
		if got := l.FirstMAC(); got != want {
			t.Errorf("first MAC address by %s: %v, want %v", addr, got, want)
		}
	}
}

func TestNilSnapshot_HasNothing(t *testing.T) {
	var s *Snapshot
	addr := netip.MustParseAddr("192.0.2.1")
	_, hasSysctl := s.Sysctl("net.ipv4.ip_forward")
	for name, has := range map[string]bool{
		"Link": s.Link("eth0") != nil, "Holder": s.Holder(addr) != nil, "Control": s.Control("eth0") != nil,
		"Neighbor": s.Neighbor(addr, "") != nil, "RouteTo": s.RouteTo(addr, MainTable) != nil,
		"Lookup": s.Lookup(addr, addr) != nil, "Answer": s.Answer(Question{Destination: addr}) != nil,
		"Rate": s.Rate(IPInReceives) != 0, "Carried": s.Carried("eth0").In != 0, "Listens": s.Listens("tcp", 179),
		"HasRead": s.HasRead("links"), "Sysctl": hasSysctl,
	} {
		if has {
			t.Errorf("%s finds something", name)
		}
	}
}
