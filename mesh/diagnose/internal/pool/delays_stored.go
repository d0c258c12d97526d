package pool

import (
	"slices"
	"time"

	"netchecker/mesh"
)

// Delay is a slow place with its normal round trips. Its JSON is a stored format.
type Delay struct {
	// Nodes, Peers and HasInside are those of a Place. If Zone is set, its present nodes replace Nodes.
	Nodes     []string  `json:"nodes,omitempty"`
	Peers     []string  `json:"peers,omitempty"`
	HasInside bool      `json:"inside,omitempty"`
	Zone      string    `json:"zone,omitempty"`
	Since     time.Time `json:"since"`
	Samples   []Sample  `json:"samples"`
}

// Sample is the normal round trip between the hosts or the pods of two nodes, while they are in the same zones.
type Sample struct {
	Nodes  [2]string     `json:"nodes"`
	Zones  [2]string     `json:"zones"`
	IsPods bool          `json:"pods,omitempty"`
	Normal time.Duration `json:"normal_ns"`
}

func (t *topology) sampleOf(of trip) Sample {
	a, b := t.list[of.a], t.list[of.b]
	return Sample{[2]string{a.name, b.name}, [2]string{a.zoneName, b.zoneName}, of.network == mesh.Pod, of.normal}
}

func (s *Sample) network() mesh.Network {
	if s.IsPods {
		return mesh.Pod
	}
	return mesh.Host
}

func (s *Sample) trip(t *topology) (_ trip, exists bool) {
	a, hasA := t.byName[s.Nodes[0]]
	b, hasB := t.byName[s.Nodes[1]]
	return trip{a: a, b: b, network: s.network(), normal: s.Normal}, hasA && hasB
}

func (s *Sample) hasNewZone(t *topology) bool {
	for i, name := range s.Nodes {
		if n, exists := t.byName[name]; exists && t.list[n].zoneName != "" && t.list[n].zoneName != s.Zones[i] {
			return true
		}
	}
	return false
}

// paths returns those that the samples stand for.
func (d *Delay) paths() (paths Paths) {
	for _, s := range d.Samples {
		paths = paths.With(mesh.KindOf(s.network(), s.network()), true, true)
	}
	if paths == betweenPods|betweenHosts {
		return allPaths
	}
	return paths
}

func (d *Delay) clone() Delay {
	out := *d
	out.Nodes, out.Peers, out.Samples = slices.Clone(d.Nodes), slices.Clone(d.Peers), slices.Clone(d.Samples)
	return out
}

// Delays returns the slow places for a checkpoint: the oldest ones, up to a number of node names.
func (p *Pool) Delays() (list []Delay) {
	const maxNames = 4000
	names := 0
	for _, d := range p.delays {
		if more := len(d.Nodes) + len(d.Peers) + 2*len(d.Samples); names+more <= maxNames {
			list, names = append(list, d.clone()), names+more
		}
	}
	return list
}

// RestoreDelays adds the slow places of a checkpoint. They count only while their round trips are slow.
func (p *Pool) RestoreDelays(list []Delay, now time.Time) {
	for _, stored := range list {
		isKnown := slices.ContainsFunc(p.delays, func(d *delay) bool {
			isSameZone := d.Zone != "" && d.Zone == stored.Zone
			return isSameZone || slices.Equal(d.Nodes, stored.Nodes) && slices.Equal(d.Peers, stored.Peers)
		})
		if isKnown || len(p.delays) == maxFaults {
			continue
		}
		d := &delay{Delay: stored.clone(), isHeld: true}
		d.Samples = slices.DeleteFunc(d.Samples[:min(len(d.Samples), mesh.Networks*maxSamples)], func(s Sample) bool {
			return s.Normal <= 0 || s.Normal > time.Minute || s.Nodes[0] == s.Nodes[1]
		})
		if d.Since.IsZero() || d.Since.After(now) {
			d.Since = now
		}
		d.fault.Paths = d.paths()
		d.locate(&p.nodes)
		p.delays = append(p.delays, d)
	}
}
