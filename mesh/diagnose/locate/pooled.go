package locate

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/pool"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/probe"
)

// WithPooled adds the faults that pooled counts show to the result of Suspects. They replace the suspects of the paths
// that they degrade by chance.
func (p *PathStats) WithPooled(suspects []Suspect, counts *pool.Pool, tolerance probe.Tolerance) []Suspect {
	in := pool.Input{
		View: p.View, Family: p.Family, Tolerance: tolerance,
		IsExcused: p.isExcused, IsObserved: p.isObserved, RoundTrip: p.roundTrip,
	}
	faults := slices.DeleteFunc(slices.Clone(counts.Update(in)), p.isOnsetOfFilter)
	suspects = slices.DeleteFunc(suspects, func(s Suspect) bool {
		return s.Class == Lossy && s.IsSlow() && s.noteSlow(counts, &in)
	})

	wide := slices.DeleteFunc(slices.Clone(suspects), func(s Suspect) bool {
		return s.Class != Lossy || s.Scope == ScopePair || s.Inside || s.IsWithinNode() || s.IsSlow()
	})
	suspects = slices.DeleteFunc(suspects, func(o Suspect) bool {
		return slices.ContainsFunc(wide, func(s Suspect) bool { return o.failsByChanceIn(&s) })
	})
	for i := range faults {
		f := &faults[i]
		s := p.pooledSuspect(f)
		if f.Effect == causes.Late && slices.ContainsFunc(suspects, func(o Suspect) bool { return o.delays(&s) }) {
			counts.DiscardLate(f.Place)
			continue
		}
		same := slices.IndexFunc(suspects, func(o Suspect) bool { return s.isMeasureOf(&o) })
		if same >= 0 && !f.IsPending {
			suspects[same].confirm(f)
		}
		suspects = slices.DeleteFunc(suspects, func(o Suspect) bool { return s.accountsFor(&o) })
		if same < 0 && !f.IsPending {
			p.lookAtPooled(&s)
			suspects = append(suspects, s)
		}
	}
	return suspects
}

// confirm notes that pooled counts show the loss of a suspect too. They understate a heavy one.
func (s *Suspect) confirm(f *pool.Fault) {
	s.isConfirmed = true
	if Median(s.Facts.Loss) < heavyLoss {
		s.Measured = f
	}
}

// isOnsetOfFilter reports whether the short outages of a node are the new flows that its stateful filter dropped before
// they were known to be dead.
func (p *PathStats) isOnsetOfFilter(f pool.Fault) bool {
	return f.Effect == causes.Interrupted && f.IsNode() && p.isBehindFilter(f.Nodes[0]) &&
		p.closures.ofNode[f.Nodes[0]].isShown()
}

// noteSlow passes the places of a suspect with slow paths to Pool.NoteSlow, and reports whether all of them are held.
func (s *Suspect) noteSlow(counts *pool.Pool, in *pool.Input) bool {
	isHeld := func(nodes, peers []int) bool {
		place := pool.Place{Nodes: slices.Sorted(slices.Values(nodes)), Peers: slices.Sorted(slices.Values(peers))}
		return counts.NoteSlow(in, place, in.View.Generated)
	}
	switch {
	case s.Inside || s.IsWithinNode():
		return false
	case s.Scope == ScopePair:
		return isHeld([]int{s.A}, []int{s.B})
	case len(s.Groups) == 2:
		return isHeld(s.Groups[1], s.Groups[0])
	case len(s.Groups) > 2:
		return Count(s.Groups[1:], func(group []int) bool { return !isHeld(group, nil) }) == 0
	}
	return isHeld(s.Suspects(), nil)
}

// failsByChanceIn reports whether the suspect is what a heavy loss does to some of its many paths: one probe
// fails, or scattered pings do, which are one flow each.
func (s *Suspect) failsByChanceIn(loss *Suspect) bool {
	if s.Class == ICMPOnly {
		isOwnFault := s.Facts.besideLoss >= beyondChance && 2*loss.Facts.Flows <= loss.Facts.recorded
		return s.Partial || s.Scope == ScopePair && loss.contains(s) && !isOwnFault
	}
	return s.IsOneProbe() && loss.contains(s)
}

// IsOneProbe reports whether only the large probes or the connections of one path fail.
func (s *Suspect) IsOneProbe() bool {
	return s.Scope == ScopePair && s.Weight == 1 && (s.Class == MTU || s.Class == TCPOnly)
}

// heavyLoss is the share from which paths often count as down, so that the pooled counts miss many losses.
const heavyLoss = 0.45

// degrading is the least share that makes some paths bad. Beside a lighter loss, they have a fault of their own.
const degrading = 0.02

