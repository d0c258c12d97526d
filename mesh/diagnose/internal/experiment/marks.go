package experiment

import (
	"math"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// Arrivals is how often each lost probe enters the IP stack of a network namespace.
type Arrivals int

// The values of Arrivals.
const (
	Unknown Arrivals = iota - 1
	Never
	Once
	// Twice is for a probe that arrives in a tunnel's packet and leaves the tunnel.
	Twice
)

// Arrivals counts the marked probes in the namespace of an agent, in the packets of both address families. It is
// Unknown unless next to all probes were lost.
//
// A network may clear the mark. So fewer arrivals than expected mean something only if AreMarksKept.
func (r *Result) Arrivals(at mesh.Key) Arrivals {
	for _, t := range r.trials {
		if !t.probes().AreAllLost() {
			continue
		}
		recording := t.recordings[at]
		if n := t.arrivals(recording, t.sender, t.usable(recording).failing); n != Unknown {
			return n
		}
	}
	return Unknown
}

// AreMarksKept reports whether the destination's node counted the marks of the working path.
func (r *Result) AreMarksKept() bool {
	for _, t := range r.trials {
		recording := t.recordings[mesh.Key{Node: r.To.Node, Network: mesh.Host}]
		if n := t.arrivals(recording, t.controller, t.usable(recording).control); n != Unknown {
			return n > Never
		}
	}
	return false
}

// arrivals compares the marks that came in some slots with those in the silent ones. Applications may use the mark too.
func (t *trial) arrivals(r, sender *evidence.Recording, on evidence.SlotSet) Arrivals {
	const tolerance = 0.25
	silent := t.usable(r).silent
	if on.Len() < leastSlots || silent.Len() < leastSlots {
		return Unknown
	}
	var points []point
	for slot := range evidence.Slots {
		marks, isKnown := marksIn(r, slot)
		switch {
		case !isKnown:
			return Unknown
		case on.Has(slot):
			points = append(points, point{marked(sender.Bursts[slot]), marks})
		case silent.Has(slot):
			points = append(points, point{0, marks})
		}
	}
	var fit regression
	fit.add(points)
	response := fit.response()
	n := math.Round(response.PerProbe)
	isWhole := response.Error > 0 && math.Abs(response.PerProbe-n)+3*response.Error <= tolerance
	if !isWhole || n < 0 || n > float64(Twice) {
		return Unknown
	}
	return Arrivals(n)
}

func marked(b probe.Burst) float64 { return float64(b.Marked) }

// marksIn returns how many marked packets came in during a slot. A kernel without IPv6 has no counter for it.
func marksIn(r *evidence.Recording, slot int) (marks float64, isKnown bool) {
	for _, c := range []evidence.Counter{evidence.IPInECT1, evidence.IP6InECT1} {
		if series := r.Counters[c]; series != nil {
			marks += float64(series[slot])
		}
	}
	hasAll := r.Counters[evidence.IPInECT1] != nil &&
		(r.Counters[evidence.IP6InECT1] != nil || r.Counters[evidence.IP6InReceives] == nil)
	return marks, hasAll
}
