package causes

// Cause says why something is broken. The names are part of the API: append only. Each is drawn from evidence or from
// a pattern that has no other explanation.
//
// make docs turns the comments of the constants into docs/reference/causes.md, with a section for each group.
type Cause string

// CauseUnknown is the cause of a finding whose evidence is inconclusive.
const CauseUnknown Cause = ""

// Addresses.
const (
	// DuplicatePodCIDR means that two nodes own the same pod CIDR, and peers route to the one that registered last.
	// Without a CNI, all nodes do.
	// Remedy: Compare `Node.spec.podCIDR` with the CNI's leases. Give one node another range, delete its bridge and
	// re-create its pods. If all nodes are affected, install or restart the CNI.
	DuplicatePodCIDR Cause = "duplicate_pod_cidr"
	// DuplicatePodIP means that two pods or the tunnels of two nodes have the same address, or that another machine
	// answers at a pod's address.
	// Remedy: Find the address in `kubectl get pods -A -o wide`, correct the ranges and delete both pods. For a
	// tunnel, remove the address where the CNI has not assigned it.
	DuplicatePodIP Cause = "duplicate_pod_ip"
	// PodCIDROverlapsLAN means that a route of the physical network takes precedence over the route to a node's pods,
	// or the pod CIDR covers the nodes' own addresses.
	// Remedy: Run `ip route get POD-ADDRESS` on a peer. Remove the route (DHCP option 121, NetworkManager) or renumber.
	PodCIDROverlapsLAN Cause = "pod_cidr_overlaps_lan"
	// BridgeOverlapsNodeNetwork means that the subnet of a bridge such as docker0 covers the nodes' addresses.
	// Remedy: Check `ip addr show docker0`. Set Docker's `bip` and `default-address-pools`, then delete the bridge.
	BridgeOverlapsNodeNetwork Cause = "bridge_overlaps_node_network"
	// DuplicateNodeIP means that another machine has the node's address or answers ARP for it, IPv6 duplicate address
	// detection failed (`dadfailed`), or several nodes are registered with one address.
	// Remedy: Find the machine with `arping -D -I DEV ADDRESS`, `ip -6 addr` or the switch's MAC table. Remove it and
	// run `ip neigh flush dev DEV` on the peers. For registrations, check `kubectl get nodes -o wide` and the kubelets'
	// `--node-ip`.
	DuplicateNodeIP Cause = "duplicate_node_ip"
	// PodNetworkWrong means that a node's pods have addresses outside the range that its tunnel serves, because they
	// were started with another CNI configuration.
	// Remedy: Check `ls /etc/cni/net.d`. Remove the stray file and its bridge, then delete the pods.
	PodNetworkWrong Cause = "pod_network_wrong"
	// DuplicateMAC means that two nodes share a NIC or VTEP MAC address, as cloned machines do.
	// Remedy: Compare `ip link` and `/etc/machine-id`. Give each clone a new machine ID and re-create the tunnel
	// device.
	DuplicateMAC Cause = "duplicate_mac"
	// NodeAddressMoved means that the node no longer has the address that its peers use: it was removed, DHCP assigned
	// another, or it was a floating address.
	// Remedy: Check `ip addr`. Use a static lease or the kubelet's `--node-ip`, then restart the node's agents.
	NodeAddressMoved Cause = "node_address_moved"
	// AddressTranslated means that a NAT rule redirects probes to another agent, or did when their flow began, while
	// TCP or the probes of pods reach the right one. Or NAT has begun to give probes a source address that their node
	// does not have.
	// Remedy: Check `conntrack -L`, `iptables -t nat -S` and `nft list ruleset`. Remove the rule, then its entries with
	// `conntrack -D`.
	AddressTranslated Cause = "address_translated"
	// IPv6Off means that IPv6 is disabled on the node's interface or pod bridge, by a sysctl or by an MTU below 1280.
	// Remedy: Check `sysctl net.ipv6.conf.DEV.disable_ipv6` and `ip link show DEV`. Add the addresses again afterwards.
	IPv6Off Cause = "ipv6_off"
	// PodAddressMissing means that the interface of the agent's pod has lost its address in one address family.
	// Remedy: Check `ip addr` in the pod, then delete the pod.
	PodAddressMissing Cause = "pod_address_missing"
	// PodAddressesExhausted means that the CNI has no address left for a node's new pods, as its kubelet reports.
	// Remedy: Compare the allocated addresses (host-local: `/var/lib/cni/networks`) with the node's pods, and release
	// leaked ones. Otherwise enlarge the range or subnet, or lower the kubelet's `maxPods`.
	PodAddressesExhausted Cause = "pod_addresses_exhausted"
	// CNIPluginFails means that the CNI plugin fails for a node's new pods, as its kubelet reports. The finding quotes
	// the error.
	// Remedy: Check the CNI agent on the node, and `/etc/cni/net.d`.
	CNIPluginFails Cause = "cni_plugin_fails"
)

