package track

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/inhibit"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// footprintOf returns what fails under a diagnosis.
func footprintOf(c *finding.Candidate) *account.Footprint {
	f := &account.Footprint{
		Nodes: c.Location.Nodes, IsPair: c.Location.Scope == locate.ScopePair,
		HasPaths: c.Class != locate.Fine, HasAgents: c.IsSilence() || c.Key.Topic.IsAboutAgents(),
		Kinds: c.Extent.Paths,
	}
	if len(c.Location.Groups) > 1 {
		f.Peers = c.Location.Groups[0]
	}
	if c.IsOneFamily {
		f.Family = c.Family.String()
	}
	sort, names := account.Service, c.Variant.Names
	if c.Key.Topic == finding.Check {
		sort, names = account.Check, c.Extent.Probes
	}
	if f.HasPaths || f.HasAgents {
		return f
	}
	for _, name := range names {
		f.Results = append(f.Results, account.Topic{Sort: sort, Name: name})
	}
	if c.Key.Topic != finding.Service && c.Key.Topic != finding.Check { // these need not name their results
		f.Results = append(f.Results, account.Topic{Sort: sort, Name: string(c.Key.Topic)})
	}
	return f
}

// relation is what a candidate is to an incident. A later one binds more closely.
type relation uint8

const (
	unrelated relation = iota
	// beside is another fault of some of its paths, such as the death of a node whose tunnel is broken.
	beside
	// spread is its fault at a further node.
	spread
	// successor is another fault that takes its place: it began after this one had ended, or is the loss of a node
	// of which only an agent was missing.
	successor
	// stage is another diagnosis of its fault.
	stage
	// same is its diagnosis, perhaps at more or fewer nodes.
	same
)

// link ties a candidate to an incident, which is nil if the relation is unrelated.
type link struct {
	*incident
	relation relation
	overlap  float64
}

// closest returns the incident that a candidate belongs to: of those with the closest relation, the one whose footprint
// it overlaps most, and then the most severe and the oldest one.
func (t *Tracker) closest(c *finding.Candidate, among func(*incident) bool) (best link) {
	f := footprintOf(c)
	for _, in := range t.incidents {
		if !among(in) {
			continue
		}
		l := t.relate(in, c, f)
		order := cmp.Or(cmp.Compare(l.relation, best.relation), cmp.Compare(l.overlap, best.overlap))
		if order > 0 || order == 0 && best.incident != nil && best.alert.IsMilderThan(&in.alert.Candidate) {
			best = l
		}
	}
	return best
}

// relate says what a candidate is to an incident. f is the candidate's footprint.
func (t *Tracker) relate(in *incident, c *finding.Candidate, f *account.Footprint) link {
	own := in.footprint()
	l := link{incident: in, overlap: own.Overlap(f)}
	isKnown := t.byKey[c.Key] == in || c.Key == in.alert.Key
	switch {
	case isKnown && !f.HasPaths: // its key names what fails, wherever that is
		l.relation, l.overlap = same, 1
	case l.overlap == 0 && own.HasSortOf(f) && t.mayReach(in, c):
		l.relation = spread
	case l.overlap == 0:
		return link{}
	case l.overlap == account.Touching:
		l.relation = beside
	default:
		l.relation = t.relateOverlapping(in, c, f, isKnown)
	}
	return l
}

// mayReach reports whether a candidate at other nodes may be the fault of an incident.
func (t *Tracker) mayReach(in *incident, c *finding.Candidate) bool {
	was := &in.alert.Candidate
	isAlike := inhibit.MayGroup(was, c) || mayFollow(was, c)
	return t.now.Sub(in.grown) < growing && isAlike || t.isInherited(in, c)
}

