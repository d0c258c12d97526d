//go:build lab

package e2e

import (
	"slices"
	"sync"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/lab/damage"
	"netchecker/test/oracle"
	"netchecker/test/support/stall"
)

// busyCase is a fault beside drops of unrelated packets that point to another cause.
type busyCase struct {
	name  string
	plane string
	// noise is that of nodes 1 to 4, on top of application traffic. later replaces it 10 s before the damage.
	noise, later [4]lab.Noise
	// setUp, if set, is done before the programs start.
	setUp *damage.Damage
	// isCold puts the damage before the start of the programs. Otherwise earlier, if set, is repaired 12 s before it.
	isCold  bool
	earlier string
	damage  damage.Damage
	// kind and cause are what the finding must have; isProven demands that the cause is concluded.
	kind, cause string
	isProven    bool
}

var (
	scanner  = [4]lab.Noise{0: {Scans: 1}, 2: {Scans: 8}}
	policies = [4]lab.Noise{1: {Denied: 2}, 2: {Denied: 1}, 3: {Denied: 15}}
	martians = [4]lab.Noise{2: {Martians: 1}}
	bigScan  = [4]lab.Noise{2: {Scans: 100}}
	allNoise = [4]lab.Noise{
		{Scans: 1, BadChecksums: 1}, {Denied: 2, ClosedPorts: 5}, {Scans: 8, Denied: 1, Martians: 1, Marked: 2},
		{Denied: 15},
	}
)

// inFabric is a rule of the switch. node is behind the port that it names.
func inFabric(node int, rule string, causes ...string) damage.Damage {
	d := damage.Custom(node, "fabric", "nft 'table bridge damage { chain c { type filter hook forward priority 0; "+
		rule+"; }; }'")
	d.Damage = oracle.Damage{Nodes: d.Nodes, Hops: []string{oracle.Fabric}, Causes: causes}
	return d
}

// onNode is a command for a node, which makes it lose packets at some hops.
func onNode(node int, command, cause string, hops ...string) damage.Damage {
	d := damage.Custom(node, lab.NodeName(node), command)
	d.Damage = oracle.Damage{Nodes: d.Nodes, Hops: hops, Causes: []string{cause}}
	return d
}

func inInput(node int, match, cause string) damage.Damage {
	return onNode(node, "nft 'table inet damage { chain c { type filter hook input priority 0; "+match+" drop; }; }'",
		cause, oracle.Arrival)
}

func withNode4(d damage.Damage) damage.Damage {
	d.Victims = []string{"node4"}
	return d
}

func marksAre(action string) *damage.Damage {
	return new(damage.Custom(3, "fabric",
		"nft 'table bridge marks { chain c { type filter hook forward priority -1; ip ecn ect1 "+action+"; }; }'"))
}

