package evidence

import "testing"

func TestTransport_NamesWhatFirewallsSee(t *testing.T) {
	t.Parallel()
	s := &Snapshot{TunnelPorts: []TunnelPort{{"genev_sys_6081", 6081}, {"tun-fou", 5555}}}
	for want, l := range map[string]Link{
		"UDP port 4789 (vxlan)":          {Name: "vxlan.calico", Kind: "vxlan", VXLAN: &VXLAN{Port: 4789}},
		"UDP port 6081 (Geneve)":         {Name: "genev_sys_6081", Kind: "geneve"},
		"IP protocol 4 (IPIP)":           {Name: "tunl0", Kind: "ipip"},
		"UDP port 5555 (IPIP)":           {Name: "tun-fou", Kind: "ipip"},
		"UDP traffic of wg0 (WireGuard)": {Name: "wg0", Kind: "wireguard"},
	} {
		if got := s.Transport(&l, false).String(); got != want {
			t.Errorf("%s: %q, want %q", l.Name, got, want)
		}
	}
	if s.Transport(&Link{Kind: "sit"}, true).IsIPv6 || !s.Transport(&Link{Kind: "ip6gre"}, false).IsIPv6 {
		t.Error("the outer packets have the family of the inner ones")
	}
}
