package paths

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

const (
	atWalls   = AtOverlay | AtForwarding | AtPodLink
	atCounted = atDead | AtQuality | AtSize

	checkForward  = "iptables -S FORWARD; nft list ruleset"
	checkPodRules = "Check the rules inside the pod, which a sidecar or service mesh may write."
	findRule      = "Find the rule whose counter grows, and accept the traffic ahead of it."
	findOffload   = "Try ethtool -K {device} tx-checksum-ip-generic off{there}."
)

// firewallRules come last. Look-ups do not show packet filters: a filter is concluded from a rule or a counter, and is
// otherwise only the likeliest cause where all look-ups succeed.
var firewallRules = []Rule{
	{
		Cause: causes.HostFirewallReject, Kind: causes.PortBlocked, Symptoms: atWalls | atHost | AtConnections,
		Eval: firewallRejects, At: walk.Input, Check: checkInput,
		Title: hostRejects.Title, Detail: hostRejects.Detail, Remediation: hostRejects.Remediation,
	},
	{
		Cause: causes.HostFirewallDrop, Kind: causes.PortBlocked, Symptoms: atWalls | atHost | AtConnections,
		Eval: func(in *Input) *Result { return in.blocking(in.filter()) }, Check: checkFilter,
		Title: "The host firewall of {node} drops new connections", Detail: "{observed}", Remediation: findRule,
	},
	{
		Kind: causes.PortBlocked, Symptoms: atWalls, Possible: likely(hostFirewall, networkFilter),
		Eval:   when((*Input).isWalled, func(in *Input) *Result { return in.blocking(in.result()) }),
		Title:  "New connections to {node}[[ and its pods||]] are blocked",
		Detail: "{observed}", Remediation: checkCandidates,
	},
	{
		Cause: causes.ForwardDropped, Kind: causes.ForwardingBroken, Symptoms: AtForwarding, Eval: forwardRuleDrops,
		At: walk.Forward, Check: checkForward, Title: "{node} drops packets that it should forward",
		Detail: "{observed} Its FORWARD chain differs from that of healthy nodes.", Remediation: restoreForward,
	},
	{
		Cause: causes.PolicyOrFilter, Kind: causes.PodIngressBlocked, Symptoms: AtOverlay | AtCluster,
		Eval: droppedBehindTunnel, At: walk.Inbound, Check: "{showPolicies}; {showForwardFilter}",
		Title: "{node} drops packets for its pods after the tunnel", Detail: "{observed}",
		Cluster:     message.Text{Title: "All nodes drop packets for their pods after the tunnel"},
		Remediation: "Look for {policy}, and for rules that the CNI left behind.",
	},
	{
		Cause: causes.VXLANPortBlocked, Kind: causes.OverlayBroken, Symptoms: AtOverlay | AtPair,
		Eval:  onSuspects(tunnelPortDrops),
		Title: "UDP port {want} ({tunnelKind}) is blocked {what} at {node}", Detail: "{observed}",
		Remediation: "Open the port in the firewall of {node}.", Check: "{showTunnelFilter}",
	},
	{
		Cause: causes.ICMPEchoIgnored, Kind: causes.ProtocolBlocked, Symptoms: AtPing, Eval: echoIgnored,
		At:    walk.Input,
		Title: "{node} ignores pings", Detail: "{what} is 1. " + pingFiltered.Detail,
		Remediation: "Set it to 0 if you rely on ping.", Check: "sysctl {what}",
	},
	{Cause: causes.ICMPFiltered, Kind: causes.ProtocolBlocked, Symptoms: AtPing, Eval: echoFiltered, At: anyFilter},
	{
		Cause: causes.HostFirewallReject, Symptoms: atCounted | AtConnections, Eval: countedRejects, Check: checkInput,
		Title: "The host firewall of {node} rejects {some}inbound packets", Detail: "{observed}",
		Remediation: hostRejects.Remediation,
	},
	{Symptoms: atDead | AtConnections, Eval: patternFilterDrops},
	{
		Cause: causes.PolicyOrFilter, Symptoms: atPods | AtPair | AtQuality | AtSize, At: walk.Pod,
		Eval:  firstOf(undelivered.inPod, when(not((*Input).isCutOff), unsent.inPod)),
		Title: "The agent's pod on {node} drops {some}{what} packets", Detail: "{observed}",
		Remediation: checkPodRules, Check: "on {node}, in the agent's pod: " + checkFilter,
	},
	// Drops the pattern's cause if the node would count a filter's drops and no rule above has found any.
	{Symptoms: AtPodEgress | AtConnections, Eval: when(countsEgress, (*Input).result)},
	{
		Cause: causes.HostFirewallDrop, Symptoms: atCounted, Eval: countedAt(walk.Input, walk.Output),
		Check: checkFilter, Title: "The host firewall of {node} drops {some}{what} packets",
		Detail: "{observed}", Remediation: findRule,
	},
	{
		Cause: causes.ForwardDropped, Symptoms: atCounted, Eval: countedAt(walk.Forward),
		Check:  "iptables -S FORWARD; iptables-save -c; nft list ruleset",
		Title:  "{node} drops {some}packets that it should forward",
		Detail: "{observed}", Remediation: restoreForward,
	},
	{
		Cause: causes.UnderlayFiltered, Symptoms: AtPair, Eval: lostBetweenNodes, At: walk.Network,
		Title: "The network probably drops packets from {from} to {to}", Remediation: checkCandidates,
		Detail: "{observed} Neither node counts a drop.", Possible: likely(networkFilter, networkFault),
	},
	{
		Cause: causes.ForwardDropped, Kind: causes.ForwardingBroken, Symptoms: AtForwarding, Eval: forwardRemains,
		At: walk.Forward, Check: checkForward, Title: "{node} probably drops packets that it should forward",
		Detail: "{observed} " + lookupsSucceed, Remediation: "Check its FORWARD chain first.",
		Possible: likely(forwardFilter, podPolicy),
	},
	{
		Kind: causes.PodEgressBlocked, Symptoms: AtForwarding, Eval: lostUntunnelled(locate.OutOnly),
		Title: "Packets from pods of {node} to other nodes are lost", Detail: "{observed} " + lookupsSucceed,
		Remediation: checkCandidates, Possible: likely(forwardFilter, message.Possible{At: walk.Network,
			Text: "a source check or security group that does not know pod addresses", Check: networkFilter.Check}),
	},
	{
		Kind: causes.RoutingBroken, Symptoms: AtForwarding, Eval: lostUntunnelled(locate.InOnly),
		Title: "Packets from other nodes to pods of {node} are lost", Detail: "{observed} " + lookupsSucceed,
		Remediation: checkCandidates, Possible: likely(forwardFilter, networkFilter, message.Possible{At: walk.Network,
			Text: "a router or cloud route table that lacks these pods", Check: networkFilter.Check}),
	},
	{
		Cause: causes.VXLANPortBlocked, Kind: causes.OverlayBroken, Symptoms: AtOverlay, Eval: tunnelPortRemains,
		At: anyFilter, Title: "UDP port {want} ({tunnelKind}) is probably blocked at {node}",
		Detail: "{observed} " + lookupsSucceed, Possible: portFilters,
		Remediation: "Check that the port is open on {node} and in front of it.",
	},
	{
		Cause: causes.VXLANBlocked, Kind: causes.OverlayBroken, Symptoms: AtCluster, Eval: tunnelPortRemains,
		At: anyFilter, Title: "UDP port {want} ({tunnelKind}) is probably blocked between all nodes",
		Detail: "{observed} " + lookupsSucceed, Possible: portFilters,
		Remediation: "Check that firewalls and the hypervisor pass the port, or change it.",
	},
	{
		Symptoms: AtOverlay | AtPair | AtGroups | AtCluster, Eval: spoiledOrFiltered, Possible: pingOnlyFaults,
		Title: "Only pings pass through {device} {scope}", Detail: "{observed}", Remediation: findOffload,
	},
}