// Filters and forwarding.
const (
	// IPForwardOff means that the kernel does not forward: `net.ipv4.ip_forward`, an interface's `forwarding` or
	// `net.ipv6.conf.all.forwarding` is 0.
	// Remedy: Run `sysctl -w net.ipv4.ip_forward=1`, then find what resets it: `grep -r ip_forward /etc/sysctl.d`.
	IPForwardOff Cause = "ip_forward_off"
	// ForwardDropped means that a node drops packets that it should forward: a rule forbids it, or the FORWARD chain
	// was flushed while its policy is DROP.
	// Remedy: Check `iptables-save -c` and `nft list ruleset`. If rules were flushed, restart kube-proxy and the CNI
	// agent and stop whatever flushes them.
	ForwardDropped Cause = "forward_dropped"
	// HostFirewallReject means that the host firewall rejects new connections with ICMP "prohibited".
	// Remedy: Check `firewall-cmd --state`. Add the cluster's networks to the trusted zone.
	HostFirewallReject Cause = "host_firewall_rejects"
	// HostFirewallDrop means that the host firewall silently drops the node's own packets. It is reported only with
	// evidence from the node (a rule, an experiment whose probes it counts as dropped, or a refused send),
	// because a security group looks the same from outside. A REJECT rule can appear as this cause on a busy node,
	// since the kernel sends each peer only one ICMP error a second.
	// Remedy: Check `iptables -S INPUT` and `nft list ruleset`. Accept the cluster's networks before the final DROP.
	HostFirewallDrop Cause = "host_firewall_drops"
	// AgentPortBlocked means that the agents' probe port is blocked, while other kinds of probe pass.
	// Only the service checks test other ports, so more may be blocked.
	// Remedy: Open port 8095, UDP and TCP, between all nodes.
	AgentPortBlocked Cause = "agent_port_blocked"
	// PolicyOrFilter means that a NetworkPolicy, packet filter or security group drops pod traffic: new connections
	// fail while replies pass, packets leave the tunnel and go no further, or the agent's pod itself drops or refuses
	// them.
	// Remedy: Check `kubectl get networkpolicy -A`, `cilium-dbg monitor --type drop` or `calicoctl get gnp`.
	PolicyOrFilter Cause = "policy_or_filter"
	// CNIDrops means that one of Cilium's drop counters counts the lost probes of an experiment, for another reason
	// than a policy. The finding quotes the reason. It needs Cilium's metrics.
	// Remedy: Run `cilium-dbg monitor --type drop` and `cilium-dbg status --verbose` in cilium-agent's pod on the node.
	CNIDrops Cause = "cni_drops"
	// FilterRule is reserved and never reported.
	FilterRule Cause = "filter_rule"
	// NetworkPolicy means that NetworkPolicies in the agents' namespace deny exactly the connections that fail, to
	// other agents or to DNS.
	// Remedy: Run `kubectl -n netchecker describe networkpolicy NAME`. Allow the agents' traffic, or restore the
	// NetworkPolicy `netchecker-agent` of the installation.
	NetworkPolicy Cause = "network_policy"
	// SourceMasqueraded means that connections between pods arrive with another source address, which the pod selectors
	// of NetworkPolicies do not match.
	// Remedy: Check `iptables -t nat -S POSTROUTING` on both nodes, and exempt the pod network from masquerading.
	SourceMasqueraded Cause = "source_masqueraded"
	// TCPFiltered means that new TCP connections are dropped while ICMP and UDP pass.
	// Remedy: Check the firewall and the middleboxes in front of the node.
	TCPFiltered Cause = "tcp_filtered"
	// UDPFiltered means that UDP is dropped while TCP passes.
	// Remedy: Check the firewall and the middleboxes in front of the node.
	UDPFiltered Cause = "udp_filtered"
	// ICMPFiltered means that only ICMP echo is filtered.
	// Remedy: None is needed unless you rely on ping.
	ICMPFiltered Cause = "icmp_filtered"
	// ICMPEchoIgnored means that the node ignores pings: `net.ipv4.icmp_echo_ignore_all` is 1.
	// Remedy: None is needed unless you rely on ping.
	ICMPEchoIgnored Cause = "icmp_echo_ignored"
	// UnderlayFiltered means that packets leave one node and never reach the other. If no experiment shows that, but
	// neither node has a local reason for the loss, the cause is only probable.
	// Remedy: Check security groups, switch ACLs and the link between these two nodes.
	UnderlayFiltered Cause = "underlay_filtered"
	// RPFilterDrop means that strict reverse path filtering drops packets that arrive on an interface other than that
	// of the return route.
	// Remedy: Check `nstat -az TcpExtIPReversePathFilter`. Correct the route, or set `rp_filter` to 2 (0 on an
	// interface without an address).
	RPFilterDrop Cause = "rp_filter_drop"
	// TCFilter means that a device on the packets' path has a tc filter or XDP program that healthy nodes do not have,
	// or that it did not have before. The cause is proven only if the filter counts drops.
	// Remedy: Check `tc -s filter show dev DEV ingress`, the same for `egress`, and `ip link show DEV`.
	TCFilter Cause = "tc_filter"
	// SysctlWrong means that a sysctl on the packets' path differs from healthy nodes or from before: the
	// default TTL or hop limit, or the MTU of IPv6. Or IPVS runs without `net.ipv4.vs.conntrack`.
	// Remedy: Restore the value that the finding names, and look for it in `/etc/sysctl.d`.
	SysctlWrong Cause = "sysctl_wrong"
)

