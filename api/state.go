package api

import (
	"sync"
	"sync/atomic"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// View returns the matrix as it stands now. A view and its counts take a look at every agent, so the readers of a large
// mesh share one: for 100 ms for each thousand agents, up to a second.
func (s *Server) View() *mesh.View {
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	now, last := s.now(), s.shared.view
	if last == nil || now.Sub(last.Generated).Abs() >= time.Duration(min(last.Len()/1000, 10))*100*time.Millisecond {
		s.shared.view = s.cfg.Matrix.View(now)
	}
	return s.shared.view
}

// sharedView is the last view that was made for a reader.
type sharedView struct {
	mu   sync.Mutex
	view *mesh.View
}

// recentState caches the state of the matrix.
type recentState struct {
	last atomic.Pointer[datedState]
	// mu is held while the next is computed.
	mu sync.Mutex
}

type datedState struct {
	state probe.State
	at    time.Time
}

// stateNow is the matrix's state, about a second old at most: every answer to an agent carries it, and it takes a look
// at all agents.
func (s *Server) stateNow(now time.Time) probe.State {
	r := &s.state
	last := r.last.Load()
	if last == nil {
		last = &datedState{}
	}
	if now.Sub(last.at).Abs() < time.Second || !r.mu.TryLock() {
		return last.state
	}
	defer r.mu.Unlock()
	last = &datedState{s.View().State(), now}
	r.last.Store(last)
	return last.state
}