const (
	lookupsSucceed = "Route look-ups on both ends succeed; they do not show packet filters."
	restoreForward = "Find the rule or chain policy that drops them. If rules were flushed, restart {ruleWriters}."
)

var (
	portFilters = likely(
		message.Possible{Text: hostFirewall.Text, At: hostFirewall.At, Check: "{showTunnelFilter}"},
		message.Possible{Text: "a security group, ACL or hypervisor between the nodes", At: walk.Network,
			Check: "on both ends: tcpdump -ni any udp port {want}"})
	pingOnlyFaults = likely(
		message.Possible{Text: "wrong checksums from an offload of the NIC or hypervisor (VMware)", At: offloads.At,
			Check: "ethtool -k {device}"},
		podPolicy, forwardFilter)
)

// dropCounter counts packets that a node loses without any error, as it does where a packet filter drops them.
type dropCounter struct {
	direction, fact, fate string
	ipv4, ipv6            func(*evidence.Snapshot) uint64
}

const vanishedFact = "packets that came in and were delivered to nobody"

var (
	undelivered = dropCounter{"inbound", vanishedFact, "arrive and are not delivered",
		(*evidence.Snapshot).Vanished, (*evidence.Snapshot).Vanished6}
	unsent = dropCounter{"outbound", "packets that were routed and not sent",
		"are routed and never leave it",
		(*evidence.Snapshot).Unsent, (*evidence.Snapshot).Unsent6}
)

