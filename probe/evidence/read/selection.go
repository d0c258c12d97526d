package read

import (
	"cmp"
	"slices"
)

// The ranks of entries that compete for the room in a snapshot. Lower ones are kept first.
const (
	related = iota
	unrelated
)

// selection keeps the entries of the lowest ranks, so that their place in a large table does not decide.
type selection[T any] struct {
	limit int
	list  []ranked[T]
	seen  int
	// lost counts the entries without room, and lostRelated those of them with the rank related.
	lost, lostRelated int
}

type ranked[T any] struct {
	entry       T
	rank, place int
}

func (s *selection[T]) add(entry T, rank int) {
	s.list, s.seen = append(s.list, ranked[T]{entry, rank, s.seen}), s.seen+1
	if len(s.list) >= 2*s.limit {
		s.trim()
	}
}

func (s *selection[T]) trim() {
	if len(s.list) <= s.limit {
		return
	}
	slices.SortFunc(s.list, func(a, b ranked[T]) int { return cmp.Or(a.rank-b.rank, a.place-b.place) })
	for _, r := range s.list[s.limit:] {
		if s.lost++; r.rank == related {
			s.lostRelated++
		}
	}
	s.list = s.list[:s.limit]
}

// kept returns the entries in the order in which they were added.
func (s *selection[T]) kept() (list []T) {
	s.trim()
	slices.SortFunc(s.list, func(a, b ranked[T]) int { return a.place - b.place })
	for _, r := range s.list {
		list = append(list, r.entry)
	}
	return list
}

// clone returns a copy, from which an interrupted dump can begin again.
func (s selection[T]) clone() selection[T] {
	s.list = slices.Clone(s.list)
	return s
}

func rankOf(isRelated bool) int {
	if isRelated {
		return related
	}
	return unrelated
}
