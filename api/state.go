package api

import (
	"sync"
	"sync/atomic"
	"time"

	"netchecker/probe"
)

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
	last = &datedState{s.sharedView().State(), now}
	r.last.Store(last)
	return last.state
}
