package standing

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"netchecker/probe/evidence"
)

// Machine is what Kubernetes last reported about a node. It outlasts the Node. Its JSON is a stored format.
type Machine struct {
	UID    string `json:"uid,omitempty"`
	BootID string `json:"boot_id,omitempty"`
	Pool   string `json:"pool,omitempty"`
	// IsMarked is set if its removal was announced.
	IsMarked bool `json:"marked,omitempty"`
	// Created is by the API server's clock. Listed is the last round in which it existed.
	Created time.Time `json:"created,omitzero"`
	Listed  time.Time `json:"listed,omitzero"`
}

// IsReplaceable reports whether there is a sign that a controller replaces the node.
func (m Machine) IsReplaceable() bool { return m.Pool != "" || m.IsMarked }

func (m *Machine) follow(facts Facts, now time.Time) {
	if facts.IsListed && !facts.IsGone {
		*m = Machine{
			UID: cmp.Or(facts.Machine, m.UID), BootID: cmp.Or(facts.BootID, m.BootID), Pool: facts.Pool,
			IsMarked: facts.IsMarked, Created: facts.Created.UTC(), Listed: now.UTC(),
		}
	}
}

// Machine returns the zero value for a node that Kubernetes has never listed.
func (r *Round) Machine(node string) Machine { return r.nodeNamed(node).machine }

// SaveMachines returns those of some nodes for a checkpoint.
func (h *History) SaveMachines(nodes []string) (saved map[string]Machine) {
	for _, name := range nodes {
		if n := h.nodes[name]; n != nil && !n.machine.Listed.IsZero() {
			if saved == nil {
				saved = map[string]Machine{}
			}
			saved[name] = n.machine
		}
	}
	return saved
}

// RestoreMachines takes those that are unknown here. The next round then notices a boot or a replacement that happened
// while no server ran.
func (h *History) RestoreMachines(saved map[string]Machine) {
	for name, m := range saved {
		if n := h.node(name); n.machine.Listed.IsZero() {
			n.machine = m
		}
	}
}

// uplink tells machines apart where Kubernetes does not: by the MAC address of the card with the host agent's address.
type uplink struct {
	// boot and addr are those of the agent's run, and last is its latest snapshot.
	boot uint64
	addr netip.Addr
	last *evidence.Packed
	// earlier is the MAC address with which the run before it ended, until this one has sent a snapshot.
	earlier evidence.MAC
}

// followUplink takes a host agent that starts with another card for one on a new machine.
func (n *node) followUplink(in *Input, agent int) {
	u, m := &n.uplink, in.View.Agent(agent)
	if m.Boot != u.boot {
		*u = uplink{boot: m.Boot, earlier: cmp.Or(u.mac(), u.earlier)}
	}
	u.addr = m.Primary()
	u.last, _ = in.View.EvidenceOf(agent)
	if u.last == nil || u.earlier == (evidence.MAC{}) {
		return
	}
	if mac := u.mac(); mac != (evidence.MAC{}) && mac != u.earlier {
		n.Replaced, n.Booted = in.Now, in.Now
	}
	u.earlier = evidence.MAC{}
}

// mac returns the zero value if the latest snapshot does not show it.
func (u *uplink) mac() evidence.MAC {
	if u.last == nil {
		return evidence.MAC{}
	}
	for _, l := range u.last.Links() {
		if slices.ContainsFunc(l.Addrs, func(p netip.Prefix) bool { return p.Addr() == u.addr }) {
			return l.MAC
		}
	}
	return evidence.MAC{}
}
