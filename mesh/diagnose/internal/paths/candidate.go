package paths

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/paths/pattern"
	"netchecker/mesh/diagnose/internal/paths/render"
	"netchecker/mesh/diagnose/locate"
)

// diagnosis is a pattern with its verdict.
type diagnosis render.Input

// candidate converts a diagnosis for the later stages.
func (d *diagnosis) candidate(isDualStack, fewReport bool) *finding.Candidate {
	p, v, text := d.Pattern, d.Verdict, render.Input(*d)
	family := ""
	if isDualStack {
		family = p.Stats.Family.String()
	}
	c := &finding.Candidate{
		Kind: v.Kind, Cause: v.Cause, Severity: v.Severity, Confidence: v.Confidence, Since: p.Began,
		Location: d.location(), Paths: text.Selectors(family),
		Evidence: v.Facts, Walk: v.Walk, Walked: v.Walked,

		Key: d.key(), Class: p.Class, Proof: v.Proof, IsByCounter: v.IsDrop(), At: v.Site, AtNodes: v.SiteNodes,
		Weight: p.Weight, IsPartial: p.Partial, IsOneFamily: isDualStack, Family: p.Stats.Family,
		For: p.Rule.WaitFor(p), Supported: d.supported(), Cleared: d.cleared(),
		IsIncomplete: d.isIncomplete(), IsTesting: v.IsTesting, StopsNewFlows: p.StopsNewFlows(),
		Claims: text.Claims, Variant: text.Variant(), Suspect: d.suspect(fewReport),
		Impact: d.impact(), Failure: d.failure(),
	}
	c.Nodes, c.Extent = c.Location.Nodes, d.extentOf(c)
	c.LikelyEnd = d.likelyEnd()
	c.Variant.Details |= v.Likely.Details()
	if p.Measured != nil {
		c.Measure = &p.Measured.Measure
	}
	if p.Measured != nil && p.Groups != nil {
		c.Key = c.Key.At(causes.Enumerate(c.Nodes))
	}
	if v.For > 0 {
		c.For = min(c.For, v.For)
	}
	if v.Proof < causes.Answered {
		c.Confidence = max(c.Confidence-0.1, 0.1)
	}
	return c
}

// likelyEnd returns the node of a pair that the evidence points to, or else the one that packets do not reach. A
// sender's kernel reports its own filter or missing route at once, while only an experiment shows a receiver's.
func (d *diagnosis) likelyEnd() string {
	p, v := d.Pattern, d.Verdict
	if p.Scope != locate.ScopePair || v.Proof >= causes.Answered {
		return ""
	}
	if node := v.Likely.Node(); node != "" || v.Both {
		return node
	}
	return p.Stats.Name(v.To)
}

func (d *diagnosis) key() finding.Key {
	p := d.Pattern
	key := finding.PathKey(p.Scope, p.Class, p.Stats.Names(p.Suspects())...)
	if m := p.Measured; m != nil && m.Effect != causes.Lost {
		key = key.With(string(m.Effect))
	}
	if p.IsDistant() {
		key = key.With("distant")
	}
	if !p.IsCluster() {
		return key
	}
	if p.Inside {
		return key.With(d.Verdict.Network, "inside")
	}
	return key.With(d.Verdict.Network)
}

// awaitShortOutages makes failing paths outlast the outages that are known to repeat at their place.
func awaitShortOutages(list []*finding.Candidate) {
	for _, known := range list {
		if known.Kind != causes.RepeatedOutages {
			continue
		}
		for _, c := range list {
			if c.Measure == nil && (len(known.Nodes) == 0 || finding.Intersect(c.Nodes, known.Nodes)) {
				c.For += time.Duration(known.Measure.Seconds*float64(time.Second)) + time.Second
			}
		}
	}
}

// places returns the pair, or the suspect node and the other owner of its address.
func (d *diagnosis) places() []int {
	if d.Pattern.IsNode() && d.Verdict.Peer != pattern.None {
		return []int{d.Pattern.Node, d.Verdict.Peer}
	}
	return d.Pattern.Suspects()
}

func (d *diagnosis) suspect(fewReport bool) *finding.Suspect {
	p, v := d.Pattern, d.Verdict
	s := &finding.Suspect{
		Scope: p.Scope, IsIntermittent: v.IsIntermittent, IsSecondary: v.IsSecondary,
		BlocksInbound: v.Kind == causes.PortBlocked && v.IsWall, IsWithinNode: p.IsWithinNode(), HostsFail: p.HostsFail,
		SparesHosts: p.Measured == nil && !p.Cells.Touches(mesh.HostToHost),
	}
	for _, n := range d.places() {
		s.Nodes = append(s.Nodes, p.Stats.Name(n))
	}
	isSilence := v.Kind == causes.NodeDown || v.Cause == causes.ProcessDown
	needsWitnesses := v.Proof != causes.Shown && !p.Alone && !isSilence
	s.IsUnconfirmed = fewReport && len(s.Nodes) > 0 && needsWitnesses
	object := finding.NewKey(finding.Topic(v.Cause), v.Args.Device, v.Args.Route, v.Args.Address, v.Args.Others,
		v.Args.What, v.Args.Got, v.Args.Want)
	switch v.Cause {
	case causes.DuplicateMAC:
		s.Conflict = object
	case causes.BridgeOverlapsNodeNetwork:
		s.Conflict = object.With(p.Stats.Name(v.Culprit))
	}
	return s
}

func (d *diagnosis) location() finding.Location {
	p, v := d.Pattern, d.Verdict
	l := finding.Location{
		Scope: p.Scope, Nodes: p.Stats.Names(d.places()), Network: v.Network, Culprit: p.Stats.Name(v.Culprit),
	}
	switch p.Scope {
	case locate.ScopeNode:
		if v.Kind == causes.AgentDown || v.Kind == causes.AgentUnhealthy {
			l.Scope = locate.ScopeAgent
		}
	case locate.ScopePair:
		l.Source, l.Destination = p.Stats.Name(v.From), p.Stats.Name(v.To)
	case locate.ScopeGroups:
		for _, group := range p.Groups {
			l.Groups = append(l.Groups, p.Stats.Names(group))
		}
		l.Nodes = p.Stats.Names(slices.Concat(p.Groups[1:]...))
	}
	return l
}
