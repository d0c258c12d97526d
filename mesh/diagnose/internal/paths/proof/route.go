package proof

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/dataplane"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/internal/nodestate"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
	"netchecker/mesh/diagnose/walk"
	"netchecker/probe/evidence"
)

const (
	atRoutes = atDead &^ atGroups

	hopDetail = "On {hopNode}, the {what} is {got}."
	// ownRouteDetail follows a title that names the node.
	ownRouteDetail = "The look-up of the {what} returns \"{got}\"."
	routeDetail    = "On {hopNode}, the look-up of the {what} returns \"{got}\"."
)

var routeRules = []Rule{
	{
		Cause: causes.RPFilterDrop, Symptoms: atRoutes, Eval: reversePath, Secondary: true, At: walk.Forward,
		Title: "The reverse path filter (rp_filter) {probably}drops packets on {holder}", Detail: "{found}",
		Cluster: message.Text{
			Title:  "The reverse path filter (rp_filter) {probably}drops packets across the cluster",
			Detail: "Seen on {holder}: {found}",
		},
	},
	{
		Cause: causes.RouteMissing, Symptoms: atNodeItself | atNodeInside,
		Eval:  brokenAt{at: []string{walk.Routing, walk.OuterRoute}, side: ownSide}.withoutRoute(),
		Title: "{node} has no route to {address}", Detail: ownRouteDetail,
	},
	{
		Cause: causes.BGPSessionDown, Symptoms: atPair, Eval: pairWithoutSession,
		Title:  "{from} and {to} have no BGP session with each other",
		Detail: "Both have sessions with other nodes, and neither has a route to the other's pods.",
	},
	{
		Cause: causes.BGPSessionDown, Symptoms: atPods | atNodeCut, Eval: withdrawn(false),
		Title: "The BGP daemon of {node} has no session", Detail: "{found}",
	},
	{
		Cause: causes.RoutesWithdrawn, Symptoms: atPods | atNodeCut, Eval: withdrawn(true),
		Title: "Other nodes have no route to the pods of {node}", Detail: "{node} has BGP sessions. {found}",
		Remedy: remedy.AnnounceRoutes,
	},
	{
		Cause: causes.RoutesWithdrawn, Symptoms: atPair, Eval: neitherRoute,
		Title: "{from} and {to} have no route to each other's pods", Detail: routeDetail,
		Remedy: remedy.AnnounceRoutes,
	},
	{
		Cause: causes.RouteMissing, Symptoms: atPair,
		Eval:  brokenAt{at: []string{walk.Routing, walk.OuterRoute}}.withoutRoute(),
		Title: "{from} has no route to {address} of {to}", Detail: ownRouteDetail,
	},
	{
		Cause: causes.NeighborWrong, Symptoms: atPair | atNodeItself | atCluster,
		Eval:   brokenAt{at: []string{walk.OuterRoute}}.by(walk.WrongMAC),
		Title:  "Wrong ARP entry on {hopNode}",
		Detail: "The {what} is {got}, which no interface of that node has.",
	},
	{
		Cause: causes.TunnelMismatch, Symptoms: atGroups, Eval: partsDiffer,
		Title:  "The pod network is split into two data planes",
		Detail: "Of {groups}, one part routes its pods by {got} and the other by {want}. " + routeDetail,
	},
	{
		Cause: causes.RoutesWithdrawn, Symptoms: atPods | atGroups | atCluster,
		Eval:  firstOf(brokenAt{at: []string{walk.Routing}}.withoutRoute(), routesLostEverywhere),
		Title: "Routes to pods of {others} are missing on {holder}", Detail: "{found}",
	},
	{
		Cause: causes.RouteBlackholed, Symptoms: atDead, Eval: brokenAt{}.by(walk.Refused),
		Title: "A route or rule on {hopNode} discards packets", Detail: ownRouteDetail,
	},
	{
		Cause: causes.RouteMissing, Symptoms: atPods | atCluster,
		Eval:  brokenAt{at: []string{walk.SourcePod, walk.DestinationPod}, side: ownSide}.by(walk.NoRoute),
		Title: "The agent's pod on {node} has no route to others", Detail: ownRouteDetail,
		Cluster: message.Text{
			Title: "Agents' pods have no route to others", Remedy: remedy.ConfigurePodFamily,
		},
	},
	{
		Cause: causes.RouteWrong, Symptoms: atPods | atPair,
		Eval:  brokenAt{at: []string{walk.SourcePod}, side: ownSide}.astray(walk.WrongWay, walk.WrongTable),
		Title: "The agent's pod on {node} sends by a wrong interface", Detail: strayDetail,
	},
	{
		Cause: causes.RouteMissing, Kind: causes.PodAttachmentBroken, Symptoms: atCluster,
		Eval:  brokenAt{at: []string{walk.Delivery}}.by(walk.NoRoute),
		Title: "Nodes have no route to their own pods", Detail: routeDetail,
	},
	{
		Cause: causes.RouteWrong, Symptoms: atDead, Eval: routeAstray,
		Title: "Wrong route on {hopNode}", Detail: strayDetail + " {found}",
	},
	{
		Cause: causes.IPForwardOff, Kind: causes.ForwardingBroken, Symptoms: atRoutes, Eval: forwardingOff,
		Counters: []evidence.Counter{evidence.IPInAddrErrors},
		Title:    "Forwarding is off on {holder}", Detail: "{setting}=0, so pod traffic is not routed.",
		Cluster: message.Text{Title: "Forwarding is off across the cluster"},
	},
	{
		Cause: causes.TunnelMismatch, Symptoms: atDead, Eval: tunnelsDiffer,
		Title: "Nodes use different tunnels for each other's pods", Detail: "{found}",
	},
	{
		Cause: causes.OverlayDeviceMissing, Symptoms: atRoutes, Eval: brokenAt{}.by(walk.LinkMissing),
		Title: "The tunnel device does not exist on {hopNode}", Detail: "Peers send to that node's {what}.",
	},
	{
		Cause: causes.VXLANPortMismatch, Symptoms: atDead, Eval: brokenAt{}.by(walk.Unlike),
		Title:  "The tunnels of nodes have different settings",
		Detail: "The {what} is {got} on {hopNode}, and {want} at the other end.",
	},
	{
		Cause: causes.PodLinkDown, Symptoms: atRoutes,
		Eval:  brokenAt{at: []string{walk.SourcePod, walk.IntoNode, walk.Delivery}}.by(walk.LinkDown),
		Title: "A pod's link is down on {hopNode}", Detail: "The {what} is {got}.",
	},
}

