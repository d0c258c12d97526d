package experiment

import (
	"math"
	"slices"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// seriesOf returns a counter of a link in a recording, or nil. The recording may be nil.
func seriesOf(r *evidence.Recording, link string, c evidence.LinkCounter) *evidence.Series {
	if r == nil {
		return nil
	}
	i := slices.IndexFunc(r.Links, func(l evidence.LinkSeries) bool { return l.Name == link })
	if i < 0 {
		return nil
	}
	return &r.Links[i].Counters[c]
}

// Total returns how much a counter of a link grew during the experiments, by probes and other packets.
func (r *Result) Total(at mesh.Key, link string, c evidence.LinkCounter) (sum uint64) {
	for _, t := range r.trials {
		if series := seriesOf(t.recordings[at], link, c); series != nil {
			for _, grown := range series {
				sum += uint64(grown)
			}
		}
	}
	return sum
}

// Flows counts the bursts that lost probes, and those that lost none.
type Flows struct{ Lossy, Clean int }

// SendsLossyFlows reports whether one member of a bond sends the bursts that lose probes, or their replies, while the
// other members send the rest. Each burst of datagrams is one flow, and so takes one member.
//
// It compares the members slot by slot, which cancels the changes of the load that they share.
func SendsLossyFlows(results []*Result, at mesh.Key, member string, others []string) (Flows, bool) {
	var fit memberFit
	for _, r := range results {
		for _, t := range r.trials {
			if r.Probe == probe.UDP || r.Probe == probe.MTU {
				fit.add(t, surplusOf(t.recordings[at], member, others), t.usable(t.recordings[at]))
			}
		}
	}
	return fit.flows, fit.isClear()
}

// surplusOf returns, for each slot, how many more packets a link sent than some others together; nil if one of them was
// not recorded.
func surplusOf(r *evidence.Recording, link string, others []string) []float64 {
	surplus := make([]float64, evidence.Slots)
	for _, name := range append([]string{link}, others...) {
		series := seriesOf(r, name, evidence.LinkSent)
		if series == nil {
			return nil
		}
		for slot, sent := range series {
			if name == link {
				surplus[slot] += float64(sent)
			} else {
				surplus[slot] -= float64(sent)
			}
		}
	}
	return surplus
}

// memberFit fits a member's surplus to the probes of lossy flows, less those of clean ones. The slope is 1 if the
// member decides the fate of a flow.
type memberFit struct {
	flows Flows
	// lossy and clean have one sort of flow each, and both has the two. All have the silent slots.
	lossy, clean, both regression
}

func (f *memberFit) add(t *trial, surplus []float64, s slots) {
	var silent, lossy, clean []point
	for slot, value := range surplus {
		if s.silent.Has(slot) {
			silent = append(silent, point{0, value})
		}
		if !s.failing.Has(slot) {
			continue
		}
		if b := t.sender.Bursts[slot]; b.Lost > 1 { // any network loses a single probe
			lossy = append(lossy, point{float64(b.Sent), value})
		} else {
			clean = append(clean, point{-float64(b.Sent), value})
		}
	}
	if len(silent) < leastSlots {
		return
	}
	f.flows.Lossy += len(lossy)
	f.flows.Clean += len(clean)
	f.lossy.add(slices.Concat(silent, lossy))
	f.clean.add(slices.Concat(silent, clean))
	f.both.add(slices.Concat(silent, lossy, clean))
}

// isClear also bounds the chance that the flows took these members by accident, which gives n flows a slope with the
// standard deviation 1/√n.
func (f *memberFit) isClear() bool {
	const leastFlows, leastSlope, deviations = 3, 0.7, 3.3
	if min(f.flows.Lossy, f.flows.Clean) < leastFlows {
		return false
	}
	if min(f.lossy.response().PerProbe, f.clean.response().PerProbe) < leastSlope {
		return false
	}
	both := f.both.response()
	return both.Responds() && min(both.PerProbe, 1)*math.Sqrt(float64(f.flows.Lossy+f.flows.Clean)) >= deviations
}
