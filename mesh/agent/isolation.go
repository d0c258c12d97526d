package agent

import (
	"math/bits"

	"netchecker/mesh"
)

// Isolation detects that an agent reaches nearly no peer of a network. Losing only a part of them raises no alarm: in a
// partition all agents do, and their alarms would reach the server at once.
type Isolation struct {
	// lost has a bit for each of the last regular udp probes.
	lost [mesh.Networks][mesh.Families]uint32
}

// isolatedFrom is how many of 32 probes an isolated agent has lost. The others may go to peers on its side.
const isolatedFrom = 29

// Add records a regular udp probe.
func (s *Isolation) Add(to mesh.Network, f mesh.Family, isLost bool) {
	lost := &s.lost[to&1][f&1]
	if *lost <<= 1; isLost {
		*lost |= 1
	}
}

// IsIsolated reports whether nearly all recent probes to one network and family were lost.
func (s *Isolation) IsIsolated() bool {
	for _, byFamily := range s.lost {
		for _, lost := range byFamily {
			if bits.OnesCount32(lost) >= isolatedFrom {
				return true
			}
		}
	}
	return false
}