// rate returns how fast the counter grows, less the drops that the kernel counts under another reason.
func (c dropCounter) rate(s *evidence.Snapshot, isIPv6 bool) float64 {
	count, explained := c.ipv4(s), s.Rate(evidence.ConntrackDrop)+s.Rate(evidence.ConntrackInsertFailed)
	if isIPv6 {
		count = c.ipv6(s)
	} else {
		explained += s.Rate(evidence.IPReversePathFilter)
	}
	if count <= 2 { // counters are read one by one, while packets pass
		return 0
	}
	return max(float64(count)/max(s.Interval.Seconds(), 1)-explained, 0)
}

// leastDrops returns how many drops a second a fresh node must count to explain the failing paths. Healthy rules drop
// a few packets of connections that a fault elsewhere has broken, such as the repeated SYN to a NodePort.
func (in *Input) leastDrops(n int) float64 {
	const shareOfLost, maxRequired = 0.25, 4
	lostProbes := float64(in.Weight) / in.Stats.View.Turn().Seconds()
	switch {
	case in.Scope == locate.ScopePair:
		return max(choose(in.Class == locate.Unreachable, lostProbes, 0), 1) / 2
	case in.Class == locate.Unreachable, in.Class == locate.TCPOnly:
		s, at := in.Snapshot(n, mesh.Host)
		duringFault := min(at.Sub(in.began).Seconds()/max(s.Interval.Seconds(), 1), 1) // of the counters' interval
		return max(min(shareOfLost*lostProbes, maxRequired)*duringFault, 1)
	}
	return 1
}

// countedDrop returns the result that a counter grows at a node since the fault began, unlike at healthy nodes and
// unlike before; or nil.
func (in *Input) countedDrop(n int, c dropCounter, isIPv6 bool, at walk.Layer) *Result {
	if in.Scope == locate.ScopePair && in.Stats.Nodes[n].IsSuspect { // it may count the packets of its own fault
		return nil
	}
	rate := func(s *evidence.Snapshot) float64 { return c.rate(s, isIPv6) }
	if !in.isFresh(n) || !in.IsOutlier(n, in.leastDrops(n), rate) {
		return nil
	}
	// Where the count includes the drops of NetworkPolicies, other nodes are no baseline.
	if (in.Host(n).ForwardedLate || len(in.Healthy) == 0) && in.HostBaseline(n) == nil {
		return nil
	}
	v := in.shown(n, in.GrowthFact(n, c.fact, rate))
	v.At, v.isDrop, v.Args.What = at, true, c.direction
	v.counted = fmt.Sprintf("Counters of %s show packets that %s.", in.Name(n), c.fate)
	return v
}

// isEnd reports whether a suspect node itself, and not only its pods, is an end of failing paths.
func (in *Input) isEnd(n int) bool {
	out, back := locate.Out, locate.In
	if n == in.B {
		out, back = back, out
	}
	return touches(&in.Cells, hh) || in.Cells.At(hp, out) >= locate.Mixed || in.Cells.At(ph, back) >= locate.Mixed ||
		in.Cells.Heard[hostNet] && in.Cells.Local[hostNet] == in.Class || isInside(in)
}

// directionsAt reports whether the receipts allow that packets are lost on their way to a suspect node, and from it.
func (in *Input) directionsAt(n int) (inbound, outbound bool) {
	if inbound, outbound = in.Lost != locate.OutOnly, in.Lost != locate.InOnly; n == in.B {
		return outbound, inbound
	}
	return inbound, outbound
}

// drop returns the first drop that a suspect counts on the way of the lost packets, or nil.
func (in *Input) drop() (v *Result) {
	isIPv6 := in.Stats.Family == mesh.IPv6
	for _, n := range in.suspects() {
		inbound, outbound := in.directionsAt(n)
		if !in.isEnd(n) {
			v = cmp.Or(v, in.unsentOfPods(n, isIPv6))
			isPastTunnel := isNode(in) && (in.Cells.At(ph, locate.Out) >= locate.Mixed || in.comeIn(n) == packetsDo)
			if isPastTunnel || in.lossyTunnel(n) == nil { // else the count may be of the tunnel's own packets
				v = cmp.Or(v, in.countedDrop(n, undelivered, isIPv6, walk.Forward))
			}
			continue
		}
		if inbound {
			v = cmp.Or(v, in.countedDrop(n, undelivered, isIPv6, walk.Input))
		}
		if outbound {
			v = cmp.Or(v, in.countedDrop(n, unsent, isIPv6, walk.Output))
		} else if touches(&in.Cells, pp) && in.Network == "pod" { // what arrives for its pods is sent on
			v = cmp.Or(v, in.unsentOfPods(n, isIPv6))
		}
	}
	return v
}

