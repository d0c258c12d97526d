package loss

import (
	"slices"

	"netchecker/internal/chance"
)

// Recount tests for the end of a loss that has no Fault, as after a restart of the server.
type Recount struct {
	// Share was lost, and Harmless may be.
	Share, Harmless float64

	windows [windows]tally
	// explained sums the shares that other faults can cause in the counted series. In hidden ones, they cause as much.
	explained       float64
	counted, hidden int
}

// Add counts the probes of a series.
func (r *Recount) Add(s *Service, series *Series) {
	if float64(series.explained) >= r.Share {
		r.hidden++
		return
	}
	r.counted++
	r.explained += float64(series.explained)
	for w, sent := range series.sent {
		if s.began[w] < series.obscured {
			continue
		}
		lost := len(chance.Since(series.losses, s.began[w]))
		r.windows[w] = r.windows[w].plus(tally{float64(sent), float64(lost)})
	}
}

// IsHidden reports whether most series are behind another fault that is as heavy.
func (r *Recount) IsHidden() bool { return r.hidden > r.counted }

// ShowsRepair reports whether any window has too few losses for the share, and no more than are harmless.
func (r *Recount) ShowsRepair() bool {
	harmless := r.Harmless + r.explained/float64(max(r.counted, 1))/margin
	share := max(r.Share, margin*harmless)
	return slices.ContainsFunc(r.windows[:], func(t tally) bool {
		return t.sent > 0 && t.share() <= margin*harmless &&
			-chance.Favour(t.lost, share*t.sent, harmless*t.sent) >= chance.Significant
	})
}
