package cni

import (
	"cmp"
	"context"
	"math"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"netchecker/probe/evidence"
)

const (
	// scrapeTimeout is less than the second for which the server waits for a late recording.
	scrapeTimeout = 700 * time.Millisecond
	// maxScrapes may run at once. Cilium runs its collectors concurrently and responds when the slowest has ended, so
	// that a slow response usually still has the counters from the time of the request.
	maxScrapes = 3
	// maxFailures end the scrapes of an experiment.
	maxFailures = 3
)

// Recorder collects the growth of Cilium's drop counters in the slots of an experiment. It belongs to one goroutine.
type Recorder struct {
	at       netip.AddrPort
	timeout  time.Duration
	scrapes  errgroup.Group
	failures atomic.Int32
	// samples are taken at the start of each slot and at the end of the last; nil where that failed.
	samples [evidence.Slots + 1]totals
}

func newRecorder(at netip.AddrPort) *Recorder {
	r := &Recorder{at: at, timeout: scrapeTimeout}
	r.scrapes.SetLimit(maxScrapes)
	return r
}

// Sample starts to read the counters at the start of a slot, or at the end of the last one for evidence.Slots. It does
// not wait, so that a slow endpoint delays no sample of the kernel's counters.
func (r *Recorder) Sample(ctx context.Context, slot int) {
	if !r.at.IsValid() || r.failures.Load() >= maxFailures {
		return
	}
	r.scrapes.TryGo(func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, r.timeout)
		defer cancel()
		if r.samples[slot], err = scrape(ctx, r.at); err != nil {
			r.failures.Add(1)
		}
		return err
	})
}

// Drops waits for the samples and returns the counters that grew most, or nil without metrics. The error is that of
// the first sample that failed; the other slots remain valid.
func (r *Recorder) Drops() (*evidence.CNIDrops, error) {
	if !r.at.IsValid() {
		return nil, nil
	}
	out, err := &evidence.CNIDrops{}, r.scrapes.Wait()
	growths := map[evidence.DropReason]evidence.Series{}
	for slot := range evidence.Slots {
		before, after := r.samples[slot], r.samples[slot+1]
		if !after.follows(before) {
			out.Missed |= 1 << slot
			continue
		}
		for key, total := range after {
			if series := growths[key]; total > before[key] { // a series appears with its first drop
				series[slot] = uint32(min(total-before[key], math.MaxUint32))
				growths[key] = series
			}
		}
	}
	for key, series := range growths {
		out.Counters = append(out.Counters, evidence.DropSeries{DropReason: key, Growth: series})
	}
	slices.SortFunc(out.Counters, func(a, b evidence.DropSeries) int {
		return cmp.Or(cmp.Compare(slices.Max(b.Growth[:]), slices.Max(a.Growth[:])),
			cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Direction, b.Direction))
	})
	out.Counters = slices.Clone(out.Counters[:min(len(out.Counters), evidence.MaxDropSeries)])
	return out, err
}

// follows is false if a sample is missing, if the counters were reset, or if one request overtook the other.
func (t totals) follows(before totals) bool {
	for key, total := range before {
		if t[key] < total {
			return false
		}
	}
	return t != nil && before != nil
}
