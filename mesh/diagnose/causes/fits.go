package causes

import (
	"math"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// What sayings fit.

func isAlone(r *Reading) bool      { return r.Alone }
func isSilent(r *Reading) bool     { return r.Silent }
func isFiltered(r *Reading) bool   { return r.Admitted != "" }
func isUnanswered(r *Reading) bool { return r.Unanswered }
func isWide(r *Reading) bool       { return r.Scope == locate.ScopeGroups || r.Scope == locate.ScopeCluster }
func isQuiet(r *Reading) bool      { return r.Class == locate.Quiet }
func isInside(r *Reading) bool     { return r.Inside }
func isWithin(r *Reading) bool     { return r.Class == locate.Conn && isLocal(r.Suspect) }
func isStalled(r *Reading) bool    { return r.Class == locate.Conn && r.Cause == CauseUnknown }
func isHost(r *Reading) bool       { return r.Verdict.Network == "host" }
func isForeign(r *Reading) bool    { return r.Case.Facts.IsForeign() }
func isOutbound(r *Reading) bool   { return r.Shape == locate.ShapeHostOut }
func isDead(r *Reading) bool       { return r.Class == locate.Dead }
func isConn(r *Reading) bool       { return r.Class == locate.Conn }
func isWall(r *Reading) bool       { return r.IsWall }
func isAnswered(r *Reading) bool   { return r.Proof == Answered }
func hasPodAgent(r *Reading) bool  { return r.own.missing[mesh.Host] }
func arePodsHurt(r *Reading) bool  { return touches(&r.Cells, pp) }
func isHostToo(r *Reading) bool    { return r.Cells.At(hp, locate.Out) >= locate.Mixed }
func isPodNetwork(r *Reading) bool {
	return !isHost(r) && r.Cells.Known[hh][locate.Out]+r.Cells.Known[hh][locate.In] > 0
}

// arePodsInLAN reports whether both nodes of a pair look for the pods of others in their own network, by the card that
// has the node's address: what else has no next hop may be an overlay's bridge.
func arePodsInLAN(r *Reading) bool {
	byCard := func(n int) bool {
		return r.sendsToPods(n, func(l *evidence.Link) bool { return r.isCard(n, l) })
	}
	return byCard(r.A) && byCard(r.B)
}

// areHostsSpared reports whether nearly all paths of pods are bad and none of the nodes themselves, of some.
func areHostsSpared(r *Reading) bool {
	isOfPods := r.Cells.At(pp, locate.Out) == locate.Broken || r.Cells.At(pp, locate.In) == locate.Broken
	return isOfPods && r.hostsWell() > 2
}

// hostsWell is how many paths are known between the nodes themselves; 0 if one is bad.
func (r *Reading) hostsWell() int32 {
	known := int32(0)
	for w := range locate.Way(locate.Ways) {
		if r.Cells.Bad[hh][w] > 0 {
			return 0
		}
		known += r.Cells.Known[hh][w]
	}
	return known
}

// isPodsLoss reports whether pods lose so much that the nodes themselves would surely lose some as well, were all
// packets treated alike: a path is fine if it loses one at most of the 20 probes that are judged.
func isPodsLoss(r *Reading) bool {
	const judged = 20
	loss, paths := locate.Median(r.Case.Facts.Loss), float64(r.hostsWell())
	isFine := math.Pow(1-loss, judged) + judged*loss*math.Pow(1-loss, judged-1)
	return areHostsSpared(r) || paths > 0 && math.Pow(isFine, paths) < 0.01
}

// areLargeSpared is areHostsSpared, for large packets between two nodes as well: chance spares none of these.
func areLargeSpared(r *Reading) bool {
	return areHostsSpared(r) || r.Scope == locate.ScopePair && r.hostsWell() == 2 && touches(&r.Cells, pp)
}

// isUnheard reports whether connections to a node stall, and nothing is known of those that its agents open.
func isUnheard(r *Reading) bool {
	isQuiet := r.Scope == locate.ScopeNode && r.Cells.Heard == [2]bool{}
	for _, known := range r.Cells.Known {
		isQuiet = isQuiet && known[locate.Out] == 0
	}
	return isQuiet && isStalled(r)
}

// isOfFlows reports whether only some flows are concerned.
func isOfFlows(r *Reading) bool { return r.Class == locate.Weak }

// areOnly returns whether paths of one kind alone are bad, and some of the others are known.
func areOnly(kind mesh.PathKind) func(r *Reading) bool {
	return func(r *Reading) bool {
		for k := range mesh.PathKind(mesh.PathKinds) {
			if touches(&r.Cells, k) != (k == kind) {
				return false
			}
		}
		return r.Cells.Known[pp][locate.Out] > 0 && r.Cells.Known[hh][locate.Out] > 0
	}
}

func isHostCut(r *Reading) bool {
	return r.Shape == locate.ShapeHostIn && r.Cells.At(hh, locate.Out) >= locate.Mixed
}

// isHostUnheard reports whether nothing is known of what the node itself sends.
func isHostUnheard(r *Reading) bool {
	return r.Shape == locate.ShapeHostIn && r.Cells.Known[hh][locate.Out]+r.Cells.Known[hp][locate.Out] == 0
}

func areHostsUnheard(r *Reading) bool { return hostsAreUnheard(&r.Cells) }
func arePodsUnheard(r *Reading) bool {
	return r.Cells.Known[pp][locate.Out]+r.Cells.Known[ph][locate.Out] == 0
}

// areHostsPinged reports whether pings are all that nodes answer of which nobody hears.
func areHostsPinged(r *Reading) bool {
	pings, _ := r.Case.Facts.AnswersPing(locate.Out)
	return pings && areHostsUnheard(r)
}

// isKeptByCalico reports whether pods alone are kept from their own nodes, as Calico does unless it is told not to.
func isKeptByCalico(r *Reading) bool {
	toPod, toHost := r.badWithin()
	return r.Inside && r.Runs("calico-node") && toHost && !toPod
}

// areAnswersLost reports whether pods reach each other, and nodes get what pods send to them, but these no answer.
func areAnswersLost(r *Reading) bool { return arePodsWell(r) && r.Case.Facts.AreAnswersLost() }

// arePodsPinged reports whether pings reach pods where nothing else does.
func arePodsPinged(r *Reading) bool {
	pings, _ := r.Case.Facts.Pass(probe.ICMP)
	return pings && !isHost(r) && r.Class == locate.Dead
}

func isHostAlone(r *Reading) bool { return isHost(r) && arePodsWell(r) }
func arePodsWell(r *Reading) bool { return r.Cells.Known[pp][locate.Out] > 0 && !touches(&r.Cells, pp) }

// AreHostsHurt reports whether the nodes of a pair, or of two parts of a split, surely have trouble with each other
// themselves.
func (r *Reading) AreHostsHurt() bool {
	from, to := []int{r.A}, []int{r.B}
	switch {
	case len(r.Groups) == 2:
		from, to = r.Groups[0], r.Groups[1]
	case r.Scope != locate.ScopePair:
		return false
	}
	hurt, known := 0, 0
	for _, a := range from {
		for _, b := range to {
			for _, d := range []direction{{a, b}, {b, a}} {
				if class, isKnown := r.classOf(d, hh); isKnown {
					if known++; class != locate.Fine && class != locate.Quiet {
						hurt++
					}
				}
			}
		}
	}
	return 2*hurt > known
}

// areNodesAdmitted reports whether other nodes themselves reach the pods of the suspect, areNodesReached whether its
// pods reach these nodes.
func areNodesAdmitted(r *Reading) bool { return r.areWell(hp, locate.In) }
func areNodesReached(r *Reading) bool  { return r.areWell(ph, locate.Out) }

// isSlowInside reports whether pods are slow for their own node as well, and no node is.
func isSlowInside(r *Reading) bool {
	return r.Scope == locate.ScopeNode && r.Cells.Heard[0] && r.Cells.Local[0] == r.Class && areHostsSpared(r)
}

// areMTUsAlike reports whether the suspects surely have the MTUs of healthy nodes.
func areMTUsAlike(r *Reading) bool {
	isTold := len(r.suspects()) > 0 && len(r.healthy) > 1
	for _, n := range r.suspects() {
		isTold = isTold && r.isFresh(n)
	}
	for _, of := range []mtuOf{r.nicMTU, r.tunnelMTU, r.podMTU, r.homeMTU} {
		n, _, _ := r.oddMTU(of)
		isTold = isTold && n == none
	}
	return isTold
}
