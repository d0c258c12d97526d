package paths

import (
	"cmp"
	"fmt"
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
func (d *Diagnosis) bracket(f *followed) bracket {
	if b, ok := span(f.hops, choose(d.counted != "", walk.Seen, walk.Unknown), d.isDroppedAt); ok {
		return b
	}
	if h := f.broken; h != nil && d.isProven(h) {
		isLink := h.Problem() == walk.NoNeighbor || h.Problem() == walk.LinkDown
		b, _ := span(f.hops, walk.Unknown, func(o *walk.Hop) bool {
			return o.Name == h.Name || isLink && o.Name == answeredBy[h.Name]
		})
		return b
	}
	isLostLater := d.Kind == causes.AddressConflict || d.Cause == causes.SysctlWrong // at another machine, or by TTL
	if b, ok := span(f.hops, walk.Unknown, d.isCauseAt); ok && d.Proof == causes.Shown && d.Lost != locate.Unclear &&
		!isLostLater && f.broken == nil {
		return b
	}
	return d.bracketByReceipts(f)
}

// bracketByReceipts is the whole walk, up to a tunnel that receives nothing; no hop if the direction is unknown.
func (d *Diagnosis) bracketByReceipts(f *followed) bracket {
	isIdle := f.to == d.Node && d.Shape == locate.ShapeOverlay && d.isTunnelIdle(d.Node)
	b, _ := span(f.hops, walk.Unknown, func(h *walk.Hop) bool {
		return d.Lost != locate.Unclear && !(isIdle && h.Layer()&walk.Inbound&^walk.Input != 0)
	})
	return b
}

// isCauseAt reports whether the cause may lie on a hop.
func (d *Diagnosis) isCauseAt(h *walk.Hop) bool {
	return h.Layer()&d.layer() != 0 && (d.Culprit == none || h.Name == walk.Fabric || h.Node == d.Name(d.Culprit))
}

func (d *Diagnosis) isDroppedAt(h *walk.Hop) bool { return d.isDrop && d.isCauseAt(h) }

// isProven reports whether a broken hop stops the packets. Another routing table or a translated tunnel address may be
// intended, and failing host paths say nothing of the place.
func (d *Diagnosis) isProven(h *walk.Hop) bool {
	mayBeIntended := h.Problem() == walk.WrongTable || h.Problem() == walk.OutsideEnd
	return d.Proof >= causes.Answered && h.Name != walk.Fabric && (!mayBeIntended || d.Result.At == h.Layer())
}

// followsOtherPackets reports whether a walk follows requests between a pod and a host where only replies are lost,
// which take another way.
func (in *Input) followsOtherPackets(f *followed) bool {
	kind := in.kindToFollow()
	class, isKnown := in.classOf(f.direction, kind)
	return (kind == hp || kind == ph) && (isKnown && class == locate.Fine || areRepliesLost(in))
}

// bestWalk returns the walk that shows most, or nil if none shows anything.
func (d *Diagnosis) bestWalk() (best *followed) {
	most := 0
	for i := range d.walks {
		f, rank := &d.walks[i], 1
		_, hasDrop := span(f.hops, "", d.isDroppedAt)
		switch {
		case d.broken != nil && f.broken == d.broken.Hop && !d.isDrop:
			rank = 5
		case f.broken != nil:
			rank = 2
		case d.followsOtherPackets(f), d.isDrop && !hasDrop:
			rank = 0
		case hasDrop && f.from == d.From:
			rank = 4
		case hasDrop:
			rank = 3
		}
		if rank > most {
			best, most = f, rank
		}
	}
	return best
}

// replyWalk follows the replies of a pod to a host that drops them, or returns nil. They go to the address of the
// host's tunnel if the request came by one.
func (d *Diagnosis) replyWalk() *followed {
	if d.kindToFollow() != hp || len(d.walks) == 0 || !d.isDrop || d.layer() != walk.Input {
		return nil
	}
	f := &followed{direction: direction{d.walks[0].from + d.walks[0].to - d.Culprit, d.Culprit}}
	p := d.path(f.direction)
	if l := p.Tunnel(); l != nil {
		for _, own := range l.Addrs {
			if own.Addr().Is6() == p.To.HostAddr.Is6() && !own.Addr().IsLinkLocalUnicast() {
				p.To.HostAddr = own.Addr()
			}
		}
	}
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
func (d *Diagnosis) shownWalk() ([]walk.Hop, causes.Selector) {
	f, kind := d.bestWalk(), d.kindToFollow()
	if f == nil {
		f, kind = d.replyWalk(), ph
	}
	if f == nil {
		return nil, causes.Selector{}
	}
	hops, b, blamed := slices.Clone(f.hops), d.bracket(f), d.Stats.Names(d.suspects())
	for i := range hops {
		h, packet := &hops[i], b.packetAt(i)
		switch {
		case f.broken != nil && h.Name == f.broken.Name:
			*h = *f.broken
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
func (d *Diagnosis) layer() walk.Layer { return d.withoutPods(cmp.Or(d.Result.At, d.rule.At)) }

func (in *Input) withoutPods(l walk.Layer) walk.Layer {
	return choose(in.isPlainHosts, l&^(walk.Pod|walk.PodLink), l)
}

// oddHop describes a broken hop that no rule explains, unless it may be intended.
func (d *Diagnosis) oddHop() string {
	h := d.broken
	if h == nil || d.rule != d.pattern || isCluster(d.Input) || h.Name == walk.Fabric ||
		h.Problem() == walk.WrongTable || h.Problem() == walk.OutsideEnd {
		return ""
	}
	return fmt.Sprintf("On %s, one hop differs from healthy paths (%s: %s).", d.hopNode(), h.Fact, h.Value)
}