func busyCases() []busyCase {
	const overlay, port = "overlay_broken", "vxlan_port_blocked"
	noTunnel := inFabric(3, "oifname p3 udp dport 8472 drop", port)
	lossy := func(node int) damage.Damage {
		p := "p" + lab.NodeName(node)[len("node"):]
		const tenth = " numgen random mod 100 < 10 drop"
		return inFabric(node, "oifname "+p+tenth+"; iifname "+p+tenth)
	}
	noIngress := onNode(3, "iptables -I FORWARD -d 10.244.3.2 -m conntrack --ctstate NEW -j DROP", "policy_or_filter",
		oracle.Delivery)
	noRoute := withNode4(onNode(3, "ip route del 10.244.4.0/24", "route_missing", oracle.Routing, oracle.Arrival))
	return []busyCase{
		{name: "the fabric drops the tunnel beside a scan", noise: scanner, isCold: true, damage: noTunnel,
			kind: overlay, cause: port, isProven: true},
		{name: "the fabric separates two nodes beside a scan", noise: scanner, isCold: true,
			damage: withNode4(inFabric(3, "iifname p3 oifname p4 drop; iifname p4 oifname p3 drop",
				"underlay_filtered")),
			kind: "pair_broken", cause: "underlay_filtered"},
		{name: "a lossy cable beside policy drops", noise: policies, isCold: true, damage: lossy(4),
			kind: "partial_loss"},
		{name: "ingress is denied beside martians", noise: martians, isCold: true, damage: noIngress,
			kind: "pod_ingress_blocked", cause: "policy_or_filter", isProven: true},
		{name: "a lossy cable after a scan begins", later: bigScan, damage: lossy(3), kind: "partial_loss"},
		{name: "the fabric drops the tunnel after a scan begins", later: bigScan, damage: noTunnel,
			kind: overlay, cause: port, isProven: true},
		{name: "the fabric drops the tunnel after a repaired filter", earlier: "iptables-flush", damage: noTunnel,
			kind: overlay, cause: port, isProven: true},

		{name: "the scanned node drops pings", noise: scanner,
			damage: inInput(3, "icmp type echo-request", "icmp_filtered"),
			kind:   "protocol_blocked", cause: "icmp_filtered", isProven: true},
		{name: "another node drops pings", noise: scanner,
			damage: inInput(4, "icmp type echo-request", "icmp_filtered"),
			kind:   "protocol_blocked", cause: "icmp_filtered", isProven: true},
		{name: "the noisiest node drops SYNs", noise: allNoise,
			damage: inInput(3, "tcp dport 8095 tcp flags & (syn | ack) == syn", "agent_port_blocked"),
			kind:   "port_blocked", cause: "agent_port_blocked", isProven: true},
		{name: "the fabric drops one direction beside a scan", noise: scanner,
			damage: withNode4(inFabric(3, "ip saddr 192.0.2.3 ip daddr 192.0.2.4 drop", "underlay_filtered")),
			kind:   "one_way", cause: "underlay_filtered", isProven: true},
		{name: "a node with IPVS drops the tunnel", noise: scanner, damage: inInput(3, "udp dport 8472", port),
			setUp: new(damage.Custom(3, "node3", "ip link add kube-ipvs0 type bridge")),
			kind:  overlay, cause: port, isProven: true},
		{name: "a route is deleted under a strict rp_filter", damage: noRoute, kind: "pair_broken",
			cause: "route_missing",
			setUp: new(damage.Custom(3, "node3",
				"for f in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 1 >$f; done")),
			isProven: true},
		{name: "a node drops all that it should forward, and much else", plane: "calico-bgp",
			noise:  [4]lab.Noise{2: {Requests: 200, Denied: 200}},
			damage: onNode(3, "iptables -I FORWARD -j DROP", "forward_dropped", oracle.IntoNode, oracle.Delivery),
			kind:   "forwarding_broken", cause: "forward_dropped", isProven: true},
		{name: "a node with many addresses loses its main rule",
			setUp: new(damage.Custom(3, "node3", "for i in $(seq 30); do ip addr add 198.18.0.$i/32 dev lo; done")),
			damage: onNode(3, "ip rule add pref 5 lookup 99; ip rule del pref 5; ip rule del pref 32766",
				"policy_rule_missing", oracle.IntoNode, oracle.Routing, oracle.OuterRoute, oracle.Arrival,
				oracle.Delivery),
			kind: "node_unreachable", cause: "policy_rule_missing", isProven: true},

		{name: "the fabric clears the mark and drops the tunnel", noise: scanner, setUp: marksAre("ip ecn set not-ect"),
			damage: noTunnel, kind: overlay, cause: port},
		{name: "the fabric drops the mark and a node the tunnel", noise: scanner, setUp: marksAre("drop"),
			damage: inInput(3, "udp dport 8472", port), kind: overlay, cause: port},
		{name: "the fabric drops IPv6 in one direction", plane: "flannel-hostgw+ipv6", noise: scanner,
			damage: withNode4(inFabric(3, "iifname p3 oifname p4 ip6 nexthdr != icmpv6 drop; "+
				"iifname p3 oifname p4 icmpv6 type { echo-request, echo-reply } drop", "underlay_filtered")),
			kind: "one_way", cause: "underlay_filtered", isProven: true},
	}
}

