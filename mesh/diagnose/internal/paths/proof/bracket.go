package proof

import (
	"cmp"
	"slices"

	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/walk"
)

// bracket is the run of hops within which a walk's packets are lost.
type bracket struct {
	first, last int
	// before is what is known of the packets at the earlier hops.
	before walk.Packet
}

func (b bracket) packetAt(hop int) walk.Packet {
	switch {
	case hop < b.first:
		return b.before
	case hop <= b.last:
		return walk.Lost
	}
	return walk.NotReached
}

// span returns the bracket from the first to the last hop that fits, and whether there is any.
func span(hops []walk.Hop, before walk.Packet, fits func(*walk.Hop) bool) (bracket, bool) {
	b := bracket{first: len(hops), before: before}
	for i := range hops {
		if fits(&hops[i]) {
			b.first, b.last = min(b.first, i), i
		}
	}
	return b, b.first < len(hops)
}

// answeredBy is, for a hop at which no neighbour answers or a link is down, the hop at the other end of that link.
var answeredBy = map[string]string{
	walk.SourcePod: walk.IntoNode, walk.OuterRoute: walk.Arrival, walk.Delivery: walk.DestinationPod,
}

// bracket places the loss by the best observation: a drop that the node counts or reports, a look-up that fails,
// another proven cause, or the receipts, which show only that the packets are lost somewhere. Look-ups that succeed
// narrow nothing.
func (d *diagnosis) bracket(f *followed) bracket {
	before := walk.Unknown
	if d.isTested(f) && (d.hasArrived || f.from == d.Culprit) {
		before = walk.Seen
	}
	if b, ok := span(f.hops, before, d.isDroppedAt); ok {
		return b
	}
	if d.isTested(f) && d.layer() == walk.Network {
		b, _ := span(f.hops, walk.Seen, d.isCauseAt)
		return b
	}
	if h := f.broken; h != nil && d.isProven(h) {
		isLink := h.Problem() == walk.NoNeighbor || h.Problem() == walk.LinkDown
		b, _ := span(f.hops, walk.Unknown, func(o *walk.Hop) bool {
			return o.Name == h.Name || isLink && o.Name == answeredBy[h.Name]
		})
		return b
	}
	if b, ok := span(f.hops, walk.Unknown, d.isCauseAt); ok && d.isLostAtCause() && f.broken == nil {
		return b
	}
	return d.bracketByReceipts(f)
}

// isLostAtCause reports whether the packets are lost at the place of a proven cause.
func (d *diagnosis) isLostAtCause() bool {
	// Such packets are lost at another machine, or by their TTL.
	isLostLater := d.Result.Kind == causes.AddressConflict || d.Cause == causes.SysctlWrong
	return d.Result.Proof == causes.Shown && d.Lost != locate.Unclear && !isLostLater
}

// isTested reports whether a walk follows the probes of the experiment that proves the cause, or the replies that the
// culprit drops.
func (d *diagnosis) isTested(f *followed) bool {
	t := d.provenBy
	if t == nil {
		return false
	}
	areRepliesDropped := d.hasArrived && t.from == d.dropNode(&d.Result)
	return f.direction == t.direction && !areRepliesDropped ||
		f.direction == direction{t.to, t.from} && areRepliesDropped
}

// bracketByReceipts is the whole walk; no hop if the direction is unknown.
func (d *diagnosis) bracketByReceipts(f *followed) bracket {
	b, _ := span(f.hops, walk.Unknown, func(*walk.Hop) bool { return d.Lost != locate.Unclear })
	return b
}

// isCauseAt reports whether the cause may lie on a hop.
func (d *diagnosis) isCauseAt(h *walk.Hop) bool {
	return h.Layer()&d.layer() != 0 && (d.Culprit == none || h.Name == walk.Fabric || h.Node == d.Name(d.Culprit))
}

func (d *diagnosis) isDroppedAt(h *walk.Hop) bool { return d.isDrop && d.isCauseAt(h) }

// isProven reports whether a broken hop stops the packets. Another routing table or a translated tunnel address may be
// intended, and failing host paths say nothing of the place.
func (d *diagnosis) isProven(h *walk.Hop) bool {
	mayBeIntended := h.Problem() == walk.WrongTable || h.Problem() == walk.OutsideEnd
	return d.Result.Proof >= causes.Answered && h.Name != walk.Fabric && (!mayBeIntended || d.Result.At == h.Layer())
}

// followsOtherPackets reports whether a walk follows requests between a pod and a host where only replies are lost,
// which take another way.
func (in *Input) followsOtherPackets(f *followed) bool {
	kind := in.KindToFollow()
	class, isKnown := in.classOf(f.direction, kind)
	return (kind == hp || kind == ph) && (isKnown && class == locate.Fine || in.Facts.AreAnswersLost())
}

