package proof

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/paths/advice"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// networkRules are about packets that an experiment shows to be lost between two nodes.
var networkRules = []Rule{
	{
		Cause: causes.VXLANPortBlocked, Symptoms: atOverlay | atPair | atGroups, Eval: tunnelLostInNetwork,
		At:    walk.Network,
		Title: "The network drops {transport} from {sender} to {receiver}", Detail: "{observed}",
		Remedy: remedy.OpenNetworkForTunnel,
	},
	{
		Cause: causes.VXLANBlocked, Kind: causes.OverlayBroken, Symptoms: atCluster, Eval: tunnelLostInNetwork,
		At:    walk.Network,
		Title: "The network drops {transport} between nodes", Detail: "{observed}",
		Remedy: remedy.OpenNetworkForTunnel,
	},
	{Symptoms: atDead | atPing, Eval: lostInNetwork, At: walk.Network},
	{
		Cause: causes.UnderlayFiltered, Symptoms: atPair, Eval: notDroppedByNodes, At: walk.Network,
		Title:    "The network probably drops packets from {from} to {to}",
		Detail:   "{observed} Neither node counts the lost probes as dropped.",
		Possible: []message.Possible{advice.NetworkFilter, advice.NetworkFault},
	},
}

// lostBetweenNodes returns the test whose probes leave one node and never reach the other, or nil.
func (in *Input) lostBetweenNodes() *test {
	if in.broken != nil && in.broken.Name != walk.Fabric || in.IsEncrypted {
		return nil
	}
	for _, t := range in.tests {
		if t.from != t.to && in.neverArrive(t) && in.leave(t) && in.areLookupsSound(t.testPath) {
			return t
		}
	}
	return nil
}

// neverArrive reports whether no probe of a test reaches the destination's node.
func (in *Input) neverArrive(t *test) bool {
	if t.Arrivals(in.agent(t.to, mesh.Host)) != experiment.Never || !t.AreMarksKept() || !in.seesAllPackets(t, t.to) {
		return false
	}
	// The mark may be cleared on this path alone, and a filter may drop the probes before the IP stack counts them.
	dropped := in.balance(t, t.to, evidence.Undelivered)
	isControlled := in.Stats.Path(t.from, t.to, hh).State == probe.OK
	if dropped.MayRespond() || !isControlled && !dropped.Ignores() {
		return false
	}
	if in.onUplinks(t, t.to, evidence.LinkReceived).MayRespond() {
		return false
	}
	return isControlled || in.areRequestsLost(t) || in.onUplinks(t, t.to, evidence.LinkReceived).Ignores()
}

// leave reports whether the source's node hands the probes of a test to its uplink.
func (in *Input) leave(t *test) bool {
	sent := in.onUplinks(t, t.from, evidence.LinkSent)
	if t.Probes().Refused > 0 || !in.seesAllPackets(t, t.from) || sent.FallsShort() {
		return false
	}
	if !in.onUplinks(t, t.from, evidence.LinkUnsent).Ignores() {
		return false
	}
	isCounted := sent.Responds()
	if l := in.tunnelOn(t.testPath, t.from); l != nil {
		wrapped := in.measure(t, t.from, mesh.Host, ofLinkCounters(l.Name, evidence.LinkSent))
		failed := in.measure(t, t.from, mesh.Host, ofLinkCounters(l.Name, evidence.LinkUnsent))
		if wrapped.FallsShort() || !failed.Ignores() {
			return false
		}
		isCounted = isCounted || wrapped.Responds() // a tunnel counts a packet once the outer one has passed all hooks
	}
	if isCounted || t.isEnd(t.from) { // the kernel tells a sender of the drops in its own namespace
		return true
	}
	return t.Arrivals(in.agent(t.from, mesh.Host)) == experiment.Once &&
		in.balance(t, t.from, evidence.Undelivered).Ignores() && in.balance(t, t.from, evidence.Unsent).Ignores()
}

// onUplinks returns the highest response of a counter among the uplinks of a node.
func (in *Input) onUplinks(t *test, n int, counter evidence.LinkCounter) (highest experiment.Response) {
	for _, d := range in.devices(n, onUplink) {
		r := t.Link(in.agent(n, mesh.Host), d.name, counter)
		if counter == evidence.LinkSent || counter == evidence.LinkReceived {
			if isMember(in.Host(n), d.name) { // it has some of the bursts, and its bond has all
				continue
			}
			r = t.Uplink(in.agent(n, mesh.Host), d.name, counter)
		}
		if highest.Error == 0 || r.Error > 0 && r.PerProbe > highest.PerProbe {
			highest = r
		}
	}
	return highest
}

