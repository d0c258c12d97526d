package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// updateScenes are nodes that an update has just changed, which is not what breaks them.
func updateScenes() []planeScenes {
	pod := place{sick, mesh.Pod}
	strict := atSick(func(n *node) {
		n.Sysctls["net.ipv4.conf.eth0.rp_filter"], n.Sysctls["net.ipv4.conf.all.rp_filter"] = 1, 1
		grow(n.Snapshot, evidence.IPReversePathFilter, 20)
		vanish(n.Snapshot, 20)
	})
	return []planeScenes{
		{plane{name: "flannel, a node was updated", reads: flannelVXLAN}, []planeFault{
			{name: "its filter is strict now and drops strays, and its switch drops all", path: nodeCutOff,
				noise:  strict,
				untrue: []string{"rp_filter"}},
			{name: "amazon-ec2-net-utils: it has a rule for its own address, and port 8472 is closed", path: overlayIn,
				change: atSick(ownTable), untrue: []string{"policy rule"}},
			{name: "its card has jumbo frames, and a VPN on the way carries less than ever",
				path:   outsideFaults["large packets"],
				change: atSick(func(n *node) { n.Link(uplink).MTU = 9001 }), untrue: []string{"1500 on other nodes"}},
			{name: "its card has a smaller MTU, and a VPN on the way carries less still",
				path:   outsideFaults["large packets"],
				change: atSick(func(n *node) { n.Link(uplink).MTU = 1440 }), untrue: []string{"Raise it"}},
			{name: "DNS queries race there, and its INPUT chain drops what its pods send to it", path: podToOwnNode,
				change: counting(evidence.ConntrackInsertFailed, 10), untrue: []string{"no free ports"}},
			{name: "it has another card, and others still know the former one", path: nodeIn,
				change: atSick(func(n *node) { n.Link(uplink).MAC = otherMAC }),
				untrue: []string{"Find the other owner"}},
		}},
		{plane{name: "nodes with a bond that takes the link address of the port in use",
			reads: flannelVXLAN.with(followMAC)}, []planeFault{
			{name: "bond-cni 14: one port fails, and others still know its link address", path: nodeIn,
				change: atSick(func(n *node) {
					n.Link("eno1").LowerUp = false
					n.Link("bond0").MAC, n.Link("bond0.100").MAC = otherMAC, otherMAC
				}), untrue: []string{"its firewall"}},
		}},
		{plane{name: "flannel, pods know the link address of their gateway", reads: learntGateway}, []planeFault{
			{name: "flannel 1381: the pods' bridge takes another one", path: func(from, to place) (effect, bool) {
				return dies(from == pod, to == pod), from == pod || to == pod
			}, change: atSick(func(n *node) { n.Link("cni0").MAC = macOf(0xc1, n.self) })},
		}},
	}
}

// otherMAC is the link address of another card of the sick node.
var otherMAC = macOf(0x72, sick)

// nodeIn loses what is sent to the sick node.
func nodeIn(from, to place) (effect, bool) {
	return dies(to.node == sick, from.node == sick), touches(from, to, sick)
}

// followMAC is a bond whose link address is that of the port in use (fail_over_mac).
func followMAC(n *node) {
	vlanOnBond(n)
	mac := n.Link("bond0.100").MAC
	n.Link("bond0").MAC, n.Link("eno1").MAC, n.Link("eno2").MAC = mac, mac, macOf(0x72, n.self)
}

// ownTable sends what has a node's own address by a table that knows its card alone.
func ownTable(n *node) {
	const table = 10001
	n.rule(evidence.Rule{Priority: table, From: netip.PrefixFrom(n.host(n.self), 32), Table: table})
	for _, r := range slices.Clone(n.Routes) {
		if r.Table == evidence.MainTable && r.Dev == uplink {
			r.Table = table
			n.Routes = append(n.Routes, r)
		}
	}
}

// learntGateway is flannel where pods have asked for the link address of their bridge.
var learntGateway dataPlane = func(w *world, at place) *evidence.Snapshot {
	n := &node{Snapshot: pluggedPods(flannelVXLAN)(w, at), w: w, self: at.node}
	if mac := macOf(0xc0, n.self); at.network == mesh.Pod {
		n.neighbor(gateway(n.self), mac, uplink)
	} else {
		n.Link("cni0").MAC = mac
	}
	return n.Snapshot
}
