package paths

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/rules"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Short names of the kinds of path, and of the networks.
const (
	pp = mesh.PodToPod
	hp = mesh.HostToPod
	ph = mesh.PodToHost
	hh = mesh.HostToHost

	podNet, hostNet = mesh.Pod, mesh.Host
)

// Signature is what the failing paths of a suspect say by themselves, before any evidence.
type Signature struct {
	// pattern is the first of the patterns that matches. Kind, Cause and Proof are its result.
	pattern *Rule
	Kind    causes.Kind
	Cause   causes.Cause
	Proof   causes.Proof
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
	// Alone is set if no other node reports.
	Alone   bool
	reports reportStatus
}

// cutKinds are the kinds of the patterns that apply to several symptoms.
var cutKinds = map[rules.Symptoms]causes.Kind{
	AtNodeCut: causes.NodeUnreachable, AtCluster: causes.NodeUnreachable, AtPair: causes.PairBroken,
	AtGroups: causes.Partition,
}

// classify sets the signature.
func (in *Input) classify() {
	in.Lost, in.Network = in.Facts.Direction(), "pod"
	if touches(&in.Cells, hh) || in.Class == locate.ICMPOnly && touches(&in.Cells, ph) {
		in.Network = "host"
	}
	if isNode(in) {
		in.reports = in.reportStatus()
		in.readShape()
	}
	if in.Class == locate.TCPOnly && in.isByChance() {
		in.Class = locate.Lossy
	}
	symptom := choose(in.isCutOff(), in.place(), in.symptom())
	for rule, v := range rules.Matches(symptom, in, patterns) {
		in.pattern, in.Kind, in.Cause, in.Proof = rule, cmp.Or(rule.Kind, cutKinds[symptom]), rule.Cause, v.Proof
		break
	}
	in.refine(symptom)
}

// refine completes the signature by the pattern that matched.
func (in *Input) refine(symptom rules.Symptoms) {
	isFiltered := in.Kind == causes.ProtocolBlocked || in.Cause == causes.AgentPortBlocked && isNode(in)
	in.Connects = in.Kind == causes.AddressConflict && isTranslated(in) || isFiltered && isUDPOnly(in)
	in.Unanswered = in.Proof < causes.Answered && !in.Connects && isUnanswered(in)
	in.From, in.To, in.Both = in.orient()
	if in.Kind == causes.AgentDown && isCluster(in) {
		in.Network, in.reports.silent[in.refusingNetwork()] = in.refusingNetwork().String(), true
	}
	in.Pending = slices.ContainsFunc(unsettled, func(holds condition) bool { return holds(in) })
	if lives, _ := in.lives(); symptom&atAgent != 0 && !lives && !isRefusedIn(in) {
		in.reports.news = 0 // it will not turn out to be a dead process
	}
}

// readShape finds the part of the suspect node that its failing paths point to.
func (in *Input) readShape() {
	in.Shape = in.reports.shapeOf(&in.Cells)
	switch isInside := in.Shape == locate.ShapeRouting && in.isCutOff(); {
	case isAlone(in) && in.Cells.At(hh, locate.Out) == locate.Broken: // nobody reports the way back
		in.Shape = locate.ShapeCut
	case isAlone(in) && in.Shape == locate.ShapePodOut:
		in.Shape = locate.ShapeForward
	case isInside && in.isRefusedInside(podNet): // only the node's other agent gets this far
		in.Shape = locate.ShapePodIn
	case isInside && in.isRefusedInside(hostNet):
		in.Shape = locate.ShapeHostIn
	}
}

// isRefusedInside reports whether an agent of the suspect node is silent and its port refuses the other one.
func (in *Input) isRefusedInside(agent mesh.Network) bool {
	return in.reports.silent[agent] && in.Facts.IsRefusedInside(int(agent))
}

// isCutOff reports whether all probes fail, or at a node all that are new: then it is no matter of one protocol.
func (in *Input) isCutOff() bool {
	isNewLost, _ := in.losesNew()
	return in.Class == locate.Unreachable || in.Class == locate.TCPOnly && isNode(in) && isNewLost
}