// Interfaces, queues and routers.
const (
	// NICDown means that the node's interface, or the one that leads to other nodes' pods, has no carrier, is down, is
	// missing or has become a bridge port. An isolated node shows this only once it reports again.
	// Remedy: Check `ip -s link show DEV`, the cable, the switch port and the driver.
	NICDown Cause = "nic_down"
	// NICErrors means that the interface counts errors or ring buffer overruns, unlike those of other nodes.
	// Remedy: Check `ethtool -S DEV`, `ethtool -g DEV`, the cable, the switch port and the duplex setting.
	NICErrors Cause = "nic_errors"
	// BondMemberFaulty means that one member of a bond has carrier and loses packets: it receives almost nothing, or
	// it sends exactly the flows that lose probes.
	// Remedy: Run `ip link set MEMBER down`. Check its cable, and the VLANs and LAG of its switch port.
	BondMemberFaulty Cause = "bond_member_faulty"
	// QueueDrops means that an interface's queue drops packets, because traffic exceeds its capacity or rate limit.
	// Remedy: Check `tc -s qdisc show dev DEV`.
	QueueDrops Cause = "queue_drops"
	// QueueShaped means that a queueing discipline delays or drops packets.
	// Remedy: Check `tc -s qdisc show dev DEV`. Remove it with `tc qdisc del dev DEV root`.
	QueueShaped Cause = "queue_shaped"
	// BacklogFull means that the kernel drops received packets because a CPU's backlog queue is full.
	// Remedy: Check the second column of `/proc/net/softnet_stat`. Raise `net.core.netdev_max_backlog` or spread the
	// NIC's interrupts.
	BacklogFull Cause = "backlog_full"
	// RouterLosesFlows means that a router between the nodes, or a link behind it, drops some flows completely.
	// Remedy: Check the router's port counters and ECMP next hops.
	RouterLosesFlows Cause = "router_loses_flows"
	// RouterLinkLossy means that a link between two routers loses some packets.
	// Remedy: Check the two ports and the cable between them.
	RouterLinkLossy Cause = "router_link_lossy"
	// BridgeDown means that the pod bridge is down.
	// Remedy: Run `ip link set cni0 up`. Mark `cni*` and `veth*` as unmanaged in NetworkManager.
	BridgeDown Cause = "bridge_down"
	// BridgeMissing means that the pod bridge does not exist.
	// Remedy: Restart the CNI agent and re-create the node's pods.
	BridgeMissing Cause = "bridge_missing"
	// BridgeAddressMissing means that the pod bridge has lost its address, which is the gateway of the node's pods.
	// With Open vSwitch, this is the node's own port.
	// Remedy: Run `ip addr add GATEWAY/24 dev cni0`, or re-create the bridge. Mark `cni*` as unmanaged in
	// NetworkManager.
	BridgeAddressMissing Cause = "bridge_address_missing"
	// PodLinkDown means that the veth of a pod is down, detached from the bridge or blocked there.
	// Remedy: Delete the pod, and restart the CNI agent if other pods are affected too. Mark `veth*` as unmanaged in
	// NetworkManager.
	PodLinkDown Cause = "pod_link_down"
)