// unsentOfPods is countedDrop for what a node should send on for pods. Their packets pass its outbound filter too once
// a tunnel has wrapped them, and the tunnel then counts the drops as well.
func (in *Input) unsentOfPods(n int, isIPv6 bool) *Result {
	v, s := in.countedDrop(n, unsent, isIPv6, walk.Forward), in.Host(n)
	if v != nil && slices.ContainsFunc(s.Links, func(l evidence.Link) bool {
		return walk.IsTunnel(l.Kind) && float64(l.TX.Dropped) > in.leastDrops(n)*max(s.Interval.Seconds(), 2)
	}) {
		v.At = walk.Output
	}
	return v
}

// filter returns the result that counters or unusual rules of a suspect show a packet filter, or nil.
func (in *Input) filter() *Result {
	v := in.drop()
	for _, n := range in.suspects() {
		if facts := in.DropsOf(n, func(r *evidence.DropRule) bool { return in.IsFiltered(r.Family) }); facts != nil {
			v = cmp.Or(v, in.shown(n))
			v.Facts = append(facts, v.Facts...)
		}
	}
	if v != nil && v.At == 0 {
		v.At = anyFilter &^ walk.Network
	}
	return v
}

// countedAt makes the Eval of a filter in one of some layers that only a counter shows. A wrong route drops in the same
// way, so the look-ups must not have found one, and so does a dead next hop of some flows. Nor may the count of a
// wider fault explain only its local part.
func countedAt(layers ...walk.Layer) func(*Input) *Result {
	return func(in *Input) *Result {
		others := []causes.Kind{causes.NodeDown, causes.HighLatency, causes.FlowBlackhole, causes.MTUMismatch}
		isOther := slices.Contains(others, in.Kind) || isLocalPartOfMore(in)
		if v := in.drop(); v == nil || !slices.Contains(layers, v.At) || in.broken != nil || isOther {
			return nil
		}
		return in.filter()
	}
}

// countedRejects looks for a node that counts undelivered packets, and sends ICMP errors unlike healthy ones.
func countedRejects(in *Input) *Result {
	v, errors := countedAt(walk.Input)(in), nodestate.Growth(in.unreachables())
	if v == nil || !in.IsOutlier(v.Culprit, walk.LeastDrops, errors) {
		return nil
	}
	v.Facts = append(v.Facts, in.GrowthFact(v.Culprit, in.unreachables().String(), errors))
	return v
}

// lostBetweenNodes holds where one direction between two nodes is lost outside any tunnel, and the counters on its way
// have had time to show a drop and show none.
func lostBetweenNodes(in *Input) *Result {
	networks := []mesh.Network{mesh.Host}
	if in.Kind == causes.PairBroken && isOneWay(in) && podsFail(in) && in.tunnel == "" && in.isThrough() {
		networks = append(networks, mesh.Pod)
	} else if in.Kind != causes.OneWay || in.Unanswered || in.broken != nil || !isUnencrypted(in) {
		return nil
	}
	for _, network := range networks {
		if !in.countsNoDrop(in.A, network) || !in.countsNoDrop(in.B, network) {
			return nil
		}
	}
	return in.remaining()
}

func (in *Input) countsNoDrop(n int, network mesh.Network) bool {
	const enough = 5 * time.Second
	s, at := in.Snapshot(n, network)
	return in.hasReadSince(n, network) && at.Sub(in.began) >= enough && !s.BalancesByIPVS() && s.HasRead("counters") &&
		float64(s.Vanished()+s.Vanished6()+s.Unsent()+s.Unsent6()) < s.Interval.Seconds()
}

// countsEgress reports whether the suspect's kernel would count what a policy keeps its pods from sending.
func countsEgress(in *Input) bool {
	s := in.Host(in.Node)
	return in.Kind == causes.PodEgressBlocked && in.Cause == causes.PolicyOrFilter && touches(&in.Cells, ph) &&
		s != nil && !dataplane.HasForwarder(s) && s.Counters[evidence.IPOutTransmits].Known
}

