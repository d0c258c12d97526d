package inhibit

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/probe"
)

// Explanation says how far the known faults account for the failures of a request.
type Explanation struct {
	// share is the part of its probes that they can make fail, and excess how far more do.
	share, excess float64
	// present is the share without the times that the server has not seen.
	present float64
	// isTypical is set if it fails about as often as they alone would make it, well below that bound.
	isTypical bool
	// by is the fault of paths with that share; nil if it is another reason.
	by *fault
	// IsStarved is set if the reason is the agent's lack of CPU, so that its result shows nothing.
	IsStarved bool
	// IsAccepted is set if the reason is an accepted fault.
	IsAccepted bool
}

// Holds reports whether the request fails no more than the faults can cause.
func (e *Explanation) Holds() bool { return e.share > 0 && e.excess < significant }

// IsPartial reports whether the faults let some of its probes pass.
func (e *Explanation) IsPartial() bool { return isPartial(e.share) }

// Share returns the part of the request's new probes that the faults can make fail.
func (e *Explanation) Share() float64 { return min(e.share, e.present) }

// PartialShare returns the largest share of such probes that a partial loss can make fail, wherever it is.
func (fs *Faults) PartialShare(failure finding.Failure) (largest float64) {
	for _, f := range fs.all {
		if share := expectedShare(&f.Impact, &failure); share < 1 {
			largest = max(largest, share)
		}
	}
	return largest
}

// Explain returns what accounts best for a request.
func (fs *Faults) Explain(r *Request) (e Explanation) {
	for f := range fs.near(r) {
		if f.Accepted != nil || !fs.lasts(f, r) {
			continue
		}
		share := f.shareOf(r)
		if e.isImprovedBy(f, share) && f.isOnRoute(r, fs.view) {
			e.share, e.by = share, f
		}
	}
	others, absent, accepted := fs.otherImpact(r), fs.absentShare(r), fs.explainAccepted(r)
	observed := others
	observed.IsUnobserved = false
	present := max(e.share, expectedShare(&observed, &r.Failure), absent, accepted.share)
	if share := expectedShare(&others, &r.Failure); share > e.share {
		e = Explanation{share: share, IsStarved: others.IsStarved, IsAccepted: fs.dependsOnAccepted(r)}
	}
	if absent > e.share {
		e = Explanation{share: absent}
	}
	// Lack of CPU explains any timeout, and must not take a result from the accepted fault that suffices for it.
	isEnough := e.IsStarved && excess(&r.Failure, min(accepted.share, maxAcceptedShare)) < significant
	if accepted.share > 0 && (accepted.share >= e.share || isEnough) {
		e = accepted
	}
	if e.IsAccepted && e.IsPartial() {
		e.share = min(e.share, maxAcceptedShare)
	}
	e.excess, e.isTypical = excess(&r.Failure, e.share), r.Share < e.share*3/4
	e.present = present
	fs.record(r, e)
	return e
}

func (e *Explanation) isImprovedBy(f *fault, share float64) bool {
	return share > e.share || share == e.share && e.by != nil && e.by.IsMilderThan(&f.Candidate)
}

// shareOf returns the share of a request's probes that the fault can make fail, if it is on their way.
func (f *fault) shareOf(r *Request) float64 {
	share := expectedShare(&f.Impact, &r.Failure)
	if r.IsCached { // caches forward over TCP
		share = max(share, allIf(f.Impact.Loss[probe.TCP] == 1))
	}
	return share
}

// dependsOnAccepted reports whether the last round has accepted a result that a request depends on.
func (fs *Faults) dependsOnAccepted(r *Request) bool {
	return slices.ContainsFunc(r.Through, func(s *probe.Service) bool {
		return fs.lastAccepted[finding.ResultID{Agent: r.Agent, Name: s.Name}]
	})
}

func (fs *Faults) record(r *Request, e Explanation) {
	if _, isWatched := fs.watched[r.ResultID]; isWatched {
		fs.watched[r.ResultID] = e
	}
	// A check tries several times, so a fault that lets some packets pass does not fail it for long.
	isBeyondAccepted := r.IsCheck && r.Share == 1 && e.IsPartial() && fs.now.Sub(r.Began) >= aftermath
	if e.IsAccepted && e.Holds() && !isBeyondAccepted {
		fs.accepted[r.ResultID] = true
	} else if e.Holds() && r.Share > 0 {
		fs.explained[r.ResultID] = true
		if e.by != nil && !e.IsPartial() && !r.IsCheck {
			fs.blocked[e.by.Key] = append(fs.blocked[e.by.Key], r.ResultID)
		}
	}
}

// Explains reports whether the known faults account for a request.
func (fs *Faults) Explains(r *Request) bool {
	e := fs.Explain(r)
	return e.Holds()
}

// lasts reports whether a fault is present, or a request may still fail from it.
func (fs *Faults) lasts(f *fault, r *Request) bool { return f.isPresent || fs.isAftermath(r, f.last) }

// isAftermath reports whether a request may still fail from a fault that ended at a time.
func (fs *Faults) isAftermath(r *Request, ended time.Time) bool {
	return r.Began.Before(ended.Add(time.Second+r.Lag)) && fs.now.Sub(ended) < aftermath+r.Lag
}

// otherImpact is that of all but paths: of the services that a request depends on, of its agent's CPU, and of the times
// that the server has not seen.
func (fs *Faults) otherImpact(r *Request) finding.Impact {
	impact := finding.Impact{
		IsStarved:    fs.areManyStarved || !fs.standings.AllAllow(r.Agent.Node, standing.Timeouts),
		IsUnobserved: fs.isAftermath(r, fs.blind) || r.Began.Before(fs.started) && fs.isAftermath(r, fs.started),
	}
	for _, s := range r.Through {
		impact.Loss[r.Packets] = max(impact.Loss[r.Packets], shareOf(s))
	}
	impact.IsOutage = impact.Loss[r.Packets] == 1
	return impact
}

// Pool judges like requests together: chance does not make most of them fail too often at once. Each list has the
// partial explanations of one group, also those of requests that succeed.
func Pool(groups [][]*Explanation) {
	var refuted []*Explanation
	for _, group := range groups {
		slices.SortFunc(group, func(a, b *Explanation) int { return cmp.Compare(a.excess, b.excess) })
		if median := group[(len(group)-1)/2].excess; median*float64(len(group)) >= significant {
			refuted = append(refuted, group...)
		}
	}
	for _, e := range refuted {
		if e.excess > 0 {
			e.excess = significant
		}
	}
}

// supersedes reports whether an open finding was only the first sign of the fault that explains its results.
func (e *Explanation) supersedes(open *finding.Candidate) bool {
	return e.by != nil && e.by.hasFinding && !e.IsPartial() && !e.by.IsMilderThan(open) &&
		e.by.Since.Before(open.Since.Add(Onset))
}