// Tunnels.
const (
	// OverlayDeviceMissing means that the tunnel device, such as flannel.1 or vxlan.calico, does not exist.
	// Remedy: Start the CNI agent on the node.
	OverlayDeviceMissing Cause = "overlay_device_missing"
	// OverlayDeviceDown means that the tunnel device, or the interface by which the node reaches pods, is down.
	// Remedy: Run `ip link set DEV up` and restart the CNI agent to restore the routes (Cilium needs none). If another
	// device holds the tunnel's UDP port, delete that one first.
	OverlayDeviceDown Cause = "overlay_device_down"
	// OverlayRoutesMissing means that the tunnel device is up but has lost its routes to other nodes' pods, as happens
	// when it goes down briefly.
	// Remedy: Restart the CNI agent. Mark the device as unmanaged in NetworkManager.
	OverlayRoutesMissing Cause = "overlay_routes_missing"
	// OverlayAddressMissing means that the tunnel device has lost the address from which the node itself reaches pods.
	// Remedy: Restart the CNI agent.
	OverlayAddressMissing Cause = "overlay_address_missing"
	// OverlayPeersMissing means that the tunnel's neighbour or FDB entries for the peers are missing, or the peers have
	// no route to this node, or WireGuard has no peer with an endpoint for an address.
	// Remedy: Check `ip neigh show dev DEV` and `bridge fdb show dev DEV`, or `wg show`. Restart the CNI agent.
	OverlayPeersMissing Cause = "overlay_peers_missing"
	// VTEPAddressWrong means that peers send tunnel packets to the wrong address: the node's old one, another
	// interface's, or that of a second machine with the same name.
	// Remedy: Check `bridge fdb show dev DEV` on a peer and the address that the CNI registered (flannel: the public-ip
	// annotation, `--iface`). Restart the CNI agent.
	VTEPAddressWrong Cause = "vtep_address_wrong"
	// VTEPMACWrong means that peers send to a MAC address that the tunnel device no longer has.
	// Remedy: Restart the CNI agent on the node whose device was re-created.
	VTEPMACWrong Cause = "vtep_mac_wrong"
	// VXLANPortMismatch means that the node's VXLAN port differs from the rest of the cluster.
	// Remedy: Compare `ip -d link show DEV` and align the setting (flannel: `Backend.Port`).
	VXLANPortMismatch Cause = "vxlan_port_mismatch"
	// VXLANIDMismatch means that the node's VNI differs from the rest of the cluster.
	// Remedy: Compare `ip -d link show DEV` and align the setting (flannel: `Backend.VNI`).
	VXLANIDMismatch Cause = "vxlan_id_mismatch"
	// VXLANPortBlocked means that the port or protocol of a tunnel is blocked for one node: by its firewall, or by the
	// network in front of it. The finding says which, once an experiment has shown it. The tunnel may be of any kind.
	// Remedy: Allow what the finding names: UDP port 8472 or 4789 for VXLAN, UDP port 6081 for Geneve, IP protocol 4
	// for IPIP, or the UDP port that `wg show` prints for WireGuard.
	VXLANPortBlocked Cause = "vxlan_port_blocked"
	// VXLANBlocked means that the port or protocol of a tunnel is filtered between all nodes, by their firewalls or by
	// the network. The tunnel may be of any kind.
	// Remedy: Run the finding's `tcpdump` on two nodes. Check firewalls, security groups and the hypervisor (NSX uses
	// port 8472 itself), or change the port or the encapsulation.
	VXLANBlocked Cause = "vxlan_blocked"
	// TunnelChecksum means that a node or its tunnel sends packets with bad checksums, and receivers count
	// `Udp.InCsumErrors` or `Tcp.InCsumErrors`. On VMware this can affect all nodes.
	// Remedy: Run `ethtool -K TUNNEL tx-checksum-ip-generic off` or `ethtool -K DEV tx-udp_tnl-segmentation off`, or
	// update the kernel or driver.
	TunnelChecksum Cause = "tunnel_checksum"
	// WireGuardHandshakeFails means that WireGuard drops packets because it has no session with a peer: a key or an
	// endpoint is outdated, or its UDP port is blocked.
	// Remedy: Compare `wg show` on both nodes. Restart the CNI agent that has the outdated value, or open the port.
	WireGuardHandshakeFails Cause = "wireguard_handshake_fails"
	// TunnelMismatch means that nodes use different encapsulations for each other's pods, usually after a change of CNI
	// or backend.
	// Remedy: Compare `ip route` on both. Restart the CNI agents that still use the old configuration, or migrate those
	// nodes.
	TunnelMismatch Cause = "tunnel_mismatch"
)