// mayFollow reports whether two diagnoses may be one fault at other nodes, or at pairs with one node in common. No
// finding can name both, but one may follow the other in an incident.
func mayFollow(was, is *finding.Candidate) bool {
	mayShareCause := was.Cause == is.Cause || max(was.Proof, is.Proof) < causes.Shown
	if !mayShareCause || !failSameProbes(was, is) || was.Accepted != nil || is.Accepted != nil {
		return false
	}
	old, now := was.Extent.Paths, is.Extent.Paths
	if was.Location.Scope == locate.ScopePair && is.Location.Scope == locate.ScopePair {
		return finding.Intersect(was.Location.Nodes, is.Location.Nodes) && (old == now || old == now.Reversed())
	}
	return IsOfNodes(was) && IsOfNodes(is) && old == now
}

// failSameProbes reports whether two diagnoses of paths lose all probes of the same kinds.
func failSameProbes(a, b *finding.Candidate) bool {
	return a.Class == b.Class && a.Class < locate.Lossy && !a.Key.Topic.IsAboutAgents() &&
		a.Location.Network == b.Location.Network && a.Extent.IsSilent == b.Extent.IsSilent &&
		slices.Equal(a.Extent.Probes, b.Extent.Probes)
}

// relateOverlapping compares the diagnoses of two footprints that overlap. isKnown is set if the candidate's key has
// stood for the incident.
func (t *Tracker) relateOverlapping(in *incident, c *finding.Candidate, f *account.Footprint, isKnown bool) relation {
	a, own := in.alert, in.footprint()
	// It stays young while another diagnosis waits to replace its own.
	isYoung := a.confirmed.Sub(in.opened) < spreading && t.now.Sub(in.opened) < spreading+recovery
	switch {
	case !isYoung && isFurtherOutage(&a.Candidate, c, own, f):
		if a.IsSilence() && c.CutsOff() { // nothing is left to say of an agent
			return successor
		}
		return beside
	case isKnown && in.hold == 0 && a.hasEndedBefore(c):
		return successor
	case isKnown, hasDiagnosis(&a.Candidate, c), differsByOldFlows(&a.Candidate, c):
		return same
	case hasSymptom(&a.Candidate, c, own, f), isYoung && isEarlyLook(&a.Candidate, c, own, f):
		return stage
	}
	return beside
}

// hasDiagnosis reports whether a candidate differs at most in some of its nodes or, at the same ones, in its symptom.
func hasDiagnosis(was, is *finding.Candidate) bool {
	if was.Kind != is.Kind || was.Cause != is.Cause || len(was.Nodes) == 0 || len(is.Nodes) == 0 {
		return false
	}
	return was.SameMessage(is) || was.Key.Topic == is.Key.Topic && was.Class == is.Class &&
		was.Accepted == is.Accepted && was.Location.Network == is.Location.Network
}

// differsByOldFlows reports whether a candidate has another key only because established flows have ended, or have
// turned out to live. Its cause may be missing, since that takes new experiments.
func differsByOldFlows(was, is *finding.Candidate) bool {
	return was.Class != is.Class && was.EventualClass() == is.EventualClass() && was.Kind == is.Kind &&
		was.Key.Topic == is.Key.Topic && was.Accepted == is.Accepted && was.Location.Network == is.Location.Network
}

// hasSymptom reports whether two diagnoses that overlap are those of one fault.
func hasSymptom(was, is *finding.Candidate, old, now *account.Footprint) bool {
	switch {
	case was.Cause != causes.CauseUnknown && was.Cause == is.Cause, len(now.Results) > 0:
		return true
	case old.HasPaths && now.HasPaths:
		return hasSymptomOfPaths(was, is, old, now)
	case was.Kind == causes.ServerUnreachable && is.Kind == was.Kind:
		return true
	}
	return slices.Equal(old.Nodes, now.Nodes) && was.IsSilence() && is.IsSilence()
}

