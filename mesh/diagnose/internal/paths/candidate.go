package paths

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// candidate converts a diagnosis for the later stages.
func (d *Diagnosis) candidate(isDualStack, fewReport bool) *finding.Candidate {
	c := &finding.Candidate{
		Class: d.Class, Proof: d.Proof, Weight: d.Weight, IsPartial: d.Partial, IsByCounter: d.counted != "",
		IsOneFamily: isDualStack, Family: d.Stats.Family,
		For: cmp.Or(d.rule.For, d.hold()), Awaits: d.awaits(),
		Message: d.text, Claims: d.claims, Variant: d.variant(), Suspect: d.suspect(fewReport),
	}
	c.Kind, c.Severity, c.Cause, c.Confidence, c.Explains = d.Kind, d.Severity, d.Cause, d.Confidence, d.Weight
	c.Since, c.Evidence = d.began, d.facts()
	c.At, c.AtNodes = d.site()
	c.Walk, c.Walked = d.shownWalk()
	c.Location, c.Paths = d.location(), d.selectors(isDualStack)
	c.Nodes, c.Key = c.Location.Nodes, d.key()
	if d.IsBesideSplit {
		c.For = max(c.For, 20*time.Second) // until all votes have been renewed
	}
	if d.Proof < causes.Answered {
		c.Confidence, c.LoneRow = max(c.Confidence-0.1, 0.1), d.Stats.LoneRow(d.Suspect)
		if (d.Partial || d.Shape != locate.ShapeCut) && !d.Silent && d.Kind != causes.AgentDown {
			c.ControlsLag = d.Lag
		}
	}
	return c
}

// site returns the layer and the nodes in which the cause lies. A hop that is broken on the peers may be wrong there,
// or outdated by a change on the culprit.
func (d *Diagnosis) site() (walk.Layer, []string) {
	nodes := d.suspects()
	if d.Culprit != none {
		nodes = []int{d.Culprit}
	}
	h := d.broken
	if h == nil || d.Result.At != h.Layer() || h.side != peersSide || !isNode(d.Input) {
		return d.layer(), d.Stats.Names(nodes)
	}
	return d.withoutPods(h.Layer() | d.rule.At), []string{d.Name(d.Node), h.Hop.Node}
}

// facts returns the result's facts with the time of their observation.
func (d *Diagnosis) facts() []causes.Fact {
	facts := slices.Clone(d.Result.Facts)
	for i := range facts {
		facts[i].At = d.Stats.View.Generated.UTC()
		if n := d.NumberOf(facts[i].Node); n != none && !facts[i].IsExternal && d.Host(n) != nil {
			_, at := d.Snapshot(n, mesh.Host)
			facts[i].At = at.UTC()
		}
	}
	return facts
}

func (d *Diagnosis) key() finding.Key {
	key := finding.PathKey(d.Scope, d.Class, d.Stats.Names(d.suspects())...)
	if d.Scope == locate.ScopeCluster {
		if key = key.With(d.Network); d.Inside {
			key = key.With("inside")
		}
	}
	return key
}

// places returns the pair, or the suspect node and the other owner of its address.
func (d *Diagnosis) places() []int {
	if d.Scope == locate.ScopeNode && d.Peer != none {
		return []int{d.Node, d.Peer}
	}
	return d.suspects()
}

func (d *Diagnosis) suspect(fewReport bool) *finding.Suspect {
	s := &finding.Suspect{
		Scope: d.Scope, IsIntermittent: d.rule.Intermittent, IsSecondary: d.rule.Secondary,
		BlocksInbound: d.Kind == causes.PortBlocked && d.IsWall, IsWithinNode: d.IsWithinNode(), HostsFail: d.hostsFail,
	}
	for _, n := range d.places() {
		s.Nodes = append(s.Nodes, d.Name(n))
	}
	s.IsUnconfirmed = fewReport && len(s.Nodes) > 0 && d.Proof != causes.Shown && !d.Alone && d.Kind != causes.NodeDown
	object := finding.NewKey(finding.Topic(d.Cause), d.Args.Device, d.Args.Route, d.Args.Address, d.Args.Others,
		d.Args.What, d.Args.Got, d.Args.Want)
	switch d.Cause {
	case causes.DuplicateMAC:
		s.Conflict = object
	case causes.BridgeOverlapsNodeNetwork:
		s.Conflict = object.With(d.Name(d.Culprit))
	}
	return s
}