// Routes and kernel tables.
const (
	// FDBEntryMissing means that the FDB entry for another node's tunnel endpoint is missing.
	// Remedy: Check `bridge fdb show dev DEV`. Restart the CNI agent.
	FDBEntryMissing Cause = "fdb_entry_missing"
	// NeighborEntryMissing means that the neighbour entry for another node's tunnel endpoint is missing.
	// Remedy: Check `ip neigh show dev DEV`. Restart the CNI agent.
	NeighborEntryMissing Cause = "neighbor_entry_missing"
	// RouteMissing means that a route is missing on a node or in a pod. It can be the route to another node or its
	// pods, a route in the table that a policy rule selects, the local route of an address, or the default route.
	// Without the last, a node cannot reach Service addresses, and Calico's pods cannot find their gateway.
	// Remedy: Run `ip route get ADDRESS`. Check the CNI agent, DHCP and NetworkManager. A forwarding node ignores IPv6
	// router advertisements unless `net.ipv6.conf.DEV.accept_ra` is 2.
	RouteMissing Cause = "route_missing"
	// RouteWrong means that a route has a different next hop than on healthy nodes or than before, or alternates
	// between two nodes. A wrong netmask, or a local route that covers the pods, has the same effect.
	// Remedy: Run `ip route get ADDRESS` and find what wrote the route.
	RouteWrong Cause = "route_wrong"
	// RouteBlackholed means that a route of type blackhole, unreachable or prohibit matches the traffic.
	// Remedy: Check `ip route show type blackhole`. Delete the route and restart the CNI agent.
	RouteBlackholed Cause = "route_blackholed"
	// BGPSessionDown means that a BGP session is down, so routes to pods are withdrawn.
	// Remedy: Check `nc -vz PEER 179`, the BGP daemons' logs and their configured peers.
	BGPSessionDown Cause = "bgp_session_down"
	// RoutesWithdrawn means that the routes between a node and other nodes' pods are gone, on either side.
	// Remedy: Check the CNI agent or its routing daemon: `birdcl show protocols`, `vtysh -c "show bgp summary"`, or
	// `gobgp neighbor` in kube-router's pod.
	RoutesWithdrawn Cause = "routes_withdrawn"
	// PolicyRuleHijack means that a policy routing rule discards packets, or diverts them and is new or absent on
	// healthy nodes.
	// Remedy: Check `ip rule` and find what wrote it. Priority 30400 belongs to nm-cloud-setup: `systemctl disable
	// --now nm-cloud-setup.service nm-cloud-setup.timer`.
	PolicyRuleHijack Cause = "policy_rule_hijack"
	// PolicyRuleMissing means that a policy routing rule is missing. The node had it before, healthy nodes have it,
	// or it selects the table `local` or `main`.
	// Remedy: Check `ip rule` and the CNI agent, which writes the rule.
	PolicyRuleMissing Cause = "policy_rule_missing"
	// IPsecDrops means that IPsec drops packets because no key or policy matches them.
	// Remedy: Compare `ip -s xfrm state`, `ip xfrm policy` and `/proc/net/xfrm_stat` on both ends, and check what
	// distributes the keys.
	IPsecDrops Cause = "ipsec_drops"
	// ConntrackFull means that the conntrack table is full, so new connections are dropped.
	// Remedy: Raise `net.netfilter.nf_conntrack_max`, and find what opens so many connections.
	ConntrackFull Cause = "conntrack_full"
	// NeighborTableFull means that the neighbour (ARP or NDP) table is full.
	// Remedy: Raise `gc_thresh1`, `gc_thresh2` and `gc_thresh3` under `net.ipv4.neigh.default` or
	// `net.ipv6.neigh.default`.
	NeighborTableFull Cause = "neighbor_table_full"
	// NeighborUnresolved means that ARP or NDP gets no reply. This is reported for a node that became unreachable at
	// that moment, a node that still receives other traffic, pods in the nodes' own subnet, and one address family of
	// a pod.
	// The finding names the flag NOARP, `arp_ignore` or `proxy_arp` if one of them is the reason.
	// Remedy: Check `ip neigh`, the VLAN, and the switch's port security and ARP inspection. For IPv6, check that the
	// firewall allows ICMPv6.
	NeighborUnresolved Cause = "neighbor_unresolved"
	// NeighborWrong means that an ARP or NDP entry has the wrong MAC address: a node's entry for another node, a pod or
	// its router, or a pod's entry for its node.
	// Remedy: Delete the entry shown by `ip neigh` and see what replaces it. After a bond failover, run `arping -U -I
	// DEV ADDRESS`. For a pod, stop udev from changing the MAC addresses of veths and re-create the pod.
	NeighborWrong Cause = "neighbor_wrong"
	// NATPortsExhausted means that source NAT has no free port, so new connections are dropped.
	// Remedy: Check `insert_failed` in `conntrack -S`. Give masquerading more ports or addresses.
	NATPortsExhausted Cause = "nat_ports_exhausted"
)

