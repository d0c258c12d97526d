//go:build lab

package lab_test

import (
	"testing"

	"netchecker/test/lab"
)

// ipv6Cases are faults of IPv6, with the cells that fail in that family. The routes of IPv6 lead from node to node,
// and what pods send to nodes has their own node's address.
var ipv6Cases = []faultCase{
	{"v6-forward-0", []int{3}, "PP: 3<>*; HP: *>3; PH: 3>*"},
	{"v6-forward-drop", []int{3}, "PP: 3<>*; HP: *>3; PH: 3>*"},
	{"v6-input-drop", []int{3}, "HH,PH: udp[*>3] tcp[*>3] tcp8k[*>3]"},
	// Neighbours tell the node their link addresses when they ask for its own.
	{"v6-icmp-drop", []int{3}, "HH: icmp56[3<>*] icmpDF[3<>*]; PH: icmp56[*>3] icmpDF[*>3]; ~HH,PP,HP,PH: 3<>*"},
	{"v6-route-missing", []int{3, 4}, "PP: 3<>4; HP: 3>4"},
	{"v6-route-blackhole", []int{3, 4}, "PP: 3<>4; HP: 3>4"},
	{"v6-route-unreachable", []int{3, 4}, "PP: 3<>4; HP: 3>4"},
	{"v6-routes-withdrawn", []int{3}, "PP: 3<>*; HP: *>3"},
	{"v6-too-big-filtered", []int{3}, "PP: icmpDF[3<>*] tcp8k[3<>*]"},
	{"v6-address-gone", []int{3}, "HH,PH: *>3; PHL: 3; ~HH,PP,HP,PH: 3<>*"},
	{"v6-duplicate", []int{3}, "HH,PH: udp[*>3] tcp[*>3] tcp8k[*>3]; PHL: 3; ~HH,PP,HP,PH: 3<>*"},
	{"v6-ra-expired", []int{3}, "HH,PH: 3<>*; HP: *>3"},
	{"v6-disabled", []int{3}, "HH,PP,HP,PH: 3<>*; PHL: 3"},
	{"v6-tunnel-mtu", nil, "PP,HP: icmpDF[ALL]"},
	{"v6-tunnel-end-gone", []int{3}, "PP,HP: 3<>*; PP,HP: icmpDF[ALL]"},
	{"v6-ndp-dropped", []int{3}, "PP: 3<>*; HP: *>3; PH: 3>*; HPL,PHL: 3"},
	{"v6-fabric-drop", nil, "HH,PP,HP,PH: ALL"},
	{"v6-mtu-1279", []int{3}, "PP: 3<>*; HP: *>3; PH: 3>*; HPL,PHL: 3"},
}

func TestFaultsOfIPv6SpareIPv4(t *testing.T) {
	t.Parallel()
	r := startRig(t, lab.Config{Nodes: 5, IPv6: true})
	for _, c := range ipv6Cases {
		t.Run(c.name, func(t *testing.T) {
			heal, err := r.Inject(t.Context(), c.name, c.args...)
			if err != nil {
				t.Fatal(err)
			}
			r.checkFamily(t, c.want, overIPv6)
			ipv4 := ""
			if c.name == "v6-mtu-1279" { // the small bridge holds up what is large in IPv4, too
				ipv4 = "~PP,HP,PH: icmpDF[3<>*] tcp8k[3<>*]; ~HPL,PHL: icmpDF[3] tcp8k[3]"
			}
			r.check(t, ipv4)
			if err := heal(); err != nil {
				t.Error(err)
			}
			r.checkFamily(t, "", overIPv6)
		})
	}
}
