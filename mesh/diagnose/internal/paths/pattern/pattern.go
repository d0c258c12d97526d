// Package pattern classifies a suspect by its failing paths alone: which kinds fail, in which direction, and with which
// errors. It reads no snapshot of a node.
//
// The first matching entry of the table in table.go gives the kind of finding, a default text, how long the
// finding waits, and the observations that it needs.
package pattern

import (
	"cmp"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
)

// Short names of the kinds of path.
const (
	pp = mesh.PodToPod
	hp = mesh.HostToPod
	ph = mesh.PodToHost
	hh = mesh.HostToHost
)

// None is the number of no node.
const None = -1

// Input is a suspect and the few facts about its nodes on which a pattern depends.
type Input struct {
	Stats   *locate.PathStats
	Suspect locate.Suspect
	// Controls are some nodes that are not suspected.
	Controls []int
	// IsAlone is set if no other node than the suspect reports.
	IsAlone bool
	// IsEncrypted is set if WireGuard may carry all packets between the suspect nodes.
	IsEncrypted bool
	// IsPlainHosts is set for a mesh without Kubernetes and pods.
	IsPlainHosts bool
	// FilteredKinds are those of rules.Round.
	FilteredKinds locate.Kinds
}

// Pattern is a suspect with what its failing paths show.
type Pattern struct {
	locate.Suspect
	Stats *locate.PathStats
	// Began is when the fault began; zero if that is unknown.
	Began time.Time

	// Rule is the entry of the table that matched. Kind, Cause and Proof are its result.
	Rule  *Rule
	Kind  causes.Kind
	Cause causes.Cause
	Proof causes.Proof
	// Network is "host" if the physical network is affected, and "pod" otherwise.
	Network string
	Shape   locate.Shape
	Lost    locate.Direction
	// From and To are the nodes of a pair in the direction of loss. Both is set if packets are lost both ways.
	From, To int
	Both     bool
	// Unanswered is set if only replies are lost: new packets pass in their direction.
	Unanswered bool
	// Pending is set while probes or reports that may change the pattern are on their way.
	Pending bool
	// Connects is set if TCP passes where UDP does not, so that no route, link or tunnel is broken.
	Connects bool
	// Alone and IsEncrypted are those of the input.
	Alone, IsEncrypted bool
	Reports            Reports

	controls      []int
	isPlainHosts  bool
	filteredKinds locate.Kinds
}

// Rule is an entry of the table. It reports the proof of its cause.
type Rule = rules.Rule[*Pattern, rules.Result]

// cutKinds are the kinds of the entries that apply to several symptoms.
var cutKinds = map[rules.Symptoms]causes.Kind{
	AtNodeCut: causes.NodeUnreachable, AtCluster: causes.NodeUnreachable, AtPair: causes.PairBroken,
	AtGroups: causes.Partition,
}

// Classify returns the pattern of a suspect.
func Classify(in Input) *Pattern {
	p := &Pattern{
		Suspect: in.Suspect, Stats: in.Stats, Began: in.Suspect.Facts.Began(), Lost: in.Suspect.Direction(),
		Network: "pod", Alone: in.IsAlone, IsEncrypted: in.IsEncrypted, controls: in.Controls,
		isPlainHosts: in.IsPlainHosts, filteredKinds: in.FilteredKinds,
	}
	if p.Measured != nil {
		p.Began = p.Measured.Since
	}
	if p.Cells.Touches(hh) || p.Class == locate.ICMPOnly && p.Cells.Touches(ph) {
		p.Network = "host"
	}
	if p.IsNode() {
		p.readReports()
		p.readShape()
	}
	if p.Class == locate.TCPOnly && p.isByChance() {
		p.Class = locate.Lossy
	}
	symptom := p.Symptom()
	if p.IsCutOff() {
		symptom = p.place()
	}
	for rule, out := range rules.Matches(symptom, p, table) {
		p.Rule, p.Kind, p.Cause, p.Proof = rule, cmp.Or(rule.Kind, cutKinds[symptom]), rule.Cause, out.Proof
		break
	}
	p.refine(symptom)
	return p
}

