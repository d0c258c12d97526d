package pattern

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/roster"
)

// This file tests which of a suspect's paths fail.

// IsNode reports whether the suspect is one node.
func (p *Pattern) IsNode() bool { return p.Scope == locate.ScopeNode }

// IsCluster reports whether the suspect is the whole cluster.
func (p *Pattern) IsCluster() bool { return p.Scope == locate.ScopeCluster }

// IsOneWay reports whether packets are known to be lost in one direction only.
func (p *Pattern) IsOneWay() bool { return p.Lost == locate.OutOnly || p.Lost == locate.InOnly }

// PodsFail reports whether paths to pods fail.
func (p *Pattern) PodsFail() bool { return p.Cells.Touches(pp) || p.Cells.Touches(hp) }

// IsInside reports whether only paths inside nodes fail.
func (p *Pattern) IsInside() bool {
	return p.Inside || p.IsNode() && p.Cells.Touched(locate.Out)|p.Cells.Touched(locate.In) == 0
}

// FailsInside reports whether a path inside the suspect node fails in the same way, which no network between nodes can
// cause.
func (p *Pattern) FailsInside() bool {
	c := &p.Cells
	return c.Heard[mesh.Pod] && c.Local[mesh.Pod] == p.Class || c.Heard[mesh.Host] && c.Local[mesh.Host] == p.Class
}

// MayFailInside is FailsInside, or true if the pod agents that would show it have fallen silent.
func (p *Pattern) MayFailInside() bool {
	_, areSilent := p.reporting(mesh.Pod)
	return p.FailsInside() || areSilent || p.IsNode() && p.Reports.Late[mesh.Pod]
}

// IsLocalPartOfMore reports whether the suspect's local paths are dead, and only established flows keep others alive.
func (p *Pattern) IsLocalPartOfMore() bool { return p.IsWithinNode() && p.Cells.IsNewLost() }

// AreHostsUnheard reports whether no path that begins at a host is known.
func (p *Pattern) AreHostsUnheard() bool {
	return p.Cells.Known[hh] == [locate.Ways]int32{} && p.Cells.Known[hp] == [locate.Ways]int32{}
}

// Spares reports whether paths of a kind are known and do not fail.
func (p *Pattern) Spares(k mesh.PathKind) bool {
	return p.Cells.Known[k][locate.Out] > 0 && !p.Cells.Touches(k)
}

// Inward is the way of the paths into the suspect. Those of the whole cluster all count as outward.
func (p *Pattern) Inward() locate.Way {
	if p.IsCluster() {
		return locate.Out
	}
	return locate.In
}

// IsEnd reports whether a suspect node itself, and not only its pods, is an end of failing paths.
func (p *Pattern) IsEnd(n int) bool {
	out, back := locate.Out, locate.In
	if n == p.B {
		out, back = back, out
	}
	if p.Cells.Touches(hh) || p.Cells.At(hp, out) >= locate.Mixed || p.Cells.At(ph, back) >= locate.Mixed {
		return true
	}
	return p.Cells.Heard[mesh.Host] && p.Cells.Local[mesh.Host] == p.Class || p.IsInside()
}

// IsWalled reports whether new connections to the node itself fail too, so that the failing pod paths are only a part
// of the fault. Established flows live on, and the node's UDP probes die one by one.
func (p *Pattern) IsWalled() bool {
	onlyNewFail := func(w locate.Way) bool {
		fresh, rest := p.Cells.Fresh[hh][w], p.Cells.Known[hh][w]-p.Cells.Bad[hh][w]
		return fresh > 0 && 10*fresh >= 7*rest
	}
	return onlyNewFail(locate.In) && !onlyNewFail(locate.Out) && p.Cells.At(hh, locate.In) != locate.Broken
}

// KindToFollow is the failing kind of path that shows most: that between hosts if the physical network is affected.
func (p *Pattern) KindToFollow() mesh.PathKind {
	order := []mesh.PathKind{pp, hp, ph}
	if p.losesRequests(ph) && !p.losesRequests(hp) { // host-to-pod paths lose only their replies
		order = []mesh.PathKind{pp, ph}
	}
	if p.Network == "host" {
		order = slices.Insert(order, 0, hh)
	}
	for _, k := range order {
		if p.Cells.Touches(k) {
			return k
		}
	}
	return pp
}

