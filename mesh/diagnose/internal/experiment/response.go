package experiment

import (
	"cmp"
	"math"
	"slices"

	"netchecker/mesh"
	"netchecker/probe/evidence"
)

// Response says how much a counter grows for each lost probe. The zero value is unclear.
type Response struct {
	PerProbe float64
	// Error is the standard error of PerProbe; 0 if nothing was measured.
	Error float64
}

// Responds reports whether the counter counts the lost probes. Chance gives six standard errors about once in 50,000
// experiments.
func (r Response) Responds() bool {
	const least, most = 0.4, 3 // with partial loss, a counter of all probes grows by many for each lost one
	return r.Error > 0 && r.PerProbe >= max(least, 6*r.Error) && r.PerProbe <= most
}

// Ignores reports whether the counter surely does not count most of the lost probes.
func (r Response) Ignores() bool { return r.Error > 0 && math.Abs(r.PerProbe)+3*r.Error < 0.5 }

// MayRespond reports whether the counter probably counts the lost probes. That suffices to withhold a conclusion.
func (r Response) MayRespond() bool {
	return r.Error > 0 && r.PerProbe >= 0.4 && r.PerProbe >= 2*r.Error
}

// FallsShort reports whether the counter probably counts fewer than all lost probes.
func (r Response) FallsShort() bool { return r.Error > 0 && r.PerProbe+2.5*r.Error < 0.9 }

// Counter returns the response of the sum of some counters in the network namespace of an agent.
func (r *Result) Counter(at mesh.Key, counters ...evidence.Counter) Response {
	return r.Balance(at, evidence.Balance{In: counters})
}

// Growth returns how much a counter grew, by probes and other packets, in the newest experiment that recorded it.
func (r *Result) Growth(at mesh.Key, c evidence.Counter) (sum uint64) {
	for _, t := range r.trials {
		if recording := t.recordings[at]; recording != nil && recording.Counters[c] != nil {
			for _, grown := range recording.Counters[c] {
				sum += uint64(grown)
			}
			break
		}
	}
	return sum
}

// Balance returns the response of a difference of counters.
func (r *Result) Balance(at mesh.Key, b evidence.Balance) Response {
	return r.response(at, func(recording *evidence.Recording, slot int) (int64, bool) {
		return b.Of(func(c evidence.Counter) (uint64, bool) {
			if series := recording.Counters[c]; series != nil {
				return uint64(series[slot]), true
			}
			return 0, false
		})
	})
}

// Link returns the response of the sum of some counters of a link.
func (r *Result) Link(at mesh.Key, name string, counters ...evidence.LinkCounter) Response {
	return r.response(at, func(recording *evidence.Recording, slot int) (sum int64, isKnown bool) {
		i := slices.IndexFunc(recording.Links, func(l evidence.LinkSeries) bool { return l.Name == name })
		if i < 0 {
			return 0, false
		}
		for _, c := range counters {
			sum += int64(recording.Links[i].Counters[c][slot])
		}
		return sum, true
	})
}

// Uplink is Link for a counter that the probes of the working path raise too, so their slots are left out. It is
// unclear for a card that updates its counters only now and then.
func (r *Result) Uplink(at mesh.Key, name string, counter evidence.LinkCounter) Response {
	uncontrolled := Result{Path: r.Path}
	for _, t := range r.trials {
		if t.isLive(at, name) {
			without := *t
			without.controller = nil
			uncontrolled.trials = append(uncontrolled.trials, &without)
		}
	}
	return uncontrolled.Link(at, name, counter)
}

// isLive reports whether the packet counts of a link grew in at least as many slots as a path has bursts.
func (t *trial) isLive(at mesh.Key, name string) bool {
	grown := 0
	for _, l := range cmp.Or(t.recordings[at], &evidence.Recording{}).Links {
		for slot := range evidence.Slots {
			if l.Name == name && l.Counters[evidence.LinkSent][slot]+l.Counters[evidence.LinkReceived][slot] > 0 {
				grown++
			}
		}
	}
	return grown >= evidence.BurstSlots
}

// growth returns how much something grew in a slot, and whether it was recorded.
type growth func(r *evidence.Recording, slot int) (int64, bool)

// response combines the experiments from the newest back, until they are clear.
func (r *Result) response(at mesh.Key, of growth) (out Response) {
	var all regression
	for _, t := range r.trials {
		all.add(t.points(t.recordings[at], of))
		if out = all.response(); out.Responds() || out.Ignores() {
			break
		}
	}
	return out
}

// point is one slot.
type point struct{ lost, grown float64 }

// leastSlots is how many slots with and without lost probes an experiment needs.
const leastSlots = 3

func (t *trial) points(r *evidence.Recording, of growth) (list []point) {
	s := t.usable(r)
	if s.failing.Len() < leastSlots || (s.control|s.silent).Len() < leastSlots {
		return nil
	}
	for slot := range evidence.Slots {
		grown, isKnown := of(r, slot)
		switch {
		case !isKnown:
			return nil
		case s.failing.Has(slot):
			list = append(list, point{float64(t.sender.Bursts[slot].Lost), float64(grown)})
		case (s.control | s.silent).Has(slot):
			list = append(list, point{0, float64(grown)})
		}
	}
	return list
}

// regression is a least-squares fit of growth to lost probes. Each experiment has its own intercept, which is the
// node's background at the time.
type regression struct {
	// These are sums of products of the deviations from the mean.
	xx, xy, yy float64
	freedom    int
}

func (f *regression) add(points []point) {
	if len(points) == 0 {
		return
	}
	var mean point
	for _, p := range points {
		mean.lost += p.lost / float64(len(points))
		mean.grown += p.grown / float64(len(points))
	}
	for _, p := range points {
		x, y := p.lost-mean.lost, p.grown-mean.grown
		f.xx, f.xy, f.yy = f.xx+x*x, f.xy+x*y, f.yy+y*y
	}
	f.freedom += len(points) - 1
}

func (f *regression) response() Response {
	const leastVariance = 0.25 // else one stray packet on an idle node would be a perfect fit to one lost probe
	if f.xx < 1 {
		return Response{}
	}
	slope := f.xy / f.xx
	variance := max((f.yy-slope*f.xy)/float64(f.freedom-1), leastVariance)
	return Response{PerProbe: slope, Error: math.Sqrt(variance / f.xx)}
}
