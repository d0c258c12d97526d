package locate

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Behind a stateful filter that admits nothing new, the established flows end one by one, over up to five minutes. Some
// paths are then dead while the others fail only in TCP, and the dead ones look like faults of their own. This file
// finds the places at which no connection succeeds, and gives all paths of a filtered one the same class.

const (
	noConnections Symptoms = 1<<Unreachable | 1<<TCPOnly
	// leastAlive is from how many on the paths that fail only in TCP are no chance.
	leastAlive = 3
)

// flowCounts counts paths without connections.
type flowCounts struct {
	// dead paths answer no probe. Those that are alive fail in TCP, and the losing ones of these lose UDP probes too.
	dead, alive, losing int
}

// add leaves out a path that loses packets for another reason. It reports whether the path is a losing one.
func (f *flowCounts) add(v *vote) (isLosing bool) {
	switch {
	case v.symptoms.Has(Unreachable):
		f.dead++
	case v.symptoms.Has(TCPOnly) && !v.symptoms.Has(Lossy):
		f.alive++
		isLosing = mesh.Cell{States: v.states}.ProbeState(probe.UDP) == probe.Degraded
	}
	if isLosing {
		f.losing++
	}
	return isLosing
}

// mayBeFiltered spares a wide outage the search for filters: a few of its many paths always lose connections first.
func (f *flowCounts) mayBeFiltered() bool {
	const mostDeadPerAlive = 50
	return f.dead+f.losing > 0 && f.dead <= mostDeadPerAlive*f.alive
}

// closure is a place at which no connection succeeds.
type closure struct {
	scope Scope
	// kinds are those of its paths. A place other than a node has the same in both ways.
	kinds [Ways]Kinds
	flowCounts
	// examined counts some losing paths, and as bad those whose new flows are dead.
	examined share
	// class is that of all its paths behind a filter, and otherwise Fine.
	class Class
}

// isShown reports whether dead flows show a filter. Until then, the losses may be the remains of a short outage.
func (c *closure) isShown() bool { return 2*c.examined.bad > c.examined.known && 3*c.losing > c.alive }

// classify wants lost UDP probes as well. Where only TCP is blocked, a dead path is a second and worse fault.
func (c *closure) classify() Class {
	isShown := c.isShown()
	isLikely := c.alive >= leastAlive && 3*c.losing > c.alive
	// At these places, flows that live on tell a policy or a firewall from a broken link or tunnel.
	isTelling := c.scope == ScopeNode || c.scope == ScopeCluster && c.kinds[Out]&^OverlayKinds == 0
	switch {
	case isShown && !isTelling, c.dead >= c.alive && (isShown || isLikely && c.scope == ScopeCluster):
		return Unreachable
	case isShown, isLikely && c.alive > c.dead:
		return TCPOnly
	}
	return Fine
}

// closures finds the closure of a path.
type closures struct {
	ofNode []*closure
	ofPair map[[2]int32]*closure
	// split has the parts of ofSplit.
	split              excuse
	ofSplit, ofCluster *closure
	// isExempt is set for the nodes that have an outage of their own. Their paths keep their symptoms.
	isExempt []bool
}

func (l *closures) add(s Suspect) *closure {
	out, in := s.Cells.Touched(Out), s.Cells.Touched(In)
	c := &closure{scope: s.Scope, kinds: [Ways]Kinds{out | in, out | in}, class: Fine}
	switch s.Scope {
	case ScopeNode:
		c.kinds = [Ways]Kinds{out, in}
		if earlier := l.ofNode[s.Node]; earlier != nil {
			c.kinds = [Ways]Kinds{out | earlier.kinds[Out], in | earlier.kinds[In]}
		}
		l.ofNode[s.Node] = c
	case ScopePair:
		l.ofPair[[2]int32{int32(s.A), int32(s.B)}] = c
	case ScopeGroups:
		l.ofSplit = c
	default:
		l.ofCluster = c
	}
	return c
}

// of returns the closure of a path from node a to node b, or nil.
func (l *closures) of(a, b int32, k mesh.PathKind) *closure {
	has := func(c *closure, w Way) bool { return c != nil && c.kinds[w].Has(k) }
	switch {
	case l.isExempt[a], l.isExempt[b]:
		return nil
	case has(l.ofCluster, Out):
		return l.ofCluster
	case has(l.ofSplit, Out) && l.split.areApart(a, b):
		return l.ofSplit
	case has(l.ofNode[a], Out):
		return l.ofNode[a]
	case has(l.ofNode[b], In):
		return l.ofNode[b]
	}
	if c := l.ofPair[[2]int32{min(a, b), max(a, b)}]; has(c, Out) {
		return c
	}
	return nil
}

