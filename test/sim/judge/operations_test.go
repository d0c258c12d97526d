package judge

import (
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/test/sim"
)

// settling is how long after its network has started a node may still be excused.
const settling = time.Minute

// take returns up to so many nodes that no other operation will touch.
func (s *script) take(n int) []int {
	taken := s.free[:min(n, len(s.free))]
	s.free = s.free[len(taken):]
	return taken
}

// oneOrMany returns a number of nodes, which may be most of them.
func (s *script) oneOrMany() int {
	return pick(s, []int{1, 1, 2, min(1+len(s.inService)*2/3, 12)})
}

// operate begins a routine operation.
func (s *script) operate() {
	count, gap := s.oneOrMany(), pick(s, []time.Duration{0, 5 * time.Second, 30 * time.Second})
	each := func(name string, nodes []int, do func(node int)) {
		s.tell("%v: %s %v every %v", s.Now(), name, nodes, gap)
		for i, node := range nodes {
			s.After(time.Duration(i)*gap, func() { do(node) })
		}
	}
	switch s.random.IntN(8) {
	case 0:
		each("join", s.newNodes(pick(s, []int{count, 2 * count})), s.join)
	case 1:
		each("reboot", s.take(count), func(node int) { s.reboot(node, func() { s.boot(node, s.Boot) }) })
	case 2:
		each("remove", s.take(count), s.remove)
	case 3:
		each("replace", s.take(count), func(node int) {
			s.remove(node)
			s.After(s.seconds(0, 90), func() { s.join(s.NewNode()) })
		})
	case 4:
		each("stop", s.take(count), s.stop)
	case 5:
		each("restart the agents of", s.take(pick(s, []int{count, s.Nodes()})), s.restartAgents)
	default:
		down := s.seconds(0, 20)
		s.tell("%v: stop the server for %v", s.Now(), down)
		s.stopServer(down, nil)
	}
}

func (s *script) newNodes(n int) (nodes []int) {
	for range n {
		nodes = append(nodes, s.NewNode())
	}
	return nodes
}

// announce takes a node out of service.
func (s *script) announce(node int) {
	s.inService = slices.DeleteFunc(s.inService, func(n int) bool { return n == node })
	s.evictDNS(node)
}

func (s *script) join(node int) { s.boot(node, s.Join) }

// boot starts a healthy machine.
func (s *script) boot(node int, start func(int, sim.Startup)) {
	how := sim.Startup{PodNetworkAfter: s.seconds(2, 40), IsReadyEarly: s.oneIn(2)}
	if !how.IsReadyEarly && s.oneIn(4) {
		how.PodNetworkAfter = s.seconds(40, 150)
	}
	start(node, how)
	s.isOffline[node] = true
	s.After(how.PodNetworkAfter+2*time.Second, func() { s.isOffline[node] = false })
	s.After(how.PodNetworkAfter+settling, func() { s.inService = append(s.inService, node) })
	s.lastFor(how.PodNetworkAfter + settling)
}

func (s *script) powerOff(node int) {
	s.PowerOff(node, s.oneIn(2))
	s.isOffline[node] = true
}

func (s *script) reboot(node int, boot func()) {
	back := s.seconds(40, 120)
	s.announce(node)
	s.Cordon(node, true)
	s.After(10*time.Second, func() { s.powerOff(node) })
	s.After(back, boot)
	s.After(back+s.seconds(5, 50), func() { s.Cordon(node, false) })
	s.lastFor(back + settling)
}

func (s *script) remove(node int) {
	s.announce(node)
	s.Taint(node, true)
	s.After(10*time.Second, func() { s.powerOff(node) })
	s.After(s.seconds(25, 85), func() { s.DeleteNode(node) })
	s.lastFor(2 * time.Minute)
}

// stop is a scale-down that keeps the Node.
func (s *script) stop(node int) {
	s.announce(node)
	s.Taint(node, true)
	s.After(10*time.Second, func() { s.powerOff(node) })
	s.After(s.seconds(60, 100), func() { s.MarkPoweredOff(node, true) })
	if !s.hasFault {
		s.lastFor(11 * time.Minute)
	}
}

// restartAgents replaces a node's pods as a rolling update does.
func (s *script) restartAgents(node int) {
	s.inService = slices.DeleteFunc(s.inService, func(n int) bool { return n == node })
	for network := range mesh.Network(mesh.Networks) {
		s.DeletePod(s.Place(node, network))
		s.Replace(s.Agent(s.Place(node, network)))
	}
	s.After(15*time.Second, func() { s.inService = append(s.inService, node) })
	s.lastFor(time.Minute)
}

func (s *script) stopServer(down time.Duration, meanwhile func()) {
	s.between = append(s.between, func() {
		s.serverStopped = s.Now()
		s.StopServer(down, meanwhile)
		s.serverStarted = s.Now()
		s.Diagnosis().Accept(s.entries)
		s.observed = s.Now()
	})
}

// sleep stops all machines and the server for a night. One machine may not come back.
func (s *script) sleep() {
	nodes, losesOne := s.inService, s.Nodes() > 2 && s.oneIn(3)
	s.tell("sleep; one node stays down: %v", losesOne)
	s.stopServer(0, func() {
		s.inService = nil
		for _, node := range nodes {
			s.powerOff(node)
		}
		s.Run(time.Minute)
		s.Skip(pick(s, []time.Duration{30 * time.Minute, 10 * time.Hour}))
		if losesOne {
			nodes = nodes[1:]
			s.expectAlert(time.Minute, alertWithin)
		}
		for _, node := range nodes {
			s.After(s.seconds(0, 90), func() { s.boot(node, s.Boot) })
		}
		s.lastFor(6 * time.Minute)
	})
}

// bringBrokenNodes lets nodes return or join in one broken way.
func (s *script) bringBrokenNodes() {
	way := pick(s, []string{"never Ready", "NetworkUnavailable", deadTunnel.name, deadDNS.name})
	start := func(node int, boot func(int, sim.Startup)) { s.bootBroken(node, way, boot) }
	count, gap := s.oneOrMany(), s.seconds(0, 90)
	s.hasSpread = count > 1
	if s.oneIn(2) {
		nodes := s.take(count)
		s.tell("%v return every %v: %s", nodes, gap, way)
		for i, node := range nodes {
			s.After(time.Duration(i)*gap, func() { s.reboot(node, func() { start(node, s.Boot) }) })
		}
		return
	}
	life := time.Hour
	if way == "never Ready" || way == "NetworkUnavailable" { // a health check replaces such nodes
		life = pick(s, []time.Duration{2 * time.Minute, 5 * time.Minute, time.Hour})
	}
	s.hasSpread = s.hasSpread || life < time.Hour
	s.tell("%d join for %v each: %s", count, life, way)
	for range min(count, 4) {
		s.every(life+gap, func() {
			node := s.NewNode()
			start(node, s.Join)
			s.After(life, func() { s.remove(node) })
		})
	}
}

func (s *script) bootBroken(node int, way string, boot func(int, sim.Startup)) {
	how, within := sim.Startup{PodNetworkAfter: 24 * time.Hour}, alertWithin
	switch way {
	case deadTunnel.name:
		how = sim.Startup{}
		s.addFault(deadTunnel, node)
	case deadDNS.name:
		how = sim.Startup{}
		s.addFault(deadDNS, node)
	case "never Ready":
		within = 11 * time.Minute
	default:
		s.After(5*time.Second, func() { s.MarkNetworkUnavailable(node) })
	}
	s.isOffline[node] = how.PodNetworkAfter > 0
	boot(node, how)
	s.expectAlert(within, within)
}