// MTU.
const (
	// NICMTULow means that the interface's MTU is lower than on other nodes, or than that of its bond.
	// Remedy: Run `ip link set DEV mtu SIZE` and correct the persistent configuration.
	NICMTULow Cause = "nic_mtu_low"
	// NICMTUHigh means that the interface's MTU is higher than on other nodes, and its full-size packets are lost.
	// Remedy: Run `ip link set DEV mtu SIZE` and correct the persistent configuration.
	NICMTUHigh Cause = "nic_mtu_high"
	// OverlayMTULow means that the tunnel's MTU is lower than on other nodes.
	// Remedy: Correct the CNI's MTU setting.
	OverlayMTULow Cause = "overlay_mtu_low"
	// UnderlayMTULow means that the physical path silently drops packets that fit the interfaces' MTU.
	// Remedy: Check the switch port, VM network or VPN, or lower the MTU of nodes and pods.
	UnderlayMTULow Cause = "underlay_mtu_low"
	// RouterMTULow means that a router between the nodes, or a link behind it, drops full-size packets, with or without
	// an ICMP error.
	// Remedy: Check the MTU at both ends of the router's links.
	RouterMTULow Cause = "router_mtu_low"
	// PodMTUHigh means that the pods' MTU exceeds the tunnel's, leaves no room for the tunnel header, or is higher on
	// one node than on the others.
	// Remedy: Correct the CNI's MTU setting and re-create the pods.
	PodMTUHigh Cause = "pod_mtu_high"
	// PodMTULow means that the pod bridge, or the veth of the agent's pod, has a lower MTU than on other nodes.
	// Remedy: Run `ip link set DEV mtu SIZE`, or correct the CNI's MTU setting and re-create the pods.
	PodMTULow Cause = "pod_mtu_low"
	// RouteMTULow means that a route has a lower MTU than its interface and than the same route on healthy nodes.
	// Remedy: Check `ip route` and find what set `mtu`.
	RouteMTULow Cause = "route_mtu_low"
	// FragNeededFiltered means that MTUs differ and ICMP "fragmentation needed" is filtered, so connections open and
	// then stall.
	// Remedy: Allow ICMP type 3 code 4, align the MTU, or clamp the MSS.
	FragNeededFiltered Cause = "frag_needed_filtered"
)

