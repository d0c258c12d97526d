package locate

import "netchecker/mesh"

// Shape is the part of a node whose failure explains which kinds of path fail. It is read off the
// kinds alone, before any evidence.
type Shape uint8

// The shapes.
const (
	NoShape      Shape = iota // no part explains them all
	ShapeCut                  // nothing reaches the node or leaves it
	ShapeOverlay              // between its pods and other nodes, by the tunnel; its pods do reach other hosts
	ShapeForward              // nothing is forwarded to or from its pods; its own traffic passes
	ShapeAttach               // the same, and its pods do not reach even their own node
	ShapePodIn                // nothing new gets into its pods
	ShapePodOut               // its pods open nothing
	ShapeHostIn               // nothing new gets to the node itself
	ShapeHostOut              // the node itself opens nothing
	ShapeWall                 // nothing new gets in, neither to the node nor to its pods
	ShapeRouting              // only paths inside the node, or only from the node to pods elsewhere
)

// bads is which cells of a node fail. Mixed ones count: a fault need not hit every flow.
type bads struct {
	hhIn, hhOut, ppIn, ppOut, hpIn, hpOut, phIn, phOut bool
	// podRowMissing and hostRowMissing say which of the node's agents does not report.
	podRowMissing, hostRowMissing bool
	// toPod and toHost are the paths inside the node.
	toPod, toHost bool
}

func badsOf(c *Cells) bads {
	is := func(k mesh.PathKind, w Way) bool { return c.At(k, w) >= Mixed }
	// Where the node's pods reach no host, and the node itself most pods, others have lost theirs for the same reason.
	isOfOthers := c.At(hp, Out) == Mixed && c.At(ph, Out) == Broken
	return bads{
		hhIn: is(hh, In), hhOut: is(hh, Out), ppIn: is(pp, In), ppOut: is(pp, Out),
		hpIn: is(hp, In), hpOut: is(hp, Out) && !isOfOthers, phIn: is(ph, In), phOut: is(ph, Out),
		podRowMissing:  c.Known[pp][Out]+c.Known[ph][Out] == 0,
		hostRowMissing: c.Known[hh][Out]+c.Known[hp][Out] == 0,
		toPod:          c.Heard[0] && c.Local[0] == Unreachable, toHost: c.Heard[1] && c.Local[1] == Unreachable,
	}
}

// ShapeOf names the part of a node that its cells speak of.
func ShapeOf(c *Cells) Shape {
	b := badsOf(c)
	if b.hhIn || b.hhOut {
		return hostShape(&b, c)
	}
	for i := range podShapes {
		if podShapes[i].fits(&b, c) {
			return podShapes[i].shape
		}
	}
	return NoShape
}

// hostShape is the shape where the physical network is hurt.
func hostShape(b *bads, c *Cells) Shape {
	arePodsHurt := b.ppIn || b.hpIn || b.ppOut || c.Known[pp][In]+c.Known[hp][In] == 0
	switch {
	case !b.hhIn:
		return ShapeHostOut
	case (b.hhOut || b.hostRowMissing) && arePodsHurt:
		return ShapeCut
	case !b.hhOut && (b.ppIn && b.hpIn || b.ppOut):
		return ShapeWall
	}
	return ShapeHostIn
}

// podShapes are asked in this order where the physical network is well.
var podShapes = []struct {
	shape Shape
	fits  func(b *bads, c *Cells) bool
}{
	{ShapePodOut, func(b *bads, _ *Cells) bool { return b.isTunnel() && !b.ppIn && !b.hpIn }},
	{ShapeOverlay, func(b *bads, _ *Cells) bool { return b.isTunnel() }},
	{ShapeAttach, func(b *bads, _ *Cells) bool { return b.isThrough() && (b.toPod || b.toHost) }},
	{ShapeForward, func(b *bads, _ *Cells) bool { return b.isThrough() }},
	{ShapeOverlay, func(b *bads, _ *Cells) bool { return b.ppIn && b.ppOut }},
	{ShapePodIn, func(b *bads, _ *Cells) bool { return b.ppIn || b.hpIn }},
	{ShapePodOut, func(b *bads, _ *Cells) bool { return b.ppOut || b.phOut }},
	{ShapeOverlay, func(b *bads, c *Cells) bool { // its pods are unheard of just now
		return b.hpOut && c.Known[pp][In]+c.Known[pp][Out]+c.Known[hp][In] == 0
	}},
	{ShapeRouting, func(b *bads, _ *Cells) bool { return b.hpOut }},
	{ShapeHostIn, func(b *bads, _ *Cells) bool { return b.phIn }},
	{ShapeRouting, func(_ *bads, c *Cells) bool { return c.Local[0] != Fine || c.Local[1] != Fine }},
}

// isTunnel reports whether the node itself does not reach pods elsewhere either, while its pods reach hosts.
func (b *bads) isTunnel() bool {
	return b.hpOut && (b.ppIn || b.hpIn || b.ppOut) && !(b.phOut && !b.ppIn)
}

// isThrough reports whether nothing gets through the node to its pods, nor from them as far as they are heard.
func (b *bads) isThrough() bool { return b.ppIn && b.hpIn && (b.ppOut || b.phOut || b.podRowMissing) }

// oneSided reports whether the kinds that fail name one end even with a single witness: seen from
// the other end they make no shape.
func oneSided(c *Cells) bool {
	b := badsOf(c)
	b.podRowMissing, b.hostRowMissing, b.toPod, b.toHost = false, false, false, false
	switch b {
	case bads{hhIn: true, ppIn: true, ppOut: true, hpIn: true, hpOut: true, phIn: true, phOut: true}: // a wall
		return true
	case bads{ppIn: true, ppOut: true, hpIn: true, phOut: true}, // forwarding or attachment
		bads{ppIn: true, hpIn: true}, bads{ppOut: true, phOut: true}, // pods
		bads{hhIn: true, phIn: true}, bads{hhOut: true, hpOut: true}: // the node itself
		return true
	}
	return false
}
