package pool

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"netchecker/mesh"
)

// This file keeps the normal round trips from each node to a few others. Unlike the agents' own baselines, they outlast
// restarts and reboots.

const (
	// A node has baselines for twice spreadPeers, about half of them in its zone. Peers whose replies are late fill up
	// to maxBaselines.
	spreadPeers, maxBaselines = 6, 20
	// baselineAge is after how many seconds a baseline follows a round trip that has grown, but is not slow.
	baselineAge = 12 * 3600
	// learnedAtOnce is about how many nodes each search measures.
	learnedAtOnce = 100
)

// baseline has the normal round trips to a peer, by network.
type baseline struct {
	peer   *node
	normal [mesh.Networks]time.Duration
	// renewed is when they last followed the present ones. slowSince is 0 unless one of those is slow.
	renewed, slowSince float64
}

// trip is the present and the normal round trip between two nodes on one network.
type trip struct {
	a, b        int
	network     mesh.Network
	rtt, normal time.Duration
}

// roundTrip returns the lower of the round trips that two nodes measure to each other; 0 unless both do.
func (in *Input) roundTrip(a, b int, network mesh.Network) time.Duration {
	kind := mesh.KindOf(network, network)
	return min(in.RoundTrip(a, b, kind), in.RoundTrip(b, a, kind))
}

// allowance returns by how much a round trip may exceed its normal one. It is that of a late reply.
func (t *topology) allowance(of trip) time.Duration {
	return max(of.normal, t.list[of.a].lateAfter, t.list[of.b].lateAfter)
}

func (t *topology) isSlow(of trip) bool { return of.rtt > of.normal+t.allowance(of) }

// isNormal reports whether a slow round trip has recovered. Its lower limit keeps a finding from flapping.
func (t *topology) isNormal(of trip) bool { return of.rtt <= of.normal+t.allowance(of)/2 }

// has reports whether a node is still in the cluster.
func (t *topology) has(n *node) bool { return n.number < len(t.list) && t.list[n.number] == n }

// learn updates the baselines of some nodes, and of each in turn.
func (t *topology) learn(in *Input, turn int, now float64) {
	step := 1 + len(t.list)/learnedAtOnce
	for i := turn % step; i < len(t.list); i += step {
		n := t.list[i]
		n.baselines = slices.DeleteFunc(n.baselines, func(b baseline) bool { return !t.has(b.peer) })
		t.choosePeers(n)
		for k := range n.baselines {
			t.measure(in, n, &n.baselines[k], now)
		}
	}
}

// choosePeers fills up the baselines of a node. It chooses at random, since racks often follow a pattern of names.
func (t *topology) choosePeers(n *node) {
	if len(n.baselines) >= min(2*spreadPeers, len(t.list)-1) {
		return
	}
	zone, random := t.zones[n.zone], rand.New(&t.random)
	for range spreadPeers {
		n.baselineTo(t.list[zone[random.IntN(len(zone))]])
		if len(n.baselines) >= spreadPeers {
			break
		}
	}
	for len(n.baselines) < min(2*spreadPeers, len(t.list)-1) {
		n.baselineTo(t.list[random.IntN(len(t.list))])
	}
}

// baselineTo returns the baseline for a peer, which it adds if there is room; otherwise nil.
func (n *node) baselineTo(peer *node) *baseline {
	if i := slices.IndexFunc(n.baselines, func(b baseline) bool { return b.peer == peer }); i >= 0 {
		return &n.baselines[i]
	}
	if peer == n || len(n.baselines) == maxBaselines {
		return nil
	}
	n.baselines = append(n.baselines, baseline{peer: peer})
	return &n.baselines[len(n.baselines)-1]
}

func (t *topology) measure(in *Input, n *node, b *baseline, now float64) {
	isOld, isSlow := now-b.renewed > baselineAge, false
	for network := range mesh.Network(mesh.Networks) {
		of := trip{n.number, b.peer.number, network, in.roundTrip(n.number, b.peer.number, network), b.normal[network]}
		switch {
		case of.rtt == 0:
		case of.normal > 0 && t.isSlow(of):
			isSlow = true
		case of.normal == 0 || of.rtt < of.normal || isOld:
			b.normal[network], b.renewed = of.rtt, now
		}
	}
	if b.slowSince = cmp.Or(b.slowSince, now); !isSlow {
		b.slowSince = 0
	}
}

// learnBeforeDelay gives the path of a late reply a baseline. Its round trip is the lowest of several probes, and so is
// still the normal one.
func (t *topology) learnBeforeDelay(in *Input, e *event, now float64) {
	const unconfirmed = 60 // seconds, after which a baseline that has not become slow makes room
	n, peer := t.list[e.source], t.list[e.destination]
	b := n.baselineTo(peer)
	if b == nil && n != peer {
		if b = &n.baselines[maxBaselines-1]; b.slowSince == 0 && now-b.renewed > unconfirmed {
			*b = baseline{peer: peer}
		}
	}
	if b != nil && b.normal == [mesh.Networks]time.Duration{} {
		t.measure(in, n, b, now)
	}
}

// forgetMoved drops the baselines from and to the nodes that have a new zone or address.
func (t *topology) forgetMoved() {
	if !slices.ContainsFunc(t.list, func(n *node) bool { return n.hasMoved }) {
		return
	}
	for _, n := range t.list {
		n.baselines = slices.DeleteFunc(n.baselines, func(b baseline) bool { return n.hasMoved || b.peer.hasMoved })
	}
	for _, n := range t.list {
		n.hasMoved = false
	}
}

// tripsAt returns a sample of the paths of a place whose present and normal round trips are known.
func (t *topology) tripsAt(in *Input, m matcher, network mesh.Network) (list []trip) {
	const sample = 64
	for a, n := range t.list {
		for _, b := range n.baselines {
			if t.has(b.peer) && b.normal[network] > 0 && m.joins(a, b.peer.number) {
				list = append(list, trip{a: a, b: b.peer.number, network: network, normal: b.normal[network]})
			}
		}
	}
	list = spread(list, sample)
	for i, of := range list {
		list[i].rtt = in.roundTrip(of.a, of.b, network)
	}
	return slices.DeleteFunc(list, func(of trip) bool { return of.rtt == 0 })
}

// spread keeps at most so many trips, from all parts of a list.
func spread(list []trip, most int) []trip {
	if len(list) <= most {
		return list
	}
	for i := range most {
		list[i] = list[i*len(list)/most]
	}
	return list[:most]
}

// distance returns the median of a node's normal round trips within its zone; 0 if there is none.
func (n *node) distance(network mesh.Network) time.Duration {
	var list []time.Duration
	for _, b := range n.baselines {
		if b.peer.zoneName == n.zoneName && b.normal[network] > 0 {
			list = append(list, b.normal[network])
		}
	}
	return median(list)
}