// Agents.
const (
	// ProcessDown means that the agent's port refuses connections.
	// Remedy: Check the pod's restarts and log.
	ProcessDown Cause = "process_down"
	// ProcessHung means that the node's kernel answers pings or accepts connections, but the agent does not respond.
	// Remedy: Check the agent's CPU limit and log.
	ProcessHung Cause = "process_hung"
	// KeyMismatch is reserved and never reported.
	KeyMismatch Cause = "key_mismatch"
	// SelfDoubt means that the agent fails its self-check: it wakes up late, or loses packets itself.
	// Remedy: Check the node's CPU load, and remove any CPU limit from the agents. If the loopback check fails, check
	// that `lo` is up and what filters UDP there.
	SelfDoubt Cause = "self_doubt"
	// NotReporting means that the agent answers its peers, but its results do not reach the server.
	// Remedy: Check its log, its keys and token, and its connection to the server.
	NotReporting Cause = "not_reporting"
	// SignatureRefused means that an agent's messages reach the server, which refuses their signatures. The two hold
	// different keys, as after the Secret was replaced.
	// Remedy: Restore the previous keys, or restart the agents so that they enrol with the new ones.
	SignatureRefused Cause = "signature_refused"
	// PodNotStarted means that the agent's pod has been waiting to start on a ready node for more than a minute. Other
	// new pods may be stuck there too.
	// Remedy: Check the pod's events: the CNI agent may be down or out of addresses, or the image may be unavailable.
	PodNotStarted Cause = "pod_not_started"
	// UnwantedPackets means that the probe port receives replayed packets, or packets with a wrong authentication tag.
	// They are counted and dropped.
	// Remedy: Look for a scanner, or for agents of another mesh or with another gossip key. The source address may be
	// forged. The rates are in `nodes[].agents.*.unwanted` of the matrix.
	UnwantedPackets Cause = "unwanted_packets"
)

