package diagnose

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

func ovsScenes() []planeScenes {
	podCut := planeFault{name: "the node's flows are gone", path: podDetached,
		untrue: []string{"FORWARD", "ovn-k8s-mp0 does not", "Delete the pod", "overlaps"}}
	geneve := planeFault{name: "port 6081 is blocked at the node", path: overlayIn,
		untrue: []string{"overlaps", "FORWARD", "Wrong route", "8472"}}
	policy := planeFault{name: "a policy denies ingress of the node's pods", path: podIngress,
		untrue: []string{"overlaps", "Wrong route", "tunnel", "iptables"}}
	faults := []planeFault{podCut, geneve, policy}
	return []planeScenes{
		{plane{name: "OVN-Kubernetes", reads: ovnKubernetes}, faults},
		{plane{name: "Kube-OVN", reads: kubeOVN}, faults},
	}
}

func ebpfScenes() []planeScenes {
	return []planeScenes{
		{plane{name: "Cilium with netkit and native routing", reads: ciliumNetkit}, []planeFault{
			{name: "the network drops pods' addresses", path: podsOut, untrue: []string{"FORWARD", "tunnel", "veth"}},
			{name: "the node's eBPF programs are gone", path: podDetached,
				untrue: []string{"no route to its own pod", "veth"}},
			{name: "peers lack the node's route", path: podsIn, change: atPeers(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == podNet(sick) })
			}), untrue: []string{"FORWARD", "BGP", "tunnel"}},
		}},
		{plane{name: "Cilium with Geneve", reads: ciliumGeneve}, []planeFault{
			{name: "port 6081 is blocked at the node", path: overlayIn,
				untrue: []string{"8472", "vxlan", "bridge fdb"}},
			{name: "its agent has left the node, whose programs are gone", path: podDetached,
				change: atSick(func(n *node) {
					n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool {
						return l.Port == 9879
					})
				}), untrue: []string{"8472", "kube-proxy", "no route to its own pod"}},
		}},
		{plane{name: "Cilium on AWS", reads: ciliumENI, setup: awsPods}, []planeFault{
			{name: "a security group drops what the node's pods send", path: podsOut,
				untrue: []string{"tunnel", "Wrong route", "policy rule is missing"}},
			{name: "the node's interface was detached", path: podsBoth, change: atSick(func(n *node) {
				dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dev == "ens6" })
				n.Links = slices.DeleteFunc(n.Links, func(l evidence.Link) bool { return l.Name == "ens6" })
			}), untrue: []string{"tunnel", "BGP"}},
			{name: "the rules of the node's pods are gone", path: podsOut, change: atSick(func(n *node) {
				n.Rules = slices.DeleteFunc(n.Rules, func(r evidence.Rule) bool { return r.Priority == 111 })
			}), untrue: []string{"tunnel", "BGP"}},
		}},
		{plane{name: "Calico with eBPF", reads: calicoEBPF}, []planeFault{
			{name: "port 4789 is blocked at the node", path: overlayIn, untrue: []string{"FORWARD", "bpfin"}},
			{name: "the node's eBPF programs drop pods' packets", path: podsBoth, untrue: []string{"FORWARD", "bpfin"}},
		}},
	}
}

func cloudScenes() []planeScenes {
	return []planeScenes{
		{plane{name: "GKE", reads: gke}, []planeFault{
			{name: "the cloud's route to the node's pods is gone", path: podsIn,
				untrue: []string{"FORWARD", "is missing", "no route to", "tunnel", "has no route"}},
			{name: "a firewall of the VPC denies what is for the node's pods", path: podIngress,
				untrue: []string{"tunnel", "Wrong route"}},
			{name: "the node's FORWARD chain drops", path: podsBoth, untrue: []string{"tunnel", "default route"}},
		}},
		{plane{name: "GKE with Dataplane V2", reads: gkeWithCilium}, []planeFault{
			{name: "cilium-agent has died", path: podDetached, change: atSick(func(n *node) {
				n.Listeners = slices.DeleteFunc(n.Listeners, func(l evidence.Listener) bool { return l.Port == 9879 })
			}), untrue: []string{"left behind"}},
		}},
		{plane{name: "Azure CNI", reads: azure}, []planeFault{
			{name: "the node's secondary addresses are gone from the cloud", path: podsIn,
				untrue: []string{"FORWARD", "has no route", "tunnel"}},
			{name: "a network security group drops what the node's pods send", path: podsOut,
				untrue: []string{"FORWARD", "has no route", "tunnel"}},
			{name: "the pod's link is down", path: podDetached, change: atSick(func(n *node) {
				l := n.Link(n.RouteTo(n.pod(n.self), evidence.MainTable).Dev)
				l.Up, l.LowerUp = false, false
			}), untrue: []string{"bridge", "tunnel"}},
		}},
	}
}

