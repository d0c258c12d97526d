package proof

import (
	"cmp"
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/experiment"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// This file reads from experiments where a node drops the probes without an error, as a packet filter does.

// drop is a place on a node at which the lost probes, or their replies, were counted.
type drop struct {
	*Result
	node int
	// tunnel is set if the dropped packets are those in which that link wraps the probes.
	tunnel *evidence.Link
}

// flow describes the packets that a balance of counters leaves over.
type flow struct{ direction, fact, fate string }

var (
	undelivered = flow{"inbound", "packets received but not delivered", "arrive and are not delivered"}
	unforwarded = flow{"outbound", undelivered.fact, "come from its pod and never leave it"}
	unsent      = flow{"outbound", "packets that were routed and not sent", "are routed and never leave it"}
)

// drop returns the result that a suspect node counts the lost probes as dropped, or nil.
func (in *Input) drop() *Result {
	return in.onDropping(func(n int) *Result {
		if d := in.dropOn(n); d != nil {
			return d.Result
		}
		return nil
	})
}

// onDropping evaluates a condition on the suspect nodes or, for a fault of all nodes, on those that were tested.
func (in *Input) onDropping(eval func(n int) *Result) *Result {
	if in.IsCluster() {
		return in.onTested(eval)
	}
	return firstResult(in.Suspects(), eval)
}

// dropNode returns the node on which a result has counted its drop.
func (in *Input) dropNode(v *Result) int {
	if v.OnlyTested != "" {
		return in.NumberOf(v.OnlyTested)
	}
	return v.Culprit
}

// dropOn returns the drop in the host's namespace of a node, or nil. One that is placed exactly is preferred.
func (in *Input) dropOn(n int) (found *drop) {
	for _, t := range in.tests {
		if t.from != n && t.to != n || in.Host(t.from) == nil || in.Host(t.to) == nil {
			continue
		}
		if in.mayDropUnfiltered(t, n) {
			continue
		}
		d := cmp.Or(in.inboundDrop(t, n), in.outboundDrop(t, n), in.forwardDropByMarks(t, n))
		if d != nil && (found == nil || found.tunnel == nil && d.tunnel != nil || found.At == anyInbound) {
			found = d
		}
	}
	return found
}

// anyInbound is the layer of a drop that may be of a tunnel's packet, or of the one inside it.
const anyInbound = walk.Forward | walk.Tunnel

func (in *Input) newDrop(r *response, f flow, at walk.Layer) *drop {
	v := in.counted(r, f.fact)
	v.At, v.isDrop, v.Args.What = at, true, f.direction
	v.Counted = in.countersShow(r.node, f.fate)
	v.hasArrived = f == undelivered && (r.to == r.node || r.isEnd(r.node)) ||
		r.to == r.node && r.Arrivals(in.agent(r.node, mesh.Host)) >= experiment.Once
	return &drop{Result: v, node: r.node}
}

// countersShow words what becomes of the lost probes on a node. The title has already named a single suspect.
func (in *Input) countersShow(n int, fate string) string {
	if in.IsNode() && n == in.Node {
		return fmt.Sprintf("The node's counters show that the lost probes %s.", fate)
	}
	return fmt.Sprintf("Counters of %s show that the lost probes %s.", in.Name(n), fate)
}

// isEnd reports whether the path begins or ends at a node itself, and not in its pod.
func (p testPath) isEnd(n int) bool {
	source, destination := p.kind.Ends()
	return p.from == n && source == mesh.Host || p.to == n && destination == mesh.Host
}

// balance returns the response of a balance in the family of the probes or, failing that, in that of their tunnel.
func (in *Input) balance(t *test, n int, of func(isIPv6 bool) evidence.Balance) response {
	r := in.measure(t, n, mesh.Host, ofBalance(of(t.Family == mesh.IPv6)))
	if l := in.tunnelOn(t.testPath, n); l != nil && !r.Responds() {
		outer := in.measure(t, n, mesh.Host, ofBalance(of(in.transport(n, l).IsIPv6)))
		if !outer.Ignores() {
			return outer
		}
	}
	return r
}

// inboundDrop looks for probes or replies that enter a node and go nowhere.
func (in *Input) inboundDrop(t *test, n int) *drop {
	r, tunnel := in.balance(t, n, evidence.Undelivered), in.tunnelOn(t.testPath, n)
	if !r.Responds() {
		return in.dropByMarks(t, n, &r)
	}
	inner := walk.Forward
	if t.isEnd(n) {
		inner = walk.Input
	}
	if tunnel == nil {
		return in.newDrop(&r, undelivered, inner)
	}
	if n == t.from && !t.isEnd(n) { // the node may drop its pod's probes, and then no reply is due
		switch in.enterTunnel(t, tunnel) {
		case no:
			return in.newDrop(&r, unforwarded, walk.Forward)
		case unclear:
			return in.newDrop(&r, undelivered, in.layerByOwnPackets(t, n))
		}
	}
	switch in.leaveTunnel(t, n, tunnel) {
	case no:
		d := in.newDrop(&r, undelivered, walk.Input)
		d.tunnel = tunnel
		return d
	case yes:
		return in.newDrop(&r, undelivered, inner)
	}
	return in.newDrop(&r, undelivered, in.layerByOwnPackets(t, n))
}

// layerByOwnPackets places a drop at a tunnel by the node's own packets, which take the tunnel and are not forwarded.
func (in *Input) layerByOwnPackets(t *test, n int) walk.Layer {
	way := locate.Out
	if n == in.B {
		way = locate.In
	}
	switch outcome := in.Cells.At(hp, way); {
	case t.isEnd(n), outcome == locate.Broken && !in.IsCluster():
		return walk.Input
	case in.Cells.Known[hp][way] > 0 && in.Cells.Bad[hp][way] == 0 && in.Class != locate.Lossy:
		return walk.Forward
	}
	return anyInbound
}

// dropByMarks is inboundDrop for a node whose counters are too noisy, as IPVS makes them. The marks show that the
// probes arrive, and the look-ups that nothing but a filter can stop them there.
func (in *Input) dropByMarks(t *test, n int, r *response) *drop {
	host, tunnel := in.agent(n, mesh.Host), in.tunnelOn(t.testPath, n)
	if n != t.to || r.Ignores() || t.Arrivals(host) != experiment.Once || dataplane.HasForwarder(in.Host(n)) {
		return nil
	}
	isStopped := tunnel == nil && t.isEnd(n) && in.areRequestsLost(t) ||
		tunnel != nil && tunnel.Encapsulation().HiddenEnds == "" && in.leaveTunnel(t, n, tunnel) == no
	if !isStopped || in.mayCountOtherDrops(t, n) || !in.areLookupsSound(t.testPath) {
		return nil
	}
	d := in.markedDrop(t, n, walk.Input, undelivered.fate)
	d.tunnel = tunnel
	return d
}

// forwardDropByMarks is for a node that drops so much of its pods' traffic that its counters only suggest the probes.
// The marks show that these arrive, and the quiet link of the agent's pod that they are not sent there.
func (in *Input) forwardDropByMarks(t *test, n int) *drop {
	if n != t.to || t.isEnd(n) || !t.Probes().AreAllLost() || !in.hasNoPrograms(n) {
		return nil
	}
	hasArrived := t.Arrivals(in.agent(n, mesh.Host)) >= experiment.Once
	if tunnel := in.tunnelOn(t.testPath, n); tunnel != nil {
		hasArrived = in.leaveTunnel(t, n, tunnel) == yes
	}
	isSuggested := in.balance(t, n, evidence.Unsent).MayRespond() || in.balance(t, n, evidence.Undelivered).MayRespond()
	toPod := in.measure(t, n, mesh.Host, ofLinkCounters(in.podPort(n), evidence.LinkSent, evidence.LinkUnsent))
	if !hasArrived || !isSuggested || !toPod.Ignores() || in.mayCountOtherDrops(t, n) ||
		!in.areLookupsSound(t.testPath) {
		return nil
	}
	return in.markedDrop(t, n, walk.Forward, "arrive and are not passed on to the pod")
}

func (in *Input) markedDrop(t *test, n int, at walk.Layer, fate string) *drop {
	v := in.shown(n, t.fact(in.Name(n), "marked probes of a test from "+t.From.Node, fate, "delivered"))
	v.At, v.isDrop, v.hasArrived, v.provenBy, v.Args.What = at, true, true, t, undelivered.direction
	v.Counted = in.countersShow(n, fate)
	return &drop{Result: v, node: n}
}

// otherDrops count packets that have entered the IP stack and are dropped by no filter. The balances subtract them.
var otherDrops = []evidence.Counter{
	evidence.IPInHdrErrors, evidence.IPInAddrErrors, evidence.IPInNoRoutes, evidence.IPReversePathFilter,
	evidence.IP6InHdrErrors, evidence.IP6InAddrErrors, evidence.IP6InNoRoutes, evidence.ConntrackDrop,
	evidence.UDPNoPorts, evidence.UDPInErrors, evidence.UDP6NoPorts, evidence.UDP6InCsumErrors,
}

// unbalancedDrops are such drops that a balance may show as it shows those of a filter.
var unbalancedDrops = []evidence.Counter{
	evidence.XfrmInTmplMismatch, evidence.XfrmInNoPols, evidence.XfrmInPolBlock, evidence.XfrmOutPolBlock,
	evidence.XfrmOutNoStates, evidence.IPFragFails,
}

// mayDropUnfiltered reports whether the kernel of a node has a reason of its own to drop the probes of a test, which
// looks like a filter in the balances.
func (in *Input) mayDropUnfiltered(t *test, n int) bool {
	return n == t.to && in.hasMartianSource(t) || in.mayCount(t, n, unbalancedDrops)
}

// mayCountOtherDrops is mayDropUnfiltered with all other reasons, for a conclusion that rests on no balance.
func (in *Input) mayCountOtherDrops(t *test, n int) bool {
	return in.mayDropUnfiltered(t, n) || in.mayCount(t, n, otherDrops)
}

func (in *Input) mayCount(t *test, n int, counters []evidence.Counter) bool {
	return slices.ContainsFunc(counters, func(c evidence.Counter) bool {
		return in.measure(t, n, mesh.Host, ofCounters(c)).MayRespond()
	})
}

// hasOutTransmits reports whether a node's kernel counts what it hands to links. See evidence.Balance.
func (in *Input) hasOutTransmits(t *test, n int) bool {
	return in.measure(t, n, mesh.Host, ofCounters(evidence.IPOutTransmits)).Error > 0
}

// canSend reports whether nothing but a filter keeps a node from sending the probes of a test or their replies: their
// routes and neighbours are sound, and its uplinks count at once and drop nothing.
func (in *Input) canSend(t *test, n int) bool {
	if in.onUplinks(t, n, evidence.LinkSent).Error == 0 || !in.onUplinks(t, n, evidence.LinkUnsent).Ignores() {
		return false
	}
	if l := in.tunnelOn(t.testPath, n); l.Encapsulation().HiddenEnds != "" { // it may hold packets back, uncounted
		isCounted := in.measure(t, n, mesh.Host, ofLinkCounters(l.Name, evidence.LinkUnsent)).Responds()
		if l.Encapsulation().Protocol == 0 || !isCounted && in.Class == locate.Unreachable && !in.passesPings() {
			return false
		}
	}
	return in.hasNoPrograms(n) && in.areLookupsSound(t.testPath) && (n == t.from || in.areLookupsSound(t.reversed()))
}

// outboundDrop looks for probes or replies that a node routes and does not hand to a link.
func (in *Input) outboundDrop(t *test, n int) *drop {
	r, tunnel := in.balance(t, n, evidence.Unsent), in.tunnelOn(t.testPath, n)
	var ofTunnel response
	if tunnel != nil {
		ofTunnel = in.measure(t, n, mesh.Host, ofLinkCounters(tunnel.Name, evidence.LinkUnsent))
	}
	isByLinks := !in.hasOutTransmits(t, n)
	switch {
	case !r.Responds() && !ofTunnel.Responds(), isByLinks && !in.canSend(t, n):
		return nil
	case ofTunnel.Responds() && r.Responds():
		d := in.newDrop(&r, unsent, walk.Output)
		d.tunnel = tunnel
		return d
	case ofTunnel.Responds() && isByLinks: // only the tunnel counts what OUTPUT drops of its packets
		d := in.newDrop(&ofTunnel, unsent, walk.Output)
		d.tunnel = tunnel
		return d
	case !r.Responds():
		return nil
	case in.countsUnsentTwice() && !in.onUplinks(t, n, evidence.LinkSent).Ignores():
		return nil
	}
	return in.unsentDrop(&r, tunnel != nil && !ofTunnel.Ignores())
}

// unsentDrop places a drop of packets that were routed. mayBeWrapped is set if those may be a tunnel's.
func (in *Input) unsentDrop(r *response, mayBeWrapped bool) *drop {
	switch {
	case r.isEnd(r.node) && in.mayRedirect(r.test, r.node):
		return nil
	case r.isEnd(r.node):
		return in.newDrop(r, unsent, walk.Output)
	case in.mayBeRedirectedToNobody(r):
		return nil
	case mayBeWrapped:
		return in.newDrop(r, unsent, walk.Forward|walk.Output)
	}
	return in.newDrop(r, unsent, walk.Forward)
}

// mayBeRedirectedToNobody reports whether NAT may send one protocol for a node's pod to an address that does not answer
// ARP. Such packets are routed and never sent too.
func (in *Input) mayBeRedirectedToNobody(r *response) bool {
	return in.IsCluster() && in.Connects && r.node == r.to && in.Host(r.node).NeighborTable.Bad > 0
}

// mayRedirect reports whether NAT may send the probes for a node's own address elsewhere. What it routes are then no
// replies: the agent has not received the probes.
func (in *Input) mayRedirect(t *test, n int) bool {
	if n != t.to || t.To.Network != mesh.Host {
		return false
	}
	status := in.Stats.Path(t.from, t.to, t.kind).Probes[t.probe]
	there, isKnown := status.Forward.Ratio()
	back, _ := status.Return.Ratio()
	return isKnown && there > back ||
		in.measure(t, n, mesh.Host, ofCounters(in.InFamily(evidence.IPForwarded))).MayRespond()
}

// countsUnsentTwice reports whether healthy nodes seem to lose much of what they send, as they do with IPsec, and
// where policies deny much.
func (in *Input) countsUnsentTwice() bool {
	isIPv6 := in.Stats.Family == mesh.IPv6
	balance := evidence.Unsent(isIPv6)
	return in.Most(func(s *evidence.Snapshot) bool { return 4*s.RateOf(balance) > s.Rate(balance.In[0]) })
}

// answer is what an experiment says about a question.
type answer uint8

const (
	unclear answer = iota
	yes
	no
)

// enterTunnel says whether the source's node sends the lost probes by its tunnel.
func (in *Input) enterTunnel(t *test, tunnel *evidence.Link) answer {
	sent := in.measure(t, t.from, mesh.Host, ofLinkCounters(tunnel.Name, evidence.LinkSent))
	switch {
	case !t.Probes().AreAllLost():
		return unclear
	case sent.Responds(), t.Arrivals(in.agent(t.to, mesh.Host)) >= experiment.Once:
		return yes
	case sent.Ignores(), in.areRequestsLost(t):
		return no
	}
	return unclear
}

// leaveTunnel says whether the lost probes, or at their source the replies, come out of a node's tunnel.
func (in *Input) leaveTunnel(t *test, n int, tunnel *evidence.Link) answer {
	if !t.Probes().AreAllLost() {
		return unclear
	}
	wrapped, marks := experiment.Once, experiment.Unknown
	if tunnel.Encapsulation().LosesMark {
		wrapped = experiment.Never
	}
	if n == t.to {
		marks = t.Arrivals(in.agent(n, mesh.Host))
	}
	received := in.measure(t, n, mesh.Host, ofLinkCounters(tunnel.Name, evidence.LinkReceived))
	switch {
	case marks > wrapped, received.Responds():
		return yes
	case received.Ignores():
		return no
	case marks == wrapped && t.AreMarksKept() && !received.MayRespond() && !dataplane.HasForwarder(in.Host(n)):
		return no
	}
	return unclear
}

// tunnelOn returns the tunnel of a node that the probes of a path take, or nil. They take none of a third node.
func (in *Input) tunnelOn(p testPath, n int) *evidence.Link {
	if _, destination := p.kind.Ends(); destination != mesh.Pod || p.from == p.to || n != p.from && n != p.to {
		return nil
	}
	if l := in.pathOf(direction{p.from + p.to - n, n}, pp).Tunnel(); l != nil {
		return l
	}
	if dataplane.HasForwarder(in.Host(n)) || !in.isTunnel(n, in.tunnel) {
		return in.carrier(n)
	}
	route, _ := nodestate.RouteTo(in.Host(n), in.Addr(p.from+p.to-n, mesh.Pod))
	if route.IsSpecific() && route.Dev != in.tunnel { // this peer is reached directly
		return nil
	}
	return in.Host(n).Link(in.tunnel)
}

// areRequestsLost reports whether the destination says that the probes of a tested path do not reach it.
func (in *Input) areRequestsLost(t *test) bool {
	share, isKnown := in.Stats.Path(t.from, t.to, t.kind).Probes[t.probe].Forward.Ratio()
	return isKnown && share >= 0.9
}

// areLookupsSound reports whether the fresh look-ups on a tested path succeed up to the network, and none fails after
// it. It says nothing about a tunnel with hidden ends.
func (in *Input) areLookupsSound(t testPath) bool {
	isHidden := in.tunnelOn(t, t.from).Encapsulation().HiddenEnds != ""
	hops := slices.DeleteFunc(in.pathOf(t.direction, t.kind).Follow(), func(h walk.Hop) bool {
		return isHidden && h.Name == walk.Encapsulation && h.State == walk.Opaque
	})
	fabric := slices.IndexFunc(hops, func(h walk.Hop) bool { return h.Name == walk.Fabric })
	if fabric < 0 || !in.isFresh(t.from) || !in.isFresh(t.to) {
		return false
	}
	isBroken := func(h walk.Hop) bool { return h.State == walk.Broken }
	return walk.Through(hops[:fabric]) && !slices.ContainsFunc(hops[fabric+1:], isBroken)
}

// podDrop returns the result that the agent's pod on a suspect node drops the probes or their replies, or nil.
func podDrop(in *Input) *Result {
	if in.broken != nil {
		return nil
	}
	isIPv6 := in.Stats.Family == mesh.IPv6
	return in.onDropping(func(n int) *Result {
		f, r := undelivered, in.responding(n, mesh.Pod, ofBalance(evidence.Undelivered(isIPv6)))
		if r == nil {
			f, r = unsent, in.responding(n, mesh.Pod, ofBalance(evidence.Unsent(isIPv6)))
		}
		if r == nil || f == unsent && !in.hasOutTransmits(r.test, n) && !in.hasReadSince(n, mesh.Pod) {
			return nil
		}
		v := in.newDrop(r, f, walk.Pod).Result
		v.Counted = "Counters of the pod show that the lost probes " + f.fate + "."
		return v
	})
}

// isDropRuledOut reports whether both ends of a tested path surely count no drop of its probes.
func (in *Input) isDropRuledOut(t *test) bool {
	source, destination := t.kind.Ends()
	isIPv6 := t.Family == mesh.IPv6
	for n, network := range map[int]mesh.Network{t.from: source, t.to: destination} {
		if !in.balance(t, n, evidence.Undelivered).Ignores() || !in.balance(t, n, evidence.Unsent).Ignores() {
			return false
		}
		if in.mayDropUncounted(t, n) || in.mayCountOtherDrops(t, n) {
			return false
		}
		for _, b := range []evidence.Balance{evidence.Undelivered(isIPv6), evidence.Unsent(isIPv6)} {
			if !in.measure(t, n, network, ofBalance(b)).Ignores() {
				return false
			}
		}
	}
	return true
}

// mayDropUncounted reports whether a filter of a node could drop the probes of a test without a trace in the balances.
func (in *Input) mayDropUncounted(t *test, n int) bool {
	if l := in.tunnelOn(t.testPath, n); l != nil &&
		in.measure(t, n, mesh.Host, ofLinkCounters(l.Name, evidence.LinkUnsent)).MayRespond() {
		return true
	}
	return dataplane.HasForwarder(in.Host(n)) || t.probe == probe.TCP && !in.hasOutTransmits(t, n)
}

// maySourceDrop reports whether the source's node or pod suggests a drop of a test's probes, or might not count one.
func (in *Input) maySourceDrop(t *test) bool {
	if t.Probes().Refused > 0 || in.mayDropUncounted(t, t.from) {
		return true
	}
	isIPv6 := t.Family == mesh.IPv6
	return slices.ContainsFunc([]evidence.Balance{evidence.Undelivered(isIPv6), evidence.Unsent(isIPv6)},
		func(b evidence.Balance) bool {
			r := in.measure(t, t.from, mesh.Host, ofBalance(b))
			return r.Error == 0 || r.MayRespond() || in.measure(t, t.from, mesh.Pod, ofBalance(b)).MayRespond()
		})
}
