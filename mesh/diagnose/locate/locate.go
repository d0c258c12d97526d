package locate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/standing"
)

// maxPairs is how many pairs are told apart; maxTold how many become findings of their own.
const (
	maxPairs = 4096
	maxTold  = 24
	// manyNodes have votes enough on each other, and are too many to look at one by one.
	manyNodes = 256
)

// Suspects returns the places that account for all bad paths, each with what some of its paths say.
func (p *PathStats) Suspects() (all []Suspect) {
	var flows flowCounts
	p.eachBad(Unreachable, func(v vote) {
		p.ofBadPaths |= v.symptoms
		flows.add(&v)
	})
	if flows.mayBeFiltered() {
		p.findStatefulFilters()
	}
	x := newExcuse(len(p.Nodes))
	p.excused = x
	occurs := p.ofBadPaths
	p.eachBad(ICMPOnly, func(v vote) { occurs |= v.symptoms })
	for c := range Class(Classes) {
		var found []Suspect
		if occurs.Has(c) && !x.isWideSplit() {
			found = p.locate(c, x)
		}
		for i, s := range append(found, p.inside(c, x, found)...) {
			s.IsBesideSplit = p.View.IsSampled() && x.group != nil && s.Scope != ScopeGroups
			if s.IsBesideSplit && i > maxTold { // so many belong to the split
				continue
			}
			p.look(&s)
			if s.Lag = p.lagOf(&s); s.Scope == ScopeNode && c != ICMPOnly {
				p.Nodes[s.Node].IsSuspect = true
			}
			all = append(all, s)
		}
	}
	return all
}

// locate finds the suspects of one class: first what concerns everybody, then splits, then nodes,
// the worst first, and what is left by pairs. Whatever a suspect explains is taken off the rest, so
// that its peers are not blamed for it; a node that healthy paths clear is none.
func (p *PathStats) locate(c Class, x *excuse) (found []Suspect) {
	p.count(c, x)
	found = p.unjoined(c, x)
	wide := []func(Class, *excuse) (Suspect, bool){p.everywhere, p.divided}
	// A split may have enough paths for the first: half of all if they are lossy, or nearly all of a few survivors.
	if c == Lossy || c == Unreachable && p.FewSpeak() && p.hasWorkingPath() {
		wide = []func(Class, *excuse) (Suspect, bool){p.divided, p.everywhere}
	}
	for _, look := range wide {
		if s, ok := look(c, x); ok {
			found = append(found, s)
		}
	}
	before := len(found)
	for chosen := p.worst(c, x); len(chosen) > 0; chosen = p.worst(c, x) {
		for i := 0; i < len(chosen) && !p.View.IsSampled(); i++ {
			chosen[i].takeFrom(found[before:])
		}
		found = append(found, chosen...)
		p.count(c, x)
	}
	if len(found) > before { // faults of single nodes can hide a split
		if s, ok := p.divided(c, x); ok {
			found = append(found, s)
		}
	}
	return append(found, p.pairs(c, x)...)
}

// takeFrom removes a node's broken paths from the cells of earlier suspects, where they are the exception. In a small
// mesh one bad peer would change their shape.
func (s *Suspect) takeFrom(earlier []Suspect) {
	for i := range earlier {
		for k := range mesh.PathKind(mesh.PathKinds) {
			for w := range Way(Ways) {
				if c := &earlier[i].Cells; c.At(k, w) == Mixed && s.Cells.At(k, Out+In-w) == Broken {
					c.Bad[k][w], c.Known[k][w] = c.Bad[k][w]-1, c.Known[k][w]-1
				}
			}
		}
	}
}