// inPod looks for a pod in which the counter grows, unlike before and unlike in those of healthy nodes.
func (c dropCounter) inPod(in *Input) *Result {
	if in.Network == "host" || in.broken != nil || in.Cause != causes.CauseUnknown || in.Kind == causes.MTUMismatch {
		return nil
	}
	rate := func(s *evidence.Snapshot) float64 { return c.rate(s, in.Stats.Family == mesh.IPv6) }
	for _, n := range in.suspects() {
		s, _ := in.Snapshot(n, mesh.Pod)
		if usual, isKnown := in.Highest(n, mesh.Pod, rate); isKnown && in.hasReadSince(n, mesh.Pod) &&
			rate(s) >= max(walk.LeastDrops, 4*usual) {
			expected := "at most " + nodestate.PerSecond(usual)
			v := in.dropped(n, in.RateFact(n, c.fact+" in the pod", rate(s), expected))
			v.Args.What, v.counted = c.direction, "Counters of the pod show packets that "+c.fate+"."
			return v
		}
	}
	return nil
}

// patternFilterDrops confirms the filter that the pattern of failing paths suggests.
func patternFilterDrops(in *Input) *Result {
	isDetached := in.Kind == causes.PodIngressBlocked && in.contradictsPolicy()
	if in.Proof != causes.Eliminated || in.Cause == causes.UnderlayFiltered || isDetached {
		return nil
	}
	v := in.filter()
	if v != nil {
		v.Cause = in.Cause
	}
	return v
}

// contradictsPolicy reports whether the pattern suggests a policy although a hop is broken, or the pod is silent.
func (in *Input) contradictsPolicy() bool {
	isGuess := in.Cause == causes.PolicyOrFilter && in.Proof == causes.Eliminated
	return isGuess && (in.broken != nil || in.reports.late[podNet])
}

// isWalled reports whether new connections to the node itself fail too, so that the failing pod paths are only a part
// of the fault. Established flows live on, and the node's UDP probes die one by one.
func (in *Input) isWalled() bool {
	onlyNew := func(w locate.Way) bool {
		fresh, rest := in.Cells.Fresh[hh][w], in.Cells.Known[hh][w]-in.Cells.Bad[hh][w]
		return fresh > 0 && 10*fresh >= 7*rest
	}
	return onlyNew(locate.In) && !onlyNew(locate.Out) && in.Cells.At(hh, locate.In) != locate.Broken
}

// blocking returns a result, which may be nil, if the suspect's host takes no new connections; otherwise nil.
func (in *Input) blocking(v *Result) *Result {
	switch {
	case v == nil:
	case in.symptom()&atWalls != 0 && in.isWalled():
		v.Network, v.IsWall = "host", true
	case in.Kind != causes.PortBlocked || in.Cause == causes.AgentPortBlocked || !isNode(in):
		return nil
	}
	return v
}

// firewallRejects tells a firewall that rejects from one that drops by its ICMP errors. Where a neighbour does not
// answer, the kernels send the same ones.
func firewallRejects(in *Input) *Result {
	if !isNode(in) || in.Unanswered || slices.ContainsFunc(in.walks, func(f followed) bool { return f.broken != nil }) {
		return nil
	}
	v, errors := in.filter(), in.outlier(in.Node, 1, in.unreachables())
	switch {
	case errors != nil:
		v = cmp.Or(v, in.shown(in.Node))
		v.Facts = append(v.Facts, errors.Facts...)
	case in.symptom()&atWalls != 0 && in.isWalled() && in.isRejected():
		v = cmp.Or(v, in.shown(in.Node))
	case in.Class == locate.TCPOnly && v != nil && in.isRejected(): // old flows pass, so its neighbours answer
	case in.Cause != causes.HostFirewallReject:
		return nil
	}
	return in.blocking(v)
}

// unreachables counts the ICMP errors that the kernel or a firewall sends.
func (in *Input) unreachables() evidence.Counter { return in.InFamily(evidence.ICMPOutDestUnreachs) }

// isRejected reports whether some peer is told that the suspect's host is prohibited. The kernel tells each peer only
// once a second, so any kind of probe may be the one that hears it.
func (in *Input) isRejected() bool {
	isTold := func(s probe.Status) bool { return s.Code == probe.CodeHostUnreachable }
	return in.Facts.Any(locate.In, probe.CodeHostUnreachable) || slices.ContainsFunc(in.Stats.All(), func(m int) bool {
		ofHost, ofPod := in.Stats.Path(m, in.Node, hh), in.Stats.Path(m, in.Node, ph)
		return m != in.Node && slices.ContainsFunc(slices.Concat(ofHost.Probes[:], ofPod.Probes[:]), isTold)
	})
}

