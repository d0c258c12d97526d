package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// damage is something broken by chance, of which the diagnosis was never told.
type damage struct {
	nodes []int // those that are broken
	steps []step
}

// step is one command for the shell of a namespace, and what repairs it.
type step struct{ at, do, undo string }

// wrecker breaks a node, its pod or its cable: whatever is there may be missing, doubled, wrong or dropped.
type wrecker struct {
	*rand.Rand
	c          *cluster.Cluster
	node, peer int
	at         string // the namespace to break, that of the node or of its pod
	isIPv6     bool   // the family of the routes, rules and addresses to break
}

func pick[T any](w *wrecker, list ...T) T { return list[w.IntN(len(list))] }

// lines are those of a command that contain no word of without.
func (w *wrecker) lines(command string, without ...string) (out []string) {
	text, _ := w.c.Lab.Run(w.at, "sh", "-c", command)
	for line := range strings.Lines(text) {
		isOut := func(word string) bool { return strings.Contains(line, word) }
		if line = strings.TrimSpace(line); line != "" && !slices.ContainsFunc(without, isOut) {
			out = append(out, line)
		}
	}
	return out
}

// links are the interfaces of the place.
func (w *wrecker) links() []string {
	return w.lines(`ip -o link | sed 's/^[0-9]*: \([^:@]*\).*/\1/'`)
}

// ip is the command for the family to break.
func (w *wrecker) ip() string {
	if w.isIPv6 {
		return "ip -6 "
	}
	return "ip -4 "
}

// addr is the address of a node or pod in the family to break.
func (w *wrecker) addr(e lab.Endpoint) string {
	if w.isIPv6 && e.Addr6.IsValid() {
		return e.Addr6.String()
	}
	return e.Addr.String()
}

// draw chooses what to break: mostly one thing of one node, else two of them, the same on several nodes, as a bad
// rollout does it, or an address that moves to another node. It returns no steps when there is nothing of the kind
// chosen.
func (w *wrecker) draw() damage {
	w.isIPv6 = w.c.Lab.Node(w.node).Addr6.IsValid() && w.IntN(2) == 0
	d := damage{nodes: []int{w.node}}
	switch w.IntN(10) {
	case 0:
		d.steps = append(w.one(), w.one()...)
	case 1:
		return w.rollout()
	case 2:
		return w.move()
	default:
		d.steps = w.one()
	}
	return d
}

// one chooses one thing to break.
func (w *wrecker) one() []step {
	if w.at = lab.NodeName(w.node); w.IntN(4) == 0 {
		w.at = w.c.Lab.Pod(w.node).Namespace
	}
	return w.by(w.route, w.link, w.address, w.entry, w.sysctl, w.rule, w.filter, w.filter, w.port, w.shape,
		w.ingress, w.track, w.translate, w.ban, w.policy)
}

// by breaks something by one of the ways given.
func (w *wrecker) by(kinds ...func() (do, undo string)) []step {
	do, undo := pick(w, kinds...)()
	if do == "" {
		return nil
	}
	return []step{{w.at, do, undo}}
}

// rollout does the same to two or three nodes.
func (w *wrecker) rollout() (d damage) {
	w.at = lab.NodeName(w.node)
	one := w.by(w.sysctl, w.rule, w.filter, w.translate, w.track, w.ban, w.policy)
	if one == nil {
		return d
	}
	others := slices.DeleteFunc(w.Perm(w.c.Lab.Nodes()), func(i int) bool { return i+1 == w.node })
	d.nodes = append(d.nodes, w.node)
	for _, i := range others[:1+w.IntN(2)] {
		d.nodes = append(d.nodes, i+1)
	}
	for _, n := range d.nodes {
		d.steps = append(d.steps, step{lab.NodeName(n), one[0].do, one[0].undo})
	}
	return d
}

// move gives an address of the node to another one.
func (w *wrecker) move() damage {
	w.at = lab.NodeName(w.node)
	line := pick(w,
		w.lines(w.ip()+`-o addr show scope global | sed 's/^[0-9]*: \([^ ]*\) *inet6* \([^ ]*\).*/\2 dev \1/'`)...)
	add, del := "ip addr add "+line, "ip addr del "+line
	return damage{[]int{w.node, w.peer}, []step{{w.at, del, add}, {lab.NodeName(w.peer), add, del}}}
}

func (w *wrecker) route() (do, undo string) {
	all := w.lines(w.ip()+"route show table all", "broadcast", "multicast", "anycast", "127.", "fe80::/")
	if len(all) == 0 {
		return "", ""
	}
	line := pick(w, all...)
	route := w.ip() + "route "
	undo = route + "replace " + line
	words := strings.Fields(line)
	dst := words[0]
	if strings.HasPrefix(line, "local") {
		return route + "del " + line, undo
	}
	peer := w.addr(w.c.Lab.Node(w.peer))
	return pick(w,
		route+"del "+line,
		route+"del "+line,
		route+"replace blackhole "+dst,
		route+"replace "+line+" mtu 600",
		route+"replace "+line+" mtu lock 1300",
		route+"replace "+dst+" via "+peer+" onlink dev eth0",
		route+"replace "+dst+" dev "+pick(w, w.links()...),
	), route + "del " + dst + "; " + undo
}

func (w *wrecker) link() (do, undo string) {
	name := pick(w, w.links()...)
	mtu := w.lines("ip -o link show dev " + name + ` | sed 's/.* mtu \([0-9]*\) .*/\1/'`)[0]
	mac := w.lines("ip -o link show dev " + name + ` | sed 's/.*link\/[a-z]* \([^ ]*\).*/\1/'`)[0]
	set := "ip link set dev " + name
	switch w.IntN(5) {
	case 0:
		return set + " mtu " + pick(w, "576", "1280", "1400", "9000"), set + " mtu " + mtu
	case 1:
		return set + " address 02:00:00:12:34:56", set + " address " + mac
	case 2:
		return set + " arp off", set + " arp on"
	}
	return set + " down", set + " up"
}