// losesRequests reports whether paths of a kind fail in the only direction in which packets are lost.
func (p *Pattern) losesRequests(k mesh.PathKind) bool {
	way := locate.Out
	if p.Lost == locate.InOnly {
		way = locate.In
	}
	return p.IsOneWay() && p.Cells.At(k, way) >= locate.Mixed
}

// Ends returns samples of the two sets of nodes between which the suspect's paths run.
func (p *Pattern) Ends() (some, others []int) {
	const few, many = 8, 64
	switch p.Scope {
	case locate.ScopeNode:
		return []int{p.Node}, locate.Spread(p.Stats.PeersOf(p.Node), many)
	case locate.ScopePair:
		return []int{p.A}, []int{p.B}
	case locate.ScopeGroups:
		return locate.Spread(p.Groups[0], few), locate.Spread(slices.Concat(p.Groups[1:]...), few)
	}
	some = locate.Spread(p.Stats.All(), few)
	return some, some
}

// PathCount counts paths whose state is known. A failing ping alone does not make one bad.
type PathCount struct{ Known, Bad int }

// IsHealthy reports whether at most one path in twenty is bad.
func (c PathCount) IsHealthy() bool { return c.Known > 0 && 20*c.Bad <= c.Known }

// Count counts the paths of a kind from some nodes to others, or back.
func (p *Pattern) Count(kind mesh.PathKind, w locate.Way, some, others []int) (c PathCount) {
	if w == locate.In {
		some, others = others, some
	}
	for _, a := range some {
		for _, b := range others {
			symptoms, isKnown := p.Stats.Symptoms(a, b, kind)
			if a == b || !isKnown {
				continue
			}
			c.Known++
			if symptoms.Gravest() < locate.ICMPOnly {
				c.Bad++
			}
		}
	}
	return c
}

// HostsFail reports whether most host paths of a pair, or between the two parts of a split, are bad.
func (p *Pattern) HostsFail() bool {
	if len(p.Groups) != 2 && p.Scope != locate.ScopePair {
		return false
	}
	some, others := p.Ends()
	out, back := p.Count(hh, locate.Out, some, others), p.Count(hh, locate.In, some, others)
	return 2*(out.Bad+back.Bad) > out.Known+back.Known
}

// SomePeers returns the nodes with which the suspect node fails, if it works with others; otherwise nil. In a large
// mesh, a path that looks healthy may not have been probed since.
func (p *Pattern) SomePeers() (bad []int) {
	const maxFresh = 100
	if !p.IsNode() || p.Class != locate.Unreachable || len(p.Stats.Nodes) > maxFresh {
		return nil
	}
	kind, hasHealthy := p.KindToFollow(), false
	for m := range p.Stats.Nodes {
		node, peer := []int{p.Node}, []int{m}
		out, back := p.Count(kind, locate.Out, node, peer), p.Count(kind, locate.In, node, peer)
		if out.Bad+back.Bad > 0 {
			bad = append(bad, m)
		}
		hasHealthy = hasHealthy || out.IsHealthy() && back.IsHealthy()
	}
	if !hasHealthy {
		return nil
	}
	return bad
}

func isNode(p *Pattern) bool          { return p.IsNode() }
func isPair(p *Pattern) bool          { return p.Scope == locate.ScopePair }
func isCluster(p *Pattern) bool       { return p.IsCluster() }
func isOneWay(p *Pattern) bool        { return p.IsOneWay() }
func isInside(p *Pattern) bool        { return p.IsInside() }
func podsFail(p *Pattern) bool        { return p.PodsFail() }
func areHostsUnheard(p *Pattern) bool { return p.AreHostsUnheard() }
func isScattered(p *Pattern) bool     { return p.IsCluster() && p.Partial }
func isAlone(p *Pattern) bool         { return p.Alone && p.Class == locate.Unreachable }
func isUnencrypted(p *Pattern) bool   { return !p.IsEncrypted }

func fails(k mesh.PathKind) condition  { return func(p *Pattern) bool { return p.Cells.Touches(k) } }
func spares(k mesh.PathKind) condition { return func(p *Pattern) bool { return p.Spares(k) } }

