package pool

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// slowFactor is how many times the round trip among its peers a slow node takes, and probe.LateAfter on top.
const slowFactor = 3

// withSlowNodes adds the nodes that are far from all others of their zone. No baseline shows that if the delay came
// slowly, or before the agents started. Such a fault replaces that of the node's late replies, unless the node has
// always been far away: its late replies are then the only sign of a change.
func (p *Pool) withSlowNodes(in *Input, late []Fault) []Fault {
	for _, f := range late {
		if !f.IsPending {
			p.NoteSlow(in, f.Place, f.Since)
		}
	}
	was := p.slow
	p.slow = map[string]Fault{}
	zones := make([][]int, len(p.nodes.zones))
	for n, of := range p.nodes.list {
		if !of.isAbsent {
			zones[of.zone] = append(zones[of.zone], n)
		}
	}
	for n, of := range p.nodes.list {
		old, isOpen := was[of.name]
		f, isSlow := p.slowNode(in, n, zones[of.zone], isOpen)
		if !isSlow || len(p.slow) == maxFaults || p.isHeldNode(in, f) {
			continue
		}
		isLate := slices.ContainsFunc(late, func(o Fault) bool { return o.equal(f.Place) && !o.IsPending })
		if f.IsDistant && isLate {
			continue
		}
		if isOpen && f.IsDistant == old.IsDistant {
			f.Since, f.Seconds = old.Since, steady(old.Seconds, f.Seconds)
		}
		p.slow[of.name] = f
		late = append(slices.DeleteFunc(late, func(o Fault) bool { return o.equal(f.Place) }), f)
	}
	return late
}

// isHeldNode notes a slow node, and reports whether it belongs to a held delay.
func (p *Pool) isHeldNode(in *Input, f Fault) bool {
	p.NoteSlow(in, f.Place, f.Since)
	return slices.ContainsFunc(p.delays, func(d *delay) bool {
		isAlike := d.fault.Seconds == 0 || d.fault.IsNode() || f.Seconds < slowFactor*d.fault.Seconds
		return d.isHeld && d.matcher != nil && d.matcher[f.Nodes[0]].isNode && isAlike
	})
}

// slowNode compares a node with the present ones of its zone.
func (p *Pool) slowNode(in *Input, n int, zone []int, isOpen bool) (Fault, bool) {
	extra := p.nodes.list[n].lateAfter
	if isOpen {
		extra /= 2
	}
	for _, kind := range [...]mesh.PathKind{mesh.HostToHost, mesh.PodToPod} {
		own, usual := compare(in, n, zone, kind, extra)
		if own == 0 {
			continue
		}
		network, _ := kind.Ends()
		nearest := p.nodes.list[n].distance(network)
		f := Fault{
			Place: Place{Nodes: []int{n}}, Paths: allPaths, Since: in.View.Generated, Last: in.View.Generated,
			Elsewhere: usual.Seconds(), IsDistant: nearest == 0 || own < margin*nearest,
			Measure: causes.Measure{
				Effect: causes.Late, Traffic: causes.AllPackets, Share: 1, Seconds: (own - usual).Seconds(),
			},
		}
		if kind == mesh.PodToPod {
			f.Paths = betweenPods
			if host := p.nodes.list[n].distance(mesh.Host); host > 0 && own > slowFactor*host+extra {
				f.IsDistant = false // distance would delay its host too
			}
		}
		return f, true
	}
	return Fault{}, false
}

// compare returns the shortest round trip between a node and its zone, and the median among the others, if the first
// is far longer; otherwise zeros. A node with one close neighbour is at a site without a label.
func compare(in *Input, n int, zone []int, kind mesh.PathKind, extra time.Duration) (own, usual time.Duration) {
	const sample = 16
	var among []time.Duration
	at, _ := slices.BinarySearch(zone, n)
	last, known := -1, 0
	for step := 1; step < len(zone); step++ {
		peer := zone[(at+step)%len(zone)]
		there := in.RoundTrip(n, peer, kind)
		if there > 0 && there < extra || step == sample && known == 0 {
			return 0, 0
		}
		rtt := min(there, in.RoundTrip(peer, n, kind))
		if rtt == 0 {
			continue
		}
		known, own = known+1, min(cmp.Or(own, rtt), rtt)
		if last >= 0 && len(among) < sample {
			among = append(among, in.RoundTrip(last, peer, kind))
			usual = median(among)
		}
		if last = peer; len(among) == sample && own < slowFactor*usual+extra {
			break
		}
	}
	if 10*known < 9*(len(zone)-2) || usual == 0 || own < slowFactor*usual+extra {
		return 0, 0
	}
	return own, usual
}