const strayDetail = "The {what} is \"{got}\" ({reference}: \"{want}\")."

// astray is like brokenAt.by, and also sets the {reference} of strayDetail. That names the healthy route of the
// comparison, since its next hop may be wrong for the broken one.
func (b brokenAt) astray(problem walk.Problem, others ...walk.Problem) func(*Input) *Result {
	return func(in *Input) *Result {
		v := b.by(problem, others...)(in)
		if v == nil {
			return nil
		}
		v.Args.Reference = "expected"
		if example := in.broken.Example(); example != "" {
			v.Args.Reference = "working " + example
		}
		return v
	}
}

// withoutRoute is by(walk.NoRoute), unless the node has the route and the look-up failed for the source address.
func (b brokenAt) withoutRoute() func(*Input) *Result {
	return func(in *Input) *Result {
		v := b.by(walk.NoRoute)(in)
		if v == nil || in.isSourceUnrouted(in.broken) {
			return nil
		}
		h := in.broken
		v.Args.Found, v.Args.Holder, v.Args.Others = describeRoute(h), h.Hop.Node, "other nodes"
		if h.shared > 1 && h.at != in.Node {
			v.Args.Holder = "several nodes"
		}
		if h.to == in.Node {
			v.Args.Others = in.Name(h.to)
		}
		return v
	}
}

func (in *Input) isSourceUnrouted(h *brokenHop) bool {
	source, destination := in.KindToFollow().Ends()
	s, to := in.Host(h.at), in.Addr(h.to, destination)
	a := s.Answer(evidence.Question{Source: in.Addr(h.from, source), Destination: to})
	own, _ := nodestate.RouteTo(s, to)
	return h.Name == walk.Routing && a != nil && a.Errno != 0 && own.IsSpecific()
}

