package sim

import (
	"slices"
	"time"

	"netchecker/mesh"
)

// announced is the list of paths that may fail in the server's answers.
type announced struct {
	list     *[]mesh.PackedPathSet
	absent   []mesh.PackedPathSet
	absentAt time.Duration
}

// acceptedPaths returns that list. As in the real server, its absences are up to a second old.
func (s *server) acceptedPaths() *[]mesh.PackedPathSet {
	a := &s.announced
	if now := s.cluster.now; now-a.absentAt >= time.Second {
		a.absent, a.absentAt = s.matrix.View(s.clock()).PackAbsent(), now
	}
	list := a.absent
	if s.accepted != nil {
		list = slices.Concat(*s.accepted, a.absent)
	}
	if a.list == nil || !slices.EqualFunc(list, *a.list, mesh.PackedPathSet.Equal) {
		a.list = &list
	}
	return a.list
}