// everywhere looks for kinds of path that fail all over the cluster.
func (p *PathStats) everywhere(c Class, x *excuse) (Suspect, bool) {
	s := newSuspect(c, ScopeCluster)
	var all [mesh.PathKinds]extent
	for n := range p.Nodes {
		own := p.cellsOf(n, c)
		for k := range mesh.PathKind(mesh.PathKinds) {
			e, bad, known := &all[k], own.Bad[k][Out], own.Known[k][Out]
			if around := bad + own.Bad[k][In]; around > e.worst[0] {
				e.worst = [2]int32{around, known + own.Known[k][In]}
			}
			if known == 0 {
				continue
			}
			e.sources++
			s.Cells.Known[k][Out] += known
			s.Cells.Bad[k][Out] += bad
			if 10*bad >= 3*known {
				e.hit++
			}
		}
	}
	set := s.wide(c, &all)
	if set == 0 || p.sparesPair(&s, set) {
		return s, false
	}
	for k := range mesh.PathKind(mesh.PathKinds) {
		if !set.Has(k) {
			s.Cells.Bad[k][Out] = 0
			continue
		}
		s.Weight += p.weight(&s.Cells, k, Out, len(p.all)*(len(p.all)-1))
		s.Witnesses = max(s.Witnesses, all[k].sources)
	}
	x.any = true
	x.all[c] |= set
	if c == Unreachable {
		for other := range x.all {
			x.all[other] |= set
		}
	}
	s.Cells.Local, s.Cells.Heard = p.within(c, set)
	x.within[c] = s.Cells.Local
	p.count(c, x)
	return s, true
}

// sparesPair reports whether two nodes of a small mesh reach each other, both ways, by all of some kinds of path. The
// fault is then that of the other nodes, however many they are.
func (p *PathStats) sparesPair(s *Suspect, set Kinds) bool {
	isTelling := s.Class == Unreachable || s.Class == Lossy && !p.maySpareByChance(&s.Cells, set)
	if p.View.IsSampled() || !isTelling {
		return false
	}
	working := map[[2]int32]Kinds{}
	for _, v := range p.poll(Unreachable).votes {
		if !isOf(v.symptoms.For(s.Class), s.Class) && !v.isLost {
			working[[2]int32{v.a, v.b}] |= 1 << v.kind
		}
	}
	for pair, kinds := range working {
		if kinds&working[[2]int32{pair[1], pair[0]}]&set == set {
			return true
		}
	}
	return false
}

// maySpareByChance reports whether a loss everywhere is likely to leave all paths of some pair healthy.
func (p *PathStats) maySpareByChance(c *Cells, set Kinds) bool {
	const unlikely = 0.01
	expected := float64(len(p.all) * (len(p.all) - 1) / 2)
	for k := range mesh.PathKind(mesh.PathKinds) {
		if set.Has(k) {
			healthy := 1 - float64(c.Bad[k][Out])/float64(c.Known[k][Out])
			expected *= healthy * healthy
		}
	}
	return expected > unlikely
}

// localKinds are the kinds of the paths inside a node.
var localKinds = [2]mesh.PathKind{hp, ph}

// within is the class of the paths inside nodes, of kinds that fail all over the cluster: where these fail on most
// nodes as well, it is the same fault.
func (p *PathStats) within(c Class, set Kinds) (local [2]Class, heard [2]bool) {
	for i, kind := range localKinds {
		bad, known := p.inClass(i, c)
		local[i], heard[i] = Fine, known > 0
		if set.Has(kind) && judge(bad, known) == Broken {
			local[i] = c
		}
	}
	return local, heard
}

// extent says how far a kind of path fails: how many nodes tell of it, at how many of them much of it
// is bad, and the bad and known paths of the node that has most of the bad ones.
type extent struct {
	sources, hit int
	worst        [2]int32
}

// wide are the kinds of path that fail all over the cluster.
func (s *Suspect) wide(c Class, all *[mesh.PathKinds]extent) (set Kinds) {
	few := Kinds(0)
	for k, e := range all {
		bad, known := s.Cells.Bad[k][Out], s.Cells.Known[k][Out]
		enough := 10*bad >= 9*known
		if c == Lossy {
			bad, known := bad-e.worst[0], known-e.worst[1] // what one node explains is not everywhere
			enough = 2*bad > known && 4*e.hit >= 3*e.sources
		}
		switch {
		case !enough || known == 0:
		case e.sources >= 3 && known >= 6:
			set |= 1 << k
		default:
			few |= 1 << k
		}
	}
	if c == Unreachable && set&OverlayKinds != 0 {
		set |= few & OverlayKinds // what few are heard to say of the tunnel agrees with the others
	}
	return set
}