func (w *wrecker) address() (do, undo string) {
	all := w.lines(w.ip() + `-o addr | sed 's/^[0-9]*: \([^ ]*\) *inet6* \([^ ]*\).*/\2 dev \1/'`)
	if w.IntN(2) == 0 && len(all) > 0 {
		line := pick(w, all...)
		return "ip addr del " + line, "ip addr add " + line
	}
	server, dns := w.c.Lab.VIPs()
	foreign := pick(w, w.addr(w.c.Lab.Node(w.peer)), w.addr(w.c.Lab.Pod(w.peer)), server, dns)
	line := foreign + " dev " + pick(w, w.links()...)
	return "ip addr add " + line, "ip addr del " + line
}

// tunnelEnds lists the forwarding entries with an address behind a tunnel.
const tunnelEnds = "bridge fdb show | grep ' dst '"

// entry is one of the neighbours, or of the far ends of a tunnel.
func (w *wrecker) entry() (do, undo string) {
	neighbors := w.lines(w.ip() + "neigh show nud permanent | sed 's/ PERMANENT//'")
	ends := w.lines(tunnelEnds)
	known := w.lines(w.ip() + "neigh show | grep lladdr | sed 's/ lladdr.*//'")
	switch k := w.IntN(3); {
	case k == 0 && len(neighbors) > 0:
		line := pick(w, neighbors...)
		return "ip neigh del " + line, "ip neigh replace " + line + " nud permanent"
	case k == 1 && len(ends) > 0:
		line := pick(w, ends...)
		return "bridge fdb del " + line, "bridge fdb replace " + line
	case len(known) > 0:
		line := pick(w, known...)
		was := "true"
		if at := slices.IndexFunc(neighbors, func(n string) bool { return strings.HasPrefix(n, line+" ") }); at >= 0 {
			was = "ip neigh replace " + neighbors[at] + " nud permanent"
		}
		return "ip neigh replace " + line + " lladdr 02:00:00:65:43:21 nud permanent",
			"ip neigh del " + line + "; " + was
	}
	return "", ""
}

func (w *wrecker) sysctl() (do, undo string) {
	link := pick(w, append(w.links(), "all")...)
	set := pick(w, "ip_forward=0", "conf/"+link+"/forwarding=0", "conf/"+link+"/rp_filter=1",
		"conf/"+link+"/arp_ignore=8",
		"conf/"+link+"/arp_filter=1", "conf/"+link+"/arp_announce=2", "icmp_echo_ignore_all=1", "ip_default_ttl=1",
		"ip_local_port_range=40000 40004", "tcp_max_syn_backlog=1", "conf/"+link+"/proxy_arp=1",
		"conf/"+link+"/route_localnet=1",
		"ping_group_range=1 0", "ip_local_reserved_ports=1024-65000", "conf/"+link+"/accept_local=1", "tcp_ecn=1",
		"conf/"+link+"/disable_policy=1", "conf/"+link+"/proxy_arp_pvlan=1", "ip_early_demux=0",
		"conf/"+link+"/bc_forwarding=1")
	family := "ipv4/"
	if w.isIPv6 {
		family = "ipv6/"
		set = pick(w, "conf/all/forwarding=0", "conf/"+link+"/disable_ipv6=1", "conf/"+link+"/hop_limit=1",
			"conf/"+link+"/mtu=1280",
			"conf/"+link+"/proxy_ndp=1", "conf/"+link+"/accept_dad=0", "icmp/echo_ignore_all=1",
			"conf/"+link+"/forwarding=0")
	}
	name, value, _ := strings.Cut(set, "=")
	file := "/proc/sys/net/" + family + name
	old, err := w.c.Lab.Run(w.at, "cat", file)
	if err != nil {
		return "", ""
	}
	return fmt.Sprintf("echo '%s' > %s", value, file), fmt.Sprintf("echo '%s' > %s", strings.TrimSpace(old), file)
}

func (w *wrecker) rule() (do, undo string) {
	rule := w.ip() + "rule "
	if w.IntN(3) == 0 {
		line := pick(w, w.lines(w.ip()+"rule")...)
		pref, rest, _ := strings.Cut(line, ":")
		return rule + "del pref " + pref, rule + "add pref " + pref + " " + strings.TrimSpace(rest)
	}
	l := w.c.Lab
	which := pick(w, "from ", "to ") + pick(w, w.addr(l.Node(w.peer)), w.addr(l.Pod(w.peer)), w.addr(l.Pod(w.node)),
		w.addr(l.Node(w.node)))
	switch w.IntN(4) {
	case 0:
		which = "iif " + pick(w, w.links()...)
	case 1:
		if !w.isIPv6 {
			which = pick(w, "from ", "to ") + pick(w, lab.PodNetwork, lab.NodeNetwork)
		}
	}
	which = fmt.Sprintf("pref %d %s ", pick(w, 1, 100, 32000), which)
	if w.IntN(3) == 0 { // a table that leads, but elsewhere, as that of a VPN or of a second interface
		table := w.ip() + "route replace default via " + w.addr(l.Node(w.peer)) + " dev eth0 onlink table 78; "
		return table + rule + "add " + which + "lookup 78",
			rule + "del " + which + "; " + w.ip() + "route flush table 78"
	}
	which += pick(w, "blackhole", "unreachable", "prohibit", "lookup 77")
	return rule + "add " + which, rule + "del " + which
}