// bestWalk returns the walk that shows most, or nil if none shows anything.
func (d *diagnosis) bestWalk() (best *followed) {
	most := 0
	for i := range d.walks {
		if rank := d.rankOf(&d.walks[i]); rank > most {
			best, most = &d.walks[i], rank
		}
	}
	return best
}

// rankOf says how much a walk shows; 0 for nothing.
func (d *diagnosis) rankOf(f *followed) int {
	_, hasDrop := span(f.hops, "", d.isDroppedAt)
	switch {
	case d.isTested(f) && !d.followsOtherPackets(f) && (hasDrop || d.layer() == walk.Network):
		return 6
	case d.broken != nil && f.broken == d.broken.Hop && !d.isDrop:
		return 5
	case f.broken != nil:
		return 2
	case d.followsOtherPackets(f), d.isDrop && !hasDrop:
		return 0
	case hasDrop && f.from == d.From:
		return 4
	case hasDrop:
		return 3
	}
	return 1
}

// replyWalk follows the replies of a pod to a host that drops them, or returns nil. They go to the address of the
// host's tunnel if the request came by one.
func (d *diagnosis) replyWalk() *followed {
	if d.KindToFollow() != hp || len(d.walks) == 0 || !d.isDrop || d.layer() != walk.Input {
		return nil
	}
	f := &followed{direction: direction{d.walks[0].from + d.walks[0].to - d.Culprit, d.Culprit}}
	if t := d.provenBy; d.Culprit == none {
		if t == nil || t.from == t.to {
			return nil
		}
		f.direction = direction{t.to, t.from}
	}
	p := d.path(f.direction)
	p.To.HostAddr = cmp.Or(p.Tunnel().Address(p.To.HostAddr.Is6()), p.To.HostAddr)
	p.FromPod, p.ToPod = true, false
	f.hops = p.Follow()
	for i, h := range f.hops {
		if h.State == walk.Broken { // there is no healthy walk to compare it with
			f.hops[i] = walk.Hop{Name: h.Name, Node: h.Node, State: walk.NotTold, Fact: h.Fact}
		}
	}
	return f
}

// shownWalk returns the walk of the finding and its path. No hop that may be at fault has the state ok.
func (d *diagnosis) shownWalk() ([]walk.Hop, causes.Selector) {
	f, kind := d.bestWalk(), d.KindToFollow()
	if f == nil {
		f, kind = d.replyWalk(), ph
	}
	if f == nil {
		return nil, causes.Selector{}
	}
	hops, b, blamed := slices.Clone(f.hops), d.bracket(f), d.Stats.Names(d.Suspects())
	for i := range hops {
		h, packet := &hops[i], b.packetAt(i)
		switch {
		case f.broken != nil && h.Name == f.broken.Name:
			*h = *f.broken
			h.Expected = h.ExpectedWithExample()
		case b.first == b.last && d.isDroppedAt(h):
			fact := d.Result.Facts[0]
			h.State, h.Fact, h.Value, h.Expected = walk.Broken, fact.Fact, fact.Value, fact.Expected
		case h.Node == d.Name(d.Node) && !d.isFresh(d.Node): // its snapshot is from before the fault
			*h = walk.Hop{Name: h.Name, Node: h.Node, State: walk.NotTold, Fact: h.Fact}
		case h.State == walk.OK && isAmong(h, blamed) && (packet == walk.Lost || b.first == len(hops)):
			h.State = walk.Opaque
		}
		h.Packet = packet
	}
	return hops, causes.Selector{
		Path: kind.String(), Source: d.Name(f.from), Destination: d.Name(f.to),
		Family: d.Stats.Family.String(),
	}
}

// isAmong reports whether a hop is on one of the blamed nodes or between them. Without any, every hop is.
func isAmong(h *walk.Hop, blamed []string) bool {
	return len(blamed) == 0 || h.Name == walk.Fabric || slices.Contains(blamed, h.Node)
}

// layer returns where the cause lies.
func (d *diagnosis) layer() walk.Layer { return d.withoutPods(cmp.Or(d.Result.At, d.ruleLayer())) }

func (d *diagnosis) ruleLayer() walk.Layer {
	if d.rule == nil {
		return d.Rule.At
	}
	return d.rule.At
}

func (in *Input) withoutPods(l walk.Layer) walk.Layer {
	if in.isPlainHosts {
		return l &^ (walk.Pod | walk.PodLink)
	}
	return l
}