// forwardRuleDrops looks for rules that drop forwarded packets, where the agent may read them.
func forwardRuleDrops(in *Input) *Result {
	s := in.Host(in.Node)
	if s == nil || s.Firewall == nil {
		return nil
	}
	for i := range s.Firewall.Chains {
		c := &s.Firewall.Chains[i]
		if in.IsFiltered(c.Family) && c.Hook == "forward" && c.Policy == "drop" &&
			(c.Accepts+c.Jumps == 0 || in.hasFewerRules(c)) {
			return in.dropped(in.Node, in.NewFact(in.Node, c.Family+" "+c.Table+" "+c.Name,
				fmt.Sprintf("policy drop, %d rules", c.Rules), "rules of kube-proxy and the CNI that accept"))
		}
	}
	return in.dropped(in.Node, in.DropsOf(in.Node, func(r *evidence.DropRule) bool {
		c := s.Firewall.Chain(r.Family, r.Table, r.Chain)
		return in.IsFiltered(r.Family) && (strings.EqualFold(r.Chain, "forward") || c != nil && c.Hook == "forward")
	})...)
}

// dropped returns the result that facts show a drop on a node; nil without facts.
func (in *Input) dropped(n int, facts ...causes.Fact) *Result {
	if len(facts) == 0 {
		return nil
	}
	v := in.shown(n, facts...)
	v.isDrop = true
	return v
}

// hasFewerRules reports whether a chain has far fewer rules than on healthy nodes.
func (in *Input) hasFewerRules(chain *evidence.Chain) bool {
	rules, _, asked := nodestate.Usual(in.Comparison, func(_ int, s *evidence.Snapshot) (int, bool) {
		other := s.Firewall.Chain(chain.Family, chain.Table, chain.Name)
		if other == nil {
			return 0, false
		}
		return other.Rules, true
	})
	return asked > 0 && 2*chain.Rules < rules
}

// forwardRemains holds where all that a node forwards is lost, both ways, while its own packets pass the same tunnel.
// Without a tunnel, the network may refuse the addresses of pods as well.
func forwardRemains(in *Input) *Result {
	if in.tunnel == "" || isOneWay(in) || !in.Cells.Heard[podNet] || !in.isFresh(in.Node) || !in.isThrough() ||
		in.Cells.At(ph, locate.Out) < locate.Mixed {
		return nil
	}
	return in.remaining()
}

// lostUntunnelled makes the Eval for routed pod traffic that is lost in one direction only.
func lostUntunnelled(lost locate.Direction) func(*Input) *Result {
	holds := func(in *Input) bool {
		return in.tunnel == "" && in.Lost == lost && in.isFresh(in.Node) && in.isThrough()
	}
	return when(holds, (*Input).result)
}

// carrier returns the link of a node that wraps the packets of pods in UDP, or nil. Where eBPF hands packets to a
// tunnel that no route names, it is the only such link.
func (in *Input) carrier(n int) (found *evidence.Link) {
	s := in.Host(n)
	if s == nil || in.tunnel == "" {
		return nil
	}
	wrapsIntoUDP := func(l *evidence.Link) bool { return l.Kind == "vxlan" || l.Kind == "geneve" }
	isRouted := in.isTunnel(n, in.tunnel)
	for i := range s.Links {
		if l := &s.Links[i]; wrapsIntoUDP(l) && (isRouted && l.Name == in.tunnel || !isRouted && l.Up) {
			if found != nil {
				return nil
			}
			found = l
		}
	}
	return found
}

// lossyTunnel returns the UDP tunnel of a node that the lost packets take, or nil. With direct routing, only the
// packets for some peers take one.
func (in *Input) lossyTunnel(n int) *evidence.Link {
	l := in.carrier(n)
	for i := range in.walks {
		if f := &in.walks[i]; l == nil && (f.to == n || f.from == n) {
			l = in.path(direction{f.from + f.to - n, n}).Tunnel()
		}
	}
	if l == nil || l.VXLAN == nil || l.VXLAN.Port == 0 || in.passesPings() {
		return nil
	}
	return l
}

func withPort(v *Result, l *evidence.Link) *Result {
	v.Args.Device, v.Args.Want = l.Name, fmt.Sprint(l.VXLAN.Port)
	return v
}

// tunnelPortDrops looks for a suspect that drops the packets of its tunnel. Between two nodes, these carry the
// requests and replies of both hosts to the other's pods.
func tunnelPortDrops(in *Input, n int) *Result {
	if in.Network == "host" {
		return nil
	}
	losesAll := isNode(in) || min(in.Cells.Bad[hp][locate.Out], in.Cells.Bad[hp][locate.In]) > 0
	if l := in.lossyTunnel(n); l != nil && (losesAll || in.isTunnelIdle(n)) {
		if v := in.portDrop(n, l); v != nil {
			v.isOfNode = in.isTunnelIdle(n)
			return withPort(v, l)
		}
	}
	return nil
}

