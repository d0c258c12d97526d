// Package loss finds the places at which a service loses a share of its requests, from the counts of agents. It is
// pure. Times are in seconds on any one clock.
//
// counts.go keeps the probes of each agent to each endpoint. place.go narrows the losses down to the clients and
// endpoints that have them, search.go tests these against chance, and fault.go follows a fault until it ends.
package loss

import (
	"math"
	"slices"

	"netchecker/internal/chance"
	"netchecker/probe"
)

// periods are the lengths of the windows. Each has two counters that restart in turn, so that the older one covers
// between one and two periods.
var periods = [...]float64{10, 40, 160, 640}

const (
	windows = 2 * len(periods)
	// maxLosses bounds those that a Series keeps.
	maxLosses = 64
)

// Series has the regular probes of one agent to one endpoint. The zero value is empty.
type Series struct {
	totals probe.ServiceCounts
	// losses has the times of sporadic losses, sorted.
	losses []float64
	// reported is the time of totals.
	reported float64
	// obscured is when another fault last accounted for all its losses.
	obscured float64
	sent     [windows]uint16
	// failed counts the losses outside of an outage, also those that the agent does not call sporadic.
	failed [windows]uint16
	// round is the last one in which it had a sample, and explained the share that other faults then accounted for.
	round     uint32
	explained float32
}

// Sample is the latest report of an agent about an endpoint.
type Sample struct {
	*Series
	Result   *probe.Service
	Reported float64
	// Groups has an index into Input.Names for each dimension.
	Groups [Dimensions]int32
	// Explained is the share of probes that the faults of paths can make fail.
	Explained float32
	// IsDown is set during an outage, which says nothing of a partial loss.
	IsDown bool
}

// Input is what a round looks at.
type Input struct {
	Now float64
	// Lag is how long the report of a loss may take.
	Lag float64
	// Harmless is the share of requests that may be lost.
	Harmless float64
	// Samples leaves out the agents that are silent, new or short of CPU.
	Samples []Sample
	Names   [Dimensions][]string
	// Backends are the addresses that are not Service addresses.
	Backends []string
	// Unplaced is the share that the faults of paths can cause at a backend whose node is unknown.
	Unplaced float64
}

// Service has the state of one service. The zero value is empty.
type Service struct {
	// Faults are the open ones, the heaviest first.
	Faults []*Fault

	round    uint32
	began    [windows]float64
	backends []string
}

// Update takes in new counts, and opens and closes faults.
func (s *Service) Update(in *Input) {
	restarted := s.advance(in.Now)
	isRollout := !slices.Equal(s.backends, in.Backends) // each replaced pod loses some requests
	s.backends = in.Backends
	for i := range in.Samples {
		sample := &in.Samples[i]
		for _, w := range restarted {
			sample.sent[w] = 0
			sample.failed[w] = 0
		}
		added := sample.read(s.round)
		explained := sample.Explained + float32(s.follow(in, sample, added))
		if sample.Explained >= 1 {
			sample.obscured = in.Now
		}
		// The losses of a fault that has ended must not open another one.
		if isRollout || explained >= 1 || explained < sample.explained/2 {
			sample.losses, sample.explained = nil, 0
			clear(sample.failed[:])
		}
		sample.explained = max(sample.explained, explained)
	}
	s.Faults = slices.DeleteFunc(s.Faults, func(f *Fault) bool { return f.settle(in) })
	if f := s.search(in); f != nil {
		s.open(f)
	}
}

// advance begins a round, and returns the windows that restart.
func (s *Service) advance(now float64) (restarted []int) {
	if s.round == 0 {
		s.round++ // so that an empty Series is not of the last round
		for w := range s.began {
			s.began[w] = now
		}
	}
	s.round++
	for i, period := range periods {
		if older := s.older(i); now-s.began[older^1] >= period {
			s.began[older], restarted = now, append(restarted, older)
		}
	}
	return restarted
}

// older returns the longer one of the two windows of a period.
func (s *Service) older(period int) int {
	if s.began[2*period+1] < s.began[2*period] {
		return 2*period + 1
	}
	return 2 * period
}

// nearest returns the window whose length is nearest to a duration.
func (s *Service) nearest(now, duration float64) (best int) {
	distance := func(w int) float64 { return math.Abs(math.Log((now - s.began[w]) / duration)) }
	for w := range windows {
		if distance(w) < distance(best) {
			best = w
		}
	}
	return best
}

// read returns the probes that are new. What an agent has counted while it had no sample is left out.
func (s *Sample) read(round uint32) (added probe.ServiceCounts) {
	if s.round+1 != round {
		*s.Series = Series{totals: s.Result.Counts, reported: s.Reported}
	}
	if s.round = round; s.Reported == s.reported {
		return added
	}
	span := s.Reported - s.reported
	added = s.Result.Counts.Since(s.totals, span)
	s.totals, s.reported = s.Result.Counts, s.Reported
	if added.Sporadic > 0 && s.Result.Loss == 0 { // the agent's own window contradicts them, or they are old
		return probe.ServiceCounts{}
	}
	for w := range s.sent {
		s.sent[w] += uint16(added.Sent)
		if !s.IsDown {
			s.failed[w] += uint16(added.Lost)
		}
	}
	if added.Sporadic > 0 {
		s.addLosses(added, span)
	}
	return added
}

// addLosses knows only the time of the last one, and takes the others to be of the probes just before.
func (s *Sample) addLosses(added probe.ServiceCounts, span float64) {
	last, gap := s.Reported-added.Quiet().Seconds(), span/float64(max(added.Sent, 1))
	for i := range min(added.Sporadic, maxLosses) {
		s.losses = append(s.losses, last-float64(i)*gap)
	}
	slices.Sort(s.losses)
	s.losses = chance.Since(s.losses[max(len(s.losses)-maxLosses, 0):], last-2*periods[len(periods)-1])
}
