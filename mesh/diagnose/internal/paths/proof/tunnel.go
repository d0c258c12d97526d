package proof

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

var tunnelRules = []Rule{
	{
		Cause: causes.OverlayDeviceMissing, Kind: causes.OverlayBroken, Symptoms: atTunnel,
		Eval: linkState.own().becomes(absent, onTunnel), Title: "Overlay device {device} does not exist on {node}",
		Remediation: "Start the CNI agent on {node}.", Check: checkTunnel,
	},
	{
		Cause: causes.OverlayDeviceDown, Kind: causes.OverlayBroken, Symptoms: atTunnel | atPair | atCluster,
		Eval: tunnelDown, Title: "Overlay device {device} is down on {holder}", Detail: "{found}",
		Remediation: "{what}", Check: checkTunnel,
	},
	{
		Cause: causes.VXLANPortMismatch, Kind: causes.OverlayBroken, Symptoms: atOverlay | atPair,
		Eval: vxlanPort.differs(onTunnel, anyChange), Title: "{node} uses another vxlan port than the cluster",
		Detail: settingDetail, Remediation: "Align the CNI's backend port on {node}.", Check: checkTunnel,
	},
	{
		Cause: causes.VXLANIDMismatch, Kind: causes.OverlayBroken, Symptoms: atOverlay | atPair,
		Eval: vxlanID.differs(onTunnel, anyChange), Title: "{node} uses another vxlan VNI than the cluster",
		Detail: settingDetail, Remediation: "Align the CNI's backend configuration on {node}.", Check: checkTunnel,
	},
	{
		Cause: causes.OverlayAddressMissing, Kind: causes.OverlayBroken, Symptoms: atTunnel,
		Eval: linkAddress.becomes("none", onTunnel), Title: "Overlay device {device} has lost its address on {node}",
		Detail: "It has one {reference}.", Remediation: restartCNI, Check: "ip addr show {device}; ip route",
	},
	{
		Cause: causes.OverlayAddressMissing, Symptoms: atNodeInside, Eval: linkAddress.becomes("none", onTunnel),
		Title:  "Overlay device {device} has lost its address on {node}",
		Detail: "It has one {reference}, as the source of the node's own packets to pods.", Remediation: restartCNI,
		Check: "ip addr show {device}",
	},
	{
		Cause: causes.OverlayRoutesMissing, Kind: causes.OverlayBroken, Symptoms: atTunnel,
		Eval:  brokenAt{at: []string{walk.Routing}, side: ownSide, isTunnelled: true}.withoutRoute(),
		Title: "Routes to other nodes' pods are missing on {node}", Detail: routeDetail,
		Remediation: restartCNI + " Routes vanish when {device} is taken down, for example by NetworkManager.",
		Check:       "ip route show dev {device}",
	},
	{
		Cause: causes.OverlayPeersMissing, Kind: causes.OverlayBroken, Symptoms: atOverlay | atCluster,
		Eval: firstOf(
			brokenAt{at: []string{walk.Encapsulation}}.by(walk.NoNeighbor, walk.NoEntry),
			when((*Input).IsNode,
				brokenAt{at: []string{walk.Routing}, side: peersSide, isTunnelled: true}.withoutRoute())),
		Title: "Overlay entries for pod traffic are missing on {hopNode}", Detail: hopDetail,
		Remediation: "Restart the CNI agent on {node}, so that it registers again and rewrites its entries.",
		Cluster:     message.Text{Remediation: "Find what deleted them everywhere, and restart the CNI agents."},
		Check:       "ip route; ip neigh show dev {device}; bridge fdb show dev {device}",
	},
	{
		Cause: causes.NeighborEntryMissing, Symptoms: atPair,
		Eval:  brokenAt{at: []string{walk.Encapsulation}}.by(walk.NoNeighbor),
		Title: "{from} has no neighbour entry for the tunnel of {to}", Detail: hopDetail, Remediation: restartCNI,
		Check: "ip neigh show dev {device}",
	},
	{
		Cause: causes.FDBEntryMissing, Symptoms: atPair,
		Eval:  brokenAt{at: []string{walk.Encapsulation}}.by(walk.NoEntry),
		Title: "{from} has no FDB entry for the tunnel of {to}", Detail: hopDetail, Remediation: restartCNI,
		Check: "bridge fdb show dev {device}",
	},
	{
		Cause: causes.VTEPMACWrong, Symptoms: atTunnelEnds,
		Eval:   brokenAt{at: []string{walk.Encapsulation}}.by(walk.WrongMAC),
		Title:  "Pod traffic of {node} goes to a wrong MAC address",
		Pair:   message.Text{Title: "{from} has a wrong MAC address for the tunnel of {to}"},
		Detail: "On {hopNode}, the {what} is {got}, but that device has {want}.", Remediation: restartCNI,
		Cluster: message.Text{
			Title: "Nodes send pod traffic to wrong MAC addresses",
			Remediation: "Find what changes them after the CNI has registered them, such as udev (set " +
				"MACAddressPolicy=none for {device}), then restart the CNI agents.",
		},
		Check: "ip neigh show dev {device}; ip link show {device}",
	},
	{
		Cause: causes.VTEPAddressWrong, Symptoms: atTunnelEnds,
		Eval:  brokenAt{at: []string{walk.Encapsulation}}.by(walk.WrongEnd),
		Title: "Pod traffic of {node} goes to a wrong tunnel endpoint", Detail: hopDetail + " The node has {want}.",
		Remediation: "Correct the address that the CNI registered ({tunnelAddressSource}), then restart the CNI agent.",
		Pair:        message.Text{Title: "{from} has a wrong tunnel endpoint for {to}", Remediation: restartCNI},
		Cluster:     message.Text{Title: "Nodes send pod traffic to wrong tunnel endpoints"}, Check: "{showTunnelEnds}",
	},
	{
		Kind: causes.OverlayBroken, Symptoms: atOverlay | atPair | atCluster, Eval: outsideEnd,
		Title: "Pod traffic goes to a tunnel endpoint that no node has", Detail: hopDetail,
		Possible: []message.Possible{
			{Text: "a translated public address at which the tunnel's UDP port is closed", At: walk.Network},
			{Text: "an outdated address", Cause: causes.VTEPAddressWrong, At: walk.Tunnel},
		},
		Remediation: "Compare it with the node's addresses, and with what the CNI registered ({tunnelAddressSource}).",
		Check:       "bridge fdb show dev {device}; kubectl get nodes -o wide",
	},
	{
		Cause: causes.OverlayDeviceDown, Kind: causes.OverlayBroken, Symptoms: atOverlay,
		Eval: brokenAt{}.by(walk.NoListener), Title: "No socket listens for the tunnel {device} on {node}",
		Detail: hopDetail, Remediation: restartCNI, Check: "ss -lun; " + checkTunnel,
	},
	{
		Cause: causes.TunnelChecksum, Symptoms: atOverlay | atNodeCut | atConnections, Eval: sendsBadChecksums,
		At: atChecksums, Title: "Packets from {node} arrive with a wrong checksum",
		Detail: "{holder} counts and discards the lost probes.",
		Remediation: "Switch off checksum offload on its interface and tunnel (ethtool -K DEV tx off, or " +
			"tx-udp_tnl-segmentation off), or update kernel or driver.",
		Check: "on another node: " + checkChecksums,
	},
	{
		Cause: causes.TunnelChecksum, Symptoms: atOverlay | atConnections, Eval: receivesBadChecksums, At: atChecksums,
		Title: "{node} discards packets for a wrong checksum", Detail: "{setting} counts the lost probes.",
		Remediation: "Try without checksum offload there (ethtool -K DEV rx off) and at the senders (tx off), or " +
			"update kernel or driver.",
		Check: checkChecksums,
	},
	{
		Cause: causes.TunnelChecksum, Kind: causes.OverlayBroken, Symptoms: atCluster, Eval: badChecksumsEverywhere,
		At: atChecksums, Title: "Tunnel packets arrive with wrong checksums on {holder}",
		Detail: "{setting} counts the lost probes. Only pings pass.",
		Remediation: "Switch off checksum offload on all nodes (ethtool -K {device} tx-checksum-ip-generic off), or " +
			"update the driver. This is known of VMware.",
		Check: checkChecksums,
	},
}

