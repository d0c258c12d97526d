package inhibit

import (
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// Route says where a request goes.
type Route struct {
	// To are the ends that it may reach. One without a node is outside the mesh or, with IsHidden, on an unknown node.
	To       []mesh.Key
	IsHidden bool
	// MayBeOutside is set if only a similar address suggests that it leads to a node at all.
	MayBeOutside bool
	// Backends are the ends of all endpoints of its service; nil if it has none.
	Backends []mesh.Key
	// Address is the zero value for a name.
	Address netip.Addr
	// IsTranslated is set for a Service address, and IsCached if a DNS cache on the client's node forwards it.
	IsTranslated, IsCached bool
	// Reaching are the agents that have lost no request to a hidden end, although others have begun to.
	Reaching []mesh.Key
	// IsOwn is set if it leads to a pod of netchecker.
	IsOwn bool
}

// isOnRoute reports whether the fault hits a request on the way to one of its ends.
func (f *fault) isOnRoute(r *Request, v *matrix.View) bool {
	switch {
	case f.Impact.Only != nil:
		return slices.ContainsFunc(r.To, func(to mesh.Key) bool { return r.takes(f.Impact.Only, to) })
	case f.IsOneFamily && !r.mayUse(f.Family), f.Impact.IsNamespaceOnly && !r.IsOwn:
		return false
	case r.Symptom == finding.NodeDefect, r.IsTranslated && f.Impact.HitsNAT:
		if f.isAt(r.Agent.Node) {
			return true
		}
	}
	from := r.Agent
	if r.IsCached {
		if from.Network = mesh.Host; f.hitsInside(r.Agent, from) {
			return true
		}
	}
	// An unknown end may be on any node that failed at about the same time.
	mayHold := r.IsHidden && r.Began.Sub(f.Since).Abs() <= coincident && !f.sparesEndOf(r)
	return slices.ContainsFunc(r.To, func(to mesh.Key) bool {
		if to.Node == from.Node {
			return f.hitsInside(from, to)
		}
		return f.hitsBetween(from, to, to.Node == "" && mayHold) && !f.omits(from, to, v)
	})
}

// sparesEndOf reports whether a request's hidden end cannot be on the fault's nodes, since other nodes still reach it.
func (f *fault) sparesEndOf(r *Request) bool {
	isWitness := func(agent mesh.Key) bool { return agent.Network == r.Agent.Network && !f.isAt(agent.Node) }
	return f.Location.Scope == locate.ScopeNode && !f.IsPartial && r.Share == 1 && slices.ContainsFunc(r.Reaching, isWitness)
}

// takes reports whether the way of a request to an end is among some paths of the mesh.
func (r *Request) takes(paths []mesh.PathSet, to mesh.Key) bool {
	if to.Node == "" && !r.IsHidden {
		return false
	}
	from := r.Agent
	if r.IsCached {
		from.Network = mesh.Host
	}
	for f := range mesh.Family(mesh.Families) {
		if r.mayUse(f) && slices.ContainsFunc(paths, func(set mesh.PathSet) bool { return set.Has(from, to, f) }) {
			return true
		}
	}
	return false
}

func (r *Request) mayUse(f mesh.Family) bool {
	return !r.Address.IsValid() || r.Address.Is6() == (f == mesh.IPv6)
}

func isListed(sorted []string, node string) bool {
	_, isThere := slices.BinarySearch(sorted, node)
	return isThere
}

// isAt reports whether the fault concerns all traffic of a node, and not only that with one peer.
func (f *fault) isAt(node string) bool {
	scope := f.Location.Scope
	return scope == locate.ScopeCluster || scope != locate.ScopePair && isListed(f.Nodes, node)
}

// hitsInside is about two ends on one node. No probe goes from pod to pod there, so that counts as hit with any path
// of pods, unless the fault is accepted.
func (f *fault) hitsInside(from, to mesh.Key) bool {
	e := &f.Impact.Extent
	if !f.isAt(from.Node) || f.Location.Scope == locate.ScopeGroups {
		return false
	}
	if mesh.KindOf(from.Network, to.Network) == mesh.PodToPod && f.Accepted == nil {
		return !(e.Spared[locate.Out] & e.Spared[locate.In]).Has(mesh.PodToPod) || !e.SparedInside[mesh.Pod]
	}
	return !e.SparedInside[to.Network]
}

// hitsBetween is about ends on two nodes. With isAnywhere, the second may be any.
func (f *fault) hitsBetween(from, to mesh.Key, isAnywhere bool) bool {
	hits := func(w locate.Way) bool { return !f.Impact.Spared[w].Has(mesh.KindOf(from.Network, to.Network)) }
	switch f.Location.Scope {
	case locate.ScopePair:
		leads := func(a, b string) bool { return from.Node == a && (to.Node == b || isAnywhere) }
		a, b := f.pair[0], f.pair[1]
		return leads(a, b) && hits(locate.Out) || leads(b, a) && hits(locate.In)
	case locate.ScopeGroups:
		return hits(locate.Out) && (isAnywhere || !f.isOneSide(from.Node, to.Node))
	}
	return f.isAt(from.Node) && hits(locate.Out) || (f.isAt(to.Node) || isAnywhere) && hits(locate.In)
}

// isOneSide reports whether two nodes are in the same part of a split. What is outside counts to the first.
func (f *fault) isOneSide(from, to string) bool {
	groups := f.Location.Groups
	if to == "" {
		return isListed(groups[0], from)
	}
	return slices.ContainsFunc(groups, func(g []string) bool { return isListed(g, from) && isListed(g, to) })
}

// omits reports whether the fault breaks only some paths at its location, and not the one between two agents.
func (f *fault) omits(from, to mesh.Key, v *matrix.View) bool {
	if !f.IsPartial || f.Class == locate.Lossy || f.Location.Scope == locate.ScopeGroups || !f.isPresent {
		return false
	}
	i, _ := v.Find(from)
	j, isKnown := v.Find(to)
	if !isKnown {
		return f.Location.Scope == locate.ScopeCluster
	}
	path, _ := v.PathBetween(i, j, f.Family)
	return path.State == probe.OK
}
