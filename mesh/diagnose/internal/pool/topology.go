package pool

import (
	"math"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
)

// topology has the nodes with their zones, and the rates at which they take part in probes.
type topology struct {
	list    []*node
	ofAgent []int32
	// zones lists the nodes of each zone.
	zones [][]int
	// members identifies the list of agents that views share until it changes.
	members *mesh.Member
}

type node struct {
	name, zoneName string
	zone           int
	// probes is by kind of probe, sort of path and distance.
	probes [probe.CountedKinds][pathSorts][mesh.Distances]meter
	// counted is for how long the node has had counts, and peak its highest rate of probes.
	counted, peak float64
	isRead        bool
	// unobserved is about for how long its misses have not counted lately. That time shows no repair.
	unobserved float64
	isPaused   bool
}

// meter turns a running total into a mean rate.
type meter struct {
	total uint32
	rate  float32
}

// follow reads the nodes of a view. If their numbers have changed, it returns the new one of each, or -1.
func (t *topology) follow(v *mesh.View) (numbers []int) {
	if v.Len() == 0 || v.Agent(0) == t.members && v.Len() == len(t.ofAgent) {
		return nil
	}
	old, zones := t.list, map[string]int{}
	*t = topology{members: v.Agent(0), ofAgent: make([]int32, v.Len())}
	was := make(map[string]int, len(old))
	for n, o := range old {
		was[o.name], numbers = n, append(numbers, -1)
	}
	for i := range v.Len() {
		if m := v.Agent(i); i == 0 || m.Node != v.Agent(i-1).Node {
			if n, isKnown := was[m.Node]; isKnown {
				numbers[n] = len(t.list)
				t.add(old[n], m.Zone, zones)
			} else {
				t.add(&node{name: m.Node}, m.Zone, zones)
			}
		}
		t.ofAgent[i] = int32(len(t.list) - 1)
	}
	for n, number := range numbers {
		if n != number {
			return numbers
		}
	}
	return nil
}

func (t *topology) add(n *node, zone string, zones map[string]int) {
	if _, isKnown := zones[zone]; !isKnown {
		zones[zone], t.zones = len(t.zones), append(t.zones, nil)
	}
	n.zoneName, n.zone = zone, zones[zone]
	t.zones[n.zone], t.list = append(t.zones[n.zone], len(t.list)), append(t.list, n)
}

// isCounting reports whether the rates of both nodes of an event are known.
func (t *topology) isCounting(e *event) bool {
	return t.list[e.source].counted > 0 && t.list[e.destination].counted > 0
}

// rateSpan is the time over which rates are averaged.
const rateSpan = 20

// count updates the rates after some time. It returns the nodes whose rate has fallen so far that their earlier events
// would look too many.
func (t *topology) count(in *Input, elapsed float64) (isOutdated []bool) {
	for i, n := range t.list {
		n.observe(in.IsObserved(i), elapsed)
	}
	for i, n := range t.ofAgent {
		totals := in.View.Probes(i, in.Family)
		t.list[n].count(in.View.Agent(i).Network&1, &totals, elapsed)
	}
	isOutdated = make([]bool, len(t.list))
	for i, n := range t.list {
		rate := n.rate(probe.UDP) + n.rate(probe.TCP)
		if n.isRead = true; rate > 0 {
			n.counted += elapsed
		}
		if isOutdated[i] = rate < 0.6*n.peak; isOutdated[i] || rate > n.peak && n.counted > rateSpan {
			n.peak = rate
		}
	}
	return isOutdated
}

// observe pauses the node's rates while an agent restarts or is short of CPU, unless that goes on and on.
func (n *node) observe(isObserved bool, elapsed float64) {
	const longest, fading = 60, 4
	if isObserved || n.counted < rateSpan {
		n.unobserved, n.isPaused = max(n.unobserved-elapsed/fading, 0), false
		return
	}
	n.unobserved = min(max(n.unobserved, noticed)+elapsed, longest)
	n.isPaused = n.unobserved < longest
}

// mayLackMember reports whether a sorted group leaves out a node of its zones that has been unobserved lately. Such a
// node has too few events, whether it suffers or not.
func (t *topology) mayLackMember(group []int) bool {
	hasZone := make([]bool, len(t.zones))
	for _, n := range group {
		hasZone[t.list[n].zone] = true
	}
	return slices.ContainsFunc(Others(group, len(t.list)), func(n int) bool {
		return hasZone[t.list[n].zone] && t.list[n].unobserved > 0
	})
}

// count takes the totals of one of the node's agents. Probes of paths that are down have no events, and do not count.
func (n *node) count(own mesh.Network, totals *mesh.AgentProbes, elapsed float64) {
	// The first counts of a node are incomplete, so a young mean forgets sooner.
	weight := float32(min(1, elapsed/min(n.counted/2+elapsed, rateSpan)))
	for w, counts := range [ways]*mesh.ProbeCounts{&totals.From, &totals.To} {
		for peer := range mesh.Network(mesh.Networks) {
			sort := sortOf([ways]mesh.PathKind{mesh.KindOf(own, peer), mesh.KindOf(peer, own)}[w], way(w))
			for d := range counts[peer] {
				for k, c := range counts[peer][d] {
					m := &n.probes[k][sort][d]
					if gain := c.Sent - c.Down - m.total; n.isRead && !n.isPaused && gain <= math.MaxInt32 {
						m.rate += weight * (float32(gain)/float32(elapsed) - m.rate)
					}
					m.total = c.Sent - c.Down
				}
			}
		}
	}
}

// rate returns the probes a second from and to the node.
func (n *node) rate(k probe.Kind) (sum float64) {
	for _, m := range n.probes[k] {
		sum += float64(m[mesh.SameZone].rate + m[mesh.OtherZone].rate)
	}
	return sum
}