const (
	// atTunnel are the symptoms of a node that sends nothing through its tunnel. Until its host agent has lost the pods
	// of other nodes, it seems not to forward.
	atTunnel     = atOverlay | atForwarding
	atTunnelEnds = atOverlay | atPodIngress | atPodEgress | atPair | atCluster
	atChecksums  = walk.Tunnel | walk.Uplink | walk.Network

	restartCNI     = "Restart the CNI agent on {node}."
	checkTunnel    = "ip -d link show {device}"
	checkChecksums = "nstat -az UdpInCsumErrors TcpInCsumErrors; ethtool -k DEV"
)

var (
	vxlanPort = ofVXLAN("%s UDP port", func(v *evidence.VXLAN) uint32 { return uint32(v.Port) })
	vxlanID   = ofVXLAN("%s VNI", func(v *evidence.VXLAN) uint32 { return v.ID })
)

// ofVXLAN is a setting of vxlan devices. It is 0 where a program chooses it for each packet.
func ofVXLAN(name string, get func(*evidence.VXLAN) uint32) setting[uint32] {
	return ofLink(name, allPeers, func(l *evidence.Link) (uint32, bool) {
		if l.VXLAN == nil {
			return 0, false
		}
		return get(l.VXLAN), get(l.VXLAN) != 0
	})
}

