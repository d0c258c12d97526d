package causes

import (
	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
)

// Short names of the kinds of path.
const (
	pp = mesh.PodToPod
	hp = mesh.HostToPod
	ph = mesh.PodToHost
	hh = mesh.HostToHost
)

// Signature is what a suspect means by the paths that fail alone, before any evidence.
type Signature struct {
	// Kind, and Cause and Proof where the pattern itself has no other explanation.
	Kind  Kind
	Cause Cause
	Proof Proof
	// Severity and Network are those of the finding; Network is "host" when the physical one is hurt.
	Severity Severity
	Network  string
	Shape    locate.Shape
	Lost     locate.Direction
	// From and To are those of a pair, in the direction in which packets are lost; Both when in both.
	From, To int
	Both     bool
	// Confidence grows with the witnesses.
	Confidence float64
	// Admitted is what alone passes between nodes while nothing does between their pods; "" for nothing.
	Admitted string
	// Unanswered says that packets are lost in a direction in which others pass: only answers are.
	Unanswered bool
	// Unsure says that what tells this kind or cause from another has not been told yet.
	Unsure bool
	// Connects says that connections pass where small packets do not: no route, link or tunnel is broken.
	Connects bool
	// Alone says that nobody but the node itself reports.
	Alone bool
	// Alternatives are other explanations that fit as well.
	Alternatives []string
	own          hearing
}

// signing is a signature in the making.
type signing struct {
	*locate.Suspect
	Signature
}

// sign reads the signature of a suspect. alone says that its agents alone report.
func sign(p *locate.Picture, s *locate.Suspect, alone bool) (Signature, *locate.Suspect) {
	own := *s
	r := signing{
		Suspect: &own,
		Signature: Signature{
			From:     s.A,
			To:       s.B,
			Both:     true,
			Severity: Critical,
			Lost:     s.Facts.Direction(),
			Network:  "pod",
		},
	}
	if r.touches(hh) || s.Class == locate.Quiet && r.touches(ph) {
		r.Network = "host"
	}
	if s.Scope == locate.ScopeNode {
		r.own = r.hear(p)
		r.Shape = r.own.shapeOf(&r.Cells)
	}
	r.Confidence = confidence(s)
	if r.Class == locate.Conn && r.isByChance() {
		r.Class = locate.Weak
	}
	switch r.Class {
	case locate.Dead:
		r.signDead(p)
	case locate.Big:
		r.signBig()
	case locate.Conn:
		r.signConn()
	case locate.Weak:
		r.signWeak()
	case locate.Quiet:
		r.Kind, r.Severity = ProtocolBlocked, Info
	}
	if r.Unanswered = r.isUnanswered(); r.Unanswered {
		r.is(r.Kind)
	}
	r.Unsure = r.Unsure || r.mayBeUnanswered(p.View.Generated)
	if s.Scope == locate.ScopePair {
		r.orient()
	}
	if alone && s.Scope == locate.ScopeNode && s.Class == locate.Dead {
		r.isolatedReporter()
	}
	return r.Signature, r.Suspect
}

// is sets the kind without a cause, remains with the one that is left when nothing else explains the
// pattern, and shows with one that the answers themselves show.
func (r *signing) is(k Kind)               { r.Kind, r.Cause, r.Proof = k, CauseUnknown, Unproven }
func (r *signing) remains(k Kind, c Cause) { r.Kind, r.Cause, r.Proof = k, c, Eliminated }
func (r *signing) shows(k Kind, c Cause)   { r.Kind, r.Cause, r.Proof = k, c, Shown }

// confidence grows with witnesses: with fewer than three it is low.
func confidence(s *locate.Suspect) float64 {
	c := 0.9
	switch {
	case s.Witnesses < 2:
		c = 0.5
	case s.Witnesses < 3:
		c = 0.6
	}
	if s.Scope == locate.ScopePair {
		c = 0.8 // all others bear witness that it is only these two
	}
	if s.Partial {
		c -= 0.3
	}
	return max(c, 0.1)
}

// touches reports whether paths of a kind are among those the suspect explains.
func (r *signing) touches(k mesh.PathKind) bool { return touches(&r.Cells, k) }

func touches(c *locate.Cells, k mesh.PathKind) bool {
	return c.At(k, locate.Out) >= locate.Mixed || c.At(k, locate.In) >= locate.Mixed
}

func (r *signing) signDead(p *locate.Picture) {
	if r.answersWrongly() {
		return
	}
	switch r.Scope {
	case locate.ScopeNode:
		r.signNode()
	case locate.ScopePair:
		r.signPair()
	case locate.ScopeGroups:
		r.is(Partition)
		if r.isOneWay() {
			r.is(OneWay)
		}
	case locate.ScopeCluster:
		r.signCluster(p)
	}
	if r.Scope != locate.ScopeCluster && r.Kind != AgentDown && r.onlyUDP() {
		r.remains(ProtocolBlocked, UDPFiltered)
		r.Severity, r.Connects = Warning, true
		if r.Shape == locate.ShapeHostIn || r.Shape == locate.ShapePodIn {
			r.remains(PortBlocked, AgentPortBlocked)
		}
		return
	}
	r.signPassing()
}

