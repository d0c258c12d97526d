package diagnose

import (
	"slices"

	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/probe"
)

// ArePodsTunnelled reports whether most nodes send to the pods of others by a tunnel, and whether that is known.
func (t *Tracker) ArePodsTunnelled() (isTunnelled, isKnown bool) {
	answer := t.checks.PodsAreTunnelled()
	return answer == nodestate.Yes, answer != nodestate.Either
}

// FilterNote returns what a verdict must add for an open finding that a common port is filtered between pods, unless
// that is accepted. It returns "" for any other finding.
func (f *Finding) FilterNote() string {
	isOpen := f.ClosedAt == nil && f.Accepted == nil
	if !isOpen || f.Extent == nil || !slices.Contains(f.Extent.Probes, probe.CheckCommonPort) {
		return ""
	}
	return f.Title + ", so applications may fail although the probes pass."
}
