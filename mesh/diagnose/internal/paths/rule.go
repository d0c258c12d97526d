package paths

import (
	"cmp"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// Rule is a rule about paths.
type Rule = rules.Rule[*Input, Result]

// tables have the rules that read evidence, in the order of evaluation. Causes that break more come first.
var tables = [][]Rule{
	settingRules, linkRules, addressRules, overlapRules, limitRules, ipsecRules, policyRoutingRules, podRules,
	tunnelRules, nextHopRules, routeRules, changedRouteRules, mtuRules, qualityRules, policyRules, sendingRules,
	changeRules, natRules, unresolvedRules, firewallRules,
}

// Input is a suspect with all that rules can know of it. They do not change it.
type Input struct {
	*locate.Suspect
	Signature
	*nodestate.Comparison
	// began is when the fault began; zero if that is unknown.
	began    time.Time
	baseline *nodestate.Baseline
	walks    []followed
	// broken is the hop that is broken in the failing walks and no healthy one, or nil.
	broken *brokenHop
	// tunnel is the device by which healthy nodes reach the pods of others, or "".
	tunnel   string
	policies policyAnswer
	// recallsLeft is the round's budget of walks through the baseline.
	recallsLeft  *int
	isPlainHosts bool
}

// Result is what a rule reports. Input.shown and Input.remaining start one from the signature.
type Result struct {
	Kind     causes.Kind
	Cause    causes.Cause
	Proof    causes.Proof
	Severity causes.Severity
	// At is where the cause lies, if that differs from Rule.At.
	At walk.Layer
	// Network is "host" if the physical network is affected, "pod" if only the virtual one is.
	Network    string
	Confidence float64
	// Culprit is the node to look at, and Peer the other owner of an address. Either may be none.
	Culprit, Peer int
	// From and To are the nodes of a pair in the direction of loss. Both is set if packets are lost both ways.
	From, To int
	Both     bool
	// IsWall is set if nothing new gets into the node or its pods.
	IsWall bool
	// IsIntended is set for a deliberate configuration, which is no finding.
	IsIntended bool
	// Pending is set if evidence that may change the result is still on its way.
	Pending bool
	Facts   []causes.Fact
	Args    Args
	// isDrop is set if the packets are known to be dropped at At on the culprit. counted, which may be empty, is the
	// sentence about the counters that show them there.
	isDrop  bool
	counted string
	// isOfNode is set if the fault of a pair is that of its culprit with any peer.
	isOfNode bool
}

// Args are the values that a rule's templates name besides nodes.
type Args struct {
	Device, Route, Address, Setting, Others string
	// What has the value Got, and Want elsewhere.
	What, Got, Want string
	// Holder has the value: a node, its pod or "most nodes". Reference says where or when it is Want.
	Holder, Reference string
	// Found are sentences that depend on what was read.
	Found string
}

// none is the number of no node.
const none = -1

// The symptoms of paths. Those of a node with unreachable paths are its shapes.
const (
	AtNodeCut     rules.Symptoms = 1 << iota // nothing reaches the node or leaves it
	AtOverlay                                // between the node's pods and other nodes
	AtForwarding                             // nothing is forwarded to or from its pods
	AtPodLink                                // its pods are cut off from their own node
	AtPodIngress                             // nothing new gets into its pods
	AtPodEgress                              // its pods open nothing
	AtNodeIngress                            // nothing new gets to the node itself
	AtNodeEgress                             // the node itself opens nothing
	AtNodeWall                               // nothing new gets in, neither to the node nor to its pods
	AtNodeInside                             // only paths inside the node
	AtNodeSomehow                            // no part of the node that explains it
	AtPair                                   // between two nodes
	AtGroups                                 // between parts of the cluster
	AtCluster                                // everywhere
	AtSize                                   // only large packets
	AtConnections                            // only connections, or all but these
	AtQuality                                // loss, slowness, dead flows
	AtPing                                   // only pings

	atNodes = AtNodeCut | AtOverlay | AtForwarding | AtPodLink
	atPods  = AtOverlay | AtForwarding | AtPodLink | AtPodIngress | AtPodEgress
)

var shapeSymptoms = map[locate.Shape]rules.Symptoms{
	locate.ShapeCut:     AtNodeCut,
	locate.ShapeOverlay: AtOverlay,
	locate.ShapeForward: AtForwarding,
	locate.ShapeAttach:  AtPodLink,
	locate.ShapePodIn:   AtPodIngress,
	locate.ShapePodOut:  AtPodEgress,
	locate.ShapeHostIn:  AtNodeIngress,
	locate.ShapeHostOut: AtNodeEgress,
	locate.ShapeWall:    AtNodeWall,
	locate.ShapeRouting: AtNodeInside,
}

var (
	classSymptoms = map[locate.Class]rules.Symptoms{
		locate.MTU:      AtSize,
		locate.TCPOnly:  AtConnections,
		locate.Lossy:    AtQuality,
		locate.ICMPOnly: AtPing,
	}
	scopeSymptoms = map[locate.Scope]rules.Symptoms{
		locate.ScopePair:    AtPair,
		locate.ScopeGroups:  AtGroups,
		locate.ScopeCluster: AtCluster,
	}
)

// symptom returns where the suspect is and how its paths fail.
func (in *Input) symptom() rules.Symptoms {
	if in.Connects {
		return AtConnections
	}
	return cmp.Or(classSymptoms[in.Class], in.place())
}

// place returns the symptom of a suspect whose paths are unreachable.
func (in *Input) place() rules.Symptoms {
	return cmp.Or(scopeSymptoms[in.Scope], shapeSymptoms[in.Shape], AtNodeSomehow)
}

// suspects returns the suspect node or pair; none for groups and the cluster.
func (in *Input) suspects() []int {
	switch {
	case in.Node >= 0:
		return []int{in.Node}
	case in.A >= 0:
		return []int{in.A, in.B}
	}
	return nil
}

// isFresh reports whether a node's host snapshot arrived after the fault began. Only then does it count that the
// snapshot shows nothing.
func (in *Input) isFresh(n int) bool { return in.hasReadSince(n, mesh.Host) }

func (in *Input) hasReadSince(n int, of mesh.Network) bool {
	s, at := in.Snapshot(n, of)
	return s != nil && !in.began.IsZero() && at.After(in.began)
}

// result returns what the signature implies, without a cause.
func (in *Input) result() *Result {
	return &Result{
		Kind: in.Kind, Severity: in.severity(), Network: in.Network, Confidence: in.confidence(),
		Culprit: in.Node, Peer: none, From: in.From, To: in.To, Both: in.Both,
		Pending: in.Pending, IsWall: in.Shape == locate.ShapeWall,
	}
}

// shown returns a result that the facts prove. culprit may be none.
func (in *Input) shown(culprit int, facts ...causes.Fact) *Result {
	v := in.result()
	v.Proof, v.Facts = causes.Shown, facts
	if culprit != none {
		v.Culprit = culprit
	}
	return v
}

// remaining returns a result whose cause is only the likeliest, since the look-ups show no other.
func (in *Input) remaining(facts ...causes.Fact) *Result {
	v := in.result()
	v.Proof, v.Facts = causes.Eliminated, facts
	return v
}

// with sets the values that the rule's templates name. The result may be nil.
func (v *Result) with(args Args) *Result {
	if v != nil {
		v.Args = args
	}
	return v
}

// firstResult returns the first result for the items of a list that is not nil.
func firstResult[T any](list []T, eval func(T) *Result) *Result {
	for _, item := range list {
		if v := eval(item); v != nil {
			return v
		}
	}
	return nil
}

// outlier returns the result that a counter of a node grows by at least so much a second, unlike elsewhere; or nil.
func (in *Input) outlier(n int, least float64, counter evidence.Counter) *Result {
	if !in.IsOutlier(n, least, nodestate.Growth(counter)) {
		return nil
	}
	return in.shown(n, in.GrowthFact(n, counter.String(), nodestate.Growth(counter)))
}
