package causes

import (
	"fmt"

	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

var tunnelEntries = []Entry{
	{Cause: OverlayDeviceMissing, Kind: OverlayBroken, When: atTunnel, Ask: (*Case).tunnelMissing, Check: checkTunnel,
		Text: "{node}: the overlay device {device} does not exist, so its pods reach no other node. Start the CNI " +
			"agent on {node}."},
	{
		Cause: OverlayDeviceDown,
		Kind:  OverlayBroken,
		When:  atTunnel | AtPair | AtCluster,
		Ask:   (*Case).tunnelDown,
		Check: checkTunnel,
		Text:  "{node}: the overlay device {device} is down, {revival}.",
		WideText: "The overlay device {device} is down on most nodes: the pod network between nodes is dead. Check " +
			"what took it down everywhere and restart the CNI agents.",
	},
	{Cause: VXLANPortMismatch, Kind: OverlayBroken, When: AtOverlay, Ask: (*Case).tunnelPortDiffers, Check: checkTunnel,
		Text: "{node}: the vxlan UDP port of {device} is {got}, the cluster uses {want}: its overlay is dead. Align " +
			"the CNI's backend port on {node}."},
	{Cause: VXLANIDMismatch, Kind: OverlayBroken, When: AtOverlay, Ask: (*Case).tunnelIDDiffers, Check: checkTunnel,
		Text: "{node}: the vxlan VNI of {device} is {got}, the cluster uses {want}: its overlay is dead. Align the " +
			"CNI's backend configuration on {node}."},
	{Cause: OverlayRoutesMissing, Kind: OverlayBroken, When: atTunnel, Ask: (*Case).tunnelUnnumbered,
		Check: checkTunnel,
		Text: "{node}: the overlay device {device} has lost its address, and the routes to other nodes' pods went " +
			"with it. Restart the CNI agent on {node}."},
	{
		Cause: OverlayRoutesMissing,
		Kind:  OverlayBroken,
		When:  atTunnel,
		Check: "ip route show dev {device}",
		Hop:   &Broken{At: []string{walk.Routing}, Problems: []walk.Problem{walk.NoRoute}, Side: OwnSide, Tunnel: Yes},
		Text: "{node}: the overlay device {device} is up but the routes to other nodes' pods are missing (it was " +
			"probably taken down and up again). Restart the CNI agent on {node} and keep NetworkManager away from " +
			"{device}.",
	},
	{
		Cause: OverlayPeersMissing,
		Kind:  OverlayBroken,
		When:  AtOverlay,
		Check: checkEntries,
		Hop: &Broken{
			At:       []string{walk.Encapsulation},
			Problems: []walk.Problem{walk.NoNeighbor, walk.NoEntry},
			Side:     OwnSide,
		},
		Text: "{node}: the neighbour or forwarding entries of its peers are missing on {device}. Restart the CNI " +
			"agent on {node}, which writes them.",
	},
	{
		Cause: OverlayPeersMissing,
		Kind:  OverlayBroken,
		When:  AtCluster,
		Check: checkEntries,
		Hop: &Broken{
			At:       []string{walk.Encapsulation},
			Problems: []walk.Problem{walk.NoNeighbor, walk.NoEntry},
		},
		Text: "The neighbour or forwarding entries of other nodes are missing on {device} ({what} on {at}: {got}). " +
			"Find what deleted them everywhere, and restart the CNI's agents, which write them.",
	},
	{
		Cause: OverlayPeersMissing,
		Kind:  OverlayBroken,
		When:  AtOverlay,
		Check: "ip route; " + checkEntries,
		Hop: &Broken{
			At:       []string{walk.Routing, walk.Encapsulation},
			Problems: []walk.Problem{walk.NoRoute, walk.NoNeighbor, walk.NoEntry},
			Side:     PeersSide,
			Tunnel:   Yes,
		},
		Text: "Other nodes have no way to the pods of {node} by {device}: its lease is missing or old. Restart the " +
			"CNI agent on {node} so that it registers again, then check the peers' routes.",
	},
	{
		Cause: NeighborEntryMissing,
		When:  AtPair,
		Check: "ip neigh show dev {device}",
		Hop:   &Broken{At: []string{walk.Encapsulation}, Problems: []walk.Problem{walk.NoNeighbor}},
		Text: "{from}: the neighbour entry for the tunnel of {to} is missing on {device}, so packets from {from} " +
			"to pods of {to} are dropped. Restart the CNI agent on {from}.",
	},
	{
		Cause: FDBEntryMissing,
		When:  AtPair,
		Check: "bridge fdb show dev {device}",
		Hop:   &Broken{At: []string{walk.Encapsulation}, Problems: []walk.Problem{walk.NoEntry}},
		Text: "{from}: the forwarding entry for the tunnel of {to} is missing on {device}, so packets from {from} " +
			"to pods of {to} are dropped before they leave. Restart the CNI agent on {from}.",
	},
	{
		Cause: VTEPMACWrong,
		When:  AtOverlay | AtPodIngress | AtPodEgress | AtPair | AtCluster,
		Check: "ip neigh show dev {device}; ip link show {device}",
		Hop:   &Broken{At: []string{walk.Encapsulation}, Problems: []walk.Problem{walk.WrongMAC}},
		Text: "Peers send the pod traffic of {node} to link address {got}, which is not that of its {device}: the " +
			"device was made anew and its lease is old. Restart the CNI agent on {node}.",
		PairText: "{from} sends the pod traffic of {to} to link address {got}, but {device} of {to} has {want}, and " +
			"other nodes reach it: the neighbour entry of {from} is wrong. Restart the CNI agent on {from}.",
		WideText: "Nodes send the pod traffic of others to link addresses that their {device} no longer has: " +
			"something changes them after the CNI has registered them, usually udev. Set MACAddressPolicy=none for " +
			"{device} in a systemd .link file on all nodes, then restart the CNI agents.",
	},
	{
		Cause: VTEPAddressWrong,
		When:  AtOverlay | AtPodIngress | AtPodEgress | AtPair | AtCluster,
		Check: "{ends}",
		Hop:   &Broken{At: []string{walk.Encapsulation}, Problems: []walk.Problem{walk.WrongEnd}},
		Text: "Peers send the pod traffic of {node} to {got}, but its address is {want}: the node's address has " +
			"changed, or the CNI took that of another interface, or of another machine with the name {node}. Correct " +
			"what it registered ({noted}), then restart the CNI agent.",
		PairText: "{from} sends pod traffic for {to} to {got}, but its address is {want}: a stale tunnel entry on " +
			"{device}. Restart the CNI agent there.",
		WideText: "Nodes send the pod traffic of others to {got}, but their addresses are others ({want}): the CNI " +
			"registered the wrong interface of each node. Name the right one in its configuration ({noted}), " +
			"then restart its agents.",
	},
	{
		Kind:  OverlayBroken,
		When:  AtOverlay | AtPair | AtCluster,
		Ask:   (*Case).outsideEnd,
		Check: "bridge fdb show dev {device}; kubectl get nodes -o wide",
		Text: "Peers send the pod traffic of {node} to {got}, an address that {node} itself does not have. If it is " +
			"a public one that is translated, open the tunnel's UDP port for it; if it is an old one, restart the " +
			"CNI agent on {node}.",
		PairText: "{from} sends pod traffic for {to} to {got}, an address that {to} itself does not have. If it is a " +
			"public one that is translated, open the tunnel's UDP port for it; if it is an old one, restart the CNI " +
			"agents of both.",
		WideText: "Nodes send the pod traffic of others to addresses like {got}, which these do not have themselves. " +
			"If they are public ones that are translated, open the tunnel's UDP port for them; else the CNI " +
			"registered wrong ones.",
	},
	{Cause: OverlayDeviceDown, Kind: OverlayBroken, When: AtOverlay, Check: "ss -lun; " + checkTunnel,
		Hop: &Broken{Problems: []walk.Problem{walk.NoListener}},
		Text: "{node}: nobody listens for the tunnel {device} there ({what}: none), though the device is there. " +
			"Make it anew: restart the CNI agent on {node}."},
	{Cause: OverlayDeviceDown, Kind: NodeRoutingBroken, When: AtNodeInside, Check: "ip -d link show {device}",
		Hop:  &Broken{Problems: []walk.Problem{walk.LinkDown}, Side: OwnSide},
		Text: podDeviceText},
	{
		Cause: TunnelChecksum,
		Kind:  OverlayBroken,
		When:  AtOverlay,
		Ask:   (*Case).badChecksums,
		Check: "on another node: nstat -az UdpInCsumErrors; ethtool -k DEV",
		Text: "What the tunnel of {node} sends arrives with a wrong checksum: other nodes count it and throw it " +
			"away. Its offload makes them wrong: switch it off (ethtool -K DEV tx-udp_tnl-segmentation off, or tx " +
			"off), or update kernel or driver.",
	},
	{
		Cause: TunnelChecksum,
		Kind:  NodeUnreachable,
		When:  AtNodeCut,
		Ask:   (*Case).badChecksums,
		Check: "on another node: nstat -az UdpInCsumErrors; ethtool -k DEV",
		Text: "What {node} sends arrives with a wrong checksum, except for pings: other nodes count it and discard " +
			"it. Switch off the offload that makes it wrong (ethtool -K DEV tx off), or update kernel or driver.",
	},
	{
		Cause: TunnelChecksum,
		Kind:  OverlayBroken,
		When:  AtOverlay,
		Ask:   (*Case).refusesChecksums,
		Check: "nstat -az UdpInCsumErrors; ethtool -k DEV",
		Text: "{node} discards what comes by tunnels from other nodes, since its checksum is wrong there: the " +
			"interface of {node}, or its hypervisor, spoils it. Switch off the offload there (ethtool -K DEV rx " +
			"off), or update kernel or driver.",
	},
	{
		Cause: TunnelChecksum,
		Kind:  ProtocolBlocked,
		When:  AtConnections,
		Ask:   (*Case).badSegments,
		Check: "on another node and in its pods: nstat -az TcpInCsumErrors; ethtool -k DEV",
		Text: "TCP connections {where} fail since what {node} sends arrives with a wrong checksum: other nodes, or " +
			"their pods, count it and discard it. Switch off the offload that makes it wrong (ethtool -K DEV tx off, " +
			"on interfaces and tunnels), or update kernel or driver.",
	},
	{
		Cause: TunnelChecksum,
		Kind:  ProtocolBlocked,
		When:  AtConnections,
		Ask:   (*Case).refusesSegments,
		Check: "on {node} and in its pods: nstat -az TcpInCsumErrors; ethtool -k DEV",
		Text: "TCP connections {where} fail since what arrives there has a wrong checksum: {node}, or its pod, " +
			"counts it and discards it. An offload may spoil it, where it is sent or on {node}: try without (ethtool " +
			"-K DEV tx off, or rx off, on interfaces and tunnels), and with another kernel or driver.",
	},
	{
		Cause: TunnelChecksum,
		Kind:  OverlayBroken,
		When:  AtCluster,
		Ask:   (*Case).badChecksumsEverywhere,
		Check: "nstat -az UdpInCsumErrors TcpInCsumErrors; ethtool -k {device}",
		WideText: "What tunnels carry between nodes arrives with wrong checksums and is discarded, only pings pass: " +
			"an offload spoils them, of the cards' driver or of the hypervisor (VMware). Switch it off on all nodes " +
			"(ethtool -K {device} tx-checksum-ip-generic off), or update the driver.",
	},
}

const (
	// atTunnel are the places at which a node shows that sends nothing by its tunnel: until its host agent has lost
	// the pods of others, it seems not to forward. Entries that rely on each other's order must be asked at the same.
	atTunnel = AtOverlay | AtForwarding

	checkTunnel  = "ip -d link show {device}"
	checkEntries = "ip neigh show dev {device}; bridge fdb show dev {device}"
)

// ownTunnel is the suspect's own device of the tunnel that healthy nodes use; nil where there is none.
func (c *Case) ownTunnel() *evidence.Link {
	if s := c.host(c.Node); s != nil && c.tunnel != "" {
		return s.Link(c.tunnel)
	}
	return nil
}

// tunnelMissing looks for a tunnel that most healthy nodes have, and the suspect lacks.
func (c *Case) tunnelMissing() *Verdict {
	s := c.host(c.Node)
	if s == nil || !s.HasRead("links") || c.reachesPods(c.Node, c.tunnel) {
		return nil
	}
	name := c.oddTunnel(func(name string) bool { return s.Link(name) == nil })
	if name == "" {
		return nil
	}
	expected := "up, as on other nodes"
	if !c.most(func(s *evidence.Snapshot) bool { return s.Link(name) != nil }) {
		expected = "up, as before"
	}
	return c.atLink(c.Node, name, c.fact(c.Node, "link "+name, "does not exist", expected))
}

// oddTunnel is the first tunnel that is up on most healthy nodes and is odd on the suspect, that by which they send
// before others; "" for none.
func (c *Case) oddTunnel(isOdd func(name string) bool) string {
	if c.tunnel != "" && isOdd(c.tunnel) {
		return c.tunnel
	}
	if len(c.healthy) == 0 || c.tunnel == "" || c.isTunnel(c.healthy[0], c.tunnel) ||
		c.Node != none && c.isTunnel(c.Node, c.tunnel) {
		return "" // any other tunnel carries something else than pods' packets
	}
	for _, l := range c.host(c.healthy[0]).Links {
		isUp := func(s *evidence.Snapshot) bool {
			other := s.Link(l.Name)
			return other != nil && other.Up
		}
		isOverlay := l.Kind == "vxlan" || l.Kind == "geneve"
		if isOverlay && isOdd(l.Name) && len(c.healthy) > 1 && c.most(isUp) {
			return l.Name
		}
	}
	return ""
}

// isTunnel reports whether a link of a node is a tunnel.
func (c *Case) isTunnel(n int, name string) bool {
	l := c.host(n).Link(name)
	return l != nil && walk.IsTunnel(l.Kind)
}

func (c *Case) tunnelDown() *Verdict {
	isDown := func(s *evidence.Snapshot, name string) bool {
		l := s.Link(name)
		return l != nil && !l.Up
	}
	if c.Scope == locate.ScopeCluster {
		if c.tunnel == "" || c.Kind != OverlayBroken ||
			!c.most(func(s *evidence.Snapshot) bool { return isDown(s, c.tunnel) }) {
			return nil
		}
		return c.atLink(
			none, c.tunnel, Fact{Node: c.names(c.healthy), Fact: "link " + c.tunnel, Value: "down", Expected: "up"},
		)
	}
	for _, n := range c.suspects() {
		s := c.host(n)
		if s == nil || c.reachesPods(n, c.tunnel) {
			continue
		}
		if name := c.oddTunnel(func(name string) bool { return isDown(s, name) }); name != "" {
			return c.atLink(n, name, c.fact(n, "link "+name, "down", "up"))
		}
	}
	return nil
}

// tunnelUnnumbered looks for an overlay device without the address that those of healthy nodes have.
func (c *Case) tunnelUnnumbered() *Verdict {
	isNumbered := func(s *evidence.Snapshot) bool { return s.Link(c.tunnel) != nil && c.isNumbered(s.Link(c.tunnel)) }
	s := c.host(c.Node)
	if c.tunnel == "" || s == nil || !s.HasRead("addresses") || s.Link(c.tunnel) == nil || isNumbered(s) ||
		c.reachesPods(c.Node, c.tunnel) || !c.most(isNumbered) {
		return nil
	}
	return c.atLink(c.Node, c.tunnel, c.fact(c.Node, "address of "+c.tunnel, "none", "one, as on healthy nodes"))
}

func (c *Case) tunnelPortDiffers() *Verdict {
	return c.tunnelDiffers("UDP port", func(v *evidence.VXLAN) uint32 { return uint32(v.Port) })
}

func (c *Case) tunnelIDDiffers() *Verdict {
	return c.tunnelDiffers("VNI", func(v *evidence.VXLAN) uint32 { return v.ID })
}

// tunnelDiffers compares an attribute of the suspect's vxlan device with that of healthy nodes.
func (c *Case) tunnelDiffers(what string, of func(*evidence.VXLAN) uint32) *Verdict {
	l := c.ownTunnel()
	if l == nil || l.VXLAN == nil {
		return nil
	}
	want, have, asked := usual(c.Comparison, func(_ int, s *evidence.Snapshot) (uint32, bool) {
		l := s.Link(c.tunnel)
		if l == nil || l.VXLAN == nil {
			return 0, false
		}
		return of(l.VXLAN), true
	})
	if want == 0 || 2*have <= asked || of(l.VXLAN) == want {
		return nil
	}
	v := c.shown(c.Node, c.fact(c.Node, c.tunnel+" "+what, fmt.Sprint(of(l.VXLAN)), fmt.Sprint(want)))
	v.Args = Args{Device: c.tunnel, Got: fmt.Sprint(of(l.VXLAN)), Want: fmt.Sprint(want)}
	return v
}

// passesOnlyPings is the device of a tunnel through UDP that lets pings through and loses the rest, "" where that is
// not so, or nodes do not reach their own pods otherwise either. The checksums of pings are not left to cards.
func (c *Case) passesOnlyPings() string {
	if c.Cells.Heard[0] && c.Cells.Local[0] == c.Class {
		return ""
	}
	n := c.Node
	pings, isSure := c.Facts.AnswersPing(locate.Out)
	if c.Scope != locate.ScopeCluster {
		pingsIn, isSureIn := c.Facts.AnswersPing(locate.In)
		pings, isSure = pings && pingsIn, isSure && isSureIn
	}
	if n == none && len(c.healthy) > 0 {
		n = c.healthy[0]
	}
	if l := c.carrier(n); l != nil && pings && isSure {
		return l.Name
	}
	return ""
}

// spoiledOrFiltered names what remains where a tunnel lets only pings pass.
func (c *Case) spoiledOrFiltered() *Verdict {
	device := c.passesOnlyPings()
	if c.Kind != OverlayBroken || device == "" {
		return nil
	}
	v := c.verdict()
	v.Args.Device = device
	return v
}

// spoiledBetween is spoiledOrFiltered between two nodes or parts of a cluster that reach each other themselves.
func (c *Case) spoiledBetween() *Verdict {
	device := c.passesOnlyPings()
	if c.Network == "host" || device == "" {
		return nil
	}
	v := c.verdict()
	v.Args.Device = device
	return v
}

// outsideEnd looks for a tunnel's end that may be right or wrong: nobody can see from inside what it is translated to.
// It is right where packets do get through.
func (c *Case) outsideEnd() *Verdict {
	v := c.byHop(&Broken{Problems: []walk.Problem{walk.OutsideEnd}})
	if v == nil || c.Kind == PodAttachmentBroken || c.passesPings() || c.comeIn(c.receivers()...) != packetsDoNot {
		return nil
	}
	v.Proof = c.Proof
	return v
}
