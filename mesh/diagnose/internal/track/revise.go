package track

import (
	"reflect"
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
	// textProof is that of the candidate which gave the text and the evidence.
	textProof causes.Proof
	// agreed is the last round with a candidate of the published diagnosis, and isAwaiting is set if that may change.
	agreed     time.Time
	isAwaiting bool
	// adopted is when the diagnosis was first published, and milder runs while its candidate is less severe.
	adopted time.Time
	milder  timer
	// incomplete runs while the candidate lacks an observation, which may never come.
	incomplete timer
	// partial runs while the candidate of a service's outage is only a loss.
	partial timer
	// untrue runs while the candidate observes something else than the text states.
	untrue timer
	// fixesChecked is when the fixes were last compared with those of a candidate.
	fixesChecked time.Time
	// rival is a different diagnosis with the same key.
	rival    *finding.Candidate
	rivalFor timer

	nextNote, nextCNINote pendingNote
	nextExtent            pendingExtent
}

// adopt publishes a candidate.
func (a *alert) adopt(c finding.Candidate) {
	a.render(&c)
	a.Candidate, a.adopted = c, a.seen
}

func (a *alert) render(c *finding.Candidate) {
	a.text, a.textProof, a.IsOneFamily, a.Family = c.Render(), c.Proof, c.IsOneFamily, c.Family
	a.Evidence, a.Walk, a.Walked, a.Measure = c.Evidence, c.Walk, c.Walked, c.Measure
	if c.Class == locate.Fine {
		a.Proof = c.Proof
	}
}

// revise applies a later candidate to an open finding.
func (t *Tracker) revise(a *alert, c *finding.Candidate) {
	if a.mayLeaveLoss(c, t.now) {
		return
	}
	a.nextNote.follow(&a.Note, &c.Note, t.now)
	a.nextCNINote.follow(&a.CNINote, &c.CNINote, t.now)
	if c.Kind == a.Kind && (a.SameDiagnosis(c) || !c.Outdates(&a.text)) {
		a.confirmed, a.Restored = t.now, time.Time{}
	}
	a.Explains, a.Weight, a.peak = c.Explains, c.Weight, max(a.peak, c.Weight)
	a.Impact, a.Results, a.Accepted = c.Impact, c.Results, c.Accepted
	a.nextExtent.follow(&a.Candidate, c, t.now, t.now.Sub(t.lastRound))
	if isFading := 2*a.Weight < a.peak; a.fading.observe(isFading, t.now) == 0 && isFading {
		t.noteRepair(a, t.now)
	}
	isOverdue := a.incomplete.observe(c.IsIncomplete, t.now) >= finding.Deadline
	a.isAwaiting = c.IsIncomplete && !isOverdue || c.IsTesting
	addsProof := c.Proof > a.Proof && c.Class != locate.Fine
	if a.SameDiagnosis(c) && !c.Variant.Adds(a.Variant) && !addsProof {
		a.rival, a.agreed = nil, t.now
		a.refine(c, t.now)
		return
	}
	t.followRival(a, c)
}

// mayLeaveLoss reports whether a service's partial loss may be what its outage has left in the agents' windows.
func (a *alert) mayLeaveLoss(c *finding.Candidate, now time.Time) bool {
	isPartial := c.Class == locate.Fine && a.Extent.Loss >= 1 && c.Extent.Loss < 1
	lasted := a.partial.observe(isPartial, now)
	return isPartial && lasted < c.For
}

// followRival takes another diagnosis for an open finding once observations have supported it for long enough.
func (t *Tracker) followRival(a *alert, c *finding.Candidate) {
	if a.rival == nil || !a.rival.SameMessage(c) {
		a.rivalFor.stop()
	}
	a.rival = &finding.Candidate{Kind: c.Kind, Cause: c.Cause, Location: c.Location, Variant: c.Variant}
	observed := a.rivalFor.observe(true, t.now)
	if !c.Supported.IsZero() {
		observed = min(observed, max(c.Supported.Add(verdictTime).Sub(a.rivalFor.since), 0))
	}
	if a.isCompletedBy(c) || observed >= rivalWait(a, c) && !t.isDelayed(c) && !a.awaitsRestart(c, t.now) {
		a.adopt(*c)
		a.rival, a.confirmed, a.agreed = nil, t.now, t.now
	}
}

// isFollowedBy reports whether a candidate is the next fault at the place of an open finding: it has another diagnosis,
// and its paths began to fail after the finding's was last confirmed. Paths that lose only some probes do that by
// chance, and so do those of new agents.
func (a *alert) isFollowedBy(c *finding.Candidate) bool {
	isSteady := c.Class != locate.Lossy && c.Class != locate.Fine && !a.hasJustRestarted(a.agreed)
	return isSteady && !a.isSilence() && !a.SameDiagnosis(c) && c.Since.After(a.agreed) && c.Supported.After(c.Since)
}

func (a *alert) isSilence() bool { return a.Kind == causes.NodeDown || a.Kind == causes.AgentDown }

// pendingNote debounces the changes of a note.
type pendingNote struct {
	subjects []causes.Fact
	differs  timer
}

// follow publishes a new note once it has lasted. Kubernetes marks pods as not ready up to half a minute late.
func (p *pendingNote) follow(published, note *finding.Note, now time.Time) {
	if !slices.Equal(note.Subjects, p.subjects) {
		p.differs.stop()
	}
	p.subjects = note.Subjects
	if p.differs.observe(!note.IsUnknown && !slices.Equal(note.Subjects, published.Subjects), now) >= TextHold {
		*published = *note
		p.differs.stop()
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
	if a.IsTesting && !c.IsTesting && c.Proof == a.Proof { // the experiments may have ruled out some hints
		a.render(c)
		a.IsTesting = false
	}
	if a.IsOneFamily && !c.IsOneFamily {
		a.text, a.Paths, a.IsOneFamily = c.Render(), c.Paths, false
	}
	a.refreshFixes(c, now)
	a.Confidence = max(a.Confidence, c.Confidence)
	hasEased := a.milder.observe(c.IsMilderThan(&a.Candidate) && !a.hasJustRestarted(now), now) >= severityHold
	if hasEased || a.IsMilderThan(c) { // it may have opened while only some probes had failed, or as routine load
		a.Severity = c.Severity
	}
	if knownHops(c.Walk) > knownHops(a.Walk) {
		a.Walk, a.Walked = c.Walk, c.Walked
	}
}

// refreshFixes follows the values of the commands, which change as evidence arrives and as nodes and pods come and
// go. It compares them less often as the finding ages, since that takes a rendering.
func (a *alert) refreshFixes(c *finding.Candidate, now time.Time) {
	if c.Proof < a.textProof || now.Sub(a.fixesChecked) < min(now.Sub(a.adopted)/8, TextHold) {
		return
	}
	a.fixesChecked = now
	if !reflect.DeepEqual(c.Render().Fixes(), a.text.Fixes()) {
		a.render(c)
	}
}

func knownHops(hops []walk.Hop) int {
	return locate.Count(hops, func(h walk.Hop) bool { return h.State != walk.NotTold })
}

// isCompletedBy reports whether a candidate knows the side of more nodes of the same split.
func (a *alert) isCompletedBy(c *finding.Candidate) bool {
	was, now := a.Location.Groups, c.Location.Groups
	isSame := c.Kind == a.Kind && c.Cause == a.Cause && len(now) == len(was)
	return isSame && len(c.Nodes) >= len(a.Nodes) && len(slices.Concat(now...)) > len(slices.Concat(was...))
}
