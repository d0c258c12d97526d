package evidence

import (
	"net/netip"
	"testing"
)

func TestEveryCounterHasANameOfItsOwn(t *testing.T) {
	seen := map[string]Counter{}
	for c := range Counter(Counters) {
		if other, double := seen[c.String()]; c.String() == "" || double {
			t.Errorf("counter %d is %q, as is counter %d", c, c, other)
		}
		seen[c.String()] = c
	}
}

func TestTheFingerprintOfLinksChangesOnlyWithWhatPeersNeed(t *testing.T) {
	addrs := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	node := func() Links {
		return Links{
			{Name: "eth0", Up: true, MTU: 1500, Addrs: addrs("10.0.0.1/24")},
			{Name: "flannel.1", VXLAN: &VXLAN{ID: 1, Port: 8472}},
			{Name: "veth1", Addrs: addrs("fe80::1/64")},
			{Name: "kube-ipvs0", Addrs: addrs("10.96.0.1/32")},
		}
	}
	for name, c := range map[string]struct {
		change  func(Links)
		isOther bool
	}{
		"traffic":         {func(l Links) { l[0].RX.Dropped++ }, false},
		"another pod":     {func(l Links) { l[2].Name = "veth2" }, false},
		"another Service": {func(l Links) { l[3].Addrs = addrs("10.96.0.2/32") }, false},
		"an address":      {func(l Links) { l[0].Addrs = addrs("10.0.0.2/24") }, true},
		"an MTU":          {func(l Links) { l[0].MTU = 1400 }, true},
		"a tunnel's MAC":  {func(l Links) { l[1].MAC[0]++ }, true},
		"a tunnel's port": {func(l Links) { l[1].VXLAN.Port++ }, true},
	} {
		links := node()
		c.change(links)
		if got := links.Fingerprint() != node().Fingerprint(); got != c.isOther {
			t.Errorf("%s: another fingerprint: %v, want %v", name, got, c.isOther)
		}
	}
}
