package loss

import (
	"cmp"
	"maps"
	"slices"

	"netchecker/internal/chance"
	"netchecker/probe"
)

// Fault is a place at which a share of the requests is lost. Only answered probes end it, so that it outlasts a time
// without reports.
type Fault struct {
	Place
	// Backend is set if only this one of several loses. Share is then that of its own address.
	Backend string
	// Share changes only when the counts clearly differ from it.
	Share float64

	// counted has the probes up to the last sign of the fault, and recent those since.
	counted, recent tally
	// repaired is the log-likelihood ratio by which the recent probes favour a repair.
	repaired float64
	// latest has the last few losses of counted, which show a change of the share sooner.
	latest tally
	// fell is when the recent probes last fitted Share. rest has the probes since, and harmless the losses that
	// they may have.
	fell, harmless float64
	rest           tally
	// answered counts the probes of each named node since its last loss.
	answered map[string]float64
	// seen is when it last had a sample. Of the samples of this round, hidden ones are behind a loss of paths as heavy.
	seen            float64
	samples, hidden int
}

// margin is the factor within which two shares may be the same.
const margin = 2

// measured is the number of losses that give a share within that margin.
const measured = 30

// follow gives new probes to the heaviest fault that covers them, and returns the share that it can explain.
func (s *Service) follow(in *Input, sample *Sample, added probe.ServiceCounts) (explained float64) {
	for _, f := range s.Faults {
		if !f.covers(in, sample) {
			continue
		}
		isMeasured := !sample.IsDown && (f.Backend == "" || f.Backend == in.Names[Address][sample.Groups[Address]])
		if isMeasured {
			f.seen = in.Now
		}
		if isMeasured && explained == 0 && sample.Explained < 1 {
			f.add(in, sample, tally{float64(added.Sent), float64(added.Sporadic)})
		}
		explained = max(explained, margin*f.Share)
	}
	return explained
}

func (f *Fault) add(in *Input, sample *Sample, t tally) {
	if f.samples++; float64(sample.Explained) >= f.Share {
		f.hidden++
		return
	}
	if t == (tally{}) {
		return
	}
	// A loss may be reported after its probe, so the two terms of the ratio are added apart.
	harmless := in.Harmless + float64(sample.Explained)/margin
	share := max(f.Share, margin*in.Harmless)
	answer := chance.Favour(0, share, harmless)
	f.repaired -= t.sent*answer + t.lost*(chance.Favour(1, share, harmless)-answer)
	f.recent = f.recent.plus(t)
	f.rest, f.harmless = f.rest.plus(t), f.harmless+harmless*t.sent
	if node := in.Names[Node][sample.Groups[Node]]; t.lost > 0 {
		delete(f.answered, node)
	} else if len(f.Place[Node]) > 1 {
		f.answered[node] += t.sent
	}
}

// settle ends a round, and reports whether the fault is over.
func (f *Fault) settle(in *Input) bool {
	const (
		// memory is the number of losses that the share rests on, and drift the factor by which it may be off.
		memory, drift = 100, 1.2
		// unseen is how long a fault is kept whose agents or endpoints are gone.
		unseen = 60
	)
	if f.repaired <= 0 {
		f.counted, f.latest = f.counted.plus(f.recent), f.latest.plus(f.recent)
		f.recent, f.repaired = tally{}, 0
		if f.latest.lost >= measured {
			if margin*f.latest.share() < f.counted.share() {
				f.counted = f.latest
			}
			f.latest = tally{}
		}
		if f.counted.lost > memory {
			f.counted = tally{f.counted.sent * memory / f.counted.lost, memory}
		}
		if share := f.counted.share(); !isWithin(drift, share, f.Share) {
			f.Share = share
		}
		maps.DeleteFunc(f.Place[Node], func(node string, _ bool) bool {
			return f.answered[node]*f.Share > margin*chance.Significant
		})
	}
	isOfPaths := 5*f.hidden > 4*f.samples
	f.samples, f.hidden = 0, 0
	return f.followFall(in) || isOfPaths || in.Now-f.seen > unseen
}

// followFall tells a repair from a lighter loss, whose share it takes. It reports whether the fault is repaired.
func (f *Fault) followFall(in *Input) bool {
	// So many probes would show a light loss. Where they are rare, a repair waits for no more than patience.
	const enough, patience = 500, 10
	switch {
	case f.repaired < chance.Significant/2:
		f.fell, f.rest, f.harmless = in.Now, tally{}, 0
	case f.rest.lost <= f.harmless, f.rest.sent >= enough && f.rest.lost <= margin*f.harmless:
		return f.repaired >= chance.Significant && (f.rest.sent >= enough || in.Now-f.fell >= patience)
	case f.rest.lost >= float64(test.Events) && in.Now-f.fell >= patience:
		f.Share, f.counted = f.rest.share(), f.rest
		f.recent, f.latest, f.repaired = tally{}, tally{}, 0
	}
	return false
}

func isWithin(factor, a, b float64) bool { return a <= factor*b && b <= factor*a }

// extend reports whether an open fault has the same clients and a like share, and adds the place to that one.
func (s *Service) extend(f *Fault) bool {
	for _, old := range s.Faults {
		if f.HasClientsOf(&old.Place) && isWithin(margin, f.Share, old.Share) {
			if old.widen(&f.Place); old.Backend != f.Backend {
				old.Backend = ""
			}
			return true
		}
	}
	return false
}

// open adds a fault. One of all nodes replaces those of some nodes that were its first signs.
func (s *Service) open(f *Fault) {
	f.answered = map[string]float64{}
	s.Faults = slices.DeleteFunc(s.Faults, func(old *Fault) bool {
		return f.IsEverywhere() && isWithin(margin, f.Share, old.Share)
	})
	s.Faults = append(s.Faults, f)
	slices.SortStableFunc(s.Faults, func(a, b *Fault) int { return cmp.Compare(b.Share, a.Share) })
}
