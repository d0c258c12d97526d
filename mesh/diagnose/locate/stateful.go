package locate

import (
	"netchecker/mesh"
	"netchecker/probe"
)

// Behind a stateful filter that admits nothing new, the established flows end one by one. Some paths of the node are
// then dead while the others fail only in TCP, and they change sides from round to round. This file makes all of them
// TCPOnly, so that they are one suspect.

// closure says which paths of a node carry no connections.
type closure struct {
	// closed are the kinds of which nearly no path connects or several are dead, as in a split. filtered are those of
	// them behind a stateful filter.
	closed, filtered [Ways]Kinds
}

// flowCounts counts the votes on one kind and way of a node.
type flowCounts struct {
	known, dead int
	// alive paths fail only in TCP. Those that are losing also lose some UDP flows.
	alive, losing int
}

func (f *flowCounts) add(v *vote) {
	f.known++
	switch {
	case v.symptoms.Has(Unreachable):
		f.dead++
	case v.symptoms == 1<<TCPOnly:
		f.alive++
		if (mesh.Cell{States: v.states}).ProbeState(probe.UDP) == probe.Degraded {
			f.losing++
		}
	}
}

// closureOf wants lost UDP flows as well. Where only TCP is blocked, a dead path is a second and worse fault.
func closureOf(counts *[mesh.PathKinds][Ways]flowCounts) (c closure) {
	const leastPaths, leastAlive, leastOfSplit = 2, 3, 3
	var sum flowCounts
	for k := range counts {
		for w, f := range counts[k] {
			if f.dead >= leastOfSplit {
				c.closed[w] |= 1 << k
			}
			if !(share{f.dead + f.alive, f.known}).isNearlyAll() {
				continue
			}
			c.closed[w] |= 1 << k
			if f.known >= leastPaths && f.alive > 0 {
				c.filtered[w] |= 1 << k
				sum.dead += f.dead
				sum.alive += f.alive
				sum.losing += f.losing
			}
		}
	}
	if sum.alive < leastAlive || sum.alive <= sum.dead || 3*sum.losing <= sum.alive {
		c.filtered = [Ways]Kinds{}
	}
	return c
}

// findStatefulFilters sets PathStats.closures, and corrects the votes that have been polled.
func (p *PathStats) findStatefulFilters() {
	counts := make([][mesh.PathKinds][Ways]flowCounts, len(p.Nodes))
	for _, v := range p.poll(Unreachable).votes {
		for w, n := range [Ways]int32{v.a, v.b} {
			if v.counts[w] {
				counts[n][v.kind][w].add(&v)
			}
		}
	}
	p.closures = make([]closure, len(p.Nodes))
	for n := range counts {
		p.closures[n] = closureOf(&counts[n])
	}
	for _, polled := range p.polls {
		if polled == nil {
			continue
		}
		for i, v := range polled.votes {
			polled.votes[i].symptoms = p.behindFilter(v.symptoms, v.a, v.b, v.kind)
		}
	}
}

// behindFilter returns TCPOnly for a dead path between nodes a and b if a stateful filter at one end explains it, and
// otherwise the given symptoms. An end that misses other nodes too may have a fault of its own.
func (p *PathStats) behindFilter(s Symptoms, a, b int32, k mesh.PathKind) Symptoms {
	if p.closures == nil || !s.Has(Unreachable) || a == b {
		return s
	}
	from, to := &p.closures[a], &p.closures[b]
	if from.filtered[Out].Has(k) && !to.closed[In].Has(k) || to.filtered[In].Has(k) && !from.closed[Out].Has(k) {
		return 1 << TCPOnly
	}
	return s
}

func (p *PathStats) isBehindFilter(node int) bool {
	return p.closures != nil && p.closures[node].filtered != [Ways]Kinds{}
}
