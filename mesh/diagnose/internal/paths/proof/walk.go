package proof

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

// maxBeside is how many healthy walks each walk is compared with.
const maxBeside = 3

// direction is a pair of nodes: packets go from the first to the second.
type direction struct{ from, to int }

// followed is one failing walk, with the first hop that only it has broken.
type followed struct {
	direction
	hops   []walk.Hop
	broken *walk.Hop
	beside []direction // healthy ones that it was compared with
}

// follow walks representative bad paths of the suspect, and healthy ones beside them.
func (in *Input) follow(left *int) (list []followed) {
	if in.Class != locate.Unreachable {
		return nil
	}
	for _, d := range in.toFollow() {
		if *left--; *left < 0 {
			return list
		}
		f := followed{direction: d, hops: in.path(d).Follow(), beside: in.healthyBeside(d)}
		healthy := make([][]walk.Hop, 0, len(f.beside))
		for _, other := range f.beside {
			healthy = append(healthy, in.path(other).Follow())
		}
		f.broken = walk.First(f.hops, healthy, in.followBefore(d))
		if f.broken == nil {
			f.broken = in.diverted(&f)
		}
		if h := in.contradiction(&f); h != nil && (f.broken == nil || isEffect(f.broken)) {
			f.broken = h
		}
		list = append(list, f)
	}
	return list
}

// isEffect reports whether a wrong route can break a hop in this way.
func isEffect(h *walk.Hop) bool {
	return h.Name == walk.Fabric || h.Problem() == walk.NoNeighbor || h.Problem() == walk.ReversePath
}

// contradiction returns the first hop whose route does not lead to the declared owner of the address, or nil.
func (in *Input) contradiction(f *followed) *walk.Hop {
	for _, h := range f.hops {
		if h.Name != walk.Routing && h.Name != walk.Delivery {
			continue
		}
		if l := in.hopLookup(&h, f.direction); l != nil && l.contradicted(h) != nil {
			return l.contradicted(h)
		}
	}
	return nil
}

// followBefore walks the same way by what was read while nothing was wrong, nil where that is not remembered. Unusual
// rules may have sent each packet by another route than those that were asked for.
func (in *Input) followBefore(d direction) []walk.Hop {
	then := in.recalled(d.from, d.to)
	if then == nil || slices.ContainsFunc(then.Host(d.from).Rules, func(r evidence.Rule) bool { return !r.Usual() }) {
		return nil
	}
	return then.path(d).Follow()
}

// toFollow are pairs of nodes between which the suspect loses packets, in the direction in which it
// does, that of the suspect's own packets first where both are lost.
func (in *Input) toFollow() (list []direction) {
	add := func(n, m int) {
		if in.Lost != locate.InOnly {
			list = append(list, direction{n, m})
		}
		if in.Lost != locate.OutOnly {
			list = append(list, direction{m, n})
		}
	}
	few := locate.Spread(in.Healthy, nodestate.MaxWitnesses)
	switch {
	case in.Scope == locate.ScopePair:
		add(in.A, in.B)
	case in.Scope == locate.ScopeNode:
		for _, m := range locate.Spread(in.farEnds(), nodestate.MaxWitnesses) {
			add(in.Node, m)
		}
	case in.Scope == locate.ScopeGroups && len(in.Groups) == 2:
		near, far := locate.Spread(in.Groups[0], nodestate.MaxWitnesses),
			locate.Spread(in.Groups[1], nodestate.MaxWitnesses)
		for i := range min(len(near), len(far)) {
			add(near[i], far[i])
		}
	case in.Scope == locate.ScopeCluster && !in.Inside && len(in.Healthy) > 1:
		for i, n := range few {
			if m := in.Healthy[(i+1)%len(in.Healthy)]; m != n {
				list = append(list, direction{n, m})
			}
		}
	}
	return list
}

// farEnds returns the nodes with which the suspect node fails. If it reports alone, Kubernetes has declared them.
func (in *Input) farEnds() []int {
	switch {
	case len(in.Peers) > 0: // the others work
		return in.Peers
	case in.Alone:
		return slices.DeleteFunc(slices.Clone(in.Stats.PeersOf(in.Node)), func(m int) bool { return m == in.Node })
	}
	return in.Healthy
}

// path is the worst kind of path from one node to another as something to follow.
func (in *Input) path(d direction) *walk.Path { return in.pathOf(d, in.KindToFollow()) }

func (in *Input) pathOf(d direction, kind mesh.PathKind) *walk.Path {
	source, destination := kind.Ends()
	p := &walk.Path{From: in.end(d.from), To: in.end(d.to), FromPod: source == mesh.Pod, ToPod: destination == mesh.Pod,
		Fabric: walk.NotTold, Held: in.held, IsDirect: in.isDirect}
	if kind != hh {
		p.Fabric = in.fabric(d)
	}
	return p
}