// losesNew reports whether UDP probes fail as well where connections do, as far as their flows are new. That is not
// sure while few have failed, since agents renew their flows one peer at a time.
func (in *Input) losesNew() (yes, sure bool) {
	lossy, all := 0, 0
	for w := range locate.Way(locate.Ways) {
		for state, n := range in.Facts.States[w][probe.UDP] {
			if all += n; probe.State(state) >= probe.Degraded {
				lossy += n
			}
		}
	}
	yes = 3*lossy > all
	return yes, yes || lossy == 0
}

// isByChance reports whether connections fail only because of random loss, which hits full-size probes now and then as
// well. A filter of new flows loses all of a flow or none.
func (in *Input) isByChance() bool {
	lossy := in.Facts.States[locate.Out][probe.MTU][probe.Degraded] +
		in.Facts.States[locate.In][probe.MTU][probe.Degraded]
	return in.isMost(lossy) && !losesFlows(in)
}

// isMost reports whether a number is more than half of the sampled paths.
func (in *Input) isMost(n int) bool {
	return 2*n > in.Facts.Paths[locate.Out]+in.Facts.Paths[locate.In]
}

func (in *Input) severity() causes.Severity {
	switch {
	case in.Class == locate.ICMPOnly:
		return causes.Info
	case in.Kind == causes.AgentDown, in.Kind == causes.Unexplained && isCluster(in),
		in.Connects && in.Kind != causes.AddressConflict && !isCluster(in):
		return causes.Warning
	case in.isCutOff(), in.Kind == causes.PodIngressBlocked:
		return causes.Critical
	}
	return causes.Warning
}

func (in *Input) confidence() float64 {
	c := [...]float64{0.5, 0.5, 0.6, 0.9}[min(in.Witnesses, 3)]
	if in.Scope == locate.ScopePair {
		c = 0.8 // all other nodes show that it is only these two
	}
	if in.Partial {
		c -= 0.3
	}
	return c
}

// orient returns a pair in the direction in which packets are lost or connections fail; where only replies are lost, in
// that of the requests.
func (in *Input) orient() (from, to int, both bool) {
	forth, back := in.Cells.Broken(locate.Out), in.Cells.Broken(locate.In)
	lost := choose(in.Unanswered, locate.Unclear, in.Lost)
	switch {
	case in.Scope != locate.ScopePair:
	case lost == locate.OutOnly || lost == locate.Unclear && forth != 0 && back == 0:
		return in.A, in.B, false
	case lost == locate.InOnly || lost == locate.Unclear && back != 0 && forth == 0:
		return in.B, in.A, false
	}
	return in.A, in.B, true
}

// condition is a test of a suspect's paths.
type condition = func(*Input) bool

func not(c condition) condition { return func(in *Input) bool { return !c(in) } }

// touches reports whether paths of a kind are among those that a suspect explains.
func touches(c *locate.Cells, k mesh.PathKind) bool {
	return c.At(k, locate.Out) >= locate.Mixed || c.At(k, locate.In) >= locate.Mixed
}

func fails(k mesh.PathKind) condition { return func(in *Input) bool { return touches(&in.Cells, k) } }

func spares(k mesh.PathKind) condition {
	return func(in *Input) bool { return in.Cells.Known[k][locate.Out] > 0 && !touches(&in.Cells, k) }
}

func hasStranger(at mesh.Network) condition {
	return func(in *Input) bool { return in.Facts.Strangers[at] > 0 }
}

func isNode(in *Input) bool         { return in.Scope == locate.ScopeNode }
func isCluster(in *Input) bool      { return in.Scope == locate.ScopeCluster }
func isScattered(in *Input) bool    { return isCluster(in) && in.Partial }
func isAlone(in *Input) bool        { return in.Alone && in.Class == locate.Unreachable }
func isOneWay(in *Input) bool       { return in.Lost == locate.OutOnly || in.Lost == locate.InOnly }
func isUnencrypted(in *Input) bool  { return in.encrypts() == "" }
func isTranslated(in *Input) bool   { _, isSure := in.Facts.IsTranslated(); return isSure }
func isUnanswered(in *Input) bool   { return in.losesReplies(in.Lost) }
func areRepliesLost(in *Input) bool { return in.Facts.AreAnswersLost() }
func hasNoHostAgent(in *Input) bool { return in.reports.missing[hostNet] }
func podsFail(in *Input) bool       { return touches(&in.Cells, pp) || touches(&in.Cells, hp) }
func arePinged(in *Input) bool      { yes, _ := in.Facts.AnswersPing(locate.Out); return yes }
func hostsConnect(in *Input) bool   { yes, _ := in.Facts.Hosts.Pass(probe.TCP); return yes }
func hostsPing(in *Input) bool      { yes, _ := in.Facts.Hosts.Pass(probe.ICMP); return yes }
func losesFlows(in *Input) bool     { return in.isMost(in.Facts.Flows) }
func losesLarge(in *Input) bool     { return in.Class == locate.MTU || in.isMost(in.Facts.BigFlows) }
func isSlow(in *Input) bool         { return in.eitherWay(probe.UDP, probe.CodeSlow) }

