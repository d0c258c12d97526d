package pool

import (
	"slices"
	"time"

	"netchecker/mesh"
)

// lastingDelay is how many seconds the agents have to show a delay, before the server looks for its place itself.
const lastingDelay = 20

// survey compares the round trips of a place with their baselines.
type survey struct {
	// samples are slow trips of the networks on which nearly all are.
	samples []trip
	// Of the known trips, so many are slow beyond the held delays.
	known, slow int
}

func (p *Pool) survey(in *Input, m matcher) (s survey) {
	for network := range mesh.Network(mesh.Networks) {
		trips, normal := p.nodes.tripsAt(in, m, network), 0
		var slow []trip
		for _, of := range trips {
			isHeld := slices.ContainsFunc(p.delays, func(d *delay) bool { return d.accountsFor(of) })
			if p.nodes.isSlow(of) {
				slow = append(slow, of)
			}
			switch {
			case isHeld:
			case p.nodes.isSlow(of):
				s.slow++
			default:
				normal++
			}
		}
		if s.known += len(trips); 10*normal <= len(trips) {
			s.samples = append(s.samples, spread(slow, maxSamples)...)
		}
	}
	return s
}

// accountsFor reports whether a path is in a held delay, and not far slower than its others.
func (d *delay) accountsFor(of trip) bool {
	isAlike := d.fault.Seconds == 0 || (of.rtt-of.normal).Seconds() < slowFactor*d.fault.Seconds
	return isAlike && d.covers(of.a, of.b, of.network)
}

// NoteSlow takes a place that the agents have found slow, and records its delay if the baselines confirm it. It reports
// whether held delays account for all that is slow there.
func (p *Pool) NoteSlow(in *Input, place Place, since time.Time) (isHeld bool) {
	if len(place.Nodes) > 0 && place.Peers != nil {
		place = between(place.Nodes, place.Peers, len(p.nodes.list))
	}
	m := place.matcher(len(p.nodes.list))
	s := p.survey(in, m)
	if i := slices.IndexFunc(p.delays, func(d *delay) bool { return d.isAt(place) }); i >= 0 {
		d := p.delays[i]
		if d.seen = p.timeOf(p.searched); s.slow > 0 && len(s.samples) > 0 {
			d.addNetworks(&p.nodes, s.samples)
		}
		return d.isHeld
	}
	if 10*s.slow <= s.known {
		return p.isHeldAt(m)
	}
	if len(s.samples) > 0 && !p.confirmWider(in, s.samples) {
		p.record(in, place, s.samples, since)
	}
	return false
}

// confirmWider reports whether some slow paths belong to a delay that is still slow as a whole. The agents show only a
// part of it while some of them restart.
func (p *Pool) confirmWider(in *Input, slow []trip) bool {
	for _, d := range p.delays {
		isOutside := func(of trip) bool { return !d.matcher.joins(of.a, of.b) }
		if d.isHeld || d.matcher == nil || slices.ContainsFunc(slow, isOutside) {
			continue
		}
		if len(p.survey(in, d.matcher).samples) > 0 {
			d.seen = p.timeOf(p.searched)
			return true
		}
	}
	return false
}

// addNetworks takes the samples of the networks of which the delay has none.
func (d *delay) addNetworks(t *topology, samples []trip) {
	for _, of := range samples {
		if !d.fault.Paths.From(mesh.KindOf(of.network, of.network)) {
			d.Samples = append(d.Samples, t.sampleOf(of))
		}
	}
	d.fault.Paths = d.paths()
}