func encryptedScenes() []planeScenes {
	faults := []planeFault{
		{name: "WireGuard's port is blocked at the node", path: overlayIn,
			untrue: []string{"FORWARD", "8472", "vxlan", "has no route", "Wrong route", "BGP"}},
		{name: "the peers have an old key of the node", path: overlayBoth,
			untrue: []string{"FORWARD", "8472", "vxlan", "has no route", "Wrong route", "BGP"},
			says:   []string{"keys, peers or port", "wg show"}},
	}
	inUserSpace := flannelWireGuard.with(func(n *node) { n.Link("flannel-wg").Kind = "tun" })
	return []planeScenes{
		{plane{name: "flannel with WireGuard", reads: flannelWireGuard}, faults},
		{plane{name: "flannel with wireguard-go", reads: inUserSpace}, faults},
		{plane{name: "Calico with WireGuard", reads: calicoWireGuard}, faults},
		{plane{name: "Cilium with WireGuard", reads: ciliumWireGuard}, []planeFault{
			{name: "port 51871 is blocked at the node", path: overlayIn,
				untrue: []string{"FORWARD", "port 8472", "has no route", "Wrong route"}},
		}},
	}
}

// subnetAddr puts two nodes each into three subnets.
func subnetAddr(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{172, 20, byte(i / 2), byte(10 + i)})
}

func subnetHosts(w *world) {
	w.address = func(at place) netip.Addr {
		if at.network == mesh.Host {
			return subnetAddr(at.node)
		}
		return podAddr(at.node)
	}
}

// astray loses all that the sick node and its pods send to some nodes.
func astray(nodes ...int) func(from, to place) (effect, bool) {
	return func(from, to place) (effect, bool) {
		isHit := from.node == sick && slices.Contains(nodes, to.node) ||
			to.node == sick && slices.Contains(nodes, from.node)
		return dies(from.node == sick, to.node == sick), isHit
	}
}

// inSubnet makes a node's uplink one of a subnet with a router, which alone leads to nodes elsewhere.
func inSubnet(n *node) {
	own := netip.PrefixFrom(n.host(n.self), 24)
	via := own.Masked().Addr().Next()
	n.Link(uplink).Addrs[0] = own
	dropRoutes(n.Snapshot, func(r evidence.Route) bool { return r.Dst == nodeNet() })
	n.route(own.Masked(), netip.Addr{}, uplink).Proto = byKernel
	n.redirect(defaultIPv4, via, uplink)
	dropNeighbors(n.Snapshot, func(nb evidence.Neighbor) bool { return nb.Dev == uplink && !own.Contains(nb.IP) })
	n.neighbor(via, routerMAC, uplink)
}

// crossSubnet is Calico's mode that tunnels only between subnets.
func crossSubnet(n *node) {
	inSubnet(n)
	n.peers(func(m int) {
		if m/2 == n.self/2 {
			n.redirect(block(m), n.host(m), uplink)
		}
	})
}

func ipv6Only(w *world) { w.address = ipv6Addr }

// vlanOnBond gives a node its address on a VLAN of two bonded ports.
func vlanOnBond(n *node) {
	n.rename(uplink, "bond0.100")
	l := n.Link("bond0.100")
	l.Kind, l.Lower = "vlan", "bond0"
	n.link("bond0", "bond", 1500)
	n.link("eno1", "", 1500).Master = "bond0"
	n.link("eno2", "", 1500).Master = "bond0"
}