// refine completes the pattern by the entry that matched.
func (p *Pattern) refine(symptom rules.Symptoms) {
	switch {
	case p.Kind == causes.AddressConflict:
		p.Connects = isTranslated(p)
	case p.Kind == causes.ProtocolBlocked, p.Cause == causes.AgentPortBlocked && p.IsNode():
		p.Connects = isUDPOnly(p)
	}
	p.Unanswered = p.Proof < causes.Answered && !p.Connects && isUnanswered(p)
	p.From, p.To, p.Both = p.orient()
	if p.Kind == causes.AgentDown && p.IsCluster() {
		network := p.refusingNetwork()
		p.Network, p.Reports.Silent[network] = network.String(), true
	}
	p.Pending = rules.Lacks(p, p.Proof, p.Rule.Needs, observations)
	if lives, _ := p.lives(); symptom&AtAgent != 0 && !lives && !isRefusedIn(p) {
		p.Reports.Due = 0 // it will not turn out to be a dead process
	}
}

// readShape finds the part of the suspect node that its failing paths point to.
func (p *Pattern) readShape() {
	p.Shape = p.Reports.shapeOf(&p.Cells)
	isInside := p.Shape == locate.ShapeRouting && p.IsCutOff()
	switch {
	case isAlone(p) && p.Cells.At(hh, locate.Out) == locate.Broken: // no agent reports the way back
		p.Shape = locate.ShapeCut
	case isAlone(p) && p.Shape == locate.ShapePodOut:
		p.Shape = locate.ShapeForward
	case isInside && p.isRefusedInside(mesh.Pod): // only the node's other agent gets this far
		p.Shape = locate.ShapePodIn
	case isInside && p.isRefusedInside(mesh.Host):
		p.Shape = locate.ShapeHostIn
	}
}

// orient returns a pair in the direction in which packets are lost or connections fail; where only replies are lost, in
// that of the requests.
func (p *Pattern) orient() (from, to int, both bool) {
	if p.Scope != locate.ScopePair {
		return p.A, p.B, true
	}
	failsOut, failsBack := p.Cells.Broken(locate.Out) != 0, p.Cells.Broken(locate.In) != 0
	if p.Lost != locate.Unclear && !p.Unanswered {
		failsOut, failsBack = p.Lost != locate.InOnly, p.Lost != locate.OutOnly
	}
	if failsBack && !failsOut {
		return p.B, p.A, false
	}
	return p.A, p.B, failsOut == failsBack
}

// MoveTo turns a pair into one of its nodes. An intermittent fault there shows on one pair now and on another next.
func (p *Pattern) MoveTo(node int) {
	if node == p.B {
		if p.IsOneWay() {
			p.Lost = locate.OutOnly + locate.InOnly - p.Lost
		}
		for k := range p.Cells.Bad {
			slices.Reverse(p.Cells.Bad[k][:])
			slices.Reverse(p.Cells.Known[k][:])
			slices.Reverse(p.Cells.Fresh[k][:])
		}
	}
	p.Peers = []int{p.A + p.B - node}
	p.Scope, p.Node, p.A, p.B = locate.ScopeNode, node, None, None
}

// Severity returns that of a finding with this pattern.
func (p *Pattern) Severity() causes.Severity {
	switch {
	case p.Class == locate.ICMPOnly:
		return causes.Info
	case p.Kind == causes.AgentDown, p.Kind == causes.Unexplained && p.IsCluster():
		return causes.Warning
	case p.Connects && p.Kind != causes.AddressConflict && !p.IsCluster():
		return causes.Warning
	case p.IsCutOff(), p.Kind == causes.PodIngressBlocked:
		return causes.Critical
	}
	return causes.Warning
}

// Confidence returns how well the paths support the location.
func (p *Pattern) Confidence() float64 {
	c := [...]float64{0.5, 0.5, 0.6, 0.9}[min(p.Witnesses, 3)]
	if p.Scope == locate.ScopePair {
		c = 0.8 // all other nodes show that it is only these two
	}
	if p.Partial {
		c -= 0.3
	}
	return c
}