// findStatefulFilters sets PathStats.closures.
func (p *PathStats) findStatefulFilters() {
	l, all := p.findClosures()
	p.eachBad(TCPOnly, func(v vote) {
		c := l.of(v.a, v.b, v.kind)
		if c == nil {
			return
		}
		// Sources renew their flows at their own times, so the sample of a wide place must come from many.
		if isLosing := c.add(&v); isLosing && (c.losing <= maxSample || c.losing%len(p.all) == 0) {
			r := results(p.Path(int(v.a), int(v.b), v.kind).Probes)
			c.examined.add(r.haveDeadNewFlows())
		}
	})
	for _, c := range all {
		c.class = c.classify()
		if c.class == Unreachable {
			p.ofBadPaths |= 1 << Unreachable
		}
	}
	for n, c := range l.ofNode {
		l.isExempt[n] = c != nil && c.alive == 0 || c == nil && p.isSilent(n)
	}
	p.closures = l
	clear(p.polls[:])
}

// findClosures locates the dead paths together with those that fail only in TCP.
func (p *PathStats) findClosures() (l *closures, all []*closure) {
	x := newExcuse(len(p.Nodes))
	p.excused, p.countsDeadAsTCPOnly = x, true
	clear(p.polls[:]) // votes have their symptoms from behindFilter
	places := slices.DeleteFunc(p.locate(TCPOnly, x), func(s Suspect) bool {
		return s.Scope == ScopeCluster && s.Partial
	})
	p.countsDeadAsTCPOnly = false

	l = &closures{
		ofNode: make([]*closure, len(p.Nodes)), ofPair: map[[2]int32]*closure{}, split: excuse{group: x.group},
		isExempt: make([]bool, len(p.Nodes)),
	}
	for _, s := range places {
		all = append(all, l.add(s))
	}
	return l, all
}

// haveDeadNewFlows reports whether some source ports have lost everything since about the time when connections began
// to fail. Agents renew some ports then. A dead link of a bond or of an ECMP group lets some connections pass.
func (r *results) haveDeadNewFlows() bool {
	const renewal = time.Minute
	udp, tcp := &r[probe.UDP], &r[probe.TCP]
	later := tcp.Age - udp.Age
	return udp.BadFlows != 0 && r.failsSteadily(probe.TCP) && later > -steadyAge && later < renewal
}

// behindFilter returns the symptoms with which a path from node a to node b counts.
func (p *PathStats) behindFilter(s Symptoms, a, b int32, k mesh.PathKind) Symptoms {
	if p.countsDeadAsTCPOnly && s.Has(Unreachable) && a != b {
		return 1 << TCPOnly
	}
	c := p.filterOf(a, b, k)
	switch {
	case c == nil:
		return s
	case s.Has(c.class):
		return s &^ (1 << Lossy)
	}
	// A large mesh takes minutes to try a connection on each path. The newest votes speak for the others.
	isUntried := p.View.IsSampled() && (s.Has(Lossy) || c.scope == ScopeCluster && c.class == Unreachable)
	if s&noConnections != 0 || isUntried {
		return 1 << c.class
	}
	return s
}

// filterOf returns the closure of a path behind a filter, and nil for any other.
func (p *PathStats) filterOf(a, b int32, k mesh.PathKind) *closure {
	if p.closures == nil || a == b {
		return nil
	}
	if c := p.closures.of(a, b, k); c != nil && c.class != Fine {
		return c
	}
	return nil
}

// closedKinds returns the kinds of path on which no node connects, while hosts do. Their dead paths count for that fault
// too, even before lost UDP probes show a stateful filter.
func (p *PathStats) closedKinds() Kinds {
	if p.closures == nil {
		return 0
	}
	if c := p.closures.ofCluster; c != nil && c.class != Unreachable && c.alive >= leastAlive && !c.kinds[Out].Has(hh) {
		return c.kinds[Out]
	}
	return 0
}

func (p *PathStats) isBehindFilter(node int) bool {
	return p.closures != nil && p.closures.ofNode[node] != nil && p.closures.ofNode[node].class != Fine
}

// isFiltered reports whether a filter is shown to account for all that a path loses.
func (p *PathStats) isFiltered(a, b int, k mesh.PathKind) bool {
	if c := p.filterOf(int32(a), int32(b), k); c == nil || !c.isShown() {
		return false
	}
	symptoms, _ := p.Symptoms(a, b, k)
	return symptoms&noConnections != 0
}