// hostsFailBothWays reports whether the host network fails, and is not known to work from either end.
func hostsFailBothWays(p *Pattern) bool {
	works := func(w locate.Way) bool { return p.Cells.Known[hh][w] > 0 && p.Cells.Bad[hh][w] == 0 }
	return p.Cells.Touches(hh) && !works(locate.Out) && !works(locate.In)
}

// areHostsCut reports whether the host network fails, and with it the pod network.
func areHostsCut(p *Pattern) bool {
	broken := p.Cells.Broken(locate.Out) | p.Cells.Broken(locate.In)
	return p.Class == locate.Unreachable && broken.Has(hh) && p.PodsFail()
}

func isUnanswered(p *Pattern) bool { return p.losesReplies(p.Lost) }

// losesReplies reports whether packets that are lost in a direction can only be replies between hosts.
func (p *Pattern) losesReplies(lost locate.Direction) bool {
	if p.Class != locate.Unreachable || !p.Cells.Touches(hh) || len(p.Suspects()) == 0 {
		return false
	}
	works := func(w locate.Way) bool { return p.Cells.Known[hh][w] > 0 && p.Cells.Touched(w) == 0 }
	return lost == locate.InOnly && works(locate.In) || lost == locate.OutOnly && works(locate.Out)
}

// blockedNetworks reports which networks of a node, or of all nodes, take no connections, if they can open them.
func (p *Pattern) blockedNetworks() (pods, hosts bool) {
	opensConnections := p.IsNode() && p.Cells.Broken(locate.Out) == 0
	if !p.IsCluster() && !opensConnections {
		return false, false
	}
	return p.PodsFail(), p.Cells.Touches(hh) || p.Cells.At(ph, p.Inward()) >= locate.Mixed
}

// isIntoPods reports whether only pods take no new connections. Flows from before a policy live on in conntrack.
func isIntoPods(p *Pattern) bool {
	pods, hosts := p.blockedNetworks()
	return pods && !hosts
}

// isIntoHosts reports whether only hosts take no connections.
func isIntoHosts(p *Pattern) bool {
	pods, hosts := p.blockedNetworks()
	if pods {
		return false
	}
	if p.IsCluster() {
		return p.Cells.Touches(hh) && (p.Spares(pp) || p.Spares(hp))
	}
	return hosts && p.Cells.Broken(locate.In) != 0
}

// arePodsDetached reports whether nodes do not reach even their own pods, and these do not report or fail likewise.
func arePodsDetached(p *Pattern) bool {
	c := &p.Cells
	if c.Local[mesh.Pod] != p.Class {
		return false
	}
	if c.Touches(ph) && c.Local[mesh.Host] == p.Class {
		return true
	}
	ofPods := c.Known[pp][locate.Out] + c.Known[ph][locate.Out]
	ofHosts := c.Known[hp][locate.Out] + c.Known[hh][locate.Out]
	return 5*ofPods <= ofHosts && c.Heard[mesh.Pod] && !arePinged(p)
}

// isOverlayWide reports whether nodes do not reach the pods of others either, or have no agents that could tell.
func isOverlayWide(p *Pattern) bool {
	hasHostAgent := func(n locate.Node) bool { return n.Agent[mesh.Host] >= 0 }
	return p.Cells.Touches(hp) || !slices.ContainsFunc(p.Stats.Nodes, hasHostAgent)
}

// isKnownFilter reports whether only paths fail that were found to be filtered. Once their established flows have
// ended, they look like those of a broken tunnel.
func isKnownFilter(p *Pattern) bool { return p.Cells.Touched(locate.Out)&^p.filteredKinds == 0 }

// othersLoseConnections reports whether paths fail between the nodes that are not suspected. A network that loses many
// segments makes any agent seem to hang.
func othersLoseConnections(p *Pattern) bool {
	c := p.Count(p.KindToFollow(), locate.Out, p.controls, p.controls)
	return 4*c.Bad > c.Known
}

// ProbePort returns the port at which an affected agent answers probes.
func (p *Pattern) ProbePort() uint16 { return p.someAgent().ProbePort }

// GossipPort returns the port at which they gossip.
func (p *Pattern) GossipPort() uint16 { return p.someAgent().GossipPort }

func (p *Pattern) someAgent() *roster.Member {
	some, _ := p.Ends()
	return p.Stats.View.Agent(int(slices.Max(p.Stats.Nodes[some[0]].Agent[:])))
}