func isAnsweredByOther(in *Input) bool { return in.eitherWay(probe.TCP, probe.CodeBadAnswer) }
func isTCPRefused(in *Input) bool      { return in.Facts.Mostly(locate.In, probe.TCP, probe.CodeRefused) }
func isRefusedOut(in *Input) bool      { return in.isRefused(locate.Out) }

func isRefusedIn(in *Input) bool {
	return in.isRefused(locate.In) || in.Cells.Touched(locate.In) == 0 &&
		(in.isRefusedInside(podNet) || in.isRefusedInside(hostNet))
}

// isRefused reports whether most probes are refused at once, so that they do arrive.
func (in *Input) isRefused(w locate.Way) bool {
	return in.Facts.Mostly(w, probe.UDP, probe.CodeRefused) || in.Facts.Mostly(w, probe.TCP, probe.CodeRefused)
}

func (in *Input) eitherWay(k probe.Kind, code probe.Code) bool {
	return in.Facts.Mostly(locate.Out, k, code) || in.Facts.Mostly(locate.In, k, code)
}

// inward is the way of the paths into the suspect. Those of the whole cluster all count as outward.
func (in *Input) inward() locate.Way { return choose(isCluster(in), locate.Out, locate.In) }

func isTCPHung(in *Input) bool {
	return in.Facts.Mostly(in.inward(), probe.TCP, probe.CodeHung, probe.CodeReset)
}

// isLocal reports whether only paths inside nodes fail.
func isLocal(s *locate.Suspect) bool {
	return s.Inside || s.Scope == locate.ScopeNode && s.Cells.Touched(locate.Out)|s.Cells.Touched(locate.In) == 0
}

func isInside(in *Input) bool { return isLocal(in.Suspect) }

// isUDPOnly reports whether connections go on where UDP has been dead for long enough.
func isUDPOnly(in *Input) bool {
	f := &in.Facts
	connects := func(w locate.Way) bool { return f.Paths[w] == 0 || f.Still(w, probe.TCP, probe.OK) }
	return in.Class == locate.Unreachable && f.Paths != [locate.Ways]int{} && connects(locate.Out) &&
		connects(locate.In)
}

// areHostsCut reports whether the host network fails, and with it the pod network.
func areHostsCut(in *Input) bool {
	return in.Class == locate.Unreachable && (in.Cells.Broken(locate.Out) | in.Cells.Broken(locate.In)).Has(hh) &&
		podsFail(in)
}

// losesReplies reports whether packets that are lost in a direction can only be replies between hosts.
func (in *Input) losesReplies(lost locate.Direction) bool {
	isWell := func(w locate.Way) bool { return in.Cells.Known[hh][w] > 0 && in.Cells.Touched(w) == 0 }
	return in.Class == locate.Unreachable && touches(&in.Cells, hh) && len(in.suspects()) > 0 &&
		(lost == locate.InOnly && isWell(locate.In) || lost == locate.OutOnly && isWell(locate.Out))
}

// seemsRejected reports whether peers get ICMP errors from a node that is alive. Its counters decide, once they arrive.
func seemsRejected(in *Input) bool {
	isHeard := in.Cells.Known[hh][locate.Out]+in.Cells.Known[hp][locate.Out] > 0 // else ARP may fail
	return isHeard && in.Facts.Any(locate.In, probe.CodeHostUnreachable) && !in.isFresh(in.Node)
}

// ofAgents reports whether something holds for the agents that the suspect's shape points to.
func (in *Input) ofAgents(holds [mesh.Networks]bool) bool {
	switch in.Shape {
	case locate.ShapeCut:
		return in.reports.areAll(holds)
	case locate.ShapeHostIn:
		return holds[hostNet]
	}
	return holds[podNet]
}

