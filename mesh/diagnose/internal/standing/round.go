package standing

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/roster"
)

// SuccessorTime is how long a place may be without an agent before it counts as removed. Gossip forgets an agent that
// has left after as long.
const SuccessorTime = 2 * time.Minute

// Round has the standings of one round. It is valid until the next one.
type Round struct {
	// Agents and their nodes are in the order of the view.
	Agents []Standing
	nodes  []*node
	// NodeCount is the number of nodes with an agent.
	NodeCount int

	in      Input
	history *History
	// restarting has the nodes with an agent that stops or starts.
	restarting map[string]bool
}

// Allows reports whether the standing of an agent allows a use.
func (r *Round) Allows(agent int, u Use) bool { return r.Agents[agent].Allows(u) }

// Count returns the number of agents that allow a use.
func (r *Round) Count(u Use) (n int) {
	for _, s := range r.Agents {
		if s.Allows(u) {
			n++
		}
	}
	return n
}

// OfNode returns the circumstances of a node itself, which need not have an agent.
func (r *Round) OfNode(node string) Standing { return r.in.ofNode(node, r.in.Facts(node)) }

// AllAllow reports whether every agent of a node allows a use.
func (r *Round) AllAllow(node string, u Use) bool {
	v := r.in.View
	for i, _ := v.Find(mesh.Key{Node: node}); i < v.Len() && v.Agent(i).Node == node; i++ {
		if !r.Allows(i, u) {
			return false
		}
	}
	return true
}

// Clone returns a copy whose Agents may be changed.
func (r *Round) Clone() *Round {
	out := *r
	out.Agents = slices.Clone(r.Agents)
	return &out
}

func (r *Round) noteRestarts() {
	r.restarting = map[string]bool{}
	for i, s := range r.Agents {
		m := r.in.View.Agent(i)
		awaitsSuccessor := s.Has(Left) && (m.Life != roster.Left || r.in.Now.Sub(m.Since) < SuccessorTime)
		if awaitsSuccessor || s.Has(New|Terminating) && !s.Has(Left) {
			r.restarting[m.Node] = true
		}
	}
}

// IsRestarting reports whether an agent of a node stops or starts.
func (r *Round) IsRestarting(node string) bool { return r.restarting[node] }

// AreRestarting reports whether agents stop or start on so many of some nodes, or of all nodes, that a fault of the
// former may show in another pattern or not at all.
func (r *Round) AreRestarting(nodes []string) bool {
	const oneIn = 5
	if r == nil || len(r.restarting) == 0 {
		return false
	}
	own := 0
	for _, node := range nodes {
		if r.restarting[node] {
			own++
		}
	}
	return own > 0 && oneIn*own >= len(nodes) || oneIn*mesh.Networks*len(r.restarting) >= len(r.Agents)
}
