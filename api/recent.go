package api

import (
	"sync"
	"sync/atomic"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

const (
	// sharedFrom is the number of agents from which readers share a view: each takes milliseconds to make and to count.
	sharedFrom = 1000
	// sharedPerAgent is how long they share it for each agent: half a second at 5,000 nodes, where a change waits up to
	// three seconds for its row.
	sharedPerAgent = 50 * time.Microsecond
)

// recent is what readers share of the matrix.
type recent struct {
	viewMu sync.Mutex // guards view
	view   *mesh.View // nil in a small mesh
	// state is what stateNow said last; stateMu is held by who counts anew.
	state   atomic.Pointer[datedState]
	stateMu sync.Mutex
}

// datedState is the state of the matrix at a moment.
type datedState struct {
	state probe.State
	at    time.Time
}

// View returns the matrix as it stands now, or in a mesh of 500 nodes and more as it stood a moment ago: up to half a
// second at 5,000 nodes.
func (s *Server) View() *mesh.View {
	r := &s.recent
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	now := s.now()
	if v := r.view; v != nil && now.Sub(v.Generated).Abs() < time.Duration(v.Len())*sharedPerAgent {
		return v
	}
	v := s.cfg.Matrix.View(now)
	if r.view = nil; v.Len() >= sharedFrom {
		r.view = v
	}
	return v
}

// stateNow is the matrix's state, about a second old at most: every row's answer carries it, and counting
// 10,000 agents for each of 667 rows a second would take longer than taking the rows.
func (s *Server) stateNow(now time.Time) probe.State {
	r := &s.recent
	last := r.state.Load()
	if now.Sub(last.at).Abs() < time.Second || !r.stateMu.TryLock() { // or somebody is counting
		return last.state
	}
	defer r.stateMu.Unlock()
	last = &datedState{s.View().State(), now}
	r.state.Store(last)
	return last.state
}