// seesAllPackets reports whether nothing but the kernel's IP stack handles the probes of a test on a node.
func (in *Input) seesAllPackets(t *test, n int) bool {
	return in.hasNoPrograms(n) && in.tunnelOn(t.testPath, n).Encapsulation().HiddenEnds == ""
}

// hasNoPrograms reports whether neither eBPF, tc nor Open vSwitch takes packets at a node's uplinks and tunnels.
func (in *Input) hasNoPrograms(n int) bool {
	s := in.Host(n)
	if s == nil {
		return false
	}
	hasProgram := func(d device) bool {
		c := s.Control(d.name)
		return c == nil || c.Ingress != "" || c.Egress != "" || c.XDP
	}
	return !dataplane.HasForwarder(s) && !slices.ContainsFunc(in.devices(n, onUplink|onTunnel), hasProgram)
}

// inNetwork returns the result that the probes of a test are lost between its nodes.
func (in *Input) inNetwork(t *test) *Result {
	from, to := in.Name(t.from), in.Name(t.to)
	v := in.shown(none,
		t.fact(to, "marked probes of a test from "+from, "never arrive", "counted, as those of a working path are"))
	v.Culprit, v.provenBy, v.Sender, v.Receiver = none, t, t.from, t.to
	v.Counted = fmt.Sprintf("The packets leave %s and never reach %s.", from, to)
	return v
}

// tunnelLostInNetwork looks for a tunnel whose packets are lost between two nodes, where other packets pass.
func tunnelLostInNetwork(in *Input) *Result {
	t := in.lostBetweenNodes()
	if t == nil || in.Network == "host" {
		return nil
	}
	if l := in.tunnelOn(t.testPath, t.to); in.transport(t.to, l).Protocol != 0 {
		return in.withTransport(in.inNetwork(t), t.to, l)
	}
	return nil
}

// lostInNetwork proves where the packets of any pattern are lost. One that points to a protocol or a port keeps that
// cause.
func lostInNetwork(in *Input) *Result {
	t := in.lostBetweenNodes()
	if t == nil || in.Proof >= causes.Answered {
		return nil
	}
	// The nodes may lack their routes, or have lacked them during the experiment while a daemon was learning them.
	if in.IsCluster() && !in.Cells.Touches(hh) && (in.lacksPodRoutes() || in.AreRoutesAnnounced()) {
		return nil
	}
	v := in.inNetwork(t)
	switch {
	case in.Rule.At == advice.AnyFilter && in.Cause != causes.CauseUnknown:
		v.Cause = in.Cause
	case in.Kind == causes.PodEgressBlocked: // replies from the same address pass, so NAT on the node may be at fault
	case in.Symptom() == atPing:
		v.Cause = causes.ICMPFiltered
	default:
		v.Cause = causes.UnderlayFiltered
	}
	if in.IsCluster() && plainRoutes(in) != nil {
		v.Kind = causes.RoutingBroken
	}
	if l := in.tunnelOn(t.testPath, t.to); l != nil {
		v.Counted = fmt.Sprintf("The packets of %s leave %s and never reach %s.", l.Name, t.From.Node, t.To.Node)
	}
	return v
}

// notDroppedByNodes holds where one direction between two nodes is lost outside any tunnel, no marks tell where, and
// neither node counts the lost probes.
func notDroppedByNodes(in *Input) *Result {
	isRouted := in.Kind == causes.PairBroken && in.IsOneWay() && in.losesToPods() && in.tunnel == "" && in.isThrough()
	isPlain := in.Kind == causes.OneWay && !in.Unanswered && in.broken == nil && !in.IsEncrypted
	isUnseen := func(t *test) bool {
		return in.tunnelOn(t.testPath, t.to) == nil && t.Arrivals(in.agent(t.to, mesh.Host)) < experiment.Once &&
			in.seesAllPackets(t, t.from) && in.seesAllPackets(t, t.to) && in.isDropRuledOut(t)
	}
	if !isRouted && !isPlain || !slices.ContainsFunc(in.tests, isUnseen) {
		return nil
	}
	return in.remaining()
}

// losesToPods reports whether packets for pods are lost. Those from pods to hosts may be lost to NAT on their node.
func (in *Input) losesToPods() bool { return in.PodsFail() && in.KindToFollow() != ph }