// tunnelDown looks for a tunnel device that is down, and says what it takes to bring it up.
func tunnelDown(in *Input) *Result {
	v := linkState.becomes("down", onTunnel)(in)
	if v == nil || in.Scope == locate.ScopeCluster && in.Kind != causes.OverlayBroken {
		return nil
	}
	isRouted := func(s *evidence.Snapshot) bool {
		return !s.HasRead("routes") ||
			slices.ContainsFunc(s.Routes, func(r evidence.Route) bool { return r.Dev == v.Args.Device })
	}
	v.Args.What = "Bring it up."
	if l := portHolder(in.Host(v.Culprit), v.Args.Device); l != nil {
		v.Args.Found = fmt.Sprintf("It cannot come up while %s has its UDP port %d.", l.Name, l.VXLAN.Port)
		v.Args.What = fmt.Sprintf("If %s is left from a former CNI, delete it, then restart the CNI agent.", l.Name)
	} else if in.Scope == locate.ScopeCluster || in.Most(isRouted) {
		v.Args.What = "Bring it up and restart the CNI agent, since routes and neighbours do not return by themselves."
	}
	return v
}

// portHolder returns the vxlan device that keeps another from its port. The kernel shares a port only among devices
// that all have a VNI, or all have none.
func portHolder(s *evidence.Snapshot, name string) *evidence.Link {
	if s == nil || s.Link(name).VXLAN == nil {
		return nil
	}
	own := s.Link(name).VXLAN
	for i := range s.Links {
		if l := &s.Links[i]; l.Up && l.VXLAN != nil && l.VXLAN.Port == own.Port && (l.VXLAN.ID == 0) != (own.ID == 0) {
			return l
		}
	}
	return nil
}

// isTunnel reports whether a link of a node is a tunnel.
func (in *Input) isTunnel(n int, name string) bool {
	l := in.Host(n).Link(name)
	return l != nil && walk.IsTunnel(l.Kind)
}

// passesOnlyPings is the device of a tunnel through UDP that lets pings through and loses the rest, "" where that is
// not so, or nodes do not reach their own pods otherwise either. The checksums of pings are not left to cards.
func (in *Input) passesOnlyPings() string {
	if in.Cells.Heard[0] && in.Cells.Local[0] == in.Class {
		return ""
	}
	n := in.Node
	pings, isSure := in.Facts.AnswersPing(locate.Out)
	if in.Scope != locate.ScopeCluster {
		pingsIn, isSureIn := in.Facts.AnswersPing(locate.In)
		pings, isSure = pings && pingsIn, isSure && isSureIn
	}
	if n == none && len(in.Healthy) > 0 {
		n = in.Healthy[0]
	}
	if l := in.carrier(n); l.Encapsulation().TakesMetadata && pings && isSure {
		return l.Name
	}
	return ""
}

// spoiledOrFiltered names what remains where a tunnel lets only pings pass, and the hosts reach each other.
func spoiledOrFiltered(in *Input) *Result {
	device, isBetween := in.passesOnlyPings(), in.Symptom()&(atPair|atGroups) != 0 && in.Network != "host"
	if in.Kind != causes.OverlayBroken && !isBetween || device == "" {
		return nil
	}
	return in.result().with(Args{Device: device})
}

// outsideEnd looks for a tunnel's end that may be right or wrong: nobody can see from inside what it is translated to.
// It is right where packets do get through.
func outsideEnd(in *Input) *Result {
	v := brokenAt{}.by(walk.OutsideEnd)(in)
	if v == nil || in.Kind == causes.PodAttachmentBroken || in.passesPings() ||
		in.comeIn(in.receivers()...) != packetsDoNot {
		return nil
	}
	v.Proof = in.Proof
	return v
}

// badChecksums returns the result that a node or its agent's pod discards the lost probes for their checksum, or nil.
func (in *Input) badChecksums(n int) *Result {
	counters := []evidence.Counter{evidence.UDPInCsumErrors, evidence.UDP6InCsumErrors, evidence.TCPInCsumErrors}
	for _, counter := range counters {
		for _, network := range []mesh.Network{mesh.Host, mesh.Pod} {
			if v := in.counted(in.responding(n, network, ofCounters(counter)), counter.String()); v != nil {
				return v.with(Args{Setting: counter.String(), Holder: in.Name(n)})
			}
		}
	}
	return nil
}

// withChecksumKind sets the kind of a result about checksums, which may be nil.
func (in *Input) withChecksumKind(v *Result) *Result {
	switch {
	case v == nil:
	case in.Symptom() == atNodeCut:
		v.Kind = causes.NodeUnreachable
	case in.Symptom() == atConnections:
		v.Kind = causes.ProtocolBlocked
	}
	return v
}

// sendsBadChecksums looks for a peer that discards the packets of the suspect node for their checksum.
func sendsBadChecksums(in *Input) *Result { return in.withChecksumKind(in.onPeers(in.badChecksums)) }

// receivesBadChecksums looks for a suspect node that discards the packets of others for their checksum.
func receivesBadChecksums(in *Input) *Result {
	if !in.IsNode() {
		return nil
	}
	return in.withChecksumKind(in.badChecksums(in.Node))
}

// badChecksumsEverywhere looks for a tunnel that passes only pings, because nodes discard the rest for its checksum.
func badChecksumsEverywhere(in *Input) *Result {
	device, v := in.passesOnlyPings(), in.onTested(in.badChecksums)
	if v == nil || device == "" {
		return nil
	}
	v.Args.Device = device
	return v
}
