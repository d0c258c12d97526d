package account

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/probe"
)

// Episode is a failure with its pauses. Its JSON is a stored format.
type Episode struct {
	Latest Failure `json:"latest"`
	// IsOfMesh is set if it adds up the failures of all agents.
	IsOfMesh bool `json:"of_mesh,omitempty"`
	// Unnamed is the part of Failing since a lasting finding stood for it.
	Failing debounce.Debounce `json:"failing"`
	Unnamed debounce.Debounce `json:"unnamed,omitzero"`
	// Returned is when it last came back after a pause, and Paused how long that was.
	Returned time.Time     `json:"returned,omitzero"`
	Paused   time.Duration `json:"paused_ns,omitempty"`
	// HasCounted is set once it has added up to verdictLevel.
	HasCounted bool `json:"counted,omitempty"`
	// NewlyNamed is the last round in which it failed, and had a finding that was too young to alert.
	NewlyNamed time.Time `json:"newly_named,omitzero"`
	// restored is when a checkpoint gave it to this server, which then waits for the agents' results.
	restored      time.Time
	mayBeAccepted bool
	// wasNamed is set if a finding or an excuse stood for it since it last returned.
	wasNamed bool
}

func (e *Episode) observe(seen sighting, isFailing bool, now time.Time) {
	if isFailing {
		e.Latest = seen.Failure
		e.mayBeAccepted = false
		if e.Failing.Pause() >= leastPause {
			e.Returned = now
			e.Paused = e.Failing.Pause()
			e.wasNamed = false
		}
		e.wasNamed = e.wasNamed || seen.naming != Unnamed
	}
	e.Failing.Observe(isFailing, now, debounce.Slow)
	e.Unnamed.Observe(seen.lacksFinding(), now, debounce.Slow)
	if seen.naming == NewlyNamed {
		e.NewlyNamed = now
	}
	if isFailing && seen.naming == Named {
		e.Unnamed.Reset()
	}
	e.HasCounted = e.HasCounted || e.Failing.Level >= verdictLevel
}

// hasLasted reports whether the episode keeps the verdict from being ok.
func (e *Episode) hasLasted() bool {
	// It may have occurred while no server ran.
	hold := e.hold() + max(e.restored.Add(standing.FirstRows).Sub(e.Failing.Last), 0)
	isOld := e.HasCounted && e.age() >= verdictAfter
	return (isOld || e.Latest.IsTotal) && e.Failing.Pause() < hold && !e.mayBeAccepted
}

// age includes the present pause only if the failure comes and goes. A single one would else change the verdict after
// its repair.
func (e *Episode) age() time.Duration {
	if e.hasReturned() {
		return e.Failing.Observed.Sub(e.Failing.Since)
	}
	return e.Failing.Last.Sub(e.Failing.Since)
}

// hold returns the pause after which the failure has ended.
func (e *Episode) hold() time.Duration {
	isRarelyProbed := e.Latest.Sort == Paths && e.Latest.Probe != probe.UDP.String()
	switch {
	case e.hasReturned():
		return max(longPause, e.Paused+shortPause)
	case isRarelyProbed && !e.Unnamed.IsEmpty(): // if it has moved on, its next place shows late
		return rarePause
	}
	return shortPause
}

func (e *Episode) hasReturned() bool { return e.Failing.Last.Sub(e.Returned) < verdictAfter }

func (e *Episode) isIntermittent() bool { return e.hasReturned() && !e.Latest.IsTotal }

func (e *Episode) lacksFinding() bool { return e.hasLasted() && !e.Unnamed.IsEmpty() }

// isNewlyNamed reports whether a young finding stood for its last failure.
func (e *Episode) isNewlyNamed() bool { return e.NewlyNamed.Equal(e.Failing.Last) }

// recurs reports whether the episode has returned since its last lasting finding.
func (e *Episode) recurs() bool { return !e.Unnamed.IsEmpty() && !e.Returned.Before(e.Unnamed.Since) }

// isSeries reports whether the episode recurs, and is old enough to need an alert.
func (e *Episode) isSeries(wait time.Duration) bool {
	return e.recurs() && e.Failing.Observed.Sub(e.Failing.Since) >= wait-FindingLasts
}

// isOverdue reports whether the episode needs a finding of its own. A new one of the diagnosis gets its time to last.
func (e *Episode) isOverdue(wait time.Duration) bool {
	if !e.NewlyNamed.Before(e.Unnamed.Since) {
		wait += FindingLasts
		if e.recurs() { // the first finding that a series holds open may come a whole pause later
			wait += debounce.LongestPause
		}
	}
	return e.Unnamed.Holds() && e.Unnamed.Observed.Sub(e.Unnamed.Since) >= wait && e.Unnamed.Level >= findingLevel
}

// Review is for new entries. Each episode with a finding counts again only when it next fails.
func (a *Account) Review() {
	for _, e := range a.episodes {
		e.mayBeAccepted = e.Unnamed.IsEmpty() || e.isNewlyNamed()
	}
}

// hasBeenAccepted reports whether the episode has not failed again since the entries changed. Its time must then not
// add to that of a later failure, such as one that a new server has yet to put down to the accepted fault.
func (e *Episode) hasBeenAccepted() bool { return e.mayBeAccepted && e.Failing.Pause() >= longPause }

// maxSaved bounds a checkpoint, since agents name the topics.
const maxSaved = 32

// Save returns the episodes of the whole mesh and the oldest others, so that a restart does not begin the waits anew.
func (a *Account) Save() (saved []Episode) {
	var ofAgents []Episode
	for _, e := range a.episodes {
		if e.IsOfMesh {
			saved = append(saved, *e)
		} else {
			ofAgents = append(ofAgents, *e)
		}
	}
	byAge := func(a, b Episode) int {
		return cmp.Or(a.Failing.Since.Compare(b.Failing.Since), a.Latest.Agent().Compare(b.Latest.Agent()),
			cmp.Compare(a.Latest.Name, b.Latest.Name))
	}
	slices.SortFunc(saved, byAge)
	slices.SortFunc(ofAgents, byAge)
	saved = append(saved, ofAgents...)
	return saved[:min(len(saved), maxSaved)]
}

// Restore continues the recent episodes of another server.
func (a *Account) Restore(saved []Episode, now time.Time) {
	const maxAge = 5 * time.Minute
	a.init()
	for _, e := range saved {
		s := subject{Topic: e.Latest.Topic}
		if !e.IsOfMesh {
			s.agent = e.Latest.Agent()
		}
		if own := a.episodes[s]; own != nil && own.hasLasted() || now.Sub(e.Failing.Observed).Abs() > maxAge {
			continue
		}
		if e.Failing.Pause() < e.hold() {
			e.restored = now
		}
		e.Failing.Resume(now)
		e.Unnamed.Resume(now)
		a.episodes[s] = &e
	}
}