// record adds a delay, in place of those that are parts of it. It returns nil if there are too many.
func (p *Pool) record(in *Input, place Place, samples []trip, since time.Time) *delay {
	t := &p.nodes
	if len(place.Nodes) > 1 && len(p.survey(in, Place{Nodes: place.Nodes}.matcher(len(t.list))).samples) > 0 {
		place.Peers = nil // which lack only the nodes that are not observed
	}
	d := &delay{Delay: Delay{Nodes: t.namesOf(place.Nodes), Peers: t.namesOf(place.Peers), Since: since}}
	if len(place.Nodes) > 1 && place.Peers == nil {
		inside := Place{Nodes: place.Nodes, Peers: place.Nodes}
		d.HasInside = len(p.survey(in, inside.matcher(len(t.list))).samples) > 0
		if first := t.list[place.Nodes[0]]; slices.Equal(t.zones[first.zone], place.Nodes) {
			d.Zone = first.zoneName
		}
	}
	d.noted = p.searched
	d.addNetworks(t, samples)
	d.locate(t)
	d.state(samples, p.timeOf(p.searched))
	p.delays = slices.DeleteFunc(p.delays, func(o *delay) bool {
		isPart := d.includes(t, o)
		if isPart && o.isHeld {
			d.isHeld, d.Since = true, slices.MinFunc([]time.Time{d.Since, o.Since}, time.Time.Compare)
		}
		return isPart
	})
	if len(p.delays) == maxFaults {
		return nil
	}
	p.delays = append(p.delays, d)
	return d
}

// includes reports whether another delay is no worse, and has most of its samples at this one's place.
func (d *delay) includes(t *topology, o *delay) bool {
	inside := 0
	for _, s := range o.Samples {
		if of, exists := s.trip(t); exists && d.matcher != nil && d.matcher.joins(of.a, of.b) {
			inside++
		}
	}
	return 4*inside > 3*len(o.Samples) && o.fault.Seconds < slowFactor*d.fault.Seconds
}

// findDelay looks for a delay that the agents may not show, because it is old or some have started since it began.
func (p *Pool) findDelay(in *Input) {
	n, slow := p.slowestNode()
	if n == nil {
		return
	}
	t, size := &p.nodes, len(p.nodes.list)
	var places []Place
	if size > 2 {
		places = append(places, Place{})
	}
	if zone := t.zones[n.zone]; len(zone) < size {
		places = append(places, between(zone, nil, size))
	}
	places = append(places, t.splitAround(in, n, slow[0])...)
	places = append(places, between([]int{n.number}, nil, size))
	if len(slow) == 1 && !in.View.IsSampled() {
		places = append(places, between([]int{n.number}, []int{slow[0].peer.number}, size))
	}
	for _, place := range places {
		s := p.survey(in, place.matcher(size))
		if len(s.samples) == 0 || 10*s.slow <= s.known {
			continue
		}
		if d := p.record(in, place, s.samples, p.timeOf(slow[0].slowSince)); d != nil {
			d.isHeld = true
		}
		return
	}
}

// slowestNode returns the node with the most baselines that have been slow for a while, and are in no delay. It returns
// nil if there is none, or no agent can have learnt them.
func (p *Pool) slowestNode() (slowest *node, most []baseline) {
	for a, n := range p.nodes.list {
		var slow []baseline
		for _, b := range n.baselines {
			isLasting := b.slowSince > 0 && p.searched-b.slowSince >= lastingDelay
			mayBeLearnt := p.nodes.started >= b.slowSince-statesSettled || p.searched-b.slowSince > trusted.Seconds()
			if !isLasting || !mayBeLearnt || !p.nodes.has(b.peer) {
				continue
			}
			isRecorded := func(d *delay) bool { return d.matcher != nil && d.matcher.joins(a, b.peer.number) }
			if !slices.ContainsFunc(p.delays, isRecorded) {
				slow = append(slow, b)
			}
		}
		if len(slow) > len(most) {
			slowest, most = n, slow
		}
	}
	return slowest, most
}

// splitAround returns the place between the nodes that are close to one, and those about as far as a slow peer: the
// uplink of a rack without a label. It returns none while many round trips are unknown.
func (t *topology) splitAround(in *Input, n *node, slow baseline) []Place {
	roundTrip := func(to int) time.Duration {
		host, pod := in.roundTrip(n.number, to, mesh.Host), in.roundTrip(n.number, to, mesh.Pod)
		return max(host, pod)
	}
	limit := roundTrip(slow.peer.number) / margin
	var near, far []int
	for peer := range t.list {
		switch rtt := roundTrip(peer); {
		case peer == n.number || rtt > 0 && rtt < limit:
			near = append(near, peer)
		case rtt > 0:
			far = append(far, peer)
		}
	}
	if len(near) < 2 || len(far) < 2 || 10*(len(near)+len(far)) < 9*len(t.list) {
		return nil
	}
	return []Place{between(near, far, len(t.list))}
}
