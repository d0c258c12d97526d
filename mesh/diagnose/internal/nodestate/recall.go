package nodestate

import (
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// past is the baseline outside the times of some outages. The suspects with these outages share it for a round.
type past struct {
	baseline *Baseline
	outages  outages
	// recalled holds the snapshots that Recall has taken from it.
	recalled *Set
}

func (s *Set) pastOutside(b *Baseline, list outages) *past {
	for _, p := range s.pasts {
		if slices.Equal(p.outages, list) {
			return p
		}
	}
	p := &past{baseline: b, outages: list}
	s.pasts = append(s.pasts, p)
	return p
}

// sampleOf returns what an agent read while its node worked; the zero value if that is not known.
func (p *past) sampleOf(k mesh.Key) sample {
	if r := p.baseline.agents[k]; r != nil {
		if at := r.lastOutside(p.outages); at >= 0 {
			return r.proven[at]
		}
	}
	return sample{}
}

// neverRan reports whether a program of dataplane.Programs was never seen on a node that was watched.
func (p *past) neverRan(node string, program int) bool {
	key := mesh.Key{Node: node, Network: mesh.Host}
	return p.sampleOf(key).snapshot != nil && p.baseline.agents[key].ran&(1<<program) == 0
}

// RecalledAt stands for the time at which agents read what is remembered of them.
func RecalledAt() time.Time { return time.Unix(1, 0) }

// Recall adds the baseline of some nodes to the set of recalled snapshots, and returns that; nil without a baseline.
func (c *Comparison) Recall(nodes ...int) *Set {
	if c.past == nil {
		return nil
	}
	former := c.past.recalled
	if former == nil {
		former = &Set{Stats: c.Stats, decoded: c.decoded}
		for network := range former.agents {
			former.agents[network] = make([]received, len(c.Stats.Nodes))
			former.addrs[network] = make([]netip.Addr, len(c.Stats.Nodes))
		}
		c.past.recalled = former
	}
	for _, n := range nodes {
		if n < 0 || former.HasSnapshot(n) || c.hasMoved(n) {
			continue
		}
		for network, at := range c.Stats.Nodes[n].Agent {
			if at >= 0 {
				was := c.past.sampleOf(c.Stats.View.Agent(int(at)).Key)
				former.agents[network][n] = received{was.snapshot, RecalledAt()}
				former.addrs[network][n] = was.addrs[c.Stats.Family]
			}
		}
		if i, isThere := slices.BinarySearch(former.WithSnapshot, n); !isThere && former.HasSnapshot(n) {
			former.WithSnapshot, former.PodNetworks = slices.Insert(former.WithSnapshot, i, n), nil
		}
	}
	return former
}

// Recalled returns the same comparison with the baseline's snapshots, or nil if one of some nodes has none.
func (c *Comparison) Recalled(nodes ...int) *Comparison {
	if c.past == nil {
		return nil
	}
	former := c.Recall(append(nodes, c.Healthy...)...)
	isUnknown := func(n int) bool { return !former.HasSnapshot(n) }
	changed := c.LastChange(nodes...) // before that, a missing route to them was normal
	healthy := slices.DeleteFunc(slices.Clone(c.Healthy), func(n int) bool {
		return isUnknown(n) || c.past.sampleOf(mesh.Key{Node: c.Name(n), Network: mesh.Host}).read.Before(changed)
	})
	if len(healthy) == 0 || slices.ContainsFunc(nodes, isUnknown) {
		return nil
	}
	return &Comparison{Set: former, Healthy: healthy}
}

// hasMoved reports whether a node had another address then, or nobody remembers one of its agents: that nothing led to
// the present address says nothing. Pods get others whenever they are replaced, and are looked for at those they had.
func (c *Comparison) hasMoved(n int) bool {
	return slices.ContainsFunc(c.Stats.Nodes[n].Agent[:], func(at int32) bool {
		if at < 0 {
			return false
		}
		a := c.Stats.View.Agent(int(at))
		was := c.past.sampleOf(a.Key)
		return was.snapshot == nil || a.Network == mesh.Host && was.addrs != addrsOf(a)
	})
}

// BaselineOf returns what an agent read before the fault, or nil.
func (c *Comparison) BaselineOf(n int, network mesh.Network) *evidence.Snapshot {
	if c.past == nil {
		return nil
	}
	was, _ := c.Recall(n).Snapshot(n, network)
	return was
}

// HostBaseline is BaselineOf the host agent.
func (c *Comparison) HostBaseline(n int) *evidence.Snapshot { return c.BaselineOf(n, mesh.Host) }
