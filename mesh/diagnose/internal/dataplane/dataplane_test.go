package dataplane

import (
	"reflect"
	"testing"

	"netchecker/mesh/diagnose/remedy"
)

func TestTunnelAddress_NamesAnnotationOfFamily(t *testing.T) {
	for device, want := range map[string]remedy.Value{
		"flannel.1":       remedy.Words("flannel.alpha.coreos.com/public-ip"),
		"flannel-v6.1":    remedy.Words("flannel.alpha.coreos.com/public-ipv6"),
		"flannel-wg-v6":   remedy.Words("flannel.alpha.coreos.com/public-ipv6"),
		"vxlan.calico":    remedy.Words("projectcalico.org/IPv4Address"),
		"vxlan-v6.calico": remedy.Words("projectcalico.org/IPv6Address"),
	} {
		if got, _ := TunnelAddress(device); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", device, got, want)
		}
	}
}