// signPassing reads what still passes between nodes where nothing seems to, and their pods exchange nothing: a filter
// admits that alone, and not the packets in which those of pods travel.
func (r *signing) signPassing() {
	isAll := r.Kind == NodeUnreachable || r.Kind == PairBroken || r.Kind == Partition
	areHostsApart := (r.Cells.Broken(locate.Out) | r.Cells.Broken(locate.In)).Has(hh)
	if !isAll || !areHostsApart || !r.touches(pp) && !r.touches(hp) {
		return
	}
	connects, isConnectSure := r.Facts.Hosts.Pass(probe.TCP)
	pings, isPingSure := r.Facts.Hosts.Pass(probe.ICMP)
	switch {
	case connects && pings:
		r.Admitted = "TCP connections and pings"
	case connects:
		r.Admitted = "TCP connections"
	case pings:
		r.Admitted = "pings"
	default:
		return
	}
	if r.is(r.Kind); connects {
		r.remains(r.Kind, UDPFiltered)
	}
	r.Unsure = !isConnectSure || !isPingSure
}

// answersWrongly reports whether somebody else answers at an address, that of a pod or of a node itself.
func (r *signing) answersWrongly() bool {
	_, isTranslated := r.Facts.IsTranslated()
	switch at := r.Facts.Strangers; {
	case isTranslated:
		r.shows(AddressConflict, AddressTranslated)
		r.Connects = true
	case at[mesh.Pod] > 0:
		r.shows(AddressConflict, DuplicatePodIP)
	case at[mesh.Host] > 0:
		r.shows(AddressConflict, DuplicateNodeIP)
	default:
		return false
	}
	return true
}

// isOneWay reports whether packets are lost in one direction only.
func (s *Signature) isOneWay() bool { return s.Lost == locate.OutOnly || s.Lost == locate.InOnly }

func (r *signing) signPair() {
	switch {
	case r.Network != "host":
		r.is(PairBroken)
	case r.isOneWay():
		r.is(OneWay)
	case r.touches(pp) || r.touches(hp):
		r.remains(PairBroken, UnderlayFiltered)
	default:
		r.signHosts(PairBroken)
	}
}

// onlyUDP reports whether connections go on where small udp probes have been dead for long enough.
func (r *signing) onlyUDP() bool {
	f := &r.Facts
	for w := range locate.Way(locate.Ways) {
		if f.Paths[w] > 0 && !f.Still(w, probe.TCP, probe.OK) {
			return false
		}
	}
	return f.Paths[locate.Out]+f.Paths[locate.In] > 0
}

// shapeKinds are the kinds that the shapes of a node mean.
var shapeKinds = map[locate.Shape]Kind{
	locate.ShapeCut: NodeUnreachable, locate.ShapeOverlay: OverlayBroken, locate.ShapeForward: ForwardingBroken,
	locate.ShapeAttach: PodAttachmentBroken, locate.ShapeRouting: NodeRoutingBroken, locate.NoShape: Unexplained,
}

func (r *signing) signNode() {
	pod, host := mesh.Pod, mesh.Host
	switch r.Shape {
	case locate.ShapeCut:
		silent := r.own.areAll(r.own.silent)
		if r.agentDown(silent, r.own.areAll(r.own.late)) {
			return
		}
		if r.is(NodeUnreachable); silent {
			r.is(NodeDown)
		}
		return
	case locate.ShapeForward, locate.ShapeAttach, locate.ShapePodIn:
		if r.agentDown(r.own.silent[pod], r.own.late[pod]) {
			return
		}
	case locate.ShapeHostIn:
		if r.agentDown(r.own.silent[host], r.own.late[host]) {
			return
		}
	}
	if r.Shape == locate.ShapeRouting && r.refusesOwn() {
		return
	}
	switch r.Shape {
	case locate.ShapePodIn:
		r.remains(PodIngressBlocked, PolicyOrFilter)
	case locate.ShapePodOut:
		if r.remains(PodEgressBlocked, PolicyOrFilter); !r.touches(pp) {
			r.signUnheard()
		}
	case locate.ShapeHostIn, locate.ShapeWall, locate.ShapeHostOut:
		r.remains(PortBlocked, HostFirewallDrop)
		isHeard := r.Cells.Known[hh][locate.Out]+r.Cells.Known[hp][locate.Out] > 0 // else ARP may fail
		if r.Shape != locate.ShapeHostOut && isHeard && r.Facts.Any(locate.In, probe.CodeHostUnreachable) {
			r.Cause = HostFirewallReject
		}
	default:
		r.is(shapeKinds[r.Shape])
		r.Unsure = r.Unsure || r.IsWithinNode() && r.Cells.IsNewLost() // more than that may be broken
	}
}

