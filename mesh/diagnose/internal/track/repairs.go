package track

import (
	"cmp"
	"maps"
	"slices"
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
	// wasPending is set if it was too short for a finding.
	wasPending bool
}

// noteRepair records that an alert was last at its full weight at a moment, unless it was too short or unclear to
// count.
func (t *Tracker) noteRepair(a *alert, at time.Time) {
	if a.state == pending && (a.Kind == causes.Unexplained || a.seen.Sub(a.stable) < closing) {
		return
	}
	t.repairs[a.Key] = repair{Source: sourceOf(&a.Candidate, a.peak), at: at, wasPending: a.state == pending}
}

// sourceOf keeps only what inhibition reads of a candidate.
func sourceOf(c *finding.Candidate, peak int) inhibit.Source {
	was := &finding.Candidate{
		Key: c.Key, Kind: c.Kind, Cause: c.Cause, Class: c.Class, Nodes: c.Nodes, Location: c.Location,
	}
	return inhibit.Source{Candidate: was, Peak: peak}
}

// noteRepairs records the incidents, and the nodes of one, that had a candidate in the last round and have none or a
// milder one in this. The kinds of probe recover one after the other.
func (t *Tracker) noteRepairs() {
	maps.DeleteFunc(t.repairs, func(_ finding.Key, r repair) bool { return t.now.Sub(r.at) > repairRetention })
	for _, in := range t.incidents {
		if in.isFiring() && (len(in.members) == 0 || in.members[0].Class > in.alert.Class) {
			t.noteEnd(in.alert)
		}
		for _, node := range in.nodes {
			isMember := slices.ContainsFunc(in.members, func(c *finding.Candidate) bool { return c.Key == node.Key })
			if !isMember && in.alert.seen.Equal(t.lastRound) && !in.alert.isStopped(t.now) {
				t.repairs[node.Key] = repair{Source: node, at: t.lastRound}
			}
		}
	}
}

// rememberNodes ends the round of an incident, whose candidates would keep the view in memory.
func (in *incident) rememberNodes() {
	if len(in.members) > 0 {
		in.nodes = nil
	}
	for _, c := range in.members {
		if len(in.members) > 1 {
			in.nodes = append(in.nodes, sourceOf(c, c.Weight))
		}
	}
	in.members, in.claims = nil, nil
}

// noteEnd records a repair if the symptom of an alert was last seen in the last round. A restart of agents that were
// running is no repair.
func (t *Tracker) noteEnd(a *alert) {
	if a.seen.Equal(t.lastRound) && (a.IsSilence() || !a.isStopped(t.now)) {
		t.noteRepair(a, a.seen)
	}
}

// isLeftOver reports whether a candidate may be what a repaired fault has left behind.
func (t *Tracker) isLeftOver(c *finding.Candidate) bool {
	supported := cmp.Or(c.Supported, t.now)
	for _, r := range t.repairs {
		if r.wasPending && c.Kind == causes.RepeatedOutages { // such outages are what it reports
			continue
		}
		if supported.Sub(r.at) <= lastPaths && inhibit.Outlast.Inhibits(r.Source, c) {
			return true
		}
	}
	return false
}

// isDelayed reports whether a candidate may be a part of another finding, or the remains of one.
func (t *Tracker) isDelayed(c *finding.Candidate) bool {
	for _, by := range t.firing() {
		if by.Key != c.Key && inhibit.Delay.Inhibits(by.source(), c) {
			return true
		}
	}
	return t.isLeftOver(c)
}

func (a *alert) source() inhibit.Source { return inhibit.Source{Candidate: &a.Candidate, Peak: a.peak} }
