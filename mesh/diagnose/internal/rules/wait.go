package rules

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
)

// Wait is a case in which a rule must match for longer.
type Wait[In any] struct {
	// If is nil for a wait of all suspects.
	If  func(In) bool
	For time.Duration
	// Plus, which may be nil, is the part that depends on the suspect, such as the interval of its probes.
	Plus func(In) time.Duration
}

// Waiting returns the rule with For, and further cases of Longer.
func (r Rule[In, Out]) Waiting(d time.Duration, longer ...Wait[In]) Rule[In, Out] {
	r.For, r.Longer = d, slices.Concat(r.Longer, longer)
	return r
}

// Needing returns the rule with further Needs.
func (r Rule[In, Out]) Needing(needs Observations) Rule[In, Out] {
	r.Needs |= needs
	return r
}

// WaitFor returns the longest of the rule's waits that applies to a suspect.
func (r *Rule[In, Out]) WaitFor(in In) time.Duration {
	d := r.For
	for _, wait := range r.Longer {
		if wait.If != nil && !wait.If(in) {
			continue
		}
		if wait.Plus != nil {
			wait.For += wait.Plus(in)
		}
		d = max(d, wait.For)
	}
	return d
}

// Observations is a set of probe results, reports or snapshots. Each package of rules defines its own.
type Observations uint32

// Observation says how to tell that one is missing.
type Observation[In any] struct {
	Name      Observations
	IsMissing func(In) bool
	// Unless is the proof that makes it unnecessary; causes.Unproven if none does.
	Unless causes.Proof
}

// Lacks reports whether a suspect whose cause has a proof lacks one of the needed observations of a list.
func Lacks[In any](in In, proof causes.Proof, needs Observations, list []Observation[In]) bool {
	return slices.ContainsFunc(list, func(o Observation[In]) bool {
		isNeeded := needs&o.Name != 0 && (o.Unless == causes.Unproven || proof < o.Unless)
		return isNeeded && o.IsMissing(in)
	})
}
