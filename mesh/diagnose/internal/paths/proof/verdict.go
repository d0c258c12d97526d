package proof

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/likely"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/pattern"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// Verdict is the result of the rule that matched, or that of the pattern.
type Verdict struct {
	Result
	// Template has no title where the text of the pattern applies.
	Template message.Text
	// IsByPattern is set if no rule with evidence matched. The other two are properties of the rule.
	IsByPattern, IsIntermittent, IsSecondary bool
	// For is the wait of the rule, which replaces that of the pattern if it is shorter; 0 for none.
	For time.Duration
	// IsTesting is set while an experiment that may prove the cause has not ended.
	IsTesting bool
	// Likely orders and prunes the possible causes.
	Likely likely.Evidence
	// Site is the layer of SiteNodes in which the cause lies.
	Site      walk.Layer
	SiteNodes []string
	// Walk is the way of a lost packet on the path Walked; nil if none was followed.
	Walk   []walk.Hop
	Walked causes.Selector
	// Absent are the programs that run on healthy nodes and not on the suspect.
	Absent   []dataplane.Program
	Policies PolicyAnswer
	// Context reads what only a text needs.
	Context func() Context
}

// Context is what a text may say about the nodes, beyond the cause.
type Context struct {
	// Example is the culprit or, where there is none, some affected node.
	Example int
	// Tunnel is the device that leads to the pods of other nodes, or "".
	Tunnel, TunnelKind string
	// Uplink is the device by which the example reaches other nodes, or "".
	Uplink string
	// Transport carries the lost packets between nodes.
	Transport evidence.Transport
	// TunnelEnd returns the address of a node to which Tunnel sends a peer's packets; the zero Addr if that is unknown.
	TunnelEnd  func(node, peer int) netip.Addr
	Forwarder  dataplane.Forwarder
	RunsCalico bool
	// LacksDropCounters is set if Cilium's metrics are off and might prove the cause.
	LacksDropCounters bool
	// HasNeverWorked is set for a fault of all nodes that the example had when it was first seen.
	HasNeverWorked bool
	// IsUnshaped is set if no queue or tc filter of the suspect node can hold the affected packets.
	IsUnshaped bool
	// LookupsSucceed is set if all hops of all walks are configured as on healthy paths.
	LookupsSucceed, HasOnlyDefaultRoutes bool
	// HopNode names the nodes with a broken hop, or is "". OddHop is that hop if no rule explains it, or nil.
	HopNode string
	OddHop  *walk.Hop
	// Advice has the values of the remedy.
	Advice []remedy.Advice
}

// IsDrop reports whether an experiment shows that a node drops the probes.
func (v *Result) IsDrop() bool { return v.isDrop && v.provenBy != nil }

// NodeToCheck returns the node to look at first, or none.
func (v *Result) NodeToCheck(p *pattern.Pattern) int {
	for _, n := range []int{v.Culprit, p.Node, v.From} {
		if n != none {
			return n
		}
	}
	return none
}

// example returns the node to look at first or, where there is none, some affected node.
func (v *Result) example(p *pattern.Pattern) int {
	if _, others := p.Ends(); v.NodeToCheck(p) == none && len(others) > 0 {
		return others[0]
	}
	return v.NodeToCheck(p)
}

func (d *diagnosis) verdict() *Verdict {
	v := &Verdict{IsByPattern: d.rule == nil, Policies: d.policies, Context: d.context}
	if d.rule != nil {
		v.Template, v.IsIntermittent, v.IsSecondary = d.rule.Template(d.Scope), d.rule.Intermittent, d.rule.Secondary
		v.For = d.rule.WaitFor(d.Input)
	}
	if d.isUnreachableAndRead() {
		var facts []causes.Fact
		v.Absent, facts = d.AbsentPrograms(d.Node)
		d.Result.Facts = append(d.Result.Facts, facts...)
	}
	v.IsTesting = d.isTesting
	v.Site, v.SiteNodes = d.site()
	v.Walk, v.Walked = d.shownWalk()
	v.Likely = d.weigh(v)
	v.Result = d.Result
	v.Facts = d.datedFacts()
	return v
}

// isUnreachableAndRead reports whether the suspect is an unreachable node that has sent a snapshot since.
func (d *diagnosis) isUnreachableAndRead() bool {
	if d.Result.Kind == causes.NodeDown || d.Result.Kind == causes.AgentDown {
		return false
	}
	return d.IsNode() && d.Class == locate.Unreachable && d.isFresh(d.Node)
}

