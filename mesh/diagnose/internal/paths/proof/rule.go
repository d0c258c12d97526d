package proof

import (
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/paths/pattern"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// Rule is a rule about paths.
type Rule = rules.Rule[*Input, Result]

// tables have the rules that read evidence, in the order of evaluation. Causes that break more come first.
var tables = [][]Rule{
	settingRules, bondRules, linkRules, addressRules, overlapRules, limitRules, ipsecRules, policyRoutingRules,
	podRules, bgpRules, tunnelAddressRules, tunnelRules, nextHopRules, routeRules, changedRouteRules,
	unansweredRules, mtuRules, qualityRules, policyRules, cniRules, sendingRules, changeRules, natRules,
	unresolvedRules, wireGuardRules, firewallRules, networkRules, remainingRules,
}

// Tables returns all rules, for tests.
func Tables() [][]Rule { return tables }

// Input is a suspect with all that rules can know of it. They do not change it.
type Input struct {
	*pattern.Pattern
	*nodestate.Comparison
	// began is that of the pattern, or the time of the baseline in an input that was recalled.
	began    time.Time
	baseline *nodestate.Baseline
	walks    []followed
	// broken is the hop that is broken in the failing walks and no healthy one, or nil.
	broken *brokenHop
	// tunnel is the device by which healthy nodes reach the pods of others, or "".
	tunnel string
	// podDevice caches usualPodDevice, which most rules need.
	podDevice *[2]string
	policies  PolicyAnswer
	// tests are the results of experiments on its paths, the newest first.
	tests []*test
	// recallsLeft is the round's budget of walks through the baseline.
	recallsLeft  *int
	sameMACs     map[macSearch][][]int // of the round
	isPlainHosts bool
	round        *rules.Round
}

// Result is what a rule reports, with what it knows of the packets' way. Input.shown and Input.remaining start one
// from the pattern.
type Result struct {
	rules.Result
	Cause causes.Cause
	// At is where the cause lies, if that differs from Rule.At.
	At walk.Layer
	// Network is "host" if the physical network is affected, "pod" if only the virtual one is.
	Network string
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
	Args    Args
	// Counted, which may be empty, is the sentence about the counters that show where the packets are dropped.
	Counted string
	// Chains, which may be empty, is the sentence that names the chains of a firewall that drop them.
	Chains string
	// OnlyTested is the node whose experiment stands for a fault of many nodes, or "".
	OnlyTested string
	// Sender and Receiver are the nodes between which an experiment has lost its probes, if At is the network.
	Sender, Receiver int
	// transport is that of the tunnel whose packets are dropped, or the zero value.
	transport evidence.Transport
	// defect is set where a cause has several remedies.
	defect defect
	// device has the wrong setting or the counter, if the rule compares devices.
	device device
	// policyRule is the rule that is missing or takes the packets, or nil.
	policyRule *evidence.Rule
	// provenBy is the experiment that the result rests on, or nil.
	provenBy *test
	// isDrop is set if the packets are known to be dropped at At on the culprit, and hasArrived if those of the
	// experiment's other node are known to get that far.
	isDrop, hasArrived bool
	// mayBeHarmless is set if a setting is suspected only because it differs.
	mayBeHarmless bool
	// countsDrops is set if that setting drops some packets, which need not be the probes.
	countsDrops bool
	// isOfNode is set if the fault of a pair is that of its culprit with any peer.
	isOfNode bool
}

// defect says what is wrong, for the advisers. They read no wording, which may change.
type defect uint8

const (
	noLocalRoute defect = iota + 1
	noDefaultRoute
	arpOff
	newMAC
)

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

// Short names of the kinds of path, and the number of no node.
const (
	pp = mesh.PodToPod
	hp = mesh.HostToPod
	ph = mesh.PodToHost
	hh = mesh.HostToHost

	none = pattern.None
)

// Short names of the symptoms, for the tables of rules.
const (
	atNodeCut     = pattern.AtNodeCut
	atOverlay     = pattern.AtOverlay
	atForwarding  = pattern.AtForwarding
	atPodLink     = pattern.AtPodLink
	atPodIngress  = pattern.AtPodIngress
	atPodEgress   = pattern.AtPodEgress
	atNodeIngress = pattern.AtNodeIngress
	atNodeEgress  = pattern.AtNodeEgress
	atNodeWall    = pattern.AtNodeWall
	atNodeInside  = pattern.AtNodeInside
	atNodeSomehow = pattern.AtNodeSomehow
	atPair        = pattern.AtPair
	atGroups      = pattern.AtGroups
	atCluster     = pattern.AtCluster
	atSize        = pattern.AtSize
	atConnections = pattern.AtConnections
	atQuality     = pattern.AtQuality
	atPing        = pattern.AtPing
	atNodes       = pattern.AtNodes
	atPods        = pattern.AtPods
	atHost        = pattern.AtHost
	atDead        = pattern.AtDead
	atWalls       = pattern.AtWalls
)

// isFresh reports whether a node's host snapshot arrived after the fault began. Only then does it count that the
// snapshot shows nothing.
func (in *Input) isFresh(n int) bool { return in.hasReadSince(n, mesh.Host) }

func (in *Input) hasReadSince(n int, of mesh.Network) bool {
	s, at := in.Snapshot(n, of)
	return s != nil && !in.began.IsZero() && at.After(in.began)
}

// result returns what the pattern implies, without a cause.
func (in *Input) result() *Result {
	return &Result{
		Result:  rules.Result{Kind: in.Kind, Severity: in.Severity(), Confidence: in.Confidence()},
		Network: in.Network, Culprit: in.Node, Peer: none, From: in.From, To: in.To, Both: in.Both,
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

// of sets the defect. The result may be nil.
func (v *Result) of(d defect) *Result {
	if v != nil {
		v.defect = d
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
