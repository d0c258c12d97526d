package proof

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// This file is about filters for the packets of a tunnel, and behind it.

// transport describes the outer packets of a node's tunnel, which may be nil.
func (in *Input) transport(n int, l *evidence.Link) evidence.Transport {
	return in.Host(n).Transport(l, in.Stats.Family == mesh.IPv6)
}

// outermostTransport describes the lost packets as they leave a node. It is unknown where eBPF or Open vSwitch may hand
// those of one tunnel to WireGuard.
func (in *Input) outermostTransport(n int) evidence.Transport {
	encrypts := func(l evidence.Link) bool { return l.Kind == "wireguard" && l.Up }
	if dataplane.HasForwarder(in.Host(n)) && slices.ContainsFunc(in.Links(n, mesh.Host), encrypts) {
		return evidence.Transport{}
	}
	return in.transport(n, in.lossyTunnel(n))
}

// namesTransport reports whether a rule singles out the outer packets of a tunnel.
func namesTransport(r *evidence.DropRule, t evidence.Transport) bool {
	isNamed := r.Proto == fmt.Sprint(t.Protocol)
	if t.Protocol == evidence.ProtocolUDP {
		isNamed = r.Proto == "udp" && t.Port != 0 && r.PortLow <= t.Port && t.Port <= r.PortHigh
	}
	return isNamed && !r.Partly && evidence.FiltersOf(r.Family, t.IsIPv6)
}

// tunnelDrops looks for a suspect that drops the packets in which a tunnel wraps the probes.
func tunnelDrops(in *Input, n int) *Result {
	d := in.dropOn(n)
	if d == nil || d.tunnel == nil || in.Network == "host" {
		return nil
	}
	d.Args.Device, d.isOfNode = d.tunnel.Name, in.isTunnelIdle(n)
	return d.Result
}

// tunnelPortDrops is tunnelDrops for a tunnel with a known transport. A rule that names it suffices too.
func tunnelPortDrops(in *Input, n int) *Result {
	l := in.lossyTunnel(n)
	if l == nil || in.Network == "host" {
		return nil
	}
	facts := in.DropsOf(n, func(r *evidence.DropRule) bool { return namesTransport(r, in.transport(n, l)) })
	if v := tunnelDrops(in, n); v != nil {
		v.Facts = append(v.Facts, facts...)
		return in.withTransport(v, n, l)
	}
	if facts == nil || !in.IsNode() || slices.ContainsFunc(in.tests, in.isDropRuledOut) {
		return nil
	}
	v := in.dropped(n, facts...)
	v.At, v.Args.What = walk.Input, undelivered.direction
	if in.Lost == locate.OutOnly {
		v.At, v.Args.What = walk.Output, unsent.direction
	}
	return in.withTransport(v, n, l)
}

// tunnelPortDropsEverywhere is tunnelPortDrops for a fault of all nodes.
func tunnelPortDropsEverywhere(in *Input) *Result {
	return in.onTested(func(n int) *Result {
		if l, v := in.lossyTunnel(n), tunnelDrops(in, n); l != nil && v != nil {
			return in.withTransport(v, n, l)
		}
		return nil
	})
}

// droppedBehindTunnel looks for probes that come out of a node's tunnel and do not reach its pod, while the pod reaches
// other nodes.
func droppedBehindTunnel(in *Input) *Result {
	reachHosts := in.Cells.At(ph, locate.Out) < locate.Mixed && in.Cells.Known[ph][locate.Out] > 0
	if !reachHosts || in.passesPings() || !in.isThrough() {
		return nil
	}
	return in.onTested(func(n int) *Result {
		return firstResult(in.tests, func(t *test) *Result {
			tunnel := in.tunnelOn(t.testPath, n)
			if t.to != n || tunnel == nil || in.leaveTunnel(t, n, tunnel) != yes {
				return nil
			}
			if t.Arrivals(t.To) != experiment.Never && !in.areRequestsLost(t) || in.mayCountOtherDrops(t, n) {
				return nil
			}
			v := in.dropped(n, t.fact(in.Name(n), "probes of a test from "+t.From.Node,
				"come out of "+tunnel.Name+" and do not reach the agent", "delivered"))
			v.Counted = in.countersShow(n, "come out of "+tunnel.Name)
			v.provenBy, v.hasArrived = t, true
			return v
		})
	})
}

// carrier returns the link of a node that wraps the packets of pods, or nil. Where eBPF hands packets to a
// tunnel that no route names, it is the only such link.
func (in *Input) carrier(n int) (found *evidence.Link) {
	s := in.Host(n)
	if s == nil || in.tunnel == "" {
		return nil
	}
	if l := s.Link(in.tunnel); l.IsTunnel() {
		return l
	}
	for i := range s.Links {
		if l := &s.Links[i]; l.Encapsulation().TakesMetadata && l.Up {
			if found != nil {
				return nil
			}
			found = l
		}
	}
	return found
}

