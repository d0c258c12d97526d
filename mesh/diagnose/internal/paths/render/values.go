package render

import (
	"cmp"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// remedyContext returns the values that all remedies of paths can name.
func (w *writer) remedyContext() remedy.Context {
	stats, node, path := w.Pattern.Stats, w.context.Example, w.examplePath()
	addr := func(n int, network mesh.Network) remedy.Value { return remedy.Addr(stats.Addr(n, network)) }
	peer, target := path.to, addr(path.to, path.destination)
	if path.from != node {
		peer, target = path.from, addr(path.from, path.source)
	}
	c := w.Context(w.name(node), stats.Family == mesh.IPv6)
	c.Peer, c.HasNeverWorked = w.name(peer), w.context.HasNeverWorked
	c.Values = c.Values.With(remedy.Values{
		"device": remedy.Device(w.Verdict.Args.Device), "tunnel": remedy.Device(w.context.Tunnel),
		"uplink": remedy.Device(w.context.Uplink),
		"port":   remedy.Number(w.Pattern.ProbePort()), "gossipPort": remedy.Number(w.Pattern.GossipPort()),
		"nodeIP": addr(node, mesh.Host), "peerIP": addr(peer, mesh.Host),
		"podIP": addr(node, mesh.Pod), "peerPodIP": addr(peer, mesh.Pod),
		"targetIP": target, "probeFilter": w.probeFilter(path),
	})
	doBothStall := w.Pattern.Class == locate.TCPOnly && w.Pattern.Cells.Touches(hh) && w.Pattern.Cells.Touches(pp)
	if doBothStall || w.areBothAgentsSilent() {
		c.Values = c.Values.With(remedy.OfAgents("both")) // the location names only the host network
	}
	if denials := w.Verdict.Policies.Denials; len(denials) > 0 {
		c.Values = c.Values.With(denials[0].Values())
	}
	return c
}

// path is a path between the agents of two nodes.
type path struct {
	from, to            int
	source, destination mesh.Network
}

// examplePath returns a path between the example node and another one, preferably a bad path.
func (w *writer) examplePath() path {
	p, node, kind := w.Pattern, w.context.Example, w.Pattern.KindToFollow()
	source, destination := kind.Ends()
	peers, others := p.Ends()
	if slices.Contains(peers, node) {
		peers = others
	}
	best := path{node, none, source, destination}
	for _, peer := range peers {
		if peer == node || node == none {
			continue
		}
		for _, ends := range [][2]int{{node, peer}, {peer, node}} {
			if state := p.Stats.Path(ends[0], ends[1], kind).State; state == probe.Failing || state == probe.Degraded {
				return path{ends[0], ends[1], source, destination}
			}
		}
		best.to = peer
	}
	return best
}

// probeFilter returns the expression with which tcpdump shows the probes of a path between its nodes.
func (w *writer) probeFilter(p path) remedy.Value {
	stats, t := w.Pattern.Stats, w.context.Transport
	if p.destination == mesh.Pod && t.Protocol != 0 {
		outer := remedy.Words("proto %s", remedy.Number(t.Protocol))
		if t.Protocol == evidence.ProtocolUDP && t.Port != 0 {
			outer = remedy.Words("udp port %s", remedy.Number(t.Port))
		}
		return remedy.Words("host %s and host %s and %s", w.outerAddr(p.from, p.to), w.outerAddr(p.to, p.from), outer)
	}
	probes := remedy.Words("port %s", remedy.Number(w.Pattern.ProbePort()))
	switch {
	case w.Pattern.Class == locate.TCPOnly:
		probes = remedy.Words("tcp %s", probes)
	case w.Pattern.Class == locate.ICMPOnly && stats.Family == mesh.IPv6:
		probes = remedy.Words("icmp6")
	case w.Pattern.Class == locate.ICMPOnly:
		probes = remedy.Words("icmp")
	case w.Pattern.Connects:
		probes = remedy.Words("udp %s", probes)
	}
	to, from := remedy.Addr(stats.Addr(p.to, p.destination)), stats.Addr(p.from, p.source)
	if host := cmp.Or(stats.Addr(p.from, mesh.Host), from); host != from { // the node may masquerade its pods
		return remedy.Words("'host %s and (host %s or host %s) and %s'",
			to, remedy.Addr(from), remedy.Addr(host), probes)
	}
	return remedy.Words("host %s and host %s and %s", to, remedy.Addr(from), probes)
}

// outerAddr returns the address that a node has in the tunnel's packets from a peer. The tunnel may end at another card
// than host paths do, whose address is only the default.
func (w *writer) outerAddr(n, peer int) remedy.Value {
	t := w.context.Transport
	if end := w.context.TunnelEnd(n, peer); end.IsValid() && t.Dev == w.context.Tunnel && end.Is6() == t.IsIPv6 {
		return remedy.Addr(end)
	}
	i, isKnown := w.View.Find(mesh.Key{Node: w.name(n), Network: mesh.Host})
	switch {
	case !isKnown:
		return remedy.Value{}
	case t.IsIPv6:
		return remedy.Addr(w.View.Agent(i).IPv6)
	}
	return remedy.Addr(w.View.Agent(i).IPv4)
}
