package diagnose

import "time"

// Norms is what a server has learnt while the network was healthy, and cannot learn again during a fault. Its JSON is
// a stored format.
type Norms struct {
}

// Norms returns a copy of them for a checkpoint.
func (t *Tracker) Norms() Norms { return Norms{} }

// RestoreNorms adds those of a checkpoint to what the tracker has learnt itself.
func (t *Tracker) RestoreNorms(n Norms, now time.Time) {
}
