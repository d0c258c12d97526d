package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/test/sim"
)

// damage is what a fault does at one node. It has one of the fields after the name.
type damage struct {
	name    string
	packets func(node, peer int) sim.Fault
	// requests begins the names of the services or checks that fail.
	requests string
	// delayed begins the names of those that answer late.
	delayed string
}

func atNode(fault func(node int) sim.Fault) func(node, peer int) sim.Fault {
	return func(node, _ int) sim.Fault { return fault(node) }
}

var (
	deadTunnel = damage{name: "tunnel", packets: atNode(sim.PodNetworkDown)}
	deadDNS    = damage{name: "DNS", requests: "dns-"}
	damages    = []damage{
		deadTunnel, deadDNS,
		{name: "cut", packets: atNode(sim.CutNode)},
		{name: "pair", packets: sim.OneWayCut},
		{name: "MTU", packets: func(node, _ int) sim.Fault { return sim.MTUBlackHole(node, 1400) }},
		{name: "TCP", packets: func(node, _ int) sim.Fault { return sim.PortBlocked(node, probe.TCP) }},
		{name: "UDP", packets: func(node, _ int) sim.Fault { return sim.PortBlocked(node, probe.UDP) }},
		{name: "DNS Service", requests: "dns-vip"},
		{name: "API server", requests: "apiserver-"},
		{name: "lookups", requests: probe.CheckLookup},
		{name: "kube-proxy", requests: probe.CheckProxyHealth},
	}
)

// fault is a damage on nodes that may change.
type fault struct {
	damage
	nodes []int
	// peer is the other end of a pair.
	peer int
	// drops has the damage at each node.
	drops []sim.Fault
	// loss is the share of the packets to its node that an accepted fault loses.
	loss float64
	// isBrief is set if it lasts at most 30 s at a time on a node, and isPaused between two occurrences.
	isBrief, isPaused bool
	isIrregular       bool
	// exposed is since when it has broken something that nothing covers; 0 if it does not.
	exposed time.Duration
}

func (f *fault) moveTo(nodes ...int) {
	f.nodes = nodes
	f.drops = nil
	for _, node := range nodes {
		if f.packets != nil && node != f.peer {
			f.drops = append(f.drops, f.packets(node, f.peer))
		}
	}
}

func (f *fault) dropsPacket(p *sim.Packet) bool {
	return f != nil && slices.ContainsFunc(f.drops, func(drop sim.Fault) bool { return drop(p).Drop })
}

// dropsExchange reports whether a request or its small reply is lost.
func (f *fault) dropsExchange(request sim.Packet) bool {
	reply := request
	reply.Reply, reply.Size = true, 0
	return f.dropsPacket(&request) || f.dropsPacket(&reply)
}

func (f *fault) failsRequest(node int, name string) bool {
	return f.requests != "" && strings.HasPrefix(name, f.requests) && slices.Contains(f.nodes, node)
}

// carry is the network's fault.
func (s *script) carry(p *sim.Packet) sim.Verdict {
	drops := func(f *fault) bool { return !f.isPaused && f.dropsPacket(p) }
	return sim.Verdict{Drop: slices.ContainsFunc(s.faults, drops)}
}

func (s *script) addFault(d damage, nodes ...int) *fault {
	f := &fault{damage: d, peer: s.inService[0]}
	f.moveTo(nodes...)
	s.faults = append(s.faults, f)
	return f
}

// breakKnown begins a lasting fault on a node that no operation touches.
func (s *script) breakKnown() {
	node := s.take(1)[0]
	if s.oneIn(4) {
		s.known = s.addFault(damage{name: "loss"}, node)
		s.known.loss = pick(s, []float64{0.03, 0.2})
		s.Break("loss", sim.Loss(node, s.known.loss, s.seed))
	} else {
		s.known = s.addFault(s.orSlow(pick(s, damages)), node)
	}
	s.tell("accepted: %s at %d, with DNS on %v", s.known.name, node, s.dnsNodes)
}

// orSlow sometimes makes a service slow for all nodes, in place of another damage.
func (s *script) orSlow(d damage) damage {
	if !s.hasVariants() || s.oneIn(2) {
		return d
	}
	names := pick(s, []string{"dns-", "apiserver-"})
	return damage{name: "slow " + names, delayed: names}
}

// breakSomething begins a fault that lasts, comes and goes, wanders or spreads.
func (s *script) breakSomething() {
	s.hasFault = true
	s.lastFor(alertWithin + 45*time.Second)
	all := slices.Clone(s.inService)
	s.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	f := s.addFault(pick(s, damages), all[:pick(s, []int{1, 1, (len(all) + 1) / 2, len(all)})]...)
	shape, turn := "lasts", 0
	switch step := s.seconds(f.shortest(), 30); s.random.IntN(5) {
	case 0, 1:
		on, off := s.seconds(f.shortest(), f.shortest()+5), s.seconds(2, 20)
		f.isBrief = true
		if s.hasVariants() && s.oneIn(2) {
			shape = s.recurIrregularly(f, all)
			break
		}
		shape = fmt.Sprintf("for %v with pauses of %v", on, off)
		s.alternate(f, on, off)
	case 2:
		shape = fmt.Sprintf("wanders every %v", step)
		f.isBrief, s.hasSpread = true, true
		s.every(step, func() {
			f.moveTo(all[turn%len(all)])
			turn++
		})
	case 3:
		shape = fmt.Sprintf("spreads every %v", step)
		s.hasSpread = true
		s.every(step, func() {
			turn++
			f.moveTo(all[:min(turn, len(all)-turn%2)]...) // at the end, the last node flaps
		})
	}
	s.tell("%v: %s at %v %s", s.Now(), f.name, f.nodes, shape)
}

func (s *script) alternate(f *fault, on, off time.Duration) {
	s.every(on+off, func() {
		f.isPaused = false
		s.After(on, func() { f.isPaused = true })
	})
}

// recurIrregularly lets a fault return after long and uneven pauses, perhaps at the next node each time. A finding
// of one occurrence is then too short to alert. It returns a description.
func (s *script) recurIrregularly(f *fault, nodes []int) string {
	f.isIrregular = true
	moves, turn := s.oneIn(2), 0
	s.hasSpread = moves
	var occur func()
	occur = func() {
		if moves {
			f.moveTo(nodes[turn%len(nodes)])
			turn++
		}
		f.isPaused = false
		on := s.seconds(f.shortest()+3, f.shortest()+6)
		s.After(on, func() { f.isPaused = true })
		s.After(s.seconds(35, 48), occur)
	}
	occur()
	return fmt.Sprint("every 35 to 48 s; moves: ", moves)
}

// shortest returns the least seconds of an occurrence. Large packets and connections are probed less often than the
// rest, and what no probe meets cannot be observed.
func (d damage) shortest() int {
	if d.name == "MTU" || d.name == "TCP" {
		return 15
	}
	return 5
}

// every runs a function now, and then at an interval.
func (s *script) every(interval time.Duration, do func()) {
	do()
	s.After(interval, func() { s.every(interval, do) })
}

// exchanges returns a request of each sort between two nodes.
func (s *script) exchanges(from, to int) (list []sim.Packet) {
	for kind := range mesh.PathKind(mesh.PathKinds) {
		source, destination := kind.Ends()
		for k, size := range []int{probe.UDP: 100, probe.MTU: 1450, probe.TCP: 60} {
			list = append(list, sim.Packet{
				Source: s.Place(from, source), Destination: s.Place(to, destination), Kind: probe.Kind(k), Size: size,
			})
		}
	}
	return list
}
