package diagnose

import (
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/pool"
)

// Norms is what a server has learnt while the network was healthy, and cannot learn again during a fault. Its JSON is
// a stored format.
type Norms struct {
	// Delays has the normal round trips of the places that are slow, by address family.
	Delays [mesh.Families][]pool.Delay `json:"delays,omitzero"`
}

// Norms returns a copy of them for a checkpoint.
func (t *Tracker) Norms() (n Norms) {
	for f := range t.pools {
		n.Delays[f] = t.pools[f].Delays()
	}
	return n
}

// RestoreNorms adds those of a checkpoint to what the tracker has learnt itself.
func (t *Tracker) RestoreNorms(n Norms, now time.Time) {
	for f := range t.pools {
		t.pools[f].RestoreDelays(n.Delays[f], now)
	}
}