// DNS and Services.
const (
	// DNSUDPBlocked means that UDP port 53 is blocked while TCP works.
	// Remedy: Check the firewall, NetworkPolicies and security groups of the named node.
	DNSUDPBlocked Cause = "dns_udp_blocked"
	// DNSTCPBlocked means that TCP port 53 is blocked while UDP works, so only large answers fail.
	// Remedy: Check the firewall, NetworkPolicies and security groups of the named node.
	DNSTCPBlocked Cause = "dns_tcp_blocked"
	// DNSQueriesLost means that some of a node's DNS queries get no answer, so lookups occasionally take 5 s longer.
	// Remedy: Look for rules or rate limits that drop them, and check `insert_failed` in `conntrack -S`.
	DNSQueriesLost Cause = "dns_queries_lost"
	// DNSCacheDown means that the node-local DNS cache does not answer, on some or all nodes.
	// Remedy: Check the cache's pod on the node, and `ss -lnp 'sport = 53'`.
	DNSCacheDown Cause = "dns_cache_down"
	// DNSCacheAddressMissing means that the node has lost the address of its node-local DNS cache.
	// Remedy: Check the cache's pod on the node, and `ip addr show dev nodelocaldns`.
	DNSCacheAddressMissing Cause = "dns_cache_address_missing"
	// DNSServerDown means that no DNS pod answers.
	// Remedy: Check the pods' logs, then run `kubectl -n kube-system rollout restart deployment coredns`.
	DNSServerDown Cause = "dns_server_down"
	// DNSServerError means that DNS answers with an error such as SERVFAIL.
	// Remedy: Check its log and its upstream resolvers.
	DNSServerError Cause = "dns_server_error"
	// DNSServerSlow means that DNS takes seconds to answer.
	// Remedy: Check its CPU and its upstream resolvers, and look for UDP conntrack races.
	DNSServerSlow Cause = "dns_server_slow"
	// DNSForwardingFails means that cluster names resolve and external names do not.
	// Remedy: Check CoreDNS's upstream servers, in its Corefile or in `/etc/resolv.conf` on its nodes.
	DNSForwardingFails Cause = "dns_forwarding_fails"
	// DNSSearchWildcard means that a search domain of pods has an address for any name, so that external names resolve
	// to that address.
	// Remedy: Remove the wildcard record, or remove the domain from the kubelet's `resolvConf` and re-create the pods.
	DNSSearchWildcard Cause = "dns_search_wildcard"
	// DNSRecordsStale means that a DNS pod does not know a new endpoint 75 s after it became ready, and knows older
	// ones.
	// Remedy: Check the pod's log and its connection to the API server, or delete the pod.
	DNSRecordsStale Cause = "dns_records_stale"
	// ServiceRulesStale means that a node does not apply changes of Services: a new endpoint is not reached by its
	// Service after 75 s. If the only sign is that kube-proxy reports itself unhealthy, the cause is only probable.
	// Remedy: Check kube-proxy's log on the node and its connection to the API server, or restart it.
	ServiceRulesStale Cause = "service_rules_stale"
	// ServiceRulesMissing means that a node's Service rules are missing or stale: Service addresses fail there, while
	// their endpoints answer directly. Timeouts of a single Service are not enough to name it. With IPVS, the virtual
	// server or its address is missing.
	// Remedy: Check kube-proxy on the named node, and `ipvsadm -Ln` or
	// `-t nat -S` of both `iptables-nft` and `iptables-legacy`.
	ServiceRulesMissing Cause = "service_rules_missing"
	// NoEndpoints means that a Service refuses connections from every node because it has no ready endpoints, or
	// that its virtual server in the IPVS of some nodes has no destination.
	// Remedy: Run `kubectl get endpointslices -A -l kubernetes.io/service-name=NAME`. Check the selector and the pods'
	// readiness, then kube-proxy on the named nodes.
	NoEndpoints Cause = "no_endpoints"
	// EndpointGone means that a node's Service rules still point to a removed endpoint, so some of its connections
	// fail.
	// Remedy: Compare `kubectl get endpointslices -A` with the node's rules, and check kube-proxy's log there.
	EndpointGone Cause = "endpoint_gone"
	// BridgeSkipsRules means that pods cannot reach a Service whose endpoint is on their own node, because bridged
	// replies bypass NAT.
	// Remedy: Run `modprobe br_netfilter` and set `net.bridge.bridge-nf-call-iptables=1`, also in `/etc/sysctl.d`.
	BridgeSkipsRules Cause = "bridge_skips_rules"
	// LocalPortsUsedUp means that the node has no ephemeral port left for new connections.
	// Remedy: Check `ss -s` and `sysctl net.ipv4.ip_local_port_range`.
	LocalPortsUsedUp Cause = "local_ports_used_up"
	// MasqueradeMissing means that a node's masquerading rules are missing, so the node reaches external targets and
	// its pods do not. It needs `-evidence privileged`.
	// Remedy: Check the CNI agent on the node, and `iptables -t nat -S`.
	MasqueradeMissing Cause = "masquerade_missing"
	// ServerDown means that the netchecker server's pod does not answer, while all paths are ok.
	// Remedy: Check its log, its node and its interface.
	ServerDown Cause = "server_down"
	// ServiceDown means that a checked service does not answer from any node.
	// Remedy: Check the service itself.
	ServiceDown Cause = "service_down"
	// ServiceError means that a checked service answers with an error.
	// Remedy: Check the service itself.
	ServiceError Cause = "service_error"
	// ServiceSlow means that a checked service answers slowly.
	// Remedy: Check the service itself.
	ServiceSlow Cause = "service_slow"
	// NodePortUnreachable means that other nodes cannot connect to the server's NodePort on a node, while it works on
	// other nodes.
	// Remedy: If the node itself connects, check its firewall and security group. Otherwise check kube-proxy there, and
	// its `nodePortAddresses`.
	NodePortUnreachable Cause = "node_port_unreachable"
)