// hasSymptomOfPaths lets loss become total or partial at the same nodes. A wider fault of another kind is a new one.
func hasSymptomOfPaths(was, is *finding.Candidate, old, now *account.Footprint) bool {
	hasSameNodes := slices.Equal(old.Nodes, now.Nodes)
	hasSameKind := finding.GroupKind(was.Kind) == finding.GroupKind(is.Kind)
	isAlike := hasSameKind || losesSmallPackets(was) && losesSmallPackets(is)
	switch {
	case hasSameNodes && (isAlike || shareFilter(was, is)):
		return true
	case was.Class != is.Class, was.Class == locate.Lossy && !isAlike:
		return false
	}
	isNoWider := old.Includes(now) || is.Weight <= 2*was.Weight && old.IncludesKindsOf(now)
	return hasSameNodes || hasSameKind || isNoWider
}

func losesSmallPackets(c *finding.Candidate) bool {
	isLoss := c.Class == locate.Lossy && c.Kind != causes.HighLatency && c.Kind != causes.DataCorruption
	return isLoss || c.EventualClass() == locate.Unreachable
}

// haveOtherEffects tells a loss from a delay. Both degrade paths, and the diagnosis gives one key to either, so
// the finding of one must not stand in for that of the other.
func haveOtherEffects(a, b *finding.Candidate) bool {
	return a.Class == locate.Lossy && b.Class == locate.Lossy &&
		(a.Kind == causes.HighLatency) != (b.Kind == causes.HighLatency)
}

// shareFilter reports whether counters show that both are dropped on forwarding. Such a filter stops new flows first,
// and the older ones as they end. An accepted filter is never the same as one that is not accepted.
func shareFilter(was, is *finding.Candidate) bool {
	return was.IsByCounter && is.IsByCounter && was.At == walk.Forward && is.At == was.At &&
		(is.Accepted == nil) == (was.Accepted == nil)
}

// isEarlyLook reports whether a new finding may be the first sight of a candidate's fault.
func isEarlyLook(was, is *finding.Candidate, old, now *account.Footprint) bool {
	areOutages := was.Class == locate.Unreachable && is.Class == was.Class
	return areOutages || covers(is, was, now, old)
}

// covers reports whether one diagnosis accounts for all that fails under another. A split does not account for the
// paths from a node to the others on its side, unless that side is down.
func covers(wide, narrow *finding.Candidate, outer, inner *account.Footprint) bool {
	if len(outer.Peers) > 0 && len(outer.Nodes) > 1 && !wide.Extent.IsSilent && IsOfNodes(narrow) {
		return false
	}
	isClear := !wide.IsPartial && wide.Kind != causes.Unexplained
	return isClear && wide.Class <= narrow.Class && outer.Includes(inner) && inhibit.MayHide(wide, narrow)
}

// isFurtherOutage reports whether a node is lost that had a lesser fault, or has a fault of its network on its return.
// Whoever has silenced the one has not heard of the other.
func isFurtherOutage(was, is *finding.Candidate, old, now *account.Footprint) bool {
	if len(now.Nodes) == 0 || !finding.Subset(now.Nodes, old.Nodes) {
		return false
	}
	if was.Kind == causes.NodeDown || was.CutsOff() && was.Extent.IsSilent {
		return is.Class == locate.Unreachable && !is.IsSilence()
	}
	isLost := is.CutsOff() && !was.CutsOff() && (is.Extent.IsSilent || !old.IncludesKindsOf(now))
	return isLost && len(now.Nodes) == len(old.Nodes)
}

// hasEndedBefore reports whether a candidate has another diagnosis, and its paths began to fail after the finding's was
// last confirmed. Paths that lose only some probes do that by chance, and so do those of new agents.
func (a *alert) hasEndedBefore(c *finding.Candidate) bool {
	isSteady := c.Class != locate.Lossy && c.Class != locate.Fine && !a.isStopped(a.agreed) && a.change < NodeReplaced
	return isSteady && !a.isSilence() && !a.SameDiagnosis(c) && c.Since.After(a.agreed) && c.Supported.After(c.Since)
}

func (a *alert) isSilence() bool { return a.Kind == causes.NodeDown || a.Kind == causes.AgentDown }
