package locate

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/internal/pool"
)

// Scope says what a location is.
type Scope string

// The scopes of a location.
const (
	ScopeNode    Scope = "node"
	ScopePair    Scope = "pair"
	ScopeAgent   Scope = "agent"
	ScopeGroups  Scope = "groups"
	ScopeZone    Scope = "zone"
	ScopeCluster Scope = "cluster"
)

// Suspect is one place that accounts for bad paths of one class.
type Suspect struct {
	Class Class
	Scope Scope
	// Node is the suspect of scope node; a and b those of scope pair, a < b. -1 for none.
	Node, A, B int
	// Groups are the parts of a split, by node number. The first is not blamed: the one that reports, or the largest.
	Groups [][]int
	// Silent says that no agent outside the first group reports.
	Silent bool
	// Cells say how the paths fail: by kind, and out of or into the node (a to b, b to a for a pair).
	Cells Cells
	// Peers are the other ends of bad paths, when only some of the peers are concerned.
	Peers []int
	// Weight is the number of bad paths, witnesses that of nodes on the other side.
	Weight, Witnesses int
	// Lag is by how much the healthy paths that set it apart are older than they would be in a small mesh.
	Lag time.Duration
	// Inside says that it is about paths within nodes, those of peers.
	Inside bool
	// ByChance says that as many paths fail everywhere in no pattern: only evidence makes this a fault of its own.
	ByChance bool
	// Partial says that healthy paths contradict a part of it.
	Partial bool
	// Measured is what pooled counts say of it, or nil.
	Measured *pool.Fault
	// isConfirmed is set if pooled counts show its loss, so that no wider one accounts for it.
	isConfirmed bool
	Facts       Sample
	// IsBesideSplit is set if a sampled mesh is split too. By chance, some of its nodes then have misleading votes.
	IsBesideSplit bool
}

func newSuspect(c Class, scope Scope) Suspect {
	return Suspect{Class: c, Scope: scope, Node: -1, A: -1, B: -1}
}

// Suspects returns the suspect node or pair; none for groups and the cluster.
func (s *Suspect) Suspects() []int {
	switch {
	case s.Node >= 0:
		return []int{s.Node}
	case s.A >= 0:
		return []int{s.A, s.B}
	}
	return nil
}

// IsWithinNode reports whether a suspect is about the ways between a node and its own pods, and no others.
func (s *Suspect) IsWithinNode() bool { return s.Scope == ScopeNode && s.Cells.Weight() == 0 }

// Cells are the counts of a suspect's paths; in a large mesh, of the newest ones.
type Cells struct {
	Bad, Known [mesh.PathKinds][Ways]int32
	// Fresh are those of which only what is new fails.
	Fresh [mesh.PathKinds][Ways]int32
	// Local is the class of the paths inside the node, heard whether anybody knows.
	Local [2]Class
	Heard [2]bool
}

// At returns what the paths of one kind and way say together.
func (c *Cells) At(k mesh.PathKind, w Way) Outcome {
	return judge(int(c.Bad[k][w]), int(c.Known[k][w]))
}

// Touches reports whether more than a few paths of a kind fail, in either way.
func (c *Cells) Touches(k mesh.PathKind) bool { return c.At(k, Out) >= Mixed || c.At(k, In) >= Mixed }

// Broken is the set of kinds that fail in a way.
func (c *Cells) Broken(w Way) Kinds { return c.atLeast(Broken, w) }

// Touched is the set of kinds of which more than a few paths fail in a way.
func (c *Cells) Touched(w Way) Kinds { return c.atLeast(Mixed, w) }

func (c *Cells) atLeast(least Outcome, w Way) (set Kinds) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		if c.At(k, w) >= least {
			set |= 1 << k
		}
	}
	return set
}

// Weight returns how many paths are bad.
func (c *Cells) Weight() (sum int) {
	for k := range c.Bad {
		sum += int(c.Bad[k][Out] + c.Bad[k][In])
	}
	return sum
}

// IsNewLost reports whether what is new fails on some paths to or from other nodes.
func (c *Cells) IsNewLost() bool {
	return slices.ContainsFunc(c.Fresh[:], func(n [Ways]int32) bool { return n != [Ways]int32{} })
}