// routeAstray looks for a route that leads elsewhere than on healthy nodes.
func routeAstray(in *Input) *Result {
	v := brokenAt{}.astray(walk.WrongWay)(in)
	if v == nil {
		return nil
	}
	_, destination := in.KindToFollow().Ends()
	r, _ := nodestate.RouteTo(in.Host(in.broken.at), in.Addr(in.broken.to, destination))
	if other := in.nodeAt(r.Via); other != none && other != in.broken.to {
		v.Args.Found = fmt.Sprintf("%v is the address of %s.", r.Via, in.Name(other))
	}
	return v
}

// forwardingOff looks for a device of the path that does not forward. Walks miss those that only replies enter by.
func forwardingOff(in *Input) *Result {
	v := brokenAt{}.by(walk.NoForwarding)(in)
	if v != nil {
		v.Args.Setting, v.Args.Holder = v.Args.What, in.broken.Hop.Node
		if v.Culprit == none {
			v.Args.Holder = "several nodes"
		}
	} else if !in.Cells.Touches(hh) {
		v = sysctl(mesh.IPv4, "net.ipv4.conf.DEV.forwarding").becomes(0, onPath&^onPodInterface)(in)
	}
	return v
}

// reversePath looks for a node whose reverse path filter refuses the lost packets. IPv6 has no such filter.
func reversePath(in *Input) *Result {
	h := in.broken
	switch {
	case in.Stats.Family != mesh.IPv4, h.lacksRoute(): // without a route back, no setting of the filter helps
		return nil
	case in.hasWrongWayBack():
		return nil
	case h != nil && h.Problem() == walk.ReversePath:
		return in.refusedSource(h)
	case (in.Alone || in.IsCluster()) && h != nil && h.Problem() == walk.NoNeighbor:
		return in.refusedBesideDeadEnd()
	case in.Scope == locate.ScopePair:
		return cmp.Or(in.refusedPods(in.From, in.To), in.refusedPods(in.To, in.From))
	case !in.isRoutedWell(): // the packets are stopped elsewhere
		return nil
	}
	return in.onTested(func(n int) *Result { return in.countsRefusals(n, "") })
}

// refusedSource reports the kernel's answer that it refuses a walk's packet.
func (in *Input) refusedSource(h *brokenHop) *Result {
	v, s := in.hopResult(h), in.Host(h.at)
	source, destination := in.KindToFollow().Ends()
	v.Args.Holder, v.Args.Device = h.Hop.Node, ""
	for i := range s.Answers {
		a := &s.Answers[i]
		if a.Errno == evidence.ErrnoReversePath && a.Source == in.Addr(h.from, source) &&
			a.Destination == in.Addr(h.to, destination) {
			v.Args.Device = a.Incoming
			in.addFilter(v, h.at, a.Incoming)
			in.addRouteBack(v, h.at, a.Source, a.Incoming)
			v.Facts = append(v.Facts, in.growing(h.at, []evidence.Counter{evidence.IPReversePathFilter})...)
			break
		}
	}
	return v
}

// refusedBesideDeadEnd looks for a node that refuses its peers, and whose way back gets no answer to ARP. That way may
// be wrong, or the peers refuse it alike, so this proves nothing.
func (in *Input) refusedBesideDeadEnd() *Result {
	return firstResult(in.walks, func(f followed) *Result {
		at := slices.IndexFunc(f.hops, func(h walk.Hop) bool { return h.Problem() == walk.ReversePath })
		if at < 0 || f.hops[at].Name != walk.Arrival || !in.isFresh(f.to) {
			return nil
		}
		v := in.refusedSource(&brokenHop{Hop: &f.hops[at], direction: f.direction, at: f.to, shared: 1})
		v.Proof = causes.Eliminated
		return v
	})
}

// refusedPods looks for a node that counts refusals, and whose route to another's pods leaves by an unusual device.
func (in *Input) refusedPods(from, n int) *Result {
	source, usual := in.Addr(from, mesh.Pod), in.PodDevice(n)
	back, isKnown := nodestate.RouteTo(in.Host(n), source)
	if !isKnown || usual == "" || back.Dev == usual || !in.Both && n != in.To {
		return nil
	}
	v := in.countsRefusals(n, usual)
	if v != nil {
		v.From, v.To, v.Both, v.Args.Device = from, n, false, usual
		in.addRouteBack(v, n, source, usual)
	}
	return v
}

const countsRefused = "IPReversePathFilter counts the lost probes."