// worst returns the most suspicious nodes and excuses what they explain. In a small mesh it takes only the first,
// since each changes the picture of the others.
func (p *PathStats) worst(c Class, x *excuse) (chosen []Suspect) {
	for n := range p.Nodes {
		if p.tallies[n].bad[c] == [mesh.PathKinds][Ways]int32{} {
			continue
		}
		s := newSuspect(c, ScopeNode)
		s.Node, s.Cells = n, p.cellsOf(n, c)
		p.ownInside(&s.Cells)
		if share, _ := s.Cells.share(); share < 0.8 || !p.plausible(&s) {
			continue
		}
		s.Weight, s.Witnesses = p.nodeWeight(&s.Cells), s.Cells.peers()
		chosen = append(chosen, s)
	}
	if len(chosen) > 1 && !p.View.IsSampled() {
		chosen = p.firstOf(chosen)
	}
	for i := range chosen {
		p.excuseNode(&chosen[i], x)
	}
	return chosen
}

// firstOf returns the suspect whose cells fail most clearly, or those that must be taken together.
func (p *PathStats) firstOf(suspects []Suspect) []Suspect {
	if group := oneWayGroup(suspects); group != nil {
		return group
	}
	clearest := slices.MaxFunc(suspects, func(a, b Suspect) int {
		shareA, badA := a.Cells.share()
		shareB, badB := b.Cells.share()
		return cmp.Or(cmp.Compare(shareA, shareB), p.deadPaths(&a)-p.deadPaths(&b), badA-badB)
	})
	return []Suspect{clearest}
}

// deadPaths counts those of an unreachable suspect. Its cells add the lossy ones, with which a lossy node would
// outweigh its dead peer.
func (p *PathStats) deadPaths(s *Suspect) (dead int) {
	if s.Class != Unreachable {
		return 0
	}
	for _, ways := range p.tallies[s.Node].bad[Unreachable] {
		dead += int(ways[Out] + ways[In])
	}
	return dead
}

// plausible reports whether a node may be suspected on its own. With a single witness both ends of
// a path look alike, unless the kinds of path that fail tell them apart.
func (p *PathStats) plausible(s *Suspect) bool {
	switch {
	case p.View.IsSampled():
		return p.isSignificant(s)
	case p.failsWithSeveral(s):
		return true
	}
	return s.Class == Unreachable && (oneSided(&s.Cells) || p.isSilent(s.Node))
}

// failsWithSeveral reports whether the bad paths of a node have several nodes at their other ends. While agents are
// replaced, each kind of path may be left with a different one.
func (p *PathStats) failsWithSeveral(s *Suspect) bool {
	if slices.ContainsFunc(s.Cells.Bad[:], func(bad [Ways]int32) bool { return max(bad[Out], bad[In]) >= 2 }) {
		return true
	}
	node, peers := int32(s.Node), map[int32]bool{}
	for _, v := range p.poll(s.Class).votes {
		isOwn := v.a == node && s.Cells.At(v.kind, Out) == Broken || v.b == node && s.Cells.At(v.kind, In) == Broken
		if isOwn && v.symptoms.Has(s.Class) && !p.excused.explained(s.Class, v.kind, v.a, v.b) {
			peers[v.a+v.b-node] = true
		}
	}
	return len(peers) >= 2
}

// isSignificant reports whether chance is unlikely to have drawn so many bad votes for a node, given their share in the
// whole mesh. A healthy vote cancels three bad ones, which bounds the binomial coefficient.
func (p *PathStats) isSignificant(s *Suspect) bool {
	const unlikely = 1e-5
	chance := 1.0
	for k := range mesh.PathKind(mesh.PathKinds) {
		usual := float64(effective(&p.total, s.Class, k, In)+1) / float64(p.total.known[k][In]+1)
		for w := range Way(Ways) {
			if bad, known := s.Cells.Bad[k][w], s.Cells.Known[k][w]; s.Cells.At(k, w) == Broken {
				chance *= math.Pow(usual, float64(max(bad-3*(known-bad), 0)))
			}
		}
	}
	return chance < unlikely && s.Cells.peers() >= 3
}

// LoneRow returns when a node last reported if nothing but its own rows speak against it, and these know less than half
// of its paths; otherwise the zero time. An agent in trouble keeps what is bad and forgets what it had found well, so
// the paths that it knows are no fair sample.
func (p *PathStats) LoneRow(s *Suspect) (came time.Time) {
	if s.Scope != ScopeNode || s.Cells.Touched(In) != 0 || 2*mesh.Networks*s.Witnesses >= p.Sources {
		return came
	}
	for k := range mesh.PathKind(mesh.PathKinds) {
		if from, _ := k.Ends(); s.Cells.At(k, Out) == Broken {
			_, came = p.View.Reported(int(p.Nodes[s.Node].Agent[from]))
		}
	}
	return came
}