// site returns the layer and the nodes in which the cause lies. A hop that is broken on the peers may be wrong there,
// or outdated by a change on the culprit.
func (d *diagnosis) site() (walk.Layer, []string) {
	if h := d.broken; h != nil && d.Result.At == h.Layer() && h.side == peersSide && d.IsNode() {
		return d.withoutPods(h.Layer() | d.ruleLayer()), []string{d.Name(d.Node), h.Hop.Node}
	}
	if d.Culprit != none {
		return d.layer(), []string{d.Name(d.Culprit)}
	}
	return d.layer(), d.Stats.Names(d.Suspects())
}

// datedFacts returns the result's facts with the time of their observation.
func (d *diagnosis) datedFacts() []causes.Fact {
	facts := slices.Clone(d.Result.Facts)
	for i := range facts {
		facts[i].At = cmp.Or(facts[i].At, d.Stats.View.Generated).UTC()
		if n := d.NumberOf(facts[i].Node); n != none && !facts[i].IsExternal && d.Host(n) != nil {
			_, at := d.Snapshot(n, mesh.Host)
			facts[i].At = at.UTC()
		}
	}
	return facts
}

func (d *diagnosis) context() Context {
	example := d.example(d.Pattern)
	uplink := d.UsualUplink()
	if l := d.Uplink(example); l != nil {
		uplink = l.Name
	}
	return Context{
		Example: example, Tunnel: d.tunnel, TunnelKind: d.linkKind(example, d.tunnel),
		Transport: cmp.Or(d.Result.transport, d.outermostTransport(example)), TunnelEnd: d.tunnelEndOf,
		Forwarder: dataplane.ForwarderOf(d.Host(example)), RunsCalico: d.Runs(dataplane.CalicoNode),
		LookupsSucceed: d.isThrough(), HasOnlyDefaultRoutes: d.hasOnlyDefaultRoutes(),
		HopNode: d.hopNode(), OddHop: d.oddHop(), LacksDropCounters: d.lacksDropCounters(example),
		Uplink: uplink, IsUnshaped: d.isUnshaped(), Advice: d.advice(),
		HasNeverWorked: d.Scope == locate.ScopeCluster && d.HostBaseline(example) == nil,
	}
}

// tunnelEndOf is Context.TunnelEnd. An address of a tunnel itself is only the next hop inside it.
func (in *Input) tunnelEndOf(node, peer int) netip.Addr {
	if node == none || peer == none {
		return netip.Addr{}
	}
	end := nodeTowards(in.Host(peer), in.Addr(node, mesh.Pod))
	if l := in.Holder(node, end); l == nil || l.IsTunnel() {
		return netip.Addr{}
	}
	return end
}

// linkKind returns the kind of a device on a node or else on healthy ones; "" if that is not known.
func (in *Input) linkKind(node int, name string) string {
	for _, n := range append([]int{node}, in.Healthy...) {
		if l := in.Host(n).Link(name); l != nil {
			return l.Kind
		}
	}
	return ""
}

// hasOnlyDefaultRoutes reports whether nothing but default routes leads to the pods of other nodes.
func (d *diagnosis) hasOnlyDefaultRoutes() bool {
	isSpecific := func(h walk.Hop) bool { return h.Name == walk.Routing && !h.ByDefault() }
	return len(d.walks) > 0 && d.Network != "host" && !d.anyHop(isSpecific)
}

// hopNode is the node that has the broken hop, and how many others have it as well.
func (in *Input) hopNode() string {
	h := in.broken
	if h == nil {
		return ""
	}
	if h.shared > 1 && (in.IsCluster() || h.side == peersSide) {
		return fmt.Sprintf("%s (and %d more)", h.Hop.Node, h.shared-1)
	}
	return h.Hop.Node
}

// oddHop returns a broken hop that no rule explains, unless it may be intended.
func (d *diagnosis) oddHop() *walk.Hop {
	h := d.broken
	if h == nil || d.rule != nil || d.IsCluster() {
		return nil
	}
	if h.Name == walk.Fabric || h.Problem() == walk.WrongTable || h.Problem() == walk.OutsideEnd {
		return nil
	}
	return h.Hop
}

// ByPattern returns the verdict that a pattern gives without any snapshot.
func ByPattern(p *pattern.Pattern) *Verdict {
	v := &Verdict{Result: *(&Input{Pattern: p}).result(), IsByPattern: true, Site: p.Rule.At}
	v.Cause, v.Proof, v.SiteNodes = p.Cause, p.Proof, p.Stats.Names(p.Suspects())
	v.Context = func() Context { return Context{Example: v.example(p)} }
	return v
}