// countsRefusals looks for a filter on one device, or on any if dev is empty, that counts the lost probes.
func (in *Input) countsRefusals(n int, dev string) *Result {
	s, v := in.Host(n), in.countedOn(n, evidence.IPReversePathFilter)
	if s == nil || v == nil {
		return nil
	}
	if l := in.linkRefusingAll(n, dev); l != nil {
		in.addFilter(v, n, l.Name)
		v.Args.Device = l.Name
		v.Args.Found += " That device has no address, so only 0 admits its packets. " + countsRefused
		return v
	}
	for _, l := range s.Links {
		name, mode := rpFilter.read(in, s, l.Name)
		if mode != 1 && name != "" || l.Kind == "loopback" || cmp.Or(dev, l.Name) != l.Name {
			continue
		}
		in.addFilter(v, n, l.Name)
		v.Args.Found = message.Join(v.Args.Found, countsRefused)
		if dev == "" && in.IsNode() && in.Cells.Touches(hh) && len(in.Healthy) > 0 {
			peer := in.Addr(in.Healthy[0], mesh.Host)
			if back, _ := nodestate.RouteTo(s, peer); back.Dev != l.Name && in.Uplink(n) == s.Link(l.Name) {
				in.addRouteBack(v, n, peer, l.Name)
			}
		}
		return v
	}
	return nil
}

// linkRefusingAll returns a link of pod traffic that refuses all sources, preferably that of the agent's pod; or nil.
// There is none to look for if the lost packets are known to arrive by dev.
func (in *Input) linkRefusingAll(n int, dev string) (found *evidence.Link) {
	if dev != "" || in.Cells.Touches(hh) {
		return nil
	}
	own, links := in.podPort(n), in.Host(n).Links
	for i := range links {
		if l := &links[i]; in.refusesAllSources(n, l) && (found == nil || l.Name == own) {
			found = l
		}
	}
	return found
}

// refusesAllSources reports whether the reverse path filter drops all that a pod's link or an eBPF tunnel hands to the
// kernel. On a device without an address even the loose mode needs a route back by it, and these have none.
func (in *Input) refusesAllSources(n int, l *evidence.Link) bool {
	s := in.Host(n)
	if _, mode := rpFilter.read(in, s, l.Name); mode == rpOff || l.Master != "" || l.Address(false).IsValid() {
		return false
	}
	back, isKnown := nodestate.RouteTo(s, in.Addr(n, mesh.Pod))
	isBypassed := isKnown && dataplane.IsCiliumLink(back.Dev) && !walk.IsPodLink(s.Link(back.Dev))
	return l.Encapsulation().TakesMetadata || isBypassed && dataplane.IsCiliumPodLink(l.Name)
}

// addFilter adds what was read of a device's reverse path filter to a result.
func (in *Input) addFilter(v *Result, n int, dev string) {
	if name, mode := rpFilter.read(in, in.Host(n), dev); name != "" {
		v.Facts = append(v.Facts, in.NewFact(n, name, fmt.Sprint(mode), ""))
		v.Args.Found = fmt.Sprintf("%s is %d.", name, mode)
	}
}

func (in *Input) addRouteBack(v *Result, n int, source netip.Addr, incoming string) {
	if back, isKnown := nodestate.RouteTo(in.Host(n), source); isKnown {
		v.Facts = append(v.Facts, in.NewFact(n, "route to "+source.String(), back.String(), "dev "+incoming))
		v.Args.Found = message.Join(v.Args.Found,
			fmt.Sprintf("Packets from %v arrive on %s, but the route back is %q.", source, incoming, back))
	}
}

// routesLostEverywhere looks for nodes that all have only a wider route left to the pods of others.
func routesLostEverywhere(in *Input) *Result {
	if in.Scope != locate.ScopeCluster || in.Cells.Touches(hh) {
		return nil
	}
	v := onLostPackets(func(l *lookup) *Result {
		if l.network == mesh.Pod || l.node == l.to {
			return nil
		}
		return l.changed(causes.RouteMissing)
	})(in)
	if v != nil {
		v.Kind, v.Args.Others = causes.RoutingBroken, "other nodes"
		v.Args.Found = fmt.Sprintf("The %s is %q (%q before the fault).", v.Args.Setting, v.Args.Got, v.Args.Want)
	}
	return v
}

