package dataplane

import (
	"strings"
	"testing"
)

func TestTunnelAddress_NamesAnnotationOfFamily(t *testing.T) {
	for device, want := range map[string]string{
		"flannel.1": "/public-ip;", "flannel-v6.1": "/public-ipv6;", "flannel-wg-v6": "/public-ipv6;",
		"vxlan.calico": "/IPv4Address;", "vxlan-v6.calico": "/IPv6Address;",
	} {
		if got := TunnelAddress(device); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", device, got, want)
		}
	}
}