// end is what a node told. What a suspect's pod, or one that is silent by now, told before the trouble began says
// nothing of it, but which link addresses it has and was given for others: a pod that lost its route tells nothing any
// more.
func (in *Input) end(n int) *walk.End {
	pod, at := in.Snapshot(n, mesh.Pod)
	if pod != nil && !at.After(in.began) &&
		(slices.Contains(in.Suspects(), n) ||
			!in.Stats.Allows(int(in.Stats.Nodes[n].Agent[mesh.Pod]), standing.Source)) {
		pod = &evidence.Snapshot{Links: pod.Links, Neighbors: pod.Neighbors, Missing: pod.Missing}
	}
	return &walk.End{
		Node: in.Name(n), Host: in.Host(n), Pod: pod, HostAddr: in.Addr(n, mesh.Host), PodAddr: in.Addr(n, mesh.Pod),
	}
}

// fabric is what the host paths between two nodes say of the network between them.
func (in *Input) fabric(d direction) walk.State {
	switch class, known := in.classOf(d, hh); {
	case !known:
		return walk.NotTold
	case class == locate.Unreachable:
		return walk.Broken
	case class == locate.Lossy: // it loses something, and may lose all of this
		return walk.NotTold
	}
	return walk.OK
}

// classOf is the class of the path of one kind between two nodes; false when its state is unknown.
func (in *Input) classOf(d direction, kind mesh.PathKind) (locate.Class, bool) {
	symptoms, isKnown := in.Stats.Symptoms(d.from, d.to, kind)
	return symptoms.For(in.Class), isKnown
}

// held counts the nodes looked at that have an address on one of their interfaces.
func (in *Input) held(addr netip.Addr) int {
	return locate.Count(append(in.Suspects(), in.Healthy...), func(m int) bool { return in.Holder(m, addr) != nil })
}

// isDirect reports whether most healthy nodes that know an address know it by a link address of its owner.
func (in *Input) isDirect(addr netip.Addr, owner *evidence.Snapshot) bool {
	direct, asked := 0, 0
	for _, m := range in.Healthy {
		nb := in.Host(m).Neighbor(addr, "")
		if !nb.HasAnswered() {
			continue
		}
		if asked++; owner.HasMAC(nb.MAC) {
			direct++
		}
	}
	return 2*direct > asked
}

// healthyBeside are walks of the same kind that work: between the suspect and others, or between its peer
// and others. Those that lead to another subnet as well, or do not either, come first: nodes may reach these otherwise.
func (in *Input) healthyBeside(d direction) (list []direction) {
	if in.Scope == locate.ScopeCluster {
		return nil
	}
	var unlike []direction
	try := func(other direction) {
		switch class, known := in.classOf(other, in.KindToFollow()); {
		case other.from == other.to, !known, class != locate.Fine:
		case in.isFar(other) == in.isFar(d):
			list = append(list, other)
		default:
			unlike = append(unlike, other)
		}
	}
	for _, n := range locate.Spread(in.Healthy, nodestate.MaxWitnesses+2) {
		if n == d.from || n == d.to {
			continue
		}
		if d.from != in.Node {
			try(direction{d.from, n})
		}
		if d.to != in.Node {
			try(direction{n, d.to})
		}
		switch in.Node { // of three nodes the two others have but these ways
		case d.from:
			try(direction{d.to, n})
		case d.to:
			try(direction{n, d.from})
		}
	}
	list = append(list, unlike...)
	return list[:min(len(list), maxBeside)]
}

// isFar reports whether the second node is in no network of the interface that has the first one's address.
func (in *Input) isFar(d direction) bool {
	l := in.Holder(d.from, in.Addr(d.from, mesh.Host))
	return l != nil && !l.Covering(in.Addr(d.to, mesh.Host)).IsValid()
}

// isThrough reports whether every hop of all walks was told, is ok and leads as on healthy ones. Only then may what
// remains be blamed. By another table nodes may send on purpose, as before the trouble: each has rules for its pods.
func (in *Input) isThrough() bool {
	return len(in.walks) > 0 && !slices.ContainsFunc(in.walks, func(f followed) bool {
		isOdd := f.broken != nil && (f.broken.Problem() != walk.WrongTable || !in.isOnPurpose(f.broken, f.direction))
		return isOdd || !walk.Through(f.hops)
	})
}

// anyHop reports whether a hop of any walk fits.
func (in *Input) anyHop(fits func(walk.Hop) bool) bool {
	return slices.ContainsFunc(in.walks, func(f followed) bool { return slices.ContainsFunc(f.hops, fits) })
}

// brokenAt describes where the walks of a suspect break. Empty fields match anything.
type brokenAt struct {
	// at are the names of hops.
	at   []string
	side side
	// isTunnelled demands that healthy nodes reach the pods of others by a tunnel.
	isTunnelled bool
}