func isAgentSilent(in *Input) bool { return in.ofAgents(in.reports.silent) }

func isHung(in *Input) bool {
	lives, sure := in.lives()
	return lives && sure && in.Facts.Mostly(locate.In, probe.TCP, probe.CodeHung)
}

// lives reports whether the kernel behind the suspect's address answers, and whether that is sure. Where pings are
// filtered, accepted connections show it, but only those from the node itself: a proxy may accept others.
func (in *Input) lives() (yes, sure bool) {
	f := &in.Facts
	if yes, sure = f.AnswersPing(locate.In); yes || in.Shape == locate.ShapeCut {
		return yes, sure
	}
	isAccepted := in.ofAgents([...]bool{podNet: f.IsHungInside(0), hostNet: f.IsHungInside(1)})
	isAccepted = isAccepted && !f.Any(locate.In, probe.CodeLoss) // an agent behind a lossy link answers now and then
	return isAccepted && f.Mostly(locate.In, probe.TCP, probe.CodeHung), f.Still(locate.In, probe.TCP, probe.Failing)
}

// isTooBig reports whether senders are told that their packets are too big.
func isTooBig(in *Input) bool {
	for _, codes := range in.Facts.BigFrom { // pods first
		told, silence := codes[probe.CodeTooBig], codes[probe.CodeTimeout]+codes[probe.CodeLoss]
		if told+silence > 0 {
			return 2*told >= silence
		}
	}
	return false
}

// stalls reports whether connections open and then carry no data, and no agent is to blame: one that hangs does not
// answer its own node either, and both of a node do not hang at once while they answer UDP.
func stalls(in *Input) bool {
	c := &in.Cells
	isHit := [mesh.Networks]bool{podNet: podsFail(in), hostNet: touches(c, ph) || touches(c, hh)}
	answers := func(of mesh.Network) bool { return isHit[of] && c.Heard[of] && c.Local[of] == locate.Fine }
	areBoth := isHit == [mesh.Networks]bool{true, true} && c.Heard == [2]bool{}
	return in.eitherWay(probe.TCP, probe.CodeHung) && (in.Scope == locate.ScopePair ||
		isNode(in) && (c.Touched(locate.Out) != 0 || areBoth) || answers(podNet) || answers(hostNet))
}

// blockedNetworks reports which networks of a node, or of all nodes, take no connections, if they can open them.
func (in *Input) blockedNetworks() (pods, hosts bool) {
	if !isCluster(in) && (!isNode(in) || in.Cells.Broken(locate.Out) != 0) {
		return false, false
	}
	return podsFail(in), touches(&in.Cells, hh) || in.Cells.At(ph, in.inward()) >= locate.Mixed
}

// isIntoPods reports whether only pods take no new connections. Flows from before a policy live on in conntrack.
func isIntoPods(in *Input) bool {
	pods, hosts := in.blockedNetworks()
	return pods && !hosts
}

// isIntoHosts reports whether only hosts take no connections.
func isIntoHosts(in *Input) bool {
	pods, hosts := in.blockedNetworks()
	if isCluster(in) {
		return !pods && touches(&in.Cells, hh) && (spares(pp)(in) || spares(hp)(in))
	}
	return hosts && !pods && in.Cells.Broken(locate.In) != 0
}

// otherPorts returns the states of the probes of services that an agent of a node makes over the protocol and address
// family that fail.
func (in *Input) otherPorts(n int, from mesh.Network) (states []probe.State) {
	if n == none || !in.reportsSince(in.Stats.Nodes[n].Agent[from]) {
		return nil
	}
	row, _ := in.Stats.View.RowOf(int(in.Stats.Nodes[n].Agent[from]))
	overTCP := []string{probe.ServiceTCP, probe.ServiceDNSTCP}
	kinds := choose(in.Class == locate.TCPOnly, overTCP, []string{probe.ServiceDNSUDP})
	for _, s := range row.Services {
		to, err := netip.ParseAddrPort(s.Address)
		if err == nil && slices.Contains(kinds, s.Kind) && to.Addr().Is4() == (in.Stats.Family == mesh.IPv4) {
			states = append(states, s.State)
		}
	}
	return states
}

