package walk

import (
	"cmp"
	"net/netip"
	"slices"

	"netchecker/probe/evidence"
)

// State is what look-ups show of a hop's configuration. Packets may be lost at a hop that is ok.
type State string

// The states of a hop.
const (
	OK     State = "ok"
	Broken State = "broken"
	// Opaque hops may lose packets in a way that no look-up shows: by eBPF, Open vSwitch, keys or a packet filter.
	Opaque  State = "opaque"
	NotTold State = "not_told"
)

// Packet is what became of the lost packets at a hop.
type Packet string

// What is known of the lost packets.
const (
	// Seen means that a counter or a receipt at or beyond the hop shows them.
	Seen Packet = "seen"
	// Lost marks the bracket: the packets are lost at one of these hops.
	Lost       Packet = "lost"
	NotReached Packet = "not_reached"
	Unknown    Packet = "unknown"
)

// The names of the hops, in the order of the way.
const (
	SourcePod      = "source_pod"
	IntoNode       = "into_node"
	Routing        = "routing"
	Encapsulation  = "encapsulation"
	OuterRoute     = "outer_route"
	Fabric         = "fabric"
	Arrival        = "arrival"
	Delivery       = "delivery"
	DestinationPod = "destination_pod"
)

// Hop is one place on the packet's way.
type Hop struct {
	Name string `json:"hop"`
	// Node is the node asked, both with an arrow between them for the fabric.
	Node  string `json:"node"`
	State State  `json:"state"`
	// Packet is set in the walk of a finding.
	Packet Packet `json:"packet,omitempty"`
	// Fact is what was looked at, Value what it is there, Expected what it should be or is on the
	// healthy way beside it; "" where nothing needs saying.
	Fact     string `json:"fact"`
	Value    string `json:"value"`
	Expected string `json:"expected"`
	// Device is the interface that is broken, "" where it is something else.
	Device string `json:"-"`

	// way is what must be the same on healthy ways of the same kind, "" for nothing.
	way       string
	byDefault bool   // the default route decides
	isFar     bool   // the destination's node is in another subnet, to which the default route may lead
	isOwn     bool   // a route to this address alone decides
	isTunnel  bool   // it leads into a tunnel
	route     string // where it leads, as Value would have it
	// guessed says that it is what the node does with packets of its own: its kernel has not been asked about
	// this one, for which rules by source or interface may decide otherwise.
	guessed bool
	// led is where it leads, by the kind of device.
	led led
	by  string
	// problem classes what is broken, for those who name causes.
	problem Problem
	// example is the healthy hop that Expected was taken from, such as "route to 10.244.2.2 on node1".
	example string
}

// led is where a route leads.
type led struct {
	via   netip.Addr
	dev   string
	table uint32
}

// Example says which healthy hop has the expected value; "" where it is expected of this very hop. Another node has
// other interfaces and next hops.
func (h *Hop) Example() string { return h.example }

// ExpectedWithExample returns Expected with the healthy hop that it comes from, so that nobody copies the next hop of
// another path.
func (h *Hop) ExpectedWithExample() string {
	if h.example == "" {
		return h.Expected
	}
	return h.Expected + " (" + h.example + ")"
}

// Problem says in what way a hop is broken.
type Problem uint8

// The problems of hops.
const (
	NoProblem    Problem = iota
	LinkDown             // an interface is down or has no carrier
	LinkMissing          // an interface does not exist
	NoRoute              // the kernel knows no way, or the default route alone where healthy nodes have one of its own
	Refused              // a route or rule of type blackhole, unreachable or prohibit
	WrongWay             // a route that healthy nodes do not have in its place
	WrongTable           // the same, and rules lead to another table there
	NoForwarding         // the forwarding setting is off
	ReversePath          // the reverse path filter refuses the packet
	NoNeighbor           // no link address of the next hop
	NoEntry              // no forwarding entry for the tunnel's other end
	WrongEnd             // the tunnel's other end is not the destination's node
	OutsideEnd           // it is an address in none of that node's networks, which may be translated to it
	WrongMAC             // an entry has a link address that the destination's tunnel or interface does not have
	Unlike               // the tunnels of both ends differ in id or port
	NoListener           // nobody listens for the tunnel
	NotThere             // the pod does not have the address
)

// Problem says in what way the hop is broken.
func (h *Hop) Problem() Problem { return h.problem }

// Via returns the next hop of a route; the zero value if the destination is on the link, or the route is not known.
func (h *Hop) Via() netip.Addr { return h.led.via }

// ByDefault reports whether a route is but the default one.
func (h *Hop) ByDefault() bool { return h.byDefault }

// Through reports whether every hop was told and is ok: only then may what remains be blamed.
func Through(hops []Hop) bool {
	return len(hops) > 0 && !slices.ContainsFunc(hops, func(h Hop) bool { return h.State != OK || h.guessed })
}

// enough is how many healthy ways must agree before another one counts as broken for being different.
const enough = 2

// First returns the first hop that is broken and that no healthy way beside it has broken as well; nil
// when there is none. A hop that leads otherwise than on all healthy ways is broken, too, if there are
// at least two of these. before is the same way while it was well, nil where nobody remembers: what was so then has
// broken nothing.
func First(hops []Hop, healthy [][]Hop, before []Hop) *Hop {
	for i := range hops {
		h := hops[i]
		beside, was := hopsNamed(h.Name, healthy...), hopsNamed(h.Name, before)
		switch {
		// That nobody answers where a wrong route leads is but an effect of it.
		case (h.State == OK || h.problem == NoNeighbor) && h.way != "" && !h.isSame(was) && differs(&h, beside):
			return h.strayed(beside)
		case h.hasLostRoute(was, beside):
			return h.unrouted(was, beside)
		case h.State == Broken && !slices.ContainsFunc(beside, Hop.isBroken) &&
			!slices.ContainsFunc(was, h.isAsBroken):
			if h.Expected == "" {
				h.Expected, h.example = h.usual(beside)
			}
			return &h
		}
	}
	return firstLeft(hops, healthy, before)
}