// tunnelOfSuspect is tunnelName or, if the suspect lacks that device, the tunnel by which it sends itself or did before
// the trouble: in the middle of a migration, each data plane has its own. It is "" if that is not known and the
// suspect's pods are attached by another data plane than those of healthy nodes.
func (in *Input) tunnelOfSuspect() string {
	name, s := in.TunnelName(), in.Host(in.Node)
	if s == nil || name != "" && s.Link(name) != nil || name == "" && !in.IsTunnelled() {
		return name
	}
	for _, at := range []*Input{in, in.recalled(in.Node)} {
		if at != nil && at.isTunnel(in.Node, at.PodDevice(in.Node)) {
			return at.PodDevice(in.Node)
		}
	}
	if !in.AttachesAlike(in.Node) {
		return ""
	}
	return name
}

// podNICDown looks for a suspect that has no routes to pods, since the interface is down by which healthy nodes have
// theirs: the kernel drops routes with their interface, routing daemons withdraw them when its carrier is lost.
func podNICDown(in *Input) *Result {
	h := in.broken
	if !h.lacksRoute() || h.side != ownSide {
		return nil
	}
	name := nodestate.Majority(in.Comparison, func(n int, _ *evidence.Snapshot) (string, bool) {
		dev := in.PodDevice(n)
		return dev, dev != ""
	})
	idle := in.idleLink(h.at, in.Host(h.at).Link(name))
	if idle == nil || in.isTunnel(h.at, name) || in.isSwitchPort(h.at, name) ||
		in.Host(h.at).Link(name).Kind == "bridge" {
		return nil
	}
	v := in.hopResult(h)
	v.Facts, v.Args = append(idle.Facts, v.Facts...), idle.Args
	return v
}

// reachesPods reports whether a node sends to pods of healthy nodes as can be right by another device than the one
// named: to these nodes themselves, or by a tunnel. Nodes differ so while the CNI is exchanged.
func (in *Input) reachesPods(n int, but string) bool {
	s, right, asked := in.Host(n), 0, 0
	for _, m := range in.Healthy[:min(len(in.Healthy), nodestate.MaxWitnesses)] {
		r, ok := nodestate.RouteTo(s, in.Addr(m, mesh.Pod))
		if !ok || m == n {
			continue
		}
		asked++
		l := s.Link(r.Dev)
		leadsThere := r.Via == in.Addr(m, mesh.Host) || l != nil && l.Up && walk.IsTunnel(l.Kind)
		if r.IsSpecific() && r.Dev != but && leadsThere {
			right++
		}
	}
	return 2*right > asked
}

// neitherRoute looks for two nodes that speak BGP, of which neither has a route to the other: their session is lost.
func neitherRoute(in *Input) *Result {
	speaksBGP := func(n int) bool { return in.Host(n).Listens("tcp", 179) }
	if !speaksBGP(in.A) || !speaksBGP(in.B) || in.unrouted(true) == nil || in.unrouted(false) == nil {
		return nil
	}
	v := in.hopResult(in.broken)
	v.Both = true
	return v
}

// unrouted is the hop at which senders have no route for what leaves the suspect, or for what is sent to it; nil where
// they have one.
func (in *Input) unrouted(outward bool) *brokenHop {
	h := in.sharedIn(outward)
	if !h.lacksRoute() || h.at != h.from || in.isSourceUnrouted(h) {
		return nil
	}
	return h
}

// plainRoutes reports by a result without a cause that routes alone carry the packets that were followed.
func plainRoutes(in *Input) *Result {
	isHidden := func(h walk.Hop) bool {
		return h.Name == walk.Encapsulation || h.State == walk.Opaque ||
			h.Name == walk.Routing && h.State == walk.NotTold
	}
	if in.Kind != causes.OverlayBroken || in.tunnel != "" || len(in.walks) == 0 || in.anyHop(isHidden) {
		return nil
	}
	return in.result()
}

// tunnelsDiffer looks for two nodes that have routes to each other's pods, by a tunnel of which one has no end.
func tunnelsDiffer(in *Input) *Result {
	h := in.broken
	if h == nil || h.Problem() != walk.LinkMissing {
		return nil
	}
	there, _ := nodestate.RouteTo(in.Host(h.from), in.Addr(h.to, mesh.Pod))
	back, _ := nodestate.RouteTo(in.Host(h.to), in.Addr(h.from, mesh.Pod))
	if !there.IsSpecific() || !back.IsSpecific() || there.Dev == back.Dev {
		return nil
	}
	v, from, to := in.hopResult(h), in.Name(h.from), in.Name(h.to)
	v.Facts = []causes.Fact{in.NewFact(h.from, "route to pods of "+to, there.String(), "dev "+back.Dev)}
	v.Args.Found = fmt.Sprintf("%s sends to pods of %s by %s; replies take %s.", from, to, there.Dev, back.Dev)
	return v
}

