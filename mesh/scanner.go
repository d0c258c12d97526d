package mesh

import "netchecker/probe"

// scanner finds the paths that a filter chooses, one source after the other.
type scanner struct {
	*View
	Filter
	// wanted are the places that the filter chooses for a source in each network.
	wanted [Networks]bitset
	set    bitset
}

func (v *View) newScanner(f Filter) *scanner {
	if f.States == 0 {
		f.States = allStates
	}
	if f.Kinds == 0 {
		f.Kinds = 1<<PathKinds - 1
	}
	return &scanner{v, f, v.destinations(f), v.newBits()}
}

// destinations are the places that a filter chooses for a source in each network.
func (v *View) destinations(f Filter) (out [Networks]bitset) {
	out = [Networks]bitset{v.newBits(), v.newBits()}
	for k := range PathKind(PathKinds) {
		for family := range Family(Families) {
			if f.Kinds&WantKind(k) == 0 || !f.WantsFamily(family) {
				continue
			}
			from, to := k.Ends()
			for w := range out[from] {
				out[from][w] |= v.network[to][w] & v.family[family][w]
			}
		}
	}
	if f.Destination != "" {
		onNode := v.newBits()
		for i, end := v.agentsOn(f.Destination); i < end; i++ {
			onNode.set(placeAt(i, IPv4))
			onNode.set(placeAt(i, IPv6))
		}
		for w := range onNode {
			out[Pod][w] &= onNode[w]
			out[Host][w] &= onNode[w]
		}
	}
	return out
}

// scan calls yield with every chosen path from agent i, in order, and reports whether to go on.
func (s *scanner) scan(i int, yield func(Ref) bool) bool {
	if s.Source != "" && s.members[i].Node != s.Source || !s.hasAny(i, s.States, s.Kinds) {
		return true
	}
	s.candidates(i)
	for place := range s.set.all {
		if state := s.stateOf(i, place); s.States&WantState(state) != 0 && !yield(Ref{int32(i), int32(place), state}) {
			return false
		}
	}
	return true
}

// hasAny reports whether agent i has a path in one of the states and of one of the kinds. Most rows are healthy, and
// cost a query for what is bad no more than this.
func (v *View) hasAny(i int, states, kinds uint8) bool {
	for to, counts := range v.CountsFrom(i) {
		if kinds&WantKind(KindOf(v.members[i].Network, Network(to))) == 0 {
			continue
		}
		for state, n := range counts {
			if n > 0 && states&WantState(probe.State(state)) != 0 {
				return true
			}
		}
	}
	return false
}

// candidates puts the places in s.set to which agent i may have a chosen path.
func (s *scanner) candidates(i int) {
	wanted := s.wanted[s.members[i].Network&1]
	if e := s.entries[i]; s.reports[i] == Reporting && s.States&WantState(probe.OK) == 0 && !e.cells.isMostBad {
		copy(s.set, s.left)
		for _, bad := range e.cells.bad {
			s.set.set(int(s.placeOf[bad>>2]))
		}
		for _, place := range s.LacksOf(i) {
			s.set.set(int(place))
		}
	} else {
		copy(s.set, wanted)
	}
	const firstFamily = 0x5555555555555555
	var families uint64
	for f := range Family(Families) {
		if s.slot(i, f) >= 0 {
			families |= firstFamily << f
		}
		s.set.unset(placeAt(i, f))
	}
	for w := range s.set {
		s.set[w] &= wanted[w] & families
	}
}
