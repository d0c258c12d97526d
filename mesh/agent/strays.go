package agent

import "math/bits"

// usualStrays is how many lost probes an update may hold back if half of the last eight had any.
const usualStrays = 2

// strays tells whether a lost probe is news. On a clean network each is. On one that always loses a few, they would
// end nearly every rest in a large mesh.
type strays struct {
	// lossy has a bit for each of the last updates that had a loss.
	lossy  uint8
	unsent int
}

// add counts a lost probe, and reports whether it is news.
func (s *strays) add() bool {
	s.unsent++
	return s.unsent > usualStrays || bits.OnesCount8(s.lossy) < 4
}

// sent begins the next update.
func (s *strays) sent() {
	s.lossy <<= 1
	if s.unsent > 0 {
		s.lossy |= 1
	}
	s.unsent = 0
}
