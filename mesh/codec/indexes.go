package codec

import (
	"slices"
	"sync"

	"netchecker/mesh"
	"netchecker/mesh/roster"
)

// Indexes holds the indexes of a server's latest rosters. Any goroutine may use it.
type Indexes struct {
	mu      sync.Mutex // guards everything below
	roster  *roster.Roster
	current *mesh.Index
	kept    []*mesh.Index // the one used last is at the end
}

// Follow adds the index of a roster, which may be nil, and returns its hash.
func (s *Indexes) Follow(r *roster.Roster) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Supersedes(s.roster) {
		s.roster, s.current = r, r.Index()
		if s.use(s.current.Hash()) == nil {
			s.kept = append(s.kept[max(0, len(s.kept)+1-mesh.KeptIndexes):], s.current)
		}
	}
	return s.current.Hash()
}

// Get returns the index with a hash, or nil.
func (s *Indexes) Get(hash uint64) *mesh.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.use(hash)
}

func (s *Indexes) use(hash uint64) *mesh.Index {
	for i, x := range slices.Backward(s.kept) {
		if x.Hash() == hash {
			s.kept = append(slices.Delete(s.kept, i, i+1), x)
			return x
		}
	}
	return nil
}
