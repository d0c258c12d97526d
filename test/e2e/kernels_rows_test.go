package e2e

import (
	"slices"
	"strings"

	"netchecker/test/oracle"
)

// The kernels of test/kernel.sh.
const (
	linux61  = "6.1"
	linux510 = "5.10"
)

// kernelRow is a trial on a distribution's kernel, with its right answer. A fault is injected at node3, or at node3 and
// node4.
type kernelRow struct {
	plane, fault string
	// passesOn are the kernels on which the row runs by default.
	passesOn []string
	// harmless are the faults that the row healthy injects, one after the other.
	harmless []string
	truth    oracle.Damage
	want     []requirement
}

// healthy stands for the fault of a row that must have no finding.
const healthy = "healthy"

func kernelRows() []kernelRow { return slices.Concat(healthyRows(), tunnelRows(), moduleRows()) }

func healthyRows() []kernelRow {
	both := []string{linux61, linux510}
	return []kernelRow{
		{plane: "flannel-vxlan+bond", fault: healthy, passesOn: []string{linux61},
			harmless: []string{"idle-tunl0", "bond-failover"}},
		{plane: "flannel-wireguard+standby", fault: healthy, passesOn: []string{linux61},
			harmless: []string{"bond-member-dead", "bond-failover"}},
		{plane: "calico-ipip+ipvs", fault: healthy, passesOn: both, harmless: []string{"ipvs-weight-0"}},
		{plane: "antrea-geneve", fault: healthy, passesOn: both},
	}
}

// truthOf takes lists with spaces between their elements.
func truthOf(nodes, hops, causes string) oracle.Damage {
	return oracle.Damage{Nodes: strings.Fields(nodes), Hops: strings.Fields(hops), Causes: strings.Fields(causes)}
}

const (
	allNodes       = "node1 node2 node3 node4"
	firewallCauses = "host_firewall_drops policy_or_filter filter_rule"
)

func tunnelRows() []kernelRow {
	firewall := truthOf("node3", "arrival", "vxlan_port_blocked "+firewallCauses)
	taken := truthOf("node3", "", "duplicate_pod_ip duplicate_pod_cidr")
	taken.Victims, taken.RemoteHops = []string{"node4"}, oracle.AllHops()
	mtu := truthOf(allNodes, "routing encapsulation outer_route arrival", "nic_mtu_low pod_mtu_high")
	mtu.DependsOnSize = true
	both := []string{linux61, linux510}
	return []kernelRow{
		{plane: "flannel-vxlan", fault: "tunnel-firewall-in", truth: firewall, passesOn: both,
			want: []requirement{only("node"), isNamed, concludesAt(oracle.Arrival), mentions(`8472`)}},
		{plane: "flannel-vxlan", fault: "tunnel-fabric-in", passesOn: both,
			truth: truthOf("node3", "fabric", "vxlan_port_blocked underlay_filtered"),
			want:  []requirement{only("node"), isNamed, concludesAt(oracle.Fabric)}},
		{plane: "flannel-vxlan", fault: "forward-drop-all", passesOn: both,
			truth: truthOf(allNodes, "routing delivery", "forward_dropped "+firewallCauses),
			want:  []requirement{hasCause("forward_dropped")}},
		{plane: "flannel-vxlan", fault: "tunnel-address-taken", truth: taken, passesOn: []string{linux61},
			want: []requirement{isNamed, mentions(`10\.244\.4\.0`)}},
		{plane: "calico-ipip", fault: "tunnel-fabric-all", passesOn: both,
			truth: truthOf(allNodes, "fabric", "vxlan_blocked underlay_filtered"),
			want:  []requirement{only("cluster"), concludesAt(oracle.Fabric), mentions(`IP protocol 4 \(IPIP\)`)}},
		{plane: "calico-ipip", fault: "tunnel-firewall-out", passesOn: both,
			truth: truthOf("node3", "routing encapsulation outer_route", "vxlan_port_blocked"),
			want:  []requirement{only("node"), isNamed, advises(`-inspect 'out ip/4 to `)}},
		{plane: "calico-ipip", fault: "tunnel-postrouting", passesOn: both,
			truth: truthOf("node3", "routing encapsulation", "forward_dropped "+firewallCauses),
			want:  []requirement{only("node"), isNamed, mentions(`routed and never leave`)}},
		{plane: "antrea-geneve", fault: "tunnel-firewall-in", truth: firewall, passesOn: []string{linux61},
			want: []requirement{only("node"), concludesAt(oracle.Arrival), mentions(`UDP port 6081 \(Geneve\)`)}},
		{plane: "flannel-wireguard", fault: "tunnel-firewall-in", truth: firewall, passesOn: []string{linux61},
			want: []requirement{only("node"), concludesAt(oracle.Arrival), mentions(`flannel-wg \(WireGuard\)`)}},
		{plane: "calico-ipip", fault: "tunnel-address-taken", truth: taken, passesOn: []string{linux61},
			want: []requirement{isNamed, mentions(`10\.244\.4\.0`)}},
		{plane: "calico-ipip", fault: "ipip-mtu-high", truth: mtu, passesOn: []string{linux61},
			want: []requirement{only("cluster"), hasCause("pod_mtu_high"), mentions(`1460`),
				neverReports("partial_loss")}},
	}
}

