package read

import (
	"math"
	"slices"

	"netchecker/probe/evidence"
)

// This file makes evidence.LinkTransmits. Counting a packet twice only hides a drop, while missing one invents a drop,
// so a link is left out only if IP surely sends nothing to it.

// portOwners are the kinds of link that count what their ports send for this namespace.
var portOwners = []string{"bridge", "bond", "team", "openvswitch"}

// transmitted returns how many packets each link has taken from IP, by its index.
func transmitted(links map[int]*device) map[int]uint64 {
	totals := map[int]uint64{}
	for _, d := range links {
		if m := links[d.master]; m != nil && slices.Contains(portOwners, m.Kind) && d.Kind != "openvswitch" {
			continue
		}
		totals[d.Index] = d.TX.Dropped + d.TX.Errors + d.control.Dropped
		if lower := links[d.lower]; d.Kind != "vlan" || lower == nil || lower.master != 0 { // else that counts them
			totals[d.Index] += d.TX.Packets
		}
	}
	return totals
}

// transmits returns the growth of evidence.LinkTransmits, or nil if a sample lacks the links.
func (r *Recorder) transmits(slots []int) *evidence.Series {
	var out evidence.Series
	for _, slot := range slots {
		before, after := r.samples[slot].transmitted, r.samples[slot+1].transmitted
		if before == nil || after == nil {
			return nil
		}
		var sum uint64
		for index, total := range after {
			if earlier, existed := before[index]; existed {
				sum += since(total, earlier)
			}
		}
		out[slot] = uint32(min(sum, math.MaxUint32))
	}
	return &out
}