// underlayScenes are nodes whose own network is not one interface in one subnet.
func underlayScenes() []planeScenes {
	portDown := atSick(func(n *node) { n.Link("eno2").LowerUp = false })
	ipvs := hostGW.with(func(n *node) {
		n.link("kube-ipvs0", "dummy", 1500, netip.MustParsePrefix("10.96.0.10/32"),
			netip.MustParsePrefix("10.96.0.81/32")).Up = false
	})
	crossing := calicoIPIP.with(crossSubnet)
	subnets := []string{"Wrong route", "FORWARD", "has no route", "no route to", "overlaps"}
	return []planeScenes{
		{plane{name: "nodes with a VLAN on a bond", reads: flannelVXLAN.with(vlanOnBond)}, []planeFault{
			{name: "the VLAN is missing on the node's switch port", path: nodeCutOff, change: portDown,
				untrue: []string{"eno2", "docker"}},
			{name: "port 8472 is blocked at the node", path: overlayIn, change: portDown, untrue: []string{"eno2"}},
		}},
		{plane{name: "flannel in three subnets", reads: flannelVXLAN.with(inSubnet), setup: subnetHosts}, []planeFault{
			{name: "a router drops VXLAN to the node", path: overlayIn, untrue: subnets},
			{name: "the node's switch port is off", path: nodeCutOff, untrue: subnets},
			{name: "docker-compose takes the network of some nodes", path: astray(0, 1), change: atSick(func(n *node) {
				own := netip.PrefixFrom(subnetAddr(0), 24).Masked()
				n.link("br-0c1d", "bridge", 1500, netip.PrefixFrom(own.Addr().Next(), own.Bits()))
				n.route(own, netip.Addr{}, "br-0c1d")
			}), untrue: []string{"lost in one direction", "ACL"}},
			{name: "a second card takes the default route", path: astray(0, 1, 4, 5), change: atSick(func(n *node) {
				n.secondLink("eth1", "")
				n.redirect(defaultIPv4, netip.MustParseAddr("10.0.1.254"), "eth1")
			}), untrue: []string{"ACL between the nodes", "has no route"}},
		}},
		{plane{name: "host-gw in two subnets", nodes: 4, reads: hostGW.with(inSubnet).with(func(n *node) {
			dropRoutes(n.Snapshot, func(r evidence.Route) bool {
				return r.Via.IsValid() && r.Via.As4()[2] != byte(n.self/2)
			})
		}), setup: subnetHosts}, []planeFault{
			{name: "the routers between them forget the pods", path: func(from, to place) (effect, bool) {
				return dies(true, true), from.node/2 != to.node/2 && kindIs(from, to, pp, hp)
			}, untrue: []string{"a filter for forwarded packets", "withdr"}},
		}},
		{plane{name: "Calico between subnets only", reads: crossing, setup: subnetHosts}, []planeFault{
			{name: "a router drops protocol 4 to the node", path: func(from, to place) (effect, bool) {
				e, fails := overlayIn(from, to)
				return e, fails && from.node/2 != to.node/2
			}, untrue: subnets},
			{name: "the subnet's router drops everything of the node", path: func(from, to place) (effect, bool) {
				e, fails := nodeCutOff(from, to)
				return e, fails && from.node/2 != to.node/2
			}, untrue: append([]string{"and other nodes are lost"}, subnets...)},
		}},
		{plane{name: "a cluster without IPv4", reads: ipv6HostGW, setup: ipv6Only}, []planeFault{
			{name: "ip6tables drops what the node forwards", path: podsBoth},
			{name: "the pod's link was moved to another namespace", path: podDetached,
				untrue: []string{"has lost its address"}},
			{name: "the node's default route is gone with its router advertisements", path: nodeCutOff,
				change: atSick(func(n *node) { n.Routes = nil }), untrue: []string{"DHCP", "0.0.0.0"}},
		}},
		{plane{name: "kube-proxy with IPVS", reads: ipvs, setup: func(w *world) { w.services = true }}, []planeFault{
			{name: "the node's virtual servers are gone", service: func(at place, s *probe.Service) {
				if at.node == sick && (s.Address == "10.96.0.10:53" || s.Name == "server-vip") {
					fails(s, probe.CodeTimeout, "no answer in time")
				}
			}, says: []string{"ipvsadm"}, untrue: []string{"DNS cache", "kube-ipvs0", "KUBE-SERVICES", "-t nat"}},
			{name: "the FORWARD chain drops", path: podsBoth, untrue: []string{"kube-ipvs0", "tunnel"}},
		}},
	}
}