// firstLeft returns the first hop that leads by another kind of device than it did before, where all healthy ways still
// lead by that: it may well lead to the right node.
func firstLeft(hops []Hop, healthy [][]Hop, before []Hop) *Hop {
	for i := range hops {
		h := hops[i]
		beside, was := hopsNamed(h.Name, healthy...), hopsNamed(h.Name, before)
		if h.State != OK || len(was) == 0 || was[0].State != OK || h.by == was[0].by || len(beside) < enough {
			continue
		}
		if !slices.ContainsFunc(beside, func(o Hop) bool { return o.State != OK || o.by != was[0].by }) {
			return h.strayed(beside)
		}
	}
	return nil
}

// strayed is the hop as one that is broken for leading elsewhere than healthy ones.
func (h Hop) strayed(beside []Hop) *Hop {
	model := h.modelAmong(beside)
	h.State, h.problem, h.Value, h.Expected = Broken, h.unlike(&beside[0]), h.route, model.route
	h.example = model.label()
	return &h
}

// hasLostRoute reports whether only the default route leads on to a node in another subnet, where a route of its own
// did before; where nobody remembers, where one does on all healthy ways to other subnets.
func (h *Hop) hasLostRoute(was, beside []Hop) bool {
	if h.State != OK || !h.byDefault || !h.isFar {
		return false
	}
	if len(was) > 0 {
		return was[0].State == OK && !was[0].byDefault
	}
	far := farAmong(beside)
	return len(far) >= enough && !slices.ContainsFunc(far, func(o Hop) bool { return o.byDefault })
}

func farAmong(beside []Hop) []Hop {
	return slices.DeleteFunc(slices.Clone(beside), func(o Hop) bool { return o.State != OK || !o.isFar })
}

// unrouted is the hop as one that is broken for want of a route.
func (h Hop) unrouted(was, beside []Hop) *Hop {
	h.State, h.problem, h.Value = Broken, NoRoute, h.route
	if len(was) > 0 {
		h.Expected, h.example = was[0].route, "as before"
		return &h
	}
	model := h.modelAmong(farAmong(beside))
	h.Expected, h.example = model.route, model.label()
	return &h
}

// Contradicting returns the hop as one whose route does not lead to the declared owner of the address.
func (h Hop) Contradicting(problem Problem, expected string) *Hop {
	h.State, h.problem, h.Value, h.Expected = Broken, problem, cmp.Or(h.route, h.Value), expected
	return &h
}

// isSame reports whether a hop led the same way before.
func (h *Hop) isSame(was []Hop) bool {
	return len(was) > 0 && was[0].State == OK && h.led == was[0].led
}

// isAsBroken reports whether another hop is broken in the same way.
func (h *Hop) isAsBroken(other Hop) bool {
	return other.State == Broken && h.Fact == other.Fact && h.Value == other.Value
}

// unlike says in what way a hop leads elsewhere than a healthy one. A rule that leads to another table may be meant so,
// but not one into a tunnel that others do not use; and where only the main table's default route is left, the routes
// that others have are missing.
func (h *Hop) unlike(healthy *Hop) Problem {
	isOther := h.led.table != healthy.led.table
	switch {
	case h.way == byAnother:
		return WrongWay
	case h.byDefault && !h.isFar && !healthy.byDefault && (!isOther || h.led.table == evidence.MainTable):
		return NoRoute
	case isOther && !h.isTunnel:
		return WrongTable
	case !isOther && healthy.isOwn && !h.isOwn:
		return NoRoute
	}
	return WrongWay
}

func hopsNamed(name string, all ...[]Hop) (list []Hop) {
	for _, hops := range all {
		if i := slices.IndexFunc(hops, func(h Hop) bool { return h.Name == name }); i >= 0 {
			list = append(list, hops[i])
		}
	}
	return list
}

func (h Hop) isBroken() bool { return h.State == Broken }
func (h Hop) label() string  { return h.Fact + " on " + h.Node }

// usual is what a healthy way has in the hop's place, and which way that is.
func (h *Hop) usual(list []Hop) (value, example string) {
	isBad := func(other Hop) bool { return other.State != OK }
	if list = slices.DeleteFunc(list, isBad); len(list) == 0 {
		return "", ""
	}
	model := h.modelAmong(list)
	return model.Value, model.label()
}

// modelAmong is the healthy hop that shows best how this one should be: that of another node to the same
// destination, since a node's own ways to others lead elsewhere.
func (h *Hop) modelAmong(beside []Hop) *Hop {
	isSame := func(other Hop) bool { return other.Fact == h.Fact }
	return &beside[max(0, slices.IndexFunc(beside, isSame))]
}

func differs(h *Hop, beside []Hop) bool {
	return len(beside) >= enough && !slices.ContainsFunc(beside, func(o Hop) bool {
		isUnlike := o.way != beside[0].way && h.way != byAnother
		return o.State != OK || o.way == h.way || isUnlike || h.way == endless && o.isTunnel
	})
}
