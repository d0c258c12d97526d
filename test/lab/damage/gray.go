package damage

import (
	"time"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

// FirstGraySeed is the seed from which on all damage is gray.
const FirstGraySeed = 1_000_000

// grayNodes in grayRacks are the fewest among which a rack differs from a node and from the rest.
const grayNodes, grayRacks = 6, 3

// gray draws a gray fault. Its share is high enough for a small lab to show it within minutes.
func (g *generator) gray() Damage {
	const ms, s = time.Millisecond, time.Second
	f := lab.Gray{Node: g.node, Direction: pick(g, lab.Inbound, lab.Outbound, lab.BothWays)}
	// In a VPC, packets between the pods of one rack pass its uplink as well.
	if g.IntN(3) == 0 && g.lab.Config().Plane != lab.AWSVPC {
		f.Node, f.Rack = 0, 2+g.IntN(grayRacks-1)
	}
	f.Sort = pick(g, lab.PacketLoss, lab.PacketLoss, lab.LargePacketLoss, lab.ConnectionLoss, lab.QueryLoss,
		lab.Corruption, lab.Outages, lab.Stalls)
	switch f.Sort {
	case lab.PacketLoss:
		f.Share = pick(g, 0.01, 0.02, 0.03, 0.05, 0.1)
	case lab.QueryLoss:
		f = lab.Gray{Sort: f.Sort, Share: pick(g, 0.1, 0.15, 0.2)}
	case lab.Outages:
		f.Direction, f.Length, f.Period = lab.BothWays, pick(g, s, 1500*ms, 2*s), pick(g, 15*s, 20*s, 30*s)
	case lab.Stalls:
		f = lab.Gray{Sort: f.Sort, Node: g.node,
			Length: pick(g, 80*ms, 150*ms, 300*ms), Period: pick(g, 1300*ms, 2*s, 3100*ms)}
	default:
		f.Share = pick(g, 0.1, 0.15, 0.2)
	}
	return Gray(g.lab, f)
}

// Gray returns a gray fault as a damage.
func Gray(l *lab.Lab, f lab.Gray) Damage {
	d := Damage{Class: string(f.Sort), Patience: patienceFor(f, l.Nodes()), fault: &f}
	d.Nodes, d.Hops, d.Gray = names(f.Nodes(l)...), []string{oracle.Fabric}, truthOf(f)
	if f.Sort == lab.QueryLoss {
		d.Hops = []string{oracle.IntoNode}
	}
	return d
}

func truthOf(f lab.Gray) *oracle.Gray {
	kind, smallShare := "partial_loss", 0.0
	m := oracle.Measure{Effect: "lost", Traffic: "packets", Direction: string(f.Direction), Share: f.Share}
	switch f.Sort {
	case lab.LargePacketLoss:
		m.Traffic = "large_packets"
	case lab.LossBySize:
		const smallProbe = 175 // bytes, between a bare and a tunnelled one as the fault rounds them
		m.Traffic, smallShare = "large_packets", f.Share*smallProbe/lab.NodeMTU
	case lab.ConnectionLoss:
		m.Traffic = "connections"
	case lab.FlowLoss:
		kind = "flow_blackhole"
	case lab.QueryLoss:
		kind, m.Traffic = "dns_failing", "queries"
	case lab.Corruption:
		kind, m.Effect, m.Traffic = "data_corruption", "corrupt", "large_packets"
	case lab.Outages:
		kind, m.Effect, m.Direction = "repeated_outages", "interrupted", ""
		m.Seconds, m.PeriodSeconds = f.Length.Seconds(), f.Period.Seconds()
	case lab.Stalls: // the median packet of a stall arrives in its middle
		kind, m.Effect = "high_latency", "late"
		m.Seconds, m.Share = f.Length.Seconds()/2, f.Length.Seconds()/f.Period.Seconds()
	case lab.SlowLink:
		kind, m = "link_slow", oracle.Measure{}
	}
	return &oracle.Gray{Kind: kind, Measure: m, SmallShare: smallShare}
}

// patienceFor returns a minute more than a fault takes to hit so many regular probes that chance cannot hide it.
func patienceFor(f lab.Gray, nodes int) time.Duration {
	const hits = 50
	// Each second, a node receives a request or a reply on eight paths for each peer.
	perSecond, share := float64(8*(nodes-1)), f.Share
	switch f.Sort {
	case lab.SlowLink:
		return 2 * time.Minute
	case lab.Outages:
		return time.Minute + 3*f.Period
	case lab.Stalls:
		share = f.Length.Seconds() / f.Period.Seconds()
	case lab.QueryLoss:
		perSecond = 0.4 * float64(nodes)
	case lab.LargePacketLoss, lab.LossBySize, lab.ConnectionLoss, lab.Corruption:
		perSecond = 3
	}
	return time.Minute + time.Duration(hits/(perSecond*share))*time.Second
}