// TestBusyNodes checks that drops of unrelated packets neither prove a cause nor hide one.
func TestBusyNodes(t *testing.T) {
	t.Parallel()
	for _, c := range busyCases() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			stall.RetryOnce(t, c.try)
		})
	}
}

// TestBlockedOverlayOnAStarvedMachine_IsOneFinding runs alone: what it takes, other labs would lack.
func TestBlockedOverlayOnAStarvedMachine_IsOneFinding(t *testing.T) {
	c := busyCase{name: "starved", damage: inInput(3, "udp dport 8472", "vxlan_port_blocked")}
	j := c.start(t)
	var loops sync.WaitGroup
	loops.Go(func() { starve(t, j.c, 20*time.Second) })
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
		j.poll()
		if at := slices.IndexFunc(j.open, func(f oracle.Finding) bool { return f.Kind == "mtu_blackhole" }); at >= 0 {
			t.Errorf("beside the blocked overlay: %s", j.open[at].Summary)
			break
		}
	}
	loops.Wait()
	for _, failure := range failuresOf(j.conclude(c.name, []damage.Damage{c.damage})) {
		t.Error(failure)
	}
}

func (c *busyCase) try(t *testing.T) (failures []string) {
	j := c.start(t)
	for !slices.ContainsFunc(j.open, c.isRight) && time.Since(j.damaged) < patience {
		j.poll()
	}
	for end := time.Now().Add(undecided); time.Now().Before(end) && !c.isProven; { // for experiments to go wrong
		j.poll()
	}
	v := j.conclude(c.name, []damage.Damage{c.damage})
	if !slices.ContainsFunc(j.open, c.isRight) {
		return append(failuresOf(v), "no finding with the kind "+c.kind+" and the cause "+c.cause)
	}
	return failuresOf(v)
}

func (c *busyCase) isRight(f oracle.Finding) bool {
	isProven := slices.ContainsFunc(f.Claims, func(c oracle.Claim) bool { return c.Grade == "concluded" })
	return f.Kind == c.kind && f.Cause == c.cause && (isProven || !c.isProven)
}

// start returns the trial just after the damage.
func (c *busyCase) start(t *testing.T) (j *judged) {
	cfg := lab.Config{Nodes: 4}
	if err := cfg.SetPlane(c.plane); err != nil {
		t.Fatal(err)
	}
	l, logs := startLab(t, cfg)
	noise, err := l.StartNoise(1)
	if err != nil {
		t.Fatal(err)
	}
	setNoise(noise, c.noise)
	if c.setUp != nil {
		apply(t, l, []damage.Damage{*c.setUp})
	}
	list := []damage.Damage{c.damage}
	if c.isCold {
		truth := apply(t, l, list)
		j = newJudged(t, launch(t, l, logs, trial(l.Config())))
		j.broke(truth...)
		return j
	}
	running := startIn(t, l, logs, trial(l.Config()))
	if c.later != [4]lab.Noise{} {
		time.Sleep(baseline)
		setNoise(noise, c.later)
		time.Sleep(10 * time.Second)
	}
	if c.earlier == "" {
		j = newJudged(t, running)
	} else {
		j = afterRepair(t, running, damage.Forerunner{Fault: c.earlier, Nodes: []int{3}, Gap: 12 * time.Second})
	}
	j.broke(apply(t, l, list)...)
	return j
}

func setNoise(m *lab.Noisemaker, all [4]lab.Noise) {
	for i, noise := range all {
		noise.Requests = 100
		m.Set(i+1, noise)
	}
}
