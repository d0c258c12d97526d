package pool

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
)

// An agent that starts during a delay takes it for normal, and so does any agent after half a day. The server therefore
// records each slow place with its baselines. As soon as an agent may have learnt the delay, the server holds it: it
// judges the place by those baselines, and ignores what agents call slow or late there.

const (
	// maxSamples bounds the baselines of a delay on each network.
	maxSamples = 16
	// trusted is for how long the agents' baselines judge a delay at most.
	trusted = time.Hour
	// A delay ends if it is not confirmed for unconfirmedDelay or, once it is held, not measured for unmeasuredDelay.
	unconfirmedDelay, unmeasuredDelay = 30 * time.Second, 24 * time.Hour
)

// delay is a place at which all round trips are slow.
type delay struct {
	Delay
	isHeld bool
	// noted is when it was recorded, and seen when it was last confirmed.
	noted float64
	seen  time.Time
	// fault is its last statement. matcher has the paths of its place, and is nil while its nodes are unknown.
	fault   Fault
	matcher matcher
}

func (d *delay) isAt(p Place) bool { return d.matcher != nil && d.fault.equal(p) }

// covers reports whether the delay is held, and has the paths between two nodes on a network.
func (d *delay) covers(a, b int, network mesh.Network) bool {
	return d.isHeld && d.matcher != nil && d.fault.Paths.From(mesh.KindOf(network, network)) && d.matcher.joins(a, b)
}

// isDelayed reports whether a held delay accounts for a late reply.
func (p *Pool) isDelayed(e event) bool {
	from, to := e.path.Ends()
	return slices.ContainsFunc(p.delays, func(d *delay) bool {
		a, b := int(e.source), int(e.destination)
		return d.covers(a, b, from) || d.covers(a, b, to)
	})
}

// locate finds the place of a delay among the present nodes.
func (d *delay) locate(t *topology) {
	for _, zone := range t.zones {
		if d.Zone != "" && t.list[zone[0]].zoneName == d.Zone {
			d.Nodes = t.namesOf(zone)
		}
	}
	place, exists := t.placeOf(d.Nodes, d.Peers)
	place.HasInside = d.HasInside
	d.fault.Place, d.matcher = place, nil
	if exists && len(place.Nodes) < len(t.list) {
		d.matcher = place.matcher(len(t.list))
	}
}

// followDelays drops the delays that have ended, and returns the faults of those that are held.
func (p *Pool) followDelays(in *Input) (faults []Fault) {
	now := p.timeOf(p.searched)
	p.delays = slices.DeleteFunc(p.delays, func(d *delay) bool {
		hasNewAgent := p.nodes.started > max(d.noted-lastingDelay, 0) // those of the first round gave the baselines
		d.isHeld = d.isHeld || hasNewAgent || now.Sub(d.Since) > trusted
		if d.seen = cmp.Or(d.seen, now); !d.isHeld {
			return now.Sub(d.seen) > unconfirmedDelay
		}
		slow, normal := d.measure(in, &p.nodes)
		if len(slow) > len(normal) {
			d.dropRepaired(&p.nodes, slow, normal)
			faults = append(faults, d.state(slow, now))
			return false
		}
		return 4*len(normal) >= len(d.Samples) || now.Sub(d.seen) > unmeasuredDelay
	})
	if len(p.delays) > 0 {
		late := &p.logs[lateness]
		late.events = slices.DeleteFunc(late.events, p.isDelayed)
	}
	return faults
}

// measure returns the samples that have a round trip now. It drops those of a node with a new zone.
func (d *delay) measure(in *Input, t *topology) (slow, normal []trip) {
	d.Samples = slices.DeleteFunc(d.Samples, func(s Sample) bool { return s.hasNewZone(t) })
	if d.matcher == nil {
		return nil, nil
	}
	for i := range d.Samples {
		of, exists := d.Samples[i].trip(t)
		if !exists {
			d.replaceSample(in, t, i)
			continue
		}
		if b := t.list[of.a].baselineTo(t.list[of.b]); b != nil { // which a new server has learnt from the fault
			b.normal[of.network] = min(cmp.Or(b.normal[of.network], of.normal), of.normal)
		}
		of.rtt = in.roundTrip(of.a, of.b, of.network)
		if !t.isNormal(of) {
			slow = append(slow, of)
		} else if of.rtt > 0 {
			normal = append(normal, of)
		}
	}
	return slow, normal
}

// replaceSample passes the baseline of a node that is gone to a path of the place that is just as slow or, if there
// is none, to one between the same zones that is normal.
func (d *delay) replaceSample(in *Input, t *topology, i int) {
	s := &d.Samples[i]
	expected := s.Normal.Seconds() + d.fault.Seconds
	trips := t.tripsAt(in, d.matcher, s.network())
	alike := slices.DeleteFunc(slices.Clone(trips), func(of trip) bool {
		return d.fault.Seconds == 0 || steady(expected, of.rtt.Seconds()) != expected
	})
	if len(alike) == 0 {
		alike = slices.DeleteFunc(trips, func(of trip) bool {
			of.normal = s.Normal
			return t.sampleOf(of).Zones != s.Zones || !t.isNormal(of)
		})
	}
	if len(alike) > 0 {
		of := alike[i%len(alike)]
		of.normal = s.Normal
		*s = t.sampleOf(of)
	}
}

// dropRepaired removes the nodes of a group whose samples are all normal.
func (d *delay) dropRepaired(t *topology, slow, normal []trip) {
	if len(normal) == 0 {
		return
	}
	for _, n := range t.numbersOf(d.Nodes) {
		isOwn, name := func(of trip) bool { return of.a == n || of.b == n }, t.list[n].name
		if len(d.Nodes) > 1 && slices.ContainsFunc(normal, isOwn) && !slices.ContainsFunc(slow, isOwn) {
			d.Nodes, d.Zone = slices.DeleteFunc(d.Nodes, func(o string) bool { return o == name }), ""
			d.Samples = slices.DeleteFunc(d.Samples, func(s Sample) bool { return slices.Contains(s.Nodes[:], name) })
			d.locate(t)
		}
	}
}

func (d *delay) state(slow []trip, now time.Time) Fault {
	var delays, normals []time.Duration
	for _, of := range slow {
		delays, normals = append(delays, of.rtt-of.normal), append(normals, of.normal)
	}
	f := &d.fault
	f.Since, f.Last, f.Normal, d.seen = d.Since, now, median(normals), now
	f.Measure = causes.Measure{
		Effect: causes.Late, Traffic: causes.AllPackets, Share: 1, Seconds: steady(f.Seconds, median(delays).Seconds()),
	}
	return *f
}

// isHeldAt reports whether a held delay has paths of a place.
func (p *Pool) isHeldAt(m matcher) bool {
	return slices.ContainsFunc(p.delays, func(d *delay) bool { return d.isHeld && d.matcher.overlaps(m) })
}

// isStillSlow reports whether a place has a held delay, or most of its round trips are above their baselines.
func (p *Pool) isStillSlow(place Place) bool {
	if slices.ContainsFunc(p.delays, func(d *delay) bool { return d.isHeld && d.isAt(place) }) {
		return true
	}
	m, slow, all := place.matcher(len(p.nodes.list)), 0, 0
	for a, n := range p.nodes.list {
		for _, b := range n.baselines {
			if !p.nodes.has(b.peer) || !m.joins(a, b.peer.number) {
				continue
			}
			if all++; b.slowSince > 0 {
				slow++
			}
		}
	}
	// Without a new agent, the agents' own baselines show a repair sooner.
	return 2*slow > all && p.searched-p.nodes.started < window
}