// share is the fraction of bad paths in the cells that fail, and how many those are.
func (c *Cells) share() (fraction float64, bad int) {
	known := 0
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w := range Way(Ways) {
			if c.At(k, w) == Broken {
				bad += int(c.Bad[k][w])
				known += int(c.Known[k][w])
			}
		}
	}
	return float64(bad) / float64(max(known, 1)), bad
}

// peers is the largest number of known paths of one kind: how many nodes bear witness.
func (c *Cells) peers() (most int) {
	for k := range c.Known {
		for w := range c.Known[k] {
			if c.Bad[k][w] > 0 {
				most = max(most, int(c.Known[k][w]))
			}
		}
	}
	return most
}

// effective is the number of bad paths that speak for class c in a cell. Where most paths are dead,
// those that still get something through suffer from the same; where most are lossy, chance makes
// some of them look dead.
func effective(t *tally, c Class, k mesh.PathKind, w Way) int32 {
	d, l := t.bad[Unreachable][k][w], t.bad[Lossy][k][w]
	rest := l + t.bad[MTU][k][w] + t.bad[TCPOnly][k][w]
	switch c {
	case Unreachable:
		if d >= rest {
			return d + rest
		}
		if d < l {
			return 0
		}
		return d
	case Lossy:
		switch n := t.bad[TCPOnly][k][w]; {
		case l >= d+n:
			return l + d + n
		case n >= l:
			return 0
		}
		return l
	case TCPOnly:
		switch n := t.bad[TCPOnly][k][w]; {
		case 2*t.besideLoss[k][w] > n:
			return n
		case n >= l:
			return l + n
		}
		return 0
	}
	return t.bad[c][k][w]
}

// cellsOf counts a node's unexplained paths.
func (p *PathStats) cellsOf(n int, c Class) (out Cells) {
	t := &p.tallies[n]
	for k := range mesh.PathKind(mesh.PathKinds) {
		for w := range Way(Ways) {
			known := t.known[k][w]
			if c > Unreachable && c != Lossy {
				known -= t.bad[Unreachable][k][w]
			}
			out.Known[k][w] = max(known, 0)
			out.Bad[k][w] = min(effective(t, c, k, w), out.Known[k][w])
			out.Fresh[k][w] = t.bad[TCPOnly][k][w]
		}
	}
	out.Local, out.Heard = p.Nodes[n].localFor(c), p.Nodes[n].heard
	return out
}

// weight returns how many paths the bad ones of a cell stand for, of so many. If nearly all votes are bad, the paths
// that have not been probed yet belong to the fault too.
func (p *PathStats) weight(c *Cells, k mesh.PathKind, w Way, paths int) int {
	switch {
	case !p.View.IsSampled():
		return int(c.Bad[k][w])
	case c.At(k, w) == Broken:
		return paths
	case c.At(k, w) == Mixed:
		return paths * int(c.Bad[k][w]) / int(c.Known[k][w])
	}
	return 0
}

// nodeWeight is weight for all cells of a node.
func (p *PathStats) nodeWeight(c *Cells) (sum int) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		sum += p.weight(c, k, Out, len(p.all)-1) + p.weight(c, k, In, len(p.all)-1)
	}
	return sum
}

// pairCells reads the paths between two nodes that no other suspect explains. That some of a kind get something through
// while none is dead is another matter.
func (p *PathStats) pairCells(a, b int, c Class) (out Cells) {
	var own Kinds
	p.between(a, b, func(path *mesh.Path, _ Way, is Symptoms) {
		if is.Has(c) {
			own |= 1 << path.Kind()
		}
	})
	p.between(a, b, func(path *mesh.Path, w Way, is Symptoms) {
		k, ends := path.Kind(), [Ways]int32{int32(a), int32(b)}
		if p.excused.covers(c, k, ends[w], ends[Out+In-w]) {
			return
		}
		out.Known[k][w] = 1
		if own.Has(k) && (isOf(is.For(c), c) || isOf(c, is.For(c))) {
			out.Bad[k][w] = 1
		}
	})
	out.Local, out.Heard = [2]Class{Fine, Fine}, [2]bool{}
	return out
}