// lossyTunnel returns the tunnel of a node that the lost packets take, or nil if its transport is unknown. With direct
// routing, only the packets for some peers take one.
func (in *Input) lossyTunnel(n int) *evidence.Link {
	l := in.carrier(n)
	for i := range in.walks {
		if f := &in.walks[i]; l == nil && (f.to == n || f.from == n) {
			l = in.path(direction{f.from + f.to - n, n}).Tunnel()
		}
	}
	if in.transport(n, l).Protocol == 0 || in.passesPings() {
		return nil
	}
	return l
}

func (in *Input) withTransport(v *Result, n int, l *evidence.Link) *Result {
	v.Args.Device, v.transport = l.Name, in.transport(n, l)
	return v
}

// tunnelPortRemains holds where all look-ups succeed and nothing comes out of the tunnel of a node, or of all nodes, or
// nothing that a node sends by it arrives.
func tunnelPortRemains(in *Input) *Result {
	nodes := in.receivers()
	isInbound := !in.IsNode() || in.Lost == locate.InOnly || in.Lost == locate.BothWays
	isLost := isInbound && len(nodes) > 0 && in.comeIn(nodes...) == packetsDoNot || in.sendsInVain()
	reachHosts := in.Cells.At(ph, locate.Out) < locate.Mixed // which no tunnel leads to
	if in.IsNode() && !(reachHosts && in.isFresh(in.Node) && len(in.Healthy) > 1) {
		return nil
	}
	if in.Kind != causes.OverlayBroken || !isLost || !in.isThrough() ||
		slices.ContainsFunc(in.tests, in.isLostAfterTunnel) {
		return nil
	}
	if l := in.lossyTunnel(nodes[0]); l != nil {
		return in.withTransport(in.remaining(), nodes[0], l)
	}
	return nil
}

// isLostAfterTunnel reports whether the probes of a test come out of the destination's tunnel and are lost then.
func (in *Input) isLostAfterTunnel(t *test) bool {
	l := in.tunnelOn(t.testPath, t.to)
	return l != nil && in.leaveTunnel(t, t.to, l) == yes && in.areRequestsLost(t)
}

// sendsInVain reports whether the lost packets of a node and of its pods go into its tunnel, by a count that began
// after the fault.
func (in *Input) sendsInVain() bool {
	s, at := in.Snapshot(in.Node, mesh.Host)
	l, isSent := s.Carried(in.tunnel), in.Lost == locate.OutOnly && in.Cells.At(hp, locate.Out) == locate.Broken
	return isSent && at.Sub(in.began) >= l.Over && l.Out > 0 && 2*l.Out >= l.In
}

// arrivals says whether packets come out of the tunnels of nodes.
type arrivals int

const (
	packetsDoNot arrivals = iota // as far as anybody tells
	packetsMay                   // they did, but the reading covers time before the fault
	packetsDo
)

func (in *Input) comeIn(nodes ...int) arrivals { return in.arrivalsBy(in.tunnel, nodes...) }

// arrivalsBy compares what a tunnel device received with what it sent. A filter for its port leaves it almost nothing,
// and one behind it everything.
func (in *Input) arrivalsBy(device string, nodes ...int) arrivals {
	var inbound, out uint64
	came := packetsDo
	for _, n := range nodes {
		s, at := in.Snapshot(n, mesh.Host)
		l := s.Carried(device)
		if inbound, out = inbound+l.In, out+l.Out; s != nil && at.Sub(in.began) < l.Over {
			came = packetsMay
		}
	}
	if inbound == 0 || 2*inbound < out {
		return packetsDoNot
	}
	return came
}

// isTunnelIdle reports whether a node's tunnel is seen to send and to receive almost nothing.
func (in *Input) isTunnelIdle(n int) bool {
	l := in.lossyTunnel(n)
	return l != nil && in.isFresh(n) && 2*in.Host(n).Carried(l.Name).In < in.Host(n).Carried(l.Name).Out
}

// receivers are the nodes whose tunnels show whether the lost packets arrive. Those of a pair do not, since other nodes
// send by the same device.
func (in *Input) receivers() []int {
	switch in.Scope {
	case locate.ScopeNode:
		return []int{in.Node}
	case locate.ScopeCluster:
		return in.Healthy
	}
	return nil
}

// passesPings reports whether pings pass where the rest is lost: they take the same tunnel.
func (in *Input) passesPings() bool {
	pingsOut, _ := in.Facts.AnswersPing(locate.Out)
	pingsIn, _ := in.Facts.AnswersPing(locate.In)
	return pingsOut || pingsIn
}
