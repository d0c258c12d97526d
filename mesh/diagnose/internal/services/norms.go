package services

import (
	"net/netip"
	"strconv"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/learnt"
)

// Norms is what has worked before. Its JSON is a stored format.
type Norms struct {
	NodePorts learnt.Stored `json:"node_ports,omitempty"`
	Resolver  string        `json:"resolver,omitempty"`
}

// Norms returns a copy of them.
func (h *History) Norms() Norms { return Norms{NodePorts: h.reached.Save(), Resolver: h.resolver} }

// Restore adds the norms of another server.
func (h *History) Restore(n Norms, now time.Time) {
	h.reached.Restore(n.NodePorts, learnt.Union, now)
	if _, err := netip.ParseAddrPort(n.Resolver); err == nil && h.resolver == "" {
		h.resolver = n.Resolver
	}
}

func (r *nodePortRound) idOfPort(node string) learnt.ID {
	return learnt.IDOf(node, r.Standings.MachineOf(node), strconv.Itoa(int(r.Port)))
}

func (k nodePortKey) familyBit() uint32 {
	if k.isIPv6 {
		return 1 << mesh.IPv6
	}
	return 1 << mesh.IPv4
}

// renewReached forgets the NodePorts of the nodes that are gone or were replaced.
func (r *nodePortRound) renewReached() {
	reached := &r.history.reached
	for i := range r.View.Len() {
		a := r.View.Agent(i)
		if a.Network != mesh.Host {
			continue
		}
		id := r.idOfPort(a.Node)
		reached.Set(id, reached.Get(id), r.Now)
	}
	reached.Expire(r.Now)
}
