package read

import (
	"errors"
	"math"
	"slices"
	"time"

	"netchecker/probe/evidence"
)

// Recorder collects the growth of counters in the slots of an experiment. It belongs to one goroutine.
type Recorder struct {
	// Links names the links to record.
	Links []string
	// samples are taken at the start of each slot and at the end of the last; nil where that failed.
	samples [evidence.Slots + 1]*sample
}

// sample has the totals at one moment.
type sample struct {
	counters counts
	links    map[string][evidence.LinkCounters]uint64
	// transmitted is nil where the kernel has a counter for that.
	transmitted map[int]uint64
}

// Sample reads the counters at the start of a slot, or at the end of the last one for evidence.Slots. The sample is
// void unless it is complete by the deadline.
func (r *Recorder) Sample(slot int, deadline time.Time) {
	counters, err := readCounters(deadline)
	if errors.Is(err, errTime) {
		return
	}
	s := &sample{counters: counters}
	r.readLinks(s, deadline)
	if !time.Now().After(deadline) {
		r.samples[slot] = s
	}
}

func (r *Recorder) readLinks(s *sample, deadline time.Time) {
	if len(r.Links) == 0 {
		return
	}
	links, _, err := readLinks(deadline)
	if err != nil || readQdiscs(deadline, links) != nil {
		return
	}
	if !s.counters[evidence.IPOutTransmits].Known {
		s.transmitted = transmitted(links)
	}
	s.links = map[string][evidence.LinkCounters]uint64{}
	for _, d := range links {
		if slices.Contains(r.Links, d.Name) {
			s.links[d.Name] = [...]uint64{
				evidence.LinkReceived: d.RX.Packets,
				evidence.LinkSent:     d.TX.Packets,
				evidence.LinkUnsent:   d.TX.Dropped + d.TX.Errors,
				evidence.LinkDamaged:  d.RX.Errors,
				evidence.LinkFiltered: d.control.Dropped,
			}
		}
	}
}

// Recording returns the growths, without an ID and without bursts.
func (r *Recorder) Recording() *evidence.Recording {
	out := &evidence.Recording{Counters: map[evidence.Counter]*evidence.Series{}}
	var slots []int
	for slot := range evidence.Slots {
		if r.samples[slot] == nil || r.samples[slot+1] == nil {
			out.Missed |= 1 << slot
		} else {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 {
		return out
	}
	for c := range evidence.Counter(evidence.Counters) {
		total := func(s *sample) (uint64, bool) { return s.counters[c].Total, s.counters[c].Known }
		if series, isKnown := r.series(slots, total); isKnown {
			out.Counters[c] = &series
		}
	}
	if series := r.transmits(slots); series != nil {
		out.Counters[evidence.LinkTransmits] = series
	}
	for _, name := range r.Links {
		if l, isKnown := r.linkSeries(slots, name); isKnown {
			out.Links = append(out.Links, l)
		}
	}
	return out
}

func (r *Recorder) linkSeries(slots []int, name string) (l evidence.LinkSeries, isKnown bool) {
	l.Name = name
	for c := range l.Counters {
		l.Counters[c], isKnown = r.series(slots, func(s *sample) (uint64, bool) {
			totals, exists := s.links[name]
			return totals[c], exists
		})
	}
	return l, isKnown
}

// series returns the growth of a total in some slots; false if a sample lacks it.
func (r *Recorder) series(slots []int, total func(*sample) (uint64, bool)) (out evidence.Series, isKnown bool) {
	for _, slot := range slots {
		before, knowsBefore := total(r.samples[slot])
		after, knowsAfter := total(r.samples[slot+1])
		if !knowsBefore || !knowsAfter {
			return out, false
		}
		out[slot] = uint32(min(since(after, before), math.MaxUint32))
	}
	return out, true
}