func (d *Diagnosis) location() finding.Location {
	l := finding.Location{Scope: d.Scope, Nodes: d.Stats.Names(d.places()), Network: d.Network,
		Culprit: d.Name(d.Culprit)}
	switch d.Scope {
	case locate.ScopeNode:
		if d.Kind == causes.AgentDown || d.Kind == causes.AgentUnhealthy {
			l.Scope = locate.ScopeAgent
		}
	case locate.ScopePair:
		l.Source, l.Destination = d.Name(d.From), d.Name(d.To)
	case locate.ScopeGroups:
		for _, group := range d.Groups {
			l.Groups = append(l.Groups, d.Stats.Names(group))
		}
		l.Nodes = d.Stats.Names(slices.Concat(d.Groups[1:]...))
	}
	return l
}

// classProbes are the probes that fail in a class; "" for all.
var classProbes = [locate.Classes + 1]string{locate.MTU: "mtu", locate.TCPOnly: "tcp", locate.ICMPOnly: "icmp"}

// selectors names the paths that the diagnosis explains.
func (d *Diagnosis) selectors(isDualStack bool) []finding.Selector {
	set := d.failingPaths()
	if d.Kind == causes.NodeDown { // which makes its paths unknown
		set.ways[locate.Out] = locate.AllKinds
	}
	list := d.selectorsOf(set, choose(isDualStack, d.Stats.Family.String(), ""))
	for i := range list {
		list[i].Probe = classProbes[d.Class]
	}
	return list
}

// hold returns how long the suspect must last before a finding opens. Rows arrive up to a second apart, and what looks
// like a broken pair in one round may be a dead node in the next.
func (d *Diagnosis) hold() time.Duration {
	switch {
	case d.Kind == causes.AgentDown:
		return d.holdAgent()
	case d.Class == locate.Unreachable && d.Scope == locate.ScopePair:
		return 1500 * time.Millisecond
	case d.Class == locate.Unreachable && d.IsWithinNode():
		return 4 * time.Second // local errors show at once, while peers must wait for their probes to time out
	case d.Class == locate.Unreachable:
		return time.Second
	case d.Class == locate.MTU && (d.Inside || d.IsWithinNode()):
		return 10 * time.Second // when the mesh's MTU changes, the paths inside nodes follow last
	case d.Class == locate.MTU:
		return 2 * time.Second
	case d.Class == locate.TCPOnly:
		return 3 * time.Second
	case d.Class == locate.Lossy:
		return d.holdLoss()
	case d.Scope == locate.ScopeNode && d.Witnesses > 1: // only ping fails, but from several nodes
		return 4 * time.Second
	}
	return 10 * time.Second
}

func (d *Diagnosis) holdAgent() time.Duration {
	switch {
	case d.isPlainHosts: // a restart looks the same, since these agents stop without leaving
		return 12 * time.Second
	case d.Cause == causes.ProcessHung:
		return 8 * time.Second
	}
	return 2 * time.Second
}

func (d *Diagnosis) holdLoss() time.Duration {
	switch {
	case d.HasRival:
		return 20 * time.Second // until it is clear whether the two nodes lose packets together
	case d.Partial && d.Scope == locate.ScopeGroups:
		return 8 * time.Second // a short interruption leaves the same pattern
	case d.Kind != causes.PartialLoss && (d.Kind != causes.FlowBlackhole || d.Scope != locate.ScopePair):
		return 3 * time.Second
	case d.Weight < 3: // until other paths have been probed from most source ports
		return 12 * time.Second
	case d.Weight < 5:
		return 5 * time.Second
	}
	return 3 * time.Second // loss on five or more paths is unlikely to be random
}

// awaits returns how much longer decisive evidence may take to arrive.
func (d *Diagnosis) awaits() time.Duration {
	const usual = 5 * time.Second
	switch {
	case d.Silent: // these nodes send nothing more
	case d.Groups != nil && d.Stats.View.IsSampled() && !d.Signature.Pending: // their look-ups take several updates
	case d.Pending && d.Shape != locate.ShapeCut:
		return max(usual, d.reports.news)
	case d.Pending, d.Kind == causes.NodeUnreachable && d.Scope == locate.ScopeNode && !d.hasReportedSince():
		return usual
	}
	return 0
}

// hasReportedSince reports whether the suspect node has sent a row after the others lost it.
func (d *Diagnosis) hasReportedSince() bool {
	return slices.ContainsFunc(d.Stats.Nodes[d.Node].Agent[:], d.reportsSince)
}
