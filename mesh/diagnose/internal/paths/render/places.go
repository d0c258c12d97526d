package render

import (
	"fmt"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
)

// This file has the arguments that say where a fault is.

func (w *writer) culprit() string { return w.name(w.Verdict.NodeToCheck(w.Pattern)) }

func (w *writer) otherNodes() string {
	if w.Pattern.SomePeers() != nil {
		return "some nodes"
	}
	return "other nodes"
}

func (w *writer) allOthers() string {
	p := w.Pattern
	others := slices.DeleteFunc(slices.Clone(p.Stats.All()), func(n int) bool { return n == p.Node })
	return causes.EnumerateNodes(p.Stats.Names(others))
}

func (w *writer) there() string {
	switch {
	case w.Verdict.Culprit != none:
		return " on " + w.name(w.Verdict.Culprit)
	case w.Pattern.Scope == locate.ScopePair:
		return " on either node"
	}
	return ""
}

func (w *writer) scope() string {
	if place := w.measuredPlace(); place != "" {
		return place
	}
	if w.Pattern.Groups != nil {
		return "between groups of nodes"
	}
	if kind := w.onlyKind(); kind != "" && w.Pattern.Scope == locate.ScopePair {
		return w.where() + " (" + kind + ")"
	}
	return w.where()
}

// where says which paths are affected.
func (w *writer) where() string {
	p, v := w.Pattern, w.Verdict
	switch {
	case p.IsNode():
		return w.atNode()
	case p.Scope == locate.ScopePair && v.Both:
		return fmt.Sprintf("between %s and %s", w.name(v.From), w.name(v.To))
	case p.Scope == locate.ScopePair:
		return fmt.Sprintf("from %s to %s", w.name(v.From), w.name(v.To))
	case p.Groups != nil && p.Class != locate.Unreachable && p.IsOneWay():
		return w.direction()
	case p.Groups != nil:
		return "between " + w.parts(p.Groups)
	}
	return w.inCluster()
}

func (w *writer) inCluster() string {
	switch p := w.Pattern; {
	case p.Inside:
		return "inside most nodes"
	case p.Partial:
		return "between many nodes"
	case w.Verdict.Network != "pod":
		return "between " + w.allNodes()
	case p.Cells.Touches(pp):
		return "between pods"
	case p.Cells.Touches(hp):
		return "from nodes to pods"
	}
	return "from pods to nodes"
}

// allNodes says "most" in a large mesh in which some of the paths work. A small one would name the broken nodes.
func (w *writer) allNodes() string {
	p := w.Pattern
	for k := range mesh.PathKind(mesh.PathKinds) {
		if p.Stats.View.IsSampled() && p.Cells.Touches(k) && p.Cells.Bad[k][locate.Out] < p.Cells.Known[k][locate.Out] {
			return "most nodes"
		}
	}
	return "all nodes"
}

func (w *writer) atNode() string {
	p := w.Pattern
	inward, outward := p.Cells.Touched(locate.In) != 0, p.Cells.Touched(locate.Out) != 0
	if inward && outward && p.Class == locate.Lossy && p.IsOneWay() { // requests and replies are lost alike
		inward, outward = p.Lost == locate.InOnly, p.Lost == locate.OutOnly
	}
	name := w.name(p.Node)
	if !p.IsEnd(p.Node) {
		name = "pods of " + name
	}
	switch {
	case (inward || outward) && p.Kind == causes.PartialLoss && p.Lost == locate.Unclear:
		return "at " + name
	case inward && outward:
		return "to and from " + name
	case inward:
		return "to " + name
	case outward:
		return "from " + name
	}
	return "inside " + name
}

// direction names the direction in which a pair or two groups lose packets.
func (in Input) direction() string {
	p := in.Pattern
	from, to := in.name(p.A), in.name(p.B)
	if p.Groups != nil {
		from, to = in.parts(p.Groups[:1]), in.parts(p.Groups[1:])
	}
	if p.Lost == locate.InOnly {
		from, to = to, from
	}
	return "from " + from + " to " + to
}

func (w *writer) replyDirection() string {
	switch p := w.Pattern; {
	case p.Scope == locate.ScopePair:
		return w.direction()
	case p.Lost == locate.InOnly:
		return "to " + w.name(p.Node)
	}
	return "from " + w.name(w.Pattern.Node)
}

// stranger says at whose address another machine answers.
func (w *writer) stranger() string {
	p := w.Pattern
	switch {
	case p.IsNode() && p.Facts.IsImpersonated:
		return "another machine answers for " + w.name(p.Node)
	case p.IsNode():
		return "other machines answer " + w.name(p.Node) + " for its peers"
	case p.Scope != locate.ScopePair:
		return "other machines answer for several agents"
	case p.Facts.Misled[locate.Out]:
		return "another machine answers " + w.name(p.A) + " for " + w.name(p.B)
	}
	return "another machine answers " + w.name(p.B) + " for " + w.name(p.A)
}