// by makes the Eval of a rule that the walk proves by itself: it breaks there with one of the problems.
func (b brokenAt) by(problem walk.Problem, others ...walk.Problem) func(*Input) *Result {
	return func(in *Input) *Result {
		h := in.broken
		switch {
		case h == nil, h.Problem() != problem && !slices.Contains(others, h.Problem()):
		case len(b.at) > 0 && !slices.Contains(b.at, h.Name), b.side != anySide && b.side != h.side:
		case b.isTunnelled && in.tunnel == "":
		default:
			return in.hopResult(h)
		}
		return nil
	}
}

// side says whose node has a broken hop.
type side uint8

// The sides.
const (
	anySide   side = iota
	ownSide        // the suspect's, or of a pair the sender's
	peersSide      // the others'
)

// brokenHop is a hop that most failing walks in one direction have broken, and no healthy one.
type brokenHop struct {
	*walk.Hop
	direction
	side side
	// at is the node that has it, none for the network between nodes.
	at int
	// shared is how many walks have it.
	shared int
}

// lacksRoute reports whether the hop, which may be nil, is a missing route at the sender.
func (h *brokenHop) lacksRoute() bool {
	return h != nil && h.Name == walk.Routing && h.Problem() == walk.NoRoute
}

// sharedHop is the first broken hop of the walks in one direction, if at least two thirds of them have it,
// and what was read there is of the time of the trouble. That a node refuses packets for want of a way back is an
// effect of what is wrong with the other direction, where anything is.
func (in *Input) sharedHop() (symptom *brokenHop) {
	for _, outward := range []bool{true, false} {
		h := in.sharedIn(outward)
		if h != nil && h.Problem() != walk.ReversePath {
			return h
		}
		symptom = cmp.Or(symptom, h)
	}
	return symptom
}

// sharedIn is sharedHop of the packets that leave the suspect, or the first part of a split, or of the others.
func (in *Input) sharedIn(outward bool) *brokenHop {
	var found []*brokenHop
	all := 0
	for i := range in.walks {
		f := &in.walks[i]
		if in.Scope != locate.ScopeCluster && in.isOutward(f.direction) != outward {
			continue
		}
		if all++; f.broken == nil {
			continue
		}
		h := &brokenHop{Hop: f.broken, direction: f.direction, at: in.NumberOf(f.broken.Node), shared: 1}
		if h.side = peersSide; h.at == in.Node && in.IsNode() || h.at == h.from && !in.IsNode() {
			h.side = ownSide
		}
		at := slices.IndexFunc(found, func(o *brokenHop) bool { return o.Name == h.Name && o.side == h.side })
		if at >= 0 {
			found[at].shared++
		} else {
			found = append(found, h)
		}
	}
	for _, h := range found {
		if 3*h.shared >= 2*all && (h.at == none || in.isFresh(h.at)) {
			return h
		}
	}
	return nil
}

// isOutward reports whether packets leave the suspect node, or go from the first node of a pair or part of a split.
func (in *Input) isOutward(d direction) bool {
	return d.from == in.Node || d.from == in.A || len(in.Groups) > 0 && slices.Contains(in.Groups[0], d.from)
}

func (in *Input) hopResult(h *brokenHop) *Result {
	expected := cmp.Or(h.ExpectedWithExample(), "as on healthy nodes")
	fact := causes.Fact{Node: h.Node, Fact: h.Fact, Value: h.Value, Expected: expected, IsInPod: h.IsInPod()}
	v := in.shown(in.Node, fact)
	v.At = h.Layer()
	if in.Scope == locate.ScopePair {
		v.Culprit, v.From, v.To, v.Both = h.at, h.from, h.to, false
	}
	switch {
	case in.Symptom()&atHost != 0:
		v.Kind = causes.NodeUnreachable // the paths alone look like a blocked port, but a broken hop stops all ports
	case h.Name == walk.Routing && (in.Kind == causes.ForwardingBroken || in.Kind == causes.OverlayBroken) &&
		in.tunnel == "":
		v.Kind = causes.RoutingBroken
	case h.Name == walk.Encapsulation && (in.Kind == causes.PodIngressBlocked || in.Kind == causes.PodEgressBlocked):
		v.Kind = causes.OverlayBroken // only answers, or only requests, take the tunnel's wrong way
	}
	v.Args = Args{Device: cmp.Or(h.Device, in.tunnel), Route: h.Value, What: h.Fact, Got: h.Value, Want: h.Expected}
	network := mesh.Pod
	if in.Network == "host" {
		network = mesh.Host
	}
	if to := in.Addr(h.to, network); to.IsValid() {
		v.Args.Address = to.String()
	}
	return v
}
