package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe/evidence"
)

type routeRemedyCase struct {
	planeFault
	reads dataPlane
	cause causes.Cause
	// fixes are the places and commands of all fixes, and keep is a part of the command that keeps the first.
	fixes []string
	keep  string
}

func routeRemedyCases() []routeRemedyCase {
	const ciliumFile = "/etc/sysctl.d/zz-netchecker-cilium.conf"
	toClone := netip.PrefixFrom(podAddr(clone), 32)
	blackhole := func(dst netip.Prefix) func(*node) { return func(n *node) { n.route(dst, netip.Addr{}, "") } }
	looseOnPodLinks := func(n *node) {
		for _, l := range n.Links {
			if strings.HasPrefix(l.Name, "lxc") {
				n.Sysctls[linkSysctl(l.Name, "rp_filter")] = 2
			}
		}
		grow(n.Snapshot, evidence.IPReversePathFilter, 200)
		vanish(n.Snapshot, 200)
	}
	return []routeRemedyCase{
		{planeFault{name: "ip_forward", path: podsBoth, change: atSick(func(n *node) {
			n.Sysctls["net.ipv4.ip_forward"] = 0
		})}, flannelVXLAN, causes.IPForwardOff, []string{"on node3: sysctl -w net.ipv4.ip_forward=1"},
			"echo net.ipv4.ip_forward=1 >>/etc/sysctl.d/zz-"},
		{planeFault{name: "networkd deletes a rule", path: podsOut, change: withoutRule(1536)},
			hostGW.with(func(n *node) {
				n.link("eth1", "", 1500)
				n.rule(evidence.Rule{Priority: 512, To: podNet(n.self), Table: evidence.MainTable})
				n.rule(evidence.Rule{Priority: 1536, From: netip.MustParsePrefix("10.244.0.0/16"), Table: 2})
				n.route(defaultRoute(n.pod(0)), hostAddr(253), "eth1").Table = 2
			}), causes.PolicyRuleMissing, []string{"on node3: ip rule add pref 1536 from 10.244.0.0/16 lookup 2"},
			"ManageForeignRoutingPolicyRules=no"},
		{planeFault{name: "a blackhole replaces a route", path: pairOut,
			change: atSick(func(n *node) {
				withoutRouteTo(clone)(n)
				blackhole(podNet(clone))(n)
			})},
			flannelVXLAN, causes.RouteBlackholed,
			[]string{"on node3: ip route replace 10.244.5.0/24 via 10.244.5.0 dev flannel.1 onlink"}, ""},
		{planeFault{name: "a blackhole hides a route", path: pairOut, change: atSick(blackhole(toClone))},
			flannelVXLAN, causes.RouteBlackholed, []string{"on node3: ip route del blackhole 10.244.5.2/32"}, ""},
		{planeFault{name: "all peers lose a route", path: podsIn, change: atPeers(func(n *node) {
			dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
		})},
			hostGW, causes.RoutesWithdrawn,
			[]string{"on all nodes but node3: ip route replace 10.244.3.0/24 via 192.0.2.3 dev eth0"}, ""},
		{planeFault{name: "a rule in the pod", path: pairOut, inPod: atSick(func(n *node) {
			n.Rules = append(n.Rules, evidence.Rule{Priority: 100, To: toClone, Action: evidence.RuleBlackhole})
		})}, flannelVXLAN, causes.PolicyRuleHijack,
			[]string{"in the agent's pod on node3: ip rule del pref 100 to 10.244.5.2/32 blackhole"}, ""},
		{planeFault{name: "loose rp_filter without an address", path: podsOut, change: atSick(looseOnPodLinks)},
			withControls(ciliumVXLAN), causes.RPFilterDrop,
			[]string{
				`on node3: printf 'net.ipv4.conf.%s.rp_filter=0\n' all 'lxc*' 'cilium_*' >` + ciliumFile,
				"on node3: /lib/systemd/systemd-sysctl " + ciliumFile,
			}, ""},
	}
}

func TestRouteRemedies_RestoreWhatWorked(t *testing.T) {
	t.Parallel()
	for _, c := range routeRemedyCases() {
		for name, quiet := range map[string]time.Duration{"baseline": 32 * time.Second, "peers": 0} {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				w := plane{nodes: 5, reads: c.reads}.start(t)
				w.run(quiet)
				c.into(w)
				found := w.settle(20 * time.Second)
				if len(found) != 1 || found[0].Cause != c.cause {
					t.Fatalf("want %s, found %v", c.cause, sentences("", found))
				}
				c.check(t, found[0].Remedy)
			})
		}
	}
}

func (c *routeRemedyCase) check(t *testing.T, steps []causes.Step) {
	var fixes []string
	for _, s := range steps {
		if s.Action == causes.Fix {
			fixes = append(fixes, s.Where()+": "+s.Command)
		}
		if !s.Ready || strings.Contains(s.Command, "route get") { // for a blackhole, that prints "Invalid argument"
			t.Errorf("cannot be pasted: %+v", s)
		}
	}
	if !slices.Equal(fixes, c.fixes) {
		t.Fatalf("got the fixes %q, want %q", fixes, c.fixes)
	}
	if !strings.Contains(steps[0].Keep.Command, c.keep) {
		t.Errorf("got %+v to keep it, want %q", steps[0].Keep, c.keep)
	}
}
