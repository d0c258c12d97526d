package lab

import (
	"errors"
	"fmt"
	"strings"
)

// Bond is how each node uses two cables to its switch. The node's address is then on a VLAN of the bond.
type Bond string

// The bonds, by their names in Config.SetPlane.
const (
	// BalanceXOR spreads flows over both members, as does the switch.
	BalanceXOR Bond = "bond"
	// ActiveBackup uses the first member while it has carrier. The switch has two ordinary ports.
	ActiveBackup Bond = "standby"
)

// BondMembers is the number of members. They are eno1 and eno2 on the node.
const BondMembers = 2

// NIC returns the device that has a node's address.
func (l *Lab) NIC() string {
	if l.cfg.Bond != "" {
		return "bond0.100"
	}
	return "eth0"
}

// MemberPort returns the switch's end of a member of node i's bond, counted from 1.
func MemberPort(i, member int) string { return fmt.Sprintf("p%dm%d", i, member) }

// plugBond joins node i to the fabric. The VLAN device at the switch takes the place of the node's port, so that
// filters there see untagged frames.
func (l *Lab) plugBond(fabric, node *space, i int) error {
	var members, ports []string
	for m := 1; m <= BondMembers; m++ {
		cable := veth{a: fabric, aName: MemberPort(i, m), b: node, bName: fmt.Sprint("eno", m), mtu: NodeMTU}
		if m == 1 { // the bond takes this address
			cable.bMAC = nodeMAC(i)
		}
		if err := cable.add(); err != nil {
			return err
		}
		members, ports = append(members, cable.bName), append(ports, cable.aName)
	}
	const balanced = "bond miimon 100 mode balance-xor xmit_hash_policy layer3+4"
	onNode, onSwitch := balanced, balanced
	if l.cfg.Bond == ActiveBackup {
		onNode, onSwitch = "bond miimon 100 mode active-backup primary eno1", "bridge mcast_snooping 0"
	}
	return errors.Join(
		l.addTrunk(fabric, fmt.Sprint("trunk", i), onSwitch, ports, portName(i)),
		l.addTrunk(node, "bond0", onNode, members, l.NIC()))
}

// addTrunk makes a device of some members, and a VLAN on it.
func (l *Lab) addTrunk(s *space, name, kind string, members []string, vlan string) error {
	var script strings.Builder
	fmt.Fprintf(&script, "link add name %s type %s\n", name, kind)
	for _, member := range members {
		fmt.Fprintf(&script, "link set %[1]s down\nlink set %[1]s master %[2]s\nlink set %[1]s up\n", member, name)
	}
	fmt.Fprintf(&script, "link set %[1]s up\nlink add link %[1]s name %[2]s type vlan id 100\n", name, vlan)
	if _, err := l.runInput(s.name, script.String(), "ip", "-batch", "-"); err != nil {
		return err
	}
	return s.plug(vlan)
}

// DropFrames returns a command that makes a device drop all frames at some of the hooks ingress and egress. The device
// keeps its carrier.
func DropFrames(dev string, hooks ...string) string {
	commands := []string{"tc qdisc add dev " + dev + " clsact"}
	for _, hook := range hooks { // the program is "return TC_ACT_SHOT"
		commands = append(commands, fmt.Sprintf("tc filter add dev %s %s bpf da bytecode '1,6 0 0 2'", dev, hook))
	}
	return strings.Join(commands, "; ")
}

var bondFaults = []Fault{
	{"bond-member-dead", "node", "eno2 has carrier and passes nothing; harmless while it is the standby member",
		func(b *breaker, a []int) {
			port := MemberPort(a[0], 2)
			b.sh("fabric", DropFrames(port, "ingress", "egress"), "tc qdisc del dev "+port+" clsact")
		}},
	{"bond-member-one-way", "node", "the switch drops what eno2 sends", func(b *breaker, a []int) {
		port := MemberPort(a[0], 2)
		b.sh("fabric", DropFrames(port, "ingress"), "tc qdisc del dev "+port+" clsact")
	}},
	{"bond-member-mtu", "node", "eno2 has a lower MTU than its bond", func(b *breaker, a []int) {
		b.node(a[0], "ip link set eno2 mtu 1400", fmt.Sprint("ip link set eno2 mtu ", NodeMTU))
	}},
	{"bond-failover", "node", "harmless: eno1 loses its carrier, and eno2 takes over", func(b *breaker, a []int) {
		port := MemberPort(a[0], 1)
		b.sh("fabric", "ip link set "+port+" down", "ip link set "+port+" up")
	}},
}