// signUnheard tells pods that do not get through to nodes from those that get no answer from there.
func (r *signing) signUnheard() {
	if r.Facts.AreAnswersLost() {
		r.is(PodEgressBlocked)
	}
	r.Unsure = r.Unsure || !r.Facts.IsDirected()
}

// refusesOwn reports whether an agent of the node is gone, where only the node's other agent tells: others do not get
// there for another reason.
func (r *signing) refusesOwn() bool {
	for i, at := range [...]struct {
		network mesh.Network
		shape   locate.Shape
	}{{mesh.Pod, locate.ShapePodIn}, {mesh.Host, locate.ShapeHostIn}} {
		if r.own.silent[at.network] && r.Facts.IsRefusedInside(i) {
			r.shows(AgentDown, ProcessDown)
			r.Proof, r.Severity, r.Shape = Answered, Warning, at.shape
			return true
		}
	}
	return false
}

// agentDown reports whether it is but an agent that is gone or hangs: its node's kernel refuses, or answers
// ping, and the agent says nothing. silent and late are what is heard of it.
func (r *signing) agentDown(silent, late bool) bool {
	f := &r.Facts
	refused := f.Mostly(locate.In, probe.UDP, probe.CodeRefused) || f.Mostly(locate.In, probe.TCP, probe.CodeRefused)
	lives, sure := r.lives()
	hung := lives && sure && f.Mostly(locate.In, probe.TCP, probe.CodeHung)
	r.Unsure = late && (!silent || !refused && lives && !sure)
	if !refused && !lives { // it will not turn out to be a dead process
		r.own.news = 0
	}
	if !silent || !refused && !hung {
		return false
	}
	r.shows(AgentDown, ProcessDown)
	r.Proof = Answered
	if !refused {
		r.Cause = ProcessHung
	}
	r.Severity = Warning
	return true
}

// lives reports whether the kernel behind the suspect's address answers, and whether that is known for sure. Where
// pings are filtered, connections that are accepted show it, but only those from the node itself: others may be
// accepted by a proxy or a firewall in its place.
func (r *signing) lives() (yes, sure bool) {
	f := &r.Facts
	if yes, sure = f.AnswersPing(locate.In); yes || r.Shape == locate.ShapeCut {
		return yes, sure
	}
	inside := 0
	if r.Shape == locate.ShapeHostIn {
		inside = 1
	}
	isAccepted := f.IsHungInside(inside) && f.Mostly(locate.In, probe.TCP, probe.CodeHung)
	return isAccepted, f.Still(locate.In, probe.TCP, probe.Failing)
}

func (r *signing) signBig() {
	r.Severity = Warning
	if r.is(MTUBlackhole); r.isTooBig() {
		r.is(MTUMismatch)
	} else if r.Network == "host" {
		r.remains(MTUBlackhole, UnderlayMTULow)
	}
}

// isTooBig reports whether senders are told that their packets are too big.
func (r *signing) isTooBig() bool {
	f := &r.Facts
	count := func(n mesh.Network) (told, silence int) {
		return f.BigFrom[n][probe.CodeTooBig], f.BigFrom[n][probe.CodeTimeout] + f.BigFrom[n][probe.CodeLoss]
	}
	told, silence := count(mesh.Pod)
	if told+silence == 0 {
		told, silence = count(mesh.Host)
	}
	return told > 0 && 2*told >= silence
}

func (r *signing) signWeak() {
	f := &r.Facts
	r.Severity = Warning
	switch {
	case r.answersWrongly():
	case f.Mostly(locate.Out, probe.UDP, probe.CodeSlow) || f.Mostly(locate.In, probe.UDP, probe.CodeSlow):
		r.is(HighLatency)
	case 2*f.Flows > f.Paths[locate.Out]+f.Paths[locate.In]:
		r.is(FlowBlackhole)
	case 2*f.BigFlows > f.Paths[locate.Out]+f.Paths[locate.In]:
		if r.is(MTUBlackhole); r.isTooBig() {
			r.is(MTUMismatch)
		}
	case r.Partial && r.Scope == locate.ScopeCluster:
		r.is(Unexplained)
	default:
		r.is(PartialLoss)
	}
}

// isolatedReporter reads a node that alone reports by what it does not reach: nobody tells of the way back.
// That the others are not heard says that it is broken as well.
func (r *signing) isolatedReporter() {
	r.Alone, r.Cause, r.Proof = true, CauseUnknown, Unproven
	switch {
	case r.Cells.At(hh, locate.Out) == locate.Broken:
		r.is(NodeUnreachable)
		r.Shape, r.Severity, r.Network = locate.ShapeCut, Critical, "host"
	case r.Kind == PodEgressBlocked:
		r.is(ForwardingBroken)
		r.Shape = locate.ShapeForward
	}
}
