package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// ipvsWith gives all nodes virtual servers for the server and for another Service, and changes what the third reads.
func ipvsWith(change func(*evidence.Snapshot, *evidence.VirtualServer)) fault {
	return fault{evidence: func(at place, s *evidence.Snapshot) {
		if !hosts(at) {
			return
		}
		vip := netip.MustParseAddrPort("10.96.0.81:8081")
		s.Links = append(s.Links,
			evidence.Link{Name: "kube-ipvs0", Kind: "dummy", Addrs: []netip.Prefix{netip.PrefixFrom(vip.Addr(), 32)}})
		s.Sysctls[evidence.IPVSConntrack] = 1
		s.VirtualServers = []evidence.VirtualServer{
			{ServicePort: evidence.ServicePort{Address: vip}, Exists: true, Draining: 1,
				Destinations: []netip.AddrPort{netip.MustParseAddrPort("10.244.1.10:8081")}},
			{ServicePort: evidence.ServicePort{Address: netip.MustParseAddrPort("10.96.0.1:443")}, Exists: true},
		}
		if thirdNode(at) && change != nil {
			change(s, &s.VirtualServers[0])
		}
	}}
}

func TestIPVS_NamesOnlyWhatItsTableShows(t *testing.T) {
	type (
		snapshot = *evidence.Snapshot
		server   = *evidence.VirtualServer
	)
	refused := who(thirdNode).fails("server-vip", probe.CodeRefused, "connection refused")
	ofHost := who(func(at place) bool { return thirdNode(at) && hosts(at) }).fails("server-vip", probe.CodeTimeout, "")
	ofPod := who(func(at place) bool { return thirdNode(at) && pods(at) }).fails("server-vip", probe.CodeTimeout, "")
	another := ipvsWith(func(_ snapshot, v server) {
		v.Destinations = append(v.Destinations, netip.MustParseAddrPort("10.244.1.99:8081"))
	})
	manyEndpoints := slices.Clone(twoPods)
	for i := 2; i <= 8; i++ {
		manyEndpoints = append(manyEndpoints,
			serverAt(fmt.Sprint("server-endpoint-", i), fmt.Sprintf("10.244.1.%d:8081", i+10))...)
	}
	const noCause = "ClusterIP requests to server fail from node3"
	for _, c := range []scene{
		{name: "no virtual server", cause: causes.ServiceRulesMissing, says: "no virtual server for TCP 10.96.0.81",
			faults: []fault{refused, ipvsWith(func(_ snapshot, v server) { v.Exists, v.Destinations = false, nil })}},
		{name: "only weight 0", cause: causes.NoEndpoints, says: "weight 0",
			faults: []fault{refused, ipvsWith(func(_ snapshot, v server) { v.Destinations = nil })}},
		{name: "no address", cause: causes.ServiceRulesMissing, says: "10.96.0.81 is missing on node3",
			faults: []fault{ofPod, ipvsWith(func(s snapshot, _ server) { s.Link("kube-ipvs0").Addrs = nil })}},
		{name: "no conntrack", cause: causes.SysctlWrong, says: evidence.IPVSConntrack,
			faults: []fault{ofHost, ipvsWith(func(s snapshot, _ server) { s.Sysctls[evidence.IPVSConntrack] = 0 })}},
		{name: "a stale destination", cause: causes.EndpointGone, says: "leads to 10.244.1.99:8081",
			faults: []fault{who(thirdNode).loses("server-vip"), another}},
		{name: "no masquerading", says: "missing masquerading", faults: []fault{ofHost, ipvsWith(nil)}},
		{name: "a new destination while nothing fails", faults: []fault{another}},
		{name: "a filter beside a draining destination", says: noCause, faults: []fault{refused, ipvsWith(nil)}},
		{name: "more endpoints than agents probe", asked: manyEndpoints, says: noCause,
			faults: []fault{refused, another}},
		{name: "the table was not read", says: noCause,
			faults: []fault{refused, ipvsWith(func(s snapshot, _ server) { s.VirtualServers = nil })}},
		{name: "the link is left from a former mode", says: noCause,
			faults: []fault{refused, ipvsWith(func(s snapshot, v server) {
				s.VirtualServers = []evidence.VirtualServer{{ServicePort: v.ServicePort}}
			})}},
	} {
		c.run(t)
	}
}