// partsDiffer looks for two parts of a cluster that have no routes to each other's pods, and tunnels of their own.
func partsDiffer(in *Input) *Result {
	h := in.broken
	if !h.lacksRoute() || len(in.Groups) != 2 {
		return nil
	}
	near, isNearTunnel := in.deviceWithin(in.Groups[0])
	far, isFarTunnel := in.deviceWithin(in.Groups[1])
	if near == "" || far == "" || near == far || !isNearTunnel && !isFarTunnel {
		return nil
	}
	v := in.hopResult(h)
	v.Args.Got, v.Args.Want = near, far
	return v
}

// deviceWithin is the device by which most of some nodes send to each other's pods, "" for none, and whether that is a
// tunnel.
func (in *Input) deviceWithin(nodes []int) (device string, isTunnel bool) {
	counts, asked := map[string]int{}, 0
	for i, n := range nodes[:min(len(nodes), nodestate.MaxWitnesses)] {
		m := nodes[(i+1)%len(nodes)]
		if r, isKnown := nodestate.RouteTo(in.Host(n), in.Addr(m, mesh.Pod)); m != n && isKnown {
			if asked++; r.IsSpecific() {
				counts[r.Dev]++
			}
			isTunnel = isTunnel || in.isTunnel(n, r.Dev)
		}
	}
	if device = locate.Commonest(counts); 2*counts[device] <= asked {
		return "", false
	}
	return device, isTunnel
}

// pairWithoutSession looks for two nodes without routes to each other's pods whose BGP daemons have sessions only with
// other nodes. With route reflectors, they have none with any node.
func pairWithoutSession(in *Input) *Result {
	v := neitherRoute(in)
	lacks := func(n, m int) bool {
		bgp := in.Host(n).BGP
		return bgp != nil && in.isFresh(n) && !slices.Contains(bgp.Peers, in.Addr(m, mesh.Host)) &&
			slices.ContainsFunc(bgp.Peers, func(a netip.Addr) bool { return in.nodeAt(a) != none })
	}
	if v == nil || !lacks(in.A, in.B) || !lacks(in.B, in.A) {
		return nil
	}
	v.Facts = append(v.Facts, in.NewFact(in.A, "BGP session with "+in.Name(in.B), "none", "one, as with other nodes"))
	return v
}

// withdrawn returns the Eval for a node to whose pods others have no route, and whose BGP daemon has sessions or none.
// After a session ends, either side may keep its routes for a while.
func withdrawn(hasSessions bool) func(*Input) *Result {
	return func(in *Input) *Result {
		if !in.isFresh(in.Node) || in.Host(in.Node).BGP == nil || !in.AreRoutesAnnounced() {
			return nil
		}
		h, sessions := in.unrouted(false), len(in.Host(in.Node).BGP.Peers)
		if h == nil && sessions == 0 {
			h = in.unrouted(true)
		}
		if h == nil || hasSessions != (sessions > 0) {
			return nil
		}
		v := in.hopResult(h)
		v.Args.Found = describeRoute(h)
		v.Facts = append(v.Facts, in.NewFact(in.Node, "BGP sessions", fmt.Sprint(sessions), "some"))
		return v
	}
}

func describeRoute(h *brokenHop) string {
	return fmt.Sprintf("On %s, the look-up of the %s returns %q.", h.Hop.Node, h.Fact, h.Value)
}

