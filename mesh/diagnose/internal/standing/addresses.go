package standing

import (
	"math/bits"
	"net/netip"

	"netchecker/mesh"
)

// Succeeds reports whether an agent got its addresses only after another one fell silent. What they have in common was
// then reused, and is no conflict.
func (r *Round) Succeeds(agent, earlier int) bool {
	if agent == earlier || !r.Agents[earlier].Has(Silent) || r.Agents[agent].Has(Left|Gone) {
		return false
	}
	_, last := r.in.View.Reported(earlier)
	if last.IsZero() { // it stopped before this server started
		const stopped = NotReady | Left
		return r.Agents[earlier].Has(stopped) && !r.Agents[agent].Has(stopped)
	}
	addressed := r.history.runs[r.in.View.Agent(agent).Key].addressed
	return addressed.After(last) && addressed.After(r.history.started)
}

// markDisplaced finds the silent agents whose address now belongs to a successor.
func (r *Round) markDisplaced() {
	for f := range mesh.Family(mesh.Families) {
		silent := map[netip.Addr][]int{}
		for i, s := range r.Agents {
			if addr := r.in.View.Agent(i).Addr(f); s.Has(Silent) && addr.IsValid() {
				silent[addr] = append(silent[addr], i)
			}
		}
		for i := range r.Agents {
			for _, earlier := range silent[r.in.View.Agent(i).Addr(f)] {
				if !r.Agents[earlier].Has(Displaced) && r.Succeeds(i, earlier) {
					r.Agents[earlier] |= Displaced
				}
			}
		}
	}
}

// AgentNear returns the host agent that has an address, or the pod agent with the nearest one in the same subnet. It
// has no node if there is no single such agent.
func (r *Round) AgentNear(addr netip.Addr) (near mesh.Key) {
	best, isTie := 0, false
	for i := range r.in.View.Len() {
		m := r.in.View.Agent(i)
		switch bits := max(commonBits(addr, m.IPv4), commonBits(addr, m.IPv6)); {
		case r.Agents[i].Has(Displaced):
		case m.Network == mesh.Host && bits < addr.BitLen(): // its neighbours are other machines
		case bits > best:
			best, near, isTie = bits, m.Key, false
		case bits == best && m.Node != near.Node:
			isTie = true
		}
	}
	if isTie || best < addr.BitLen()*5/8 {
		return mesh.Key{}
	}
	return near
}

// commonBits returns the length of the common prefix of two addresses of one family.
func commonBits(a, b netip.Addr) int {
	if a.BitLen() != b.BitLen() {
		return 0
	}
	x, y := a.AsSlice(), b.AsSlice()
	for i := range x {
		if x[i] != y[i] {
			return 8*i + bits.LeadingZeros8(x[i]^y[i])
		}
	}
	return a.BitLen()
}
