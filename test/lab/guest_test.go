//go:build lab

package lab_test

import (
	"os"
	"strings"
	"testing"

	"netchecker/test/lab"
)

// inGuest are the faults of the data planes and variants that need lab.Config.Modules, at four nodes.
var inGuest = map[string][]faultCase{
	string(lab.CalicoIPIP): {
		{"tunnel-firewall-in", []int{3}, overlayOf3},
		{"ipip-mtu-high", nil, "HH,PP,HP,PH: icmpDF[ALL]"},
	},
	string(lab.FlannelWireGuard): {
		{"wg-no-allowed-ips", []int{3, 4}, pair34},
		{"wg-old-key", []int{3}, overlayOf3},
	},
	string(lab.AntreaGeneve): {
		{"tunnel-fabric-in", []int{3}, overlayOf3},
		{"ovs-flows-lost", []int{3}, overlayOf3 + "; PH: 3>*; HPL,PHL: 3; npt:P ext:P = 3"},
	},
	string(lab.IPVS): {
		{"ipvs-no-destination", []int{3}, "dns = 3"},
		{"ipvs-stale-destination", []int{3}, "~dns = 3"},
		{"ipvs-no-address", []int{3}, "dns:P = 3"},
		{"ipvs-no-conntrack", []int{3}, "dns:H vip:H = 3"},
		{"ipvs-weight-0", nil, ""},
	},
	string(lab.BalanceXOR): {
		{"bond-failover", []int{3}, ""},
	},
	string(lab.ActiveBackup): {
		{"bond-failover", []int{3}, ""},
		{"bond-member-dead", []int{3}, ""},
		{"bond-member-one-way", []int{3}, ""},
		{"bond-member-mtu", []int{3}, ""},
	},
}

func TestInGuest_PlaneWorksAndBreaks(t *testing.T) {
	if os.Getenv("NETCHECKER_GUEST") == "" {
		t.Skip("make test-kernels runs it on a kernel with the modules")
	}
	cfg := lab.Config{Nodes: 4}
	if err := cfg.SetPlane(os.Getenv("NETCHECKER_PLANE")); err != nil {
		t.Fatal(err)
	}
	r := startRig(t, cfg)
	r.check(t, "")
	for part := range strings.SplitSeq(cfg.Network(), "+") {
		for _, c := range inGuest[part] {
			if t.Failed() { // each further check would wait until its deadline
				return
			}
			t.Run(c.name, func(t *testing.T) { r.breakAndHeal(t, c) })
		}
	}
}

func TestPlanesWithModules_AreTestedInTheGuest(t *testing.T) {
	for _, plane := range lab.Planes() {
		if len(lab.Config{Plane: plane}.Modules()) > 0 && len(inGuest[string(plane)]) == 0 {
			t.Errorf("%s has no cases in inGuest", plane)
		}
	}
}

func TestSetPlane_KeepsVariants(t *testing.T) {
	for text, modules := range map[string]string{
		"flannel-vxlan+nftables":    "",
		"calico-ipip+ipvs+bond":     "ipip ip_vs ip_vs_rr dummy bonding 8021q",
		"flannel-wireguard+standby": "wireguard bonding 8021q",
	} {
		var cfg lab.Config
		if err := cfg.SetPlane(text); err != nil {
			t.Fatal(err)
		}
		if cfg.Network() != text || strings.Join(cfg.Modules(), " ") != modules {
			t.Errorf("%s gives %s with the modules %v", text, cfg.Network(), cfg.Modules())
		}
	}
}
