package pool

import (
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
)

// Place is the paths between two sorted sets of nodes. The zero value is the whole cluster.
type Place struct {
	Nodes []int
	// Peers is nil for all other nodes.
	Peers []int
	// HasInside is set if the paths among Nodes belong to it too.
	HasInside bool
}

// IsCluster reports whether the place has all paths.
func (p Place) IsCluster() bool { return p.Nodes == nil }

// IsNode reports whether it has those of one node.
func (p Place) IsNode() bool { return len(p.Nodes) == 1 && p.Peers == nil }

// IsPair reports whether it has those between two nodes.
func (p Place) IsPair() bool { return len(p.Nodes) == 1 && len(p.Peers) == 1 }

func (p Place) equal(o Place) bool {
	return slices.Equal(p.Nodes, o.Nodes) && slices.Equal(p.Peers, o.Peers)
}

// renumber reports whether anything is left of the place.
func (p *Place) renumber(numbers []int) bool {
	for _, set := range []*[]int{&p.Nodes, &p.Peers} {
		var kept []int
		for _, n := range *set {
			if numbers[n] >= 0 {
				kept = append(kept, numbers[n])
			}
		}
		if kept == nil && *set != nil {
			return false
		}
		*set = kept
	}
	return true
}

// between returns the place between two sets of so many nodes in all, with the smaller set first. other is nil for the
// rest.
func between(one, other []int, nodes int) Place {
	if other == nil {
		other = Others(one, nodes)
	}
	if len(other) < len(one) || len(other) == len(one) && slices.Compare(other, one) < 0 {
		one, other = other, one
	}
	if len(one)+len(other) == nodes && nodes > 2 {
		other = nil
	}
	return Place{Nodes: one, Peers: other}
}

// Others returns those of so many nodes that are not in a sorted set.
func Others(set []int, nodes int) (rest []int) {
	for n := range nodes {
		if len(set) > 0 && set[0] == n {
			set = set[1:]
		} else {
			rest = append(rest, n)
		}
	}
	return rest
}

// way is the direction of a packet or a path, seen from the nodes of a place.
type way uint8

const (
	outward way = iota
	inward
	ways = 2
)

// Paths is a set of sorts of path. A sort is a kind of path, from the nodes of a place or to them.
type Paths uint8

const pathSorts = ways * mesh.PathKinds

func sortOf(k mesh.PathKind, w way) int { return int(w)*mesh.PathKinds + int(k) }

// From reports whether the set has the paths of a kind that begin at the place's nodes.
func (p Paths) From(k mesh.PathKind) bool { return p.has(sortOf(k, outward)) }

// To reports whether it has those that end there.
func (p Paths) To(k mesh.PathKind) bool { return p.has(sortOf(k, inward)) }

func (p Paths) has(sort int) bool { return p>>sort&1 != 0 }

const (
	fromNodes Paths = 1<<mesh.PathKinds - 1
	allPaths        = fromNodes | fromNodes<<mesh.PathKinds
	eitherEnd Paths = 1 | 1<<mesh.PathKinds

	betweenPods  = eitherEnd << mesh.PodToPod
	betweenHosts = eitherEnd << mesh.HostToHost
	podsToHosts  = eitherEnd << mesh.PodToHost
	// overlay passes a tunnel where there is one, and ownPods the links of the place's pods.
	overlay = betweenPods | eitherEnd<<mesh.HostToPod
	ownPods = betweenPods | podsToHosts&fromNodes | overlay&^fromNodes
)

// selection chooses packets of a place: for each of their ways, the sorts of path.
type selection [ways]Paths

func both(p Paths) selection { return selection{p, p} }

// counts has a number for each way of a packet and sort of path.
type counts [ways][pathSorts]float64

func (c *counts) sum(of selection) (sum float64) {
	for w := range c {
		for sort, n := range c[w] {
			if of[w].has(sort) {
				sum += n
			}
		}
	}
	return sum
}

// matcher says of each node whether it is among a place's nodes, and among its peers.
type matcher []struct{ isNode, isPeer bool }

func (p Place) matcher(nodes int) matcher {
	m := make(matcher, nodes)
	for n := range m {
		m[n].isNode, m[n].isPeer = p.IsCluster(), p.Peers == nil
	}
	for _, n := range p.Nodes {
		m[n].isNode, m[n].isPeer = true, p.HasInside
	}
	for _, n := range p.Peers {
		m[n].isPeer = true
	}
	return m
}

// goes reports whether the packet of an event went a way of the place. One among its nodes goes both.
func (m matcher) goes(e *event, w way) bool {
	ends := e.ends()
	return m[ends[w]].isNode && m[ends[1-w]].isPeer
}

func (m matcher) has(e *event) bool { return m.goes(e, outward) || m.goes(e, inward) }

// joins reports whether the paths between two nodes belong to the place.
func (m matcher) joins(a, b int) bool {
	return m[a].isNode && m[b].isPeer || m[b].isNode && m[a].isPeer
}

// overlaps reports whether two places have paths in common.
func (m matcher) overlaps(o matcher) bool {
	var nodes, peers, nodesAsPeers, peersAsNodes bool
	for n := range m {
		nodes, peers = nodes || m[n].isNode && o[n].isNode, peers || m[n].isPeer && o[n].isPeer
		nodesAsPeers = nodesAsPeers || m[n].isNode && o[n].isPeer
		peersAsNodes = peersAsNodes || m[n].isPeer && o[n].isNode
	}
	return nodes && peers || nodesAsPeers && peersAsNodes
}

func (m matcher) selects(e *event, of selection) bool {
	return m.goes(e, outward) && of[outward].has(e.sort(outward)) ||
		m.goes(e, inward) && of[inward].has(e.sort(inward))
}

// sort returns that of the event's path, at a place from which its packet went a way.
func (e *event) sort(w way) int {
	if e.fate == probe.FateReplyLost {
		w = 1 - w
	}
	return sortOf(e.path, w)
}

// count counts the events of the place that have none of some marks.
func (m matcher) count(events []event, unless marks) (c counts) {
	for i := range events {
		for w := range way(ways) {
			if e := &events[i]; e.marks&unless == 0 && m.goes(e, w) {
				c[w][e.sort(w)]++
			}
		}
	}
	return c
}

func (m matcher) mark(events []event, with marks) {
	for i := range events {
		if e := &events[i]; e.marks&(claimed|deferred) != claimed && m.has(e) {
			e.marks = e.marks&^deferred | with
		}
	}
}
