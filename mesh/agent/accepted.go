package agent

import (
	"slices"
	"time"

	"netchecker/mesh"
)

// Accept marks the targets whose paths may fail, by what a server has sent; nil for none.
func (p *Plan) Accept(sets *[]mesh.PackedPathSet) {
	if p.Accepted = sets; sets == nil {
		return
	}
	p.excused = map[mesh.Key]bool{}
	for _, s := range *sets {
		if isAbsence(s) {
			p.excuse(s)
		} else {
			p.accept(s)
		}
	}
}

func isAbsence(s mesh.PackedPathSet) bool { return s.Excuse != "" }

func (p *Plan) accept(s mesh.PackedPathSet) {
	if isSource := s.From.Unpack(); !isSource(p.self.Node) {
		return
	}
	isDestination := s.To.Unpack()
	for i := range p.Targets {
		to := p.Table.Dest(p.ColumnOf(p.Targets[i]))
		isOnNode := s.IsInside
		if to.Node != p.self.Node {
			isOnNode = !s.IsInside && isDestination(to.Node)
		}
		if isOnNode && s.Kinds.Has(p.self.Network, to.Network, to.Family) {
			p.Targets[i].IsAccepted = true
		}
	}
}

// excuse records the absent agents of a set, which may include this one.
func (p *Plan) excuse(s mesh.PackedPathSet) {
	hasNode := s.To.Unpack()
	isAbsent := func(k mesh.Key) bool { return hasNode(k.Node) && s.Kinds.Has(p.self.Network, k.Network, mesh.IPv4) }
	if isAbsent(p.self) {
		p.excused[p.self] = true
	}
	for i := range p.Targets {
		to := p.Table.Dest(p.ColumnOf(p.Targets[i])).Key
		if !isAbsent(to) {
			continue
		}
		p.excused[to] = true
		if s.Excuse == mesh.ExcuseStopped && to.Node != p.self.Node {
			p.Targets[i].IsAccepted = true
		}
	}
}

// IsExcused reports whether this agent, or one of its targets, has an expected absence.
func (p *Plan) IsExcused(agent mesh.Key) bool { return p.excused[agent] }

// absencesLast is how long absences stay in force without a server. It covers a server's restart.
const absencesLast = 2 * time.Minute

// AcceptedPaths chooses the list of paths that may fail from those of the servers. The zero value has none.
type AcceptedPaths struct {
	sets        *[]mesh.PackedPathSet
	confirmedAt time.Time
}

// Follow takes the lists of the servers that are reached, nil for one that has sent none, and returns the argument of
// Plan.Accept. The first list that names any path decides. Without a list the last one stays, but its absences expire.
func (a *AcceptedPaths) Follow(now time.Time, lists ...*[]mesh.PackedPathSet) *[]mesh.PackedPathSet {
	for _, list := range lists {
		if list == nil {
			continue
		}
		a.sets, a.confirmedAt = nil, now
		if len(*list) > 0 {
			a.sets = list
			break
		}
	}
	if a.sets != nil && now.Sub(a.confirmedAt) >= absencesLast && slices.ContainsFunc(*a.sets, isAbsence) {
		a.sets = new(slices.DeleteFunc(slices.Clone(*a.sets), isAbsence))
	}
	return a.sets
}