func (in *Input) portDrop(n int, l *evidence.Link) (v *Result) {
	port, isIPv6 := l.VXLAN.Port, l.VXLAN.Local.Is6()
	inbound, outbound := in.directionsAt(n)
	if inbound && (!isNode(in) || in.arrivalsBy(cmp.Or(in.tunnel, l.Name), n) == packetsDoNot) {
		v = in.countedDrop(n, undelivered, isIPv6, walk.Input)
	}
	if v == nil && outbound && l.TX.Dropped+l.TX.Errors > 0 {
		v = in.countedDrop(n, unsent, isIPv6, walk.Output)
	}
	facts := in.DropsOf(n, func(r *evidence.DropRule) bool {
		return r.Proto == "udp" && r.PortLow <= port && port <= r.PortHigh && evidence.FiltersOf(r.Family, isIPv6)
	})
	switch {
	case v != nil:
		v.Facts = append(facts, v.Facts...)
	case facts != nil:
		v = in.dropped(n, facts...)
		if v.At, v.Args.What = walk.Input, "inbound"; !inbound {
			v.At, v.Args.What = walk.Output, "outbound"
		}
	}
	return v
}

// tunnelPortRemains holds where all look-ups succeed and nothing comes out of the tunnel of a node, or of all nodes, or
// nothing that a node sends by it arrives.
func tunnelPortRemains(in *Input) *Result {
	nodes := in.receivers()
	isInbound := !isNode(in) || in.Lost == locate.InOnly || in.Lost == locate.BothWays
	isLost := isInbound && len(nodes) > 0 && in.comeIn(nodes...) == packetsDoNot || in.sendsInVain()
	reachHosts := in.Cells.At(ph, locate.Out) < locate.Mixed // which no tunnel leads to
	if isNode(in) && !(reachHosts && in.isFresh(in.Node) && len(in.Healthy) > 1) {
		return nil
	}
	if in.Kind != causes.OverlayBroken || !isLost || !in.isThrough() {
		return nil
	}
	if l := in.lossyTunnel(nodes[0]); l != nil {
		return withPort(in.remaining(), l)
	}
	return nil
}

// sendsInVain reports whether the lost packets of a node and of its pods go into its tunnel, by a count that began
// after the fault.
func (in *Input) sendsInVain() bool {
	s, at := in.Snapshot(in.Node, mesh.Host)
	l, isSent := s.Carried(in.tunnel), in.Lost == locate.OutOnly && in.Cells.At(hp, locate.Out) == locate.Broken
	return isSent && at.Sub(in.began) >= l.Over && l.Out > 0 && 2*l.Out >= l.In
}

// arrivals says whether packets come out of the tunnels of nodes.
type arrivals int

const (
	packetsDoNot arrivals = iota // as far as anybody tells
	packetsMay                   // they did, but the reading covers time before the fault
	packetsDo
)

func (in *Input) comeIn(nodes ...int) arrivals { return in.arrivalsBy(in.tunnel, nodes...) }

// arrivalsBy compares what a tunnel device received with what it sent. A filter for its port leaves it almost nothing,
// and one behind it everything.
func (in *Input) arrivalsBy(device string, nodes ...int) arrivals {
	var inbound, out uint64
	came := packetsDo
	for _, n := range nodes {
		s, at := in.Snapshot(n, mesh.Host)
		l := s.Carried(device)
		if inbound, out = inbound+l.In, out+l.Out; s != nil && at.Sub(in.began) < l.Over {
			came = packetsMay
		}
	}
	if inbound == 0 || 2*inbound < out {
		return packetsDoNot
	}
	return came
}

// isTunnelIdle reports whether a node's tunnel is seen to send and to receive almost nothing.
func (in *Input) isTunnelIdle(n int) bool {
	l := in.lossyTunnel(n)
	return l != nil && in.isFresh(n) && 2*in.Host(n).Carried(l.Name).In < in.Host(n).Carried(l.Name).Out
}

// receivers are the nodes whose tunnels show whether the lost packets arrive. Those of a pair do not, since other nodes
// send by the same device.
func (in *Input) receivers() []int {
	switch in.Scope {
	case locate.ScopeNode:
		return []int{in.Node}
	case locate.ScopeCluster:
		return in.Healthy
	}
	return nil
}

