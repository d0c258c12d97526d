package track

import (
	"reflect"
	"slices"
	"time"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/debounce"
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
	milder  debounce.Debounce
	// incomplete runs while the candidate lacks an observation, which may never come.
	incomplete debounce.Debounce
	// partial runs while the candidate of a service's outage is only a loss.
	partial debounce.Debounce
	// untrue runs while the candidate observes something else than the text states.
	untrue debounce.Debounce
	// fixesChecked is when the fixes were last compared with those of a candidate.
	fixesChecked time.Time
	// rivals run while the candidate has another diagnosis.
	rivals map[rival]*debounce.Debounce
	// larger and smaller run while its extent differs, and leastLoss is that of the larger ones.
	larger, smaller debounce.Debounce
	leastLoss       float64

	nextNote, nextCNINote debounce.Debounce
}

// rival is another diagnosis for an open finding. It has no list of nodes, so that one flapping node delays nothing.
type rival struct {
	kind  causes.Kind
	cause causes.Cause
	scope locate.Scope
	// addsNodes is set if it names a node that the finding does not.
	addsNodes bool
}

// adopt publishes a candidate.
func (a *alert) adopt(c finding.Candidate) {
	a.render(&c)
	a.Candidate, a.adopted, a.footprint = c, a.seen, nil
	a.change = Unchanged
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
	followNote(&a.Note, &c.Note, &a.nextNote, t.now)
	followNote(&a.CNINote, &c.CNINote, &a.nextCNINote, t.now)
	if c.Kind == a.Kind && (a.SameDiagnosis(c) || differsByOldFlows(&a.Candidate, c) || !c.Outdates(&a.text)) {
		a.confirmed, a.Restored = t.now, time.Time{}
	}
	a.Weight, a.peak = c.Weight, max(a.peak, c.Weight)
	a.Impact, a.Results, a.Accepted = c.Impact, c.Results, c.Accepted
	if c.Class == a.Class { // new UDP flows may fail seconds after connections
		a.StopsNewFlows = c.StopsNewFlows
	}
	a.followExtent(c, t.now)
	wasFading := a.isFading
	a.isFading = 2*a.Weight < a.peak
	if a.isFading && !wasFading {
		t.noteRepair(a, t.now)
	}
	isOverdue := a.incomplete.Observe(c.IsIncomplete, t.now, debounce.Fast) >= finding.Deadline
	a.isAwaiting = c.IsIncomplete && !isOverdue || c.IsTesting
	addsProof := c.Proof > a.Proof && c.Class != locate.Fine
	if a.SameDiagnosis(c) && !c.Variant.Adds(a.Variant) && !addsProof {
		a.agreed = t.now
		a.observeRivals(rival{}, t.now)
		a.refine(c, t.now)
		return
	}
	t.followRival(a, c)
}

// mayLeaveLoss reports whether a service's partial loss may be what its outage has left in the agents' windows.
func (a *alert) mayLeaveLoss(c *finding.Candidate, now time.Time) bool {
	isPartial := c.Class == locate.Fine && a.Extent.Loss >= 1 && c.Extent.Loss < 1
	lasted := a.partial.Observe(isPartial, now, debounce.Fast)
	return isPartial && lasted < c.For
}

// followRival takes another diagnosis for an open finding once observations have supported it for long enough.
func (t *Tracker) followRival(a *alert, c *finding.Candidate) {
	r := rival{c.Kind, c.Cause, c.Location.Scope, !finding.Subset(c.Location.Nodes, a.Location.Nodes)}
	if a.rivals[r] == nil {
		if a.rivals == nil {
			a.rivals = map[rival]*debounce.Debounce{}
		}
		a.rivals[r] = &debounce.Debounce{}
	}
	a.observeRivals(r, t.now)
	observed := a.rivals[r].Level
	if !c.Supported.IsZero() {
		observed = min(observed, max(c.Supported.Add(verdictTime).Sub(a.rivals[r].Since), 0))
	}
	if observed >= rivalWait(a, c) && !t.isDelayed(c) && !a.awaitsRestart(c, t.now) {
		a.adopt(*c)
		a.rivals, a.confirmed, a.agreed = nil, t.now, t.now
	}
}

// observeRivals records which one a round has; the zero value for none. A node that comes and goes is soon added to a
// finding, and then stays.
func (a *alert) observeRivals(present rival, now time.Time) {
	for r, d := range a.rivals {
		leak := debounce.Medium
		if r.kind == a.Kind && r.cause == a.Cause && r.scope == a.Location.Scope && !r.addsNodes {
			leak = debounce.Fast
		}
		d.Observe(r == present, now, leak)
	}
}

// isExceededBy reports whether a candidate is more severe, or adds that agents are silent.
func (a *alert) isExceededBy(c *finding.Candidate) bool {
	return a.IsMilderThan(c) || c.Extent.IsSilent && !a.Extent.IsSilent
}

// awaitsRestart reports whether another diagnosis must wait until the finding's clock runs again.
func (a *alert) awaitsRestart(c *finding.Candidate, now time.Time) bool {
	isBetter := c.Kind == a.Kind && c.Proof > a.Proof && slices.Equal(c.Nodes, a.Nodes)
	isOverdue := min(now.Sub(a.agreed), now.Sub(a.entered)) >= maxRestart
	isWorse := a.isExceededBy(c) || c.Location.Scope != locate.ScopePair && a.isWidenedBy(c)
	return a.isStopped(now) && !isWorse && !isBetter && !isOverdue
}

// followNote publishes another note once that has lasted. Kubernetes marks pods as not ready up to half a minute late.
func followNote(published, note *finding.Note, differs *debounce.Debounce, now time.Time) {
	isDifferent := !note.IsUnknown && !slices.Equal(note.Subjects, published.Subjects)
	if differs.Observe(isDifferent, now, debounce.Fast) >= TextHold {
		*published = *note
		differs.Reset()
	}
}

// refine takes what a candidate with the same diagnosis adds.
func (a *alert) refine(c *finding.Candidate, now time.Time) {
	// Findings that are not about paths have their observations in the detail.
	isUntrue := c.Outdates(&a.text) || c.Class == locate.Fine && c.Render().Detail != a.text.Detail
	held := a.untrue.Observe(isUntrue, now, debounce.Medium)
	if held >= TextHold || held >= settled && c.Withdraws(&a.text) {
		a.render(c)
		a.untrue.Reset()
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
	isMilder := c.IsMilderThan(&a.Candidate) && !a.isStopped(now)
	hasEased := a.milder.Observe(isMilder, now, debounce.Fast) >= severityHold
	if hasEased || a.IsMilderThan(c) { // it may have opened while only some probes had failed, or as routine load
		a.Severity = c.Severity
		a.milder.Reset()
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