// reachesOtherPorts reports whether an agent whose own probes fail reaches all services over the same protocol, and
// other nodes lose none that may run on its node.
func reachesOtherPorts(in *Input) bool {
	failing := in.Cells.Touched(locate.Out)
	states := slices.Compact(in.otherPorts(in.Node, choose(failing.Has(hh), hostNet, podNet)))
	return (failing.Has(hh) || failing.Has(ph)) && slices.Equal(states, []probe.State{probe.OK}) &&
		!slices.ContainsFunc(in.Healthy, in.losesServices)
}

func (in *Input) losesServices(n int) bool {
	return slices.Contains(in.otherPorts(n, hostNet), probe.Failing)
}

func losesOtherPorts(in *Input) bool { return in.losesServices(in.Node) }

// losesNodePort reports whether another node lost the suspect's NodePort at about the time when the fault began.
func losesNodePort(in *Input) bool {
	const coincident = 15 * time.Second
	view, host := in.Stats.View, in.Addr(in.Node, hostNet)
	for i, speaks := range in.Stats.Speaks {
		if !speaks || int(in.Stats.NodeOf[i]) == in.Node {
			continue
		}
		row, _ := view.RowOf(i)
		_, at := view.Reported(i)
		if slices.ContainsFunc(row.Services, func(s probe.Service) bool {
			if s.State != probe.Failing || !probe.IsNodePort(s.Name) {
				return false
			}
			to, _ := netip.ParseAddrPort(s.Address)
			return to.Addr() == host && at.Add(-s.Age).Sub(in.began).Abs() <= coincident
		}) {
			return true
		}
	}
	return false
}

// arePodsDetached reports whether nodes do not reach even their own pods, and these are unheard or as badly off.
func arePodsDetached(in *Input) bool {
	c := &in.Cells
	ofPods := c.Known[pp][locate.Out] + c.Known[ph][locate.Out]
	areUnheard := 5*ofPods <= c.Known[hp][locate.Out]+c.Known[hh][locate.Out] && c.Heard[0] && !arePinged(in)
	return c.Local[0] == in.Class && (areUnheard || touches(c, ph) && c.Local[1] == in.Class)
}

// isOverlayWide reports whether nodes do not reach the pods of others either, or have no agents that could tell.
func isOverlayWide(in *Input) bool {
	return touches(&in.Cells, hp) ||
		!slices.ContainsFunc(in.Stats.Nodes, func(n locate.Node) bool { return n.Agent[hostNet] >= 0 })
}

// areHostsUnheard reports whether no path that begins at a host is known.
func areHostsUnheard(in *Input) bool {
	return in.Cells.Known[hh] == [locate.Ways]int32{} && in.Cells.Known[hp] == [locate.Ways]int32{}
}

// refusingNetwork is the network whose agents refuse probes all over the cluster.
func (in *Input) refusingNetwork() mesh.Network { return choose(podsFail(in), podNet, hostNet) }

// areAgentsGone tells agents that are gone from filters that refuse in their place, which admit a pod's own node.
func areAgentsGone(in *Input) bool {
	at := in.refusingNetwork()
	report, _ := in.reporting(at)
	return !report && !(in.Cells.Heard[at] && in.Cells.Local[at] == locate.Fine)
}

// reporting says whether most agents of a network have reported since the fault began, and whether most are overdue.
func (in *Input) reporting(network mesh.Network) (report, areOverdue bool) {
	agents, heard, silent := 0, 0, 0
	for n := range in.Stats.Nodes {
		at := in.Stats.Nodes[n].Agent[network]
		if at < 0 {
			continue
		}
		agents++
		if state, _ := in.Stats.View.Reported(int(at)); state != mesh.Reporting {
			silent++
		} else if in.reportsSince(at) {
			heard++
		}
	}
	return 2*heard > agents, 2*silent > agents
}

// reportsSince reports whether an agent, which may be none, still reports after the fault began.
func (in *Input) reportsSince(agent int32) bool {
	if agent < 0 {
		return false
	}
	state, last := in.Stats.View.Reported(int(agent))
	return state == mesh.Reporting && last.After(in.began.Add(time.Second))
}

// reportStatus is what the agents of a suspect node have, or have not, told of their own paths.
type reportStatus struct {
	silent, late [mesh.Networks]bool // those that do not report, and those about to be such
	missing      [mesh.Networks]bool // those that there never were
	// news is how long after the trouble began they must have told of it.
	news time.Duration
	// pinged says that the node itself answers the pings of others, though its agent there says nothing.
	pinged bool
}

