package role

import "testing"

func TestOf_TellsBuiltInTargetsFromLookAlikes(t *testing.T) {
	for name, want := range map[string]bool{
		"dns-vip-udp": true, "dns-endpoint-12-tcp": true, "dns-nameserver-udp": true, "dns.clusterip-udp": true,
		"resolv.conf-169.254.20.10-udp": true, "apiserver-tls-vip-2": true, "node-port-next-v6": true,
		"ingress-vip": false, "dns-google-udp": false, "server-vip-old": false, "apiserver-lb": false,
		"dns.external-udp": false, "node-port-shop": false, "shop.clusterip": false,
	} {
		if got := Of(Target{Name: name, Kind: "dns-udp", Address: "10.96.0.10:53"}); got.IsBuiltIn != want {
			t.Errorf("%s: %+v, want built in: %v", name, got, want)
		}
	}
}