// nextHopRules are about who answers for the next hops in a node's own network.
var nextHopRules = []Rule{
	{
		Cause: causes.RouteMissing, Kind: causes.PodAttachmentBroken, Symptoms: atPodLink | atCluster,
		Eval: unansweredPods, At: walk.Routes | walk.PodLink, Title: "The default route is missing on {holder}",
		Detail: "Without a route to the pods' link-local gateway, the kernel does not answer ARP for it.",
	},
	{
		Cause: causes.NeighborWrong, Symptoms: atNodeCut | atPair, Eval: strayRouter,
		Title: "{node} has a wrong ARP entry for its router", Detail: settingDetail,
	},

	{
		Cause: causes.NeighborWrong, Symptoms: atNodeCut | atCluster, Eval: onLostPackets(sharedStaticEntry),
		Title:  "Permanent ARP entries on {holder} are {probably}wrong",
		Detail: "The entries for {address} and for another node have the same MAC address {got}.",
	},
	{
		Cause: causes.NeighborWrong, Symptoms: atPods | atPair,
		Eval:   brokenAt{at: []string{walk.SourcePod}, side: peersSide}.by(walk.NotThere),
		Title:  "Pods have a wrong ARP entry for {address}",
		Detail: "The pod on {hopNode} resolves {address} to {got}, which neither that pod nor its node has.",
	},
	{
		Cause: causes.NeighborUnresolved, Symptoms: atOverlay | atForwarding | atPodIngress, Eval: podsUnresolved,
		Title:  "ARP for pods fails between {node} and other nodes",
		Detail: hopDetail,
	},
}

// unansweredPods looks for nodes without a default route where pods need one to find their gateway: Calico has the
// kernel answer in the stead of an address that no interface has. Its eBPF mode has a route for that.
func unansweredPods(in *Input) *Result {
	if in.Kind != causes.PodAttachmentBroken || !in.Runs(dataplane.CalicoNode) {
		return nil
	}
	return in.onMost(func(n int) *Result {
		s := in.Host(n)
		isTold := in.isFresh(n) && s.HasRead("routes") && !dataplane.HasForwarder(s)
		if !isTold || slices.ContainsFunc(s.Routes, isDefault) || !in.needsAnswer(n) {
			return nil
		}
		return in.shown(n, in.NewFact(n, "default route", "none", "one")).of(noDefaultRoute)
	})
}

func isDefault(r evidence.Route) bool { return r.Dst.Bits() == 0 && r.Dst.Addr().Is4() }

// needsAnswer reports whether the pod of a node's agent finds its gateway only if the node answers in the stead of
// that: other plugins write down its link address for the pod, or give it to an interface.
func (in *Input) needsAnswer(n int) bool {
	pod, _ := in.Snapshot(n, mesh.Pod)
	if pod == nil {
		return false
	}
	at := slices.IndexFunc(pod.Routes, isDefault)
	if at < 0 {
		return false
	}
	via := pod.Routes[at].Via
	nb := pod.Neighbor(via, "")
	isWritten := nb != nil && nb.State == evidence.NeighborPermanent
	return via.IsLinkLocalUnicast() && in.Host(n).Holder(via) == nil && !isWritten
}

// podsUnresolved looks for pods that are in the nodes' own network, where nobody finds them.
func podsUnresolved(in *Input) *Result {
	v := brokenAt{at: []string{walk.OuterRoute}}.by(walk.NoNeighbor)(in)
	if v == nil || in.Network == "host" || in.Cells.Known[hh][locate.In] == 0 { // or nobody knows of the nodes
		return nil
	}
	r, ok := nodestate.RouteTo(in.Host(in.broken.from), in.Addr(in.broken.to, mesh.Pod))
	if !ok || r.Via.IsValid() {
		return nil
	}
	return v
}

// strayRouter looks for a suspect whose lost packets go to a MAC address at which other nodes do not have that router.
// Some routers have several, so the entry must be permanent or the baseline known.
func strayRouter(in *Input) *Result {
	return onLostPackets(func(l *lookup) *Result {
		if l.sent(mesh.Host) == nil || in.Network != "host" {
			return nil
		}
		router, own := in.RouterOf(l.node)
		if own == nil || l.now.Route.Via != router || own.State != evidence.NeighborPermanent && l.was == nil {
			return nil
		}
		mac := setting[evidence.MAC]{by: allPeers}
		mac.read = func(_ *Input, s *evidence.Snapshot, _ string) (string, evidence.MAC) {
			if nb := s.Neighbor(router, ""); nb != nil && nb.State.Good() {
				return "link address of the router " + router.String(), nb.MAC
			}
			return "", evidence.MAC{}
		}
		v := mac.compare(in, device{onUplink, l.node, own.Dev}, anyChange)
		if v == nil || v.Args.Reference != onOtherNodes {
			return nil
		}
		return v
	})(in)
}
