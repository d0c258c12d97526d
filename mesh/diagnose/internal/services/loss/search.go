package loss

import (
	"math"
	"slices"

	"netchecker/internal/chance"
)

var test = chance.Test{Burst: 0.2, Events: 5, Span: 3, Quiet: 4}

// search returns a new fault, or nil. It first leaves out the probes behind known faults, whose losses would hide a
// lighter one, and then looks for more losses than those faults can cause.
func (s *Service) search(in *Input) *Fault {
	losses, limits := 0, []float32{0}
	for i := range in.Samples {
		losses += len(in.Samples[i].losses)
		if in.Samples[i].explained > 0 && len(limits) == 1 {
			limits = append(limits, 0.99)
		}
	}
	if losses < test.Events {
		return nil
	}
	cells := make([]cell, 0, len(in.Samples))
	for _, limit := range limits {
		for period := range slices.Backward(periods[:]) {
			if period > 1 && s.round%4 != uint32(period) { // long windows change slowly
				continue
			}
			w := s.older(period)
			sel := &selection{Input: in, cells: s.appendCells(cells, in, w, limit)}
			if !sel.narrow() {
				continue
			}
			if f := s.judge(sel, w); f != nil {
				return f
			}
		}
	}
	return nil
}

// appendCells appends those of a window in which other faults explain at most a share.
func (s *Service) appendCells(cells []cell, in *Input, window int, limit float32) []cell {
	for i := range in.Samples {
		if series := in.Samples[i].Series; series.explained <= limit {
			c := cell{sample: int32(i), sent: series.sent[window]}
			if len(series.losses) > 0 {
				c.lost = uint16(len(chance.Since(series.losses, s.began[window])))
			}
			cells = append(cells, c)
		}
	}
	return cells
}

// judge returns a fault if the losses of a selection are beyond chance, steady and not over.
func (s *Service) judge(sel *selection, window int) *Fault {
	backend := sel.soleBackend()
	times := sel.losses(s.began[window])
	if len(times) < test.Events {
		return nil
	}
	last := times[len(times)-1]
	end := max(last, sel.Now-sel.Lag)
	_, harmless := s.rates(sel, window)
	rise := test.Rise(times, end, chance.Constant(harmless))
	if rise.Excess == 0 {
		return nil
	}
	if until, hasEnded := test.End(times, rise.Since, end, harmless); hasEnded {
		sel.discard(until)
		return nil
	}
	// Agents probe more often after a loss, so the rate must be that of the rise.
	window = s.nearest(sel.Now, sel.Now-rise.Since)
	probes, harmless := s.rates(sel, window)
	harmless = max(harmless, margin*probes*s.elsewhere(sel, window))
	times = chance.Since(times, rise.Since)
	counted := tally{probes * (end - rise.Since), float64(len(times) - 1)}
	if probes == 0 || test.Rise(times, end, chance.Constant(harmless)).Excess == 0 ||
		!test.Lasts(times, rise.Since, end, harmless) || !isSteady(times, end) {
		return nil
	}
	if (backend != "" || len(sel.Backends) <= 1) && counted.share() <= sel.Unplaced {
		sel.discard(last)
		return nil
	}
	f := &Fault{Place: sel.place, Backend: backend, Share: counted.share(), counted: counted, seen: sel.Now}
	if s.extend(f) || !sel.suffices(times, f.Share) {
		return nil
	}
	return f
}

// elsewhere returns the share of the same requests that the other nodes lose. It counts more than sporadic losses,
// since agents take the first few in a row for an outage, and their node would look spared.
func (s *Service) elsewhere(sel *selection, window int) float64 {
	var others tally
	anywhere := sel.place
	anywhere[Node], anywhere[Zone] = nil, nil
	for _, c := range s.appendCells(nil, sel.Input, window, 0) {
		sample := &sel.Samples[c.sample]
		if anywhere.covers(sel.Input, sample) && !sel.place.covers(sel.Input, sample) {
			others = others.plus(tally{float64(c.sent), float64(max(c.lost, sample.failed[window]))})
		}
	}
	return others.share()
}

// rates returns the probes of a selection per second, and the losses per second that are no new fault.
func (s *Service) rates(sel *selection, window int) (probes, harmless float64) {
	length := max(sel.Now-s.began[window], 1)
	for _, c := range sel.cells {
		series := sel.Samples[c.sample].Series
		rate := float64(series.sent[window]) / length
		probes += rate
		harmless += rate * (sel.Harmless + float64(series.explained))
	}
	return probes, harmless
}

// losses returns their times from a moment on, sorted.
func (s *selection) losses(since float64) (times []float64) {
	for _, c := range s.cells {
		if c.lost > 0 {
			times = append(times, chance.Since(s.Samples[c.sample].losses, since)...)
		}
	}
	slices.Sort(times)
	return times
}

// discard forgets the losses at the place up to a moment.
func (s *selection) discard(until float64) {
	for i := range s.Samples {
		if sample := &s.Samples[i]; len(sample.losses) > 0 && s.place.covers(s.Input, sample) {
			sample.losses = slices.DeleteFunc(sample.losses, func(at float64) bool { return at <= until })
		}
	}
}

// isSteady tells a lasting loss from a series of incidents, such as a rollout, by the variance of the gaps between
// losses. It takes frequent losses in groups, so that bursts within a second, as of a throttled server, are steady.
func isSteady(times []float64, end float64) bool {
	const resolution, leeway = 0.5, 0.8
	span := max(end-times[0], resolution)
	group := max(1, int(float64(len(times))*resolution/span))
	var gaps, squares float64
	for i := 0; i < len(times); i += group {
		gap := end - times[i]
		if i+group < len(times) {
			gap = times[i+group] - times[i]
		}
		gaps, squares = gaps+1, squares+gap*gap
	}
	// Both are relative to the square of the mean gap.
	variance, ofRandomLosses := squares*gaps/(span*span)-1, 1/float64(group)
	return variance < ofRandomLosses+leeway
}

// suffices reports whether losses are enough, and have lasted long enough, for a statement.
func (s *selection) suffices(times []float64, share float64) bool {
	const (
		// A heavy loss needs only some losses divided by its share.
		some = 2.5
		// The paths name a node that loses 1 % within pathsAtOnePercent seconds, and a heavier loss sooner.
		pathsAtOnePercent = 60
		// The replacement of a pod loses requests until all nodes have new rules.
		replacement, replacementPerNode = 6, 0.005
	)
	count, span, nodes := min(measured, some/share), test.Span, float64(len(s.place[Node]))
	if nodes != 1 {
		count = max(count, float64(2*test.Events))
		span = max(replacement, replacementPerNode*float64(len(s.Names[Node])))
	}
	if nodes > 1 { // so many that no affected node is without losses by chance
		count = max(count, nodes*(float64(test.Events)+2*math.Log(nodes)))
	}
	return float64(len(times)) >= count && times[len(times)-1]-times[0] >= max(span, pathsAtOnePercent*0.01/share)
}