func moduleRows() []kernelRow {
	oldKey := truthOf("node3", "", "wireguard_handshake_fails")
	oldKey.RemoteHops = []string{oracle.Encapsulation, oracle.Arrival}
	memberMTU := truthOf("node3", "outer_route arrival", "nic_mtu_low")
	memberMTU.DependsOnSize = true
	flows := truthOf("node3", "source_pod into_node routing encapsulation arrival delivery", "")
	flows.Effects = []string{"neighbor_unresolved"}
	return []kernelRow{
		{plane: "calico-ipip+ipvs", fault: "ipvs-no-destination", passesOn: []string{linux61},
			truth: truthOf("node3", "into_node routing", "no_endpoints service_rules_stale"),
			want:  []requirement{only("node"), isNamed, mentions(`virtual server`)}},
		{plane: "calico-ipip+ipvs", fault: "ipvs-stale-destination", passesOn: []string{linux61},
			truth: truthOf("node3", "into_node routing", "endpoint_gone service_rules_stale"),
			want:  []requirement{only("node"), isNamed, mentions(`10\.244\.2\.54`)}},
		{plane: "calico-ipip+ipvs", fault: "ipvs-no-address", passesOn: []string{linux61},
			truth: truthOf("node3", "into_node routing", "service_rules_missing"),
			want:  []requirement{only("node"), isNamed}},
		{plane: "calico-ipip+ipvs", fault: "ipvs-no-conntrack", passesOn: []string{linux61},
			truth: truthOf("node3", "into_node routing", "sysctl_wrong"),
			want:  []requirement{only("node"), isNamed}},
		{plane: "flannel-vxlan+bond", fault: "bond-member-dead", passesOn: []string{linux61},
			truth: truthOf("node3", "outer_route fabric arrival", "bond_member_faulty"),
			want:  []requirement{only("node"), hasCause("bond_member_faulty"), mentions(`eno2`), mentions(`bond0`)}},
		{plane: "flannel-vxlan+bond", fault: "bond-member-one-way", passesOn: []string{linux61},
			truth: truthOf("node3", "outer_route fabric", "bond_member_faulty"),
			want:  []requirement{only("node"), isNamed, mentions(`eno2`), mentions(`bond0`)}},
		{plane: "flannel-vxlan+bond", fault: "bond-member-mtu", truth: memberMTU, passesOn: []string{linux61},
			want: []requirement{only("node"), isNamed, mentions(`eno2`)}},
		{plane: "flannel-wireguard", fault: "wg-no-allowed-ips", passesOn: []string{linux61},
			truth: truthOf("node3", "encapsulation arrival", "overlay_peers_missing"),
			want:  []requirement{fails("host-to-pod", "node3", "node4"), isNamed, mentions(`WireGuard`)}},
		{plane: "flannel-wireguard", fault: "wg-old-key", truth: oldKey, passesOn: []string{linux61},
			want: []requirement{only("node"), hasCause("wireguard_handshake_fails"), mentions(`\bkeys?\b`)}},
		{plane: "antrea-geneve", fault: "ovs-flows-lost", truth: flows, passesOn: []string{linux61},
			want: []requirement{only("node"), checks(`dump-flows`), mentions(`CNI agent`),
				neverReports("tunnel antrea-gw0")}},
	}
}

// lacks returns the requirements that do not hold at present.
func (r *kernelRow) lacks(j *observed) (missing []string) {
	want := append([]requirement{isLocated}, r.want...)
	if r.fault == healthy {
		want = []requirement{isSilent}
	}
	for _, requirement := range want {
		if text := requirement(j); text != "" {
			missing = append(missing, text)
		}
	}
	return missing
}
