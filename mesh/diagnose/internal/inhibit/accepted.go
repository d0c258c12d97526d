package inhibit

import (
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/probe"
)

// Separation is an accepted partition between some nodes and their peers. It lasts for months, so unlike a fault it
// explains only the requests that cross it, and nothing outside the mesh.
type Separation struct {
	Nodes mesh.NodeSet
	Paths []mesh.PathSet
}

// isOnRoute reports whether a request may cross the separation. That a service has no endpoint left on the side of the
// peers is an outage of its own.
func (s *Separation) isOnRoute(r *Request) bool {
	isBeyond := func(to mesh.Key) bool { return s.separates(r, to) }
	isNear := func(to mesh.Key) bool { return !isBeyond(to) }
	if !slices.ContainsFunc(r.To, isBeyond) {
		return false
	}
	return s.Nodes.Has(r.Agent.Node) || r.IsOwn || len(r.Backends) == 0 || slices.ContainsFunc(r.Backends, isNear)
}

func (s *Separation) separates(r *Request, to mesh.Key) bool {
	if to.Node == "" && !r.IsHidden {
		return false
	}
	from := r.Agent
	if r.IsCached {
		from.Network = mesh.Host
	}
	for f := range mesh.Family(mesh.Families) {
		isOtherFamily := r.Address.IsValid() && r.Address.Is6() != (f == mesh.IPv6)
		if !isOtherFamily && slices.ContainsFunc(s.Paths, func(set mesh.PathSet) bool { return set.Has(from, to, f) }) {
			return true
		}
	}
	return false
}

// consequence is a result that something else explains.
type consequence struct {
	id finding.ResultID
	Explanation
	through []*probe.Service
}

// FollowAccepted sets the separations of this round, and has it record what Consequences needs.
func (fs *Faults) FollowAccepted(separations []Separation) {
	fs.separations, fs.consequences = separations, []consequence{}
}

func (fs *Faults) isSeparated(r *Request) bool {
	return slices.ContainsFunc(fs.separations, func(s Separation) bool { return s.isOnRoute(r) }) &&
		expectedShare(&finding.Impact{Loss: [probe.Kinds]float64{1, 1, 1, 1}}, &r.Failure) == 1
}

func (fs *Faults) record(r *Request, e Explanation) {
	if _, isWatched := fs.watched[r.ResultID]; isWatched {
		fs.watched[r.ResultID] = e
	}
	if fs.consequences != nil && e.Holds() {
		fs.consequences = append(fs.consequences, consequence{r.ResultID, e, r.Through})
	}
}

// Consequences returns some accepted results together with those that they, a separation or an accepted fault of paths
// have explained in this round.
func (fs *Faults) Consequences(isAccepted func(finding.Key) bool, given []finding.ResultID) map[finding.ResultID]bool {
	results := map[finding.ResultID]bool{}
	for _, id := range given {
		results[id] = true
	}
	for _, c := range fs.consequences {
		if c.IsSeparated || c.by != nil && isAccepted(c.by.Key) {
			results[c.id] = true
		}
	}
	for _, c := range fs.consequences {
		for _, s := range c.through {
			if c.by == nil && results[finding.ResultID{Agent: c.id.Agent, Name: s.Name}] {
				results[c.id] = true
			}
		}
	}
	return results
}