// PeerRow returns when another node last reported if only the suspect's own paths fail; otherwise the zero time. Peers
// that have all just died look the same as healthy ones until their rows are overdue.
func (p *PathStats) PeerRow(s *Suspect) (newest time.Time) {
	if s.Scope != ScopeNode || s.Class == Lossy || s.IsWithinNode() || s.Cells.Touched(In) != 0 {
		return newest
	}
	for i, n := range p.NodeOf {
		_, came := p.View.Reported(i)
		if int(n) != s.Node && p.Allows(i, standing.Source) && came.After(newest) {
			newest = came
		}
	}
	return newest
}

// isSilent reports whether no agent of a node reports any more.
func (p *PathStats) isSilent(n int) bool {
	return !slices.ContainsFunc(p.Nodes[n].Agent[:], func(i int32) bool {
		return i >= 0 && p.Allows(int(i), standing.Source)
	})
}

func (p *PathStats) excuseNode(s *Suspect, x *excuse) {
	x.any = true
	m, explainsLoss := &x.mask[s.Node], s.Class == TCPOnly && !p.hasUnrelatedLoss(*s)
	for w := range Way(Ways) {
		set := s.Cells.Touched(w)
		if s.Class == Unreachable { // what gets through to a half-dead node suffers from the same
			for c := range m {
				m[c][w] |= set
			}
		}
		m[s.Class][w] |= set
		if explainsLoss { // flows that fail one by one look like loss for a while
			m[Lossy][w] |= set
		}
	}
}

// hasUnrelatedLoss reports whether the lossy or slow paths of a suspect have a second fault.
func (p *PathStats) hasUnrelatedLoss(s Suspect) bool {
	if !p.ofBadPaths.Has(Lossy) {
		return false
	}
	p.look(&s)
	return s.Facts.hasUnrelatedLoss()
}

// inside finds nodes of which only the paths within are bad.
func (p *PathStats) inside(c Class, x *excuse, found []Suspect) (more []Suspect) {
	for n := range p.Nodes {
		node := &p.Nodes[n]
		isBad := func(i int) bool { // one lossy path may have any further symptom by chance
			return node.local[i].Has(c) && !node.local[i].hasBesideLoss(c) && x.within[c][i] != c
		}
		if !isBad(0) && !isBad(1) || x.mask[n][Unreachable][Out]|x.mask[n][Unreachable][In] != 0 ||
			slices.ContainsFunc(found, func(s Suspect) bool { return s.Node == n }) {
			continue
		}
		if c == Unreachable && p.isBehindFilter(n) { // its paths within belong to that suspect
			continue
		}
		if len(more) == 0 {
			p.count(c, x)
		}
		s := newSuspect(c, ScopeNode)
		s.Node, s.Cells, s.Witnesses = n, p.cellsOf(n, c), 1
		s.Weight = Count(node.local[:], func(l Symptoms) bool { return l.Has(c) })
		more = append(more, s)
	}
	if len(more) >= 3 && 2*len(more) > len(p.all) {
		return []Suspect{p.allInside(c, more)}
	}
	isByChance := len(more) > 0 && slices.ContainsFunc(found, func(s Suspect) bool { return p.strikesInside(&s) })
	for i := range more {
		more[i].ByChance = isByChance
	}
	return more
}

// strikesInside reports whether a suspect is paths all over the mesh in no pattern, so many that some inside nodes are
// to be expected among them.
func (p *PathStats) strikesInside(s *Suspect) bool {
	if s.Scope != ScopeCluster || !s.Partial {
		return false
	}
	known := p.Sources * (p.View.Len() - mesh.Networks)
	const rarely = 100 // one such picture in so many may blame a node for chance
	return rarely*s.Weight*len(localKinds)*len(p.all) > known
}

// allInside makes one suspect of most nodes.
func (p *PathStats) allInside(c Class, list []Suspect) Suspect {
	s := newSuspect(c, ScopeCluster)
	s.Inside = true
	for i := range list {
		s.Weight += list[i].Weight
		s.Witnesses++
		for k, kind := range localKinds {
			if list[i].Cells.Local[k] == c {
				s.Cells.Bad[kind][Out]++
			}
			if list[i].Cells.Heard[k] {
				s.Cells.Known[kind][Out]++
			}
		}
		s.Peers = append(s.Peers, list[i].Node)
	}
	return s
}
