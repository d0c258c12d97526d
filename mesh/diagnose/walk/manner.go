package walk

import (
	"net/netip"

	"netchecker/probe/evidence"
)

// manner is what ways to all nodes of one network share: what kind of device, and whether a route of its
// own decides. Names do not count: of interfaces and of pods' links each node has its own. A way that leads where
// it should has none to compare: nodes may differ in how they do that, as while the CNI is exchanged.
func (f *follower) manner(hop string, e *End, w *way) string {
	l := e.Host.Link(w.dev)
	isDefault := w.specified && !w.special
	isToPod := hop == Routing && f.ToPod
	if isExempt(hop, e, l) || isToPod && f.isOfTo(w.via) {
		return ""
	}
	switch {
	case l.IsTunnel() && isToPod && !isDefault:
		return f.mannerOfTunnel(e, l)
	case l.IsTunnel():
	case f.isByAnother(e, w):
		return byAnother
	case isToPod && !isDefault && f.mayBeOfTo(w.via):
		return ""
	}
	return f.mannerOfRoute(e, w)
}

// isExempt reports whether a link was not read, or is that of a single pod.
func isExempt(hop string, e *End, l *evidence.Link) bool {
	return l == nil && !e.Host.HasRead("links") || hop == Delivery && IsPodLink(l)
}

// mayBeOfTo reports whether a next hop may be the destination's node, since none of its addresses is known.
func (f *follower) mayBeOfTo(via netip.Addr) bool {
	return via.IsValid() && f.To.Host == nil && !f.To.HostAddr.IsValid()
}

// byAnother is the manner of a way by a node that is neither end of it. Healthy ways may differ from each other beside
// it: none of them has to share what is odd by itself.
const byAnother = "by another node"

// isByAnother reports whether the next hop is an address of another node than those at the ends.
func (f *follower) isByAnother(e *End, w *way) bool {
	return w.via.IsValid() && !f.isOfTo(w.via) && e.Host.Holder(w.via) == nil && f.Held != nil && f.Held(w.via) > 0
}

// endless is the manner of a way by a tunnel that the destination's node does not have, such as a VPN client's. Among
// nodes that send by tunnels it is the other end that is wrong.
const endless = "a tunnel without another end"

// mannerOfTunnel is manner for a tunnel. It may lead to the destination's node if that has it, too, or itself answers
// by one of another kind, which the source's node lacks: then the nodes have different ones.
func (f *follower) mannerOfTunnel(e *End, l *evidence.Link) string {
	switch {
	case f.To.Host == nil:
		return ""
	case f.twinOf(l) != nil:
		if f.isNear(e) && hidesEnds(l) { // nobody can see whether it leads there
			return l.Kind
		}
		return ""
	}
	back, ok := routeOf(f.To.Host, evidence.Question{Destination: f.source()})
	other := f.To.Host.Link(back.dev)
	if !ok {
		return ""
	}
	if other.IsTunnel() {
		if own := (&Path{From: f.To, To: f.From}).twinOf(other); own != nil && own.Up {
			return l.Kind
		}
		return ""
	}
	return endless
}

// mannerOfRoute is manner without exceptions, as far as default routes may be compared: nodes of other subnets are
// reached by the gateway, and what is of pods there by any card, but by no VPN of the node's own.
func (f *follower) mannerOfRoute(e *End, w *way) string {
	isDefault, text := w.specified && !w.special, deviceKind(e, w.dev)
	if f.ToPod && text == "bridge" && !w.via.IsValid() { // it leads to pods of its own network alone
		text += " of " + e.Host.Link(w.dev).Covering(f.destination()).Masked().String()
	}
	switch {
	case !isDefault && !f.ToPod && w.via.IsValid() && f.isNear(e):
		return text + ", by a gateway"
	case !isDefault:
		return text
	case f.isNear(e):
		return text + ", default route"
	case (f.FromPod || f.ToPod) && !IsTunnel(text):
		return ""
	default:
		return text
	}
}

// deviceKind is what kind of device a link of an end's node is, or its name where the link is not known.
func deviceKind(e *End, dev string) string {
	switch l := e.Host.Link(dev); {
	case l == nil:
		return dev
	case l == e.Host.Holder(e.HostAddr):
		return "the node's interface"
	case l.Kind != "":
		return l.Kind
	}
	return "another interface"
}