// isExcused reports whether a path's misses belong to another suspect, or to an agent that is new, gone or busy.
func (p *PathStats) isExcused(a, b int, k mesh.PathKind, by probe.Kind, effect causes.Effect) bool {
	from, to, _ := p.Ends(a, b, k)
	is := func(c Class) bool { return p.excused.explained(c, k, int32(a), int32(b)) }
	switch {
	case effect == causes.Corrupt:
		return false
	case from < 0 || to < 0 || !p.isObserved(from) || !p.isObserved(to),
		p.View.IsHidden(from, to, p.Family):
		return true
	case p.isFiltered(a, b, k):
		return true
	case effect == causes.Interrupted:
		// A short outage is a suspect too, for a moment. But dead source ports that follow each other are none.
		return is(TCPOnly) && p.Path(a, b, k).Probes[probe.UDP].BadFlows > 0
	case by == probe.MTU && is(MTU):
		return true
	case is(TCPOnly) && !is(Unreachable) && by != probe.TCP: // a filter of new flows kills source ports one by one
		symptoms, _ := p.Symptoms(a, b, k)
		return !symptoms.hasBesideLoss(TCPOnly) && p.Path(a, b, k).Probes[probe.UDP].State != probe.OK
	}
	return is(classOfProbe[by])
}

func (p *PathStats) isObserved(agent int) bool { return p.Allows(agent, standing.Counts) }

// roundTrip includes that to an agent without CPU, since replies state how long their request has waited for it.
func (p *PathStats) roundTrip(a, b int, k mesh.PathKind) time.Duration {
	from, to, _ := p.Ends(a, b, k)
	if from < 0 || to < 0 || !p.Allows(from, standing.Source) || !p.Allows(to, standing.Expected) ||
		p.View.IsHidden(from, to, p.Family) {
		return 0
	}
	return p.View.RoundTrip(from, to, p.Family)
}

// pooledSuspect returns a suspect with the place and the paths of a fault.
func (p *PathStats) pooledSuspect(f *pool.Fault) Suspect {
	s, paths := newSuspect(Lossy, ScopeCluster), len(p.all)*(len(p.all)-1)
	s.Measured, s.Witnesses, s.Cells.Local = f, max(len(p.all)-1, 1), [2]Class{Fine, Fine}
	switch {
	case f.IsCluster():
	case f.IsNode():
		s.Scope, s.Node, paths = ScopeNode, f.Nodes[0], max(len(p.all)-1, 1)
	case f.IsPair():
		s.Scope, s.A, s.B, s.Witnesses, paths = ScopePair, f.Nodes[0], f.Peers[0], 1, 1
	default:
		s.Scope, s.Groups = ScopeGroups, [][]int{f.Peers, f.Nodes}
		if f.Peers == nil {
			s.Groups[0] = pool.Others(f.Nodes, len(p.Nodes))
		}
		s.Groups = [][]int{p.withoutAbsent(s.Groups[0]), p.withoutAbsent(s.Groups[1])}
		paths = Ways * len(s.Groups[0]) * len(s.Groups[1])
	}
	var has [mesh.Networks]bool
	for _, network := range p.networks {
		has[network&1] = true
	}
	for k := range mesh.PathKind(mesh.PathKinds) {
		hit := []bool{f.Paths.From(k), f.Paths.To(k)}
		if s.Suspects() == nil { // these cells have no direction
			hit = []bool{hit[Out] || hit[In]}
		}
		for w, isHit := range hit {
			if from, to := k.Ends(); !has[from] || !has[to] {
				continue
			}
			if s.Cells.Known[k][w] = int32(paths); isHit {
				s.Cells.Bad[k][w] = int32(paths)
			}
		}
	}
	s.Weight = s.Cells.Weight()
	return s
}

// lookAtPooled adds what the degraded paths of a loss say, such as that whole flows are lost.
func (p *PathStats) lookAtPooled(s *Suspect) {
	if s.Measured.Effect == causes.Lost && s.Measured.Share >= degrading {
		p.look(s)
	}
	if s.Scope == ScopeNode {
		p.Nodes[s.Node].IsSuspect = true
	}
}

// IsSlow reports whether long round trips are what most bad paths of the suspect have in common.
func (s *Suspect) IsSlow() bool {
	f := &s.Facts
	return f.Mostly(Out, probe.UDP, probe.CodeSlow) || f.Mostly(In, probe.UDP, probe.CodeSlow) || f.sharesDelay()
}

// IsDistant reports whether the suspect is a node that has always been far from its zone.
func (s *Suspect) IsDistant() bool { return s.Measured != nil && s.Measured.IsDistant }

// IsLightLoss reports whether chance decides which paths of the suspect are degraded. They are then those that have
// lost most, and the others need not be healthy.
func (s *Suspect) IsLightLoss() bool {
	const light, manyPaths = 0.2, 16
	if s.Class != Lossy || s.Partial {
		return s.Class == Lossy
	}
	var paths share
	for k := range s.Cells.Bad {
		for w, bad := range s.Cells.Bad[k] {
			if bad > 0 {
				paths = share{paths.bad + int(bad), paths.known + int(s.Cells.Known[k][w])}
			}
		}
	}
	isRandom := !s.IsSlow() && s.Facts.Flows+s.Facts.BigFlows == 0
	return isRandom && Median(s.Facts.Loss) < light && (paths.known < manyPaths || !paths.isNearlyAll())
}

