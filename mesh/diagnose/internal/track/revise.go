package track

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// revision debounces the changes of an open finding. Its numbers follow each round, but its text changes rarely, so
// that operators do not read a new sentence every second.
type revision struct {
	text message.Text
	// untrue runs while the candidate observes something else than the text states.
	untrue timer
	// rival is a different diagnosis with the same key, and nextNote a different note.
	rival                 *finding.Candidate
	nextNote              finding.Note
	rivalFor, nextNoteFor timer
}

// adopt publishes a candidate.
func (a *alert) adopt(c finding.Candidate) {
	a.render(&c)
	a.Candidate = c
}

func (a *alert) render(c *finding.Candidate) {
	a.text, a.IsOneFamily = c.Render(), c.IsOneFamily
	a.Evidence, a.Walk, a.Walked = c.Evidence, c.Walk, c.Walked
	if c.Class == locate.Fine { // the title says "probably" or not, and the claim's grade must agree
		a.Proof = c.Proof
	}
}

// revise applies a later candidate to an open finding.
func (t *Tracker) revise(a *alert, c *finding.Candidate) {
	a.followNote(&c.Note, t.now)
	if c.Kind == a.Kind && (a.SameDiagnosis(c) || !c.Outdates(&a.text)) {
		a.confirmed = t.now
	}
	a.Explains, a.Weight, a.peak = c.Explains, c.Weight, max(a.peak, c.Weight)
	a.fading.observe(2*a.Weight < a.peak, t.now)
	if a.SameDiagnosis(c) && !c.Variant.Adds(a.Variant) {
		a.rival = nil
		a.refine(c, t.now)
		return
	}
	if a.rival == nil || !a.rival.SameMessage(c) {
		a.rivalFor.stop()
	}
	a.rival = &finding.Candidate{Kind: c.Kind, Cause: c.Cause, Location: c.Location, Variant: c.Variant}
	held := a.rivalFor.observe(true, t.now)
	if c.Proof < causes.Answered && !a.spreadsTo(c) {
		held -= t.timing.scale(0)
	}
	if a.isCompletedBy(c) || !t.mayBeRecovery(a, c, held) && t.replaces(a, c, held) {
		a.adopt(*c)
		a.rival, a.confirmed = nil, t.now
	}
}

// followNote takes a new note once it has lasted. Kubernetes marks pods as not ready up to half a minute late.
func (a *alert) followNote(note *finding.Note, now time.Time) {
	if !slices.Equal(note.Subjects, a.nextNote.Subjects) {
		a.nextNoteFor.stop()
	}
	a.nextNote = *note
	if a.nextNoteFor.observe(!note.IsUnknown && !slices.Equal(note.Subjects, a.Note.Subjects), now) >= TextHold {
		a.Note = *note
		a.nextNoteFor.stop()
	}
}

// refine takes what a candidate with the same diagnosis adds.
func (a *alert) refine(c *finding.Candidate, now time.Time) {
	// Findings that are not about paths have their observations in the detail.
	isUntrue := c.Outdates(&a.text) || c.Class == locate.Fine && c.Render().Detail != a.text.Detail
	if held := a.untrue.observe(isUntrue, now); held >= TextHold || held >= settled && c.Withdraws(&a.text) {
		a.render(c)
		a.untrue.stop()
	}
	if a.IsOneFamily && !c.IsOneFamily {
		a.text, a.Paths, a.IsOneFamily = c.Render(), c.Paths, false
	}
	a.Confidence = max(a.Confidence, c.Confidence)
	if c.Severity == causes.Critical { // it may have opened while only some probes had failed
		a.Severity = c.Severity
	}
	if knownHops(c.Walk) > knownHops(a.Walk) {
		a.Walk, a.Walked = c.Walk, c.Walked
	}
}

func knownHops(hops []walk.Hop) int {
	return locate.Count(hops, func(h walk.Hop) bool { return h.State != walk.NotTold })
}

// spreadsTo reports whether more nodes are cut off than before, which no recovery looks like.
func (a *alert) spreadsTo(c *finding.Candidate) bool {
	return a.CutsOff() && c.Kind == a.Kind && len(c.Nodes) > len(a.Nodes) && finding.Subset(a.Nodes, c.Nodes)
}

// isCompletedBy reports whether a candidate knows the side of more nodes of the same split.
func (a *alert) isCompletedBy(c *finding.Candidate) bool {
	was, now := a.Location.Groups, c.Location.Groups
	isSame := c.Kind == a.Kind && c.Cause == a.Cause && len(now) == len(was)
	return isSame && len(c.Nodes) >= len(a.Nodes) && len(slices.Concat(now...)) > len(slices.Concat(was...))
}

// mayBeRecovery reports whether a rival diagnosis that has been held for a time may only show that the fault ends.
func (t *Tracker) mayBeRecovery(a *alert, c *finding.Candidate, held time.Duration) bool {
	isUnproven := c.MayBeRemnant()
	switch {
	case isUnproven && t.isFading(a):
		return true
	case a.Kind == causes.NodeDown && held < unprovenHold:
		return true // a recovering node first sends stale evidence
	case a.Kind == causes.ProtocolBlocked && c.Cause == causes.AgentPortBlocked && held < unprovenHold:
		return true // the services on other ports recover before the paths
	case a.Kind == causes.HighLatency && c.Kind != a.Kind && isUnproven && held < recovery:
		return true // the repair of a slow link loses the packets in its queue
	}
	return t.blamesStaleCounters(a, c) || t.isDelayed(c)
}

// replaces reports whether a rival diagnosis has been held for long enough. Elimination alone does not change the kind
// at once, since a node that recovers part by part looks like many faults.
func (t *Tracker) replaces(a *alert, c *finding.Candidate, held time.Duration) bool {
	isNew := t.now.Sub(a.entered) < rivalHold
	switch {
	case held >= weakerHold:
		return true
	case c.Narrows(&a.Candidate), c.Proof < a.Proof:
		return false
	case c.Proof > a.Proof && (c.Proof >= causes.Answered || c.Kind == a.Kind):
		// A count that begins this late may be of the stale packets that a repair lets through.
		return !c.IsByCounter || isNew || held >= rivalHold
	}
	return held >= unprovenHold || held >= rivalHold && a.Proof > causes.Unproven || held >= settled && isNew
}
