package lab

import (
	"errors"
	"fmt"
	"strings"
)

// spines is how many routers join the racks of a lab with Config.Routers.
const spines = 2

// routerSysctls make a router that hashes flows by their ports, as switches do. The leaves answer for the nodes of
// other racks, so that all nodes seem to be in one network.
var routerSysctls = map[string]string{
	"ipv4/ip_forward":                 "1",
	"ipv4/fib_multipath_hash_policy":  "1",
	"ipv4/conf/all/rp_filter":         "0",
	"ipv4/conf/default/rp_filter":     "0",
	"ipv4/conf/all/send_redirects":    "0",
	"ipv4/conf/default/accept_local":  "0",
	"bridge/bridge-nf-call-iptables":  "0",
	"bridge/bridge-nf-call-ip6tables": "0",
}

func leafName(rack int) string   { return fmt.Sprintf("leaf%d", rack) }
func spineName(spine int) string { return fmt.Sprintf("spine%d", spine) }

// LeafAddr is the only address of a rack's router: its links have none of their own.
func LeafAddr(rack int) string { return fmt.Sprintf("10.0.7.%d", rack) }

// SpineAddr is the only address of a router between the racks.
func SpineAddr(spine int) string { return fmt.Sprintf("10.0.9.%d", spine) }

// buildRouters joins the racks by a leaf router each, and two spines between them. A flow between two racks takes
// one of the spines, by a hash over its addresses and ports.
func (l *Lab) buildRouters(fabric *space) error {
	var errs []error
	router := func(name, addr string) *space {
		s, err := l.addSpace(name)
		if err != nil {
			errs = append(errs, err)
			return nil
		}
		errs = append(errs, s.sysctls(commonSysctls, routerSysctls), s.addAddrs("lo", addr+"/32"))
		return s
	}
	for i := 1; i <= spines; i++ {
		router(spineName(i), SpineAddr(i))
	}
	for z := 1; z <= l.cfg.Zones && errors.Join(errs...) == nil; z++ {
		leaf := router(leafName(z), LeafAddr(z))
		if leaf == nil {
			break
		}
		errs = append(errs,
			veth{a: fabric, aName: leafName(z), b: leaf, bName: "rack", mtu: NodeMTU}.add(),
			fabric.enslave(leafName(z), rackName(z)),
			leaf.sysctls(map[string]string{"ipv4/conf/rack/proxy_arp": "1", "ipv4/neigh/rack/proxy_delay": "0"}))
		for i := 1; i <= spines; i++ {
			spine, err := l.space(spineName(i))
			if err == nil {
				err = veth{a: leaf, aName: spineName(i), b: spine, bName: leafName(z), mtu: NodeMTU}.add()
			}
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return l.addRouterRoutes()
}

// addRouterRoutes tells every router where each node is.
func (l *Lab) addRouterRoutes() error {
	var ways strings.Builder
	for i := 1; i <= spines; i++ {
		ways.WriteString(fmt.Sprintf(" nexthop via %s dev %s onlink", SpineAddr(i), spineName(i)))
	}
	racks := map[string]int{Gateway: 1}
	for i := 1; i <= l.cfg.Nodes; i++ {
		racks[nodeAddr(i).String()] = zone(i, l.cfg.Nodes, l.cfg.Zones)
	}
	leaves := make([][]string, l.cfg.Zones+1)
	var spine []string
	for addr, home := range racks {
		for z := 1; z <= l.cfg.Zones; z++ {
			if z == home {
				leaves[z] = append(leaves[z], "ip route add "+addr+"/32 dev rack")
				continue
			}
			leaves[z] = append(leaves[z], "ip route add "+addr+"/32"+ways.String())
		}
		spine = append(spine,
			fmt.Sprintf("ip route add %s/32 via %s dev %s onlink", addr, LeafAddr(home), leafName(home)))
	}
	var errs []error
	for i := 1; i <= spines; i++ {
		errs = append(errs, l.shell(spineName(i), strings.Join(spine, "\n")))
	}
	for z := 1; z <= l.cfg.Zones; z++ {
		errs = append(errs, l.shell(leafName(z), strings.Join(leaves[z], "\n")))
	}
	return errors.Join(errs...)
}

// routerFaults are those of a lab with Config.Routers. The first number names the leaf, the second the spine.
var routerFaults = []Fault{
	{"uplink-dead", "leaf spine", "what a leaf sends to a spine is lost, and nothing notices",
		func(b *breaker, a []int) {
			b.ingress(spineName(a[1]), leafName(a[0]), "drop")
		}},
	{"downlink-dead", "leaf spine", "what a spine sends to a leaf is lost, and nothing notices",
		func(b *breaker, a []int) {
			b.ingress(leafName(a[0]), spineName(a[1]), "drop")
		}},
	{"spine-drops-flows", "spine", "a spine drops one in 16 flows, always the same ones",
		func(b *breaker, a []int) {
			b.nft(spineName(a[0]), `table ip faulty {
 chain forward {
  type filter hook forward priority 0; policy accept;
  meta l4proto { tcp, udp } jhash ip saddr . ip daddr . th sport . th dport mod 16 seed 0x1ab == 0 drop
 }
}
`, "ip faulty")
		}},
	{"uplink-loss", "leaf spine", "5 % of what a leaf sends to a spine is lost", func(b *breaker, a []int) {
		b.ingress(spineName(a[1]), leafName(a[0]), "numgen random mod 100 < 5 drop")
	}},
	{"uplink-mtu-low", "leaf spine", "a spine's port takes no packets above 1400 bytes, and says nothing",
		func(b *breaker, a []int) {
			b.ingress(spineName(a[1]), leafName(a[0]), "ip length > 1400 drop")
		}},
	{"downlink-mtu-told", "leaf spine", "a spine's link to a leaf has an MTU of 1400, and the spine says so",
		func(b *breaker, a []int) {
			link := leafName(a[0])
			change := func(mtu string) string {
				return fmt.Sprintf("ip route show dev %s | sed 's/ mtu .*//' | while read route; do "+
					"ip route change $route dev %s onlink %s; done", link, link, mtu)
			}
			b.sh(spineName(a[1]), change("mtu lock 1400"), change(""))
		}},
	{"routers-silent", "", "no router says where packets end: ICMP is filtered", func(b *breaker, _ []int) {
		for i := 1; i <= spines; i++ {
			b.silence(spineName(i))
		}
		for z := 1; z <= b.lab.cfg.Zones; z++ {
			b.silence(leafName(z))
		}
	}},
}

// ingress treats IPv4 packets that come in by a link of a router.
func (b *breaker) ingress(router, link, rule string) {
	b.nft(router, fmt.Sprintf(`table netdev faulty {
 chain in {
  type filter hook ingress device "%s" priority 0; policy accept;
  meta protocol ip %s
 }
}
`, link, rule), "netdev faulty")
}

// silence keeps a router from telling senders that their packets expired.
func (b *breaker) silence(router string) {
	b.nft(router, `table ip quiet {
 chain out {
  type filter hook output priority 0; policy accept;
  icmp type time-exceeded drop
 }
}
`, "ip quiet")
}
