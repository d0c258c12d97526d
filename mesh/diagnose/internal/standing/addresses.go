package standing

import (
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