// reportStatus finds out which agents of the suspect node say nothing, or nothing new: in a big mesh rows are up
// to 15 s apart while nothing changes, and the last one of a node that died is still young when the others
// have lost it. If all that lead to the node fail, what such a row said of its own paths was before that,
// and no longer counts.
func (in *Input) reportStatus() (h reportStatus) {
	p := in.Stats
	before := in.Cells
	var old [mesh.Networks]time.Duration // the intervals of those who have told nothing since
	for n := range h.silent {
		at := p.Nodes[in.Node].Agent[n]
		if at < 0 {
			h.missing[n] = true
			continue
		}
		state, last := p.View.Reported(int(at))
		h.silent[n] = state == mesh.ReportStale || state == mesh.ReportAbsent
		h.late[n] = !p.Speaks[at]
		if in.Class != locate.Unreachable || state != mesh.Reporting || last.After(in.began) {
			continue
		}
		h.late[n] = true
		row, _ := p.View.RowOf(int(at))
		old[n] = row.Interval
		for k := range mesh.PathKind(mesh.PathKinds) {
			if from, _ := k.Ends(); from == mesh.Network(n) {
				before.Bad[k][locate.Out], before.Known[k][locate.Out] = 0, 0
			}
		}
	}
	h.pinged = h.late[mesh.Host] && isPinged(p, in.Node)
	cut := h.shapeOf(&before) == locate.ShapeCut
	if cut {
		in.Cells = before
	}
	for n, interval := range old {
		if interval == 0 {
			continue
		}
		soon := interval + newsTime // nothing that the agent itself notices need be wrong
		if cut {
			soon = p.Patience(in.Node)
		}
		h.news = min(interval*5/2, soon)
		h.silent[n] = h.silent[n] || p.View.Generated.Sub(in.began) > h.news
	}
	return h
}

// isPinged reports whether a node itself answers the pings of most others, of which it asks some.
func isPinged(p *locate.PathStats, n int) bool {
	const asked = 32
	answers, known := 0, 0
	for _, m := range locate.Spread(p.All(), asked) {
		if path := p.Path(m, n, hh); m != n && path.State != probe.Unknown {
			if known++; path.Probes[probe.ICMP].State == probe.OK {
				answers++
			}
		}
	}
	return 2*answers > known
}

// shapeOf is the shape of the suspect node. Where all that pods of others suffer from explains what happens to its own,
// it is not known whether others reach these.
func (h *reportStatus) shapeOf(c *locate.Cells) locate.Shape {
	if h.isCut(c) {
		return locate.ShapeCut
	}
	shape := locate.ShapeOf(c)
	if h.missing[mesh.Pod] || c.Known[pp][locate.In]+c.Known[hp][locate.In] > 0 {
		return shape
	}
	isDetached := c.Local[0] == locate.Unreachable || c.Local[1] == locate.Unreachable
	switch {
	case shape == locate.ShapeCut && h.pinged && !h.late[mesh.Pod]:
		return locate.ShapeHostIn
	case shape == locate.ShapePodOut && isDetached:
		return locate.ShapeAttach
	case shape == locate.ShapePodOut:
		return locate.ShapeForward
	}
	return shape
}

// isCut reports whether pods that are neither reached nor heard are all that is seen of a node that is cut off: its own
// network has no agent, or fails everywhere while the node answers nothing there.
func (h *reportStatus) isCut(c *locate.Cells) bool {
	isHidden := h.late[mesh.Host] && !h.pinged && c.Known[hh][locate.In]+c.Known[ph][locate.In] == 0
	isUnheard := c.Known[pp][locate.Out]+c.Known[ph][locate.Out] == 0
	return (h.missing[mesh.Host] || isHidden) && isUnheard && c.At(pp, locate.In) == locate.Broken
}

// areAll reports whether something holds for all agents that the suspect node has.
func (h *reportStatus) areAll(of [mesh.Networks]bool) bool {
	return (of[mesh.Pod] || h.missing[mesh.Pod]) && (of[mesh.Host] || h.missing[mesh.Host])
}

// newsTime is how long a row that is due, or that tells of what changed, may take: its agent must have
// noticed, and the row must have found a way. Changes are at least a fifth of the interval apart.
const newsTime = 6 * time.Second