// passesPings reports whether pings pass where the rest is lost: they take the same tunnel.
func (in *Input) passesPings() bool {
	pingsOut, _ := in.Facts.AnswersPing(locate.Out)
	pingsIn, _ := in.Facts.AnswersPing(locate.In)
	return pingsOut || pingsIn
}

// droppedBehindTunnel looks for packets that come out of the tunnel and do not reach the pods.
func droppedBehindTunnel(in *Input) *Result {
	isInbound := isCluster(in) || in.Lost == locate.InOnly || in.Lost == locate.BothWays
	reachHosts := in.Cells.At(ph, locate.Out) < locate.Mixed && in.Cells.Known[ph][locate.Out] > 0
	if !isInbound || !reachHosts || in.passesPings() || !in.isThrough() || in.comeIn(in.receivers()...) != packetsDo {
		return nil
	}
	v := in.dropped(in.Node, causes.Fact{Node: in.Names(in.receivers()), Fact: "packets that come in by " + in.tunnel,
		Value: "about as many as go out", Expected: "next to none, if they were lost on the way"})
	v.counted = "The counters of " + in.tunnel + " show that they arrive."
	return v
}

// sendingRules are about kernels that refuse what their own agents send. Forwarded packets pass no OUTPUT rule, so a
// pod is refused only by its own network namespace.
var sendingRules = []Rule{
	{
		Cause: causes.HostFirewallDrop, Symptoms: AtPair | AtNodeCut | atHost, Eval: mayNotSend(mesh.Host),
		At: walk.Output, Check: "iptables -S OUTPUT; nft list ruleset; ip xfrm policy",
		Title:       "The kernel of {node} refuses to send packets to other nodes",
		Pair:        message.Text{Title: "The kernel of {from} refuses to send packets to {to}"},
		Detail:      "Sending fails with \"operation not permitted\". {observed}",
		Remediation: "Find the outbound firewall rule or IPsec policy that forbids it.",
	},
	{
		Cause: causes.PolicyOrFilter, Symptoms: AtPair | atPods, Eval: mayNotSend(mesh.Pod), At: walk.Pod,
		Check:       "on {node}, in the agent's pod: iptables -S OUTPUT; nft list ruleset",
		Title:       "The agent's pod on {node} may not send to other nodes",
		Pair:        message.Text{Title: "The agent's pod on {from} may not send to {to}"},
		Detail:      "The kernel refuses its packets before they leave the pod. {observed}",
		Remediation: checkPodRules + " The CNI may also attach programs to its sockets.",
	},
}

// mayNotSend makes the Eval for a suspect whose kernel refuses what the agent of a network sends. A fresh snapshot must
// rule out a full conntrack table, an IPsec policy and a route of type prohibit.
func mayNotSend(network mesh.Network) func(*Input) *Result {
	return func(in *Input) *Result {
		from, to := max(in.Node, in.A), in.B
		if !in.Facts.IsBarred(locate.Out, network) {
			if from, to = to, from; from == none || !in.Facts.IsBarred(locate.In, network) {
				return nil
			}
		}
		if !in.isFresh(from) || !in.hasReadSince(from, network) || in.conntrackFullOn(from) != nil ||
			in.Host(from).Rate(evidence.XfrmOutPolBlock) > 0 {
			return nil
		}
		what := "packets to " + cmp.Or(in.Name(to), "other nodes")
		if network == mesh.Pod {
			what += " from the agent's pod"
		}
		v := in.dropped(from, in.ProbeFact(from, what, "not permitted", "sent"))
		if v.From, v.To, v.Both = from, to, false; network == mesh.Pod && to == none {
			v.Kind = causes.PodEgressBlocked
		}
		return v
	}
}

// echoSetting returns the result that the sysctl that ignores pings has a value on a fresh suspect, or nil.
func (in *Input) echoSetting(value int64) *Result {
	name := in.inFamily("net.ipv4.icmp_echo_ignore_all")
	for _, n := range in.suspects() {
		if got, isKnown := in.Host(n).Sysctl(name); isKnown && got == value && in.isFresh(n) {
			return in.shown(n, in.NewFact(n, name, fmt.Sprint(value), "0")).with(Args{What: name})
		}
	}
	return nil
}

func echoIgnored(in *Input) *Result { return in.echoSetting(1) }

// echoFiltered holds where a node does not ignore pings by itself.
func echoFiltered(in *Input) *Result {
	answers := in.echoSetting(0)
	if answers == nil {
		return nil
	}
	v := cmp.Or(in.filter(), in.remaining())
	v.Facts = append(v.Facts, answers.Facts...)
	return v
}