// delays reports whether the slow paths of a suspect are the late replies of a pooled one.
func (s *Suspect) delays(pooled *Suspect) bool {
	return s.Class == Lossy && s.Measured == nil && !s.Partial && s.IsSlow() && s.contains(pooled)
}

// isLike reports whether a suspect of degraded paths has the symptom of a pooled one.
func (s *Suspect) isLike(o *Suspect) bool {
	effect := s.Measured.Effect
	isOfPaths := o.Class == Lossy && o.Measured == nil && o.Facts.Strangers == [mesh.Networks]int{}
	return isOfPaths && effect != causes.Corrupt && o.IsSlow() == (effect == causes.Late)
}

// isMeasureOf reports whether a pooled loss is that of a suspect with nearly all paths degraded.
func (s *Suspect) isMeasureOf(o *Suspect) bool {
	return s.Measured.Effect == causes.Lost && s.isLike(o) && !o.IsLightLoss() && !o.Inside && !o.IsWithinNode() &&
		s.contains(o) && o.contains(s) && s.hasGroupsOf(o)
}

// hasGroupsOf reports whether two suspects divide the nodes alike. Votes on lossy paths may misplace a few.
func (s *Suspect) hasGroupsOf(o *Suspect) bool {
	return !slices.ContainsFunc(o.Groups, func(group []int) bool {
		return !slices.ContainsFunc(s.Groups, func(own []int) bool { return slices.Equal(own, group) })
	})
}

// accountsFor reports whether a pooled suspect may have degraded the paths of another.
func (s *Suspect) accountsFor(o *Suspect) bool {
	switch {
	case o.failsByChanceIn(s):
		return s.Measured.Effect == causes.Lost && s.Measured.Share > degrading
	case o.isConfirmed || s.IsDistant() || !s.isLike(o) || s.isMeasureOf(o):
		return false
	case o.Scope == ScopeCluster:
		return o.Partial || o.Inside && s.Scope == ScopeCluster
	}
	return s.contains(o) && s.isEnoughFor(o)
}

// isEnoughFor reports whether the share of a pooled suspect may be all that some of its paths suffer from.
func (s *Suspect) isEnoughFor(o *Suspect) bool {
	const fewPaths, byChance = 4, 5
	switch {
	case o.Partial:
		return true
	case s.Measured.IsPending:
		return o.Scope == ScopePair
	case o.IsLightLoss() && (o.Weight < fewPaths || o.contains(s)):
		return true
	}
	return o.Weight < fewPaths && s.Measured.Share > degrading ||
		o.Facts.MeanLoss(probe.UDP) < byChance*s.Measured.Share
}

// contains reports whether the paths of another suspect are among this one's, or for a node at least some of them.
func (s *Suspect) contains(o *Suspect) bool {
	side := func(n int) int {
		return slices.IndexFunc(s.Groups, func(group []int) bool { return slices.Contains(group, n) })
	}
	switch {
	case s.Scope == ScopeCluster:
		return true
	case s.Scope == ScopeNode:
		return slices.Contains(o.Suspects(), s.Node)
	case s.Scope == ScopePair:
		return s.A == o.A && s.B == o.B
	case o.Scope == ScopeNode:
		return side(o.Node) > 0 || side(o.Node) == 0 && o.Partial
	case o.Scope == ScopePair:
		return side(o.A) != side(o.B) || side(o.A) > 0 && s.Measured != nil && s.Measured.HasInside
	}
	sideOfMost := func(group []int) int {
		var sides []int
		for _, n := range Spread(group, maxSample) {
			sides = append(sides, side(n))
		}
		return Median(sides)
	}
	return o.Groups != nil && sideOfMost(o.Groups[0]) != sideOfMost(o.Groups[1])
}

// Direction returns which way the suspect's packets are lost.
func (s *Suspect) Direction() Direction {
	f := s.Measured
	switch {
	case f == nil:
		return s.Facts.Direction()
	case f.Direction == "":
		return Unclear
	case f.Direction == causes.Both:
		return BothWays
	}
	isSeenFromPeers := s.Groups != nil && !slices.Contains(s.Groups[0], f.Nodes[0])
	if (f.Direction == causes.Outbound) != isSeenFromPeers {
		return OutOnly
	}
	return InOnly
}

// Zone returns the zone that consists of some nodes, or "".
func (p *PathStats) Zone(nodes []int) string {
	zone := p.Nodes[nodes[0]].zone
	members := Count(p.Nodes, func(n Node) bool { return n.zone == zone })
	if members != len(nodes) || slices.ContainsFunc(nodes, func(n int) bool { return p.Nodes[n].zone != zone }) {
		return ""
	}
	return zone
}
