package track

import (
	"cmp"
	"maps"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
)

// repair is a fault that has ended, has become milder or has lost most of its paths. What it leaves behind was last
// seen to fail before that, which tells it from the next fault at any size of the mesh.
type repair struct {
	inhibit.Source
	at time.Time
}

// repairRetention exceeds the three turns in which the agents of the largest mesh probe all their paths again.
const repairRetention = 30 * time.Minute

// noteRepair records that an alert was last at its full weight at a moment, unless it was too short or unclear to
// count.
func (t *Tracker) noteRepair(a *alert, at time.Time) {
	if a.state == pending && (a.Kind == causes.Unexplained || a.seen.Sub(a.stable) < closing) {
		return
	}
	was := &finding.Candidate{
		Key: a.Key, Kind: a.Kind, Cause: a.Cause, Class: a.Class, Nodes: a.Nodes, Location: a.Location,
	}
	t.repairs[a.Key] = repair{inhibit.Source{Candidate: was, Peak: a.peak}, at}
}

// noteRepairs records the alerts that had a candidate in the last round, and have none in this one.
func (t *Tracker) noteRepairs(absent []*alert) {
	maps.DeleteFunc(t.repairs, func(_ finding.Key, r repair) bool { return t.now.Sub(r.at) > repairRetention })
	for _, a := range absent {
		t.noteEnd(a)
	}
}

// noteEnd records a repair if the symptom of an alert was last seen in the last round. A restart of agents that were
// running is no repair.
func (t *Tracker) noteEnd(a *alert) {
	if a.seen.Equal(t.lastRound) && (a.IsSilence() || !a.hasJustRestarted(t.now)) {
		t.noteRepair(a, a.seen)
	}
}

// isLeftOver reports whether a candidate may be what a repaired fault has left behind.
func (t *Tracker) isLeftOver(c *finding.Candidate) bool {
	supported := cmp.Or(c.Supported, t.now)
	for _, r := range t.repairs {
		if supported.Sub(r.at) <= lastPaths && inhibit.Outlast.Inhibits(r.Source, c) {
			return true
		}
	}
	return false
}

// isDelayed reports whether a candidate may be a part of another finding, or the remains of one.
func (t *Tracker) isDelayed(c *finding.Candidate) bool {
	for key, by := range t.alerts {
		if by.state == firing && key != c.Key && inhibit.Delay.Inhibits(by.source(), c) {
			return true
		}
	}
	return t.isLeftOver(c)
}

func (a *alert) source() inhibit.Source { return inhibit.Source{Candidate: &a.Candidate, Peak: a.peak} }
