package lab

import "fmt"

// Tunnel describes what carries the pods' packets between nodes.
type Tunnel struct {
	// Device is "" for a data plane without a tunnel.
	Device string
	// Kind is the device's, as ip link prints it.
	Kind string
	// Port is the UDP port of the outer packets; 0 for IPIP.
	Port int
}

var tunnels = map[Plane]Tunnel{
	FlannelVXLAN:     {overlayName, "vxlan", VXLANPort},
	FlannelWireGuard: {wireGuardName, "wireguard", wireGuardPort},
	CalicoVXLAN:      {calicoTunnel.name, "vxlan", calicoTunnel.port},
	CalicoIPIP:       {ipipName, "ipip", 0},
	Cilium:           {"cilium_vxlan", "vxlan", VXLANPort},
	AntreaGeneve:     {"genev_sys_6081", "geneve", 6081},
}

// Tunnel returns that of the data plane.
func (l *Lab) Tunnel() Tunnel { return tunnels[l.cfg.Plane] }

// NFTMatch selects the outer packets in a rule of nft.
func (t Tunnel) NFTMatch() string {
	if t.Kind == "ipip" {
		return "ip protocol 4"
	}
	return fmt.Sprint("udp dport ", t.Port)
}

// IPTablesMatch selects the outer packets in a rule of iptables.
func (t Tunnel) IPTablesMatch() string {
	if t.Kind == "ipip" {
		return "-p 4"
	}
	return fmt.Sprint("-p udp --dport ", t.Port)
}

// tunnelFaults work with several kinds of tunnel.
var tunnelFaults = []Fault{
	{"tunnel-fabric-in", "node", "the switch drops the tunnel's packets towards the node", func(b *breaker, a []int) {
		b.fabricFilter(fmt.Sprintf("oifname %s %s drop", portName(a[0]), b.lab.Tunnel().NFTMatch()))
	}},
	{"tunnel-fabric-all", "", "the switch drops the tunnel's packets between all nodes", func(b *breaker, _ []int) {
		b.fabricFilter(b.lab.Tunnel().NFTMatch() + " drop")
	}},
	{"tunnel-firewall-in", "node", "the node's firewall drops the tunnel's packets", func(b *breaker, a []int) {
		b.rule(a[0], "INPUT "+b.lab.Tunnel().IPTablesMatch()+" -j DROP")
	}},
	{"tunnel-firewall-out", "node", "the node's firewall drops what its tunnel sends", func(b *breaker, a []int) {
		b.rule(a[0], "OUTPUT "+b.lab.Tunnel().IPTablesMatch()+" -j DROP")
	}},
	{"tunnel-postrouting", "node", "POSTROUTING drops what the node's pod sends into the tunnel",
		func(b *breaker, a []int) {
			b.rule(a[0], fmt.Sprintf("POSTROUTING -t mangle -s %v -o %s -j DROP",
				b.lab.Pod(a[0]).Addr, b.lab.Tunnel().Device))
		}},
	{"tunnel-address-taken", "node node", "the first node's tunnel has the address of the second's",
		func(b *breaker, a []int) {
			// A device that is without an address for a moment loses its routes.
			const move = "ip addr add %[3]v dev %[1]s; ip addr del %[2]v dev %[1]s"
			dev, own, taken := b.lab.Tunnel().Device, tunnelAddr(a[0]), tunnelAddr(a[1])
			b.node(a[0], fmt.Sprintf(move, dev, own, taken), fmt.Sprintf(move, dev, taken, own))
		}},
	{"ipip-mtu-high", "", "tunl0 keeps MTU 1480 although all uplinks have 1460", func(b *breaker, _ []int) {
		b.forgetMTUs()
		for i := 1; i <= b.lab.cfg.Nodes; i++ {
			b.node(i, "ip link set $NIC mtu 1460", fmt.Sprint("ip link set $NIC mtu ", NodeMTU))
		}
	}},
	{"idle-tunl0", "", "harmless: the module ipip is loaded, and stays so; every namespace gets a tunl0",
		func(b *breaker, _ []int) {
			b.step(func() error { return loadModules("ipip") }, nil)
			b.sh(b.lab.Pod(1).Namespace, "ip link show "+ipipName, "") // a sysctl can turn these devices off
		}},
}
