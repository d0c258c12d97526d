package account

import (
	"slices"

	"netchecker/mesh/diagnose/accept"
	"netchecker/mesh/diagnose/internal/finding"
)

// Footprint is what a fault makes fail: paths, agents or the results of services and checks, at some nodes. It names
// nodes and kinds of path instead of single paths, since two looks at a sampled mesh may share no path.
type Footprint struct {
	// Nodes are none for the whole cluster. IsPair limits the paths to those between the two.
	Nodes  []string
	IsPair bool
	// Peers are the far side of a split; none if the paths lead to all other nodes.
	Peers []string

	// HasPaths is set if paths fail. Kinds, which may be 0, are those that are known to, and Family is "" for both.
	HasPaths bool
	Kinds    accept.Paths
	Family   string
	// HasAgents is set if agents are missing or unwell.
	HasAgents bool
	// Results are the services and checks that fail.
	Results []Topic
}

// Overlap returns how much of two footprints is the same, from 0 for nothing to 1.
func (f *Footprint) Overlap(o *Footprint) float64 {
	if !f.HasSortOf(o) {
		return 0
	}
	share := f.sharedPlace(o)
	if f.Kinds != o.Kinds && share > Touching {
		share *= 0.9
	}
	return share
}

// HasSortOf reports whether two footprints would overlap if they were at the same place.
func (f *Footprint) HasSortOf(o *Footprint) bool {
	hasFamily := f.Family == "" || o.Family == "" || f.Family == o.Family
	hasResult := slices.ContainsFunc(f.Results, func(t Topic) bool { return slices.Contains(o.Results, t) })
	return f.HasPaths && o.HasPaths && hasFamily || f.HasAgents && o.HasAgents || hasResult
}

// Touching is the overlap of a node with a split that has it on the far side, where few of the split's paths end.
const Touching = 1e-9

func (f *Footprint) sharedPlace(o *Footprint) float64 {
	const wide = 0.01 // the cluster overlaps with everything, so that anything more exact comes first
	common := finding.CountShared(f.Nodes, o.Nodes)
	isOpposite := func(a, b *Footprint) bool { return len(a.Nodes) == 1 && slices.Equal(a.Nodes, b.Peers) }
	switch {
	case len(f.Nodes) == 0 && len(o.Nodes) == 0:
		return 1
	case len(f.Nodes) == 0, len(o.Nodes) == 0:
		return wide
	case f.IsPair && o.IsPair && common < 2:
		return 0
	case common > 0:
		return float64(common) / float64(len(f.Nodes)+len(o.Nodes)-common)
	case isOpposite(f, o), isOpposite(o, f):
		return 1
	case len(f.Peers) > 0 && len(o.Peers) > 0 && !finding.Intersect(f.Peers, o.Peers): // the sides have changed places
		return wide
	case finding.Intersect(f.Nodes, o.Peers), finding.Intersect(f.Peers, o.Nodes):
		return Touching
	}
	return 0
}

// Includes reports whether all of another footprint lies in this one, in either direction of its paths.
func (f *Footprint) Includes(o *Footprint) bool {
	return f.Overlap(o) > Touching && f.IncludesKindsOf(o) && f.IncludesPlaceOf(o)
}

// IncludesKindsOf reports whether another footprint has no further kind of path.
func (f *Footprint) IncludesKindsOf(o *Footprint) bool {
	return (f.Kinds | f.Kinds.Reversed() | accept.Local).Includes(o.Kinds)
}

// IncludesPlaceOf reports whether another footprint, which overlaps this one, has no further place.
func (f *Footprint) IncludesPlaceOf(o *Footprint) bool {
	switch {
	case len(f.Nodes) == 0:
		return true
	case len(o.Nodes) == 0, f.IsPair && !o.IsPair:
		return false
	case len(f.Peers) > 0 && o.IsPair:
		return finding.Intersect(o.Nodes, f.Peers)
	}
	return o.IsPair || finding.Subset(o.Nodes, f.Nodes)
}
